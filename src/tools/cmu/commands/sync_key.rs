//! The `syncKey` command.

use crate::tools::cmu::arguments::KEY_HANDLE;
use crate::tools::cmu::arguments::destinations::{DESTINATIONS, Destinations};
use crate::tools::cmu::compare::{Withheld, check_copied_key, obstacle_to_key, warn_after_key_copy};
use crate::tools::cmu::fan_out::left_behind::warn_of_waiting_key;
use crate::tools::cmu::fan_out::replication::{CopiedKeys, note_after_copy};
use crate::tools::cmu::transfer::route::{CopyRoute, SyncCommand, copy_and_report, copy_to_each};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use client::cluster::{ServerError, ServerResult};
use client::copying::{Key, Keys};
use protocol::Refusal;
use protocol::direction::{Planned, Route};
use protocol::key::KeyHandle;
use protocol::masked::{InsertKey, InsertOutcome, KeyCopy};
use protocol::right::Right;

pub(in crate::tools::cmu) static COMMAND: Command = Command {
    name: "syncKey",
    intent: Intent::Change,
    arguments: &[KEY_HANDLE, DESTINATIONS],
    summary: "Copy a key to another server (server mode)",
    description: "\
Copies a key from the selected server to another one, with its handle, attributes, owner, sharing and quorum. Its
users are matched by type and name; copy any missing ones with syncUser first. If the destination has a copy that
differs, the command prompts before replacing it. A user who has the name of a deleted user gets a key or a share
only if all members of the destination's cluster answer, and none still has the deleted user.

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
            let withheld = obstacle_to_key(session, Route { source, destination: route.destination }, handle);
            let (inserted, result) = copy_key(session, route, &destinations, handle, withheld)?;
            warn_after_key_copy(session, source, route.destination, handle);
            copied = copied.max(match inserted {
                InsertOutcome::Created(_) => Some(CopiedKeys::AllNew),
                InsertOutcome::Replaced(_) => Some(CopiedKeys::SomeReplaced),
                InsertOutcome::Equal(_) | InsertOutcome::Differs(..) => None,
            });
            result
        });
        if let Some(copied) = copied {
            let command_for = |list: &str| format!("syncKey {handle} {list}");
            let others = note_after_copy(session, source, &destinations, copied, command_for);
            warn_of_waiting_key(session, source, handle, &others);
        }
        result
    }
}

/// Copies a key to one destination, as far as it is not `withheld`. Returns what the destination did with the copy, and
/// a failure if the key still differs there.
fn copy_key(
    session: &mut Session<'_>,
    route @ CopyRoute { source, destination }: CopyRoute,
    destinations: &[usize],
    handle: KeyHandle,
    withheld: Option<Withheld>,
) -> Result<(InsertOutcome<KeyHandle>, Result<(), Stop>), Stop> {
    match withheld {
        None => {
            let inserted =
                copy_and_report(session, route, destinations, &OneKey { handle, left_out: Vec::new() })?;
            let result = check_copied_key(session, source, destination, handle, &inserted);
            Ok((inserted, result))
        }
        Some(Withheld { reason, shares: Some(left_out) }) => {
            let inserted = copy_and_report(session, route, destinations, &OneKey { handle, left_out })?;
            session
                .console
                .warn(&format!("Key {handle} on server {destination} still lacks a share: {reason}"));
            session.tally.note_differences();
            Ok((inserted, Err(Stop::Different)))
        }
        Some(Withheld { reason, shares: None }) => {
            session.console.print(&format!("syncKey failed: Key {handle}: {reason}\n"));
            session.tally.left_out(destination, &reason.to_string());
            Err(Stop::Servers)
        }
    }
}

/// The copy of a key to one destination.
struct OneKey {
    handle: KeyHandle,
    /// The shares that the copy must not give.
    left_out: Vec<Right>,
}

impl SyncCommand for OneKey {
    type Kind = Key;

    /// Only the request for a batch of keys can have terms.
    fn insert(
        &self,
        session: &mut Session<'_>,
        route: CopyRoute,
        copy: KeyCopy,
    ) -> ServerResult<InsertOutcome<KeyHandle>> {
        if self.left_out.is_empty() {
            return route.insert::<Key>(session, copy);
        }
        let planned = Some(Planned { left_out: self.left_out.clone(), ..Planned::default() });
        route.insert::<Keys>(session, KeyCopy { planned, ..copy })
    }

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
