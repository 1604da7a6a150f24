//! Parses a script for the old tools, `cloudhsm_mgmt_util` and `key_mgmt_util`, into sessions of commands.
//!
//! The script may be a shell script, an expect script, a saved session (a copy of a terminal's text), or a plain file
//! of commands. Each parser accepts only what it fully understands. It *flags* every other line, which the translation
//! then replaces with a TODO.
//!
//! In the parsed text, a variable of the script appears as a *marker*: its name between the two characters of `MARKS`.

mod command_line;
mod expect;
mod saved;
mod shell;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::variable::MARKS;
use crate::runner::{Action, REHEARSE};
use crate::tools::advice::misplaced::program_named;
use crate::tools::cmu::is_answer;
use crate::tools::grammar::PROMPTED;
use crate::tools::{Intent, Tool};
use crate::transcript::line::command;
use crate::ui::{REHEARSAL, REHEARSAL_END};
use protocol::key::KeyClass;
use protocol::user::{UserId, UserType};

/// A parsed script for the old tools.
#[derive(Default)]
pub(super) struct Source {
    /// The text, with every line ending normalized to LF.
    pub(super) text: String,
    pub(super) sessions: Vec<Session>,
    /// The lines that were not understood, by number, with the reason. If a flagged statement has several lines, only
    /// the first has a reason.
    pub(super) flagged: BTreeMap<usize, Option<&'static str>>,
    /// Present if the sessions are embedded in a shell script, which the translation keeps.
    pub(super) shell: Option<Shell>,
    /// The script's directives that prepare its cluster, such as `#! setup createUser CU alice crypto123`.
    pub(super) setup: String,
}

/// Facts about the shell script around the sessions.
#[derive(Default)]
pub(super) struct Shell {
    /// The variables that are assigned once, unconditionally.
    pub(super) constants: BTreeMap<String, String>,
    /// Whether some session may run several times, or not at all.
    pub(super) has_branches: bool,
    /// Whether the script contains the shell's command `exit`.
    pub(super) has_exit: bool,
    /// The options such as `errexit` that the script turns on with `set`, and does not turn off further down.
    pub(super) stopping_options: BTreeSet<&'static str>,
    /// Whether the script has a `trap … ERR`.
    pub(super) traps_errors: bool,
    /// The byte ranges of comments that may contain a password.
    pub(super) redacted_comments: Vec<Range<usize>>,
}

/// One run of a tool.
pub(super) struct Session {
    pub(super) tool: Tool,
    /// The configuration file, or `None` for the default.
    pub(super) config: Option<String>,
    /// Whether the tool was started with `--yes`.
    pub(super) is_confirmed: bool,
    /// Whether anything may depend on the tool's exit status. This is false for saved sessions and expect scripts.
    pub(super) returns_status: bool,
    /// The commands, including comments and blank lines.
    pub(super) commands: Vec<Command>,
    /// The session's location in a shell script.
    pub(super) call: Option<ToolCall>,
}

/// The parts of a shell script that a translation replaces.
pub(super) struct ToolCall {
    /// The byte range of the program and its arguments, starting at the `echo` if one feeds it.
    pub(super) words: Range<usize>,
    pub(super) has_sudo: bool,
    /// The here-document with the commands, unless they come from `echo`, `printf` or `singlecmd`.
    pub(super) document: Option<HereDocument>,
}

/// The location of a here-document in a shell script. The ranges are in bytes.
pub(super) struct HereDocument {
    /// The word after `<<`, with its quotes.
    pub(super) start: Range<usize>,
    /// The word after `<<`, without its quotes.
    pub(super) delimiter: String,
    pub(super) body: Range<usize>,
}

/// A command line, and the lines that answer its prompts.
#[derive(Default)]
pub(super) struct Command {
    /// The line number in the script, from 1.
    pub(super) number: usize,
    pub(super) line: String,
    /// The answers to prompts for a password or a value.
    pub(super) inputs: Vec<String>,
    /// The answers to confirmation prompts, such as `y`.
    pub(super) answers: Vec<String>,
    pub(super) observed: Observed,
}

/// The observed effects of a command, from a saved session or a run on a development cluster.
#[derive(Default)]
pub(super) struct Observed {
    pub(super) has_failed: bool,
    /// The handles of the keys that the command created.
    pub(super) handles: Vec<u32>,
    /// The users that the command's saved output shows.
    pub(super) listed_users: Vec<ListedUser>,
    /// The users that the command's server had in a trial run.
    pub(super) users_in_trial: BTreeMap<UserId, (UserType, String)>,
    /// The label and the class of each key that this server had then, if the label is a word of the command.
    pub(super) keys_in_trial: Vec<(String, KeyClass)>,
}

/// A row of a saved `listUsers`, or a user that a command log names.
pub(super) struct ListedUser {
    /// The server in the heading above the row. `key_mgmt_util` and command logs have no such heading.
    pub(super) server: Option<usize>,
    pub(super) id: UserId,
    pub(super) user: (UserType, String),
}

/// Whether other scripts run after a script.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    Followed,
    Last,
}

/// The shells that the first line of a shell script may name.
pub(super) const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];

/// The limit on the lines that a script sends to the old tools, and on the commands of a shell script. The translation
/// compares each command with all earlier ones, so a longer script would take too long.
const MAX_COMMANDS: usize = 10_000;

const TOO_LONG: &str = "the script has more than 10,000 commands: split it";

/// The maximum length of a variable's value, in bytes. Repeated assignments could otherwise grow it exponentially.
const MAX_VALUE: usize = 64 * 1024;

/// The reason for flagging a line that may, for example, edit a tool's configuration file or change `PATH`.
const RECONFIGURED: &str = "this line may change which cluster or program a call reaches";

/// The old tools' default configuration paths, which stand for the default cluster.
const DEFAULT_CONFIGS: [&str; 3] = [
    "/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg",
    "/opt/cloudhsm/etc/cloudhsm_client.cfg",
    // The marker of the variable `$CLOUDHSM_CONSOLE_CONFIG`.
    "\u{e000}CLOUDHSM_CONSOLE_CONFIG\u{e001}",
];

/// The advice for a program whose logic the parsers cannot follow.
pub(super) const USE_COMMAND_LOG: &str =
    "run this program with CLOUDHSM_COMMAND_LOG=FILE on a development cluster, and translate FILE";

impl Source {
    /// Detects the kind of script, and parses it.
    pub(super) fn read(text: &str, position: Position) -> Self {
        let text: String = files::lines(text).flat_map(|line| [line, "\n"]).collect();
        let mut source = Self::default();

        // A directive begins with `#!`, too. The first line names an interpreter only if an absolute path follows.
        let interpreter = text
            .lines()
            .next()
            .and_then(|line| line.strip_prefix("#!"))
            .filter(|path| path.trim().starts_with('/'));
        let has_interpreter = |names: &[&str]| {
            interpreter.is_some_and(|line| line.split([' ', '/']).any(|word| names.contains(&word)))
        };
        let has_code_line = |is_wanted: fn(&str) -> bool| {
            text.lines().map(str::trim_start).any(|line| !line.starts_with('#') && is_wanted(line))
        };

        // A script that has the characters of `MARKS` itself would seem to contain markers.
        if let Some((number, _)) = numbered(&text).find(|(_, line)| line.contains([MARKS[0], MARKS[1], '\0']))
        {
            source.flag(number, "a control or private-use character");
        } else if has_interpreter(&SHELLS) {
            shell::read(&text, position, &mut source);
        } else if has_interpreter(&["expect"]) || has_code_line(|line| line.starts_with("spawn ")) {
            expect::read(&text, &mut source);
            source.flag_rehearsal(&text);
        } else if interpreter.is_some() {
            source.flag(1, USE_COMMAND_LOG);
        } else if has_code_line(|line| command(line).is_some()) {
            // Some line begins with a prompt, such as `aws-cloudhsm>`.
            saved::read(&text, &mut source);
            source.flag_rehearsal(&text);
        } else if has_code_line(|line| shell::suggests_shell(line) && Tool::of(line).command(line).is_none())
        {
            // Some line is no command of an old tool, and has a tool's name or a here-document.
            shell::read(&text, position, &mut source);
        } else {
            source.read_command_file(&text);
        }

        if source.sessions.iter().map(|session| session.commands.len()).sum::<usize>() > MAX_COMMANDS {
            source = Self::default();
            source.flag(1, TOO_LONG);
        }

        let has_commands =
            source.sessions.iter().flat_map(|session| &session.commands).any(|item| !item.is_comment());
        if !has_commands && source.flagged.is_empty() {
            source.flag(1, "no command for cloudhsm_mgmt_util or key_mgmt_util was found");
        }
        if source.sessions.is_empty() {
            // The text may be a program in any language, with passwords anywhere, so none of it may be copied into the
            // new script. Without `shell`, the output has only the TODOs.
            source.shell = None;
        }
        Self { text, ..source }
    }

    /// Parses a plain file of commands. A directive such as `#! tool key_mgmt_util` starts a new session.
    fn read_command_file(&mut self, text: &str) {
        // No directive names the tool of the first session, so it is guessed from the commands.
        let first_session = text.split("#! tool ").next().unwrap_or_default();
        self.sessions.push(Session::new(Tool::of(first_session), None));
        for (number, line) in numbered(text) {
            let is_directive = self.read_directive(number, line);
            if !is_directive && let Some(session) = self.sessions.last_mut() {
                session.type_line(number, line);
            }
        }
    }

    /// Returns whether the line is a directive, which begins with `#!`. Records a directive that starts a session, or
    /// that prepares the cluster before the first command. Flags any other directive.
    fn read_directive(&mut self, number: usize, line: &str) -> bool {
        let has_begun =
            || self.sessions.iter().flat_map(|session| &session.commands).any(|item| !item.is_comment());
        match Action::in_line(line) {
            None => return false,
            Some(Action::Tool(tool @ (Tool::Cmu | Tool::Kmu), None)) => {
                // The next tool stays on the same cluster.
                let config = self.sessions.last().and_then(|session| session.config.clone());
                self.sessions.push(Session::new(tool, config.as_deref()));
            }
            Some(Action::Setup(_) | Action::Clone(_) | Action::Next(_)) if !has_begun() => {
                self.setup.extend([line, "\n"]);
            }
            Some(_) => self.flag(number, "this directive has no translation"),
        }
        true
    }

    /// Flags the first line that names `--rehearse`, or has a rehearsal's notice or report. The translation would do for
    /// real what the old tool did to a copy.
    fn flag_rehearsal(&mut self, text: &str) {
        let [option, alias] = REHEARSE;
        let mut names_program = false;
        let mut is_sign = |line: &str| {
            // Many other programs have the alias, so it counts only in a command that names one of ours.
            let is_ours = names_program
                || line.split([' ', '\t', '`', '"', '\'']).any(|word| program_named(word).is_some());
            names_program = is_ours && line.ends_with('\\');
            // `#! options --rehearse` is translated. Inside a page's comment, it would be lost.
            let is_translated = line.contains("#! options") && !line.starts_with("<!--");
            let has_option =
                line.contains(option) || (line.contains(alias) && (is_ours || line.contains("#!")));
            let is_notice = line.trim_prefix('[').starts_with(REHEARSAL) || line.starts_with(REHEARSAL_END);
            is_notice || (has_option && !is_translated)
        };
        if let Some((number, _)) = numbered(text).find(|(_, line)| is_sign(line.trim())) {
            self.flag(number, "this was a rehearsal, but the translation would act for real");
        }
    }

    /// Flags a line. If the line already has a reason, that reason stays.
    fn flag(&mut self, number: usize, reason: &'static str) {
        self.flagged.entry(number).or_default().get_or_insert(reason);
    }
}

impl Session {
    fn new(tool: Tool, config: Option<&str>) -> Self {
        let config = config.filter(|config| !DEFAULT_CONFIGS.contains(config)).map(str::to_owned);
        Self { tool, config, is_confirmed: false, returns_status: true, commands: Vec::new(), call: None }
    }

    /// Returns whether the last command ends the tool.
    fn has_ended(&self) -> bool {
        self.commands.last().and_then(|command| self.tool.intent(&command.line)) == Some(Intent::Quit)
    }

    /// Consumes the next line of input as the tool would: as the answer to a prompt of the last command, or else as a
    /// new command.
    fn type_line(&mut self, number: usize, line: &str) {
        // `Source::read` will reject the script as too long.
        if self.commands.len() > MAX_COMMANDS {
            return;
        }
        let tool = self.tool;
        match self.commands.iter_mut().rfind(|command| !command.is_comment()) {
            // An empty line is not an input, because the tool would repeat its password prompt.
            Some(last) if last.inputs.len() < last.input_count(tool) => {
                last.inputs.extend((!line.is_empty()).then(|| line.to_owned()));
            }
            Some(last) if tool == Tool::Cmu && is_answer(line) => {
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
    /// Returns whether the line is a comment or is empty.
    pub(super) fn is_comment(&self) -> bool {
        self.line.is_empty() || self.line.starts_with('#')
    }

    /// Returns the number of passwords or values that the command prompts for.
    pub(super) fn input_count(&self, tool: Tool) -> usize {
        let is_prompted = self.line.split_ascii_whitespace().any(|word| word == PROMPTED);
        match tool.command(&self.line) {
            // `key_mgmt_util` prompts for the attribute's value.
            Some("setAttribute") if tool == Tool::Kmu => 1,
            _ if is_prompted && tool.intent(&self.line) == Some(Intent::LogIn) => 1,
            // A new password is typed twice.
            _ if is_prompted => 2,
            _ => 0,
        }
    }
}

/// Returns whether a comment may be a commented-out command with a password.
pub(super) fn may_hold_password(comment: &str) -> bool {
    let comment = comment.to_ascii_lowercase();
    ["loginhsm", "createuser", "changepswd", "genpbekey"].iter().any(|name| comment.contains(name))
}

fn numbered(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines())
}
