//! The `shareKey` command.

use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::arguments::{KEY_HANDLE, SHARING};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::fan_out::share::Share;
use crate::tools::cmu::{Action, Command, Session, Stop, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, Permission};
use protocol::key::{self, Sharing};
use protocol::quorum::ListTokens;

pub(super) static COMMAND: Command = Command {
    name: "shareKey",
    arguments: &[KEY_HANDLE, USERS, SHARING],
    summary: "Share a key with other users, or stop sharing it",
    description: "\
Shares one of your keys with other CUs (1), or stops sharing it (0), on every server, or in server mode on the
selected one. Nothing is changed unless every server accepts the change. Give the users by ID or name, separated by
commas; listUsers shows them.

Those users can use the key, but cannot change, share or delete it. Public keys need no sharing, because every user
can use them.",
    example: "shareKey 262177 4,6 1",
    permission: Some(Permission::of::<key::ShareKey>()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        let users = UserRef::parse_list(args, &USERS)?;
        let sharing = if args.boolean(&SHARING)? { Sharing::Share } else { Sharing::Unshare };
        Ok(Box::new(Share { handle, users, sharing }))
    },
};

const USERS: Argument = Argument::word("user-ids", Kind::UserIds);

impl Action for Share {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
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

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.confirm()
    }
}
