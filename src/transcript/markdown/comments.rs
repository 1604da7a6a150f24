//! Finds the comments of a page, and the directives (`#! …`) in them. A comment is `<!-- … -->` or `<!--- … --->`. MDX,
//! which is Markdown with JSX, has `{/* … */}` instead.

use std::ops::Range;

use super::blocks::{Parsed, Region, covers};
use super::directive::{PageDirective, is_unread_directive};
use super::element::Element;
use crate::runner::directive;

const HTML_OPEN: &str = "<!--";
const HTML_CLOSE: &str = "-->";
const JSX_OPEN: &str = "{/*";
const JSX_CLOSE: &str = "*/}";

impl Region<'_> {
    /// Reads the comments in a piece of HTML, which is given by its offsets in the region's text.
    pub(super) fn read_html_comments(&self, html: Range<usize>, parsed: &mut Parsed) {
        let mut offset = html.start;
        while let Some(found) = self.text.get(offset..html.end).and_then(|rest| rest.find(HTML_OPEN)) {
            let start = offset + found + HTML_OPEN.len();
            let length = self.text.get(start..html.end).and_then(|rest| rest.find(HTML_CLOSE));
            offset = length.map_or(html.end, |length| start + length);
            // A comment whose end was forgotten is not recorded, so that the text below it is still searched for steps.
            if length.is_some() {
                parsed.comments.push(start - HTML_OPEN.len()..offset + HTML_CLOSE.len());
            }
            // `<!--- … --->` has an extra dash at each end. The last dash is dropped only if the first one is there,
            // because in an ordinary comment it may belong to a password.
            let content = self.text.get(start..offset).unwrap_or_default();
            let extra_dashes = usize::from(content.starts_with('-'));
            let end = if extra_dashes > 0 && content.ends_with('-') { offset - 1 } else { offset };
            self.read_comment(start + extra_dashes..end, parsed);
        }
    }

    /// Reads the comments of MDX. CommonMark takes them for text, so this also drops the blocks and comments that
    /// CommonMark has found inside them.
    pub(super) fn read_jsx_comments(&self, parsed: &mut Parsed) {
        let mut comments = Vec::new();
        for (start, _) in self.text.match_indices(JSX_OPEN) {
            let content = self.text.get(start + JSX_OPEN.len()..).unwrap_or_default();
            // Comments do not nest, so the end of this one was forgotten if another begins first.
            let length = content.split(JSX_OPEN).next().and_then(|content| content.find(JSX_CLOSE));
            if let Some(length) = length
                && !covers(&parsed.code, start)
                && !covers(&parsed.comments, start)
            {
                comments.push(start..start + JSX_OPEN.len() + length + JSX_CLOSE.len());
            }
        }

        // The inner lines of a comment are those between its first and its last line.
        let inner_lines_of =
            |it: &Range<usize>| self.index(self.line_of(it.start)) + 1..self.index(self.line_of(it.end - 1));
        let inner_lines: Vec<Range<usize>> = comments.iter().map(inner_lines_of).collect();
        parsed.blocks.retain(|(_, block)| !covers(&inner_lines, block.start));
        parsed.html_blocks.retain(|block| !covers(&inner_lines, self.index(block.start)));
        parsed.elements.retain(|element| !covers(&inner_lines, element.start()));
        parsed.comments.retain(|comment| !covers(&comments, comment.start));

        for comment in comments {
            self.read_comment(comment.start + JSX_OPEN.len()..comment.end - JSX_CLOSE.len(), parsed);
            parsed.comments.push(comment);
        }
        parsed.comments.sort_by_key(|comment| comment.start);
    }

    /// Adds an element for each directive in a comment. `content` has the offsets of the text between the comment's
    /// delimiters.
    fn read_comment(&self, content: Range<usize>, parsed: &mut Parsed) {
        for (at, line) in self.pieces(content) {
            let index = self.index(self.line_of(at));
            let line = line.trim_start_matches([' ', '\t', '>']).trim_end();
            let is_cluster = |rest: &str| rest.trim_start().to_lowercase().starts_with("cluster");
            if line.strip_prefix("#!").is_some_and(|text| text.split("#!").any(is_cluster)) {
                parsed.elements.push(Element::ClusterComment(index));
            }
            if directive(line).is_some() || PageDirective::parse(line).is_some() {
                parsed.elements.push(Element::Directive(index, line.to_owned()));
            } else if is_unread_directive(line) {
                parsed.elements.push(Element::UnreadDirective(index));
            }
        }
    }
}

/// Returns whether a text ends with the mark that opens a comment.
pub(crate) fn opens_comment(text: &str) -> bool {
    [HTML_OPEN, "<!---", JSX_OPEN].iter().any(|mark| text.trim_end().ends_with(mark))
}

/// Returns a line up to the mark that closes a comment.
pub(crate) fn before_comment_end(line: &str) -> &str {
    let end = ["--->", HTML_CLOSE, JSX_CLOSE].iter().filter_map(|mark| line.find(mark)).min();
    end.and_then(|end| line.get(..end)).unwrap_or(line)
}
