//! Compares the value in a filter's condition with a key's attribute.
//!
//! A filter accepts a value both as the output shows it, and as the command that created the key took it. For example,
//! the key of `--curve prime256v1` is shown with `secp256r1`, and that of `--public-exponent 65537` with `0x010001`.

use clap::ValueEnum;
use serde_json::Value;

use super::attributes::parse_flag;
use super::generate::{Algorithm, CurveName};
use crate::ui::hex;
use protocol::key::Curve;

/// Returns whether an attribute has this value in `view`, the JSON of a key's attributes. The case is ignored.
pub(super) fn has_value(view: &Value, name: &str, value: &str) -> bool {
    let shown = match view.get(name) {
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
        None => return false,
    };
    shown.eq_ignore_ascii_case(value)
        || parse(name, value).is_ok_and(|value| parse(name, &shown) == Ok(value))
}

/// Returns a note if the form of a condition's value explains why no key has matched.
pub(super) fn mismatch_note(name: &str, value: &str) -> Option<String> {
    // An ID of `key_mgmt_util` can be any text, so no ID is impossible. But `01ab` was probably meant as `0x01ab`.
    let digits = value.trim_prefix("0x");
    let looks_like_hex = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    if name == "id" && looks_like_hex && hex::parse_prefixed_bytes(value).is_none() {
        return Some(format!("note: attr.id={value} was compared as text; for bytes, write {HEX_FORM}"));
    }

    let form = parse(name, value).err()?;
    Some(format!("note: no key can match this filter, because attr.{name} is always {form}"))
}

const HEX_FORM: &str = "0x and pairs of hexadecimal digits";

/// The length of a key check value, in bytes.
const CHECK_VALUE_LENGTH: usize = 3;

/// An attribute's value, independent of its notation.
#[derive(PartialEq)]
enum Parsed {
    Flag(bool),
    Number(u64),
    Bytes(Vec<u8>),
    Curve(Curve),
    Text(String),
}

/// Parses a value of the attribute `name`. The error describes the values that the attribute can have.
fn parse(name: &str, value: &str) -> Result<Parsed, &'static str> {
    let value = value.trim().to_ascii_lowercase();
    match name {
        "label" | "id" | "class" | "key-type" => Ok(Parsed::Text(value)),
        "modulus" | "ec-point" => hex::parse_prefixed_bytes(&value).map(Parsed::Bytes).ok_or(HEX_FORM),
        "check-value" => match hex::parse_prefixed_bytes(&value) {
            Some(bytes) if bytes.len() == CHECK_VALUE_LENGTH => Ok(Parsed::Bytes(bytes)),
            Some(_) | None => Err("0x and six hexadecimal digits"),
        },
        "key-length-bytes" | "modulus-size-bits" => {
            value.parse().map(Parsed::Number).map_err(|_| "a decimal number")
        }
        "public-exponent" => {
            parse_exponent(&value).map(Parsed::Number).ok_or("a number such as 65537 or 0x010001")
        }
        "curve" => match CurveName::from_str(&value, true) {
            Ok(name) => Ok(Parsed::Curve(name.curve())),
            Err(_) => Err("a name that --curve accepts, such as secp256r1"),
        },
        "mldsa-algorithm" => match Algorithm::from_str(&value, true) {
            Ok(_) => Ok(Parsed::Text(value)),
            Err(_) => Err("ML-DSA-44, ML-DSA-65 or ML-DSA-87"),
        },
        // All other attributes are flags.
        _ => parse_flag(&value).map(Parsed::Flag).ok_or("true or false"),
    }
}

fn parse_exponent(value: &str) -> Option<u64> {
    // A leading zero, as in `010001`, is a sign of hexadecimal digits that lack their `0x`.
    if value.starts_with('0') && !value.starts_with("0x") { None } else { hex::parse_number(value) }
}
