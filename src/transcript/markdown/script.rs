//! The lines of `#! run`, which have no prompts.

use super::placeholders::with_sample_values;
use super::shell_line::{Invocation, assignment, first_word, is_subcommand, needs_shell, words};

use crate::shell::Tool;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{command, named_tool, shell_command, tool_of};
use crate::transcript::step::{Assignment, Source};

/// The variables by which a single command of `cloudhsm-cli` logs in.
const LOGIN_VARIABLES: [&str; 4] =
    ["CLOUDHSM_ROLE", "CLOUDHSM_PIN", "DESTINATION_CLOUDHSM_ROLE", "DESTINATION_CLOUDHSM_PIN"];

/// Variables and their values.
type Assignments<'a> = Vec<(&'a str, String)>;

/// What a line without a prompt means.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ScriptLine<'a> {
    /// A command, without the shell's prompt and the program's name.
    Command { tool: Tool, typed: &'a str, is_for_shell: bool },
    /// A command after the name of `cloudhsm-cli`, with the login variables before that name.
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

/// What the lines of scripts so far mean for the next one.
#[derive(Default)]
pub(super) struct ScriptState {
    /// The number of next lines that may be a password.
    pub(super) passwords_due: usize,
    /// The arguments of `cloudhsm-cli` so far, while a line for a shell is continued.
    pub(super) arguments: String,
    /// A line for a shell so far, while it is continued before the name of a tool.
    pub(super) unfinished: String,
    /// The login variables, each with its last value.
    pub(super) exported: Vec<Assignment>,
    /// The source of the last command, if it is in the current block or hidden.
    pub(super) command: Option<Source>,
}

/// Reads a line that is no comment. If several tools accept it, the current one gets it.
pub(super) fn read(line: &str, current: Option<Tool>) -> Result<ScriptLine<'_>, FindingKind> {
    let line = line.trim();
    if let Some((prompt, typed)) = command(line) {
        return Ok(ScriptLine::Command {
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
    let names_login =
        words(text).iter().any(|word| LOGIN_VARIABLES.contains(&word.split('=').next().unwrap_or(word)));
    match first_word(text) {
        ("export" | "unset", _) if names_login => return read_export(text).ok_or(FindingKind::NeedsShell),
        ("export" | "sudo", arguments) if !arguments.is_empty() => return Ok(ScriptLine::Shell),
        _ if names_login && Tool::intended(text).is_none() => return Err(FindingKind::NeedsShell),
        _ if is_for_shell && needs_shell(text) => return Err(FindingKind::NeedsShell),
        _ => {}
    }

    // The program may follow another one.
    if text.split_whitespace().any(|word| Tool::named(word).is_some()) && Tool::intended(text).is_none() {
        return Err(FindingKind::NeedsShell);
    }

    let sample = with_sample_values(text);
    // `$ find .` is not short for `findAllKeys`.
    if is_for_shell && named_tool(&sample).is_none() {
        return Err(FindingKind::NeedsShell);
    }
    let tool = current.filter(|tool| tool.accepts(&sample)).or_else(|| Tool::intended(&sample));
    Ok(tool.map_or(ScriptLine::Input, |tool| ScriptLine::Command { tool, typed: text, is_for_shell }))
}

fn read_invocation<'a>(invocation: &Invocation<'a>, line: &str) -> Result<ScriptLine<'a>, FindingKind> {
    let &Invocation { tool, arguments: typed, .. } = invocation;
    let login = |word: &&'a str| assignment(word).filter(|(name, _)| LOGIN_VARIABLES.contains(name));
    let prefix =
        invocation.assignments.iter().map(login).collect::<Option<_>>().ok_or(FindingKind::NeedsShell)?;
    match (tool, invocation.start_options()) {
        (_, Some(options)) if options.is_empty() => Ok(ScriptLine::Start(tool)),
        _ if needs_shell(line) => Err(FindingKind::NeedsShell),
        (Tool::Cli, Some(_)) => Err(FindingKind::InteractiveOptions),
        (Tool::Cli, None) if is_login(typed) => Err(FindingKind::OneShotLogin),
        (Tool::Cli, None) => Ok(ScriptLine::Single { typed, prefix }),
        (Tool::Console | Tool::Keys, _) => Err(FindingKind::NeedsShell),
    }
}

/// Returns `None` if a value is not known without a shell. An empty value stands for a variable that is not set.
fn read_export(line: &str) -> Option<ScriptLine<'_>> {
    let (command, arguments) = first_word(line);
    let set = |word| if command == "unset" { Some((word, String::new())) } else { assignment(word) };
    let mut assignments: Assignments<'_> = words(arguments).into_iter().map(set).collect::<Option<_>>()?;
    assignments.retain(|(name, _)| LOGIN_VARIABLES.contains(name));
    (!needs_shell(line)).then_some(ScriptLine::Export(assignments))
}

/// Returns whether a line for a shell goes on in the next one before it has named a tool.
pub(super) fn is_unfinished(line: &str) -> bool {
    let text = shell_command(line.trim()).unwrap_or(line);
    let (word, _) = first_word(text);
    let is_prefix = ["sudo", "export"].contains(&word) || assignment(word).is_some();
    line.ends_with('\\') && is_prefix && Invocation::parse(text).is_none()
}

/// Returns whether these arguments of `cloudhsm-cli` are a whole `login`.
pub(super) fn is_login(arguments: &str) -> bool {
    let words = shlex::split(arguments).unwrap_or_default();
    words.iter().find(|word| is_subcommand(word)).is_some_and(|word| word == "login")
        && !words.iter().any(|word| word == "--help" || word == "-h")
}

#[cfg(test)]
mod tests {
    use super::{FindingKind, ScriptLine, Tool, read};

    #[test]
    fn the_tool_follows_from_the_line_and_the_current_one_is_preferred() {
        let tool = |line, current| match read(line, current) {
            Ok(ScriptLine::Command { tool, .. }) => Some(tool),
            Ok(ScriptLine::Single { .. }) => Some(Tool::Cli),
            other => other.map(|_| None).unwrap(),
        };
        assert_eq!(tool("listUsers", None), Some(Tool::Console));
        assert_eq!(tool("listUsers", Some(Tool::Keys)), Some(Tool::Keys));
        assert_eq!(tool("loginHSM CO admin <admin password>", Some(Tool::Keys)), Some(Tool::Console));
        assert_eq!(tool("$ /opt/cloudhsm/bin/cloudhsm-cli key list", None), Some(Tool::Cli));
        assert_eq!(tool("createUser CU bob a$b|c;d", None), Some(Tool::Console));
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
        assert_eq!(read("cloudhsm-cli interactive # Start it.", None), Ok(ScriptLine::Start(Tool::Cli)));
        assert!(read("cloudhsm-cli login --help", None).is_ok());
    }
}
