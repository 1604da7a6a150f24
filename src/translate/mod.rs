//! Old scripts in the commands of `cloudhsm-cli`: exactly, or not at all.
//!
//! `source` reads a script into sessions. Each command has a rule, in `console` or `keys`, which gives new lines or says
//! what they lack. `output` writes the new script, which stops before its first command if anything is lacking. [`proof`]
//! runs both scripts on development clusters.

mod console;
mod keys;
mod line;
mod output;
pub mod proof;
mod source;
mod state;
mod status;
mod variable;
mod words;

use std::collections::BTreeMap;

use crate::command::{Given, Kind, Table, split};
use crate::successor::{Successor, successor};
use crate::{cmu, kmu};
use protocol::user::{UserId, UserType};
use source::{Command, Position, Session, Source};
use state::{Origin, State};
use variable::{expansions, has_variable, is_identifier, is_name_character, substitute};
use words::Words;

pub use crate::shell::Tool;
pub use line::Line;
pub use state::Variable;

/// What is known about the scripts besides their text.
#[derive(Default)]
pub struct Options {
    /// The users of their cluster.
    pub users: BTreeMap<UserId, (UserType, String)>,
    /// The set-up that describes their cluster.
    pub setup: Option<String>,
    /// Whether they are run with `--yes`.
    pub is_confirmed: bool,
    /// How many HSMs a development cluster for them has.
    pub nodes: u32,
}

/// Scripts that run one after another, and what has become of them.
pub struct Translation {
    sources: Vec<Source>,
    /// For each session of each source.
    sessions: Vec<Vec<Translated>>,
    state: State,
}

/// The translation of a session.
struct Translated {
    /// The marker of the variable with its configuration.
    config: Option<String>,
    /// Whether it copies between servers.
    is_across: bool,
    /// For each command.
    steps: Vec<Step>,
}

/// The translation of a line at the prompt.
pub struct Step {
    /// Its line in the old script.
    pub number: usize,
    /// The command's name; `None` for a comment, or a line that was not understood.
    pub name: Option<&'static str>,
    /// In its place.
    pub new: New,
    /// The marker of its password.
    password: Option<String>,
}

/// The translation of an old command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum New {
    /// Lines that do the same.
    Same(Vec<Line>),
    /// Nothing: it is no longer needed, for this reason.
    Needless(&'static str),
    /// Lines that do a part of it, or none, and what is missing.
    Lost(Vec<Line>, String),
}

impl New {
    /// The new lines.
    #[must_use]
    pub fn lines(&self) -> &[Line] {
        match self {
            Self::Same(lines) | Self::Lost(lines, _) => lines,
            Self::Needless(_) => &[],
        }
    }

    fn guarded(mut self, guards: &[String]) -> Self {
        if let Self::Same(lines) | Self::Lost(lines, _) = &mut self {
            lines.iter_mut().for_each(|line| line.guard(guards));
        }
        self
    }
}

impl Translation {
    /// Translates scripts. If they name users or their own keys by number, and their cluster is known from its start, they
    /// are run on a development cluster to learn those numbers.
    ///
    /// # Errors
    ///
    /// If that cluster does not start, or its set-up fails.
    pub fn new(scripts: &[&str], options: &Options) -> Result<Self, proof::ProofError> {
        let position = |number| if number < scripts.len() { Position::Followed } else { Position::Last };
        let mut sources: Vec<Source> =
            (1..).zip(scripts).map(|(number, script)| Source::read(script, position(number))).collect();
        sources
            .iter_mut()
            .flat_map(|source| &mut source.sessions)
            .for_each(|it| it.is_confirmed |= options.is_confirmed);
        let first = Self::of_sources(sources, options);
        if first.state.needs_trial { proof::retranslate(first, options) } else { Ok(first) }
    }

    fn of_sources(sources: Vec<Source>, options: &Options) -> Self {
        let setups = options.setup.iter().chain(sources.iter().map(|source| &source.setup));
        let setup = setups.flat_map(|it| [it, "\n"]).collect();
        let words = sources.iter().flat_map(|source| source.text.split(|letter| !is_name_character(letter)));
        let names = words.map(str::to_owned).collect();
        let mut state = State { names, setup, users: options.users.clone(), ..State::default() };
        let mut translated =
            |source: &Source| source.sessions.iter().map(|it| translate(it, &mut state)).collect();
        Self { sessions: sources.iter().map(&mut translated).collect(), sources, state }
    }

    /// The lines that a person has to resolve: the index of the script, the number of the line, and the reason.
    #[must_use]
    pub fn unresolved(&self) -> Vec<(usize, usize, &str)> {
        let mut found = Vec::new();
        for (script, (source, sessions)) in self.sources.iter().zip(&self.sessions).enumerate() {
            found.extend(source.marked.iter().filter_map(|(number, why)| Some((script, *number, (*why)?))));
            for step in sessions.iter().flat_map(|session| &session.steps) {
                if let New::Lost(_, why) = &step.new {
                    found.push((script, step.number, why));
                }
            }
        }
        found.sort_by_key(|(script, number, _)| (*script, *number));
        found
    }

    /// Each session with its translation, and the index of its script.
    fn all_sessions(&self) -> impl Iterator<Item = (usize, &Session, &Translated)> {
        let scripts = self.sources.iter().zip(&self.sessions).enumerate();
        scripts.flat_map(|(script, (source, new))| {
            source.sessions.iter().zip(new).map(move |(old, new)| (script, old, new))
        })
    }
}

fn translate(session: &Session, state: &mut State) -> Translated {
    (state.login, state.pinned, state.servers) = (None, None, servers(session));
    let config = session.config.clone().map(|path| state.setting(Origin::Config(path)));
    let mut has_quit = false;
    let step = |command: &Command| {
        let (name, passwords) = (session.tool.command(&command.line), state.passwords.len());
        state.users.extend(command.seen.users.clone());
        let new = match session.tool {
            _ if command.is_remark() => New::Same(Vec::new()),
            _ if has_quit => New::Needless("the session has ended before it"),
            _ if command.seen.has_failed => New::Needless("it failed in the saved session"),
            Tool::Keys => rule(kmu::COMMANDS, keys::rule, session, command, state),
            Tool::Console | Tool::Cli => rule(cmu::COMMANDS, console::rule, session, command, state),
        };
        has_quit |= new.lines().iter().any(|line| line.is("quit"));
        Step {
            number: command.number,
            name,
            new,
            password: state.passwords.get(passwords).map(|(_, it)| it.clone()),
        }
    };
    let steps = session.commands.iter().map(step).collect();
    Translated { config, is_across: !state.servers.is_empty(), steps }
}

/// The servers that a session copies from or to.
fn servers(session: &Session) -> Vec<usize> {
    let (mut pinned, mut servers) = (None, Vec::new());
    for command in
        session.commands.iter().filter(|command| session.tool == Tool::Console && !command.seen.has_failed)
    {
        let server = command.line.split_ascii_whitespace().last().and_then(|word| word.parse::<usize>().ok());
        match session.tool.command(&command.line) {
            Some("server") => pinned = server,
            Some("syncUser" | "syncKey") => servers.extend(pinned.into_iter().chain(server)),
            _ => {}
        }
    }
    servers.sort_unstable();
    servers.dedup();
    servers
}

type Rule = fn(&str, &Words<'_>, &Command, &mut State) -> New;

/// The new lines of a command, by the rules of its tool.
fn rule<A: ?Sized>(
    table: &Table<A>,
    rule: Rule,
    session: &Session,
    command: &Command,
    state: &mut State,
) -> New {
    let lost = |why: &str| New::Lost(Vec::new(), why.to_owned());
    let found = split(&command.line).and_then(|(word, arguments)| Some((table.find(word).ok()?, arguments)));
    let Some((old, arguments)) = found else { return lost("not a command of the old tool") };
    let Ok(given) = Given::read(table.layout, old.arguments, arguments) else {
        return lost("the arguments are not valid");
    };
    // Any word will do for a text, and 1 for a handle. A variable elsewhere marks the line.
    let is_open =
        |kind| matches!(kind, Kind::Handle | Kind::Text | Kind::File | Kind::Password | Kind::UserName);
    if let Some((argument, _)) =
        given.values().find(|(argument, value)| has_variable(value) && !is_open(argument.kind))
    {
        return lost(&format!("{} is a variable, and the new command depends on its value", argument.what));
    }
    if table.read(old, &substitute(arguments, |_| "1".to_owned())).is_err()
        || command.inputs.len() < command.prompts(session.tool)
    {
        return lost("the arguments are not valid");
    }
    if session.tool == Tool::Console && console::CONFIRMED.contains(&old.name) && !session.is_confirmed {
        match command.answers.first().map(|answer| answer.to_ascii_lowercase()).as_deref() {
            Some("y" | "yes") => {}
            Some("n" | "no") => return New::Needless("it was answered with n"),
            _ => drop(state.lack(
                "no y answers its prompt, so it does not run; pass --yes if the old tool gets that option",
            )),
        }
    }
    let words = Words::new(given.all());
    // With its own record of the arguments that were read: it carries none of them over.
    let hidden = status::hidden_failure(old.name, &Words::new(given.all()), (session, command), state);
    let new = rule(old.name, &words, command, state).guarded(&guards(command));
    let mut lacks = std::mem::take(&mut state.lacks);
    if let Some(case) = hidden.filter(|_| session.returns_status && lacks.is_empty()) {
        lacks.push(format!(
            "it fails if {case}, and its translation does not, so the exit status would differ"
        ));
    }
    if lacks.is_empty() || !new.lines().is_empty() {
        lacks.extend(words.remainder());
    }
    if lacks.is_empty() { new } else { New::Lost(new.lines().to_vec(), lacks.join("; ")) }
}

/// Returns the shell words that must each expand to one word for the old tool to run a command.
fn guards(command: &Command) -> Vec<String> {
    let words: Vec<&str> = command.line.split_ascii_whitespace().collect();
    let in_line = words.iter().filter(|word| has_variable(word)).map(|word| variable::outline(word));
    // A password that is not in the line may contain spaces.
    let from_environment = words.iter().skip_while(|word| **word != "-env").nth(1).copied();
    let prompted = command.inputs.iter().take(1).flat_map(|input| expansions(input)).map(|it| it.name);
    let passwords = from_environment.filter(|name| is_identifier(name)).into_iter().chain(prompted);
    in_line.chain(passwords.map(|name| format!("\"${{{name}:+set}}\""))).collect()
}

/// The reason why a command has no translation.
fn gone(name: &str) -> String {
    match successor(name) {
        Some(Successor::Gone(why)) => why.to_owned(),
        Some(Successor::Is(new)) => format!("translate it by hand: {new}"),
        None => "it has no successor".to_owned(),
    }
}
