//! Elliptic curves, as PKCS #11 names them: by an object identifier in DER.

use protocol::key::Curve;

const ALL: [Curve; 5] = [Curve::P256, Curve::P384, Curve::P521, Curve::Secp256k1, Curve::Ed25519];

/// The value of `CKA_EC_PARAMS`.
pub(crate) fn parameters(curve: Curve) -> &'static [u8] {
    match curve {
        Curve::P224 => b"\x06\x05\x2b\x81\x04\x00\x21",
        Curve::P256 => b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07",
        Curve::P384 => b"\x06\x05\x2b\x81\x04\x00\x22",
        Curve::P521 => b"\x06\x05\x2b\x81\x04\x00\x23",
        Curve::Secp256k1 => b"\x06\x05\x2b\x81\x04\x00\x0a",
        Curve::Ed25519 => b"\x06\x03\x2b\x65\x70",
    }
}

/// The curve with these parameters.
pub(crate) fn with_parameters(given: &[u8]) -> Option<Curve> {
    ALL.into_iter().find(|curve| parameters(*curve) == given)
}
