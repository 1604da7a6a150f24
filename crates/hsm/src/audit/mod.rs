//! The audit log: one record for each management command, such as a login or the creation of a user or a key.
//!
//! Each record holds the hash of the record before it, which is called that record's *link*. Removing or altering a
//! record therefore breaks the chain.

mod command;
mod keys;
mod senders;
mod stored;
mod text;

use serde::{Deserialize, Serialize};

use super::hash::sha256;
use super::{BatchItem, Context, CopiedObject, Event, SessionId, WorkOutput};
use protocol::key::{KeyHandle, Sharing};
use protocol::right::Right;
use protocol::user::{UserType, name_in_pin};
use protocol::{Refusal, Request};

#[cfg(test)]
pub(crate) use command::MAX_ADDRESSES;
pub use command::{AuditedCommand, CommandCount};
pub use keys::KeyField;
pub use senders::Senders;
pub use stored::{CountedRecord, KeyRecord, ShareRecord};

/// One audit record, with the fields of AWS's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The sequence number. It counts without gaps from 0, or from 1 on HSMs that an earlier release created.
    pub sequence: u64,
    /// The time, in microseconds since the Unix epoch.
    pub time: u64,
    /// The number of times that the HSM had been started.
    pub reboots: u32,
    /// The command.
    pub opcode: Opcode,
    /// The session that sent the command.
    pub session: SessionId,
    /// The reason for rejecting the command, or `None` for success.
    pub refusal: Option<Refusal>,
    /// The user that the command named, as it was typed, or whom it copied.
    pub user: Option<(UserType, String)>,
    /// The key that the command named or created. For a pair, this is the public key.
    pub key: Option<KeyHandle>,
    /// The [`AuditRecord::link`] of the previous record, or zeros in the first.
    pub previous: [u8; 32],
    /// Whether the log shows `key` as a private or secret key, or as a public key. This is `None` if there is no key,
    /// and in records of earlier releases.
    ///
    /// Serde skips this field and `tally`, so that the stored format stays that of earlier releases. [`KeyRecord`] and
    /// [`CountedRecord`] store the two fields next to the record.
    #[serde(skip)]
    pub field: Option<KeyField>,
    /// How often unauthenticated clients sent the command, and from where. It is `None` for a single command
    /// of a logged-in user.
    #[serde(skip)]
    pub tally: Option<CommandCount>,
    /// With whom a key was shared or unshared. Earlier releases did not record that. [`ShareRecord`] stores it.
    #[serde(skip)]
    pub shares: Option<Shares>,
}

/// The users and the direction of a command that shares or unshares a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shares {
    /// Whether the users get the key, as opposed to losing it.
    pub is_granted: bool,
    /// The users' names. An ID that nobody has stands for itself.
    pub users: Vec<String>,
}

/// A command's number in the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Opcode(pub u16);

/// The session in a record that belongs to no single connection of a client.
pub(crate) const NO_SESSION: SessionId = SessionId(0);

/// The opcode `CN_INIT_TOKEN`.
const INIT_TOKEN: Opcode = Opcode(0x01);

/// The opcode `CN_LOGIN`.
pub(crate) const LOGIN: Opcode = Opcode(0x0d);

/// The opcode `CN_LOGOUT`.
pub(crate) const LOGOUT: Opcode = Opcode(0x0e);

/// The position after a record in the hash chain: where a log or an exported segment of it ends, and where the next
/// record continues. The default value is the position before the first record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditHead {
    /// The sequence number of the last record, or 0.
    pub sequence: u64,
    /// The last record's [`AuditRecord::link`], or zeros.
    pub link: [u8; 32],
}

impl AuditRecord {
    /// Returns the first record of a new HSM's log.
    #[must_use]
    pub fn first(now: u64) -> Self {
        let command = AuditedCommand::succeeded(INIT_TOKEN, NO_SESSION, None);
        Self { sequence: 0, ..AuditHead::default().next(command, now, 0) }
    }

    /// Returns the hash that the next record holds. It covers the record's text and the previous hash.
    ///
    /// The hash does not cover a field that the text omits: the key of a record that names a user, and the class of a key
    /// that was shared.
    #[must_use]
    pub fn link(&self) -> [u8; 32] {
        sha256(self.hashed().as_bytes())
    }

    /// Returns the head of a log that ends with this record.
    #[must_use]
    pub fn head(&self) -> AuditHead {
        AuditHead { sequence: self.sequence, link: self.link() }
    }
}

/// A break in the hash chain of an audit log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    /// A record was removed.
    #[error("audit record {0:#x} is missing")]
    Missing(u64),
    /// This record, or the one before it, was altered.
    #[error("audit record {0:#x} does not follow from the one before it")]
    Unchained(u64),
}

/// Verifies that a log has no gap and no altered record, starting from its first.
///
/// This function cannot tell that records are missing from the end. To detect that, compare the last record with the
/// head that the HSM's state holds.
///
/// # Errors
///
/// Returns the first break in the chain.
pub fn verify(log: &[AuditRecord]) -> Result<(), ChainError> {
    let mut head = AuditHead::default();
    log.iter().try_for_each(|record| head.follow(record))
}

impl AuditHead {
    /// Advances the head past the next record.
    ///
    /// # Errors
    ///
    /// Fails if the record does not continue the chain.
    pub fn follow(&mut self, record: &AuditRecord) -> Result<(), ChainError> {
        let next = self.next_sequence();
        // The log of an HSM that an earlier release created has no record 0.
        let is_first = *self == Self::default() && record.sequence == 1;
        if record.sequence != next && !is_first {
            return Err(ChainError::Missing(next));
        }
        if record.previous != self.link {
            return Err(ChainError::Unchained(record.sequence));
        }
        *self = record.head();
        Ok(())
    }

    /// Returns the sequence number of the next record.
    #[must_use]
    pub fn next_sequence(&self) -> u64 {
        if *self == Self::default() { 0 } else { self.sequence.saturating_add(1) }
    }

    /// Creates the record that follows this head. The record's number is at least 1: record 0 comes from
    /// [`AuditRecord::first`].
    pub(super) fn next(&self, command: AuditedCommand, now: u64, reboots: u32) -> AuditRecord {
        let AuditedCommand { opcode, refusal, session, user, key, shares } = command;
        let (key, field) = key.unzip();
        AuditRecord {
            sequence: self.sequence.saturating_add(1),
            time: now,
            reboots,
            opcode,
            session,
            refusal,
            user,
            key,
            previous: self.link,
            field,
            tally: None,
            shares,
        }
    }
}

impl Context<'_> {
    /// Returns what to audit for a finished request: one command for each of `items`, or nothing if the request is not
    /// a management command. A batch has an item for each of its parts, and any other request has one item. `events`
    /// are the request's effects.
    pub(super) fn audited_commands(
        &self,
        request: &Request,
        items: &[BatchItem],
        events: &[Event],
    ) -> Vec<AuditedCommand> {
        let Some(opcode) = request.opcode() else { return Vec::new() };
        let user = self.audited_user(request).map(|(user_type, name)| (user_type, logged_name(name)));
        let created_key = |event: &Event| {
            let Event::KeyCreated { handle, key, .. } = event else { return None };
            Some((*handle, key.attributes.class))
        };
        let created: Vec<_> = events.iter().filter_map(created_key).collect();
        let command = |BatchItem { key, refusal }: &BatchItem| AuditedCommand {
            opcode: Opcode(opcode),
            session: self.caller,
            refusal: *refusal,
            user: user.clone(),
            key: key.or(request.key()).map(|key| (key, self.key_field(key, request, &created))),
            shares: self.shares_of(request),
        };
        items.iter().map(command).collect()
    }

    /// Returns the login that must be recorded before this command, if there is one.
    ///
    /// The record of a command names its session, and only the session's login record tells who sent the command. An
    /// application's further connections *join* its login by presenting a ticket instead of the password. Joining
    /// writes no record, so that connections that only sign cost no write. A session that has joined gets its login
    /// record before its first audited command instead. A login or a logout needs no such record, because it names a
    /// user itself.
    pub(super) fn unrecorded_login_before(&self, command: &AuditedCommand) -> Option<AuditedCommand> {
        let is_login_or_logout = command.opcode == LOGIN || command.opcode == LOGOUT;
        if is_login_or_logout || !self.hsm.sessions.is_join_unrecorded(self.caller) {
            return None;
        }

        let (_, user) = self.user().ok()?;
        let user = (user.user_type, user.name.as_str().to_owned());
        Some(AuditedCommand::succeeded(LOGIN, self.caller, Some(user)))
    }

    fn shares_of(&self, request: &Request) -> Option<Shares> {
        /// A client can send any number of users, although no key has nearly this many.
        const MAX_USERS: usize = 32;
        let (Request::ShareKey(share), Ok(_)) = (request, self.user()) else { return None };
        let absent = self.hsm.shares_of_absent(share).filter_map(Right::user).map(str::to_owned);
        let users =
            share.users.iter().map(|id| self.hsm.name_of(*id)).chain(absent).take(MAX_USERS).collect();
        Some(Shares { is_granted: share.sharing == Sharing::Share, users })
    }

    /// Returns the user whom a request is about. A logout and a copy have no name in the request.
    fn audited_user<'r>(&'r self, request: &'r Request) -> Option<(UserType, &'r str)> {
        let user = match (request, self.env.worked) {
            (Request::Logout(_), _) => self.user().ok()?.1,
            (Request::ExtractUser(extract), _) => self.hsm.users.get(&extract.id)?,
            (Request::InsertUser(_), Some(WorkOutput::Unmasked(Ok(object)))) => {
                let CopiedObject::User(copied) = &**object else { return None };
                return Some((copied.user_type, &copied.name));
            }
            _ => return request.subject(),
        };
        Some((user.user_type, user.name.as_str()))
    }
}

/// Returns a name as the log has it. A client can send a name of any length, or a whole PIN by mistake. For example,
/// `alice:secret123` is logged as `alice:*`.
fn logged_name(name: &str) -> String {
    const MAX_CHARACTERS: usize = 64;
    let name = name_in_pin(name).map_or_else(|| name.to_owned(), |name| format!("{name}:*"));
    name.chars().take(MAX_CHARACTERS).collect()
}

#[cfg(test)]
mod tests {
    use super::{AuditRecord, AuditedCommand, ChainError, KeyField, Opcode, SessionId, logged_name, verify};
    use protocol::key::KeyHandle;

    /// Builds a log of key generations. A `None` field is a record as earlier releases wrote it.
    fn log(first: Option<AuditRecord>, fields: &[Option<KeyField>]) -> Vec<AuditRecord> {
        let mut head = first.as_ref().map(AuditRecord::head).unwrap_or_default();
        let key = Some((KeyHandle(6), KeyField::Private));
        let command = AuditedCommand {
            opcode: Opcode(0x17),
            refusal: None,
            session: SessionId(1),
            user: None,
            key,
            shares: None,
        };
        let record = |field: &Option<KeyField>| {
            let record = AuditRecord { field: *field, ..head.next(command.clone(), 0, 1) };
            head = record.head();
            record
        };
        let rest: Vec<_> = fields.iter().map(record).collect();
        first.into_iter().chain(rest).collect()
    }

    #[test]
    fn a_log_of_an_earlier_release_can_be_continued() {
        let earlier = log(None, &[None, None, Some(KeyField::Private)]);
        assert_eq!(earlier[0].sequence, 1);
        assert_eq!(verify(&earlier), Ok(()));
        assert_eq!(verify(&earlier[1..]), Err(ChainError::Missing(0)));
        let renamed = AuditRecord { field: Some(KeyField::Private), ..earlier[0].clone() };
        assert_eq!(verify(&[renamed, earlier[1].clone()]), Err(ChainError::Unchained(2)));
    }

    #[test]
    fn the_password_of_a_pin_is_not_logged_as_a_name() {
        assert_eq!(["alice", "alice:secret:123"].map(logged_name), ["alice", "alice:*"]);
    }

    #[test]
    fn a_new_log_begins_with_number_0() {
        let new = log(Some(AuditRecord::first(7)), &[Some(KeyField::Private)]);
        assert_eq!(new.iter().map(|record| record.sequence).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(verify(&new), Ok(()));
        assert_eq!(verify(&new[1..]), Err(ChainError::Unchained(1)), "number 0 was removed");
    }
}
