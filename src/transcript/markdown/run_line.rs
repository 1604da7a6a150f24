//! Finds out what a *run line* means. That is a line of the block below `#! run`, or the single line of
//! `#! run COMMAND`.
//!
//! Such lines usually have no prompt, so the text alone must tell which tool gets the command. They may also be written
//! for a shell, as in `cloudhsm-cli user list`. `check` runs no shell, and so accepts only the simplest of those lines.

use super::appended_command::has_appended_command;
use super::placeholders::with_sample_values;
use super::shell_line::{Invocation, assignment, first_word, is_subcommand, needs_shell, words};

use crate::tools::Tool;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{command, named_tool, shell_command, tool_of};
use crate::transcript::parsed::{Assignment, Source};

/// The environment variables by which `cloudhsm-cli` logs in when a shell runs it for a single command.
const LOGIN_VARIABLES: [&str; 4] =
    ["CLOUDHSM_ROLE", "CLOUDHSM_PIN", "DESTINATION_CLOUDHSM_ROLE", "DESTINATION_CLOUDHSM_PIN"];

/// Variables and their values.
type Assignments<'a> = Vec<(&'a str, String)>;

/// What a line without a prompt means.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RunLine<'a> {
    /// A command for a tool. `typed` has no prompt, and `is_for_shell` tells whether the line had a shell's prompt.
    Command { tool: Tool, typed: &'a str, is_for_shell: bool },
    /// A shell's call of `cloudhsm-cli` for a single command, as in `CLOUDHSM_ROLE=admin cloudhsm-cli user list`.
    /// `typed` is what follows the program's name, and `prefix` has the login variables before that name.
    Single { typed: &'a str, prefix: Assignments<'a> },
    /// A line that only starts a tool, and so selects it.
    Start(Tool),
    /// `export` or `unset` of login variables.
    Export(Assignments<'a>),
    /// Any other `sudo` or `export`, which is left out.
    Shell,
    /// Anything else, which can only answer a prompt.
    Input,
}

/// What the run lines so far mean for the next one.
#[derive(Default)]
pub(super) struct RunState {
    /// How many of the next lines may be a password, because the last command may prompt for one.
    pub(super) passwords_due: usize,
    /// The arguments of `cloudhsm-cli` so far, while a line for a shell is continued.
    pub(super) arguments: String,
    /// The beginning of a line for a shell that ends with a backslash before it has named a tool, such as `sudo \`.
    pub(super) unfinished: String,
    /// The login variables, each with its last value.
    pub(super) exported: Vec<Assignment>,
    /// Whether the last command came from a block below `#! run`, or from `#! run COMMAND`. This is `None` after the
    /// end of a block, and after a command in a block that is read by its prompts.
    pub(super) command_source: Option<Source>,
}

/// Reads a line that is no comment. If several tools accept the line, the `current` tool gets it.
pub(super) fn read(line: &str, current: Option<Tool>) -> Result<RunLine<'_>, FindingKind> {
    let line = line.trim();
    if let Some((prompt, typed)) = command(line) {
        return Ok(RunLine::Command {
            tool: tool_of(prompt),
            typed: typed.trim_start(),
            is_for_shell: false,
        });
    }

    let after_prompt = shell_command(line).map(str::trim_start);
    let text = after_prompt.unwrap_or(line);
    if let Some(invocation) = Invocation::parse(text) {
        return read_invocation(&invocation, text);
    }

    let is_for_shell = after_prompt.is_some();
    let names_login = words(text).into_iter().any(is_login_variable);
    match first_word(text) {
        ("export" | "unset", _) if names_login => return read_export(text).ok_or(FindingKind::NeedsShell),
        ("export" | "sudo", arguments) if !arguments.is_empty() => return Ok(RunLine::Shell),
        _ if names_login && Tool::intended(text).is_none() => return Err(FindingKind::NeedsShell),
        _ if is_for_shell && needs_shell(text) => return Err(FindingKind::NeedsShell),
        _ => {}
    }

    // Another program may run the tool, as in `time cloudhsm-cli key list`. That needs a shell.
    if text.split_whitespace().any(|word| Tool::named(word).is_some()) && Tool::intended(text).is_none() {
        return Err(FindingKind::NeedsShell);
    }

    let sample = with_sample_values(text);
    // After a shell's prompt, a command counts only with its full name: `$ find .` is not short for `findAllKeys`.
    if is_for_shell && named_tool(&sample).is_none() {
        return Err(FindingKind::NeedsShell);
    }
    let tool = current.filter(|tool| tool.accepts(&sample)).or_else(|| Tool::intended(&sample));
    Ok(tool.map_or(RunLine::Input, |tool| RunLine::Command { tool, typed: text, is_for_shell }))
}

/// Reads a line that runs a tool's program. Only login variables may be assigned before the program's name.
fn read_invocation<'a>(invocation: &Invocation<'a>, line: &str) -> Result<RunLine<'a>, FindingKind> {
    let &Invocation { tool, arguments: typed, .. } = invocation;
    let login_assignment =
        |word: &&'a str| assignment(word).filter(|(name, _)| LOGIN_VARIABLES.contains(name));
    let prefix = invocation
        .assignments
        .iter()
        .map(login_assignment)
        .collect::<Option<_>>()
        .ok_or(FindingKind::NeedsShell)?;
    match (tool, invocation.start_options()) {
        (Tool::Cmu, _) if has_appended_command(typed) => Err(FindingKind::NeedsShell),
        (_, Some(options)) if options.is_empty() => Ok(RunLine::Start(tool)),
        _ if needs_shell(line) => Err(FindingKind::NeedsShell),
        (Tool::Cli, Some(_)) => Err(FindingKind::InteractiveOptions),
        (Tool::Cli, None) if is_login(typed) => Err(FindingKind::OneShotLogin),
        (Tool::Cli, None) => Ok(RunLine::Single { typed, prefix }),
        (Tool::Cmu | Tool::Kmu, _) => Err(FindingKind::NeedsShell),
    }
}

/// Reads an `export` or `unset` of login variables. `unset` gives a variable the empty value, which counts as not set.
/// Returns `None` if a value is not known without a shell.
fn read_export(line: &str) -> Option<RunLine<'_>> {
    let (command, arguments) = first_word(line);
    let set = |word| if command == "unset" { Some((word, String::new())) } else { assignment(word) };
    let mut assignments: Assignments<'_> = words(arguments).into_iter().map(set).collect::<Option<_>>()?;
    assignments.retain(|(name, _)| LOGIN_VARIABLES.contains(name));
    (!needs_shell(line)).then_some(RunLine::Export(assignments))
}

/// Returns whether a line has an `export` or an `unset` of a login variable, wherever that stands.
pub(super) fn exports_login(line: &str) -> bool {
    words(line).into_iter().skip_while(|word| !["export", "unset"].contains(word)).any(is_login_variable)
}

/// Accepts `CLOUDHSM_PIN` and `CLOUDHSM_PIN=x`; rejects `PIN=$CLOUDHSM_PIN`.
fn is_login_variable(word: &str) -> bool {
    LOGIN_VARIABLES.contains(&word.split('=').next().unwrap_or(word))
}

/// Returns whether a line for a shell goes on in the next one before it has named a tool.
pub(super) fn is_unfinished(line: &str) -> bool {
    let text = shell_command(line.trim()).unwrap_or(line);
    let (word, _) = first_word(text);
    let is_prefix = ["sudo", "export"].contains(&word) || assignment(word).is_some();
    line.ends_with('\\') && is_prefix && Invocation::parse(text).is_none()
}

/// Returns whether these arguments of `cloudhsm-cli` run `login`, and do not just ask for its help.
pub(super) fn is_login(arguments: &str) -> bool {
    let words = shlex::split(arguments).unwrap_or_default();
    words.iter().find(|word| is_subcommand(word)).is_some_and(|word| word == "login")
        && !words.iter().any(|word| word == "--help" || word == "-h")
}

#[cfg(test)]
mod tests {
    use super::{FindingKind, RunLine, Tool, read};

    #[test]
    fn the_tool_follows_from_the_line_and_the_current_one_is_preferred() {
        let tool = |line, current| match read(line, current) {
            Ok(RunLine::Command { tool, .. }) => Some(tool),
            Ok(RunLine::Single { .. }) => Some(Tool::Cli),
            other => other.map(|_| None).unwrap(),
        };
        assert_eq!(tool("listUsers", None), Some(Tool::Cmu));
        assert_eq!(tool("listUsers", Some(Tool::Kmu)), Some(Tool::Kmu));
        assert_eq!(tool("loginHSM CO admin <admin password>", Some(Tool::Kmu)), Some(Tool::Cmu));
        assert_eq!(tool("$ /opt/cloudhsm/bin/cloudhsm-cli key list", None), Some(Tool::Cli));
        assert_eq!(tool("createUser CU bob a$b|c;d", None), Some(Tool::Cmu));
        assert_eq!(
            tool("cloudhsm-cli key list --filter 'attr.label=a|b' attr.id=<id> # a|b", None),
            Some(Tool::Cli)
        );
        assert_eq!(tool("crypto123", None), None);
    }

    #[test]
    fn only_a_line_for_a_shell_can_need_one() {
        for line in [
            "$ ls",
            "$ find .",
            "cloudhsm-cli key list | jq .",
            "$ cloudhsm-cli user delete --username \"$U\"",
        ] {
            assert_eq!(read(line, None), Err(FindingKind::NeedsShell), "{line}");
        }
        assert_eq!(read("time cloudhsm-cli key list", None), Err(FindingKind::NeedsShell));
        assert_eq!(
            read("cloudhsm-cli --cluster-id a login --username a", None),
            Err(FindingKind::OneShotLogin)
        );
        assert_eq!(read("cloudhsm-cli interactive # Start it.", None), Ok(RunLine::Start(Tool::Cli)));
        assert!(read("cloudhsm-cli login --help", None).is_ok());
    }
}
