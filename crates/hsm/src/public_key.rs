//! The public keys that verify users' signatures.

use aws_lc_rs::signature::{RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents};
use serde::{Deserialize, Serialize};
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey as Parsed;
use x509_parser::x509::SubjectPublicKeyInfo;

use protocol::Refusal;

/// A 2048-bit RSA public key. Its numbers have no leading zeros, so two encodings of one key compare equal. Otherwise
/// one key could approve an operation twice, by being registered in two encodings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicKey {
    modulus: Vec<u8>,
    exponent: Vec<u8>,
}

const MODULUS_LEN: usize = 2048 / 8;

impl PublicKey {
    /// Parses a SubjectPublicKeyInfo in DER.
    ///
    /// # Errors
    ///
    /// Returns [`Refusal::PublicKeyInvalid`] for anything but a 2048-bit RSA key.
    pub fn parse(der: &[u8]) -> Result<Self, Refusal> {
        let parse = || {
            let (rest, info) = SubjectPublicKeyInfo::from_der(der).ok()?;
            let Ok(Parsed::RSA(key)) = info.parsed() else { return None };
            let modulus = strip_leading_zeros(key.modulus);
            let exponent = strip_leading_zeros(key.exponent);
            let has_2048_bits =
                modulus.len() == MODULUS_LEN && modulus.first().is_some_and(|byte| *byte >= 0x80);
            let key = Self { modulus, exponent };
            (rest.is_empty() && has_2048_bits && key.has_odd_numbers()).then_some(key)
        };
        parse().ok_or(Refusal::PublicKeyInvalid)
    }

    /// Returns whether the signature (PKCS #1 v1.5, SHA-256) is valid for the message.
    #[must_use]
    pub fn verifies(&self, message: &[u8], signature: &[u8]) -> bool {
        let key = RsaPublicKeyComponents { n: self.modulus.as_slice(), e: self.exponent.as_slice() };
        key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature).is_ok()
    }

    /// Returns a canonical encoding, which is equal only for equal keys.
    pub(super) fn bytes(&self) -> Vec<u8> {
        [self.exponent.as_slice(), &self.modulus].concat()
    }

    fn has_odd_numbers(&self) -> bool {
        [&self.modulus, &self.exponent].iter().all(|number| number.last().is_some_and(|byte| byte % 2 == 1))
    }
}

fn strip_leading_zeros(number: &[u8]) -> Vec<u8> {
    number.iter().copied().skip_while(|byte| *byte == 0).collect()
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::encoding::{AsDer, PublicKeyX509Der};
    use aws_lc_rs::rand::SystemRandom;
    use aws_lc_rs::rsa::KeySize;
    use aws_lc_rs::signature::{KeyPair, RSA_PKCS1_SHA256, RsaKeyPair};

    use super::PublicKey;

    #[test]
    fn a_signature_verifies_only_for_its_message_and_key() {
        let other = pair(KeySize::Rsa2048);
        let pair = pair(KeySize::Rsa2048);
        let key = PublicKey::parse(&der(&pair)).unwrap();
        let mut signature = vec![0; 256];
        pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), b"message", &mut signature).unwrap();
        assert!(key.verifies(b"message", &signature));
        assert!(!key.verifies(b"messagf", &signature));
        assert!(!PublicKey::parse(&der(&other)).unwrap().verifies(b"message", &signature));
        assert!(!key.verifies(b"message", &signature[1..]));
        assert!(!key.verifies(b"message", &[]));
    }

    #[test]
    fn only_2048_bit_rsa_keys_without_trailing_bytes_are_accepted() {
        let good = der(&pair(KeySize::Rsa2048));
        assert!(PublicKey::parse(&good).is_ok());
        assert!(PublicKey::parse(&[good.as_slice(), &[0]].concat()).is_err());
        assert!(PublicKey::parse(&good[..good.len() - 1]).is_err());
        assert!(PublicKey::parse(&der(&pair(KeySize::Rsa3072))).is_err());
        assert!(PublicKey::parse(b"").is_err());
    }

    #[test]
    fn an_even_modulus_or_exponent_is_rejected() {
        let good = der(&pair(KeySize::Rsa2048));
        // The exponent is the last three bytes, after its tag and length.
        for last in [good.len() - 1, good.len() - 6] {
            let mut even = good.clone();
            even[last] &= 0xfe;
            assert!(PublicKey::parse(&even).is_err(), "{last}");
        }
    }

    impl PublicKey {
        /// Returns one of many distinct keys that cannot verify anything.
        pub(crate) fn numbered(number: u8) -> Self {
            Self { modulus: vec![number], exponent: vec![3] }
        }
    }

    fn pair(size: KeySize) -> RsaKeyPair {
        RsaKeyPair::generate(size).unwrap()
    }

    fn der(pair: &RsaKeyPair) -> Vec<u8> {
        AsDer::<PublicKeyX509Der<'_>>::as_der(pair.public_key()).unwrap().as_ref().to_vec()
    }
}
