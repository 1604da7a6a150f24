//! The state that the translation rules carry from line to line: the login, the known users and keys, and the new
//! script's variables.
//!
//! A *marker* stands for a shell variable inside a text, as the module `variable` explains. A *gap* is a reason why a
//! command cannot be translated exactly.

use std::collections::{BTreeMap, BTreeSet};

use super::line::Line;
use super::source::{Command, Observed};
use super::users::{KnownUsers, Lookup, Place, User, identity, is_same_user};
use super::variable::{
    expansions, has_variable, is_identifier, is_name_character, marker, pieces, substitute,
};
use super::words::Words;
use crate::tools::command_log::is_masked;
use crate::tools::grammar::is_label;
use protocol::Secret;
use protocol::key::KeyClass;
use protocol::user::{UserId, UserType};

/// A value that the new script takes from its environment.
pub(crate) struct Variable {
    /// The variable's name, such as `CU_ALICE_PASSWORD`.
    pub name: String,
    pub(super) origin: Origin,
}

/// The source of a variable's value.
#[derive(Clone)]
pub(super) enum Origin {
    /// A user's password, with its value if the old script contains it.
    Password(User, Option<Secret>),
    /// A user's password, which is in this file.
    File(User, String),
    /// The `cloudhsm-cli` configuration that replaces this configuration file.
    Config(String),
    /// The ID of this server's cluster.
    Cluster(usize),
}

/// What a command does with its password.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PasswordUse {
    Login,
    /// The command gives the user a new password.
    Set,
}

/// A key that the script creates.
pub(super) struct CreatedKey {
    /// The key's handle in the old script, if a saved session or a trial run has shown it.
    pub(super) handle: Option<u32>,
    pub(super) label: String,
    pub(super) class: KeyClass,
    pub(super) owner: Option<User>,
    pub(super) is_deleted: bool,
}

/// Everything that earlier lines have established.
#[derive(Default)]
pub(super) struct State {
    /// The names that a new variable must avoid: all words of the old scripts, and the variables created so far.
    pub(super) taken_names: BTreeSet<String>,
    /// The last numeric suffix that was tried for each variable name. For example, alice's second password is in
    /// `CU_ALICE_PASSWORD_2`.
    pub(super) suffix: BTreeMap<String, u32>,
    /// The text of the setup scripts, plus the labels that the scripts give to existing keys. If a label is a word of
    /// this text, an existing key may have that label.
    pub(super) setup: String,
    /// The users that numeric IDs stand for.
    pub(super) users: KnownUsers,
    pub(super) variables: Vec<Variable>,
    /// The variables' names, by the [identity](Origin::identity) of their origins, so that a value which occurs twice
    /// gets only one variable.
    pub(super) by_origin: BTreeMap<String, String>,
    /// The marker of each user's latest password, by the user's [`identity`].
    pub(super) latest_passwords: BTreeMap<String, String>,
    /// The marker of each password that a user is given or logs in with, in order.
    pub(super) passwords: Vec<(User, String)>,
    pub(super) keys: Vec<CreatedKey>,
    /// The label and the class of each key whose label was in the current command in a trial run.
    pub(super) keys_in_trial: Vec<(String, KeyClass)>,
    /// The labels that have been taken to be one key's, with a warning.
    pub(super) assumed_labels: BTreeSet<String>,
    /// The users that must exist beforehand, with the password if the script logs in with it.
    pub(super) assumed_users: Vec<(User, Option<String>)>,
    /// The key handles that must exist beforehand, each with the user who uses it.
    pub(super) assumed_keys: Vec<(String, Option<User>)>,
    /// The [`identity`] of each user who has already been created or assumed.
    pub(super) known_users: BTreeSet<String>,
    pub(super) login: Option<User>,
    /// The session's configuration file, or `None` for the default.
    pub(super) config: Option<String>,
    /// The server that the old script has selected with `server N`, to which its commands then go.
    pub(super) selected_server: Option<usize>,
    /// The servers that the session copies from or to, with `syncUser` or `syncKey`.
    pub(super) sync_servers: Vec<usize>,
    /// The variables with the IDs of the two clusters of each copy, each after its server's number.
    pub(super) copy_routes: BTreeSet<[(usize, String); 2]>,
    /// Whether the session runs with `--yes`.
    pub(super) is_confirmed: bool,
    /// The reasons why the current command's translation is incomplete.
    pub(super) gaps: Vec<String>,
    /// The comment for the current command's translation.
    pub(super) note: Option<&'static str>,
    /// The assumptions behind the current command's translation.
    pub(super) warnings: Vec<String>,
    /// Whether a trial run of the old script on a development cluster could resolve a gap.
    pub(super) needs_trial_run: bool,
}

pub(super) const HOW_TO_RESOLVE: &str =
    "translate a saved session or a command log, or give a --setup on which the script succeeds";

impl State {
    /// Returns whether the session copies between servers. Those are taken to be in different clusters, so each new
    /// line has to name its cluster.
    pub(super) fn is_cross_cluster(&self) -> bool {
        !self.sync_servers.is_empty()
    }

    /// Records a gap in the current command's translation. Returns no lines, so that a rule can return the result
    /// directly.
    pub(super) fn record_gap(&mut self, reason: impl Into<String>) -> Vec<Line> {
        self.gaps.push(reason.into());
        Vec::new()
    }

    /// Returns the marker of a variable that holds the command's password, so that the new script does not contain the
    /// password itself.
    pub(super) fn password(
        &mut self,
        user: &User,
        usage: PasswordUse,
        words: &Words<'_>,
        command: &Command,
    ) -> String {
        let is_new = usage == PasswordUse::Set;
        // With `-hpswd`, the password is typed at a prompt, and a new password is typed twice.
        let prompted = command.inputs.first().filter(|_| words.has("-hpswd")).map(String::as_str);
        if command.inputs.windows(2).any(|pair| pair.first() != pair.last()) {
            self.record_gap("the two passwords differ");
        }

        // On the line itself, the password follows `-p` in `key_mgmt_util`, and is positional in the console.
        let typed = prompted
            .unwrap_or_else(|| if words.has("-p") { words.text("-p") } else { words.text("password") });
        let latest = self.latest_passwords.get(&identity(user)).cloned();
        let password = match (words.value("-env"), words.value("-file"), latest) {
            (Some(name), ..) if is_identifier(name) => marker(name),
            (_, Some(path), _) if !path.starts_with("/dev/") => {
                self.variable(Origin::File(user.clone(), path.to_owned()))
            }
            // The password is missing, or joins a variable with other text.
            _ if typed.is_empty() || (has_variable(typed) && pieces(typed).count() > 1) => {
                self.record_gap("the password must be a literal, one variable, -env NAME or -file PATH");
                String::new()
            }
            _ if has_variable(typed) => typed.to_owned(),
            // A saved session shows only stars. Assume that a login uses the user's latest password.
            (_, _, Some(latest)) if is_masked(typed) && !is_new => latest,
            _ if is_masked(typed) => self.variable(Origin::Password(user.clone(), None)),
            _ => {
                if is_new && (!(8..=32).contains(&typed.chars().count()) || typed.contains(':')) {
                    self.record_gap("cloudhsm-cli requires 8 to 32 characters in a password, and no colon");
                }
                self.variable(Origin::Password(user.clone(), Some(Secret::new(typed.to_owned()))))
            }
        };

        self.latest_passwords.insert(identity(user), password.clone());
        self.passwords.push((user.clone(), password.clone()));
        password
    }

    /// Returns the marker of the variable with this origin, and creates the variable if needed.
    pub(super) fn variable(&mut self, origin: Origin) -> String {
        let identity = origin.identity();
        if let Some(known) = identity.as_ref().and_then(|identity| self.by_origin.get(identity)) {
            return marker(known);
        }

        // For example, `web-1` becomes `WEB_1`.
        let as_name_part = |text: &str| {
            substitute(text, |variable| variable.name.to_owned())
                .replace(|character| !is_name_character(character), "_")
                .to_uppercase()
        };
        let base = match &origin {
            Origin::Password((user_type, user_name), _) | Origin::File((user_type, user_name), _) => {
                format!("{user_type}_{}_PASSWORD", as_name_part(user_name))
            }
            Origin::Config(path) => format!(
                "CLI_CONFIG_{}",
                as_name_part(path.rsplit('/').next().unwrap_or_default().trim_end_matches(".cfg"))
            ),
            Origin::Cluster(server) => format!("SERVER_{server}_CLUSTER_ID"),
        };

        let suffix = self.suffix.entry(base.clone()).or_default();
        let name = loop {
            *suffix = suffix.saturating_add(1);
            let name = if *suffix == 1 { base.clone() } else { format!("{base}_{suffix}") };
            if self.taken_names.insert(name.clone()) {
                break name;
            }
        };

        self.by_origin.extend(identity.map(|identity| (identity, name.clone())));
        self.variables.push(Variable { name: name.clone(), origin });
        marker(&name)
    }

    /// Records that this user must exist before the script runs, unless the script has created the user. `password` is
    /// the marker of the password with which the script logs in as the user, if it does.
    pub(super) fn assume_exists(&mut self, user: &User, password: Option<&str>) {
        if self.known_users.insert(identity(user)) {
            self.assumed_users.push((user.clone(), password.map(str::to_owned)));
        }
    }

    /// Returns the HSMs that the current command goes to.
    pub(super) fn place(&self) -> Place {
        Place { config: self.config.clone(), server: self.selected_server }
    }

    /// Records the users and keys that were seen with the current command.
    pub(super) fn learn(&mut self, observed: &Observed) {
        self.keys_in_trial.clone_from(&observed.keys_in_trial);
        self.users.on_hsms.extend(observed.users_in_trial.clone());
        for row in &observed.listed_users {
            let place = Place { server: row.server.or(self.selected_server), ..self.place() };
            self.users.record(row.id, place, row.user.clone());
        }
    }

    /// Looks up a user by ID, and records a gap if the ID is unknown or means several users.
    pub(super) fn user(&mut self, id: &str) -> Option<User> {
        let Ok(id) = id.trim().parse().map(UserId) else {
            self.record_gap("a user must be given by id");
            return None;
        };
        match self.users.find(id, &self.place()) {
            Lookup::Known(user) => Some(user),
            Lookup::ListedElsewhere((user_type, name)) => {
                self.warnings.push(format!(
                    "user {id} is taken to be {user_type} {name}, from the listing of another server or configuration"
                ));
                Some((user_type, name))
            }
            Lookup::Ambiguous => {
                self.record_gap(format!("the servers list different users with the ID {id}"));
                None
            }
            Lookup::Unknown => {
                self.needs_trial_run = true;
                self.record_gap(format!(
                    "the name of user {id} is not known: pass --config FILE, {HOW_TO_RESOLVE}"
                ));
                None
            }
        }
    }

    /// Returns the names of the CUs that a key is shared with, given their comma-separated IDs or names.
    pub(super) fn shared_user_names(&mut self, list: &str) -> Vec<String> {
        let user = |word: &str| {
            let is_name = is_label(word) && expansions(word).next().is_none();
            let name = word.trim_suffix("(CU)");
            if is_name { Some((UserType::Cu, name.to_owned())) } else { self.user(word) }
        };
        let users: Vec<User> = list.split(',').filter_map(user).collect();
        let is_owner = |user: &User| self.login.as_ref().is_some_and(|login| is_same_user(login, user));
        let is_repeated = |(at, user): (usize, &User)| users.iter().take(at).any(|other| other == user);
        if users.iter().any(|user| !matches!(user, (UserType::Cu, _)) || is_owner(user))
            || users.iter().enumerate().any(is_repeated)
        {
            self.record_gap("a key can be shared only with other CUs, each named once");
        }
        users.iter().for_each(|user| self.assume_exists(user, None));
        users.into_iter().map(|(_, name)| name).collect()
    }

    /// Records the keys that a command creates, one for each of the `classes`.
    pub(super) fn record_new_keys(&mut self, classes: &[KeyClass], label: &str, command: &Command) {
        let handles = command.observed.handles.iter().copied().map(Some).chain(std::iter::repeat(None));
        self.keys.extend(classes.iter().zip(handles).map(|(class, handle)| CreatedKey {
            handle,
            label: label.to_owned(),
            class: *class,
            owner: self.login.clone(),
            is_deleted: false,
        }));
    }
}

impl Origin {
    /// Returns a text that is equal for origins with the same value, so that they can share a variable. Returns `None`
    /// for a password that the script shows only as stars.
    fn identity(&self) -> Option<String> {
        Some(match self {
            Self::Password(user, password) => {
                format!("password {} {}", identity(user), password.as_ref()?.expose())
            }
            Self::File(_, path) => format!("file {path}"),
            Self::Config(path) => format!("config {path}"),
            Self::Cluster(server) => format!("cluster {server}"),
        })
    }
}
