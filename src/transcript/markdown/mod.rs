//! Reads a *page*: a Markdown file whose code blocks show sessions of the tools, and which `check` runs as a test.
//!
//! The result has one `ParsedLine` for each line of the page, so that line numbers agree. A line that does not run,
//! such as prose, becomes a blank line. The lines are divided into *turns*, which are runs of lines that one tool's
//! session reads. Lines that begin with `#!` are *directives* to `check`, and usually stand in HTML comments.
//!
//! ```text
//! Log in, and list the users.                      prose, which becomes a blank line
//! <!-- #! run loginHSM PRECO admin password -->    a command that runs, although readers do not see it
//! ~~~
//! aws-cloudhsm>listUsers                           a command; its prompt makes the block run
//! ...                                              stands for any lines of output
//! ~~~
//! ~~~
//! deleteUser CU bob                                a lost step: without a prompt, it does not run
//! ~~~
//! ```
//!
//! `blocks` finds the page's structure, and `reader` decides which blocks run. `stray` and `lost_step` report the
//! commands that a reader would type, but that `check` would not run.
//!
//! Unlike in a transcript, a tool's session stays open while another tool has its turn, and input may have
//! `placeholders`. The methods of `Form` name the other rules in which a page differs from a transcript.

mod appended_command;
mod block_lines;
mod blocks;
mod comments;
mod directive;
mod element;
mod html;
mod lost_step;
mod placeholders;
mod prose;
mod reader;
mod run_block;
mod run_line;
mod shell_line;
mod shell_scope;
mod shell_words;
mod skip;
mod spellings;
mod stray;
mod turns;

use std::collections::{BTreeSet, HashMap};

use super::compare::pattern::ESCAPE;
use super::finding::Finding;
use super::line::{LineKind, answer, command, is_fence};
use super::parsed::Assignment;
use spellings::Spellings;
use stray::Place;

pub use super::compare::excerpt::as_shown;
pub use blocks::code_blocks;
pub(super) use comments::{before_comment_end, opens_comment};
pub(super) use directive::PageDirective;
pub(super) use lost_step::begins_command;
pub(super) use placeholders::Values;
pub(super) use reader::read;

/// What reading a page has found out, besides its lines and turns. A line's *number* counts from 1, and its *index*
/// from 0.
#[derive(Default)]
pub(crate) struct Page {
    /// What does not run, with the number of its first line.
    pub(crate) left_out: Vec<(usize, LeftOut)>,
    /// The numbers of the lines that stand above their block's first prompt, in order. These lines are compared as more
    /// output of the block above, although they may be a caption or a shell command.
    pub(super) captions: Vec<usize>,
    /// The indices of the lines in code blocks, whether those run or not.
    pub(super) code_lines: BTreeSet<usize>,
    /// The indices of the lines in the code blocks that run.
    pub(super) running_lines: BTreeSet<usize>,
    /// The indices of the directives that were read.
    pub(super) directive_lines: BTreeSet<usize>,
    /// The words that `#! shell` has declared, each with the number of the first line that declares it.
    shell_words: HashMap<String, usize>,
    pub(super) spellings: Spellings,
    pub(crate) errors: Vec<Finding>,
    pub(crate) warnings: Vec<Finding>,
    /// The values that `#! var` gives to placeholders.
    pub(super) variables: Vec<Assignment>,
    /// Whether a comment has `#! cluster`, valid or not.
    pub(super) has_cluster_comment: bool,
    /// Whether a block has a valid `#! cluster`.
    pub(super) has_cluster_in_block: bool,
    /// Whether a line begins with a prompt and a command, whether it runs or not.
    pub(super) has_prompt: bool,
    /// Whether there is such a line that no `#! skip` leaves out.
    pub(super) has_unskipped_prompt: bool,
    /// Whether the page only quotes the directives of a test: it has a directive in a place where none is read, or
    /// `#! cluster` in a block that does not run.
    pub(super) quotes_test: bool,
    /// Whether a step stands outside code, at the left edge, as in a plain transcript.
    has_bare_step: bool,
    /// Whether a comment has a directive that was read.
    has_hidden_directive: bool,
    /// Whether the page has any turn.
    has_session: bool,
    /// Whether a fenced block runs, as opposed to an indented block.
    has_fenced_session: bool,
}

/// Something in a page that does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LeftOut {
    /// A code block without a prompt, and its language.
    Block(Option<String>),
    ShellCommand,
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
    /// Returns whether the text is meant as a page, and not as a plain transcript. The file's name alone does not
    /// decide, because a transcript may be named `.md`, and a page need not be.
    pub(crate) fn is_meant(&self, is_named_markdown: bool) -> bool {
        if is_named_markdown {
            !self.has_bare_step || self.has_session || self.has_hidden_directive
        } else {
            !self.has_bare_step && self.has_session && self.has_fenced_session
        }
    }
}

/// Prepares a line of output that an update writes into a page. If the page would take the line for a fence, for
/// indented input or for a misplaced step, an escape is put before the line. For example, `~~~` becomes `[\]~~~`.
pub(super) fn escaped(line: &str) -> String {
    let text = line.trim_start();
    let is_input = text != line && LineKind::of(text).is_typed();
    let is_stray = LineKind::of(line) == LineKind::Output && stray::find(line, Place::Output).is_some();
    if is_fence(line) || is_input || is_stray { format!("{ESCAPE}{line}") } else { line.to_owned() }
}
