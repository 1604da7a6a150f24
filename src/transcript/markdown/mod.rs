//! Runbooks in Markdown, whose code blocks show sessions.
//!
//! A page's text goes in, and its steps and turns come out; all else is blanked.
//! `blocks` finds its structure, and `reader` makes steps of that;
//! `stray` and `lost_step` report the steps that would not run. Its sessions stay open while another tool has its turn, and its
//! input has `placeholders`. The methods of `Form` name the other rules in which it differs from a transcript.

mod block_lines;
mod blocks;
mod comments;
mod directive;
mod element;
mod guard;
mod html;
mod lost_step;
mod placeholders;
mod prose;
mod reader;
mod script;
mod script_lines;
mod shell_line;
mod shell_words;
mod skip;
mod spellings;
mod stray;
mod turns;

use std::collections::{BTreeSet, HashMap};

use super::compare::pattern::ESCAPE;
use super::finding::Finding;
use super::gap::Gap;
use super::line::{LineKind, answer, command, is_fence};
use super::step::Assignment;
use crate::shell::Tool;
use spellings::Spellings;
use stray::Place;

pub use super::compare::excerpt::as_shown;
pub use blocks::code_blocks;
pub(super) use comments::{before_comment_end, opens_comment};
pub(super) use directive::PageDirective;
pub use element::CodeBlock;
pub(super) use lost_step::begins_command;
pub(super) use placeholders::Values;
pub(super) use reader::read;

/// What a page has besides its sessions.
#[derive(Default)]
pub(crate) struct Page {
    /// What does not run, with the number of its first line.
    pub(crate) left_out: Vec<(usize, LeftOut)>,
    /// The first line below which a lasting cluster refuses a deletion, such as a valid command that does not run.
    pub(super) first_lost: Option<(usize, Gap)>,
    /// What else is left out although no `#! skip` or `#! shell` says so, with the number of its first line.
    pub(super) gaps: Vec<(usize, Gap)>,
    /// The numbers of the lines above a block's first prompt that count as the output of the block above, in order.
    pub(super) captions: Vec<usize>,
    /// The indices of the lines in code blocks, whether those run or not.
    pub(super) code_lines: BTreeSet<usize>,
    /// The indices of the lines in the code blocks that run.
    pub(super) running_lines: BTreeSet<usize>,
    /// The indices of the directives that were read.
    pub(super) directive_lines: BTreeSet<usize>,
    /// The tools that lines have started, each with the configuration that was named.
    starts: Vec<(Tool, Option<String>)>,
    /// The words of `#! shell`, each with the number of its line.
    shell_words: HashMap<String, usize>,
    pub(super) spellings: Spellings,
    pub(crate) errors: Vec<Finding>,
    pub(crate) warnings: Vec<Finding>,
    pub(super) variables: Vec<Assignment>,
    /// Whether a comment has `#! cluster`, valid or not.
    pub(super) has_cluster_comment: bool,
    /// Whether a block has a valid `#! cluster`.
    pub(super) has_cluster_in_block: bool,
    /// Whether a line begins with a prompt and a command, whether it runs or not.
    pub(super) has_prompt: bool,
    /// Whether the page has a directive that is not read, or `#! cluster` in a block that does not run.
    pub(super) quotes_test: bool,
    /// Whether a step stands outside code, at the left edge, as in a plain transcript.
    has_bare_step: bool,
    has_hidden_directive: bool,
    /// Whether a block runs, and whether a fenced one does.
    has_session: bool,
    has_fenced_session: bool,
}

/// Something in a page that does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LeftOut {
    /// A code block without a prompt, and its language.
    Block(Option<String>),
    ShellCommand,
    /// A lost step that is part of neither a block without a prompt nor a shell command.
    Step,
    /// What follows `#! skip`.
    Skipped,
}

/// Splits a line of a session into its prompt and the input. Returns `None` for output.
#[must_use]
pub fn split_prompt(line: &str) -> Option<(&str, &str)> {
    command(line).or_else(|| answer(line))
}

/// Returns the sessions and directives of a page as a transcript with the page's line numbers.
#[must_use]
pub fn sessions(page: &str) -> String {
    read(page).0.transcript()
}

impl Page {
    /// Returns whether the text is meant as a page. A plain transcript may be named `.md`, and a page need not be.
    pub(crate) fn is_meant(&self, is_named_markdown: bool) -> bool {
        if is_named_markdown {
            !self.has_bare_step || self.has_session || self.has_hidden_directive
        } else {
            !self.has_bare_step && self.has_session && self.has_fenced_session
        }
    }
}

/// Returns a new line of output with an escape, if a page would take it for something else that a transcript would not.
pub(super) fn escaped(line: &str) -> String {
    let text = line.trim_start();
    let is_input = text != line && LineKind::of(text).is_typed();
    let is_stray = LineKind::of(line) == LineKind::Output && stray::find(line, Place::Output).is_some();
    if is_fence(line) || is_input || is_stray { format!("{ESCAPE}{line}") } else { line.to_owned() }
}
