//! `#! shell`, by which an author declares the first words of a page's shell commands. After `#! shell ssh cd`, `check`
//! leaves out the lines of code that begin with `ssh` or `cd`, and does not take them for mistyped commands. Below a
//! tool's prompt in a session, though, such a line may be output, so there it still needs a shell's prompt.

use super::Page;
use super::lost_step::is_command_in_any_form;
use super::run_line::{self, RunLine};
use super::shell_line::{before_operator, first_word, is_subcommand, tool_of_program, without_sudo, words};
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
    /// the line, joined with the lines that continue it. A [step](is_step) is never declared.
    pub(super) fn is_declared_shell_command(&self, number: usize, text: &str) -> bool {
        let line = shell_command(text.trim_start()).unwrap_or(text);
        let is_declared = |word: &str| self.shell_words.get(word).is_some_and(|at| *at < number);
        // A declared word such as `PW=` covers each line that begins by assigning to that variable.
        let begins_declared = |line: &str| {
            let (word, _) = first_word(line);
            let target = word.split_inclusive('=').next().unwrap_or_default();
            [word, before_operator(word), target].into_iter().any(is_declared)
        };
        (begins_declared(line) || begins_declared(without_sudo(line))) && !is_step(line)
    }
}

/// Returns whether a line for a shell is one that `check` runs, or warns of: a command for a tool, or the `export` of a
/// login. So `#! shell sudo export` leaves out neither `sudo cloudhsm-cli user list` nor `export CLOUDHSM_ROLE=admin`.
fn is_step(line: &str) -> bool {
    match run_line::read(line, None) {
        _ if run_line::exports_login(line) => true,
        Ok(RunLine::Single { typed, .. }) => words(typed).into_iter().any(is_subcommand),
        Ok(_) | Err(_) => is_command_in_any_form(line, Place::Code),
    }
}
