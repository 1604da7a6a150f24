//! Finds the structure of a Markdown text: its code blocks, and its notes and tabs. `comments` adds the directives in
//! comments, and `prose` adds the commands that stand outside both code and comments.
//!
//! The site generator MkDocs has notes (`!!! warning`) and tabs (`=== "Linux"`), whose body is indented below that
//! header. This module calls both *notes*. CommonMark takes the body for code or for a paragraph, so the body is parsed
//! again without its indentation. So is any indented block that holds a fence.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

use super::directive::is_unread_directive;
use super::element::{CodeBlock, Element, Span, Stray};
use super::stray::{self, Place};

use crate::transcript::banner;

use crate::transcript::line::{LineKind, is_fence, without_margin};

/// How deep notes may be nested. The limit keeps parsing linear.
const MAX_DEPTH: usize = 8;

/// The indentation of a note's body, which is also the width of a tab.
const INDENT: usize = 4;

/// Some lines of the file, which are parsed as a document of their own: the whole page, or the body of a note.
///
/// There are three kinds of position. `at` counts the region's lines, an `index` counts the file's lines, and an
/// `offset` counts the bytes of the region's `text`.
pub(super) struct Region<'t> {
    file: &'t [&'t str],
    /// Where each line of the region is in the file.
    spans: Vec<Span>,
    /// The region's lines, without their margins.
    pub(super) text: String,
    /// The offset of each line in the text.
    starts: Vec<usize>,
}

/// What CommonMark finds in a region.
#[derive(Default)]
pub(super) struct Parsed {
    /// The code blocks, each with the range of the region's lines that it takes up.
    pub(super) blocks: Vec<(Range<usize>, CodeBlock)>,
    /// The range of the region's lines that each HTML block takes up.
    pub(super) html_blocks: Vec<Range<usize>>,
    /// The offsets of the comments, in order.
    pub(super) comments: Vec<Range<usize>>,
    /// The offsets of code blocks and inline code, in order.
    pub(super) code: Vec<Range<usize>>,
    pub(super) elements: Vec<Element>,
}

/// Returns the code blocks of a text whose lines end in line feeds.
#[must_use]
pub fn code_blocks(text: &str) -> Vec<CodeBlock> {
    let mut blocks = Vec::new();
    let mut rest = elements(&text.lines().collect::<Vec<_>>());
    while let Some(element) = rest.pop() {
        match element {
            Element::Code(block) => blocks.push(block),
            Element::Container(_, inner) => rest.extend(inner),
            Element::Directive(..)
            | Element::ClusterComment(_)
            | Element::UnreadDirective(_)
            | Element::Strays(..)
            | Element::Heading(_)
            | Element::Preformatted(..) => {}
        }
    }
    blocks.reverse();
    blocks
}

/// Returns the elements of a page in their order.
pub(super) fn elements(file: &[&str]) -> Vec<Element> {
    let front_matter = front_matter(file);
    let mut elements = Vec::new();
    for (index, line) in file.iter().take(front_matter).enumerate() {
        if let Some(finding) = stray::find(line, Place::Yaml) {
            elements.push(Element::Strays(
                index,
                vec![Stray { index, finding: stray::softened_unless_certain(line, finding) }],
            ));
        } else if is_unread_directive(line) {
            elements.push(Element::UnreadDirective(index));
        }
    }
    let spans = (front_matter..file.len()).map(|index| Span { index, margin: 0 });
    elements.extend(Region::new(file, spans.collect()).elements(0));
    elements
}

/// Returns the number of lines of the YAML front matter, including the two lines that enclose it, or 0 if there is
/// none. `---` is also a horizontal rule, so the text between those lines must look like YAML, and not like Markdown.
fn front_matter(file: &[&str]) -> usize {
    let ["---", first, rest @ ..] = file else { return 0 };
    let Some(length) = rest.iter().position(|line| matches!(line.trim_end(), "---" | "...")) else {
        return 0;
    };
    let is_markdown = |line: &&str| is_fence(line) || line.contains("<!--") || line.contains("{/*");
    // `length` counts neither the opening line, nor `first`, nor the closing line.
    if first.contains(':') && !rest.iter().take(length).any(is_markdown) { length + 3 } else { 0 }
}

impl<'t> Region<'t> {
    fn new(file: &'t [&'t str], spans: Vec<Span>) -> Self {
        let mut text = String::new();
        let mut starts = Vec::with_capacity(spans.len());
        for span in &spans {
            starts.push(text.len());
            let line = file.get(span.index).and_then(|line| line.get(span.margin..)).unwrap_or_default();
            // CommonMark allows tabs after a closing fence, but pulldown-cmark would leave the block open.
            let line = if is_fence(without_margin(line)) { line.trim_end_matches([' ', '\t']) } else { line };
            text.extend([line, "\n"]);
        }
        Self { file, spans, text, starts }
    }

    /// Returns the region's elements in their order. `depth` is the number of containers, such as notes, around the
    /// region.
    fn elements(self, depth: usize) -> Vec<Element> {
        let may_nest = depth < MAX_DEPTH;
        let mut elements = Vec::new();
        let mut outer = self.spans.clone();
        let notes = if may_nest { self.notes() } else { Vec::new() };
        for (header, body) in notes {
            if self.is_indented_session(body.clone()) {
                continue;
            }
            let spans = body
                .clone()
                .filter_map(|at| self.dedented(at, indentation_width(self.line(header)) + INDENT));
            let inner = Region::new(self.file, spans.collect()).elements(depth + 1);
            elements.push(Element::Container(self.index(header), inner));
            // Hide the body from the parse of the outer text, by making each whole line a margin.
            for span in outer.get_mut(body).unwrap_or_default() {
                span.margin = self.file.get(span.index).map_or(0, |line| line.len());
            }
        }

        let outer = Region::new(self.file, outer);
        let mut parsed = outer.parse();
        elements.extend(outer.prose(&parsed));
        elements.append(&mut parsed.elements);

        for (lines, mut block) in parsed.blocks {
            // An indented block that holds fences is Markdown itself.
            if may_nest
                && block.info.is_none()
                && block.text.lines().filter(|line| is_fence(line)).count() > 1
            {
                elements.push(Element::Container(
                    block.start,
                    Region::new(self.file, block.lines).elements(depth + 1),
                ));
            } else {
                let line_above = (0..lines.start)
                    .rev()
                    .map(|at| stray::without_markers(outer.line(at)))
                    .find(|it| !it.is_empty());
                // An indented block below a note's header is that note's body, and so may hold prose.
                if block.info.is_none() && line_above.is_some_and(is_header) {
                    block.may_be_prose = true;
                }
                elements.push(Element::Code(block));
            }
        }

        elements.sort_by_key(Element::start);
        elements
    }

    /// Returns the line of each outermost note's header, with the lines of its body. A header in a code block or a
    /// comment does not count.
    fn notes(&self) -> Vec<(usize, Range<usize>)> {
        let headers: Vec<usize> = (0..self.spans.len()).filter(|at| is_header(self.line(*at))).collect();
        if headers.is_empty() {
            return Vec::new();
        }

        let parsed = self.parse();
        let is_code = parsed.code_lines(self);
        let mut notes: Vec<(usize, Range<usize>)> = Vec::new();
        for header in headers {
            let is_nested = notes.last().is_some_and(|(_, body)| body.contains(&header));
            let offset = self.starts.get(header).copied().unwrap_or_default();
            if is_nested || is_code.get(header) == Some(&true) || covers(&parsed.comments, offset) {
                continue;
            }

            let indentation = indentation_width(self.line(header)) + INDENT;
            let is_body = |at: &usize| {
                self.line(*at).trim().is_empty() || indentation_width(self.line(*at)) >= indentation
            };
            let length = (header + 1..self.spans.len()).take_while(is_body).count();
            notes.push((header, header + 1..header + 1 + length));
        }
        notes
    }

    /// Returns whether a note's body is a session without a fence. Such a body begins with a blank line, and then with
    /// a line that is no ordinary text, such as a prompt or a tool's banner. CommonMark shows that body as code, so it
    /// runs.
    fn is_indented_session(&self, body: Range<usize>) -> bool {
        let mut lines = body.clone().map(|at| self.line(at).trim_start());
        lines.next() == Some("")
            && lines
                .find(|line| !line.is_empty())
                .is_some_and(|first| LineKind::of(first) != LineKind::Output || banner::tool(first).is_some())
            && body.clone().any(|at| LineKind::of(self.line(at).trim_start()).is_step())
            && !body.into_iter().any(|at| is_fence(self.line(at)))
    }

    fn parse(&self) -> Parsed {
        let mut parsed = Parsed::default();
        let mut open: Option<CodeBlock> = None;
        for (event, range) in Parser::new(&self.text).into_offset_iter() {
            let lines = self.line_of(range.start)..self.line_of(range.end.saturating_sub(1)) + 1;
            match (event, &mut open) {
                (Event::Start(Tag::CodeBlock(kind)), _) => {
                    let info =
                        if let CodeBlockKind::Fenced(info) = kind { Some(info.into_string()) } else { None };
                    let start = self.index(lines.start);
                    parsed.code.push(range);
                    open = Some(CodeBlock { info, start, ..CodeBlock::default() });
                }
                (Event::Text(content), Some(block)) => {
                    block.text.push_str(&content);
                    // If the margin ends within a tab, `content` has blanks for the rest of that tab, which the
                    // region's text lacks. So the lines are found by `range`, and not by `content`.
                    for (offset, _) in self.pieces(range) {
                        let span = self.span_at(offset);
                        if block.lines.last().is_none_or(|last| last.index != span.index) {
                            block.lines.push(span);
                        }
                    }
                }
                (Event::End(TagEnd::CodeBlock), Some(block)) => {
                    // A closing fence takes up a line below the last line of the content.
                    let is_closed =
                        block.lines.last().is_none_or(|last| last.index < self.index(lines.end - 1));
                    block.may_be_prose = block.info.is_some() && !is_closed;
                    parsed.blocks.extend(open.take().map(|block| (lines, block)));
                }
                (Event::Start(Tag::HtmlBlock), _) => {
                    parsed.html_blocks.push(lines);
                    self.read_html_comments(range, &mut parsed);
                }
                (Event::InlineHtml(_), _) => self.read_html_comments(range, &mut parsed),
                (Event::Code(_), _) => parsed.code.push(range),
                _ => {}
            }
        }

        self.read_jsx_comments(&mut parsed);
        parsed
    }

    /// Returns a line without up to this many columns of its indentation.
    fn dedented(&self, at: usize, columns: usize) -> Option<Span> {
        let line = self.line(at);
        let is_margin = |end: &usize| {
            line.get(..*end).is_some_and(|it| it.trim().is_empty() && indentation_width(it) <= columns)
        };
        let length = (1..=line.len()).take_while(is_margin).count();
        self.spans.get(at).map(|span| Span { margin: span.margin + length, ..*span })
    }

    /// Returns one of the region's lines, without its margin.
    pub(super) fn line(&self, at: usize) -> &str {
        let line = self.spans.get(at).and_then(|span| self.file.get(span.index)?.get(span.margin..));
        line.unwrap_or_default()
    }

    /// Returns the index in the file of one of the region's lines.
    pub(super) fn index(&self, at: usize) -> usize {
        self.spans.get(at).map_or(0, |span| span.index)
    }

    /// Returns which of the region's lines has this offset.
    pub(super) fn line_of(&self, offset: usize) -> usize {
        self.starts.partition_point(|start| *start <= offset).saturating_sub(1)
    }

    /// Returns the rest of a line from this offset on.
    fn span_at(&self, offset: usize) -> Span {
        let at = self.line_of(offset);
        let margin = self
            .spans
            .get(at)
            .zip(self.starts.get(at))
            .map_or(0, |(span, start)| span.margin + offset - start);
        Span { index: self.index(at), margin }
    }

    /// Returns the lines of a range of the text, each with its offset.
    pub(super) fn pieces(&self, range: Range<usize>) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.text.get(range.clone()).unwrap_or_default().split_inclusive('\n');
        lines.scan(range.start, |next_offset, line| {
            let offset = *next_offset;
            *next_offset += line.len();
            Some((offset, line))
        })
    }
}

impl Parsed {
    /// Returns for each line whether it belongs to a code block.
    pub(super) fn code_lines(&self, region: &Region<'_>) -> Vec<bool> {
        let mut is_code = vec![false; region.spans.len()];
        for (lines, _) in &self.blocks {
            is_code.get_mut(lines.clone()).unwrap_or_default().fill(true);
        }
        is_code
    }
}

/// Returns whether one of these ranges, which are in order, has the offset.
pub(super) fn covers(ranges: &[Range<usize>], offset: usize) -> bool {
    ranges
        .get(ranges.partition_point(|range| range.end <= offset))
        .is_some_and(|range| range.contains(&offset))
}

/// Returns whether a line begins a note, such as `!!! warning` or `???+ tip`, or a tab, such as `=== "Linux"`.
fn is_header(line: &str) -> bool {
    let line = line.trim_start();
    let title = |mark: &str| line.strip_prefix(mark).map(|rest| rest.trim_start_matches(['+', '!', ' ']));
    title("!!!").or(title("???")).is_some_and(|title| title.starts_with(char::is_alphabetic))
        || title("===").is_some_and(|title| title.starts_with(['"', '\'']))
}

/// Returns the width of a line's indentation in columns. A tab reaches to the next multiple of [`INDENT`].
fn indentation_width(line: &str) -> usize {
    let indentation = line.chars().take_while(|it| matches!(it, ' ' | '\t'));
    indentation.fold(0, |column, it| if it == '\t' { (column / INDENT + 1) * INDENT } else { column + 1 })
}
