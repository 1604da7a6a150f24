//! `syncKey`

use crate::cmu::arguments::{KEY_HANDLE, SERVER};
use crate::cmu::sync::{Route, SyncCommand, copy};
use crate::cmu::{Action, Command, Session, Stop};
use crate::command::Permission;
use client::cluster::Failure;
use client::copying::Key;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::masked::InsertKey;

pub(super) static COMMAND: Command = Command {
    name: "syncKey",
    arguments: &[KEY_HANDLE, SERVER],
    summary: "Copy a key to another server (server mode)",
    description: "\
Copies a key with its attributes, owner, sharers and quorum from the server that server mode is for to another one,
where it gets the same handle. Owner and sharers are found there by type and name; syncUser copies those who are
missing. If the other server has a copy that differs, the command asks before it replaces it. A CO can copy any
key, a CU only their own; the user must be logged in on both servers.",
    example: "syncKey 262150 1",
    permission: Some(Permission::of::<InsertKey>()),
    build: |given| {
        let (handle, destination) = (given.handle(&KEY_HANDLE)?, given.number(&SERVER)?);
        Ok(Box::new(SyncKey { handle, destination }))
    },
};

struct SyncKey {
    handle: KeyHandle,
    destination: usize,
}

impl Action for SyncKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let route = Route::new(session, self.destination)?;
        copy(session, route, &*self).map(drop)
    }
}

impl SyncCommand for SyncKey {
    type Kind = Key;

    fn command(&self) -> &'static str {
        COMMAND.name
    }

    fn id(&self) -> KeyHandle {
        self.handle
    }

    fn again(&self, destination: usize) -> String {
        format!("syncKey {} {destination}", self.handle)
    }

    fn shown_by(&self) -> &'static str {
        "findAllKeys"
    }

    fn name(&self, _session: &mut Session<'_>, _route: Route) -> String {
        format!("Key {}", self.handle)
    }

    /// Prints the syncUser to run first, for each user of the key who is missing on the destination.
    fn print_advice(&self, session: &mut Session<'_>, route: Route, failure: &Failure) {
        if *failure != Failure::Refused(Refusal::MaskedOwnerMissing) {
            return;
        }
        for user in route.missing_users(session, self.handle) {
            let text = format!("First run: syncUser {} {} (as a CO)\n", user.id, route.destination);
            session.console.print(&text);
        }
    }
}
