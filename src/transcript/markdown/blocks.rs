//! The code blocks and the hidden directives of a Markdown text.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

use crate::testbed::directive;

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
    /// For each line of the content, its index in the whole text and the length of its margin.
    pub(super) lines: Vec<(usize, usize)>,
}

/// A part of a page that can have an effect.
pub(super) enum Element {
    Code(CodeBlock),
    /// A line that begins with `#!` inside an HTML comment, and its index.
    Directive(usize, String),
}

/// Returns the code blocks of a text whose lines end in line feeds.
#[must_use]
pub fn code_blocks(text: &str) -> Vec<CodeBlock> {
    let code = |element| if let Element::Code(block) = element { Some(block) } else { None };
    elements(text).into_iter().filter_map(code).collect()
}

pub(super) fn elements(text: &str) -> Vec<Element> {
    let source = Source { text, ends: text.match_indices('\n').map(|(at, _)| at).collect() };
    let mut elements = Vec::new();
    let mut open: Option<CodeBlock> = None;
    for (event, range) in Parser::new(text).into_offset_iter() {
        match (event, &mut open) {
            (Event::Start(Tag::CodeBlock(kind)), _) => {
                let info =
                    if let CodeBlockKind::Fenced(info) = kind { Some(info.into_string()) } else { None };
                let (start, _) = source.place(range.start);
                open = Some(CodeBlock { info, text: String::new(), start, lines: Vec::new() });
            }
            (Event::Text(content), Some(block)) => {
                block.text.push_str(&content);
                // The blanks that remain of a tab in the margin have no place in the text.
                block.lines.extend(source.lines(range).map(|(at, _)| source.place(at)));
                block.lines.dedup_by_key(|(index, _)| *index);
            }
            (Event::End(TagEnd::CodeBlock), _) => elements.extend(open.take().map(Element::Code)),
            (Event::Start(Tag::HtmlBlock) | Event::InlineHtml(_), _) => {
                elements.extend(source.directives(range));
            }
            _ => {}
        }
    }
    elements
}

struct Source<'t> {
    text: &'t str,
    /// The offset of each line feed.
    ends: Vec<usize>,
}

impl Source<'_> {
    /// Returns the index of an offset's line, and the offset within that line.
    fn place(&self, offset: usize) -> (usize, usize) {
        let index = self.ends.partition_point(|end| *end < offset);
        let start = index.checked_sub(1).and_then(|above| self.ends.get(above)).map_or(0, |end| end + 1);
        (index, offset - start)
    }

    /// Returns the lines of a range, each with its offset.
    fn lines(&self, range: Range<usize>) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.text.get(range.clone()).unwrap_or_default().split_inclusive('\n');
        lines.scan(range.start, |at, line| Some((std::mem::replace(at, *at + line.len()), line)))
    }

    fn directives(&self, html: Range<usize>) -> Vec<Element> {
        let mut found = Vec::new();
        let mut is_comment = false;
        for (at, line) in self.lines(html) {
            for (number, piece) in line.split("<!--").enumerate() {
                is_comment |= number > 0;
                let (inside, is_closed) =
                    piece.split_once("-->").map_or((piece, false), |(it, _)| (it, true));
                let inside = inside.trim_start_matches([' ', '\t', '>']).trim_end();
                if is_comment && (directive(inside).is_some() || inside == "#!skip") {
                    found.push(Element::Directive(self.place(at).0, inside.to_owned()));
                }
                is_comment &= !is_closed;
            }
        }
        found
    }
}
