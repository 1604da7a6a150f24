//! Formats key attributes as `cloudhsm_mgmt_util` and `key_mgmt_util` print them.

use protocol::attribute::{Attribute, Attributes, Value};
use protocol::key::Curve;

/// Returns the value to print for an attribute. As the size of an EC key, AWS's tools show OpenSSL's NID of its curve.
pub(crate) fn printed(attributes: &Attributes, attribute: Attribute) -> Option<Value> {
    match attributes.curve() {
        Some(curve) if attribute == Attribute::ModulusBits => Some(Value::Number(openssl_number(curve))),
        Some(_) | None => attributes.value(attribute),
    }
}

/// Returns OpenSSL's NID of a curve.
fn openssl_number(curve: Curve) -> u32 {
    match curve {
        Curve::P256 => 415,
        Curve::P224 => 713,
        Curve::Secp256k1 => 714,
        Curve::P384 => 715,
        Curve::P521 => 716,
        Curve::Ed25519 => 1087,
    }
}

/// Wraps digits at the line length that AWS's tools use for a modulus.
pub(crate) fn wrap_digits(digits: &str) -> String {
    let characters: Vec<char> = digits.chars().collect();
    let lines: Vec<String> = characters.chunks(80).map(|line| line.iter().collect()).collect();
    lines.join("\n")
}

/// Returns the attributes of a key that are computed from its key material, and so differ for each generated key. A
/// transcript (a saved session) has a wildcard in place of such a value, and each attribute comes with that wildcard's
/// name.
pub(crate) fn random_attributes(key: &Attributes) -> impl Iterator<Item = (&'static str, Attribute, Value)> {
    let random = [("kcv", Attribute::Kcv), ("modulus", Attribute::Modulus)];
    random.into_iter().filter_map(|(name, attribute)| Some((name, attribute, printed(key, attribute)?)))
}
