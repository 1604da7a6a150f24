//! Lets the owner of an HSM's host unlock a user who is locked out after too many failed logins. Otherwise an HSM whose
//! only crypto officer (CO) is locked out could never be managed again.

use serde::{Deserialize, Serialize};

use super::audit::{NO_SESSION, Opcode};
use super::{AuditedCommand, Event, Hsm};
use protocol::Refusal;
use protocol::user::UserType;

/// A user to unlock.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub struct Unlock {
    pub user_type: UserType,
    pub name: String,
}

/// The opcode of the audit record, `CN_UNLOCK_USER`. This project chose the number, which is not one of AWS's.
const OPCODE: Opcode = Opcode(0x1008);

impl Hsm {
    /// Returns the events that reset a user's failure count, including the audit record.
    ///
    /// # Errors
    ///
    /// Fails if there is no such user.
    pub fn unlock(&self, Unlock { user_type, name }: &Unlock, now: u64) -> Result<Vec<Event>, Refusal> {
        let (id, user) = self.find_user(*user_type, name)?;
        let user = (*user_type, user.name.as_str().to_owned());
        let command = AuditedCommand::succeeded(OPCODE, NO_SESSION, Some(user));
        let record = self.audit.next(command, now, self.reboots);
        Ok(vec![Event::Unlocked(id), Event::Recorded(record)])
    }

    /// Returns whether the HSM has a CO. A new HSM has only a preliminary officer (PRECO), whom activation turns into
    /// the first CO.
    #[must_use]
    pub fn is_activated(&self) -> bool {
        self.users.values().any(|user| user.user_type == UserType::Co)
    }

    /// Returns whether every user who could manage others is locked out. Returns `false` if there is no such user.
    #[must_use]
    pub fn is_every_officer_locked_out(&self) -> bool {
        let is_officer = |user_type| matches!(user_type, UserType::Co | UserType::PreCo);
        let mut officers = self.users.values().filter(|user| is_officer(user.user_type)).peekable();
        officers.peek().is_some() && officers.all(super::User::is_locked_out)
    }
}
