//! The parameters that several operations share: those of AES-GCM, and the hash functions of RSA.

use cryptoki_sys::{
    CK_MECHANISM_TYPE, CK_RSA_PKCS_MGF_TYPE, CK_RSA_PKCS_OAEP_PARAMS, CKG_MGF1_SHA1, CKG_MGF1_SHA224,
    CKG_MGF1_SHA256, CKG_MGF1_SHA384, CKG_MGF1_SHA512, CKM_SHA_1, CKM_SHA224, CKM_SHA256, CKM_SHA384,
    CKM_SHA512, CKZ_DATA_SPECIFIED,
};

use client::ops::{GCM_IV_LEN, MAX_AAD};
use protocol::key::Hash;
use protocol::restriction::Rule;
use protocol::wrapping::{Gcm, TagLength};

use crate::abi::{IvBuffer, RawMechanism};
use crate::error::Error;
use crate::slot::Slot;

/// The parsed `CK_GCM_PARAMS`.
#[derive(Clone)]
pub(crate) struct GcmParameters {
    pub(crate) gcm: Gcm,
    /// The caller's IV buffer, or `None` if the IV precedes the ciphertext.
    pub(crate) iv: Option<IvBuffer>,
}

impl GcmParameters {
    /// Parses the parameter of `CKM_AES_GCM`.
    pub(crate) fn with_iv(raw: &RawMechanism) -> Result<Self, Error> {
        let iv = raw.gcm_iv()?.ok_or(Error::IvLength)?;
        Ok(Self { gcm: aad_and_tag(raw)?, iv: Some(iv) })
    }

    /// Parses the parameter of `CKM_CLOUDHSM_AES_GCM`, which takes no IV. A buffer of zeros is harmless, so it is
    /// refused only if the cluster imitates one of AWS's HSM types. Any other IV is always refused.
    pub(crate) fn without_iv(slot: &Slot, raw: &RawMechanism) -> Result<Self, Error> {
        let refusal = || Error::parameter("pIv must be NULL, because the IV precedes the ciphertext");
        match raw.gcm_iv()? {
            Some(iv) if iv.given() != [0; GCM_IV_LEN] => return Err(refusal()),
            Some(_) => slot.enforce(Rule::RedundantParameter, refusal())?,
            None => {}
        }
        Ok(Self { gcm: aad_and_tag(raw)?, iv: None })
    }

    /// Makes the checks that apply only to encryption. The AAD has a size limit. The IV buffer must contain only zeros,
    /// because the HSM generates the IV, and a caller who passes an IV would expect it to be used.
    pub(crate) fn check_for_encryption(&self) -> Result<(), Error> {
        if self.gcm.aad.len() > MAX_AAD {
            return Err(Error::parameter("ulAADLen must be at most 47 KiB"));
        }
        if self.iv.is_some_and(|iv| iv.given() != [0; GCM_IV_LEN]) { Err(Error::IvNotZero) } else { Ok(()) }
    }
}

/// Returns the hash function of RSA-OAEP. HSMs do not support a label.
pub(crate) fn oaep(parameters: CK_RSA_PKCS_OAEP_PARAMS) -> Result<Hash, Error> {
    if parameters.ulSourceDataLen != 0 || !matches!(parameters.source, 0 | CKZ_DATA_SPECIFIED) {
        return Err(Error::parameter("the label must be empty, and source 0 or CKZ_DATA_SPECIFIED"));
    }
    rsa_hash(parameters.hashAlg, parameters.mgf)
}

/// Returns the hash function of OAEP or PSS, which HSMs also use for the mask.
pub(crate) fn rsa_hash(hash: CK_MECHANISM_TYPE, mask: CK_RSA_PKCS_MGF_TYPE) -> Result<Hash, Error> {
    match (hash, mask) {
        (CKM_SHA_1, CKG_MGF1_SHA1) => Ok(Hash::Sha1),
        (CKM_SHA224, CKG_MGF1_SHA224) => Ok(Hash::Sha224),
        (CKM_SHA256, CKG_MGF1_SHA256) => Ok(Hash::Sha256),
        (CKM_SHA384, CKG_MGF1_SHA384) => Ok(Hash::Sha384),
        (CKM_SHA512, CKG_MGF1_SHA512) => Ok(Hash::Sha512),
        _ => Err(Error::parameter("hashAlg must be SHA-1 or SHA-2, and mgf must use the same hash")),
    }
}

fn aad_and_tag(raw: &RawMechanism) -> Result<Gcm, Error> {
    let (aad, tag_bits) = raw.gcm()?;
    let tag = u8::try_from(tag_bits / 8).ok().and_then(|bytes| TagLength::try_from(bytes).ok());
    let tag = tag
        .filter(|_| tag_bits.is_multiple_of(8))
        .ok_or_else(|| Error::parameter("ulTagBits is not supported, use 128"))?;
    Ok(Gcm { aad: aad.to_vec(), tag })
}
