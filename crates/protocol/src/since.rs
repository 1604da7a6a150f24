//! Finds the first protocol version that can decode a request or reply.
//!
//! A program closes the connection if it receives a value that it cannot decode, so the sender checks the version
//! first. The wire format lets a later version add variants to an enum, but not fields to a struct. The version of a
//! value therefore depends on the enum variants inside it.
//!
//! Every match here is exhaustive, and every request and reply must implement [`Since`], so an addition does
//! not compile until it has a version.

use super::amendment::{self, Amendment};
use super::attribute::{self, Attribute, Value};
use super::certificate::{self, CertificateKind};
use super::cipher::{self, CipherMechanism, MacMechanism, ONE_TIME_KEY};
use super::creation::{self, KeySource, Property};
use super::derivation::{self, Derivation};
use super::key::{
    self, Curve, Hash, KeyClass, KeyRelation, KeySpec, KeyType, Lifetime, ParameterSet, Sharing, SignScheme,
};
use super::masked::{self, Difference, HandleChoice, InsertOutcome, OnConflict};
use super::quorum::{self, DeleteTokens, Service};
use super::search::{self, SearchKeys};
use super::second_factor::{self, Purpose};
use super::user::{self, UserType};
use super::wrapping::WrapMechanism;
use super::{Refusal, Reply, Request, Visit};
use super::{
    attestation, compare, device, fence, import, key_properties, key_summary, key_templates, mutual_tls,
    random, session, stored_certificate, wrap,
};

/// A part of a request or reply that has a minimum protocol version.
pub trait Since {
    /// Returns the first protocol version that can decode this value. The version that added the enclosing operation
    /// is not taken into account, so a value without enums returns 1.
    fn since(&self) -> u16;
}

impl Request {
    /// Returns the first protocol version that has this operation with these arguments.
    #[must_use]
    pub fn since(&self) -> u16 {
        self.operation_since().max(self.visit(&Content))
    }
}

impl Reply {
    /// Returns the first protocol version that has this operation with this result.
    #[must_use]
    pub fn since(&self) -> u16 {
        self.operation_since().max(self.visit(&Content))
    }
}

/// The visitor that calls [`Since::since`] on the value inside a request or reply.
struct Content;

impl<T: Since> Visit<T> for Content {
    type Output = u16;

    fn visit(&self, content: &T) -> u16 {
        content.since()
    }
}

/// Implements [`Since`] for enums. Each arm gives the version that added its variants. After `&` come the fields that
/// may need a later version: `Self::Ec(curve) => 1 & curve` means the maximum of 1 and `curve.since()`.
macro_rules! enums {
    ($($name:ty { $($pattern:pat => $version:literal $(& $part:ident)*,)* })*) => {$(
        impl Since for $name {
            fn since(&self) -> u16 {
                match self { $($pattern => u16::max($version, 1)$(.max($part.since()))*,)* }
            }
        }
    )*};
}

/// Implements [`Since`] for other types. The braces list the fields that hold enums, and the result is the latest of
/// their versions: `key::Sign { mechanism }` returns `self.mechanism.since()`. A type without braces returns 1.
macro_rules! structs {
    ($($name:ty $({ $($($field:tt).+),* })?,)*) => {$(
        impl Since for $name {
            fn since(&self) -> u16 {
                1_u16$($(.max(self$(.$field)+.since()))*)?
            }
        }
    )*};
}

enums! {
    Amendment { Self::Id(_) | Self::Unextractable | Self::Unmodifiable => 9, }
    Attribute {
        Self::Class | Self::Token | Self::Private | Self::Label | Self::Trusted | Self::KeyType | Self::Id
        | Self::Sensitive | Self::Encrypt | Self::Decrypt | Self::Wrap | Self::Unwrap | Self::Sign | Self::Verify
        | Self::Derive | Self::Local | Self::Modulus | Self::ModulusBits | Self::PublicExponent | Self::ValueLen
        | Self::Extractable | Self::NeverExtractable | Self::AlwaysSensitive | Self::Destroyable | Self::Kcv
        | Self::WrapWithTrusted | Self::WrapTemplate | Self::UnwrapTemplate => 1,
    }
    CertificateKind {
        Self::ManufacturerRoot | Self::ManufacturerHardware | Self::CustomerRoot | Self::ClusterByCustomer
        | Self::ClusterByHardware => 1,
    }
    CipherMechanism {
        Self::AesGcm(_) | Self::AesEcb | Self::AesCbc(_) | Self::AesCtr(_) | Self::RsaPkcs | Self::RsaRaw => 3,
        Self::RsaOaep(hash) => 3 & hash,
        Self::TripleDesEcb | Self::TripleDesCbc(_) => 6,
    }
    Curve {
        Self::P256 | Self::P384 | Self::P521 | Self::Secp256k1 => 1,
        Self::Ed25519 => 5,
        Self::P224 => 10,
    }
    DeleteTokens {
        Self::OfFile(_) | Self::All => 1,
        Self::OfEverybody => 5,
    }
    Derivation {
        Self::Agreement { kdf, .. } => 6 & kdf,
        Self::Counter { mechanism, .. } => 6 & mechanism,
    }
    Difference {
        Self::Password | Self::Owner | Self::Sharing | Self::Attributes | Self::MValue | Self::QuorumKey => 1,
    }
    OnConflict {
        Self::Compare | Self::Replace => 1,
        Self::Commit => 11,
    }
    Hash {
        Self::Sha256 | Self::Sha384 | Self::Sha512 => 1,
        Self::Sha1 | Self::Sha224 => 2,
    }
    KeyRelation { Self::Owned | Self::Shared => 1, }
    KeyClass { Self::Public | Self::Private | Self::Secret => 1, }
    KeySource {
        Self::Generate(generate) => 8 & generate,
        Self::Unwrap(unwrap) => 8 & unwrap,
        Self::Public(public) => 8 & public,
        Self::Derive(derive) => 8 & derive,
    }
    KeySpec {
        Self::Aes { .. } | Self::GenericSecret { .. } | Self::TripleDes | Self::Rsa { .. } => 1,
        Self::Ec(curve) => 1 & curve,
        Self::RsaWithExponent { .. } | Self::Dsa { .. } => 2,
        Self::MlDsa(set) => 5 & set,
    }
    KeyType {
        Self::Rsa | Self::Ec | Self::GenericSecret | Self::TripleDes | Self::Aes => 1,
        Self::Dsa => 2,
        Self::MlDsa => 5,
    }
    Lifetime { Self::Token | Self::Session => 1, }
    MacMechanism {
        Self::Hmac(hash) => 3 & hash,
        Self::AesCmac => 3,
    }
    ParameterSet { Self::MlDsa44 | Self::MlDsa65 | Self::MlDsa87 => 5, }
    HandleChoice { Self::SameHandle | Self::NewHandle => 1, }
    Property {
        Self::SharedWith(_) | Self::Quorum(_) => 8,
        Self::Templates(templates) => 8 & templates,
        Self::Unmodifiable => 9,
        Self::UseQuorum(_) => 10,
    }
    Purpose { Self::CreateUser | Self::ChangePassword | Self::Login => 1, }
    SearchKeys {
        Self::Usable(find) | Self::Held(find) => 8 & find,
        Self::All => 8,
    }
    Service {
        Self::BackupByCu | Self::BackupByCo | Self::Cloning | Self::UserManagement | Self::MiscCo | Self::UseKey
        | Self::ManageKey => 1,
        Self::Cluster => 5,
    }
    Sharing { Self::Share | Self::Unshare => 1, }
    SignScheme {
        Self::RsaPkcs | Self::RsaPss | Self::Ecdsa => 1,
        Self::Dsa => 2,
        Self::RsaPkcsAny | Self::RsaRaw | Self::RsaPssWithSalt(_) => 3,
        Self::Ed25519 | Self::Ed25519ph | Self::MlDsa | Self::MlDsaMu => 5,
    }
    UserType { Self::Unknown | Self::Cu | Self::Co | Self::Au | Self::PreCo => 1, }
    Value { Self::Byte(_) | Self::Number(_) | Self::Text(_) | Self::Bytes(_) => 1, }
    WrapMechanism {
        Self::AesWrapPkcs5 | Self::AesWrap | Self::AesWrapPad | Self::AesGcm(_) | Self::CloudHsmAesGcm(_)
        | Self::RsaPkcs => 2,
        Self::RsaAes(hash) | Self::RsaOaep(hash) => 2 & hash,
    }
}

structs! {
    (), u8,
    amendment::AmendKey { amendment }, amendment::InspectKey, amendment::KeyDetails { description, attributes },
    attestation::Attest, attestation::Attestation,
    attribute::Attributes { class, key_type }, attribute::ReadAttributes, attribute::SetAttribute { attribute, value },
    certificate::Certificate, certificate::GetCertificate { kind },
    cipher::Authenticate { mechanism }, cipher::Encrypt { mechanism }, cipher::VerifyCode { mechanism },
    cipher::DecryptMore { 0 }, cipher::EncryptMore { 0 },
    compare::KeyFingerprints, compare::PrintKeys, compare::PrintUsers, compare::UserFingerprint { user_type },
    compare::UserFingerprints { users },
    creation::CreateKeys { source, properties },
    derivation::DeriveKey { derivation, key_type, template }, derivation::X963 { hash },
    device::DescribeHsm, device::DescribePartition, device::HsmDescription, device::ListMembers, device::Member,
    device::PartitionDescription { m_values },
    fence::FenceKey, fence::Fenced,
    import::ImportKey { class, key_type, template, properties }, import::ImportedKey { details },
    key::CreatePublicByTemplate { template }, key::CreatePublicKey { lifetime }, key::DeleteKey, key::DescribeKey,
    key::FindHeldKeys { find }, key::FindKeys { class, key_type, lifetime },
    key::GenerateByTemplate { spec, templates }, key::GenerateKey { spec, template }, key::KeyDescription { lifetime },
    key::KeyHandle, key::KeyList { keys }, key::KeyTemplate { lifetime }, key::ListKeys, key::PublicKeyInfo,
    key::ReadPublicKey, key::SetKeyQuorum, key::ShareKey { sharing }, key::Sign { mechanism },
    key::SignMechanism { scheme, hash }, key::Signature, key::Template { lifetime }, key::Verify { mechanism },
    key_summary::KeySummaries { keys }, key_summary::KeySummary { class, key_type }, key_summary::SummarizeKeys,
    key_properties::ReadKeyProperties,
    key_templates::KeyTemplates { wrap, unwrap }, key_templates::ReadKeyTemplates,
    key_templates::SetKeyTemplates { templates },
    masked::ExtractKey, masked::ExtractKeys, masked::ExtractUser, masked::InsertKey { place, existing },
    masked::InsertKeys { copies }, masked::InsertUser { existing }, masked::KeyCopy { existing }, masked::MaskedObject,
    mutual_tls::DeregisterTrustAnchor, mutual_tls::DescribeMutualTls, mutual_tls::MutualTls,
    mutual_tls::RegisterTrustAnchor, mutual_tls::SetMutualTls,
    quorum::ApproveToken { user_type }, quorum::GetMValue { service }, quorum::GetToken { service }, quorum::ListTokens,
    quorum::RegisterQuorumKey { user_type }, quorum::SetMValue { service }, quorum::Token { about.service },
    quorum::TokenRow { about.service },
    random::GenerateRandom, random::RandomBytes,
    search::KeyRef,
    second_factor::Digest, second_factor::GetDigest { purpose, user_type },
    session::GetTicket, session::JoinLogin { user_type }, session::Login { user_type }, session::Logout, session::Ticket,
    session::ResumeLogin { login },
    stored_certificate::CertificateId, stored_certificate::ListCertificates, stored_certificate::ReadCertificate,
    stored_certificate::RemoveCertificate, stored_certificate::StoreCertificate,
    Box<stored_certificate::StoredCertificate>,
    user::ChangePassword { user_type }, user::CreateUser { user_type }, user::DeleteUser { user_type },
    user::EndSessions { user_type }, user::ListUsers, user::UserId, user::UserRow { user_type },
    wrap::SealedBytes, wrap::UnwrapByTemplate { mechanism, class, key_type, template }, wrap::UnwrapHost { mechanism },
    wrap::UnwrapKey { mechanism, class, key_type, template }, wrap::WrapHost { mechanism }, wrap::WrapKey { mechanism },
    wrap::WrappedBytes,
}

impl Since for cipher::Decrypt {
    fn since(&self) -> u16 {
        // The recipient is the key that encrypts the reply. Since version 9 it may be a one-time AES key. Older HSMs
        // can decode such a request, but mistake the AES key for a public key.
        self.mechanism.since().max(if self.recipient.len() == ONE_TIME_KEY { 9 } else { 1 })
    }
}

impl<I> Since for InsertOutcome<I> {
    fn since(&self) -> u16 {
        match self {
            Self::Created(_) | Self::Equal(_) | Self::Replaced(_) => 1,
            Self::Differs(_, differences) => differences.since(),
        }
    }
}

impl<T: Since> Since for Vec<T> {
    fn since(&self) -> u16 {
        self.iter().map(T::since).max().unwrap_or(1)
    }
}

impl<T: Since> Since for Option<T> {
    fn since(&self) -> u16 {
        self.as_ref().map_or(1, T::since)
    }
}

impl<T: Since> Since for Result<T, Refusal> {
    fn since(&self) -> u16 {
        self.as_ref().map_or_else(|refusal| refusal.since(), T::since)
    }
}

impl<A: Since, B: Since> Since for (A, B) {
    fn since(&self) -> u16 {
        self.0.since().max(self.1.since())
    }
}
