//! `#! shell`, by which an author declares the first words of a page's shell commands. After `#! shell ssh cd`, `check`
//! leaves out the lines of code that begin with `ssh` or `cd`, and does not take them for mistyped commands. Below a
//! tool's prompt in a session, though, such a line may be output, so there it still needs a shell's prompt.

use super::Page;
use super::lost_step::is_command_in_any_form;
use super::placeholders::with_sample_values;
use super::shell_line::{
    SCRIPT_OPTIONS, before_operator, first_word, is_one_assignment, pipes_into_tool, sets_variable,
    tool_of_program, without_sudo,
};
use super::stray::Place;
use crate::tools::{Tool, cli};
use crate::transcript::finding::FindingKind;
use crate::transcript::line::shell_command;

impl Page {
    /// Declares the words of the `#! shell` in the line with this number. A word that names a tool or one of its
    /// commands is an error.
    pub(super) fn add_shell_words(&mut self, number: usize, words: &str) {
        let is_reserved = |word: &str| {
            let is_of = |tool: Tool| tool.command(word).is_some_and(|name| name.eq_ignore_ascii_case(word));
            tool_of_program(word).is_some() || cli::is_command(word) || is_of(Tool::Cmu) || is_of(Tool::Kmu)
        };
        if words.is_empty() {
            self.errors.push(FindingKind::Malformed("shell WORD…").at(number));
        }
        for word in words.split_whitespace() {
            if is_reserved(word) {
                self.errors.push(FindingKind::ReservedWord(word.to_owned()).at(number));
            }
            self.shell_words.entry(word.to_owned()).or_insert(number);
        }
    }

    /// Returns whether a `#! shell` above the line with this number declares the line to be a shell command. `text` is
    /// the line, joined with the lines that continue it. A line that [concerns the tools](concerns_tools) is never
    /// declared.
    pub(super) fn is_declared_shell_command(&self, number: usize, text: &str) -> bool {
        let line = shell_command(text.trim_start()).unwrap_or(text);
        let is_declared = |word: &str| self.shell_words.get(word).is_some_and(|at| *at < number);
        let begins_declared = |line: &str| {
            let (word, _) = first_word(line);
            [word, before_operator(word)].into_iter().any(|word| is_declared(word) && !word.ends_with('='))
        };

        // A declared word such as `PW=` covers a line that only assigns to that variable.
        let target = line.trim_start().split_inclusive('=').next().unwrap_or_default();
        let is_assignment = is_declared(target)
            && !target.contains("CLOUDHSM_")
            && !names_tool(line)
            && is_one_assignment(line);

        // Declared empty assignments may precede a command, as in `IFS= read` and `AWS_PAGER= aws`.
        let mut command = None;
        while let (word, rest) = first_word(command.unwrap_or(line))
            && word.ends_with('=')
            && is_declared(word)
            && !word.contains("CLOUDHSM_")
        {
            command = Some(rest);
        }
        let is_prefixed =
            command.is_some_and(|command| first_word(command).0 == "read" || begins_declared(command));

        (begins_declared(line) || begins_declared(without_sudo(line)) || is_assignment || is_prefixed)
            && !concerns_tools(line)
    }
}

/// Returns whether a line for a shell gives a tool commands, valid or not, or changes the variables that it reads.
/// Accepts `ssh host key_mgmt_util < script`; rejects `ssh host key_mgmt_util`.
pub(super) fn concerns_tools(line: &str) -> bool {
    let sample = with_sample_values(line);
    let words = sample.split(|it: char| it.is_whitespace() || "\"'`(;&|=".contains(it));
    let words = words.filter(|word| !word.is_empty()).take_while(|word| *word != "#");
    let words: Vec<&str> = words.skip_while(|word| tool_of_program(word).is_none()).collect();

    // A cluster's directory may have the name of a command of `cloudhsm-cli`, as in `cloudhsm_mgmt_util cluster`.
    let has_cli = words.iter().any(|word| tool_of_program(word) == Some(Tool::Cli));
    let gives_commands = |(previous, word): (&&str, &&str)| {
        (has_cli && *previous != "--config" && cli::is_command(word))
            || word.starts_with('<')
            || ["singlecmd", "scriptfile"].contains(word)
            || SCRIPT_OPTIONS.contains(word)
    };
    words.iter().zip(words.iter().skip(1)).any(gives_commands)
        || pipes_into_tool(line)
        || is_command_in_any_form(line, Place::Code)
        || sets_variable(line, &["export", "unset"], "CLOUDHSM_")
}

/// Returns whether the name of a tool's program stands anywhere in a line.
fn names_tool(line: &str) -> bool {
    line.split(|it: char| !it.is_alphanumeric() && !"-_.".contains(it))
        .any(|word| tool_of_program(word).is_some())
}
