//! The `shareKey` command.

use crate::cmu::arguments::KEY_HANDLE;
use crate::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::cmu::caution::confirm;
use crate::cmu::fan_out::change::Change;
use crate::cmu::{Action, Command, Session, Stop};
use crate::command::{Argument, Kind, Permission};
use crate::sanitize::shown;
use protocol::key::{self, KeyHandle, Sharing};
use protocol::quorum::ListTokens;
use protocol::user::{UserId, UserRow, UserType};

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
        Ok(Box::new(ShareKey { handle, users, sharing }))
    },
};

const USERS: Argument = Argument::word("user-ids", Kind::UserIds);
const SHARING: Argument =
    Argument { what: "share/unshare key? 1/0", ..Argument::word("(share/unshare key?) 1/0", Kind::Number) };

struct ShareKey {
    handle: KeyHandle,
    users: Vec<UserRef>,
    sharing: Sharing,
}

impl Action for ShareKey {
    fn run(mut self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let change = Change::of_key(COMMAND.name, self.line(), "getKeyInfo");
        // Keys are shared only with CUs, so a CO with the same name causes no ambiguity.
        self.users = self.users.into_iter().map(|user| user.or_of_type(UserType::Cu)).collect();
        let scope = session.scope();
        session.reconnect(&scope);
        let lists = UserLists::read(session, &scope);
        for user in &self.users {
            match user {
                UserRef::Id(id) => check_same_user(&lists, *id).inspect_err(|_| {
                    session.remark = Some("A name in place of the ID is resolved on each server".to_owned());
                })?,
                UserRef::Name(..) => lists.check(session, user)?,
            }
        }
        confirm(session)?;
        if self.users.iter().all(|user| matches!(user, UserRef::Id(_))) {
            return change.run(session, self.operation(&[]));
        }
        // Retry may bring back a server whose user IDs are not known yet, so resolve the names after the dry run. Any
        // request that needs a login would do as the probe.
        change.run_prepared(session, ListTokens, |session, servers| {
            UserLists::read(session, servers).request(|users| self.operation(users))
        })
    }
}

impl ShareKey {
    /// Returns the operation for a server with these users.
    fn operation(&self, users: &[UserRow]) -> key::ShareKey {
        let users = self.users.iter().map(|user| user.id_in(users)).collect();
        key::ShareKey { handle: self.handle, users, sharing: self.sharing }
    }

    fn line(&self) -> String {
        let users: Vec<_> = self.users.iter().map(ToString::to_string).collect();
        let sharing = match self.sharing {
            Sharing::Share => 1,
            Sharing::Unshare => 0,
        };
        format!("{} {} {} {sharing}", COMMAND.name, self.handle, users.join(","))
    }
}

/// Checks that an ID refers to the same user on all servers. Each HSM assigns its own IDs, so a user copied by
/// `syncUser` may have a different one.
fn check_same_user(lists: &UserLists, id: UserId) -> Result<(), Stop> {
    let found = lists.0.iter().filter_map(|(_, users)| UserRef::Id(id).find(users));
    let mut found: Vec<_> = found.map(|user| (user.user_type, user.name.to_ascii_lowercase())).collect();
    found.dedup();
    let [(_, one), (_, other), ..] = found.as_slice() else { return Ok(()) };
    Err(Stop::failed(format!(
        "user {id} is {} on one server and {} on another; share the key in server mode, or share it on one server \
         and copy it with syncKey",
        shown(one),
        shown(other)
    )))
}
