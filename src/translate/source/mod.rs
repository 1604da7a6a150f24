//! Reads an old script into sessions of commands. Each reader accepts only what it fully understands, and marks the rest.

mod expect;
mod saved;
mod shell;

use std::collections::BTreeMap;
use std::ops::Range;

use super::variable::MARKS;
use crate::cmu::is_answer;
use crate::command::PROMPTED;
use crate::shell::Tool;
use crate::testbed::Directive;
use crate::transcript::line::command;
use protocol::user::{UserId, UserType};

/// An old script.
#[derive(Default)]
pub(super) struct Source {
    /// With `\n` after each line.
    pub(super) text: String,
    pub(super) sessions: Vec<Session>,
    /// The lines that were not understood, by number. Those that continue a marked statement have no reason.
    pub(super) marked: BTreeMap<usize, Option<&'static str>>,
    /// Present if the text around the sessions is a shell script that stays.
    pub(super) shell: Option<Shell>,
    /// The directives that prepare its cluster.
    pub(super) setup: String,
}

/// The facts about a shell script.
#[derive(Default)]
pub(super) struct Shell {
    /// The variables that are assigned once, unconditionally.
    pub(super) constants: BTreeMap<String, String>,
    /// Whether some session may run several times, or not at all.
    pub(super) has_branches: bool,
    /// Comments that may hold a password.
    pub(super) withheld: Vec<Range<usize>>,
}

/// One run of a tool.
pub(super) struct Session {
    pub(super) tool: Tool,
    /// `None` for the default one.
    pub(super) config: Option<String>,
    /// Whether the tool was started with `--yes`.
    pub(super) is_confirmed: bool,
    /// Whether the tool's exit status reaches a script or its caller. That of a saved or spawned session does not.
    pub(super) returns_status: bool,
    /// Comments and blank lines are among them.
    pub(super) commands: Vec<Command>,
    /// Its place in a shell script.
    pub(super) call: Option<Call>,
}

/// The bytes of a shell script that a translation replaces.
pub(super) struct Call {
    /// The program and its arguments, from the `echo` on if that feeds it.
    pub(super) words: Range<usize>,
    pub(super) has_sudo: bool,
    pub(super) document: Option<HereDocument>,
}

pub(super) struct HereDocument {
    /// The word after `<<`, with its quotes.
    pub(super) start: Range<usize>,
    pub(super) delimiter: String,
    pub(super) body: Range<usize>,
}

/// A line at the prompt, and the lines that answer it.
#[derive(Default)]
pub(super) struct Command {
    pub(super) number: usize,
    pub(super) line: String,
    /// The answers to prompts for a password or a value.
    pub(super) inputs: Vec<String>,
    /// The answers such as `y`.
    pub(super) answers: Vec<String>,
    pub(super) seen: Seen,
}

/// What a command was seen to do, in a saved session or on a development cluster.
#[derive(Default)]
pub(super) struct Seen {
    pub(super) has_failed: bool,
    /// The handles of the keys that it created.
    pub(super) handles: Vec<u32>,
    pub(super) users: BTreeMap<UserId, (UserType, String)>,
}

/// Whether other scripts run after a script.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    Followed,
    Last,
}

/// The most lines that a script may send to the old tools, and the most commands that a shell script may have. Each is
/// compared with those before it.
const MAX_COMMANDS: usize = 10_000;

const TOO_LONG: &str = "the script has more than 10,000 commands: split it";

/// The longest value of a variable, in bytes. Assignments can double it again and again.
const MAX_VALUE: usize = 64 * 1024;

const RECONFIGURED: &str = "this line may change which cluster or program a call reaches";

/// The places where the old tools look without an argument, and that stand for the default cluster.
const DEFAULT_CONFIGS: [&str; 3] = [
    "/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg",
    "/opt/cloudhsm/etc/cloudhsm_client.cfg",
    "\u{e000}CLOUDHSM_CONSOLE_CONFIG\u{e001}",
];

pub(super) const LOGIC: &str =
    "run this program with CLOUDHSM_COMMAND_LOG=FILE on a development cluster, and translate FILE";

impl Source {
    pub(super) fn read(text: &str, position: Position) -> Self {
        let text: String =
            text.replace("\r\n", "\n").replace('\r', "\n").lines().flat_map(|line| [line, "\n"]).collect();
        let mut source = Self::default();
        let interpreter = text
            .lines()
            .next()
            .and_then(|line| line.strip_prefix("#!"))
            .filter(|path| path.trim().starts_with('/'));
        let runs = |names: &[&str]| {
            interpreter.is_some_and(|line| line.split([' ', '/']).any(|word| names.contains(&word)))
        };
        let has = |is: fn(&str) -> bool| {
            text.lines().map(str::trim_start).any(|line| !line.starts_with('#') && is(line))
        };
        if let Some((number, _)) = numbered(&text).find(|(_, line)| line.contains([MARKS[0], MARKS[1], '\0']))
        {
            source.mark(number, "a control or private-use character");
        } else if runs(&["sh", "bash", "dash", "ksh", "zsh"]) {
            shell::read(&text, position, &mut source);
        } else if runs(&["expect"]) || has(|line| line.starts_with("spawn ")) {
            expect::read(&text, &mut source);
        } else if interpreter.is_some() {
            source.mark(1, LOGIC);
        } else if has(|line| command(line).is_some()) {
            saved::read(&text, &mut source);
        } else if has(|line| shell::is_sign(line) && Tool::of(line).command(line).is_none()) {
            shell::read(&text, position, &mut source);
        } else {
            source.read_command_file(&text);
        }
        if source.sessions.iter().map(|session| session.commands.len()).sum::<usize>() > MAX_COMMANDS {
            source = Self::default();
            source.mark(1, TOO_LONG);
        }
        let has_commands =
            source.sessions.iter().flat_map(|session| &session.commands).any(|it| !it.is_remark());
        if !has_commands && source.marked.is_empty() {
            source.mark(1, "no command for cloudhsm_mgmt_util or key_mgmt_util was found");
        }
        if source.sessions.is_empty() {
            // It may be a program in any language, with passwords anywhere.
            source.shell = None;
        }
        Self { text, ..source }
    }

    fn read_command_file(&mut self, text: &str) {
        let first = text.split("#! tool ").next().unwrap_or_default();
        self.sessions.push(Session::new(Tool::of(first), None));
        for (number, line) in numbered(text) {
            if let (false, Some(session)) = (self.takes_directive(number, line), self.sessions.last_mut()) {
                session.type_line(number, line);
            }
        }
    }

    /// Whether the line is a directive; those that begin a session or prepare the cluster are noted.
    fn takes_directive(&mut self, number: usize, line: &str) -> bool {
        let has_begun =
            || self.sessions.iter().flat_map(|session| &session.commands).any(|it| !it.is_remark());
        match Directive::in_line(line) {
            None => return false,
            Some(Directive::Tool(tool @ (Tool::Console | Tool::Keys), None)) => {
                self.sessions.push(Session::new(tool, None));
            }
            Some(Directive::Setup(_) | Directive::Clone(_)) if !has_begun() => {
                self.setup.extend([line, "\n"]);
            }
            Some(_) => self.mark(number, "this directive has no translation"),
        }
        true
    }

    fn mark(&mut self, number: usize, reason: &'static str) {
        self.marked.entry(number).or_default().get_or_insert(reason);
    }
}

impl Session {
    fn new(tool: Tool, config: Option<&str>) -> Self {
        let config = config.filter(|config| !DEFAULT_CONFIGS.contains(config)).map(str::to_owned);
        Self { tool, config, is_confirmed: false, returns_status: true, commands: Vec::new(), call: None }
    }

    fn has_ended(&self) -> bool {
        let last = self.commands.last().and_then(|command| self.tool.command(&command.line));
        last == Some(if self.tool == Tool::Keys { "exit" } else { "quit" })
    }

    /// Takes the next line of input, as the tool would.
    fn type_line(&mut self, number: usize, line: &str) {
        if self.commands.len() > MAX_COMMANDS {
            return;
        }
        let tool = self.tool;
        match self.commands.iter_mut().rfind(|command| !command.is_remark()) {
            // The prompt for a password comes again after an empty line.
            Some(last) if last.inputs.len() < last.prompts(tool) => {
                last.inputs.extend((!line.is_empty()).then(|| line.to_owned()));
            }
            Some(last) if tool == Tool::Console && is_answer(line) => {
                last.answers.push(line.trim().to_owned());
            }
            _ => self.commands.push(Command {
                number,
                line: line.trim_ascii().to_owned(),
                ..Command::default()
            }),
        }
    }
}

impl Command {
    pub(super) fn is_remark(&self) -> bool {
        self.line.is_empty() || self.line.starts_with('#')
    }

    /// How many lines it reads after a prompt for a password or a value.
    pub(super) fn prompts(&self, tool: Tool) -> usize {
        let is_prompted = self.line.split_ascii_whitespace().any(|word| word == PROMPTED);
        match tool.command(&self.line) {
            Some("setAttribute") if tool == Tool::Keys => 1,
            Some("loginHSM") if is_prompted => 1,
            // A new password is typed twice.
            _ if is_prompted => 2,
            _ => 0,
        }
    }
}

/// Whether a comment may be a command with a password.
pub(super) fn may_hold_password(comment: &str) -> bool {
    let comment = comment.to_ascii_lowercase();
    ["loginhsm", "createuser", "changepswd", "genpbekey"].iter().any(|name| comment.contains(name))
}

fn numbered(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines())
}
