//! The subject of the line that failed.

use crate::cmu::arguments::{KEY_HANDLE, USER_NAME, USER_TYPE};
use crate::cmu::{COMMANDS, Command};
use crate::command::{Argument, Given, Kind};
use protocol::key::KeyHandle;
use protocol::user::{UserId, UserType};

/// A command, with what its arguments name.
pub(super) struct Asked<'l> {
    pub(super) command: &'l Command,
    /// The type and the name, if the command takes both.
    pub(super) user: Option<(UserType, &'l str)>,
    pub(super) key: Option<KeyHandle>,
    /// The users that a key is to be shared with, or no longer.
    pub(super) sharers: Vec<UserId>,
}

impl<'l> Asked<'l> {
    /// Reads a line that the command has understood.
    pub(super) fn read(command: &'l Command, arguments: &'l str) -> Self {
        let given = Given::read(COMMANDS.layout, command.arguments, arguments).ok();
        let word = |argument: &Argument| {
            let given = given.as_ref().filter(|given| given.takes(argument))?;
            given.word(argument).ok()
        };
        let user = word(&USER_TYPE).map(UserType::parse).zip(word(&USER_NAME));
        let key = word(&KEY_HANDLE).and_then(|word| word.parse().ok()).map(KeyHandle);
        let ids = command.arguments.iter().find(|argument| argument.kind == Kind::UserIds);
        let sharers =
            given.as_ref().zip(ids).and_then(|(given, ids)| given.users(ids).ok()).unwrap_or_default();
        Self { command, user, key, sharers }
    }

    /// The line to type if it was about this user; a password is asked for.
    pub(super) fn about(&self, user_type: UserType, name: &str) -> String {
        let takes_password = self.command.arguments.iter().any(|argument| argument.kind == Kind::Password);
        let password = if takes_password { " -hpswd" } else { "" };
        format!("{} {user_type} {name}{password}", self.command.name)
    }
}
