//! Prepares a cluster in the state that the scripts assume, and chooses a value for each of their variables.

use std::collections::BTreeMap;
use std::env;
use std::process::Command;
use std::sync::Arc;

use super::ProofError;
use crate::dev::TypeArguments;
use crate::testbed::Testbed;
use crate::translate::line::quoted;
use crate::translate::state::{Origin, User};
use crate::translate::variable::{Expansion, expansions, is_identifier, substitute};
use crate::translate::{Options, Translation};
use hsm::FIRST_INDEX;
use protocol::user::UserType;

/// The highest handle that is prepared without a setup script. It is small because all lower handles must be created
/// too.
const LAST_HANDLE: u32 = 50;

/// A development cluster that is ready for the scripts.
pub(super) struct PreparedCluster {
    pub(super) testbed: Testbed,
    /// The values of the old and the new variables, by name.
    pub(super) values: BTreeMap<String, String>,
    /// Each password that the scripts name, with its user.
    pub(super) passwords: Vec<(User, String)>,
}

/// Returns whether every user and key of the cluster is known.
pub(super) fn is_cluster_known(translation: &Translation, options: &Options) -> bool {
    setup(translation, options).is_some() || is_activated_by(translation)
}

fn setup(translation: &Translation, options: &Options) -> Option<String> {
    let own: String = translation.sources.iter().map(|source| source.setup.as_str()).collect();
    (options.setup.is_some() || !own.is_empty())
        .then(|| format!("{}\n{own}", options.setup.as_deref().unwrap_or_default()))
}

fn is_activated_by(translation: &Translation) -> bool {
    let steps = translation.all_sessions().flat_map(|(_, _, translated)| &translated.steps);
    steps
        .filter(|step| step.name == Some("changePswd"))
        .flat_map(|step| step.new.lines())
        .any(|line| line.is("cluster"))
}

impl PreparedCluster {
    pub(super) fn new(translation: &Translation, options: &Options) -> Result<Self, ProofError> {
        let testbed = Testbed::for_programs(TypeArguments::default(), options.nodes, Arc::default())?;
        let setup = setup(translation, options);
        setup.iter().try_for_each(|setup| testbed.set_up(setup))?;
        let mut prepared = Self { testbed, values: BTreeMap::new(), passwords: Vec::new() };
        prepared.choose_values(translation);
        if setup.is_none() && !is_activated_by(translation) {
            prepared.create_users(translation, options.nodes)?;
            prepared.create_keys(translation)?;
        }
        let named = |((user_type, name), password): &(User, String)| {
            ((*user_type, prepared.text(name)), prepared.text(password))
        };
        prepared.passwords = translation.state.passwords.iter().map(named).collect();
        Ok(prepared)
    }

    /// Replaces the variables in a text with their values.
    pub(super) fn text(&self, text: &str) -> String {
        substitute(text, |Expansion { name, format }| {
            let value = self.values.get(name).cloned().unwrap_or_default();
            let Some(format) = format else { return value };
            let printed = Command::new("sh").args(["-c", "printf \"$@\"", "sh", format, &value]).output();
            printed.map_or(value, |printed| String::from_utf8_lossy(&printed.stdout).into_owned())
        })
    }

    /// Gives each variable the first available value: the script's own, the environment's, the setup's password, or an
    /// invented word.
    fn choose_values(&mut self, translation: &Translation) {
        let state = &translation.state;
        for variable in &state.variables {
            let value = match &variable.origin {
                Origin::Password(_, value) => value.as_ref().map(|value| value.expose().to_owned()),
                Origin::File(path) => files::read_line(path, 0).ok().map(|(line, _)| line.into()),
                Origin::Cluster(server) => Some(self.testbed.site_of(*server).id().to_owned()),
                Origin::Config(_) => None,
            };
            self.values.extend(value.map(|value| (variable.name.clone(), value)));
        }

        let commands = translation.all_sessions().flat_map(|(_, session, _)| &session.commands);
        let texts = commands.flat_map(|command| command.inputs.iter().chain([&command.line]));
        let texts = texts.chain(state.passwords.iter().map(|(_, password)| password));
        let names: Vec<&str> = texts.flat_map(|text| expansions(text)).map(|item| item.name).collect();
        let constants: BTreeMap<_, _> = translation
            .sources
            .iter()
            .flat_map(|item| &item.shell)
            .flat_map(|item| &item.constants)
            .collect();
        let from_environment = |name: &str| env::var(name).ok().filter(|_| is_identifier(name));
        for name in &names {
            let constant = constants
                .get(&(*name).to_owned())
                .map(|item| substitute(item, |item| from_environment(item.name).unwrap_or_default()));
            if let Some(value) = constant.or_else(|| from_environment(name)) {
                self.values.entry((*name).to_owned()).or_insert(value);
            }
        }

        for ((user_type, name), password) in &state.assumed_users {
            let known = self.testbed.password_of(*user_type, &self.text(name));
            for (variable, known) in password.iter().flat_map(|item| expansions(item)).zip(known) {
                self.values.entry(variable.name.to_owned()).or_insert_with(|| known.expose().to_owned());
            }
        }

        let handles = state.assumed_keys.iter().flat_map(|(handle, _)| expansions(handle));
        for (variable, handle) in handles.zip(FIRST_INDEX..) {
            self.values.entry(variable.name.to_owned()).or_insert_with(|| handle.to_string());
        }

        for (count, name) in names.iter().enumerate() {
            self.values.entry((*name).to_owned()).or_insert_with(|| format!("invented_{count}"));
        }
    }

    /// Activates the cluster, creates the users that the scripts assume, and clones it if they address more servers.
    fn create_users(&self, translation: &Translation, nodes: u32) -> Result<(), ProofError> {
        let mut lines = Vec::new();
        for ((user_type, name), password) in &translation.state.assumed_users {
            let name = self.text(name);
            let password = password.as_ref().map_or("password1".to_owned(), |item| self.text(item));
            let is_admin = *user_type == UserType::Co && name.eq_ignore_ascii_case("admin");
            let (old, new) =
                if is_admin { ("changePswd", "change-password") } else { ("createUser", "create") };
            let role = if *user_type == UserType::Cu { "crypto-user" } else { "admin" };
            // Only the old tool accepts a password of seven characters, and only the new one accepts a space.
            lines.push(if password.contains(char::is_whitespace) {
                format!(
                    "user {new} --username {} --role {role} --password={}",
                    quoted(&name),
                    quoted(&password)
                )
            } else {
                format!("{old} {user_type} {name} {password}")
            });
        }

        if !translation.state.assumed_keys.is_empty() {
            lines.push(format!("createUser CU {OWNER} password1"));
        }

        let servers = translation.state.variables.iter().filter_map(|variable| match variable.origin {
            Origin::Cluster(server) => u32::try_from(server).ok()?.checked_sub(nodes),
            Origin::Password(..) | Origin::File(_) | Origin::Config(_) => None,
        });
        lines.extend(servers.max().map(|last| format!("#! clone {}", last.saturating_add(1))));

        // An invalid user is simply missing on both clusters, and the commands that need it report that.
        lines.iter().for_each(|line| drop(self.testbed.set_up(line)));
        Ok(self.testbed.set_up("")?)
    }

    /// Creates AES keys with the low handles that the scripts use, each owned by the CU who uses it.
    fn create_keys(&self, translation: &Translation) -> Result<(), ProofError> {
        let wanted = |(handle, user): &(String, Option<User>)| {
            let handle = self.text(handle).parse().ok().filter(|handle| *handle <= LAST_HANDLE)?;
            let name = user.as_ref().filter(|user| user.0 == UserType::Cu).map(|user| self.text(&user.1));
            Some((handle, name))
        };
        let owners: BTreeMap<u32, Option<String>> =
            translation.state.assumed_keys.iter().filter_map(wanted).collect();
        for handle in FIRST_INDEX..=owners.keys().last().copied().unwrap_or_default() {
            let known = |name: &str| Some((name.to_owned(), self.testbed.password_of(UserType::Cu, name)?));
            let owner = owners.get(&handle).and_then(|name| known(name.as_ref()?)).or_else(|| known(OWNER));
            let Some((name, password)) = owner else { continue };
            let login = format!(
                "login --username {name} --role crypto-user --password={}",
                quoted(password.expose())
            );
            self.testbed.set_up(&format!("{login}\ngenSymKey -t 31 -s 32 -l prepared_{handle}"))?;
        }
        Ok(())
    }
}

/// The owner of the prepared keys that no CU of the scripts uses.
const OWNER: &str = "key_owner";
