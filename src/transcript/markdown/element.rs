//! The parts of a Markdown text that matter to `check`.

use crate::transcript::finding::FindingKind;

/// A fenced or indented block, also inside a list or a quotation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CodeBlock {
    /// The text after the opening fence, such as `sh`. `None` for an indented block.
    pub info: Option<String>,
    /// The content, without the margins of the block and its containers.
    pub text: String,
    /// The index of the block's first line, which may be its fence.
    pub(super) start: usize,
    /// The lines of the content.
    pub(super) lines: Vec<Span>,
    /// Whether the block may hold prose: its fence is not closed, or it is the body of a note.
    pub(super) is_doubtful: bool,
}

/// A line of the whole text, without its margin.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) index: usize,
    /// The length of the margin, in bytes.
    pub(super) margin: usize,
}

/// A part of a page that matters to `check`. Each has the index of its first line.
pub(super) enum Element {
    Code(CodeBlock),
    /// A line that begins with `#!` inside an HTML comment.
    Directive(usize, String),
    /// An HTML comment that has `#! cluster` in any spelling.
    ClusterComment(usize),
    /// The steps of one paragraph or HTML block, each with its line's index.
    Strays(usize, Vec<(usize, FindingKind)>),
    /// The last line of a `<pre>` block, beyond which `#! skip` does not reach.
    Preformatted(usize),
    /// A MkDocs note or tab, or an indented block that holds a fence.
    Container(usize, Vec<Element>),
}

impl Element {
    pub(super) fn start(&self) -> usize {
        match self {
            Self::Code(block) => block.start,
            Self::Directive(start, _) | Self::ClusterComment(start) | Self::Preformatted(start) => *start,
            Self::Strays(start, _) | Self::Container(start, _) => *start,
        }
    }
}
