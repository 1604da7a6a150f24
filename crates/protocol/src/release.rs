//! The versions of the protocol, so that programs of different releases work together.
//!
//! A client says its version first, and the HSM speaks that. An HSM of an earlier release says its own and hangs up; then
//! the client comes again as one of that release, and asks it only what it knows.

use super::cipher::ONE_TIME_KEY;
use super::creation::Property;
use super::key::{Curve, Hash, KeySpec, KeyType, SignScheme};
use super::quorum::{DeleteTokens, Service};
use super::{Refusal, Reply, Request};

/// The version of the first release.
pub const FIRST: u16 = 1;

/// The version of December 2026. Programs of that month call it 1, too.
pub const SECOND: u16 = 2;

/// The version with what PKCS #11 needs: a template for each half of a pair, and logins that connections join.
pub const THIRD: u16 = 3;

/// The version with certificates that programs store, and random numbers for them.
pub const FOURTH: u16 = 4;

/// The version with Ed25519, ML-DSA and mutual TLS.
pub const FIFTH: u16 = 5;

/// The version with derived keys, and with triple DES for data.
pub const SIXTH: u16 = 6;

/// The version with templates that keys have for others.
pub const SEVENTH: u16 = 7;

/// The version with identities of keys, reservations, and keys that are created in one decision.
pub const EIGHTH: u16 = 8;

/// The version with cluster types, throttling, unmodifiable keys, and replies sealed with a one-time key.
pub const NINTH: u16 = 9;

/// How many operations the first version has.
const FIRST_OPERATIONS: usize = 30;

/// How many operations the second version has.
const SECOND_OPERATIONS: usize = 44;

/// How many operations the third version has.
const THIRD_OPERATIONS: usize = 54;

/// How many operations the fourth version has.
const FOURTH_OPERATIONS: usize = 60;

/// How many operations the fifth version has.
const FIFTH_OPERATIONS: usize = 64;

/// How many operations the sixth version has.
const SIXTH_OPERATIONS: usize = 65;

/// How many operations the seventh version has.
const SEVENTH_OPERATIONS: usize = 67;

/// How many operations the eighth version has.
const EIGHTH_OPERATIONS: usize = 69;

impl Request {
    /// The first version that has this request. Older HSMs hang up on it.
    #[must_use]
    pub fn since(&self) -> u16 {
        match Self::NAMES.iter().position(|name| *name == self.name()) {
            Some(_) if self.has_value_of_ninth() => NINTH,
            Some(_) if self.has_value_of_fifth() => FIFTH,
            Some(_) if self.has_cipher_of_sixth() => SIXTH,
            Some(..SECOND_OPERATIONS) if self.has_scheme_of_third() => THIRD,
            Some(..FIRST_OPERATIONS) if !self.has_later_value() => FIRST,
            Some(..SECOND_OPERATIONS) => SECOND,
            Some(..THIRD_OPERATIONS) => THIRD,
            Some(..FOURTH_OPERATIONS) => FOURTH,
            Some(..FIFTH_OPERATIONS) => FIFTH,
            Some(..SIXTH_OPERATIONS) => SIXTH,
            Some(..SEVENTH_OPERATIONS) => SEVENTH,
            Some(..EIGHTH_OPERATIONS) => EIGHTH,
            Some(_) | None => NINTH,
        }
    }

    /// Whether an operation of an earlier version asks for what came with the ninth.
    fn has_value_of_ninth(&self) -> bool {
        match self {
            Self::Decrypt(decrypt) => decrypt.recipient.len() == ONE_TIME_KEY,
            Self::CreateKeys(create) => {
                create.properties.iter().flatten().any(|property| matches!(property, Property::Unmodifiable))
            }
            _ => false,
        }
    }

    /// Whether an operation of an earlier version asks for what came with the fifth.
    fn has_value_of_fifth(&self) -> bool {
        let is_new = |spec: KeySpec| matches!(spec, KeySpec::MlDsa(_) | KeySpec::Ec(Curve::Ed25519));
        let is_for_new = |scheme: SignScheme| scheme.is_ed25519() || scheme.key_type() == KeyType::MlDsa;
        match self {
            Self::GenerateKey(generate) => is_new(generate.spec),
            Self::GenerateByTemplate(generate) => is_new(generate.spec),
            Self::Sign(sign) => is_for_new(sign.mechanism.scheme),
            Self::Verify(verify) => is_for_new(verify.mechanism.scheme),
            Self::FindKeys(find) => find.key_type == Some(KeyType::MlDsa),
            Self::FindHeldKeys(held) => held.find.key_type == Some(KeyType::MlDsa),
            Self::DeleteTokens(DeleteTokens::OfEverybody) => true,
            Self::GetToken(get) => get.service == Service::Cluster,
            Self::SetMValue(set) => set.service == Service::Cluster,
            Self::GetMValue(get) => get.service == Service::Cluster,
            _ => false,
        }
    }

    /// Whether data is encrypted in a way that came with the sixth version.
    fn has_cipher_of_sixth(&self) -> bool {
        match self {
            Self::Encrypt(encrypt) => encrypt.mechanism.key_type() == KeyType::TripleDes,
            Self::Decrypt(decrypt) => decrypt.mechanism.key_type() == KeyType::TripleDes,
            _ => false,
        }
    }

    /// Whether a signature is made in a way that came with the third version.
    fn has_scheme_of_third(&self) -> bool {
        let mechanism = match self {
            Self::Sign(sign) => sign.mechanism,
            Self::Verify(verify) => verify.mechanism,
            _ => return false,
        };
        matches!(
            mechanism.scheme,
            SignScheme::RsaPkcsAny | SignScheme::RsaRaw | SignScheme::RsaPssWithSalt(_)
        )
    }

    /// Whether an operation of the first version asks for what came with the second.
    fn has_later_value(&self) -> bool {
        if let Self::GenerateKey(generate) = self {
            return matches!(generate.spec, KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. });
        }
        if let Self::FindKeys(find) = self {
            return find.key_type == Some(KeyType::Dsa);
        }
        let Self::Sign(sign) = self else { return false };
        sign.mechanism.scheme == SignScheme::Dsa || matches!(sign.mechanism.hash, Hash::Sha1 | Hash::Sha224)
    }
}

impl Refusal {
    /// The refusal that clients of a version know for this one. An answer that they cannot read would cost them the
    /// connection, and the login with it.
    #[must_use]
    pub fn as_known_to(self, version: u16) -> Self {
        match self {
            Self::CreatedAlready | Self::CreatedWithSecondFactor if version < SECOND => Self::UserExists,
            Self::DeletedAlready if version < SECOND => Self::NoSuchUser,
            Self::TemplateExcludesKey if version < SEVENTH => Self::KeyUnfit,
            Self::PasswordChanged | Self::LoginEnded if version < EIGHTH => Self::LoginFailure,
            Self::Busy if version < NINTH => Self::OutOfResources,
            Self::NotInFipsMode | Self::RsaPkcs1InFipsMode | Self::WeakHash | Self::NeedsHsm2m
                if version < NINTH =>
            {
                Self::PolicyViolation
            }
            Self::DataTooLong | Self::DuplicateKeyId if version < NINTH => Self::InvalidInput,
            // All others answer operations that came with them.
            refusal => refusal,
        }
    }
}

/// An answer without what clients of a version cannot read.
///
/// # Errors
///
/// The HSM's refusal, or that it has something for later clients only.
pub fn as_known_to(version: u16, answer: Result<Option<Reply>, Refusal>) -> Result<Option<Reply>, Refusal> {
    match answer {
        Ok(Some(Reply::ReadAttributes(key))) if version < FIFTH && key.key_type == KeyType::MlDsa => {
            Err(Refusal::KeyUnfit)
        }
        Ok(Some(Reply::ListTokens(mut tokens))) if version < FIFTH => {
            tokens.retain(|token| token.about.service != Service::Cluster);
            Ok(Some(Reply::ListTokens(tokens)))
        }
        answer => answer.map_err(|refusal| refusal.as_known_to(version)),
    }
}

#[cfg(test)]
mod tests {
    use super::{
        EIGHTH, EIGHTH_OPERATIONS, FIFTH, FIFTH_OPERATIONS, FIRST, FIRST_OPERATIONS, FOURTH,
        FOURTH_OPERATIONS, NINTH, SECOND, SECOND_OPERATIONS, SEVENTH, SEVENTH_OPERATIONS, SIXTH,
        SIXTH_OPERATIONS, THIRD, THIRD_OPERATIONS,
    };
    use crate::cipher::{CipherMechanism, Encrypt};
    use crate::device::{DescribeHsm, DescribePartition};
    use crate::key::{FindKeys, Hash, KeyHandle, KeyType, Sign, SignMechanism, SignScheme};
    use crate::message::VERSION;
    use crate::session::GetTicket;
    use crate::stored_certificate::ListCertificates;
    use crate::{Operation, Refusal, Request, SecretBytes};

    /// The numbers of operations and refusals in each version.
    const SIZES: [(u16, usize, usize); 9] = [
        (FIRST, FIRST_OPERATIONS, 54),
        (SECOND, SECOND_OPERATIONS, 63),
        (THIRD, THIRD_OPERATIONS, 63),
        (FOURTH, FOURTH_OPERATIONS, 64),
        (FIFTH, FIFTH_OPERATIONS, 68),
        (SIXTH, SIXTH_OPERATIONS, 68),
        (SEVENTH, SEVENTH_OPERATIONS, 69),
        (EIGHTH, EIGHTH_OPERATIONS, 72),
        (NINTH, 71, 79),
    ];

    #[test]
    fn whoever_adds_an_operation_or_a_refusal_raises_the_version() {
        let now = (VERSION, Request::NAMES.len(), Refusal::ALL.len());
        assert_eq!(SIZES.last(), Some(&now), "add the new version here, and what it brings above");
        assert_eq!(Request::NAMES.get(FIRST_OPERATIONS - 1), Some(&"Sign"));
    }

    #[test]
    fn the_first_release_is_asked_only_what_it_knows() {
        let sign = |scheme, hash| {
            let mechanism = SignMechanism { scheme, hash };
            Sign { handle: KeyHandle(6), mechanism, hash: Vec::new() }.into_request().since()
        };
        let find =
            |key_type| FindKeys { key_type: Some(key_type), ..FindKeys::default() }.into_request().since();
        assert_eq!(DescribeHsm.into_request().since(), FIRST);
        assert_eq!(DescribePartition.into_request().since(), SECOND);
        assert_eq!(GetTicket.into_request().since(), THIRD);
        assert_eq!(ListCertificates.into_request().since(), FOURTH);
        assert_eq!((find(KeyType::Aes), find(KeyType::Dsa)), (FIRST, SECOND));
        assert_eq!(sign(SignScheme::Ecdsa, Hash::Sha256), FIRST);
        assert_eq!(sign(SignScheme::Ecdsa, Hash::Sha1), SECOND);
        assert_eq!(sign(SignScheme::Dsa, Hash::Sha256), SECOND);
        assert_eq!(sign(SignScheme::RsaRaw, Hash::Sha256), THIRD);
        assert_eq!(sign(SignScheme::Ed25519, Hash::Sha512), FIFTH);
        assert_eq!(find(KeyType::MlDsa), FIFTH);
        let encrypt = |mechanism| {
            let data = SecretBytes::new(Vec::new().into());
            Encrypt { key: KeyHandle(6), mechanism, data }.into_request().since()
        };
        assert_eq!(encrypt(CipherMechanism::AesEcb), THIRD);
        assert_eq!(encrypt(CipherMechanism::TripleDesEcb), SIXTH);
    }

    #[test]
    fn the_first_release_gets_refusals_that_it_knows() {
        let first = Refusal::ALL.iter().take(54);
        for refusal in [Refusal::CreatedAlready, Refusal::CreatedWithSecondFactor, Refusal::DeletedAlready] {
            assert!(first.clone().any(|known| *known == refusal.as_known_to(FIRST)), "{refusal:?}");
            assert_eq!(refusal.as_known_to(SECOND), refusal);
        }
        assert_eq!(Refusal::TemplateExcludesKey.as_known_to(SIXTH), Refusal::KeyUnfit);
        assert!(first.clone().all(|known| known.as_known_to(FIRST) == *known));
    }
}
