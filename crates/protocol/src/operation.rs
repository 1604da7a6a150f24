//! The table of all operations that a client can request from an HSM. The table is at the end of this file.
//!
//! Each row gives an operation, its reply, who may request it, its effect, its audit
//! opcode, and the quorum service (the class of operations) whose approvals it may need. A `-` means that the operation
//! is not audited, or needs no approvals.
//!
//! # Adding an operation
//!
//! 1. In the module for its subject, such as `user.rs`, define its struct and implement [`RequestMetadata`]. That
//!    implementation is empty unless the operation names a user or a key.
//! 2. Append a row to the table. Raise the protocol's [`VERSION`](super::message::VERSION), once for each release.
//! 3. In the `hsm` crate's module for the same subject, implement `Decide`, which works out the HSM's response.
//! 4. In `src/tools/cmu/json/data.rs`, implement `Data` for its reply, unless another operation has the same reply
//!    type.
//!
//! The compiler reports any step that is missing. A new audit opcode also needs a name in `audit/text.rs` of
//! the `hsm` crate, which a test checks.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Secret;
use super::amendment::{AmendKey, InspectKey, KeyDetails};
use super::attestation::{Attest, Attestation};
use super::attribute::{Attributes, ReadAttributes, SetAttribute};
use super::certificate::{Certificate, GetCertificate};
use super::cipher::{Authenticate, Decrypt, DecryptMore, Encrypt, EncryptMore, VerifyCode};
use super::compare::{KeyFingerprints, PrintKeys, PrintUsers, UserFingerprints};
use super::creation::CreateKeys;
use super::derivation::DeriveKey;
use super::device::{
    DescribeHsm, DescribePartition, HsmDescription, ListMembers, Member, PartitionDescription,
};
use super::direction::{ListLives, Lives, Past, RecallPast};
use super::fence::{FenceKey, Fenced};
use super::import::{ImportKey, ImportedKey};
use super::key::{
    CreatePublicByTemplate, CreatePublicKey, DeleteKey, DescribeKey, FindHeldKeys, FindKeys,
    GenerateByTemplate, GenerateKey, KeyDescription, KeyHandle, KeyList, ListKeys, PublicKeyInfo,
    ReadPublicKey, SetKeyQuorum, ShareKey, Sign, Signature, Verify,
};
use super::key_properties::{KeyProperties, ReadKeyProperties};
use super::key_summary::{FindLabelled, KeySummaries, KeySummary, SummarizeKeys};
use super::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};
use super::masked::{
    ExtractKey, ExtractKeys, ExtractUser, InsertKey, InsertKeys, InsertOutcome, InsertUser, LeftOut,
    ListLeftOut, MaskedObject, Rows,
};
pub use super::metadata::Access;
use super::metadata::RequestMetadata;
use super::mirror::{DeletionProof, ProveDeletions, RepeatKeyDeletions, RepeatUserDeletion};
use super::mutual_tls::{
    DeregisterTrustAnchor, DescribeMutualTls, MutualTls, RegisterTrustAnchor, SetMutualTls,
};
use super::obstacles::{ListObstacles, Obstacles};
use super::quorum::Service::{Cluster, ManageKey, MiscCo, UseKey, UserManagement};
use super::quorum::{
    ApproveToken, DeleteTokens, GetMValue, GetToken, ListTokens, RegisterQuorumKey, Service, SetMValue,
    Token, TokenRow,
};
use super::random::{GenerateRandom, RandomBytes};
use super::search::{KeyRef, SearchKeys};
use super::second_factor::{Digest, GetDigest};
use super::session::{GetTicket, JoinLogin, Login, Logout, ResumeLogin, Ticket};
use super::stored_certificate::{
    CertificateId, CopyCertificate, ListCertificates, ReadCertificate, RemoveCertificate,
    RepeatCertificateRemoval, StoreCertificate, StoredCertificate,
};
use super::user::{
    ChangePassword, CreateUser, DeleteUser, EndSessions, ForceDeleteUser, ListUsers, ResetCredentials,
    UserId, UserRow, UserType,
};
use super::wrap::{
    SealedBytes, UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapForImport, WrapHost, WrapKey, WrappedBytes,
};

/// A request that a client can send to an HSM: one row of the table.
pub trait Operation: RequestMetadata + Serialize + DeserializeOwned + Send {
    /// The type of a successful reply.
    type Reply: Clone + Send;

    /// The users who may request the operation.
    const ACCESS: Access;

    /// The operation's lasting effect.
    const EFFECT: Effect;

    /// The opcode in the audit log, or `None` if the operation is not audited. Only management commands are audited.
    const OPCODE: Option<u16>;

    /// The quorum service whose approvals the operation may need. Approvals are needed only if an M value (a number of
    /// required approvals) is set for the service or for the operation's key.
    const SERVICE: Option<Service>;

    /// Wraps the operation in a [`Request`].
    fn into_request(self) -> Request;

    /// Wraps the operation's reply in a [`Reply`].
    fn wrap(reply: Self::Reply) -> Reply;

    /// Extracts the operation's reply. Returns `None` if `reply` belongs to another operation.
    fn reply(reply: Reply) -> Option<Self::Reply>;
}

/// A visitor for the concrete types inside a [`Request`] or [`Reply`].
///
/// [`Request::visit`] compiles only if the visitor implements this trait for every operation.
pub trait Visit<T> {
    /// The visitor's result, which must be the same for all types.
    type Output;

    /// Visits one value.
    fn visit(&self, visited: &T) -> Self::Output;
}

/// The lasting effect of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The operation changes nothing.
    None,
    /// The operation changes only state that is not durable, such as a login, a quorum token, a second-factor challenge
    /// or a session key. Using a key, as `Sign` does, has this effect because it may consume a quorum token.
    ///
    /// If the request is sent again, the HSM executes it again, instead of repeating its earlier response.
    Session,
    /// The operation makes a durable change. It has a dry run, is audited, and is executed once however often
    /// it is sent.
    Change,
}

/// Defines [`Request`], [`Reply`] and each [`Operation`] from one table. Written out, the two enums, the
/// implementations and every forwarding `match` would repeat the same list, and could disagree.
macro_rules! operations {
    ($($operation:ident -> $reply:ty, $access:ident, $effect:ident, $opcode:tt, $service:tt;)*) => {
        /// A request for any operation.
        ///
        /// New variants must be appended, and none may be removed: stores hold replies by their position.
        #[derive(Clone, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented at its struct")]
        pub enum Request { $($operation($operation),)* }

        /// The reply to any operation. Each variant is named after its request.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented at its struct")]
        pub enum Reply { $($operation($reply),)* }

        impl Request {
            /// The names of all operations, in the order of the table.
            pub const NAMES: &[&str] = &[$(stringify!($operation),)*];

            /// The audit opcodes of all operations, in the same order. Some operations have none.
            pub const OPCODES: &[Option<u16>] = &[$($operation::OPCODE,)*];

            /// Returns the operation's name in the table.
            #[must_use]
            pub fn name(&self) -> &'static str {
                match self { $(Self::$operation(_) => stringify!($operation),)* }
            }

            /// Returns the operation's lasting effect.
            #[must_use]
            pub fn effect(&self) -> Effect {
                match self { $(Self::$operation(_) => $operation::EFFECT,)* }
            }

            /// Forwards to [`RequestMetadata::access`].
            #[must_use]
            pub fn access(&self) -> Access {
                match self { $(Self::$operation(op) => op.access($operation::ACCESS),)* }
            }

            /// Forwards to [`RequestMetadata::service`].
            #[must_use]
            pub fn service(&self) -> Option<Service> {
                match self { $(Self::$operation(op) => op.service($operation::SERVICE),)* }
            }

            /// Forwards to [`RequestMetadata::opcode`].
            #[must_use]
            pub fn opcode(&self) -> Option<u16> {
                match self { $(Self::$operation(op) => op.opcode($operation::OPCODE),)* }
            }

            /// Forwards to [`RequestMetadata::subject`].
            #[must_use]
            pub fn subject(&self) -> Option<(UserType, &str)> {
                match self { $(Self::$operation(op) => op.subject(),)* }
            }

            /// Forwards to [`RequestMetadata::key`].
            #[must_use]
            pub fn key(&self) -> Option<KeyHandle> {
                match self { $(Self::$operation(op) => op.key(),)* }
            }

            /// Forwards to [`RequestMetadata::other_key`].
            #[must_use]
            pub fn other_key(&self) -> Option<KeyHandle> {
                match self { $(Self::$operation(op) => op.other_key(),)* }
            }

            /// Forwards to [`RequestMetadata::password`].
            #[must_use]
            pub fn password(&self) -> Option<&Secret> {
                match self { $(Self::$operation(op) => op.password(),)* }
            }

            /// Forwards to [`RequestMetadata::is_signed`].
            #[must_use]
            pub fn is_signed(&self) -> bool {
                match self { $(Self::$operation(op) => op.is_signed(),)* }
            }

            /// Calls the visitor with the concrete operation.
            pub fn visit<V, T>(&self, visitor: &V) -> T
            where
                $(V: Visit<$operation, Output = T>,)*
            {
                match self { $(Self::$operation(op) => visitor.visit(op),)* }
            }
        }

        impl Reply {
            /// Returns the name of the operation that this is the reply to.
            #[must_use]
            pub fn name(&self) -> &'static str {
                match self { $(Self::$operation(_) => stringify!($operation),)* }
            }

            /// Calls the visitor with the concrete reply.
            pub fn visit<V, T>(&self, visitor: &V) -> T
            where
                $(V: Visit<$reply, Output = T>,)*
            {
                match self { $(Self::$operation(reply) => visitor.visit(reply),)* }
            }
        }

        $(impl Operation for $operation {
            type Reply = $reply;

            const ACCESS: Access = Access::$access;

            const EFFECT: Effect = Effect::$effect;

            const OPCODE: Option<u16> = operations!(@optional $opcode);

            const SERVICE: Option<Service> = operations!(@optional $service);

            fn into_request(self) -> Request { Request::$operation(self) }

            fn wrap(reply: $reply) -> Reply { Reply::$operation(reply) }

            fn reply(reply: Reply) -> Option<$reply> {
                match reply { Reply::$operation(reply) => Some(reply), _ => None }
            }
        })*
    };
    (@optional -) => { None };
    (@optional $value:expr) => { Some($value) };
}

// Where AWS's opcode for an operation is unknown, this project has chosen one above 0x1000.
operations! {
    // operation         reply                access         effect   opcode  quorum service
    DescribeHsm       -> HsmDescription,      Public,        None,    -,      -;
    ListMembers       -> Vec<Member>,         Public,        None,    -,      -;
    ListUsers         -> Vec<UserRow>,        Public,        None,    -,      -;
    Login             -> (),                  Anyone,        Session, 0x0d,   -;
    Logout            -> (),                  LoggedIn,      Session, 0x0e,   -;
    CreateUser        -> UserId,              Officer,       Change,  0x03,   UserManagement;
    DeleteUser        -> (),                  Officer,       Change,  0xa1,   UserManagement;
    ChangePassword    -> (),                  OfficerOrSelf, Change,  0x09,   UserManagement;
    GenerateKey       -> Vec<KeyHandle>,      CryptoUser,    Change,  0x17,   -;
    DeleteKey         -> (),                  CryptoUser,    Change,  0x11,   -;
    FindKeys          -> Vec<KeyHandle>,      CryptoUser,    None,    -,      -;
    DescribeKey       -> KeyDescription,      CryptoUser,    None,    -,      -;
    ReadAttributes    -> Attributes,          CryptoUser,    None,    -,      -;
    SetAttribute      -> (),                  ByAttribute,   Change,  0x1f,   ManageKey;
    ShareKey          -> (),                  CryptoUser,    Change,  0x12,   ManageKey;
    ListKeys          -> KeyList,             Overseer,      None,    -,      -;
    ExtractKey        -> MaskedObject,        User,          None,    0xf0,   -;
    InsertKey         -> InsertOutcome<KeyHandle>, User,          Change,  0xf1,   -;
    ExtractUser       -> MaskedObject,        Officer,       None,    0xf0,   -;
    InsertUser        -> InsertOutcome<UserId>,    Officer,       Change,  0xf1,   UserManagement;
    GetCertificate    -> Certificate,         Public,        None,    -,      -;
    RegisterQuorumKey -> (),                  Oneself,       Change,  0x1001, -;
    SetMValue         -> (),                  Officer,       Change,  0x1002, MiscCo;
    GetMValue         -> u8,                  LoggedIn,      None,    -,      -;
    GetToken          -> Token,               LoggedIn,      Session, 0x1003, -;
    ApproveToken      -> (),                  LoggedIn,      Session, 0x1004, -;
    ListTokens        -> Vec<TokenRow>,       LoggedIn,      None,    -,      -;
    DeleteTokens      -> (),                  LoggedIn,      Session, 0x1005, -;
    GetDigest         -> Digest,              Anyone,        Session, -,      -;
    Sign              -> Signature,           CryptoUser,    Session, -,      UseKey;
    WrapKey           -> WrappedBytes,        CryptoUser,    Session, 0x1a,   ManageKey;
    UnwrapKey         -> KeyHandle,           CryptoUser,    Change,  0x1b,   UseKey;
    WrapHost          -> WrappedBytes,        CryptoUser,    Session, 0x1e,   UseKey;
    UnwrapHost        -> SealedBytes,              CryptoUser,    Session, 0x1e,   UseKey;
    CreatePublicKey   -> KeyHandle,           CryptoUser,    Change,  0x1006, -;
    ReadPublicKey     -> PublicKeyInfo,       CryptoUser,    None,    -,      -;
    Verify            -> (),                  CryptoUser,    None,    -,      -;
    Attest            -> Attestation,         CryptoUser,    None,    -,      -;
    DescribePartition -> PartitionDescription, Public,       None,    -,      -;
    EndSessions       -> (),                  Officer,       Change,  0x1007, -;
    PrintUsers        -> UserFingerprints,          User,          None,    -,      -;
    PrintKeys         -> KeyFingerprints,           User,          None,    -,      -;
    ExtractKeys       -> Rows<MaskedObject>,  User,          None,    0xf0,   -;
    InsertKeys        -> Rows<InsertOutcome<KeyHandle>>, User,    Change,  0xf1,   -;
    GetTicket         -> Ticket,              LoggedIn,      Session, -,      -;
    JoinLogin         -> (),                  Anyone,        Session, -,      -;
    GenerateByTemplate -> Vec<KeyHandle>,     CryptoUser,    Change,  0x17,   -;
    FindHeldKeys      -> Vec<KeyHandle>,      CryptoUser,    None,    -,      -;
    UnwrapByTemplate  -> KeyHandle,           CryptoUser,    Change,  0x1b,   UseKey;
    Encrypt           -> WrappedBytes,        CryptoUser,    Session, -,      UseKey;
    Decrypt           -> SealedBytes,              CryptoUser,    Session, -,      UseKey;
    Authenticate      -> Signature,           CryptoUser,    Session, -,      UseKey;
    VerifyCode        -> (),                  CryptoUser,    Session, -,      UseKey;
    CreatePublicByTemplate -> KeyHandle,      CryptoUser,    Change,  0x1006, -;
    StoreCertificate  -> (),                  CryptoUser,    Change,  0x100a, -;
    RemoveCertificate -> (),                  CryptoUser,    Change,  0x100b, -;
    ListCertificates  -> Vec<CertificateId>,  Public,        None,    -,      -;
    ReadCertificate   -> Box<StoredCertificate>, Public,        None,    -,      -;
    GenerateRandom    -> RandomBytes,         Anyone,        None,    -,      -;
    SetKeyQuorum      -> (),                  CryptoUser,    Change,  0x100c, ManageKey;
    DescribeMutualTls -> MutualTls,           Public,        None,    -,      -;
    RegisterTrustAnchor -> (),                Officer,       Change,  0x100d, Cluster;
    DeregisterTrustAnchor -> (),              Officer,       Change,  0x100e, Cluster;
    SetMutualTls      -> (),                  Officer,       Change,  0x100f, Cluster;
    DeriveKey         -> KeyHandle,           CryptoUser,    Change,  0x1010, UseKey;
    SetKeyTemplates   -> (),                  CryptoUser,    Change,  0x1011, ManageKey;
    ReadKeyTemplates  -> KeyTemplates,        CryptoUser,    None,    -,      -;
    SearchKeys        -> Vec<KeyRef>,         CryptoUser,    None,    -,      -;
    CreateKeys        -> Vec<KeyRef>,         CryptoUser,    Change,  0x17,   UseKey;
    AmendKey          -> (),                  CryptoUser,    Change,  0x1f,   ManageKey;
    InspectKey        -> KeyDetails,          User,          None,    -,      -;
    SummarizeKeys     -> KeySummaries,        User,          None,    -,      -;
    ReadKeyProperties -> KeyProperties,       User,          None,    -,      -;
    ResumeLogin       -> (),                  Anyone,        Session, 0x0d,   -;
    FenceKey          -> Fenced,              User,          Session, -,      -;
    ImportKey         -> ImportedKey,         CryptoUser,    Session, 0x1b,   -;
    EncryptMore       -> WrappedBytes,        CryptoUser,    Session, -,      UseKey;
    DecryptMore       -> SealedBytes,         CryptoUser,    Session, -,      UseKey;
    ForceDeleteUser   -> (),                  Officer,       Change,  0xa1,   UserManagement;
    ListObstacles     -> Obstacles,           Officer,       None,    -,      -;
    WrapForImport     -> WrappedBytes,        CryptoUser,    Session, 0x1e,   UseKey;
    ListLeftOut       -> LeftOut,             User,          None,    -,      -;
    FindLabelled      -> Vec<KeySummary>,     User,          None,    -,      -;
    RecallPast        -> Past,                User,          None,    -,      -;
    ProveDeletions    -> DeletionProof,       User,          None,    -,      -;
    RepeatKeyDeletions -> Rows<()>,           User,          Change,  0x11,   -;
    RepeatUserDeletion -> (),                 Officer,       Change,  0xa1,   -;
    ResetCredentials  -> (),                  OfficerOrSelf, Change,  0x09,   UserManagement;
    CopyCertificate   -> (),                  Officer,       Change,  0x100a, -;
    RepeatCertificateRemoval -> (),           Officer,       Change,  0x100b, -;
    ListLives         -> Lives,               Public,        None,    -,      -;
}
