//! Parses saved sessions, which are copies of a terminal's text, and the command logs that the old tools write in the
//! same form. The text after each prompt is a command, and the output below it shows what the command did.

use super::command_line::session_started_by;
use super::{Command, ListedUser, RECONFIGURED, Session, Source, numbered};
use crate::tools::Tool;
use crate::tools::command_log::{OVERLAP, PARTIAL, handles};
use crate::transcript::line::{answer, command, is_password_prompt, tool_of};
use protocol::user::{UserId, UserType, is_name};

/// Reads the output of one command, and remembers what it has shown so far.
#[derive(Default)]
struct OutputReader {
    shows_success: bool,
    shows_failure: bool,
    /// The server whose users are being listed.
    server: Option<usize>,
}

/// Adds the sessions in `text` to `source`, and flags the lines that prevent a translation.
pub(super) fn read(text: &str, source: &mut Source) {
    // A shell line such as `$ cloudhsm_mgmt_util a.cfg` starts a session, which waits here until the tool's first
    // prompt appears.
    let mut started = None;
    let mut output = OutputReader::default();
    let lines: Vec<&str> = text.lines().collect();

    for (number, line) in numbered(text) {
        if source.read_directive(number, line) {
            continue;
        }
        // `number` counts from 1, so it is the index of the next line.
        let later_lines = lines.get(number..).unwrap_or_default();
        if let Some((prompt, typed)) = command(line.trim_start()) {
            output = OutputReader::default();
            type_command(source, started.take(), tool_of(prompt), (number, typed.trim_ascii()));
        } else if line.contains('\x1b') || (!line.starts_with('#') && line.contains("aws-cloudhsm>")) {
            source.flag(
                number,
                "a command may be hidden in this line, after other text or terminal control codes",
            );
        } else if line == OVERLAP {
            source.flag(number, "two sessions overlap here: put the commands of each together");
        } else if line.contains("singlecmd") {
            source.flag(number, "a saved singlecmd: translate the command line itself, as a shell script");
        } else if is_reconfiguration(line) {
            source.flag(number, RECONFIGURED);
        } else if let Some(session) = session_started_by(line, later_lines) {
            started = Some(session);
        } else if let Some(session) = source.sessions.last_mut().filter(|_| started.is_none()) {
            // Any other line is output of the last command.
            let tool = session.tool;
            let Some(last) = session.commands.last_mut() else { continue };
            let number = last.number;
            output.read(tool, last, line);
            if line == PARTIAL || (output.shows_success && output.shows_failure) {
                source.flag(number, "this command succeeded only in part");
            }
        }
    }

    for session in &mut source.sessions {
        session.returns_status = false;
        session.commands.retain(|command| !source.flagged.contains_key(&command.number));
    }
}

/// Records the command that was `typed` at a prompt of `tool`, on line `number`. The command begins a new session if a
/// shell line has just `started` one, or if the last session has ended or belongs to another tool.
fn type_command(source: &mut Source, started: Option<Session>, tool: Tool, (number, typed): (usize, &str)) {
    if tool == Tool::Cli {
        return source.flag(number, "a command of cloudhsm-cli, which needs no translation");
    }
    let has_ended = |session: &Session| session.tool != tool || session.has_ended();
    if started.is_some() || source.sessions.last().is_none_or(has_ended) {
        source
            .sessions
            .push(started.filter(|session| session.tool == tool).unwrap_or_else(|| Session::new(tool, None)));
    }
    // Ctrl-D and Ctrl-C run no command.
    let line = if typed == "^D" || typed.ends_with("^C") { "" } else { typed };
    let mut command = Command { number, line: line.to_owned(), ..Command::default() };
    // A terminal does not echo passwords, so a star stands for each input. If the text does show an input,
    // `OutputReader::read` fills it in.
    command.inputs = vec!["*".to_owned(); command.input_count(tool)];
    if let Some(session) = source.sessions.last_mut() {
        session.commands.push(command);
    }
}

/// Returns whether a shell line runs one of AWS's programs that rewrite a configuration file, as `configure -a` and
/// `configure-cli` do.
fn is_reconfiguration(line: &str) -> bool {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let is_call = |[program, option]: &[&str; 2]| {
        let name = program.rsplit('/').next().unwrap_or_default();
        name.starts_with("configure-") || (name == "configure" && option.starts_with('-'))
    };
    words.array_windows().any(is_call)
}

impl OutputReader {
    /// Reads one line of the output of `command`. Records the answers, users and handles that the line shows, and
    /// whether it reports success or failure.
    fn read(&mut self, tool: Tool, command: &mut Command, line: &str) {
        if let Some((prompt, typed)) = answer(line).or_else(|| answer(line.trim_start())) {
            let typed = typed.trim_prefix(' ');
            if !is_password_prompt(prompt) && tool == Tool::Cmu {
                command.answers.push(typed.trim().to_owned());
            } else if !typed.is_empty() {
                command.inputs.fill(typed.to_owned());
            }
            return;
        }
        if let Some(server) = server_in_heading(line) {
            self.server = Some(server);
        } else if let Some((id, user)) = user(line) {
            command.observed.listed_users.push(ListedUser { server: self.server, id, user });
        }
        if line.starts_with('#') {
            return;
        }
        let name = tool.command(&command.line).unwrap_or_default();
        let new_handles = handles(line);
        self.shows_success |=
            !new_handles.is_empty() || line.trim_start().starts_with(&format!("{name} success"));
        self.shows_failure |= line.contains("HSM Error:")
            || line.trim_start().starts_with("Error")
            || line.trim_start().starts_with(&format!("{name} failed"));
        command.observed.handles.extend(new_handles);
        command.observed.has_failed = self.shows_failure;
    }
}

/// Returns the number in a heading such as `Users on server 1(10.0.2.9):`.
fn server_in_heading(line: &str) -> Option<usize> {
    let rest = line.trim_start().strip_prefix("Users on server ")?;
    rest.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}

/// Parses a row of `listUsers`, or a log line such as `# user 4 is CU bob`.
fn user(line: &str) -> Option<(UserId, (UserType, String))> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    // The patterns are the log line, the console's row, and the row of `key_mgmt_util`, which begins with an index.
    let (["#", "user", id, "is", user_type, name]
    | [id, user_type, name, _, _, _]
    | [_, id, user_type, name, _, _, _]) = words.as_slice()
    else {
        return None;
    };
    let user_type = UserType::parse(user_type);
    let id = UserId(id.parse().ok().filter(|_| user_type != UserType::Unknown && is_name(name))?);
    Some((id, (user_type, (*name).to_owned())))
}
