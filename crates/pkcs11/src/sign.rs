//! Parses the parameters of the signature mechanisms that have one: RSA-PSS and EdDSA.

use cryptoki_sys::{CK_EDDSA_PARAMS, CK_FALSE, CK_RSA_PKCS_PSS_PARAMS, CK_TRUE};

use client::ops::SignatureAlgorithm;
use protocol::key::{Hash, SignScheme};
use protocol::restriction::Rule;

use crate::abi::RawMechanism;
use crate::error::Error;
use crate::parameters::rsa_hash;
use crate::slot::Slot;

/// Parses `CK_RSA_PKCS_PSS_PARAMS`. `mechanism_hash` is the hash in the mechanism's name, such as SHA-256 for
/// `CKM_SHA256_RSA_PKCS_PSS`. It is `None` for `CKM_RSA_PKCS_PSS`, whose input is already a digest.
pub(crate) fn pss(raw: &RawMechanism, mechanism_hash: Option<Hash>) -> Result<SignatureAlgorithm, Error> {
    let CK_RSA_PKCS_PSS_PARAMS { hashAlg: hash, mgf, sLen: salt } = raw.parameter()?;
    let hash = rsa_hash(hash, mgf)?;
    let salt = u16::try_from(salt).map_err(|_| Error::parameter("sLen is too long"))?;
    let scheme = SignScheme::RsaPssWithSalt(salt);
    match mechanism_hash {
        None => Ok(SignatureAlgorithm::Prehashed(scheme, hash)),
        Some(expected) if expected == hash => Ok(SignatureAlgorithm::Hashed(scheme, hash)),
        Some(_) => Err(Error::parameter("hashAlg and mgf must use the hash of the mechanism")),
    }
}

/// Parses the optional `CK_EDDSA_PARAMS`.
pub(crate) fn eddsa(slot: &Slot, raw: &RawMechanism) -> Result<SignatureAlgorithm, Error> {
    let pure = SignatureAlgorithm::Raw(SignScheme::Ed25519);
    if !raw.has_parameter() {
        return Ok(pure);
    }
    let parameters: CK_EDDSA_PARAMS = raw.parameter()?;
    match (parameters.phFlag, parameters.ulContextDataLen) {
        (_, 1..) => Err(Error::parameter("ulContextDataLen must be 0, because a context is not supported")),
        (CK_TRUE, 0) => Ok(SignatureAlgorithm::Hashed(SignScheme::Ed25519ph, Hash::Sha512)),
        (CK_FALSE, 0) => {
            // This parameter means the same as no parameter. Only a cluster that emulates AWS's restrictions refuses
            // it.
            let error = Error::parameter("pParameter must be NULL unless phFlag is true");
            slot.enforce(Rule::RedundantParameter, error).map(|()| pure)
        }
        _ => Err(Error::parameter("phFlag must be CK_TRUE or CK_FALSE")),
    }
}
