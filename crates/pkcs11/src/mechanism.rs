//! The mechanisms that the library offers, and their parameters.

use cryptoki_sys::*;

use files::config::KeyWrapMapping;
use protocol::key::Hash;
use protocol::wrapping::{Gcm, TagLength};

use crate::abi::RawMechanism;
use crate::blocks::Way;
use crate::digest;
use crate::error::Error;
use crate::slot::Slot;
use crate::vendor::*;

const SIGN: CK_FLAGS = CKF_SIGN | CKF_VERIFY;
const WRAP: CK_FLAGS = CKF_WRAP | CKF_UNWRAP;
const ENCRYPT: CK_FLAGS = CKF_ENCRYPT | CKF_DECRYPT;
const RSA: (CK_ULONG, CK_ULONG) = (2048, 4096);
const EC: (CK_ULONG, CK_ULONG) = (256, 521);
const ED25519: (CK_ULONG, CK_ULONG) = (255, 255);
const AES: (CK_ULONG, CK_ULONG) = (16, 32);
const SECRET: (CK_ULONG, CK_ULONG) = (1, 3584);
const NO_KEY: (CK_ULONG, CK_ULONG) = (0, 0);
const ML_DSA: (CK_ULONG, CK_ULONG) = (1312, 2592);

struct Row {
    kind: CK_MECHANISM_TYPE,
    name: &'static str,
    sizes: (CK_ULONG, CK_ULONG),
    flags: CK_FLAGS,
}

macro_rules! rows {
    ($($kind:ident, $sizes:expr, $flags:expr;)*) => {
        &[$(Row { kind: $kind, name: stringify!($kind), sizes: $sizes, flags: $flags },)*]
    };
}

/// Each mechanism with the sizes of its keys, in bits for RSA and EC and in bytes for others, and what it does.
const MECHANISMS: &[Row] = rows! {
    CKM_RSA_PKCS_KEY_PAIR_GEN, RSA, CKF_GENERATE_KEY_PAIR;
    CKM_RSA_X9_31_KEY_PAIR_GEN, RSA, CKF_GENERATE_KEY_PAIR;
    CKM_EC_KEY_PAIR_GEN, EC, CKF_GENERATE_KEY_PAIR | CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS;
    CKM_AES_KEY_GEN, AES, CKF_GENERATE;
    CKM_GENERIC_SECRET_KEY_GEN, SECRET, CKF_GENERATE;
    CKM_DES3_KEY_GEN, (24, 24), CKF_GENERATE;
    CKM_RSA_X_509, RSA, SIGN | ENCRYPT;
    CKM_RSA_PKCS, RSA, SIGN | ENCRYPT | WRAP;
    CKM_RSA_PKCS_PSS, RSA, SIGN;
    CKM_SHA1_RSA_PKCS, RSA, SIGN;
    CKM_SHA224_RSA_PKCS, RSA, SIGN;
    CKM_SHA256_RSA_PKCS, RSA, SIGN;
    CKM_SHA384_RSA_PKCS, RSA, SIGN;
    CKM_SHA512_RSA_PKCS, RSA, SIGN;
    CKM_SHA1_RSA_PKCS_PSS, RSA, SIGN;
    CKM_SHA224_RSA_PKCS_PSS, RSA, SIGN;
    CKM_SHA256_RSA_PKCS_PSS, RSA, SIGN;
    CKM_SHA384_RSA_PKCS_PSS, RSA, SIGN;
    CKM_SHA512_RSA_PKCS_PSS, RSA, SIGN;
    CKM_ECDSA, EC, SIGN;
    CKM_ECDSA_SHA1, EC, SIGN;
    CKM_ECDSA_SHA224, EC, SIGN;
    CKM_ECDSA_SHA256, EC, SIGN;
    CKM_ECDSA_SHA384, EC, SIGN;
    CKM_ECDSA_SHA512, EC, SIGN;
    CKM_CLOUDHSM_EDDSA, ED25519, SIGN;
    CKM_SHA_1, NO_KEY, CKF_DIGEST;
    CKM_SHA224, NO_KEY, CKF_DIGEST;
    CKM_SHA256, NO_KEY, CKF_DIGEST;
    CKM_SHA384, NO_KEY, CKF_DIGEST;
    CKM_SHA512, NO_KEY, CKF_DIGEST;
    CKM_AES_GCM, AES, ENCRYPT | WRAP;
    CKM_CLOUDHSM_AES_GCM, AES, ENCRYPT | WRAP;
    CKM_AES_ECB, AES, ENCRYPT;
    CKM_AES_CBC, AES, ENCRYPT;
    CKM_AES_CBC_PAD, AES, ENCRYPT;
    CKM_AES_CTR, AES, ENCRYPT;
    CKM_DES3_ECB, (24, 24), ENCRYPT;
    CKM_DES3_CBC, (24, 24), ENCRYPT;
    CKM_DES3_CBC_PAD, (24, 24), ENCRYPT;
    CKM_AES_CMAC, AES, SIGN;
    CKM_SHA_1_HMAC, SECRET, SIGN;
    CKM_SHA224_HMAC, SECRET, SIGN;
    CKM_SHA256_HMAC, SECRET, SIGN;
    CKM_SHA384_HMAC, SECRET, SIGN;
    CKM_SHA512_HMAC, SECRET, SIGN;
    CKM_RSA_PKCS_OAEP, RSA, ENCRYPT | WRAP;
    CKM_RSA_AES_KEY_WRAP, RSA, WRAP;
    CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD, AES, WRAP;
    CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD, AES, WRAP;
    CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD, AES, WRAP;
    CKM_ECDH1_DERIVE, EC, CKF_DERIVE;
    CKM_CLOUDHSM_SP800_108_COUNTER_KDF, SECRET, CKF_DERIVE;
    CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN, ML_DSA, CKF_GENERATE_KEY_PAIR;
    CKM_CLOUDHSM_ML_DSA, ML_DSA, SIGN;
    CKM_CLOUDHSM_EXT_MU_ML_DSA, ML_DSA, SIGN;
    CKM_AES_KEY_WRAP, AES, WRAP;
    CKM_AES_KEY_WRAP_PAD, AES, WRAP;
};

/// The answer of `C_GetMechanismList`.
pub(crate) fn list(slot: &Slot) -> Vec<CK_MECHANISM_TYPE> {
    listed(slot).map(|row| row.kind).collect()
}

/// The answer of `C_GetMechanismInfo`.
pub(crate) fn info(slot: &Slot, kind: CK_MECHANISM_TYPE) -> Result<CK_MECHANISM_INFO, Error> {
    let row =
        listed(slot).find(|row| row.kind == kind).ok_or_else(|| Error::MechanismInvalid.about(name(kind)))?;
    let (min, max) = if row.sizes == SECRET && slot.is_strict() { (1, 800) } else { row.sizes };
    Ok(CK_MECHANISM_INFO { ulMinKeySize: min, ulMaxKeySize: max, flags: row.flags | CKF_HW })
}

/// Uses a mechanism, and names it in an error.
pub(crate) fn with<T>(
    mechanism: &RawMechanism,
    work: impl FnOnce(&RawMechanism) -> Result<T, Error>,
) -> Result<T, Error> {
    work(mechanism).map_err(|error| error.about(name(mechanism.kind())))
}

/// AWS's library lists the standard's key wraps even while it rejects them.
fn listed(slot: &Slot) -> impl Iterator<Item = &'static Row> + use<> {
    let has_all = slot.is_strict() || slot.key_wrap_mapping != KeyWrapMapping::None;
    MECHANISMS
        .iter()
        .filter(move |row| has_all || !matches!(row.kind, CKM_AES_KEY_WRAP | CKM_AES_KEY_WRAP_PAD))
}

fn name(kind: CK_MECHANISM_TYPE) -> String {
    let row = MECHANISMS.iter().find(|row| row.kind == kind);
    row.map_or_else(|| format!("mechanism {kind:#x}"), |row| row.name.to_owned())
}

/// The fewest bytes that PKCS #1 v1.5 adds to what it signs or encrypts.
pub(crate) const PKCS1_PADDING: usize = 11;

/// With more additional data, the request to decrypt the result might not fit in a frame.
const MAX_AAD: usize = 47 * 1024;

/// The parameters of AES-GCM, but for the IV.
pub(crate) fn gcm(slot: &Slot, mechanism: &RawMechanism, way: Way) -> Result<Gcm, Error> {
    if mechanism.kind() == CKM_CLOUDHSM_AES_GCM
        && slot.is_strict()
        && !mechanism.parameter::<CK_GCM_PARAMS>()?.pIv.is_null()
    {
        return Err(Error::parameter("pIv must be NULL, because the IV precedes the ciphertext"));
    }
    let (aad, tag_bits) = mechanism.gcm()?;
    if way == Way::Encrypt && aad.len() > MAX_AAD {
        return Err(Error::parameter("ulAADLen must be at most 47 KiB"));
    }
    let tag = u8::try_from(tag_bits / 8).ok().and_then(|bytes| TagLength::try_from(bytes).ok());
    let tag = tag
        .filter(|_| tag_bits.is_multiple_of(8))
        .ok_or_else(|| Error::parameter("ulTagBits is not supported, use 128"))?;
    Ok(Gcm { aad: aad.to_vec(), tag })
}

/// The hash of RSA-OAEP, which the mask must have, too. HSMs know no label.
pub(crate) fn oaep(parameters: CK_RSA_PKCS_OAEP_PARAMS) -> Result<Hash, Error> {
    let is_plain = |hash: &Hash| parameters.mgf == mask(*hash) && parameters.ulSourceDataLen == 0;
    let hash = digest::function(parameters.hashAlg).filter(is_plain);
    hash.ok_or_else(|| {
        Error::parameter(
            "hashAlg must be SHA-1 or SHA-2, mgf must use the same hash, and the label must be empty",
        )
    })
}

/// The mask generation function with this hash.
pub(crate) fn mask(hash: Hash) -> CK_ULONG {
    match hash {
        Hash::Sha1 => CKG_MGF1_SHA1,
        Hash::Sha224 => CKG_MGF1_SHA224,
        Hash::Sha256 => CKG_MGF1_SHA256,
        Hash::Sha384 => CKG_MGF1_SHA384,
        Hash::Sha512 => CKG_MGF1_SHA512,
    }
}
