//! Finds the users, the key and the servers that a failed command line refers to, so that advice can name them.

use super::forgotten_login::permitted_roles;
use crate::tools::advice::KeyQuorums;
use crate::tools::cmu::arguments::destinations::{ALL, Destinations};
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::arguments::{ABANDON_KEYS, KEY_HANDLE, SHARING, SOURCE_SERVER, USER_NAME, USER_TYPE};
use crate::tools::cmu::{COMMANDS, Command, Session};
use crate::tools::grammar::{Argument, Kind, ParsedArgs};
use protocol::key::KeyHandle;
use protocol::user::UserType;

/// A failed command, and the objects that its arguments name.
pub(super) struct FailedCommand<'l> {
    pub(super) command: &'l Command,
    /// The user's type and name, if the command takes both, as in `deleteUser CU alice`.
    pub(super) type_and_name: Option<(UserType, &'l str)>,
    pub(super) key: Option<KeyHandle>,
    /// The users given by ID or by name alone, such as those to share a key with.
    pub(super) user_refs: Vec<UserRef>,
    /// Whether the command is a `shareKey` that ends shares.
    pub(super) is_unshare: bool,
    /// If the command is `deleteUser`, what it does to the quorums that need the user.
    pub(super) user_deletion: Option<KeyQuorums>,
    /// The servers that the command copies to.
    pub(super) destinations: Vec<usize>,
    /// The server that the command copies from or compares with. The operator takes this server's users and keys to be
    /// right, so advice must suggest no change to them.
    pub(super) source: Option<usize>,
}

impl<'l> FailedCommand<'l> {
    /// Parses arguments that the command has already accepted.
    pub(super) fn read(command: &'l Command, arguments: &'l str, session: &Session<'_>) -> Option<Self> {
        let args = ParsedArgs::read(COMMANDS.layout, command.arguments, arguments).ok()?;
        // Returns what was typed for an argument, or `None` if the command takes no such argument.
        let word = |argument: &Argument| if args.takes(argument) { args.word(argument).ok() } else { None };
        let type_and_name = word(&USER_TYPE).map(UserType::parse).zip(word(&USER_NAME));
        let key = word(&KEY_HANDLE).and_then(|word| word.parse().ok()).map(KeyHandle);
        let users_argument =
            command.arguments.iter().find(|argument| matches!(argument.kind, Kind::UserId | Kind::UserIds));
        let users = users_argument.and_then(|argument| UserRef::parse_list(&args, argument).ok());
        let is_unshare = args.takes(&SHARING) && matches!(args.boolean(&SHARING), Ok(false));
        let user_deletion = args
            .takes(&ABANDON_KEYS)
            .then(|| if args.has(&ABANDON_KEYS) { KeyQuorums::Abandoned } else { KeyQuorums::Kept });
        let destinations = if args.takes(&ALL) { Destinations::parse(&args).ok() } else { None };
        let destinations = destinations.and_then(|destinations| destinations.resolve(session).ok());
        // `compareHSM` names its source. The commands that copy name their destination, and copy from the selected
        // server.
        let is_copy = command.arguments.iter().any(|argument| argument.kind == Kind::Server);
        let source =
            word(&SOURCE_SERVER).and_then(|word| word.parse().ok()).or(session.pinned.filter(|_| is_copy));
        Some(Self {
            command,
            type_and_name,
            key,
            user_refs: users.unwrap_or_default(),
            is_unshare,
            user_deletion,
            destinations: destinations.map_or_default(|(_, numbers)| numbers),
            source,
        })
    }

    /// Returns the command line for a different user, with `-hpswd`, which prompts, in place of any password. For
    /// example, `loginHSM CO alice secret` becomes `loginHSM CU alice -hpswd`.
    pub(super) fn line_for_user(&self, user_type: UserType, name: &str) -> String {
        let takes_password = self.command.arguments.iter().any(|argument| argument.kind == Kind::Password);
        let password = if takes_password { " -hpswd" } else { "" };
        format!("{} {user_type} {name}{password}", self.command.name)
    }

    /// Returns the type of user who has to log in for the command, or `None` if the command is not tied to one type.
    pub(super) fn required_user_type(&self) -> Option<UserType> {
        permitted_roles(self.command.permission?.access).first().copied()
    }
}
