//! Finds *lost steps*: valid commands in a page that `check` neither runs, nor compares as output, nor was told to
//! skip. An example is `deleteUser CU bob` without a prompt, in a block without `#! run`.
//!
//! This is guesswork, so it leads to a warning, which fails the page, and never to a command that runs.

use std::ops::Range;

use super::element::CodeBlock;
use super::placeholders::accepts_with_samples;
use super::reader::Reader;
use super::shell_line::{Invocation, before_operator, ends_with_grep, tool_of_program};
use super::stray::{Place, without_markers};
use crate::tools::{Tool, cli};
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{LineKind, command, shell_command};

/// Commands of the tools that a shell has too. They change nothing, so without a prompt they do not count as lost.
const AMBIGUOUS: [&str; 5] = ["exit", "help", "info", "logout", "quit"];

impl Reader {
    /// Warns of the commands in a block that have not become steps.
    pub(super) fn find_lost_steps(&mut self, block: &CodeBlock) {
        for lines in joined_lines(block) {
            let file_lines = self.layout.lines.get(lines.indices.clone()).unwrap_or_default();
            let is_unread =
                file_lines.iter().all(|line| matches!(line.parsed.kind, LineKind::Blank | LineKind::Comment));
            if is_unread && is_command_in_any_form(&lines.text, block.place()) {
                self.page.warnings.push(FindingKind::LostStep.at(lines.indices.start + 1));
            }
        }
    }
}

/// A line, with those that a backslash joins to it.
pub(super) struct Joined {
    pub(super) indices: Range<usize>,
    pub(super) text: String,
}

/// Returns a block's lines, with each line that ends in a backslash joined to the next, unless the next has a tool's
/// prompt.
pub(super) fn joined_lines(block: &CodeBlock) -> Vec<Joined> {
    let mut joined: Vec<Joined> = Vec::new();
    for (span, line) in block.lines.iter().zip(block.text.lines().map(str::trim_end)) {
        if let Some(last) = joined.last_mut()
            && last.text.ends_with('\\')
            && command(line.trim_start()).is_none()
        {
            last.text.pop();
            last.text.extend([" ", line.trim_start_matches([' ', '>'])]);
            last.indices.end = span.index + 1;
        } else {
            joined.push(Joined { indices: span.index..span.index + 1, text: line.to_owned() });
        }
    }
    joined
}

/// Returns whether [`is_command_in_any_form`] holds for a line of the block, with its continued lines. Accepts a block
/// with `listUsers`; rejects one with only `ls`.
pub(super) fn has_command_in_any_form(block: &CodeBlock) -> bool {
    joined_lines(block).iter().any(|lines| is_command_in_any_form(&lines.text, block.place()))
}

/// Returns whether a line is a whole valid command, perhaps behind any prompt or the name of its tool. Accepts
/// `$ cloudhsm-cli user list`; rejects the incomplete `deleteUser CU`, and `exit`, which a shell has too.
pub(super) fn is_command_in_any_form(line: &str, place: Place) -> bool {
    let line = &with_placeholders_for_variables(without_markers(line));
    let line =
        shell_command(line).or(line.strip_prefix("# ")).or(line.strip_prefix("% ")).unwrap_or(line).trim();
    // Any of these characters may end a prompt. In YAML only `>` counts, because a colon follows every key there.
    let prompt_ends: &[char] = if place == Place::Yaml { &['>'] } else { &['>', ':', '$'] };
    // A prompt has at most two words. After a `<`, the `>` would only close a placeholder.
    let is_prompt =
        |(prompt, _): &(&str, &str)| prompt.split_whitespace().count() <= 2 && !prompt.contains('<');
    (is_valid_command(line) && !AMBIGUOUS.contains(&line))
        || line.split_once(prompt_ends).filter(is_prompt).is_some_and(|(_, typed)| is_valid_command(typed))
        || is_single_command(line)
        // Another program may run the tool, as `sh -c` and `ssh` do, or write its input.
        || line.split(['"', '\'']).any(is_single_command)
        || line.rsplit_once('|').is_some_and(|(_, last)| Invocation::parse(last).is_some() && !ends_with_grep(line))
}

/// Returns whether a line that stands among output is a command, or the first line of one. Accepts `key delete \`;
/// rejects `key deleted`.
pub(crate) fn begins_command(line: &str) -> bool {
    let word = line.split_whitespace().next().unwrap_or_default();
    is_command_in_any_form(line, Place::Code)
        || (line.trim_end().ends_with('\\') && (cli::is_command(word) || Invocation::parse(line).is_some()))
}

/// Returns a line with the placeholder `<value>` for each shell variable, `$NAME` or `${NAME}`.
fn with_placeholders_for_variables(line: &str) -> String {
    let mut pieces = line.split('$');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let name = piece.trim_start_matches('{');
        let rest = name.trim_start_matches(|it: char| it.is_ascii_alphanumeric() || it == '_');
        text.extend(if rest == name { ["$", piece] } else { ["<value>", rest.trim_start_matches('}')] });
    }
    text
}

/// Returns whether a text without a prompt is a whole valid command. Accepts `deleteU CU <name> # why`; rejects
/// `deleteUser removes a user`.
fn is_valid_command(text: &str) -> bool {
    let text = text.trim();
    let text = text.split_once(" #").map_or(text, |(command, _)| command);
    let word = text.split_whitespace().next().unwrap_or_default();
    // Commands may be abbreviated, but an abbreviation such as `delete` could be an ordinary word. So it counts only if
    // it has a capital letter inside, as `deleteU` has.
    let is_named = |name: &str| name == word || word.chars().skip(1).any(char::is_uppercase);
    let is_of = |tool: Tool| tool.command(text).is_some_and(is_named) && accepts_with_samples(tool, text);
    is_of(Tool::Cmu) || is_of(Tool::Kmu) || (cli::is_command(word) && accepts_with_samples(Tool::Cli, text))
}

/// Returns whether a line for a shell runs a command of a tool, wherever the tool's name stands. Accepts
/// `sudo cloudhsm-cli user list`; rejects `cloudhsm_mgmt_util my.cfg`, which only starts the tool.
fn is_single_command(line: &str) -> bool {
    let mut rest = line;
    while let Some((word, arguments)) = rest.trim_start().split_once(char::is_whitespace) {
        // The name may follow a parenthesis, as in `USERS=$(cloudhsm-cli user list)`.
        let program = word.rsplit('(').next().unwrap_or(word);
        match tool_of_program(program) {
            Some(Tool::Cli) => return accepts_with_samples(Tool::Cli, before_operator(arguments)),
            Some(Tool::Kmu) => return arguments.trim_start().starts_with("singlecmd "),
            Some(Tool::Cmu) => return arguments.split_whitespace().any(|word| word == "-c"),
            None => rest = arguments,
        }
    }
    false
}
