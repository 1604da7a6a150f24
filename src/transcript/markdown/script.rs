//! The lines of `#! run`, which have no prompts.

use super::placeholders::with_sample_values;
use crate::cli::{self, Quoting};
use crate::shell::Tool;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{command, named_tool, shell_command, tool_of};

/// What a line without a prompt means.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ScriptLine<'a> {
    /// A command, without the shell's prompt and the program's name.
    Command { tool: Tool, typed: &'a str, is_for_shell: bool },
    /// `cloudhsm-cli interactive`, which selects the tool.
    Interactive,
    /// Anything else, which can only answer a prompt.
    Input,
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
    let (program, arguments) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    let is_program = Tool::named(program) == Some(Tool::Cli);
    let is_for_shell = is_program || after_prompt.is_some();
    if is_for_shell && needs_shell(text) {
        return Err(FindingKind::NeedsShell);
    }
    if is_program {
        let typed = arguments.trim_start();
        let words = shlex::split(typed).unwrap_or_default();
        return match subcommand(&words) {
            Some("interactive") if words.len() == 1 => Ok(ScriptLine::Interactive),
            Some("interactive") => Err(FindingKind::InteractiveOptions),
            _ if is_login(typed) => Err(FindingKind::OneShotLogin),
            _ => Ok(ScriptLine::Command { tool: Tool::Cli, typed, is_for_shell }),
        };
    }
    // The program may follow `sudo` or a variable.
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

/// Returns whether these arguments of `cloudhsm-cli` are a whole `login`.
pub(super) fn is_login(arguments: &str) -> bool {
    let words = shlex::split(arguments).unwrap_or_default();
    subcommand(&words) == Some("login") && !words.iter().any(|word| word == "--help" || word == "-h")
}

/// Returns the first word that names a command. Options may stand before it.
fn subcommand(words: &[String]) -> Option<&str> {
    words
        .iter()
        .map(String::as_str)
        .find(|word| *word == "interactive" || *word == "help" || cli::is_command(word))
}

/// Returns whether a command line has a pipe, a redirection, a list or an expansion.
pub(super) fn needs_shell(line: &str) -> bool {
    let line = with_sample_values(line);
    let mut quoting = Quoting::default();
    let mut previous = ' ';
    for character in line.chars() {
        match (quoting.mark, character) {
            _ if quoting.is_escaped => {}
            (None | Some('"'), '$' | '`') | (None, '|' | '&' | ';' | '<' | '>' | '(' | ')') => return true,
            (None, '#') if previous == ' ' => return false,
            _ => {}
        }
        previous = if quoting.is_escaped { '\\' } else { character };
        quoting = quoting.after(character);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::{FindingKind, ScriptLine, Tool, read};

    #[test]
    fn the_tool_follows_from_the_line_and_the_current_one_is_preferred() {
        let tool = |line, current| match read(line, current) {
            Ok(ScriptLine::Command { tool, .. }) => Some(tool),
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
        assert_eq!(read("sudo cloudhsm-cli key list", None), Err(FindingKind::NeedsShell));
        assert_eq!(
            read("cloudhsm-cli --cluster-id a login --username a", None),
            Err(FindingKind::OneShotLogin)
        );
        assert_eq!(read("cloudhsm-cli interactive # Start it.", None), Ok(ScriptLine::Interactive));
        assert!(read("cloudhsm-cli login --help", None).is_ok());
    }
}
