//! The HSM as a state machine without I/O. [`Hsm::decide`] works out the response to a request, and the [events](Event)
//! that the request causes, without changing the HSM. The caller stores the events, and [`Hsm::apply`] then makes the
//! change.
//!
//! Nothing here reads a clock, a file or a random number, hashes a password or generates a key. A decision
//! gets outside facts from [`Env`], and requests slow work with [`Verdict::Needs`].
//!
//! A *rule* is the code that decides one operation. The modules mirror those of [`protocol`]: an operation's rule is in
//! the file of the same name. The directory `replication` joins the changes that different HSMs have made to a
//! key, and `earlier` reads the data of releases before 2.0.0.

mod accounts;
mod approval;
mod attestation;
mod attribute;
pub mod audit;
mod audit_counts;
mod certificate;
pub mod changes;
mod chosen;
mod cipher;
mod compare;
mod computation;
mod context;
mod copied;
mod copy_record;
mod creation;
mod derivation;
mod device;
mod earlier;
mod event;
mod handles;
mod hash;
mod idempotency;
mod import;
mod inventory;
mod key;
mod key_copy;
mod key_format;
mod key_mark;
mod key_properties;
mod key_templates;
mod keys;
mod lives;
mod lost;
mod masked;
mod mirror;
mod mutual_tls;
mod past;
mod permission;
mod persistence;
mod policy;
mod public_key;
mod quorum;
mod random;
mod reinsertion;
mod related_keys;
mod replication;
mod search;
mod second_factor;
mod session;
mod signature;
mod stored;
mod stored_certificate;
mod succession;
mod template;
mod token;
mod totals;
mod trust;
mod unlock;
mod user;
mod users;
mod work;
mod wrap;
mod zeroize;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use protocol::compare::Stamps;
use protocol::device::Member;
use protocol::message::{Round, Terms};
use protocol::mutual_tls::MutualTls;
use protocol::quorum::Service;
use protocol::user::UserId;
use protocol::{ClusterType, Refusal, Reply, Request};

pub use accounts::{Accounts, Standing, UserDrift};
pub use audit_counts::{AuditCounts, CommandGroup};
pub use certificate::{Certificates, OwnerCertificates};
pub use chosen::{Choice, ChoiceError, ChosenNumbers};
pub use compare::FingerprintCache;
pub use computation::{Computation, ComputationOutput};
pub use copied::{CopiedKey, CopiedObject, CopiedPast, CopiedUser};
pub use earlier::{History, HsmWithoutCredentials, Replay};
pub use event::Event;
pub use idempotency::{CommittedOperation, Credentials, IdempotencyCache, RequestHash};
pub use key::{FIRST_INDEX, Key, Wrapped};
pub use lost::LostObject;
pub use mutual_tls::MutualTlsChange;
pub use protocol::restriction::{RESTRICTIONS, Restriction};
pub use public_key::PublicKey;
pub use quorum::QuorumKey;
pub use replication::{MAX_TOMBSTONES, OfferedKey, Record, RecordHash, ReplicationOutcome, Stamper, settle};
pub use second_factor::Challenge;
pub use session::SessionId;
pub use stored::{EVENTS, SNAPSHOT, StoredFormatError};
pub use stored_certificate::OfferedCertificate;
pub use succession::Succession;
pub use token::MAX_TOKENS;
pub use totals::Totals;
pub use unlock::Unlock;
pub use user::{PasswordHash, User, UserName};
pub use work::{Material, NewKey, Work, WorkOutput};

use audit::AuditHead;
pub use audit::{AuditedCommand, CommandCount, CountedRecord, KeyRecord};
use context::{Accepted, BatchItem, Context, Decide, RuleError, RuleResult};
use key::MAX_SHARED;
use keys::Keys;
use lives::Lives;
use quorum::MValues;
use replication::{Recent, Records};
use second_factor::Challenges;
use session::Sessions;
use stored_certificate::StoredCertificates;
use token::Tokens;
use users::Users;

/// The state of one HSM: everything that survives a restart, and the open sessions.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hsm {
    identity: Identity,
    reboots: u32,
    users: Users,
    /// The ID for the next user. IDs are never reused.
    next_user: u32,
    keys: Keys,
    /// The most recent changes, so that a client's retry gets the same reply.
    committed: IdempotencyCache,
    audit: AuditHead,
    /// The number of approvals (the M of M of N) that each quorum service, such as user management, requires.
    m_values: MValues,
    /// What replication knows of the token keys, and of deleted keys and users. The format of this struct predates
    /// this field and those up to `accounts_changed`, so a snapshot stores them separately. The later fields are not
    /// stored, and a restart clears them.
    #[serde(skip)]
    records: Records,
    /// The applications' certificates.
    #[serde(skip)]
    certificates: StoredCertificates,
    #[serde(skip)]
    mutual_tls: MutualTls,
    #[serde(skip)]
    cluster_type: ClusterType,
    /// When each user's sessions were last closed, in microseconds since the Unix epoch.
    #[serde(skip)]
    sessions_closed: OrdMap<UserId, u64>,
    #[serde(skip)]
    credentials_stamps: OrdMap<UserId, Stamps>,
    #[serde(skip)]
    lives: Lives,
    /// When a client last changed a user, an M value or mutual TLS, in microseconds since the Unix epoch.
    #[serde(skip)]
    accounts_changed: u64,
    /// The keys that were changed or deleted on other HSMs while this HSM lacked them. A creation of such a key that
    /// arrives late must not undo that change.
    #[serde(skip)]
    fences: Recent<()>,
    #[serde(skip)]
    sessions: Sessions,
    /// The quorum tokens, which collect approvals.
    #[serde(skip)]
    tokens: Tokens,
    /// The challenges that sessions must sign as a second factor.
    #[serde(skip)]
    challenges: Challenges,
    /// In a rehearsal's copy, the users who are logged in on the original. They count as logged in here, too, until
    /// their sessions are closed.
    #[serde(skip)]
    original_logins: OrdSet<UserId>,
}

/// The identity that distinguishes an HSM from all others; it never changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The ID: `hsm-` and eleven letters and digits.
    pub hsm_id: String,
    /// The serial number, such as `3.0A0101-ICM000001`.
    pub serial_number: String,
    /// The HSM's number in its cluster, from 0.
    pub node_id: u32,
}

/// The outside facts that a decision may use.
pub struct Env<'a> {
    /// The current time, in microseconds since the Unix epoch.
    pub now: u64,
    /// The HSMs of the cluster.
    pub members: &'a [Member],
    /// The maximum number of concurrent connections.
    pub max_connections: u32,
    /// This HSM's certificates.
    pub certificates: &'a Certificates,
    /// The result of the [`Work`] that the previous attempt to decide this request asked for, if any.
    pub worked: Option<&'a WorkOutput>,
    /// The keys that the client expects the request's handles to refer to, and the context of its change.
    pub terms: &'a Terms,
    /// The source of this HSM's dots.
    pub stamper: &'a Stamper,
}

/// The outcome of deciding a request.
pub enum Verdict {
    /// The request succeeds with this reply.
    Reply(Reply),
    /// The request is rejected.
    Refused(Refusal),
    /// The request must be decided again with the result of this work.
    Needs(Work),
}

/// A verdict, and the events that put it into effect. A refusal can have events too: a wrong password is
/// counted.
pub struct Decision {
    /// The verdict, to be sent once the events are durable.
    pub verdict: Verdict,
    /// The events, to be stored and then applied in this order.
    pub events: Vec<Event>,
    /// The command, if it came from an unauthenticated client and changes nothing that is stored. Such a command gets
    /// no audit record of its own. The caller must count it in [`AuditCounts`], and later record the counts with
    /// [`Hsm::tallied`].
    pub unauthenticated: Option<AuditedCommand>,
}

impl Hsm {
    /// Decides a request without changing the HSM. `round` says whether this is the dry run or the commit.
    #[must_use]
    pub fn decide(&self, request: &Request, round: Round, caller: SessionId, env: &Env<'_>) -> Decision {
        Context { hsm: self, caller, env, chosen: None }.decide_round(request, round)
    }

    /// Applies events that are already durable, in order.
    pub fn apply_all(&mut self, events: &[Event]) {
        // Applying an audit record hashes it to get the new head of the log. That is slow, and only the last record
        // determines the head. So for earlier records, this does everything that `apply` does except the hashing.
        let is_record = |event: &Event| {
            matches!(event, Event::Recorded(_) | Event::KeyRecorded(_) | Event::ShareRecorded(_))
        };
        let last_record = events.iter().rposition(is_record);
        for (index, event) in events.iter().enumerate() {
            if is_record(event) && Some(index) != last_record {
                self.sessions.note_login_record(event);
            } else {
                self.apply(event);
            }
        }
    }

    /// Applies an event that is already durable. This cannot fail, because the decision has validated it.
    #[expect(clippy::too_many_lines, reason = "a table with an arm for each event")]
    pub fn apply(&mut self, event: &Event) {
        self.sessions.note_login_record(event);
        match event {
            Event::Made(identity) => self.identity = identity.clone(),
            Event::TypeSet(cluster_type) => self.cluster_type = *cluster_type,
            Event::Started => self.start(),
            Event::UserCreated { id, user } => self.insert_user(*id, user.clone()),
            Event::UserDeleted(id) => self.remove_user(*id),
            Event::UserLost(id) => self.lose_user(*id),
            Event::SharesEnded { name, dots } => self.end_shares(name, dots),
            Event::CredentialsStamped { id, stamps } => drop(self.credentials_stamps.insert(*id, *stamps)),
            Event::LifeSet { id, life } => self.lives.set(*id, *life),
            Event::DeletionNoted { account, deletion } => self.lives.note_deletion(account, *deletion),
            Event::AccountsChanged(time) => self.accounts_changed = *time,
            Event::PasswordChanged { id, user_type, password } => {
                self.replace_password(*id, *user_type, password);
            }
            Event::LoginFailed(id) => self.count_failure(*id),
            Event::LoggedIn { session, user } => self.log_in(*session, *user),
            Event::TicketGiven { session, hash } => self.sessions.give_ticket(*session, *hash),
            Event::LoginJoined { session, user } => self.join(*session, *user),
            Event::LoggedOut(session) => self.log_out(*session),
            Event::SessionsClosed { user, at } => self.note_closed_sessions(*user, *at),
            Event::Performed(performed) => self.committed.remember(performed.clone()),
            Event::Recorded(record) => self.audit = record.head(),
            Event::KeyRecorded(record) => self.audit = record.to_record().head(),
            Event::ShareRecorded(record) => self.audit = record.to_record().head(),
            Event::Unlocked(id) => self.forget_failures(*id),
            Event::Tallied(tallied) => self.audit = tallied.to_record().head(),
            Event::KeyCreated { handle, key, session } => {
                self.insert_key(*handle, key, *session);
                if session.is_none() {
                    self.record_creation(*handle, key);
                }
            }
            Event::RecordJoined { key, record } => self.join_record(*key, record),
            Event::TombstonesSettled(keys) => keys.iter().for_each(|key| self.records.settle(*key)),
            Event::KeyDeleted(handle) => self.delete_key(*handle),
            Event::KeyLost(key) => {
                self.records.forget(*key);
                self.delete_key(key.handle);
            }
            Event::HandleAssigned(handle) => self.keys.mark_latest(self.identity.node_id, *handle),
            Event::ValueMarked(fingerprint) => self.mark_value(*fingerprint),
            Event::KeyHasEncrypted(handle) => self.restrict_key(*handle, |key| key.has_encrypted = true),
            Event::KeyFenced(key) => self.fence(*key),
            Event::KeyShared { handle, users, sharing } => self.keys.share(*handle, users, *sharing),
            Event::AttributeSet { handle, attribute, value } => self.keys.set(*handle, *attribute, value),
            Event::QuorumKeySet { id, key } => self.set_quorum_key(*id, key.as_ref()),
            Event::MValueSet { service: Service::Cluster, m } => self.mutual_tls.m_value = *m,
            Event::MValueSet { service, m } => self.m_values.set(*service, *m),
            Event::TokenIssued { token, session, user, issued } => {
                self.tokens.add(token.clone(), *session, *user, *issued);
            }
            Event::TokenApproved { token, approver, key } => {
                self.tokens.approve(*token, *approver, key.clone());
            }
            Event::TokenRemoved(token) => self.tokens.remove(*token),
            Event::ChallengeGiven { session, challenge: new } => self.challenges.give(*session, new.clone()),
            Event::ChallengeUsed(session) => self.challenges.remove(*session),
            Event::CertificateStored { id, certificate } => self.certificates.store(*id, certificate),
            Event::CertificateRemoved(id) => self.certificates.remove(*id),
            Event::CertificateFollowed(offered) => self.certificates.set_version(offered),
            Event::MutualTlsChanged(change) => self.change_mutual_tls(change),
            Event::KeyPropertiesSet { handle, properties } => {
                self.restrict_key(*handle, |key| key.properties = properties.clone());
            }
            // Only earlier releases wrote these events, and `Replay` applies them.
            Event::KeyReplicated { .. }
            | Event::KeyTimestamped { .. }
            | Event::DeletionsForgotten(_)
            | Event::BareKeyCreated { .. }
            | Event::BareKeyFollowed { .. }
            | Event::KeyFrozen(_)
            | Event::KeyCameFrozen(_)
            | Event::KeyTemplatesSet { .. }
            | Event::KeyTemplatesCopied { .. } => {}
        }
    }

    /// Returns the state to continue from after a commit to the store has failed and the store was reopened. That is
    /// the state `stored`, together with this HSM's open sessions and their keys.
    #[must_use]
    pub fn resumed(&self, stored: Self) -> Self {
        let Self { fences, sessions, tokens, challenges, original_logins, .. } = self.clone();
        let keys = stored.keys.with_session_keys_of(&self.keys);
        let resumed = Self { keys, fences, sessions, tokens, challenges, original_logins, ..stored };
        // If the state differs from that in memory, the failed commit may have reached the disk after all. Its change
        // may have consumed a quorum token or a challenge, so all of those are dropped.
        if resumed == *self {
            resumed
        } else {
            Self { tokens: Tokens::default(), challenges: Challenges::default(), ..resumed }
        }
    }

    /// Returns the encrypted value of each token key.
    pub fn token_key_materials(&self) -> impl Iterator<Item = &Material> {
        self.keys.tokens().map(|(_, key)| &key.material)
    }

    /// Returns the HSM with every key's value re-encrypted by `rewrap`.
    ///
    /// # Errors
    ///
    /// Returns the first error of `rewrap`.
    pub fn rewrapped<E>(&self, rewrap: impl FnMut(&Material) -> Result<Material, E>) -> Result<Self, E> {
        Ok(Self { keys: self.keys.rewrapped(rewrap)?, ..self.clone() })
    }

    /// Returns an HSM for a clone of the cluster. The new HSM has this HSM's users, keys and quorum settings, but its
    /// own audit log.
    #[must_use]
    pub fn clone_as(&self, identity: Identity) -> Self {
        let mut keys = self.keys.clone();
        keys.move_to(identity.node_id, self.records.deleted_keys().map(|key| key.handle));

        Self {
            keys,
            identity,
            users: self.users.clone(),
            next_user: self.next_user,
            reboots: 0,
            committed: IdempotencyCache::default(),
            audit: AuditHead::default(),
            m_values: self.m_values,
            records: self.records.all_settled(),
            certificates: self.certificates.clone(),
            mutual_tls: self.mutual_tls.clone(),
            cluster_type: self.cluster_type,
            sessions_closed: self.sessions_closed.clone(),
            credentials_stamps: self.credentials_stamps.clone(),
            lives: self.lives.clone(),
            accounts_changed: self.accounts_changed,
            fences: Recent::default(),
            sessions: Sessions::default(),
            tokens: Tokens::default(),
            challenges: Challenges::default(),
            original_logins: OrdSet::new(),
        }
    }

    /// Returns the number of users and the number of keys.
    #[must_use]
    pub fn counts(&self) -> (usize, usize) {
        (self.users.len(), self.keys.len())
    }

    /// Returns the head of the audit log.
    #[must_use]
    pub fn audit_head(&self) -> &AuditHead {
        &self.audit
    }

    /// Returns the HSM's identity.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Counts a reboot, and drops everything that does not survive a restart.
    fn start(&mut self) {
        self.reboots = self.reboots.saturating_add(1);
        self.fences = Recent::default();
        self.sessions = Sessions::default();
        self.tokens = Tokens::default();
        self.challenges = Challenges::default();
        // `None` stands for all sessions.
        self.keys.end_session(None);
    }
}
