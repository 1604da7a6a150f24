//! Translates scripts for the old tools, `cloudhsm_mgmt_util` and `key_mgmt_util`, to `cloudhsm-cli`. A line is
//! translated either exactly or not at all.
//!
//! `source` parses a script into sessions, and replaces each shell variable with a *marker* (see `variable`). For each
//! command, a rule in `console` or `keys` produces the new lines, or records a *gap*: a reason why the command cannot
//! be translated. `output` writes the new script, which exits before its first command if any gap remains. [`proof`]
//! runs both scripts on development clusters and compares the results.
//!
//! # Example
//!
//! This file of commands is one *session*, that is, one run of an old tool:
//!
//! ```text
//! enable_e2e
//! loginHSM CO admin adminpw12
//! setAttribute 7 134 1
//! y
//! info server 0
//! ```
//!
//! Each of its four commands becomes a [`Step`]:
//!
//! | Line | [`Rewrite`] | Why |
//! | --- | --- | --- |
//! | 1 | `Needless` | `cloudhsm-cli` always encrypts. |
//! | 2 | `Same` | The password is replaced with the marker of a new `Variable`, `CO_ADMIN_PASSWORD`. |
//! | 3 | `Same` | The `y` confirms the command. Handle 7 becomes a filter, and attribute 134 gets its name. |
//! | 5 | `Lost` | `info` has no equivalent, so the rule records a gap. |
//!
//! In the new script, the marker has become a call of `cli_quote`. The gap causes both the TODO and the `exit 4`:
//!
//! ```text
//! #!/bin/sh
//! echo 'This translation is incomplete: resolve each TODO, then delete this line.' >&2; exit 4
//! : "${CO_ADMIN_PASSWORD:?must be the password of CO admin}"
//! cli_quote() { … }
//! cloudhsm-cli interactive <<END
//! # line 1: enable_e2e: connections are always encrypted
//! login --username admin --role admin --password=$(cli_quote "$CO_ADMIN_PASSWORD")
//! key set-attribute --filter key-reference=0x7 --name trusted --value true
//! # TODO line 5: info: commands always address the whole cluster
//! END
//! ```
//!
//! Some lines need more than the script's text. `shareKey 7 4 1` gives a user by the ID 4, but `cloudhsm-cli` needs
//! the name. The name can come from [`Options::users`], from the output in a *saved session* (a copy of a terminal's
//! text), or from a *trial run* of the old script on a development cluster.

mod console;
mod key_filter;
mod key_word;
mod keys;
mod line;
mod output;
pub(crate) mod proof;
mod shebang;
mod source;
mod state;
mod status;
mod users;
mod variable;
mod words;

use std::collections::BTreeMap;

use crate::hsms::Site;
use crate::tools::Successor;
use crate::tools::advice::successor::successor;
use crate::tools::grammar::{Kind, ParsedArgs, Table, split};
use crate::tools::{cmu, kmu};
use protocol::user::{UserId, UserType};
use source::{Command, Position, Session, Source};
use state::{Origin, State};
use variable::{expansions, has_variable, is_identifier, is_name_character, substitute};
use words::Words;

pub(crate) use crate::tools::Tool;
pub(crate) use line::Line;

/// Information about the scripts that their text does not contain.
#[derive(Default)]
pub struct Options {
    /// The users of the cluster that the scripts run on.
    pub users: BTreeMap<UserId, (UserType, String)>,
    /// The setup script that describes that cluster.
    pub setup: Option<String>,
    /// Whether the scripts run with `--yes`.
    pub is_confirmed: bool,
    /// The number of HSMs in a development cluster for the scripts.
    pub nodes: u32,
}

/// The translation of scripts that run one after another.
pub struct Translation {
    sources: Vec<Source>,
    /// The translated sessions of each source.
    sessions: Vec<Vec<Translated>>,
    state: State,
}

/// The translation of a session.
struct Translated {
    /// The marker of the variable that names the session's configuration file.
    config: Option<String>,
    /// The development cluster on which a check runs the session. A session that copies between servers needs the
    /// original cluster and its clone. `None` selects both.
    site: Option<Site>,
    /// One step for each command.
    steps: Vec<Step>,
}

/// The translation of one command line.
pub(crate) struct Step {
    /// The line number in the old script.
    pub number: usize,
    /// The command's name; `None` for a comment, or a line that was not understood.
    pub name: Option<&'static str>,
    /// The replacement for the line.
    pub new: Rewrite,
    /// The marker of the variable that holds the command's password.
    password: Option<String>,
    /// The server that the old command goes to, in server mode.
    server: Option<usize>,
    /// How the new lines differ from the old command, if that needs only a comment in the new script.
    note: Option<&'static str>,
    /// What the translation has assumed, for standard error.
    warnings: Vec<String>,
}

/// The replacement for an old command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Rewrite {
    /// Lines that have the same effect.
    Same(Vec<Line>),
    /// No lines, because the command is no longer needed. The text says why.
    Needless(&'static str),
    /// A partial or empty translation, and a description of what is missing.
    Lost(Vec<Line>, String),
}

impl Rewrite {
    /// Returns the new lines.
    #[must_use]
    pub(crate) fn lines(&self) -> &[Line] {
        match self {
            Self::Same(lines) | Self::Lost(lines, _) => lines,
            Self::Needless(_) => &[],
        }
    }

    /// Makes each new line run only if each of the `guards` expands to exactly one word.
    fn guarded(mut self, guards: &[String]) -> Self {
        if let Self::Same(lines) | Self::Lost(lines, _) = &mut self {
            lines.iter_mut().for_each(|line| line.guard(guards));
        }
        self
    }
}

impl Translation {
    /// Translates scripts. If they refer to users or to their own keys by number, and the cluster's initial state is
    /// known, they are first run on a development cluster to resolve those numbers.
    ///
    /// # Errors
    ///
    /// Fails if that cluster does not start, or if its setup fails.
    pub fn new(scripts: &[&str], options: &Options) -> Result<Self, proof::ProofError> {
        // `number` counts from 1, so it equals the length for the last script.
        let position = |number| if number < scripts.len() { Position::Followed } else { Position::Last };
        let mut sources: Vec<Source> =
            (1..).zip(scripts).map(|(number, script)| Source::read(script, position(number))).collect();
        for session in sources.iter_mut().flat_map(|source| &mut source.sessions) {
            session.is_confirmed |= options.is_confirmed;
        }
        let draft = Self::of_sources(sources, options);
        if draft.state.needs_trial_run { proof::retranslate(draft, options) } else { Ok(draft) }
    }

    fn of_sources(sources: Vec<Source>, options: &Options) -> Self {
        let setups = options.setup.iter().chain(sources.iter().map(|source| &source.setup));
        let setup = setups.flat_map(|item| [item, "\n"]).collect();
        let words =
            sources.iter().flat_map(|source| source.text.split(|character| !is_name_character(character)));
        // The new script's variables must not collide with the old scripts' variables, so every word of the old scripts
        // counts as a name that is taken.
        let taken_names = words.map(str::to_owned).collect();
        let mut state = State { taken_names, setup, ..State::default() };
        state.users.on_hsms.clone_from(&options.users);
        let mut translated =
            |source: &Source| source.sessions.iter().map(|item| translate(item, &mut state)).collect();
        Self { sessions: sources.iter().map(&mut translated).collect(), sources, state }
    }

    /// Returns the lines that need manual work, each as the script's index, the line number and the reason.
    #[must_use]
    pub fn unresolved(&self) -> Vec<(usize, usize, &str)> {
        let mut found = Vec::new();
        for (script, (source, sessions)) in self.sources.iter().zip(&self.sessions).enumerate() {
            // The parser has flagged the statements that it did not understand. Only the first line of each has a
            // reason, and is reported.
            found.extend(
                source.flagged.iter().filter_map(|(number, reason)| Some((script, *number, (*reason)?))),
            );
            for step in sessions.iter().flat_map(|session| &session.steps) {
                if let Rewrite::Lost(_, reason) = &step.new {
                    found.push((script, step.number, reason));
                }
            }
        }
        found.sort_by_key(|(script, number, _)| (*script, *number));
        found
    }

    /// Returns the assumptions that the user should verify, in the form of [`Self::unresolved`].
    pub(crate) fn warnings(&self) -> Vec<(usize, usize, String)> {
        const LEAK: &str = "in the translation, this script's variables and working directory reach the scripts after \
            it, and may change what those do; to keep them apart, translate each script separately";

        let leak = self.first_leaking_script().map(|script| (script, LEAK.to_owned()));
        let about_whole_scripts = shebang::warnings(&self.sources).into_iter().chain(leak);
        let mut found: Vec<_> = about_whole_scripts.map(|(script, warning)| (script, 1, warning)).collect();
        for (script, _, session) in self.all_sessions() {
            for step in &session.steps {
                found.extend(step.warnings.iter().map(|warning| (script, step.number, warning.clone())));
            }
        }
        found
    }

    /// Iterates over all sessions, each with its script's index and its translation.
    fn all_sessions(&self) -> impl Iterator<Item = (usize, &Session, &Translated)> {
        let scripts = self.sources.iter().zip(&self.sessions).enumerate();
        scripts.flat_map(|(script, (source, new))| {
            source.sessions.iter().zip(new).map(move |(old, new)| (script, old, new))
        })
    }
}

fn translate(session: &Session, state: &mut State) -> Translated {
    state.login = None;
    state.config.clone_from(&session.config);
    state.selected_server = None;
    state.is_confirmed = session.is_confirmed;
    state.sync_servers = sync_servers(session);
    let config = session.config.clone().map(|path| state.variable(Origin::Config(path)));

    let mut has_quit = false;
    let step = |command: &Command| {
        let name = session.tool.command(&command.line);
        let earlier_passwords = state.passwords.len();
        let server = state.selected_server;
        state.learn(&command.observed);
        let new = match session.tool {
            _ if command.is_comment() => Rewrite::Same(Vec::new()),
            _ if has_quit => Rewrite::Needless("the session has ended before it"),
            _ if command.observed.has_failed => Rewrite::Needless("it failed in the saved session"),
            Tool::Kmu => apply_rule(kmu::COMMANDS, keys::rule, session, command, state),
            Tool::Cmu | Tool::Cli => apply_rule(cmu::COMMANDS, console::rule, session, command, state),
        };
        has_quit |= new.lines().iter().any(|line| line.is("quit"));
        Step {
            number: command.number,
            name,
            new,
            // If the command has a password, its rule has just appended that to the list.
            password: state.passwords.get(earlier_passwords).map(|(_, marker)| marker.clone()),
            server,
            note: state.note.take(),
            warnings: std::mem::take(&mut state.warnings),
        }
    };
    let steps = session.commands.iter().map(step).collect();
    Translated { config, site: (!state.is_cross_cluster()).then_some(Site::Original), steps }
}

/// Returns the servers that a session copies from or to.
fn sync_servers(session: &Session) -> Vec<usize> {
    let mut selected_server = None;
    let mut servers = Vec::new();
    for command in
        session.commands.iter().filter(|command| session.tool == Tool::Cmu && !command.observed.has_failed)
    {
        // The server is the last word of both `server 0` and `syncKey 7 2`.
        let server = command.line.split_ascii_whitespace().last().and_then(|word| word.parse::<usize>().ok());
        match session.tool.command(&command.line) {
            Some("server") => selected_server = server,
            Some("syncUser" | "syncKey") => servers.extend(selected_server.into_iter().chain(server)),
            _ => {}
        }
    }
    servers.sort_unstable();
    servers.dedup();
    servers
}

/// A function that translates one command, given its name and its arguments.
type Rule = fn(&str, &Words<'_>, &Command, &mut State) -> Rewrite;

/// Translates a command with `rule`, after the checks that apply to all commands.
fn apply_rule<A: ?Sized>(
    table: &Table<A>,
    rule: Rule,
    session: &Session,
    command: &Command,
    state: &mut State,
) -> Rewrite {
    let lost = |reason: &str| Rewrite::Lost(Vec::new(), reason.to_owned());
    let found = split(&command.line).and_then(|(word, arguments)| Some((table.find(word).ok()?, arguments)));
    let Some((old, arguments)) = found else { return lost("not a command of the old tool") };
    let Ok(given) = ParsedArgs::read(table.layout, old.arguments, arguments) else {
        return lost("the arguments are not valid");
    };

    // The values of variables are not known, so the line is validated with `1` in place of each variable. That is a
    // valid handle and a valid text. A variable in any other kind of argument prevents the translation.
    let accepts_variable = |kind| {
        matches!(
            kind,
            Kind::Handle | Kind::Text | Kind::File | Kind::Password | Kind::UserName | Kind::NewUserName
        )
    };
    if let Some((argument, _)) =
        given.values().find(|(argument, value)| has_variable(value) && !accepts_variable(argument.kind))
    {
        return lost(&format!("{} is a variable, and the new command depends on its value", argument.what));
    }
    if table.read(old, &substitute(arguments, |_| "1".to_owned())).is_err()
        || command.inputs.len() < command.input_count(session.tool)
    {
        return lost("the arguments are not valid");
    }

    if session.tool == Tool::Cmu && console::NEEDS_CONFIRMATION.contains(&old.name) && !session.is_confirmed {
        match command.answers.first().map(|answer| answer.to_ascii_lowercase()).as_deref() {
            Some("y" | "yes") => {}
            Some("n" | "no") => return Rewrite::Needless("it was answered with n"),
            _ => drop(state.record_gap(
                "no y answers its prompt, so it does not run; pass --yes if the old tool gets that option",
            )),
        }
    }

    let words = Words::new(given.all());
    // An argument that is read from `words` counts as translated. `old_only_failure` reads arguments without
    // translating them, so it gets a separate `Words`.
    let old_only_failure =
        status::old_only_failure(old.name, &Words::new(given.all()), (session, command), state);
    let new = rule(old.name, &words, command, state).guarded(&guards(command));

    let mut gaps = std::mem::take(&mut state.gaps);
    if let Some(case) = old_only_failure
        && session.returns_status
        && gaps.is_empty()
    {
        gaps.push(format!(
            "it fails if {case}, and its translation does not, so the exit status would differ"
        ));
    }
    // If the rule has given up, with a gap and no lines, it is pointless to list the arguments that it did not read.
    if gaps.is_empty() || !new.lines().is_empty() {
        gaps.extend(words.untranslated());
    }
    if gaps.is_empty() { new } else { Rewrite::Lost(new.lines().to_vec(), gaps.join("; ")) }
}

/// The old tool rejects a command if a variable leaves an argument empty, or splits it at a space. The new line must
/// then fail, too. Returns the shell words that the new line checks, each of which must expand to exactly one word. For
/// `loginHSM CU $NAME -env PIN`, they are `"$NAME"` and `"${PIN:+set}"`.
fn guards(command: &Command) -> Vec<String> {
    let words: Vec<&str> = command.line.split_ascii_whitespace().collect();
    let in_line = words.iter().filter(|word| has_variable(word)).map(|word| variable::redacted_word(word));
    // A password from a prompt or the environment may contain spaces, so it only has to be non-empty. For such a
    // variable, `${NAME:+set}` expands to the one word `set`, or to nothing if the variable is empty.
    let from_environment = words.iter().skip_while(|word| **word != "-env").nth(1).copied();
    let prompted = command.inputs.iter().take(1).flat_map(|input| expansions(input)).map(|item| item.name);
    let passwords = from_environment.filter(|name| is_identifier(name)).into_iter().chain(prompted);
    in_line.chain(passwords.map(|name| format!("\"${{{name}:+set}}\""))).collect()
}

/// Returns the reason why a command has no translation.
fn no_translation_reason(name: &str) -> String {
    match successor(name) {
        Some(Successor::Gone(reason)) => reason.to_owned(),
        Some(Successor::Is(new)) => format!("translate it by hand: {new}"),
        None => "it has no successor".to_owned(),
    }
}
