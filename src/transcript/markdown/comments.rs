//! The comments of a page, and the directives in them: `<!-- … -->`, `<!--- … --->`, and MDX's `{/* … */}`.

use std::ops::Range;

use super::blocks::{Parsed, Region};
use super::directive::{PageDirective, is_unread_directive};
use super::element::Element;
use crate::testbed::directive;

const HTML: (&str, &str) = ("<!--", "-->");
const JSX: (&str, &str) = ("{/*", "*/}");

impl Region<'_> {
    pub(super) fn read_html_comments(&self, html: Range<usize>, parsed: &mut Parsed) {
        let (open, close) = HTML;
        let mut offset = html.start;
        while let Some(found) = self.text.get(offset..html.end).and_then(|rest| rest.find(open)) {
            let start = offset + found + open.len();
            let length = self.text.get(start..html.end).and_then(|rest| rest.find(close));
            offset = length.map_or(html.end, |length| start + length);
            // A comment whose end was forgotten must not hide the steps below it.
            if length.is_some() {
                parsed.comments.push(start - open.len()..offset + close.len());
            }
            // In an ordinary comment, a last dash may belong to a password.
            let content = self.text.get(start..offset).unwrap_or_default();
            let dashes = usize::from(content.starts_with('-'));
            let end = if dashes > 0 && content.ends_with('-') { offset - 1 } else { offset };
            self.read_comment(start + dashes..end, parsed);
        }
    }

    /// Finds the comments that CommonMark takes for text, and drops what it has found inside them.
    pub(super) fn read_jsx_comments(&self, parsed: &mut Parsed) {
        let (open, close) = JSX;
        let mut comments = Vec::new();
        for (start, _) in self.text.match_indices(open) {
            let content = self.text.get(start + open.len()..).unwrap_or_default();
            // Comments do not nest, so the end of this one was forgotten if another begins first.
            let length = content.split(open).next().and_then(|content| content.find(close));
            if let Some(length) = length
                && !covers(&parsed.code, start)
                && !covers(&parsed.comments, start)
            {
                comments.push(start..start + open.len() + length + close.len());
            }
        }

        let lines =
            |it: &Range<usize>| self.index(self.line_of(it.start)) + 1..self.index(self.line_of(it.end - 1));
        let inner_lines: Vec<Range<usize>> = comments.iter().map(lines).collect();
        parsed.blocks.retain(|(_, block)| !covers(&inner_lines, block.start));
        parsed.html_blocks.retain(|block| !covers(&inner_lines, self.index(block.start)));
        parsed.elements.retain(|element| !covers(&inner_lines, element.start()));
        parsed.comments.retain(|comment| !covers(&comments, comment.start));

        for comment in comments {
            self.read_comment(comment.start + open.len()..comment.end - close.len(), parsed);
            parsed.comments.push(comment);
        }
        parsed.comments.sort_by_key(|comment| comment.start);
    }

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
    [HTML.0, "<!---", JSX.0].iter().any(|mark| text.trim_end().ends_with(mark))
}

/// Returns a line up to the mark that closes a comment.
pub(crate) fn before_comment_end(line: &str) -> &str {
    let end = ["--->", HTML.1, JSX.1].iter().filter_map(|mark| line.find(mark)).min();
    end.and_then(|end| line.get(..end)).unwrap_or(line)
}

/// Returns whether one of these ranges, which are in order, has the offset.
fn covers(ranges: &[Range<usize>], offset: usize) -> bool {
    ranges
        .get(ranges.partition_point(|range| range.end <= offset))
        .is_some_and(|range| range.contains(&offset))
}
