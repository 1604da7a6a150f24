//! The parts of a Markdown text that matter to `check`.

use super::stray::Place;
use crate::transcript::finding::FindingKind;

/// A fenced or indented block, also inside a list or a quotation.
#[derive(Clone, Debug, Default)]
pub struct CodeBlock {
    /// The text after the opening fence, such as `sh`. `None` for an indented block.
    pub info: Option<String>,
    /// The content, without the margins of the block and its containers.
    pub text: String,
    /// The index of the block's first line, which may be its fence.
    pub(super) start: usize,
    /// The lines of the content.
    pub(super) lines: Vec<Span>,
    /// Whether the block may hold prose, although CommonMark takes it for code. That is so if its fence is not closed,
    /// or if it is the indented body of a MkDocs note, such as `!!! warning`.
    pub(super) may_be_prose: bool,
}

/// A line of the file without its margin, which is the indentation and the markers of lists and quotations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) index: usize,
    /// The length of the margin, in bytes.
    pub(super) margin: usize,
}

/// A part of a page that matters to `check`. Each has the index of its first line.
pub(super) enum Element {
    Code(CodeBlock),
    /// A line that begins with `#!` inside a comment.
    Directive(usize, String),
    /// A line of a comment that begins with `#!` and has `#! cluster`, valid or not, in upper or lower case.
    ClusterComment(usize),
    /// A line with a directive that is not read, as it stands neither in code nor first in a comment.
    UnreadDirective(usize),
    /// The lines of one paragraph or HTML block that look like steps.
    Strays(usize, Vec<Stray>),
    Heading(usize),
    /// The first and the last line of a `<pre>` block. This element is ordered by its last line, and so follows the
    /// steps inside the block. A `#! skip` above the block ends at this element, even if the block has no step to skip.
    Preformatted(usize, usize),
    /// A MkDocs note or tab, or an indented block that holds a fence.
    Container(usize, Vec<Element>),
}

/// A line outside code blocks that looks like a step.
pub(super) struct Stray {
    pub(super) index: usize,
    /// An error or a warning. `None` if the line is prose after all, or is in a heading or a table, which only mention
    /// commands.
    pub(super) finding: Option<FindingKind>,
}

impl CodeBlock {
    pub(super) fn language(&self) -> Option<&str> {
        self.info.as_deref()?.split_whitespace().next()
    }

    /// Returns the kind of place in which the block's lines stand: YAML, or other code.
    pub(super) fn place(&self) -> Place {
        let is_yaml = |language: &str| ["yaml", "yml"].iter().any(|it| language.eq_ignore_ascii_case(it));
        if self.language().is_some_and(is_yaml) { Place::Yaml } else { Place::Code }
    }
}

impl Stray {
    /// Returns whether a reader would take the line for a step, and not for a sentence.
    pub(super) fn is_step(&self) -> bool {
        self.finding.as_ref().is_some_and(|finding| *finding != FindingKind::LikeStep)
    }
}

impl Element {
    /// Returns the index of the line by which the element is ordered.
    pub(super) fn start(&self) -> usize {
        match self {
            Self::Code(block) => block.start,
            Self::Directive(start, _) | Self::ClusterComment(start) | Self::UnreadDirective(start) => *start,
            Self::Strays(start, _)
            | Self::Heading(start)
            | Self::Preformatted(_, start)
            | Self::Container(start, _) => *start,
        }
    }

    /// Returns the indices of the lines that a reader sees as code.
    pub(super) fn code_lines(&self) -> Vec<usize> {
        match self {
            Self::Code(block) => block.lines.iter().map(|line| line.index).collect(),
            Self::Preformatted(first, last) => (*first..=*last).collect(),
            Self::Container(_, elements) => elements.iter().flat_map(Self::code_lines).collect(),
            Self::Directive(..)
            | Self::ClusterComment(_)
            | Self::UnreadDirective(_)
            | Self::Strays(..)
            | Self::Heading(_) => Vec::new(),
        }
    }
}
