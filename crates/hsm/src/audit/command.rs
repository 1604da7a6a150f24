//! An audited command, and the counts of commands from unauthenticated clients. Those clients can send commands without
//! limit, so many of their commands share one audit record, which has a count.

use core::net::IpAddr;
use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{KeyField, NO_SESSION, Opcode, Shares};
use crate::SessionId;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::user::UserType;

/// One management command, with the fields of its audit record.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are those of a record")]
pub struct AuditedCommand {
    pub opcode: Opcode,
    pub refusal: Option<Refusal>,
    pub session: SessionId,
    pub user: Option<(UserType, String)>,
    pub key: Option<(KeyHandle, KeyField)>,
    pub shares: Option<Shares>,
}

/// How often unauthenticated clients sent a command, and from where.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandCount {
    /// The number of commands.
    pub count: u64,
    /// The first eight source addresses.
    pub addresses: BTreeSet<IpAddr>,
    /// Whether there were more addresses.
    pub others: bool,
}

/// The maximum number of addresses in a record.
pub(crate) const MAX_ADDRESSES: usize = 8;

impl AuditedCommand {
    /// Returns a command that has succeeded, and is not about a key.
    pub(crate) fn succeeded(opcode: Opcode, session: SessionId, user: Option<(UserType, String)>) -> Self {
        Self { opcode, refusal: None, session, user, key: None, shares: None }
    }

    /// Returns the opcode and the refusal's code. Only commands that agree in both can share a record.
    pub(crate) fn kind(&self) -> (Opcode, Option<u32>) {
        (self.opcode, self.refusal.map(Refusal::code))
    }

    /// Clears the session, the user and the key where the two commands differ, so that one record is true of both.
    pub(crate) fn keep_common(&mut self, other: &Self) {
        if self.session != other.session {
            self.session = NO_SESSION;
        }
        self.user.take_if(|user| other.user.as_ref() != Some(user));
        self.key.take_if(|key| other.key != Some(*key));
    }
}

impl CommandCount {
    pub(crate) fn add(&mut self, other: Self) {
        self.count = self.count.saturating_add(other.count);
        self.others |= other.others;
        for address in other.addresses {
            if self.addresses.len() < MAX_ADDRESSES || self.addresses.contains(&address) {
                self.addresses.insert(address);
            } else {
                self.others = true;
            }
        }
    }
}

impl fmt::Display for CommandCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let addresses: Vec<_> = self.addresses.iter().map(ToString::to_string).collect();
        let others = if self.others { " and others" } else { "" };
        writeln!(f, "Count : {}", self.count)?;
        writeln!(f, "From : {}{others}", addresses.join(", "))
    }
}
