//! Converts ECDSA signatures between DER, which HSMs use, and the concatenation of r and s, which PKCS #11 uses.

use der::asn1::UintRef;
use der::{Decode, Encode};

/// Converts a DER signature to r and s, padded to `length` bytes together. Returns `None` if it is malformed or does
/// not fit.
#[must_use]
pub fn numbers(signature: &[u8], length: usize) -> Option<Vec<u8>> {
    let numbers = Vec::<UintRef<'_>>::from_der(signature).ok()?;
    let half = length / 2;
    let mut all = Vec::with_capacity(length);
    for number in &numbers {
        let number = number.as_bytes();
        all.resize(all.len().checked_add(half.checked_sub(number.len())?)?, 0);
        all.extend_from_slice(number);
    }
    (all.len() == length).then_some(all)
}

/// Converts the concatenation of r and s to DER.
#[must_use]
pub fn sequence(signature: &[u8]) -> Option<Vec<u8>> {
    let (r, s) = signature.split_at_checked(signature.len() / 2)?;
    let numbers = [r, s].map(UintRef::new).into_iter().collect::<Result<Vec<_>, _>>().ok()?;
    numbers.to_der().ok()
}

#[cfg(test)]
mod tests {
    use super::{numbers, sequence};

    #[test]
    fn short_and_high_numbers_come_back() {
        for signature in [[1_u8, 2, 0, 3], [0x80, 0, 0xff, 0xff], [0, 1, 0x7f, 0]] {
            let der = sequence(&signature).unwrap();
            assert_eq!(numbers(&der, 4).as_deref(), Some(signature.as_slice()));
            assert_eq!(numbers(&der, 2), None);
        }
        assert_eq!(numbers(b"0", 4), None);
    }
}
