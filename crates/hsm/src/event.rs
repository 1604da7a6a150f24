//! The events that can happen to an HSM. The store keeps them as an event log.

use serde::{Deserialize, Serialize};

use super::OfferedCertificate;
use super::audit::{AuditRecord, KeyRecord, Tallied};
use super::done::Performed;
use super::key_format;
use super::mutual_tls::MutualTlsChange;
use super::{Challenge, History, Identity, Key, PasswordHash, PublicKey, QuorumKey, SessionId, User};
use protocol::attribute::{Attribute, Value};
use protocol::key::{KeyHandle, Sharing};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::quorum::{Service, Token};
use protocol::stored_certificate::{CertificateId, StoredCertificate};
use protocol::user::{UserId, UserType};

/// One step of an HSM's history. New ones go to the end: the order is the store's format.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "fields whose names say it all")]
pub enum Event {
    /// The HSM came to be; always the first event.
    Made(Identity),
    /// The HSM was started: no session is open.
    Started,
    /// A user came to be, under the next free number.
    UserCreated { id: UserId, user: User },
    /// A user is gone; its number is not reused.
    UserDeleted(UserId),
    /// A user has a new password and no counted failures.
    PasswordChanged {
        id: UserId,
        /// Differs from before when a PRECO becomes a CO.
        user_type: UserType,
        password: PasswordHash,
    },
    /// A wrong password or second factor was given.
    LoginFailed(UserId),
    /// A user logged in on a session; the user's failures are forgotten.
    LoggedIn { session: SessionId, user: UserId },
    /// Nobody is logged in on a session any more.
    LoggedOut(SessionId),
    /// A change was made under an id, with this reply.
    Performed(Performed),
    /// The audit log has one more record.
    Recorded(AuditRecord),
    /// [`KeyCreated`](Self::KeyCreated) of earlier releases, without the key's properties.
    BareKeyCreated { handle: KeyHandle, key: Key, session: Option<SessionId> },
    /// A key is gone.
    KeyDeleted(KeyHandle),
    /// More, or fewer, users may use a key.
    KeyShared { handle: KeyHandle, users: Vec<UserId>, sharing: Sharing },
    /// A key's attribute has another value.
    AttributeSet { handle: KeyHandle, attribute: Attribute, value: Value },
    /// A user has another key for quorum approvals, or none any more.
    QuorumKeySet { id: UserId, key: Option<QuorumKey> },
    /// A service needs the approval of this many users.
    MValueSet { service: Service, m: u8 },
    /// A session got a token, which ends with its login.
    TokenIssued {
        token: Token,
        session: SessionId,
        /// The user who is logged in on the session.
        user: UserId,
        /// Microseconds since 1970.
        issued: u64,
    },
    /// A token has one approval more, which rests on the approver's key.
    TokenApproved { token: u32, approver: UserId, key: PublicKey },
    /// A token was used up or deleted, or had expired.
    TokenRemoved(u32),
    /// A session got a digest to sign; an earlier one is void.
    ChallengeGiven { session: SessionId, challenge: Challenge },
    /// The digest of a session was signed, rightly or not.
    ChallengeUsed(SessionId),
    /// The audit log has one more record, of what strangers did.
    Tallied(Tallied),
    /// The owner of the HSM's folder has unlocked a user.
    Unlocked(UserId),
    /// [`KeyFollowed`](Self::KeyFollowed) of earlier releases, without the key's properties.
    BareKeyFollowed { handle: KeyHandle, key: Option<Key>, past: History },
    /// All HSMs of the cluster know that these keys are deleted.
    DeletionsForgotten(Vec<KeyHandle>),
    /// The audit log has one more record, of a command about a key.
    KeyRecorded(KeyRecord),
    /// A session got a ticket for its login; an earlier one is void.
    TicketGiven { session: SessionId, hash: [u8; 32] },
    /// A session joined the login of another one.
    LoginJoined { session: SessionId, user: UserId },
    /// A program's certificate is kept, in place of the one with this id.
    CertificateStored { id: CertificateId, certificate: Box<StoredCertificate> },
    /// A program's certificate is gone.
    CertificateRemoved(CertificateId),
    /// Another CA vouches for clients, or the HSM is to serve others, too.
    MutualTlsChanged(MutualTlsChange),
    /// A key has templates for others. Only earlier releases wrote this.
    KeyTemplatesSet { handle: KeyHandle, templates: KeyTemplates },
    /// The templates of the bare key that has just come. Only earlier releases wrote this.
    KeyTemplatesCopied { handle: KeyHandle, templates: KeyTemplates },
    /// A certificate, or its removal, was replicated from another HSM.
    CertificateFollowed(OfferedCertificate),
    /// The HSM enforces the restrictions of this type from now on.
    TypeSet(protocol::ClusterType),
    /// A key is unmodifiable from now on. Only earlier releases wrote this.
    KeyFrozen(KeyHandle),
    /// The bare key that has just come is unmodifiable. Only earlier releases wrote this.
    KeyCameFrozen(KeyHandle),
    /// A key came to be, or another copy of it took its place.
    KeyCreated {
        /// The handle on this node, or that of the key that it is a copy of.
        handle: KeyHandle,
        /// With its wrapped value and its properties.
        #[serde(with = "key_format::whole")]
        key: Key,
        /// The session that it ends with; `None` for a token key.
        session: Option<SessionId>,
    },
    /// A key is now as another HSM of the cluster has it, with the same past; `None` is deleted.
    KeyFollowed {
        handle: KeyHandle,
        #[serde(with = "key_format::optional")]
        key: Option<Key>,
        past: History,
    },
    /// A key has other properties.
    KeyPropertiesSet { handle: KeyHandle, properties: KeyProperties },
    /// A user's sessions were closed, at this time in microseconds since 1970. Earlier logins cannot be resumed.
    SessionsClosed { user: UserId, at: u64 },
    /// A key that this HSM lacks was changed or deleted on the others.
    KeyFenced(protocol::search::KeyRef),
}

impl Event {
    /// Whether it concerns only what a session has to sign. Nothing else depends on that, so that it needs neither a
    /// commit nor a copy of the HSM.
    #[must_use]
    pub fn is_challenge(&self) -> bool {
        matches!(self, Self::ChallengeGiven { .. } | Self::ChallengeUsed(_))
    }

    /// Whether it outlives a restart: only such events are stored.
    #[must_use]
    pub fn is_lasting(&self) -> bool {
        match self {
            Self::TokenIssued { .. }
            | Self::TokenApproved { .. }
            | Self::TokenRemoved(_)
            | Self::ChallengeGiven { .. }
            | Self::ChallengeUsed(_)
            | Self::TicketGiven { .. }
            | Self::KeyFenced(_)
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
            | Self::Unlocked(_)
            | Self::BareKeyCreated { .. }
            | Self::BareKeyFollowed { .. }
            | Self::KeyPropertiesSet { .. }
            | Self::KeyCreated { .. }
            | Self::KeyFollowed { .. }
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
