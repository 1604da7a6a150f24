//! Derives who sent each command of an audit log. A record has only the session of its command, and the session's
//! login record has the user.

use std::collections::BTreeMap;

use super::{AuditHead, AuditRecord, LOGIN, LOGOUT};
use crate::SessionId;
use protocol::user::UserType;

/// The logins that are in effect at a position in one HSM's log. Use a new value for each log.
#[derive(Debug, Default)]
pub struct Senders {
    head: AuditHead,
    reboots: u32,
    logins: BTreeMap<SessionId, (UserType, String)>,
}

impl Senders {
    /// Takes the log's next record, and returns the user who sent its command. Returns `None` unless that is certain.
    pub fn sender_of_next(&mut self, record: &AuditRecord) -> Option<(UserType, String)> {
        // A restarted HSM uses its session handles again, and a break in the chain may hide another user's login.
        if record.reboots != self.reboots || self.head.follow(record).is_err() {
            *self = Self { head: record.head(), reboots: record.reboots, logins: BTreeMap::new() };
        }
        // Commands without a login are counted, and may be recorded after somebody has logged in on their session.
        if record.tally.is_some() {
            return None;
        }

        match (record.opcode, record.refusal) {
            (LOGIN, None) => {
                self.logins.insert(record.session, record.user.clone()?);
                record.user.clone()
            }
            // A wrong password gets a record without a count even if nobody is logged in. The session's earlier login
            // may have ended without a record, so it is not named here. It is kept for the records that need a login.
            (LOGIN, Some(_)) => None,
            // A session that has joined a login may log out without a login record, so prefer the logout's own user.
            (LOGOUT, _) => {
                let logged_in = self.logins.remove(&record.session);
                record.user.clone().or(logged_in)
            }
            _ => self.logins.get(&record.session).cloned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AuditRecord, LOGIN, LOGOUT, Senders, SessionId, UserType};
    use crate::audit::{CommandCount, Opcode};
    use protocol::Refusal;

    /// Returns the sender of a command that follows alice's login and one more record. `alter` changes both records.
    fn sender_after(between: Opcode, alter: fn(&mut AuditRecord)) -> Option<String> {
        let user = Some((UserType::Co, "alice".to_owned()));
        let mut record = AuditRecord { opcode: LOGIN, session: SessionId(7), user, ..AuditRecord::first(0) };
        let mut senders = Senders::default();
        let mut sender = senders.sender_of_next(&record);
        for opcode in [between, Opcode(3)] {
            record = AuditRecord { opcode, sequence: record.sequence + 1, previous: record.link(), ..record };
            record.user = Some((UserType::Co, "bob".to_owned()));
            alter(&mut record);
            sender = senders.sender_of_next(&record);
        }
        sender.map(|(_, name)| name)
    }

    #[test]
    fn a_sender_is_named_only_if_it_is_certain() {
        let command = Opcode(3);
        assert_eq!(sender_after(command, |_| ()).unwrap(), "alice");
        assert_eq!(sender_after(LOGIN, |_| ()).unwrap(), "bob");
        assert_eq!(sender_after(LOGIN, |it| it.refusal = Some(Refusal::LoginFailure)).unwrap(), "alice");

        assert_eq!(sender_after(LOGOUT, |_| ()), None);
        assert_eq!(sender_after(command, |it| it.session = SessionId(8)), None);
        assert_eq!(sender_after(command, |it| it.reboots = 1), None);
        assert_eq!(sender_after(command, |it| it.sequence += 1), None);
        assert_eq!(sender_after(command, |it| it.previous = [1; 32]), None);
        assert_eq!(sender_after(command, |it| it.tally = Some(CommandCount::default())), None);
    }
}
