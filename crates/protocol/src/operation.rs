//! The table of operations: the protocol version that added each, what it replies, who may ask for it, what it leaves
//! behind, its number in the audit log, and what others may have to approve it for.
//!
//! # Adding an operation
//!
//! 1. `<noun>.rs`: its struct, and an [`About`] for it, empty unless the operation names a user or a key.
//! 2. The table: a line at its end. `since.rs`: the fields of its struct and its reply that hold enums.
//! 3. `<noun>.rs` of the crate `hsm`: its rule, a `Decide`.
//! 4. `src/cmu/data.rs`: a `Data` for its reply, unless another operation has a reply of the same type.
//!
//! The compiler asks for each of them. An audited operation whose number is new gets a name in the crate `hsm`, too, in
//! `audit/text.rs`; a test asks for that.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Secret;
use super::about::About;
pub use super::about::Access;
use super::amendment::{AmendKey, InspectKey, KeyDetails};
use super::attestation::{Attest, Attestation};
use super::attribute::{Attributes, ReadAttributes, SetAttribute};
use super::certificate::{Certificate, GetCertificate};
use super::cipher::{Authenticate, Decrypt, Encrypt, VerifyCode};
use super::compare::{KeyPrints, PrintKeys, PrintUsers, UserPrints};
use super::creation::CreateKeys;
use super::derivation::DeriveKey;
use super::device::{
    DescribeHsm, DescribePartition, HsmDescription, ListMembers, Member, PartitionDescription,
};
use super::fence::{FenceKey, Fenced};
use super::key::{
    CreatePublicByTemplate, CreatePublicKey, DeleteKey, DescribeKey, FindHeldKeys, FindKeys,
    GenerateByTemplate, GenerateKey, KeyDescription, KeyHandle, KeyList, ListKeys, PublicKeyInfo,
    ReadPublicKey, SetKeyQuorum, ShareKey, Sign, Signature, Verify,
};
use super::key_properties::{KeyProperties, ReadKeyProperties};
use super::key_summary::{KeySummaries, SummarizeKeys};
use super::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};
use super::masked::{
    ExtractKey, ExtractKeys, ExtractUser, InsertKey, InsertKeys, InsertUser, Inserted, MaskedObject, Rows,
};
use super::mutual_tls::{
    DeregisterTrustAnchor, DescribeMutualTls, MutualTls, RegisterTrustAnchor, SetMutualTls,
};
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
    CertificateId, ListCertificates, ReadCertificate, RemoveCertificate, StoreCertificate, StoredCertificate,
};
use super::user::{
    ChangePassword, CreateUser, DeleteUser, EndSessions, ListUsers, UserId, UserRow, UserType,
};
use super::wrap::{Sealed, UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapHost, WrapKey, WrappedBytes};

/// Something a client may ask an HSM: a line of the table.
pub trait Operation: About + Serialize + DeserializeOwned + Send {
    /// The HSM's reply if it does not refuse.
    type Reply: Clone + Send;

    /// The users who may ask.
    const ACCESS: Access;

    /// The operation's lasting effect.
    const EFFECT: Effect;

    /// Its number in the audit log, which records management commands only.
    const OPCODE: Option<u16>;

    /// The service whose approvals it may need: if an M value is set for that, or the key has one.
    const SERVICE: Option<Service>;

    /// The operation as one of all.
    fn into_request(self) -> Request;

    /// The operation's own reply as one of all.
    fn wrap(reply: Self::Reply) -> Reply;

    /// The operation's own reply out of all; `None` if the HSM answered another question.
    fn reply(reply: Reply) -> Option<Self::Reply>;
}

/// Does something with an operation, or with a reply, by its own type. A visitor of requests has an implementation for
/// each operation of the table; without one of them [`Request::visit`] does not compile.
pub trait Visit<T> {
    /// The same for all types.
    type Output;

    /// Does it with this one.
    fn visit(&self, visited: &T) -> Self::Output;
}

/// The lasting effect of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing.
    None,
    /// Something that ends with the connection: a login, a token, a digest, or that a token is used up. Such an
    /// operation is never answered from memory.
    Session,
    /// A durable change: rehearsed first, audited, and done once however often it is asked.
    Change,
}

/// Ties each request to its reply and its properties by one name. It is a macro because the two enums, the
/// [`Operation`] of each struct and every forwarding `match` repeat the same list: written out, they would disagree.
macro_rules! operations {
    ($($since:literal: $operation:ident -> $reply:ty, $access:ident, $effect:ident, $opcode:tt, $service:tt;)*) => {
        /// Everything that can be asked. New ones go to the end: the order is the wire format.
        #[derive(Clone, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented where its struct is")]
        pub enum Request { $($operation($operation),)* }

        /// Everything that can be answered, by the name of the question.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented where its struct is")]
        pub enum Reply { $($operation($reply),)* }

        impl Request {
            /// The names of all operations, in the order of the table.
            pub const NAMES: &[&str] = &[$(stringify!($operation),)*];

            /// Their numbers in the audit log; some operations are not recorded.
            pub const OPCODES: &[Option<u16>] = &[$($operation::OPCODE,)*];

            /// The operation's name, as it stands in the table.
            #[must_use]
            pub fn name(&self) -> &'static str {
                match self { $(Self::$operation(_) => stringify!($operation),)* }
            }

            /// Returns the first protocol version that has the operation, whatever its arguments.
            pub(crate) fn operation_since(&self) -> u16 {
                match self { $(Self::$operation(_) => $since,)* }
            }

            /// The operation's lasting effect.
            #[must_use]
            pub fn effect(&self) -> Effect {
                match self { $(Self::$operation(_) => $operation::EFFECT,)* }
            }

            /// [`About::access`]
            #[must_use]
            pub fn access(&self) -> Access {
                match self { $(Self::$operation(op) => op.access($operation::ACCESS),)* }
            }

            /// [`About::service`]
            #[must_use]
            pub fn service(&self) -> Option<Service> {
                match self { $(Self::$operation(op) => op.service($operation::SERVICE),)* }
            }

            /// [`About::opcode`]
            #[must_use]
            pub fn opcode(&self) -> Option<u16> {
                match self { $(Self::$operation(op) => op.opcode($operation::OPCODE),)* }
            }

            /// [`About::subject`]
            #[must_use]
            pub fn subject(&self) -> Option<(UserType, &str)> {
                match self { $(Self::$operation(op) => op.subject(),)* }
            }

            /// [`About::key`]
            #[must_use]
            pub fn key(&self) -> Option<KeyHandle> {
                match self { $(Self::$operation(op) => op.key(),)* }
            }

            /// [`About::other_key`]
            #[must_use]
            pub fn other_key(&self) -> Option<KeyHandle> {
                match self { $(Self::$operation(op) => op.other_key(),)* }
            }

            /// [`About::password`]
            #[must_use]
            pub fn password(&self) -> Option<&Secret> {
                match self { $(Self::$operation(op) => op.password(),)* }
            }

            /// [`About::is_signed`]
            #[must_use]
            pub fn is_signed(&self) -> bool {
                match self { $(Self::$operation(op) => op.is_signed(),)* }
            }

            /// Has the operation visited by its own type.
            pub fn visit<V, T>(&self, visitor: &V) -> T
            where
                $(V: Visit<$operation, Output = T>,)*
            {
                match self { $(Self::$operation(op) => visitor.visit(op),)* }
            }
        }

        impl Reply {
            /// The name of the operation that it answers.
            #[must_use]
            pub fn name(&self) -> &'static str {
                match self { $(Self::$operation(_) => stringify!($operation),)* }
            }

            /// Returns the first protocol version that has the operation, whatever its result.
            pub(crate) fn operation_since(&self) -> u16 {
                match self { $(Self::$operation(_) => $since,)* }
            }

            /// Has the reply visited by its own type.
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

// Opcodes from 0x1000 are this project's: the original's are unknown.
operations! {
    // since, operation      reply                who may ask    effect   opcode  approved for
    1:  DescribeHsm       -> HsmDescription,      Public,        None,    -,      -;
    1:  ListMembers       -> Vec<Member>,         Public,        None,    -,      -;
    1:  ListUsers         -> Vec<UserRow>,        Public,        None,    -,      -;
    1:  Login             -> (),                  Anyone,        Session, 0x0d,   -;
    1:  Logout            -> (),                  LoggedIn,      Session, 0x0e,   -;
    1:  CreateUser        -> UserId,              Officer,       Change,  0x03,   UserManagement;
    1:  DeleteUser        -> (),                  Officer,       Change,  0xa1,   UserManagement;
    1:  ChangePassword    -> (),                  OfficerOrSelf, Change,  0x09,   UserManagement;
    1:  GenerateKey       -> Vec<KeyHandle>,      CryptoUser,    Change,  0x17,   -;
    1:  DeleteKey         -> (),                  CryptoUser,    Change,  0x11,   -;
    1:  FindKeys          -> Vec<KeyHandle>,      CryptoUser,    None,    -,      -;
    1:  DescribeKey       -> KeyDescription,      CryptoUser,    None,    -,      -;
    1:  ReadAttributes    -> Attributes,          CryptoUser,    None,    -,      -;
    1:  SetAttribute      -> (),                  ByAttribute,   Change,  0x1f,   ManageKey;
    1:  ShareKey          -> (),                  CryptoUser,    Change,  0x12,   ManageKey;
    1:  ListKeys          -> KeyList,             Overseer,      None,    -,      -;
    1:  ExtractKey        -> MaskedObject,        User,          None,    0xf0,   -;
    1:  InsertKey         -> Inserted<KeyHandle>, User,          Change,  0xf1,   -;
    1:  ExtractUser       -> MaskedObject,        Officer,       None,    0xf0,   -;
    1:  InsertUser        -> Inserted<UserId>,    Officer,       Change,  0xf1,   UserManagement;
    1:  GetCertificate    -> Certificate,         Public,        None,    -,      -;
    1:  RegisterQuorumKey -> (),                  Oneself,       Change,  0x1001, -;
    1:  SetMValue         -> (),                  Officer,       Change,  0x1002, MiscCo;
    1:  GetMValue         -> u8,                  LoggedIn,      None,    -,      -;
    1:  GetToken          -> Token,               LoggedIn,      Session, 0x1003, -;
    1:  ApproveToken      -> (),                  LoggedIn,      Session, 0x1004, -;
    1:  ListTokens        -> Vec<TokenRow>,       LoggedIn,      None,    -,      -;
    1:  DeleteTokens      -> (),                  LoggedIn,      Session, 0x1005, -;
    1:  GetDigest         -> Digest,              Anyone,        Session, -,      -;
    1:  Sign              -> Signature,           CryptoUser,    Session, -,      UseKey;
    2:  WrapKey           -> WrappedBytes,        CryptoUser,    Session, 0x1a,   ManageKey;
    2:  UnwrapKey         -> KeyHandle,           CryptoUser,    Change,  0x1b,   UseKey;
    2:  WrapHost          -> WrappedBytes,        CryptoUser,    Session, 0x1e,   UseKey;
    2:  UnwrapHost        -> Sealed,              CryptoUser,    Session, 0x1e,   UseKey;
    2:  CreatePublicKey   -> KeyHandle,           CryptoUser,    Change,  0x1006, -;
    2:  ReadPublicKey     -> PublicKeyInfo,       CryptoUser,    None,    -,      -;
    2:  Verify            -> (),                  CryptoUser,    None,    -,      -;
    2:  Attest            -> Attestation,         CryptoUser,    None,    -,      -;
    2:  DescribePartition -> PartitionDescription, Public,       None,    -,      -;
    2:  EndSessions       -> (),                  Officer,       Change,  0x1007, -;
    2:  PrintUsers        -> UserPrints,          User,          None,    -,      -;
    2:  PrintKeys         -> KeyPrints,           User,          None,    -,      -;
    2:  ExtractKeys       -> Rows<MaskedObject>,  User,          None,    0xf0,   -;
    2:  InsertKeys        -> Rows<Inserted<KeyHandle>>, User,    Change,  0xf1,   -;
    3:  GetTicket         -> Ticket,              LoggedIn,      Session, -,      -;
    3:  JoinLogin         -> (),                  Anyone,        Session, -,      -;
    3:  GenerateByTemplate -> Vec<KeyHandle>,     CryptoUser,    Change,  0x17,   -;
    3:  FindHeldKeys      -> Vec<KeyHandle>,      CryptoUser,    None,    -,      -;
    3:  UnwrapByTemplate  -> KeyHandle,           CryptoUser,    Change,  0x1b,   UseKey;
    3:  Encrypt           -> WrappedBytes,        CryptoUser,    Session, -,      UseKey;
    3:  Decrypt           -> Sealed,              CryptoUser,    Session, -,      UseKey;
    3:  Authenticate      -> Signature,           CryptoUser,    Session, -,      UseKey;
    3:  VerifyCode        -> (),                  CryptoUser,    Session, -,      UseKey;
    3:  CreatePublicByTemplate -> KeyHandle,      CryptoUser,    Change,  0x1006, -;
    4:  StoreCertificate  -> (),                  CryptoUser,    Change,  0x100a, -;
    4:  RemoveCertificate -> (),                  CryptoUser,    Change,  0x100b, -;
    4:  ListCertificates  -> Vec<CertificateId>,  Public,        None,    -,      -;
    4:  ReadCertificate   -> Box<StoredCertificate>, Public,        None,    -,      -;
    4:  GenerateRandom    -> RandomBytes,         Anyone,        None,    -,      -;
    4:  SetKeyQuorum      -> (),                  CryptoUser,    Change,  0x100c, ManageKey;
    5:  DescribeMutualTls -> MutualTls,           Public,        None,    -,      -;
    5:  RegisterTrustAnchor -> (),                Officer,       Change,  0x100d, Cluster;
    5:  DeregisterTrustAnchor -> (),              Officer,       Change,  0x100e, Cluster;
    5:  SetMutualTls      -> (),                  Officer,       Change,  0x100f, Cluster;
    6:  DeriveKey         -> KeyHandle,           CryptoUser,    Change,  0x1010, UseKey;
    7:  SetKeyTemplates   -> (),                  CryptoUser,    Change,  0x1011, ManageKey;
    7:  ReadKeyTemplates  -> KeyTemplates,        CryptoUser,    None,    -,      -;
    8:  SearchKeys        -> Vec<KeyRef>,         CryptoUser,    None,    -,      -;
    8:  CreateKeys        -> Vec<KeyRef>,         CryptoUser,    Change,  0x17,   UseKey;
    9:  AmendKey          -> (),                  CryptoUser,    Change,  0x1f,   ManageKey;
    9:  InspectKey        -> KeyDetails,          User,          None,    -,      -;
    10: SummarizeKeys     -> KeySummaries,        User,          None,    -,      -;
    10: ReadKeyProperties -> KeyProperties,       User,          None,    -,      -;
    10: ResumeLogin       -> (),                  Anyone,        Session, 0x0d,   -;
    11: FenceKey          -> Fenced,              User,          Session, -,      -;
}
