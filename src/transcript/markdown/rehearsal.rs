//! Finds the shell command by which a file starts a rehearsal, such as `cloudhsm_mgmt_util prod --rehearse`.
//!
//! `check` runs no shell command, and sends every session to the cluster of `--config`. The session below such a
//! command would therefore run for real.
//!
//! A page may rehearse a change in skipped blocks, and then make it. A wrong guess at the end of the rehearsal would
//! run a rehearsed step. So a rehearsal lasts until `#! real`. The rehearsal of a single tool also ends where the page
//! quits that tool, or starts it again in a block that runs.

use std::ops::Range;

use super::Page;
use super::shell_line::{started_tool, tool_of_program};
use crate::runner::REHEARSE;
use crate::tools::{Intent, Step, Tool};
use crate::transcript::line::{command, shell_command, tool_of};
use crate::transcript::read::layout::Layout;

/// The subcommands that rehearse a file of their own, and no session that the page shows.
const WITHOUT_SESSION: [&str; 2] = ["check", "record"];

/// The characters that separate a shell's commands.
const COMMAND_ENDS: [char; 5] = [';', '|', '&', '(', ')'];

/// The characters besides whitespace that end a shell's word, or only quote it.
const WORD_ENDS: [char; 4] = ['<', '>', '"', '\''];

/// The marks that a sentence, an emphasis or a link may put around a word.
const PUNCTUATION: [char; 11] = ['.', ',', ':', '!', '?', '*', '_', '[', ']', '“', '”'];

/// What a command runs in a rehearsal.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rehearsed {
    /// The rehearsal ends with this tool's session.
    Tool(Tool),
    /// Any other program may be a shell, in which all tools are rehearsed.
    Other,
}

/// The rehearsals that a page has started and not ended, each with the number of the line that starts it.
#[derive(Default)]
struct Open(Vec<(usize, Rehearsed)>);

/// Returns the number of the line that starts a rehearsal, if the page must not run for real because of it. A page
/// must not run if it starts a rehearsal in a block that is not skipped, or has a change before the rehearsal's end.
pub(in crate::transcript) fn rehearsal_in_page(layout: &Layout, page: &Page) -> Option<usize> {
    let saved = Vec::from_iter(layout.lines.iter().map(|line| line.saved.as_str()));
    let mut open = Open::default();
    for (indices, text) in joined(&saved, &['>', ' ']) {
        let index = indices.start;
        if page.real_lines.contains(&index) {
            open.0.clear();
        }

        let is_skipped = page.skipped_lines.contains(&index);
        // In a block that runs, a line without a prompt is output. Elsewhere, it may be any shell command.
        let may_be_for_shell = !page.running_lines.contains(&index) && !text.starts_with('#');
        if !page.code_lines.contains(&index) {
            // Inline code may be wrapped.
            let next = saved.get(indices.end).filter(|_| !page.code_lines.contains(&indices.end));
            let next = next.map_or("", |line| line.trim_start_matches(['>', ' ']));
            let started = rehearsed_in_prose(&format!("{text} {next}"));
            // If the next line alone starts the same rehearsals, leave them to it, so that the message has its number.
            if started != rehearsed_in_prose(next) {
                open.0.extend(started.into_iter().map(|it| (index + 1, it)));
            }
        } else if let Some(started) = rehearsed(&text, may_be_for_shell) {
            if !is_skipped {
                return Some(index + 1);
            }
            open.0.push((index + 1, started));
        } else {
            open.follow(&text, is_skipped);
        }

        let is_read = |tool: Tool, typed| tool.intent(typed).is_some_and(|it| it.step() == Step::Read);
        let mut commands = layout.lines.get(indices)?.iter().filter_map(|line| line.parsed.command());
        if let Some((start, _)) = open.0.first()
            && commands.any(|(tool, typed)| !is_read(tool, typed))
        {
            return Some(*start);
        }
    }
    None
}

/// Returns the number of the first line that starts a rehearsal in a text that is no page, such as a transcript. That
/// line may be prose or a comment, because `check` asks for a `#` before a shell command.
pub(crate) fn rehearsal_in_lines<'l>(lines: impl Iterator<Item = &'l str>) -> Option<usize> {
    let lines = Vec::from_iter(lines);
    let (indices, _) = joined(&lines, &['#', '>', ' ']).find(|(_, text)| rehearsed(text, false).is_some())?;
    Some(indices.start + 1)
}

impl Open {
    /// Ends the rehearsal of a tool if a line of code quits that tool, or starts it again at a shell's prompt.
    fn follow(&mut self, line: &str, is_skipped: bool) {
        let typed = command(line).map(|(prompt, typed)| (tool_of(prompt), typed));
        let quitting = typed.filter(|(tool, typed)| tool.intent(typed) == Some(Intent::Quit));
        let started = shell_command(line).and_then(started_tool);
        let Some(tool) = quitting.map(|(tool, _)| tool).or(started) else { return };

        if started.is_some() && is_skipped {
            // This may be a session in another terminal, whose `quit` would seem to end the rehearsal. So from
            // here on, only `#! real` ends it.
            for (_, rehearsed) in self.0.iter_mut().filter(|(_, it)| *it == Rehearsed::Tool(tool)) {
                *rehearsed = Rehearsed::Other;
            }
        } else {
            self.0.retain(|(_, it)| *it != Rehearsed::Tool(tool));
        }
    }
}

/// Joins each line with those that continue it after a backslash, without the `marks` with which each begins. Each text
/// comes with the indices of its lines.
fn joined(lines: &[&str], marks: &[char]) -> impl Iterator<Item = (Range<usize>, String)> {
    lines.split_inclusive(|line| !line.trim_end().ends_with('\\')).scan(0..0, move |indices, group| {
        *indices = indices.end..indices.end + group.len();
        let parts = group.iter().map(|line| line.trim_start_matches(marks).trim().trim_suffix('\\'));
        Some((indices.clone(), Vec::from_iter(parts).join(" ")))
    })
}

/// Returns whether a line of prose starts a rehearsal.
pub(crate) fn is_rehearsal_in_prose(line: &str) -> bool {
    !rehearsed_in_prose(line).is_empty()
}

/// Returns what a sentence starts, as in "Run `cloudhsm_mgmt_util prod --rehearse`, and enter:".
fn rehearsed_in_prose(text: &str) -> Vec<Rehearsed> {
    let started_by = |part: &str| {
        let words = words_in_prose(part);
        match words.as_slice() {
            // `hsmd exec --rehearse` without a cluster is only mentioned.
            [_, "exec", _] => Vec::new(),
            _ if has_exec(&words) => Vec::from_iter(rehearsed(&words.join(" "), false)),
            _ if reads_file(part) => Vec::new(),
            _ => {
                let from_each_tool = words.chunk_by(|_, next| tool_of_program(next).is_none());
                from_each_tool.filter_map(rehearsed_tool).map(Rehearsed::Tool).collect()
            }
        }
    };
    text.split('`').filter(|part| has_option(part)).flat_map(started_by).collect()
}

/// Returns whether a text surely rehearses only a file, and so no session that the page could show. Accepts
/// `cat a | cloudhsm_mgmt_util prod --rehearse` and `cloudhsm_mgmt_util prod --rehearse < a`.
fn reads_file(text: &str) -> bool {
    let [option, _] = REHEARSE;
    let is_piped = text.starts_with("cat ") && text.contains('|') && !text.contains(['&', ';']);
    text.matches(option).count() == 1 && (is_piped || text.contains(&format!("{option} < ")))
}

/// Returns the tool whose rehearsed session these words start. They run from a tool's name up to the next such name.
fn rehearsed_tool(words: &[&str]) -> Option<Tool> {
    let (before, rest) = words.split_at(words.iter().position(|word| REHEARSE.contains(word))?);
    // The sentence may go on after the options, as in "--rehearse, but do not use -f".
    let call = before.iter().chain(rest.iter().take_while(|word| word.starts_with('-')));
    started_tool(&Vec::from_iter(call.copied()).join(" "))
}

/// Returns what a line runs in a rehearsal, if anything. A command in backticks does not count, because a backtick
/// sticks to the tool's name and to the option.
///
/// In a line for a shell, any program with `--rehearse` counts, because it may wrap a tool. `--dry-run` counts only
/// after a tool or `hsmd exec`, because many other programs have it.
fn rehearsed(line: &str, may_be_for_shell: bool) -> Option<Rehearsed> {
    let [rehearse_option, _] = REHEARSE;
    if !has_option(line) {
        return None;
    }
    let is_for_shell =
        may_be_for_shell || shell_command(line.trim_start()).is_some() || line.starts_with('$');
    let has_subcommand = |words: &[&str]| words.iter().any(|word| WITHOUT_SESSION.contains(word));

    // The whole line is tried too, because `(` would split the call `cloudhsm_mgmt_util $(cat name) --rehearse`.
    line.split(COMMAND_ENDS).chain([line]).find_map(|call| {
        let words = words(call);
        let (before, rest) = words.split_at(words.iter().position(|word| REHEARSE.contains(word))?);
        if has_exec(before) {
            let program = rest.iter().skip_while(|word| **word != "--").nth(1);
            return Some(
                program.and_then(|it| tool_of_program(it)).map_or(Rehearsed::Other, Rehearsed::Tool),
            );
        }
        let mut from_tool = before.iter().skip_while(|word| tool_of_program(word).is_none());
        if let Some(tool) = from_tool.next().and_then(|word| tool_of_program(word)) {
            let is_subcommand = from_tool.next().is_some_and(|word| WITHOUT_SESSION.contains(word));
            return (!is_subcommand).then_some(Rehearsed::Tool(tool));
        }
        // A line of a program's help begins with an option.
        let has_program = before.first().is_some_and(|word| !word.starts_with('-'));
        (is_for_shell && has_program && rest.contains(&rehearse_option) && !has_subcommand(before))
            .then_some(Rehearsed::Other)
    })
}

fn has_option(text: &str) -> bool {
    REHEARSE.iter().any(|option| text.contains(option))
}

fn words(call: &str) -> Vec<&str> {
    let ends_word = |it: char| it.is_whitespace() || WORD_ENDS.contains(&it) || COMMAND_ENDS.contains(&it);
    call.split(ends_word).filter(|word| !word.is_empty()).collect()
}

fn words_in_prose(text: &str) -> Vec<&str> {
    text.split('—').flat_map(words).map(|word| word.trim_matches(PUNCTUATION)).collect()
}

fn has_exec(words: &[&str]) -> bool {
    words.array_windows().any(|[program, next]| (program.rsplit('/').next(), *next) == (Some("hsmd"), "exec"))
}
