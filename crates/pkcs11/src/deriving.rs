//! Keys that an HSM computes from others: `C_DeriveKey`.

use cryptoki_sys::{
    CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CK_ULONG, CKA_CLASS, CKA_EXTRACTABLE, CKA_VALUE_LEN, CKD_NULL,
    CKD_SHA1_KDF, CKD_SHA224_KDF, CKD_SHA256_KDF, CKD_SHA384_KDF, CKD_SHA512_KDF, CKM_ECDH1_DERIVE,
};
use der::Decode;
use der::asn1::OctetStringRef;

use protocol::attribute::Attributes;
use protocol::cipher::MacMechanism;
use protocol::creation::KeySource;
use protocol::derivation::{Derivation, DeriveKey, X963};
use protocol::flags::Flags;
use protocol::key::{Curve, Hash, KeyClass, KeyType};

use crate::abi::{EcdhParameters, KdfPart, RawMechanism};
use crate::error::Error;
use crate::signing;
use crate::slot::Slot;
use crate::template::Template;
use crate::vendor::CKM_CLOUDHSM_SP800_108_COUNTER_KDF;

/// Makes a key of another key. It may do only what its template says.
pub(crate) fn derive(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    (mechanism, base): (&RawMechanism, CK_OBJECT_HANDLE),
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let (class, key_type) = (template.class()?, template.key_type()?);
    if class != KeyClass::Secret {
        return Err(Error::TemplateInconsistent.at(CKA_CLASS));
    }
    let (bytes, shape): (_, &[_]) = match key_type {
        KeyType::TripleDes => (24, &[]),
        _ => (template.number(CKA_VALUE_LEN)?, &[CKA_VALUE_LEN]),
    };
    let (base, attributes) = slot.usable(base)?;
    let derivation = match mechanism.kind() {
        CKM_ECDH1_DERIVE => agreement(&mechanism.ecdh()?, &attributes)?,
        CKM_CLOUDHSM_SP800_108_COUNTER_KDF => counter(mechanism, bytes)?,
        _ => return Err(Error::MechanismInvalid),
    };
    if matches!(derivation, Derivation::Agreement { kdf: None, .. }) {
        allow_bare(slot, template)?;
    }
    let templates = [template.properties((class, key_type))?];
    let template = template.for_new(slot.checks(), (class, key_type), Flags::default(), shape)?;
    if !derivation.accepts(attributes.key_type) {
        return Err(Error::KeyType);
    }
    let derive = DeriveKey { base: base.handle, derivation, key_type, bytes, template };
    let [made] = slot.create(session, &[&base], KeySource::Derive(derive), templates)?;
    Ok(made)
}

/// Whether what both sides have in common may become a key as it is: as the original, if the configuration says so, and
/// only an extractable one.
fn allow_bare(slot: &Slot, template: &Template<'_>) -> Result<(), Error> {
    if !slot.derives_bare {
        return Err(Error::KdfNeeded);
    }
    if template.bytes(CKA_EXTRACTABLE) == Some(&[0]) {
        Err(Error::AttributeValueInvalid.about("CKA_EXTRACTABLE must be true with CKD_NULL"))
    } else {
        Ok(())
    }
}

fn agreement(parameters: &EcdhParameters, base: &Attributes) -> Result<Derivation, Error> {
    if matches!(crypto::curve::of(base), None | Some(Curve::Secp256k1 | Curve::Ed25519)) {
        return Err(Error::KeyType);
    }
    let public = parameters.public;
    // Programs hand over the point as it is, or as CKA_EC_POINT has it.
    let is_bare = base.modulus.as_ref().is_some_and(|own| own.len() == public.len());
    let public = if is_bare {
        public
    } else {
        <&OctetStringRef>::from_der(public)
            .map_err(|error| Error::from(error).about("pPublicData"))?
            .as_bytes()
    }
    .to_vec();
    let shared_info = parameters.shared_info.to_vec();
    let hash = match parameters.kdf {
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
    Ok(Derivation::Agreement { public, kdf: hash.map(|hash| X963 { hash, shared_info }) })
}

// The parts of the message, as the header of the original's package numbers them.
const ITERATION_VARIABLE: CK_ULONG = 1;
const KEY_LENGTH: CK_ULONG = 2;
const BYTES: CK_ULONG = 3;
const COUNTER_FORMAT: CK_ULONG = 4;
const LABEL: CK_ULONG = 5;
const CONTEXT: CK_ULONG = 6;
const KEY_LENGTH_FORMAT: CK_ULONG = 7;
const BYTE_ARRAY: CK_ULONG = 8;

fn counter(kdf: &RawMechanism, key_bytes: u32) -> Result<Derivation, Error> {
    let (prf, parts) = kdf.counter_kdf()?;
    let mechanism =
        signing::code(prf).ok_or_else(|| Error::parameter("prftype must be an HMAC or CKM_AES_CMAC"))?;
    let (mut before, mut after, mut counter) = (Vec::new(), Vec::new(), None);
    for part in in_order(&parts) {
        let Some(part) = part else {
            after.push(0);
            continue;
        };
        let bytes = match part.kind() {
            ITERATION_VARIABLE | COUNTER_FORMAT if counter.is_none() => {
                counter = Some(whole_bytes(part.value()?, 4)?);
                continue;
            }
            KEY_LENGTH | KEY_LENGTH_FORMAT => key_length(part.value()?, mechanism, key_bytes)?,
            BYTES | LABEL | CONTEXT | BYTE_ARRAY => part.bytes()?.to_vec(),
            kind => {
                return Err(Error::parameter(format_args!(
                    "pDataParams has an unknown or repeated type {kind}"
                )));
            }
        };
        if counter.is_none() { &mut before } else { &mut after }.extend(bytes);
    }
    let counter_bytes = counter.ok_or_else(|| Error::parameter("pDataParams lacks a counter format"))?;
    Ok(Derivation::Counter { mechanism, before, counter_bytes, after })
}

/// The parts as they are concatenated; `None` is a zero byte. With a label or context and no byte arrays, that is counter,
/// label, zero, context and length, whatever the caller's order.
fn in_order<'a, 'call>(parts: &'a [KdfPart<'call>]) -> Vec<Option<&'a KdfPart<'call>>> {
    let has = |kinds: [CK_ULONG; 2]| parts.iter().any(|part| kinds.contains(&part.kind()));
    let mut ordered: Vec<_> = parts.iter().map(Some).collect();
    if has([LABEL, CONTEXT]) && !has([BYTES, BYTE_ARRAY]) {
        ordered.push(None);
        ordered.sort_by_key(|part| match part.map(KdfPart::kind) {
            Some(ITERATION_VARIABLE | COUNTER_FORMAT) => 0,
            Some(LABEL) => 1,
            None => 2,
            Some(CONTEXT) => 3,
            Some(_) => 4,
        });
    }
    ordered
}

/// The length of the key in bits: its own, or that of the codes that it is cut from.
fn key_length(
    [method, bits]: [CK_ULONG; 2],
    mechanism: MacMechanism,
    key_bytes: u32,
) -> Result<Vec<u8>, Error> {
    let own = u64::from(key_bytes);
    let bytes = match method {
        1 => own,
        2 => own.next_multiple_of(mechanism.bytes() as u64),
        _ => return Err(Error::parameter("dkmLengthMethod must be 1 or 2")),
    };
    let width = usize::from(whole_bytes(bits, 8)?);
    let bits = bytes.saturating_mul(8).to_be_bytes();
    let (high, low) = bits.split_at(bits.len().saturating_sub(width));
    if high.iter().all(|byte| *byte == 0) {
        Ok(low.to_vec())
    } else {
        Err(Error::parameter("the key length does not fit in ulWidthInBits"))
    }
}

/// The bytes that so many bits are, up to a limit.
fn whole_bytes(bits: CK_ULONG, most: u8) -> Result<u8, Error> {
    let bytes =
        u8::try_from(bits / 8).ok().filter(|bytes| bits.is_multiple_of(8) && (1..=most).contains(bytes));
    bytes.ok_or_else(|| Error::parameter(format_args!("ulWidthInBits must be 1 to {most} whole bytes")))
}
