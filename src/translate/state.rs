//! What the rules know from the lines before: who is logged in, the users and keys so far, and the new script's variables.

use std::collections::{BTreeMap, BTreeSet};

use super::line::Line;
use super::source::Command;
use super::variable::{
    expansions, has_variable, is_identifier, is_name_character, marker, pieces, substitute,
};
use super::words::Words;
use crate::command_log::is_masked;
use protocol::Secret;
use protocol::user::{UserId, UserType};

/// A value that the new script takes from its environment.
pub struct Variable {
    /// Such as `CU_ALICE_PASSWORD`.
    pub name: String,
    pub(super) origin: Origin,
}

#[derive(Clone)]
pub(super) enum Origin {
    /// With the value, if the old script has it.
    Password(User, Option<Secret>),
    /// The password in this file.
    File(String),
    /// The successor of this configuration file.
    Config(String),
    /// The id of this server's cluster.
    Cluster(usize),
}

/// A type and a name, which may have variables.
pub(super) type User = (UserType, String);

/// A key that the script creates.
pub(super) struct Key {
    pub(super) handle: Option<u32>,
    pub(super) label: String,
    pub(super) class: &'static str,
    pub(super) owner: Option<User>,
    pub(super) is_deleted: bool,
}

#[derive(Default)]
pub(super) struct State {
    /// The names that a new variable must not have: the words of the old scripts, and the variables so far.
    pub(super) names: BTreeSet<String>,
    /// How many names were tried for the variables that begin with each name.
    pub(super) tried: BTreeMap<String, u32>,
    /// The labels that may exist already.
    pub(super) setup: String,
    pub(super) users: BTreeMap<UserId, User>,
    pub(super) variables: Vec<Variable>,
    /// The names of the variables that are used again, by the [identity](Origin::identity) of their origins.
    pub(super) by_origin: BTreeMap<String, String>,
    /// The last of `passwords` for each [`identity`].
    pub(super) latest_passwords: BTreeMap<String, String>,
    /// Each password that a user is given or logs in with, in order.
    pub(super) passwords: Vec<(User, String)>,
    pub(super) keys: Vec<Key>,
    /// The users that must exist beforehand, with the password if the script logs in with it.
    pub(super) assumed_users: Vec<(User, Option<String>)>,
    /// The handles that must exist beforehand, and who uses them.
    pub(super) assumed_keys: Vec<(String, Option<User>)>,
    /// The users whose existence the script has settled itself, each by its [`identity`].
    pub(super) known_users: BTreeSet<String>,
    pub(super) login: Option<User>,
    /// The server of server mode.
    pub(super) pinned: Option<usize>,
    /// The servers that the session copies from or to. If there are any, each line names its cluster.
    pub(super) servers: Vec<usize>,
    /// What the current command's translation lacks.
    pub(super) lacks: Vec<String>,
    /// Whether a run of the old script could fill a gap.
    pub(super) needs_trial: bool,
}

const EVIDENCE: &str =
    "translate a saved session or a command log, or give a --setup on which the script succeeds";

impl State {
    /// Marks the current command. It returns no lines, for a rule that gives up.
    pub(super) fn lack(&mut self, why: impl Into<String>) -> Vec<Line> {
        self.lacks.push(why.into());
        Vec::new()
    }

    /// The password of a line, as a variable.
    pub(super) fn password(
        &mut self,
        user: &User,
        is_new: bool,
        words: &Words<'_>,
        command: &Command,
    ) -> String {
        let prompted = command.inputs.first().filter(|_| words.has("-hpswd")).map(String::as_str);
        if command.inputs.windows(2).any(|pair| pair.first() != pair.last()) {
            self.lack("the two passwords differ");
        }
        let typed = prompted
            .unwrap_or_else(|| if words.has("-p") { words.text("-p") } else { words.text("password") });
        let latest = self.latest_passwords.get(&identity(user)).cloned();
        let password = match (words.value("-env"), words.value("-file"), latest) {
            (Some(name), ..) if is_identifier(name) => marker(name),
            (_, Some(path), _) if !path.starts_with("/dev/") => {
                self.variable(Origin::File(path.to_owned()), user)
            }
            _ if typed.is_empty() || (has_variable(typed) && pieces(typed).count() > 1) => {
                self.lack("the password must be a literal, one variable, -env NAME or -file PATH");
                String::new()
            }
            _ if has_variable(typed) => typed.to_owned(),
            (_, _, Some(latest)) if is_masked(typed) && !is_new => latest,
            _ if is_masked(typed) => self.variable(Origin::Password(user.clone(), None), user),
            _ => {
                if is_new && (!(8..=32).contains(&typed.chars().count()) || typed.contains(':')) {
                    self.lack("cloudhsm-cli requires 8 to 32 characters in a password, and no colon");
                }
                self.variable(Origin::Password(user.clone(), Some(Secret::new(typed.to_owned()))), user)
            }
        };
        self.latest_passwords.insert(identity(user), password.clone());
        self.passwords.push((user.clone(), password.clone()));
        password
    }

    /// The marker of the variable with this origin. Only passwords belong to `user`.
    pub(super) fn variable(&mut self, origin: Origin, user: &User) -> String {
        let identity = origin.identity();
        if let Some(known) = identity.as_ref().and_then(|identity| self.by_origin.get(identity)) {
            return marker(known);
        }
        let plain = |text: &str| {
            substitute(text, |it| it.name.to_owned()).replace(|it| !is_name_character(it), "_").to_uppercase()
        };
        let first = match &origin {
            Origin::Password(..) | Origin::File(_) => format!("{}_{}_PASSWORD", user.0, plain(&user.1)),
            Origin::Config(path) => format!(
                "CLI_CONFIG_{}",
                plain(path.rsplit('/').next().unwrap_or_default().trim_end_matches(".cfg"))
            ),
            Origin::Cluster(server) => format!("SERVER_{server}_CLUSTER_ID"),
        };
        let tried = self.tried.entry(first.clone()).or_default();
        let name = loop {
            *tried = tried.saturating_add(1);
            let name = if *tried == 1 { first.clone() } else { format!("{first}_{tried}") };
            if self.names.insert(name.clone()) {
                break name;
            }
        };
        self.by_origin.extend(identity.map(|identity| (identity, name.clone())));
        self.variables.push(Variable { name: name.clone(), origin });
        marker(&name)
    }

    /// The marker of a variable that is no password.
    pub(super) fn setting(&mut self, origin: Origin) -> String {
        self.variable(origin, &(UserType::Unknown, String::new()))
    }

    /// Notes that a command needs this user.
    pub(super) fn assume(&mut self, user: &User, password: Option<&str>) {
        if self.known_users.insert(identity(user)) {
            self.assumed_users.push((user.clone(), password.map(str::to_owned)));
        }
    }

    /// The user whom the old script has by an id.
    pub(super) fn user(&mut self, id: &str) -> Option<User> {
        let Ok(id) = id.trim().parse().map(UserId) else {
            self.lack("a user must be given by id");
            return None;
        };
        let known = self.users.get(&id).cloned();
        if known.is_none() {
            self.needs_trial = true;
            self.lack(format!("the name of user {id} is not known: pass --config FILE, {EVIDENCE}"));
        }
        known
    }

    /// The names of the CUs that a key is shared with.
    pub(super) fn sharers(&mut self, ids: &str) -> Vec<String> {
        let users: Vec<User> = ids.split(',').filter_map(|id| self.user(id)).collect();
        let is_owner = |user: &User| self.login.as_ref().is_some_and(|login| is_same(login, user));
        let is_repeated = |(at, user): (usize, &User)| users.iter().take(at).any(|other| other == user);
        if users.iter().any(|user| user.0 != UserType::Cu || is_owner(user))
            || users.iter().enumerate().any(is_repeated)
        {
            self.lack("a key can be shared only with other CUs, each named once");
        }
        users.iter().for_each(|user| self.assume(user, None));
        users.into_iter().map(|(_, name)| name).collect()
    }

    /// Notes the keys that a command creates.
    pub(super) fn create(&mut self, classes: &[&'static str], label: &str, command: &Command) {
        let handles = command.seen.handles.iter().copied().map(Some).chain(std::iter::repeat(None));
        self.keys.extend(classes.iter().zip(handles).map(|(class, handle)| Key {
            handle,
            label: label.to_owned(),
            class,
            owner: self.login.clone(),
            is_deleted: false,
        }));
    }

    /// The key that the script has created with this handle.
    pub(super) fn own_key(&self, handle: &str) -> Option<usize> {
        let handle = handle.parse().ok()?;
        self.keys.iter().rposition(|key| key.handle == Some(handle))
    }

    /// A line with the filter for a handle. `cloudhsm-cli` gives new keys other references, so the script's own keys are
    /// found by their labels.
    pub(super) fn with_key(&mut self, line: Line, option: &str, handle: &str) -> Line {
        if let Some(Key { label, class, is_deleted, .. }) =
            self.own_key(handle).and_then(|at| self.keys.get(at))
        {
            let line =
                line.and([option.to_owned(), format!("attr.label={label}"), format!("attr.class={class}")]);
            let twins = self
                .keys
                .iter()
                .filter(|key| !key.is_deleted && key.label == *label && key.class == *class)
                .count();
            if *is_deleted {
                self.lack(format!("key {handle} was deleted before"));
            } else if twins > 1 || self.setup.split([' ', '=', '\n']).any(|word| word == label) {
                self.lack(format!("key {handle} is one of several with its label, so no filter selects it"));
            }
            return line;
        }
        if self.assumed_keys.iter().all(|(assumed, _)| assumed != handle) {
            if expansions(handle).next().is_none() && self.keys.iter().any(|key| key.handle.is_none()) {
                self.needs_trial = true;
                self.lack(format!("key {handle} may be one that this script creates: {EVIDENCE}"));
            } else {
                self.assumed_keys.push((handle.to_owned(), self.login.clone()));
            }
        }
        let reference =
            handle.parse::<u32>().map_or_else(|_| handle.to_owned(), |handle| format!("{handle:#x}"));
        line.and([option.to_owned(), format!("key-reference={reference}")])
    }
}

pub(super) fn is_same(one: &User, other: &User) -> bool {
    identity(one) == identity(other)
}

/// Returns a text that is equal for the same user. Case matters only in the names of variables.
pub(super) fn identity((user_type, name): &User) -> String {
    format!("{user_type} {}", if has_variable(name) { name.clone() } else { name.to_ascii_lowercase() })
}

impl Origin {
    /// Returns a text that is equal for origins with the same value; `None` for a password that the script hides.
    fn identity(&self) -> Option<String> {
        Some(match self {
            Self::Password(user, password) => {
                format!("password {} {}", identity(user), password.as_ref()?.expose())
            }
            Self::File(path) => format!("file {path}"),
            Self::Config(path) => format!("config {path}"),
            Self::Cluster(server) => format!("cluster {server}"),
        })
    }
}
