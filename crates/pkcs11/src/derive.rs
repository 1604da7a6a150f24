//! Key derivation: `C_DeriveKey`.

use cryptoki_sys::{
    CK_MECHANISM_TYPE, CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_CLASS, CKA_EXTRACTABLE, CKA_VALUE_LEN,
    CKD_NULL, CKD_SHA1_KDF, CKD_SHA224_KDF, CKD_SHA256_KDF, CKD_SHA384_KDF, CKD_SHA512_KDF,
};
use der::Decode;
use der::asn1::OctetStringRef;

use client::ops::{LoadedKey, NewKey};
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, X963};
use protocol::flags::Flags;
use protocol::key::{Hash, KeyClass, KeyType};

use crate::abi::{EcdhParameters, RawMechanism};
use crate::counter_kdf::CounterKdf;
use crate::error::Error;
use crate::slot::Slot;
use crate::template::Template;

/// A derivation mechanism with its parsed parameter.
#[derive(Clone)]
pub(crate) enum Kdf {
    /// ECDH with the peer's point, either raw or encoded like `CKA_EC_POINT`.
    Ecdh {
        public: Vec<u8>,
        /// The ANSI X9.63 KDF for the shared secret, or `None` for `CKD_NULL`, which uses the secret as it is.
        kdf: Option<X963>,
    },
    Counter(CounterKdf),
}

impl Kdf {
    /// Parses `CK_ECDH1_DERIVE_PARAMS`.
    pub(crate) fn ecdh(raw: &RawMechanism) -> Result<Self, Error> {
        let EcdhParameters { kdf, shared_info, public } = raw.ecdh()?;
        let hash = match kdf {
            CKD_NULL if shared_info.is_empty() => None,
            CKD_SHA1_KDF => Some(Hash::Sha1),
            CKD_SHA224_KDF => Some(Hash::Sha224),
            CKD_SHA256_KDF => Some(Hash::Sha256),
            CKD_SHA384_KDF => Some(Hash::Sha384),
            CKD_SHA512_KDF => Some(Hash::Sha512),
            _ => {
                return Err(Error::parameter(
                    "kdf must be X9.63 with SHA-1 or SHA-2, or CKD_NULL without shared data",
                ));
            }
        };
        let kdf = hash.map(|hash| X963 { hash, shared_info: shared_info.to_vec() });
        Ok(Self::Ecdh { public: public.to_vec(), kdf })
    }

    /// Parses `CK_SP800_108_KDF_PARAMS`. `mac` converts the field `prftype` to a MAC mechanism.
    pub(crate) fn counter(
        slot: &Slot,
        raw: &RawMechanism,
        mac: fn(CK_MECHANISM_TYPE) -> Option<MacMechanism>,
    ) -> Result<Self, Error> {
        let (prf, parts) = raw.counter_kdf()?;
        let prf = mac(prf).ok_or_else(|| Error::parameter("prftype must be an HMAC or CKM_AES_CMAC"))?;
        CounterKdf::parse(slot, prf, &parts).map(Self::Counter)
    }
}

/// Derives a key, which has only the uses that its template permits.
pub(crate) fn derive_key(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    (kdf, base): (Kdf, CK_OBJECT_HANDLE),
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let class = template.class()?;
    let key_type = template.key_type()?;
    if class != KeyClass::Secret {
        return Err(Error::TemplateInconsistent.at(CKA_CLASS));
    }
    // A Triple DES key has a fixed length. `consumed` lists the attributes that are read here, which `for_new` then
    // skips.
    let (key_bytes, consumed): (_, &[_]) = match key_type {
        KeyType::TripleDes => (24, &[]),
        _ => (template.number(CKA_VALUE_LEN)?, &[CKA_VALUE_LEN]),
    };
    let base = slot.usable(base)?;
    let derivation = match kdf {
        Kdf::Ecdh { public, kdf } => Derivation::Agreement { public: peer_point(&public, &base)?, kdf },
        Kdf::Counter(kdf) => kdf.derivation(key_bytes)?,
    };
    if matches!(derivation, Derivation::Agreement { kdf: None, .. }) {
        check_null_kdf(slot, template)?;
    }
    let properties = template.properties((class, key_type))?;
    let template = template.for_new(&slot.restrictions(), (class, key_type), Flags::default(), consumed)?;
    let lifetime = template.lifetime;
    let key =
        slot.client.derive_key(&base, derivation, key_type, key_bytes, NewKey { template, properties })?;
    Ok(slot.register(key, lifetime, session))
}

/// Checks that an ECDH shared secret may become a key without a KDF. As with AWS's library, the configuration must
/// allow it, and the key must be extractable.
fn check_null_kdf(slot: &Slot, template: &Template<'_>) -> Result<(), Error> {
    if !slot.config.allows_ecdh_without_kdf() {
        return Err(Error::KdfNeeded);
    }
    if template.bytes(CKA_EXTRACTABLE) == Some(&[0]) {
        Err(Error::AttributeValueInvalid.about("CKA_EXTRACTABLE must be true with CKD_NULL"))
    } else {
        Ok(())
    }
}

/// Returns the peer's raw point, for an agreement with the key `base`. The application may pass the point raw, or
/// wrapped in a DER OCTET STRING.
fn peer_point(public: &[u8], base: &LoadedKey) -> Result<Vec<u8>, Error> {
    if !base.supports_ecdh() {
        return Err(Error::KeyType);
    }
    // A raw point is as long as the base key's own point, which is in the field `modulus`.
    if base.attributes.modulus.as_ref().is_some_and(|own| own.len() == public.len()) {
        return Ok(public.to_vec());
    }
    let point =
        <&OctetStringRef>::from_der(public).map_err(|error| Error::from(error).about("pPublicData"))?;
    Ok(point.as_bytes().to_vec())
}
