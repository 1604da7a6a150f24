//! Prepares a cluster in the state that the scripts assume, and chooses a value for each of their variables.
//!
//! The user may describe that state in a *setup*: a script that creates the users and keys. Without a setup, the users
//! and keys that the scripts use but do not create are made up here.

use std::collections::BTreeMap;
use std::env;
use std::process::Command;
use std::sync::Arc;

use super::ProofError;
use crate::hsms::{ClusterPlan, Storage};
use crate::runner::{Preparation, Runner};
use crate::translate::line::quoted;
use crate::translate::state::Origin;
use crate::translate::users::User;
use crate::translate::variable::{Expansion, expansions, is_identifier, substitute};
use crate::translate::{Options, Translation};
use hsm::FIRST_INDEX;
use protocol::user::UserType;

/// The highest handle for which a key is made up. It is small because an HSM assigns handles in order, so a key must be
/// created for every lower handle too.
const LAST_HANDLE: u32 = 50;

/// A development cluster that is ready for the scripts.
pub(super) struct PreparedCluster {
    pub(super) runner: Runner,
    /// The values of the variables of the old scripts and of their translation, by name.
    pub(super) values: BTreeMap<String, String>,
    /// Each password that the scripts name, with its user.
    pub(super) passwords: Vec<(User, String)>,
}

/// Returns whether the cluster's initial users and keys are known. They are if a setup describes them, or if the
/// scripts activate the cluster, which must then be new.
pub(super) fn is_cluster_known(translation: &Translation, options: &Options) -> bool {
    setup(translation, options).is_some() || activates_cluster(translation)
}

/// Returns the text of `--setup`, followed by the scripts' own setup directives, or `None` if there is neither.
fn setup(translation: &Translation, options: &Options) -> Option<String> {
    let directives: String = translation.sources.iter().map(|source| source.setup.as_str()).collect();
    (options.setup.is_some() || !directives.is_empty())
        .then(|| format!("{}\n{directives}", options.setup.as_deref().unwrap_or_default()))
}

/// Returns whether a `changePswd` of the scripts was translated to `cluster activate`.
fn activates_cluster(translation: &Translation) -> bool {
    let steps = translation.all_sessions().flat_map(|(_, _, translated)| &translated.steps);
    steps
        .filter(|step| step.name == Some("changePswd"))
        .flat_map(|step| step.new.lines())
        .any(|line| line.is("cluster"))
}

impl PreparedCluster {
    pub(super) fn new(translation: &Translation, options: &Options) -> Result<Self, ProofError> {
        let storage = Storage::ForPrograms { violations: Arc::default(), net: None };
        let plan = ClusterPlan { nodes: Some(options.nodes), storage, ..ClusterPlan::default() };
        let runner = Runner::start(plan, &Preparation::default())?;
        let setup = setup(translation, options);
        setup.iter().try_for_each(|setup| runner.set_up(setup))?;
        let mut prepared = Self { runner, values: BTreeMap::new(), passwords: Vec::new() };
        prepared.choose_values(translation);
        if setup.is_none() && !activates_cluster(translation) {
            prepared.create_users(translation, options.nodes)?;
            prepared.create_keys(translation)?;
        }
        let with_values = |((user_type, name), password): &(User, String)| {
            ((*user_type, prepared.expand(name)), prepared.expand(password))
        };
        prepared.passwords = translation.state.passwords.iter().map(with_values).collect();
        Ok(prepared)
    }

    /// Replaces the variables in a text with their values.
    pub(super) fn expand(&self, text: &str) -> String {
        substitute(text, |Expansion { name, format }| {
            let value = self.values.get(name).cloned().unwrap_or_default();
            // If the script passes the value through `printf`, do the same.
            let Some(format) = format else { return value };
            let printed = Command::new("sh").args(["-c", "printf \"$@\"", "sh", format, &value]).output();
            printed.map_or(value, |printed| String::from_utf8_lossy(&printed.stdout).into_owned())
        })
    }

    /// Gives each variable a value. The sources below are tried in order, and a variable keeps the first value that it
    /// gets.
    fn choose_values(&mut self, translation: &Translation) {
        let state = &translation.state;
        // The variables that the translation has introduced stand for a known password, file or cluster.
        for variable in &state.variables {
            let value = match &variable.origin {
                Origin::Password(_, value) => value.as_ref().map(|value| value.expose().to_owned()),
                Origin::File(_, path) => files::read_line(path).ok().map(|line| line.to_string()),
                Origin::Cluster(server) => Some(self.runner.clusters.site_of(*server).id().to_owned()),
                Origin::Config(_) => None,
            };
            self.values.extend(value.map(|value| (variable.name.clone(), value)));
        }

        // The old scripts' own variables get the constant that a shell script assigns, or the environment's value.
        let commands = translation.all_sessions().flat_map(|(_, session, _)| &session.commands);
        let texts = commands.flat_map(|command| command.inputs.iter().chain([&command.line]));
        let texts = texts.chain(state.passwords.iter().map(|(_, password)| password));
        let names: Vec<&str> = texts.flat_map(|text| expansions(text)).map(|item| item.name).collect();
        let constants: BTreeMap<_, _> = translation
            .sources
            .iter()
            .flat_map(|source| &source.shell)
            .flat_map(|shell| &shell.constants)
            .collect();
        let from_environment = |name: &str| env::var(name).ok().filter(|_| is_identifier(name));
        for name in &names {
            let constant = constants
                .get(&(*name).to_owned())
                .map(|value| substitute(value, |inner| from_environment(inner.name).unwrap_or_default()));
            if let Some(value) = constant.or_else(|| from_environment(name)) {
                self.values.entry((*name).to_owned()).or_insert(value);
            }
        }

        // The variable for an existing user's password gets the password from the setup.
        for ((user_type, name), password) in &state.assumed_users {
            let known = self.runner.password_of(*user_type, &self.expand(name));
            for (variable, known) in password.iter().flat_map(|item| expansions(item)).zip(known) {
                self.values.entry(variable.name.to_owned()).or_insert_with(|| known.expose().to_owned());
            }
        }

        // A variable that holds the handle of an existing key gets one of the first handles that an HSM assigns.
        let handles = state.assumed_keys.iter().flat_map(|(handle, _)| expansions(handle));
        for (variable, handle) in handles.zip(FIRST_INDEX..) {
            self.values.entry(variable.name.to_owned()).or_insert_with(|| handle.to_string());
        }

        // Any other variable gets an invented word.
        for (count, name) in names.iter().enumerate() {
            self.values.entry((*name).to_owned()).or_insert_with(|| format!("invented_{count}"));
        }
    }

    /// Activates the cluster, creates the users that the scripts assume, and clones it if they address more servers.
    fn create_users(&self, translation: &Translation, nodes: u32) -> Result<(), ProofError> {
        let mut lines = Vec::new();
        for ((user_type, name), password) in &translation.state.assumed_users {
            let name = self.expand(name);
            let password = password.as_ref().map_or("password1".to_owned(), |item| self.expand(item));
            // Every cluster has the CO `admin`, so that user only needs the right password.
            let is_admin = *user_type == UserType::Co && name.eq_ignore_ascii_case("admin");
            let (old_command, new_command) =
                if is_admin { ("changePswd", "change-password") } else { ("createUser", "create") };
            let role = if *user_type == UserType::Cu { "crypto-user" } else { "admin" };
            // A setup may mix the commands of both tools. Only the old tool accepts a password of seven characters, and
            // only the new one accepts a space.
            lines.push(if password.contains(char::is_whitespace) {
                format!(
                    "user {new_command} --username {} --role {role} --password={}",
                    quoted(&name),
                    quoted(&password)
                )
            } else {
                format!("{old_command} {user_type} {name} {password}")
            });
        }

        if !translation.state.assumed_keys.is_empty() {
            lines.push(format!("createUser CU {DEFAULT_OWNER} password1"));
        }

        // Servers 0 to `nodes - 1` are the original cluster, and the higher ones its clone. With 2 nodes, server 3 has
        // index 1 in the clone, which therefore needs 2 HSMs.
        let indexes_in_clone =
            translation.state.variables.iter().filter_map(|variable| match variable.origin {
                Origin::Cluster(server) => u32::try_from(server).ok()?.checked_sub(nodes),
                Origin::Password(..) | Origin::File(..) | Origin::Config(_) => None,
            });
        lines.extend(indexes_in_clone.max().map(|last| format!("#! clone {}", last.saturating_add(1))));

        // Errors are ignored. A user who cannot be created is missing for both the old and the new script, whose
        // commands then report that.
        lines.iter().for_each(|line| drop(self.runner.set_up(line)));
        // Any setup activates the cluster. Run an empty one, in case there were no lines.
        Ok(self.runner.set_up("")?)
    }

    /// Creates AES keys with the low handles that the scripts use, each owned by the CU who uses it.
    fn create_keys(&self, translation: &Translation) -> Result<(), ProofError> {
        let handle_and_owner = |(handle, user): &(String, Option<User>)| {
            let handle = self.expand(handle).parse().ok().filter(|handle| *handle <= LAST_HANDLE)?;
            let crypto_user = user.as_ref().filter(|(user_type, _)| *user_type == UserType::Cu);
            let name = crypto_user.map(|(_, name)| self.expand(name));
            Some((handle, name))
        };
        let owners: BTreeMap<u32, Option<String>> =
            translation.state.assumed_keys.iter().filter_map(handle_and_owner).collect();
        for handle in FIRST_INDEX..=owners.keys().last().copied().unwrap_or_default() {
            let credentials =
                |name: &str| Some((name.to_owned(), self.runner.password_of(UserType::Cu, name)?));
            let owner = owners
                .get(&handle)
                .and_then(|name| credentials(name.as_ref()?))
                .or_else(|| credentials(DEFAULT_OWNER));
            let Some((name, password)) = owner else { continue };
            let login = format!(
                "login --username {name} --role crypto-user --password={}",
                quoted(password.expose())
            );
            // Key type 31 is AES.
            self.runner.set_up(&format!("{login}\ngenSymKey -t 31 -s 32 -l prepared_{handle}"))?;
        }
        Ok(())
    }
}

/// The owner of the prepared keys that no CU of the scripts uses.
const DEFAULT_OWNER: &str = "key_owner";
