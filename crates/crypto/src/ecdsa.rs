//! Converts ECDSA signatures between DER, which HSMs use, and the concatenation of r and s, which PKCS #11 uses.

use der::asn1::UintRef;
use der::{Decode, Encode};

/// Converts a DER signature to r and s, each padded with leading zeros to half of `length` bytes. Returns `None` if the
/// signature is malformed or does not fit.
#[must_use]
pub fn der_to_fixed(signature: &[u8], length: usize) -> Option<Vec<u8>> {
    let numbers = Vec::<UintRef<'_>>::from_der(signature).ok()?;
    let half = length / 2;
    let mut fixed = Vec::with_capacity(length);
    for number in &numbers {
        let number = number.as_bytes();
        let leading_zeros = half.checked_sub(number.len())?;
        fixed.resize(fixed.len().checked_add(leading_zeros)?, 0);
        fixed.extend_from_slice(number);
    }
    (fixed.len() == length).then_some(fixed)
}

/// Converts the concatenation of r and s to DER.
#[must_use]
pub fn fixed_to_der(signature: &[u8]) -> Option<Vec<u8>> {
    let (r, s) = signature.split_at_checked(signature.len() / 2)?;
    let numbers = [r, s].map(UintRef::new).into_iter().collect::<Result<Vec<_>, _>>().ok()?;
    numbers.to_der().ok()
}

#[cfg(test)]
mod tests {
    use super::{der_to_fixed, fixed_to_der};

    #[test]
    fn short_numbers_and_numbers_with_a_high_bit_round_trip() {
        for signature in [[1_u8, 2, 0, 3], [0x80, 0, 0xff, 0xff], [0, 1, 0x7f, 0]] {
            let der = fixed_to_der(&signature).unwrap();
            assert_eq!(der_to_fixed(&der, 4).as_deref(), Some(signature.as_slice()));
            assert_eq!(der_to_fixed(&der, 2), None);
        }
        assert_eq!(der_to_fixed(b"0", 4), None);
    }
}
