//! Symbolic cryptography: a key's value is a name, and wrapped bytes state in the clear which key wrapped them.

use hsm::{
    Computation, ComputationOutput, CopiedKey, CopiedObject, Material, NewKey, Work, WorkOutput, Wrapped,
};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::cipher::CipherMechanism;
use protocol::key::{KeyClass, KeySpec, KeyType, PublicKeyInfo};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::wrapping::WrapMechanism;
use serde::{Deserialize, Serialize};
use wire::frame::{decode, encode};

use crate::keys::attributes;

/// A key's value. The halves of a pair share a name, because the private half decrypts what the public half encrypts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Value {
    pub(crate) class: KeyClass,
    pub(crate) key_type: KeyType,
    pub(crate) name: u32,
}

/// A wrapped value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Blob {
    /// The name of the wrapping key, or pair.
    pub(crate) under: u32,
    pub(crate) mechanism: WrapMechanism,
    pub(crate) value: Value,
}

/// The names of derived keys have this bit.
const DERIVED: u32 = 1 << 31;

impl Value {
    pub(crate) fn secret(name: u32) -> Self {
        Self { class: KeyClass::Secret, key_type: KeyType::Aes, name }
    }

    fn half(class: KeyClass, name: u32) -> Self {
        Self { class, key_type: KeyType::Rsa, name }
    }

    pub(crate) fn public(name: u32) -> PublicKeyInfo {
        PublicKeyInfo(Self::half(KeyClass::Public, name).to_bytes())
    }

    pub(crate) fn to_bytes(self) -> Vec<u8> {
        encode(&self).unwrap().to_vec()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        decode(bytes).ok()
    }

    pub(crate) fn of(material: &Material) -> Self {
        Self::from_bytes(&material.wrapped.0).unwrap()
    }

    fn key(self) -> NewKey {
        let bytes = self.to_bytes();
        let mut fingerprint = [0; 32];
        fingerprint[..bytes.len()].copy_from_slice(&bytes);
        let is = |class| self.class == class;
        NewKey {
            attributes: Attributes {
                key_type: self.key_type,
                never_extractable: !is(KeyClass::Public),
                encrypt: !is(KeyClass::Private),
                wrap: !is(KeyClass::Private),
                decrypt: !is(KeyClass::Public),
                unwrap: !is(KeyClass::Public),
                sign: is(KeyClass::Private),
                verify: is(KeyClass::Public),
                modulus: (!is(KeyClass::Secret)).then(|| encode(&self.name).unwrap().to_vec()),
                ..attributes(self.class)
            },
            material: Material { wrapped: Wrapped(bytes), fingerprint },
        }
    }
}

impl Blob {
    pub(crate) fn new(under: u32, value: Value) -> Self {
        Self { under, mechanism: WrapMechanism::AesWrapPad, value }
    }

    pub(crate) fn wrapped(self) -> WrappedBytes {
        WrappedBytes { bytes: encode(&self).unwrap().to_vec(), iv: Vec::new() }
    }

    pub(crate) fn read(wrapped: &WrappedBytes) -> Option<Self> {
        decode(&wrapped.bytes).ok()
    }

    fn opened(wrapped: &WrappedBytes, by: &Material, mechanism: &WrapMechanism) -> Result<Value, Refusal> {
        let fits = |blob: &Self| blob.under == Value::of(by).name && blob.mechanism == *mechanism;
        Self::read(wrapped).filter(fits).map(|blob| blob.value).ok_or(Refusal::WrappedKeyInvalid)
    }
}

/// Generates a key whose name is `number`, which must be unique.
pub(crate) fn generated(spec: KeySpec, number: u32) -> Vec<NewKey> {
    match spec {
        KeySpec::Rsa { .. }
        | KeySpec::RsaWithExponent { .. }
        | KeySpec::Ec(_)
        | KeySpec::Dsa { .. }
        | KeySpec::MlDsa(_) => {
            [KeyClass::Public, KeyClass::Private].map(|class| Value::half(class, number).key()).to_vec()
        }
        KeySpec::Aes { .. } | KeySpec::GenericSecret { .. } | KeySpec::TripleDes => {
            vec![Value::secret(number).key()]
        }
    }
}

/// Does the work that involves key values, or returns `None` for other work.
pub(crate) fn done(work: &Work) -> Option<WorkOutput> {
    match work {
        Work::Compute(of) => Some(WorkOutput::Computed { of: of.clone(), result: computed(of) }),
        // The attestation key is not part of the HSM's state.
        Work::Attest(statement) => {
            Some(WorkOutput::Attested { statement: statement.clone(), signature: vec![1] })
        }
        Work::Mask(copied) => Some(WorkOutput::Masked(encode(copied).unwrap().to_vec())),
        Work::Unmask(object) => {
            Some(WorkOutput::Unmasked(decode(object).map_err(|_| Refusal::MaskedObjectInvalid)))
        }
        Work::MaskAll(keys) => {
            let masked = |key: &CopiedKey| {
                (key.handle, Some(encode(&CopiedObject::Key(key.clone())).unwrap().to_vec()))
            };
            Some(WorkOutput::MaskedAll(keys.iter().map(masked).collect()))
        }
        Work::UnmaskAll(objects) => {
            let read = |object: &Vec<u8>| decode(object).map_err(|_| Refusal::MaskedObjectInvalid);
            Some(WorkOutput::UnmaskedAll(objects.iter().map(read).collect()))
        }
        Work::Fingerprint(of) => {
            let prints = of.iter().map(|hash| ([1; 16], fingerprint(&hash.0))).collect();
            Some(WorkOutput::Printed { of: of.clone(), family: [3; 16], prints })
        }
        Work::HashPassword | Work::CheckPassword(_) | Work::Generate(_) | Work::Random => None,
    }
}

/// A symbolic password is short enough to stand for itself.
fn fingerprint(password: &str) -> [u8; 16] {
    std::array::from_fn(|index| password.bytes().rev().nth(index).unwrap_or_default())
}

fn computed(what: &Computation) -> Result<ComputationOutput, Refusal> {
    let wrap = |by: &Material, mechanism: &WrapMechanism, value| {
        let under = Value::of(by).name;
        let mechanism = mechanism.clone();
        Ok(ComputationOutput::Wrapped(Blob { under, mechanism, value }.wrapped()))
    };
    match what {
        Computation::Wrap { key, wrapping, mechanism } => wrap(wrapping, mechanism, Value::of(key)),
        Computation::WrapHost { wrapping, mechanism, data } => {
            wrap(wrapping, mechanism, Value::from_bytes(data.expose()).ok_or(Refusal::InvalidInput)?)
        }
        Computation::Unwrap { wrapping, mechanism, wrapped, class, key_type } => {
            key_of_kind(Blob::opened(wrapped, wrapping, mechanism)?, *class, *key_type)
        }
        Computation::Import { value, class, key_type } => key_of_kind(
            Value::from_bytes(value.expose()).ok_or(Refusal::WrappedKeyInvalid)?,
            *class,
            *key_type,
        ),
        Computation::UnwrapHost { wrapping, mechanism, wrapped, recipient } => {
            let sealed = Blob::opened(wrapped, wrapping, mechanism)?.to_bytes();
            Ok(ComputationOutput::Sealed(SealedBytes { sender: recipient.clone(), sealed }))
        }
        Computation::ImportPublic(PublicKeyInfo(bytes)) => {
            let value = Value::from_bytes(bytes).filter(|value| value.class == KeyClass::Public);
            Ok(ComputationOutput::Key(value.ok_or(Refusal::InvalidInput)?.key().into()))
        }
        Computation::ReadPublic(key) => Ok(ComputationOutput::Bytes(key.wrapped.0.clone())),
        Computation::Sign { key, hash, .. } => Ok(ComputationOutput::Bytes(signature(key, hash))),
        Computation::Verify { key, hash, signature: given, .. } => verify(key, hash, given),
        Computation::Encrypt { key, mechanism, data } => {
            let value = Value::from_bytes(data.expose()).ok_or(Refusal::InvalidInput)?;
            wrap(key, &as_wrapping(mechanism)?, value)
        }
        Computation::Decrypt { key, mechanism, encrypted, recipient } => {
            let sealed = Blob::opened(encrypted, key, &as_wrapping(mechanism)?)?.to_bytes();
            Ok(ComputationOutput::Sealed(SealedBytes { sender: recipient.clone(), sealed }))
        }
        Computation::Authenticate { key, data, .. } => {
            Ok(ComputationOutput::Bytes(signature(key, data.expose())))
        }
        Computation::Derive { base, derivation, key_type, .. } => {
            // Equal derivations give equal values, and different ones usually differ.
            let variant = u32::try_from(encode(derivation).unwrap().len()).unwrap();
            let name = DERIVED | Value::of(base).name.wrapping_mul(31).wrapping_add(variant);
            Ok(ComputationOutput::Key(
                Value { class: KeyClass::Secret, key_type: *key_type, name }.key().into(),
            ))
        }
        Computation::Random(bytes) => Ok(ComputationOutput::Bytes(vec![4; *bytes as usize])),
        Computation::VerifyCode { key, data, code, .. } => verify(key, data.expose(), code),
    }
}

fn key_of_kind(value: Value, class: KeyClass, key_type: KeyType) -> Result<ComputationOutput, Refusal> {
    let is_of_kind = (value.class, value.key_type) == (class, key_type);
    if is_of_kind { Ok(ComputationOutput::Key(value.key().into())) } else { Err(Refusal::WrappedKeyInvalid) }
}

fn verify(key: &Material, data: &[u8], given: &[u8]) -> Result<ComputationOutput, Refusal> {
    let is_valid = given == signature(key, data);
    if is_valid { Ok(ComputationOutput::Bytes(Vec::new())) } else { Err(Refusal::BadSignature) }
}

/// Maps a cipher to the equivalent wrapping mechanism. The block modes have none.
fn as_wrapping(mechanism: &CipherMechanism) -> Result<WrapMechanism, Refusal> {
    match mechanism {
        CipherMechanism::AesGcm(gcm) => Ok(WrapMechanism::AesGcm(gcm.clone())),
        CipherMechanism::RsaPkcs => Ok(WrapMechanism::RsaPkcs),
        CipherMechanism::RsaOaep(hash) => Ok(WrapMechanism::RsaOaep(*hash)),
        CipherMechanism::AesEcb
        | CipherMechanism::AesCbc(_)
        | CipherMechanism::AesCtr(_)
        | CipherMechanism::RsaRaw
        | CipherMechanism::TripleDesEcb
        | CipherMechanism::TripleDesCbc(_) => Err(Refusal::InvalidInput),
    }
}

fn signature(key: &Material, hash: &[u8]) -> Vec<u8> {
    [encode(&Value::of(key).name).unwrap().as_ref(), hash].concat()
}
