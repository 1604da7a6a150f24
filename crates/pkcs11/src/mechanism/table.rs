//! The table of mechanisms. A row has a mechanism's key sizes and operations, each with the parser of its parameter.

use cryptoki_sys::*;

use client::ops::CipherAlgorithm::{AesCbc, AesEcb, RsaOaep, RsaPkcs, RsaRaw, TripleDesCbc, TripleDesEcb};
use client::ops::Padding;
use client::ops::SignatureAlgorithm::{self, Hashed, Mac, Raw};
use protocol::cipher::MacMechanism::{self, AesCmac, Hmac};
use protocol::key::Hash::{self, Sha1, Sha224, Sha256, Sha384, Sha512};
use protocol::key::SignScheme;
use protocol::wrapping::WrapMechanism;

use crate::abi::RawMechanism;
use crate::cipher::CipherMode::{self, Other};
use crate::derive::Kdf;
use crate::error::Error;
use crate::generate::{PairGenerator, SecretGenerator};
use crate::parameters::{self, GcmParameters};
use crate::sign::{eddsa, pss};
use crate::slot::Slot;
use crate::vendor::*;
use crate::wrap::KeyWrap;
use Operation::{Derive, Digest, Encrypt, Generate, GeneratePair, Sign, Wrap};
use Parser::{Fixed, Reads};

/// One mechanism.
pub(super) struct Row {
    pub(super) kind: CK_MECHANISM_TYPE,
    pub(super) name: &'static str,
    /// The smallest and largest key, in bits for RSA, EC and Ed25519, and in bytes for others.
    pub(super) sizes: (CK_ULONG, CK_ULONG),
    pub(super) operations: &'static [Operation],
}

/// An operation of a mechanism. `Sign`, `Encrypt` and `Wrap` include their inverse.
pub(super) enum Operation {
    Generate(Parser<SecretGenerator>),
    GeneratePair(Parser<PairGenerator>),
    Digest(Parser<Hash>),
    Sign(Parser<SignatureAlgorithm>),
    Encrypt(Parser<CipherMode>),
    Wrap(Parser<KeyWrap>),
    Derive(Parser<Kdf>),
}

/// The conversion from a mechanism's parameter to the algorithm of an operation.
pub(super) enum Parser<T> {
    /// The mechanism always means this algorithm. It has no parameter, and refuses one.
    Fixed(T),
    /// This function parses the parameter. It must not ignore any field: it either uses the value or refuses it.
    Reads(fn(&Slot, &RawMechanism) -> Result<T, Error>),
}

impl Row {
    pub(super) fn of(kind: CK_MECHANISM_TYPE) -> Option<&'static Self> {
        MECHANISMS.iter().find(|row| row.kind == kind)
    }

    pub(super) fn flags(&self) -> CK_FLAGS {
        let flags = |operation: &Operation| match operation {
            Generate(_) => CKF_GENERATE,
            GeneratePair(Fixed(PairGenerator::Ec)) => {
                CKF_GENERATE_KEY_PAIR | CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS
            }
            GeneratePair(_) => CKF_GENERATE_KEY_PAIR,
            Digest(_) => CKF_DIGEST,
            Sign(_) => CKF_SIGN | CKF_VERIFY,
            Encrypt(_) => CKF_ENCRYPT | CKF_DECRYPT,
            Wrap(_) => CKF_WRAP | CKF_UNWRAP,
            Derive(_) => CKF_DERIVE,
        };
        self.operations.iter().map(flags).fold(0, |all, flags| all | flags)
    }
}

// The values of `Row::sizes`.
const RSA: (CK_ULONG, CK_ULONG) = (2048, 4096);
const EC: (CK_ULONG, CK_ULONG) = (224, 521);
const ED25519: (CK_ULONG, CK_ULONG) = (255, 255);
const AES: (CK_ULONG, CK_ULONG) = (16, 32);
const DES3: (CK_ULONG, CK_ULONG) = (24, 24);
/// The sizes of a generic secret.
pub(super) const SECRET: (CK_ULONG, CK_ULONG) = (1, 3584);
const NO_KEY: (CK_ULONG, CK_ULONG) = (0, 0);
/// The lengths of the public keys of ML-DSA-44 and ML-DSA-87.
const ML_DSA: (CK_ULONG, CK_ULONG) = (1312, 2592);

/// Builds the table from rows of the form `mechanism, key sizes, operations;`.
macro_rules! rows {
    ($($kind:ident, $sizes:expr, $($operation:expr),+;)*) => {
        &[$(Row { kind: $kind, name: stringify!($kind), sizes: $sizes, operations: &[$($operation),+] },)*]
    };
}

/// All mechanisms, in the order of `C_GetMechanismList`.
pub(super) const MECHANISMS: &[Row] = rows! {
    CKM_RSA_PKCS_KEY_PAIR_GEN, RSA, GeneratePair(Fixed(PairGenerator::Rsa));
    CKM_RSA_X9_31_KEY_PAIR_GEN, RSA, GeneratePair(Fixed(PairGenerator::Rsa));
    CKM_EC_KEY_PAIR_GEN, EC, GeneratePair(Fixed(PairGenerator::Ec));
    CKM_AES_KEY_GEN, AES, Generate(Fixed(SecretGenerator::Aes));
    CKM_GENERIC_SECRET_KEY_GEN, SECRET, Generate(Fixed(SecretGenerator::GenericSecret));
    CKM_DES3_KEY_GEN, DES3, Generate(Fixed(SecretGenerator::TripleDes));
    CKM_RSA_X_509, RSA, Sign(Fixed(Raw(SignScheme::RsaRaw))), Encrypt(Fixed(Other(RsaRaw)));
    CKM_RSA_PKCS, RSA,
        Sign(Fixed(Raw(SignScheme::RsaPkcs))),
        Encrypt(Fixed(Other(RsaPkcs))),
        Wrap(Fixed(KeyWrap::Plain(WrapMechanism::RsaPkcs)));
    CKM_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, None)));
    CKM_SHA1_RSA_PKCS, RSA, Sign(Fixed(Hashed(SignScheme::RsaPkcs, Sha1)));
    CKM_SHA224_RSA_PKCS, RSA, Sign(Fixed(Hashed(SignScheme::RsaPkcs, Sha224)));
    CKM_SHA256_RSA_PKCS, RSA, Sign(Fixed(Hashed(SignScheme::RsaPkcs, Sha256)));
    CKM_SHA384_RSA_PKCS, RSA, Sign(Fixed(Hashed(SignScheme::RsaPkcs, Sha384)));
    CKM_SHA512_RSA_PKCS, RSA, Sign(Fixed(Hashed(SignScheme::RsaPkcs, Sha512)));
    CKM_SHA1_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, Some(Sha1))));
    CKM_SHA224_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, Some(Sha224))));
    CKM_SHA256_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, Some(Sha256))));
    CKM_SHA384_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, Some(Sha384))));
    CKM_SHA512_RSA_PKCS_PSS, RSA, Sign(Reads(|_, raw| pss(raw, Some(Sha512))));
    CKM_ECDSA, EC, Sign(Fixed(Raw(SignScheme::Ecdsa)));
    CKM_ECDSA_SHA1, EC, Sign(Fixed(Hashed(SignScheme::Ecdsa, Sha1)));
    CKM_ECDSA_SHA224, EC, Sign(Fixed(Hashed(SignScheme::Ecdsa, Sha224)));
    CKM_ECDSA_SHA256, EC, Sign(Fixed(Hashed(SignScheme::Ecdsa, Sha256)));
    CKM_ECDSA_SHA384, EC, Sign(Fixed(Hashed(SignScheme::Ecdsa, Sha384)));
    CKM_ECDSA_SHA512, EC, Sign(Fixed(Hashed(SignScheme::Ecdsa, Sha512)));
    CKM_CLOUDHSM_EDDSA, ED25519, Sign(Reads(eddsa));
    CKM_SHA_1, NO_KEY, Digest(Fixed(Sha1));
    CKM_SHA224, NO_KEY, Digest(Fixed(Sha224));
    CKM_SHA256, NO_KEY, Digest(Fixed(Sha256));
    CKM_SHA384, NO_KEY, Digest(Fixed(Sha384));
    CKM_SHA512, NO_KEY, Digest(Fixed(Sha512));
    CKM_AES_GCM, AES,
        Encrypt(Reads(|_, raw| GcmParameters::with_iv(raw).map(CipherMode::Gcm))),
        Wrap(Reads(|_, raw| GcmParameters::with_iv(raw).map(KeyWrap::Gcm)));
    CKM_CLOUDHSM_AES_GCM, AES,
        Encrypt(Reads(|slot, raw| GcmParameters::without_iv(slot, raw).map(CipherMode::Gcm))),
        Wrap(Reads(|slot, raw| GcmParameters::without_iv(slot, raw).map(KeyWrap::Gcm)));
    CKM_AES_ECB, AES, Encrypt(Fixed(Other(AesEcb(Padding::None))));
    CKM_AES_CBC, AES, Encrypt(Reads(|_, raw| Ok(Other(AesCbc(raw.parameter()?, Padding::None)))));
    CKM_AES_CBC_PAD, AES, Encrypt(Reads(|_, raw| Ok(Other(AesCbc(raw.parameter()?, Padding::Pkcs7)))));
    CKM_AES_CTR, AES, Encrypt(Reads(|_, raw| CipherMode::counter(raw.parameter()?)));
    CKM_DES3_ECB, DES3, Encrypt(Fixed(Other(TripleDesEcb(Padding::None))));
    CKM_DES3_CBC, DES3, Encrypt(Reads(|_, raw| Ok(Other(TripleDesCbc(raw.parameter()?, Padding::None)))));
    CKM_DES3_CBC_PAD, DES3, Encrypt(Reads(|_, raw| Ok(Other(TripleDesCbc(raw.parameter()?, Padding::Pkcs7)))));
    CKM_AES_CMAC, AES, Sign(Fixed(Mac(AesCmac)));
    CKM_SHA_1_HMAC, SECRET, Sign(Fixed(Mac(Hmac(Sha1))));
    CKM_SHA224_HMAC, SECRET, Sign(Fixed(Mac(Hmac(Sha224))));
    CKM_SHA256_HMAC, SECRET, Sign(Fixed(Mac(Hmac(Sha256))));
    CKM_SHA384_HMAC, SECRET, Sign(Fixed(Mac(Hmac(Sha384))));
    CKM_SHA512_HMAC, SECRET, Sign(Fixed(Mac(Hmac(Sha512))));
    CKM_RSA_PKCS_OAEP, RSA,
        Encrypt(Reads(|_, raw| Ok(Other(RsaOaep(parameters::oaep(raw.parameter()?)?))))),
        Wrap(Reads(|_, raw| Ok(KeyWrap::Plain(WrapMechanism::RsaOaep(parameters::oaep(raw.parameter()?)?)))));
    CKM_RSA_AES_KEY_WRAP, RSA, Wrap(Reads(|_, raw| KeyWrap::rsa_aes(raw)));
    CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD, AES, Wrap(Reads(|_, raw| KeyWrap::rfc_3394(raw, WrapMechanism::AesWrap)));
    CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD, AES, Wrap(Reads(|_, raw| KeyWrap::rfc_3394(raw, WrapMechanism::AesWrapPkcs5)));
    CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD, AES, Wrap(Reads(KeyWrap::rfc_5649));
    CKM_ECDH1_DERIVE, EC, Derive(Reads(|_, raw| Kdf::ecdh(raw)));
    CKM_CLOUDHSM_SP800_108_COUNTER_KDF, SECRET, Derive(Reads(|slot, raw| Kdf::counter(slot, raw, mac)));
    CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN, ML_DSA, GeneratePair(Fixed(PairGenerator::MlDsa));
    CKM_CLOUDHSM_ML_DSA, ML_DSA, Sign(Fixed(Raw(SignScheme::MlDsa)));
    CKM_CLOUDHSM_EXT_MU_ML_DSA, ML_DSA, Sign(Fixed(Raw(SignScheme::MlDsaMu)));
    CKM_AES_KEY_WRAP, AES, Wrap(Reads(KeyWrap::mapped));
    CKM_AES_KEY_WRAP_PAD, AES, Wrap(Reads(KeyWrap::mapped_with_padding));
};

/// Returns the MAC that a mechanism computes, or `None` if it is not a MAC mechanism. The parameter of the counter-mode
/// KDF names its pseudorandom function by such a mechanism.
fn mac(kind: CK_MECHANISM_TYPE) -> Option<MacMechanism> {
    if let [Sign(Fixed(Mac(mac)))] = Row::of(kind)?.operations { Some(*mac) } else { None }
}
