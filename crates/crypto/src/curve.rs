//! The object identifiers of elliptic curves.

use der::asn1::ObjectIdentifier;

use protocol::key::Curve;

/// Returns the identifier of a curve (RFC 5480, SEC 2, RFC 8410).
#[must_use]
pub fn oid(curve: Curve) -> ObjectIdentifier {
    match curve {
        Curve::P224 => const { ObjectIdentifier::new_unwrap("1.3.132.0.33") },
        Curve::P256 => const { ObjectIdentifier::new_unwrap("1.2.840.10045.3.1.7") },
        Curve::P384 => const { ObjectIdentifier::new_unwrap("1.3.132.0.34") },
        Curve::P521 => const { ObjectIdentifier::new_unwrap("1.3.132.0.35") },
        Curve::Secp256k1 => const { ObjectIdentifier::new_unwrap("1.3.132.0.10") },
        Curve::Ed25519 => const { ObjectIdentifier::new_unwrap("1.3.101.112") },
    }
}

/// Returns the curve with this identifier, or `None` if HSMs do not support it.
#[must_use]
pub fn named(identifier: ObjectIdentifier) -> Option<Curve> {
    Curve::ALL.into_iter().find(|curve| oid(*curve) == identifier)
}
