//! The `shareKey` command.

use crate::tools::Bearing;
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::arguments::{KEY_HANDLE, SHARING};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::fan_out::share::Share;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, Permission, UsageError};
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::{self, DescribeKey, Sharing};
use protocol::quorum::ListTokens;

pub(super) static COMMAND: Command = Command {
    name: "shareKey",
    intent: Intent::Change,
    arguments: &[KEY_HANDLE, USERS, SHARING, IF_SHARED],
    summary: "Share a key with other users, or stop sharing it",
    description: "\
Shares one of your keys with other CUs (1), or stops sharing it (0), on every server, or in server mode on the
selected one. Nothing is changed unless every server accepts the change. Give the users by ID or name, separated by
commas; listUsers shows them.

Those users can use the key, but cannot change, share or delete it. Public keys need no sharing, because every user
can use them.

A server refuses to end a share that it lacks. With -ifShared after the 0, each share ends wherever it exists or is
still to arrive by replication, and the command does not prompt for confirmation.",
    example: "shareKey 262177 4,6 1",
    successor: Successor::Is("key share --filter key-reference=<handle> --username <user-name> --role crypto-user"),
    permission: Some(Permission::of::<key::ShareKey>()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        let users = UserRef::parse_list(args, &USERS)?;
        let sharing = match (args.boolean(&SHARING)?, args.has(&IF_SHARED)) {
            (true, false) => Sharing::Share,
            (false, false) => Sharing::Unshare,
            (false, true) => Sharing::UnshareIfShared,
            (true, true) => return Err(UsageError::Invalid { word: "1".to_owned(), expected: "0, which -ifShared needs" }),
        };
        Ok(Box::new(Share { handle, users, sharing }))
    },
};

const USERS: Argument = Argument::word("user-ids", Kind::UserIds);

const IF_SHARED: Argument = Argument::switch("-ifShared").overriding();

impl Action for Share {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let result = match self.sharing {
            Sharing::Share | Sharing::Unshare => self.change(session),
            Sharing::UnshareIfShared => self.unshare_if_shared(session),
        };
        let has_failed = result.as_ref().is_err_and(|stop| stop.outcome().is_failure());
        if has_failed && self.sharing != Sharing::Share && self.is_shared_nowhere(session) {
            session.result.bearing = Bearing::Nothing;
        }
        result
    }

    fn is_needless_without_key(&self) -> bool {
        self.sharing != Sharing::Share
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        if self.sharing == Sharing::UnshareIfShared { Ok(()) } else { check.confirm() }
    }
}

impl Share {
    fn change(&self, session: &mut Session<'_>) -> Result<(), Stop> {
        session.reconnect(&session.scope());
        // Each server assigns its own user IDs, so make sure that an ID means the same user on all of them.
        let share = Some(self.check_users(session)?);
        let verify_command = "getKeyInfo";
        let change = Change { share, ..Change::new(COMMAND.name, self.command_line(), verify_command) };
        confirm_with_banner(session)?;
        let has_only_ids = self.users.iter().all(|user| matches!(user, UserRef::Id(_)));
        if has_only_ids {
            // No name has to be looked up, so the operation needs no list of users.
            return change.run(session, self.operation(&[]));
        }
        // Each name must be looked up on each server. But a server that is down cannot list its users yet, and may
        // still take part if the operator answers Retry. So a first dry run, the probe, settles which servers take
        // part, and the names are looked up afterwards. The probe uses `ListTokens`, but any request that needs a login
        // would do.
        change.run_after_probe(session, ListTokens, |session, servers| {
            UserLists::read(session, servers).request(|users| self.operation(users))
        })
    }

    /// Makes an unshare that needs no share, and leaves out each server that lacks the key. A server that lacks one of
    /// the users may still have a share that waits for that user.
    fn unshare_if_shared(&self, session: &mut Session<'_>) -> Result<(), Stop> {
        let handle = self.handle;
        let scope = session.scope();
        session.reconnect(&scope);
        let checked = self.check_users(session)?;
        let names = checked.names()?;
        let described = session
            .without_fault_count(async |cluster| cluster.read(&scope, DescribeKey { handle }).await)?;
        let lacks_key = Err(ServerError::Refused(Refusal::InvalidHandle));
        let mut skipped: Vec<_> = scope
            .iter()
            .zip(described)
            .filter(|(_, it)| *it == lacks_key)
            .map(|(number, _)| *number)
            .collect();
        // If no server could make the change, all are asked, so that their refusals are shown.
        if scope.iter().all(|number| skipped.contains(number)) {
            skipped.clear();
        }
        let change = Change {
            share: Some(checked),
            skipped,
            ..Change::new(COMMAND.name, self.command_line(), "getKeyInfo")
        };
        // As for a share by name, the probe settles which servers take part.
        change.run_after_probe(session, ListTokens, |session, servers| {
            UserLists::read(session, servers).request(|users| self.operation_with_absent(users, &names))
        })
    }
}
