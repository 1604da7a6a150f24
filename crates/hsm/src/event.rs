//! The events that change an HSM. Deciding a request yields events, and applying them makes the change. The store keeps
//! those that outlive a restart as an event log.
//!
//! In the names of the variants, *followed* means replicated from another HSM, and a *bare* key is a key without its
//! properties. A *token* is a quorum token, which collects approvals.
//!
//! A token key is deleted, shared or given an attribute by [`Event::RecordJoined`]. The events that are named after
//! those changes are for the keys that are not stored, although earlier releases wrote them for all keys.

use serde::{Deserialize, Serialize};

use super::OfferedCertificate;
use super::audit::{AuditRecord, CountedRecord, KeyRecord};
use super::idempotency::CommittedOperation;
use super::key_format;
use super::mutual_tls::MutualTlsChange;
use super::{Challenge, History, Identity, Key, PasswordHash, PublicKey, QuorumKey, Record, SessionId, User};
use protocol::attribute::{Attribute, Value};
use protocol::compare::Stamps;
use protocol::direction::{Account, Life};
use protocol::dots::Dots;
use protocol::key::{KeyHandle, Sharing};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::quorum::{Service, Token};
use protocol::search::KeyRef;
use protocol::stored_certificate::{CertificateId, StoredCertificate};
use protocol::user::{UserId, UserType};

/// One step of an HSM's history.
///
/// New variants must be appended: their order is the storage format.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the field names are self-explanatory")]
pub enum Event {
    /// The HSM was created. This is always the first event.
    Made(Identity),
    /// The HSM was started, so no session is open.
    Started,
    /// A user was created with the next free ID.
    UserCreated { id: UserId, user: User },
    /// A user was deleted. The ID is not reused.
    UserDeleted(UserId),
    /// A user's password was changed, which resets the failure count.
    PasswordChanged {
        id: UserId,
        /// The user's type. It changes when the PRECO, the initial officer, sets a password and so becomes a CO.
        user_type: UserType,
        password: PasswordHash,
    },
    /// A wrong password or second factor was given.
    LoginFailed(UserId),
    /// A user logged in on a session, which resets the failure count.
    LoggedIn { session: SessionId, user: UserId },
    /// A session's login ended.
    LoggedOut(SessionId),
    /// An operation was committed. The HSM remembers its ID and its reply, so that a retry gets the same reply.
    Performed(CommittedOperation),
    /// A record was appended to the audit log.
    Recorded(AuditRecord),
    /// The form of [`KeyCreated`](Self::KeyCreated) that earlier releases wrote, without the key's properties.
    BareKeyCreated { handle: KeyHandle, key: Key, session: Option<SessionId> },
    /// A key was deleted.
    KeyDeleted(KeyHandle),
    /// A key was shared with users, or unshared.
    KeyShared { handle: KeyHandle, users: Vec<UserId>, sharing: Sharing },
    /// A key's attribute was changed.
    AttributeSet { handle: KeyHandle, attribute: Attribute, value: Value },
    /// A user's key for quorum approvals was replaced or removed.
    QuorumKeySet { id: UserId, key: Option<QuorumKey> },
    /// The number of approvals that a service, such as user management, requires was set to `m`.
    MValueSet { service: Service, m: u8 },
    /// A token was issued to a session. It ends with the session's login.
    TokenIssued {
        token: Token,
        session: SessionId,
        /// The user who is logged in on the session.
        user: UserId,
        /// The time of issue, in microseconds since the Unix epoch.
        issued: u64,
    },
    /// A token was approved with this key of the approver.
    TokenApproved { token: u32, approver: UserId, key: PublicKey },
    /// A token was consumed or deleted, or had expired.
    TokenRemoved(u32),
    /// A second-factor challenge was issued to a session, replacing any earlier challenge.
    ChallengeGiven { session: SessionId, challenge: Challenge },
    /// A session's challenge was used, whether or not the signature was valid.
    ChallengeUsed(SessionId),
    /// A record that counts unauthenticated commands was appended to the audit log.
    Tallied(CountedRecord),
    /// A locked-out user was unlocked, not by a client but by the owner of the HSM's directory on its host.
    Unlocked(UserId),
    /// The form of [`KeyReplicated`](Self::KeyReplicated) that earlier releases wrote, without the key's properties.
    BareKeyFollowed { handle: KeyHandle, key: Option<Key>, past: History },
    /// All members had seen the deletion of these keys. Only earlier releases wrote this.
    DeletionsForgotten(Vec<KeyHandle>),
    /// A record about a key was appended to the audit log.
    KeyRecorded(KeyRecord),
    /// A ticket was issued for a session's login, replacing any earlier ticket. With the ticket, other sessions can
    /// join the login without a password.
    TicketGiven { session: SessionId, hash: [u8; 32] },
    /// A session presented a ticket, and so joined the login of another session.
    LoginJoined { session: SessionId, user: UserId },
    /// An application's certificate was stored, replacing any with this ID.
    CertificateStored { id: CertificateId, certificate: Box<StoredCertificate> },
    /// An application's certificate was removed.
    CertificateRemoved(CertificateId),
    /// The mutual TLS configuration was changed.
    MutualTlsChanged(MutualTlsChange),
    /// A key's templates were set. Only earlier releases wrote this.
    KeyTemplatesSet { handle: KeyHandle, templates: KeyTemplates },
    /// The templates of the bare key in the preceding event. Only earlier releases wrote this.
    KeyTemplatesCopied { handle: KeyHandle, templates: KeyTemplates },
    /// A certificate, or its removal, was replicated from another HSM.
    CertificateFollowed(OfferedCertificate),
    /// The HSM enforces the restrictions of this cluster type from now on.
    TypeSet(protocol::ClusterType),
    /// A key was made unmodifiable. Only earlier releases wrote this.
    KeyFrozen(KeyHandle),
    /// The bare key in the preceding event is unmodifiable. Only earlier releases wrote this.
    KeyCameFrozen(KeyHandle),
    /// A key was created, or replaced by a copy of itself.
    KeyCreated {
        /// A handle from this HSM's range or, for a copy, the handle of the original key.
        handle: KeyHandle,
        /// The key, with its encrypted value and its properties.
        #[serde(with = "key_format::whole")]
        key: Key,
        /// The session that the key ends with, or `None` for a committed token key. A new token key is *provisional*,
        /// and ends with its session, until the client commits it.
        session: Option<SessionId>,
    },
    /// A key and its history were replicated from another HSM. A `key` of `None` is a deletion. Only earlier
    /// releases wrote this.
    KeyReplicated {
        handle: KeyHandle,
        #[serde(with = "key_format::optional")]
        key: Option<Key>,
        past: History,
    },
    /// A key's properties were changed.
    KeyPropertiesSet { handle: KeyHandle, properties: KeyProperties },
    /// A user's sessions were closed, at this time in microseconds since the Unix epoch. Earlier logins
    /// cannot be resumed.
    SessionsClosed { user: UserId, at: u64 },
    /// A key that this HSM lacks was changed or deleted on the other HSMs. A creation of the key that arrives here late
    /// must not undo that.
    KeyFenced(KeyRef),
    /// A session key or a provisional token key got this handle. The store keeps only this event of such a key, so that
    /// the handle is not assigned again after a restart.
    HandleAssigned(KeyHandle),
    /// The key value with this fingerprint may protect other keys, for example because a key with this value is or was
    /// trusted. From now on, a key with this value decrypts no data if only trusted keys may wrap it.
    ValueMarked([u8; 32]),
    /// A test removed a user from this HSM only. Unlike a deletion, that does not unshare any key on the other HSMs.
    UserLost(UserId),
    /// A key was deleted, or deliberately copied here, at this time in microseconds since the Unix epoch. Only earlier
    /// releases wrote this.
    KeyTimestamped { handle: KeyHandle, at: u64 },
    /// A client's change, or another member's record, was joined into the record of a key. If the HSM lacks the key,
    /// and the result says that it exists, [`KeyCreated`](Self::KeyCreated) follows.
    RecordJoined { key: KeyRef, record: Box<Record> },
    /// This HSM or another member has deleted the CU with this name, in lower case, which withdraws all their shares.
    SharesEnded { name: String, dots: Dots },
    /// All members have the tombstones of these keys.
    TombstonesSettled(Vec<KeyRef>),
    /// A test removed a key and its record from this HSM only.
    KeyLost(KeyRef),
    /// A key has encrypted data for the first time.
    KeyHasEncrypted(KeyHandle),
    /// A user's credentials got these stamps, which tell on which HSM they are newer.
    CredentialsStamped { id: UserId, stamps: Stamps },
    /// A client changed a user, an M value or mutual TLS at this time.
    AccountsChanged(u64),
    /// An audit record about a share or an unshare was written.
    ShareRecorded(crate::audit::ShareRecord),
    /// A user who was created, copied or restored got this identity and stamp.
    LifeSet { id: UserId, life: Life },
    /// This HSM remembers that it has deleted the user with this identity, and when.
    DeletionNoted { account: Account, deletion: Life },
}

impl Event {
    /// Returns whether the event concerns only a session's second-factor challenge. No other state depends on a
    /// challenge, so the event can be applied at once, without a write to the store or a copy of the HSM.
    #[must_use]
    pub fn is_challenge(&self) -> bool {
        matches!(self, Self::ChallengeGiven { .. } | Self::ChallengeUsed(_))
    }

    /// Returns whether the event outlives a restart. Only such events are stored.
    #[must_use]
    #[expect(clippy::too_many_lines, reason = "a table with a line for each event")]
    pub fn is_lasting(&self) -> bool {
        match self {
            Self::TokenIssued { .. }
            | Self::TokenApproved { .. }
            | Self::TokenRemoved(_)
            | Self::ChallengeGiven { .. }
            | Self::ChallengeUsed(_)
            | Self::TicketGiven { .. }
            | Self::KeyFenced(_)
            | Self::KeyCreated { session: Some(_), .. }
            | Self::LoginJoined { .. } => false,
            Self::Made(_)
            | Self::TypeSet(_)
            | Self::KeyFrozen(_)
            | Self::KeyCameFrozen(_)
            | Self::Started
            | Self::UserCreated { .. }
            | Self::UserDeleted(_)
            | Self::PasswordChanged { .. }
            | Self::LoginFailed(_)
            | Self::LoggedIn { .. }
            | Self::LoggedOut(_)
            | Self::SessionsClosed { .. }
            | Self::Performed(_)
            | Self::Recorded(_)
            | Self::Tallied(_)
            | Self::KeyRecorded(_)
            | Self::ShareRecorded(_)
            | Self::Unlocked(_)
            | Self::BareKeyCreated { .. }
            | Self::BareKeyFollowed { .. }
            | Self::KeyPropertiesSet { .. }
            | Self::KeyCreated { session: None, .. }
            | Self::HandleAssigned(_)
            | Self::ValueMarked(_)
            | Self::UserLost(_)
            | Self::RecordJoined { .. }
            | Self::SharesEnded { .. }
            | Self::TombstonesSettled(_)
            | Self::KeyLost(_)
            | Self::KeyHasEncrypted(_)
            | Self::CredentialsStamped { .. }
            | Self::AccountsChanged(_)
            | Self::LifeSet { .. }
            | Self::DeletionNoted { .. }
            | Self::KeyTimestamped { .. }
            | Self::KeyReplicated { .. }
            | Self::DeletionsForgotten(_)
            | Self::KeyDeleted(_)
            | Self::KeyShared { .. }
            | Self::AttributeSet { .. }
            | Self::QuorumKeySet { .. }
            | Self::MValueSet { .. }
            | Self::CertificateStored { .. }
            | Self::CertificateRemoved(_)
            | Self::CertificateFollowed(_)
            | Self::MutualTlsChanged(_)
            | Self::KeyTemplatesSet { .. }
            | Self::KeyTemplatesCopied { .. } => true,
        }
    }
}
