//! The `syncKey` command.

use crate::tools::cmu::arguments::KEY_HANDLE;
use crate::tools::cmu::arguments::destinations::{DESTINATIONS, Destinations};
use crate::tools::cmu::compare::{check_copied_key, obstacle_to_key, warn_after_key_copy};
use crate::tools::cmu::fan_out::left_behind::warn_of_waiting_key;
use crate::tools::cmu::fan_out::replication::{CopiedKeys, note_after_copy};
use crate::tools::cmu::transfer::route::{CopyRoute, SyncCommand, copy_and_report, copy_to_each};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use client::cluster::ServerError;
use client::copying::Key;
use protocol::Refusal;
use protocol::direction::Route;
use protocol::key::KeyHandle;
use protocol::masked::{InsertKey, InsertOutcome};

pub(in crate::tools::cmu) static COMMAND: Command = Command {
    name: "syncKey",
    intent: Intent::Change,
    arguments: &[KEY_HANDLE, DESTINATIONS],
    summary: "Copy a key to another server (server mode)",
    description: "\
Copies a key from the selected server to another one, with its handle, attributes, owner, sharing and quorum. Its
users are matched by type and name; copy any missing ones with syncUser first. If the destination has a copy that
differs, the command prompts before replacing it. If one of the key's users has the name of a deleted user, all members
of the destination's cluster must be listed and logged in, and none may still have the deleted user.

The destination can also be a list, such as 3-5 or 3,4, or all. The other HSMs of a destination's cluster get the key
only later, by replication. The exit code is 4 if the copy fails for only some destinations, or if one keeps a part of its own
version, such as a trust that only a CO can withdraw.

You must be logged in on both servers. A CO can copy any key; a CU only their own.",
    example: "syncKey 262150 1",
    successor: Successor::NO_MANUAL_COPY,
    permission: Some(Permission::of::<InsertKey>().in_server_mode()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        Ok(Box::new(SyncKey { handle, destinations: Destinations::parse(args)? }))
    },
};

struct SyncKey {
    handle: KeyHandle,
    destinations: Destinations,
}

impl Action for SyncKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let (source, destinations) = self.destinations.resolve(session)?;
        let handle = self.handle;
        session.reconnect(&[&[source], destinations.as_slice()].concat());

        let mut copied = None;
        let result = copy_to_each(session, source, &destinations, |session, route| {
            if let Some(reason) =
                obstacle_to_key(session, Route { source, destination: route.destination }, handle)
            {
                session.console.print(&format!("syncKey failed: Key {handle}: {reason}\n"));
                session.tally.left_out(route.destination, &reason.to_string());
                return Err(Stop::Servers);
            }
            let inserted = copy_and_report(session, route, &destinations, &*self)?;
            let result = check_copied_key(session, source, route.destination, handle, &inserted);
            warn_after_key_copy(session, source, route.destination, handle);
            copied = copied.max(match inserted {
                InsertOutcome::Created(_) => Some(CopiedKeys::AllNew),
                InsertOutcome::Replaced(_) => Some(CopiedKeys::SomeReplaced),
                InsertOutcome::Equal(_) | InsertOutcome::Differs(..) => None,
            });
            result
        });
        if let Some(copied) = copied {
            let others =
                note_after_copy(session, &destinations, copied, |list| format!("syncKey {handle} {list}"));
            warn_of_waiting_key(session, source, handle, &others);
        }
        result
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

    fn repeat_line(&self, destination: usize) -> String {
        format!("syncKey {} {destination}", self.handle)
    }

    fn verify_command(&self) -> &'static str {
        "findAllKeys"
    }

    fn name(&self, _session: &mut Session<'_>, _route: CopyRoute) -> String {
        format!("Key {}", self.handle)
    }

    /// Prints the `syncUser` command to run first, for each of the key's users that the destination lacks.
    fn print_advice(&self, session: &mut Session<'_>, route: CopyRoute, failure: &ServerError) {
        if *failure != ServerError::Refused(Refusal::MaskedOwnerMissing) {
            return;
        }
        for user in route.missing_users(session, self.handle) {
            let text = format!("First run: syncUser {} {} (as a CO)\n", user.id, route.destination);
            session.console.print(&text);
        }
    }
}
