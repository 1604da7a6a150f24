//! Searches a page's text outside code blocks and comments. It finds the headings, the `<pre>` blocks, and the lines
//! that look like commands or directives, which `check` would not run there.

use std::ops::Range;

use pulldown_cmark::{Event, Options, Parser, Tag};

use super::blocks::{Parsed, Region};
use super::directive::is_unread_directive;
use super::element::{Element, Stray};
use super::html::{Context, Renderer};
use super::lost_step::is_command_in_any_form;
use super::stray::{self, Place};
use crate::transcript::finding::FindingKind;

impl Region<'_> {
    /// Returns the elements outside code and comments. Steps are grouped by paragraph or HTML block.
    pub(super) fn prose(&self, parsed: &Parsed) -> Vec<Element> {
        let visible = self.without_comments(parsed);
        let is_code = parsed.code_lines(self);
        let contexts = self.contexts(is_code.len());
        let mut renderer = Renderer::default();
        let mut html_blocks = parsed.html_blocks.iter().peekable();
        let mut elements = Vec::new();
        let mut group: Vec<Stray> = Vec::new();

        for (((at, line), is_code), context) in visible.split('\n').enumerate().zip(is_code).zip(contexts) {
            while html_blocks.next_if(|block| block.end <= at).is_some() {}
            let is_html = html_blocks.peek().is_some_and(|block| block.contains(&at));
            let index = self.index(at);
            let is_blank = line.trim_matches([' ', '\t', '>']).is_empty();
            if !is_code && !is_blank {
                // A line that begins with `|` counts as a table row, even if the table is malformed.
                let is_row = stray::without_markers(line).starts_with('|') && !renderer.is_in_pre;
                let context = if is_row { Context::Table } else { context };
                let rendered = renderer.render(line, context);
                if rendered.iter().any(|(_, context)| *context == Context::Heading) {
                    elements.push(Element::Heading(index));
                }
                match stray_in(index, &rendered) {
                    // Text in a table cell is never a step, even inside `<pre>`.
                    Some(_) if context == Context::Table => group.push(Stray { index, finding: None }),
                    Some(stray) => group.push(stray),
                    None if is_unread_directive(line) => elements.push(Element::UnreadDirective(index)),
                    None => {}
                }
            }

            // A group ends with its paragraph or `<pre>` block, and at a line that may have a directive. Within an HTML
            // block, a blank line ends nothing.
            if is_code || line.contains("</pre>") || self.line(at).contains("#!") || (is_blank && !is_html) {
                elements.extend(take_group(&mut group));
            }
        }
        elements.extend(take_group(&mut group));

        let is_preformatted = |lines: &&Range<usize>| self.line(lines.start).trim_start().starts_with("<pre");
        let preformatted = parsed.html_blocks.iter().filter(is_preformatted);
        elements.extend(
            preformatted.map(|it| Element::Preformatted(self.index(it.start), self.index(it.end - 1))),
        );
        elements
    }

    /// Returns the region's text without its comments. Their line breaks stay, so that the lines keep their positions.
    fn without_comments(&self, parsed: &Parsed) -> String {
        let mut visible = String::with_capacity(self.text.len());
        let mut offset = 0;
        for comment in &parsed.comments {
            visible.push_str(self.text.get(offset..comment.start).unwrap_or_default());
            visible.extend(self.text.get(comment.clone()).unwrap_or_default().matches('\n'));
            offset = comment.end;
        }
        visible + self.text.get(offset..).unwrap_or_default()
    }

    /// Returns for each of the region's `count` lines whether Markdown makes it part of a heading or a table. This
    /// parses the text again, because tables are no part of CommonMark, and enabling them in the main parse would
    /// change which lines are code.
    fn contexts(&self, count: usize) -> Vec<Context> {
        let mut contexts = vec![Context::Text; count];
        for (event, range) in Parser::new_ext(&self.text, Options::ENABLE_TABLES).into_offset_iter() {
            let context = match event {
                Event::Start(Tag::Heading { .. }) => Context::Heading,
                Event::Start(Tag::Table(_)) => Context::Table,
                _ => continue,
            };
            let lines = self.line_of(range.start)..=self.line_of(range.end.saturating_sub(1));
            contexts.get_mut(lines).unwrap_or_default().fill(context);
        }
        contexts
    }
}

/// Looks for a step in the `rendered` lines, which a browser shows for the page's line with this index. If there are
/// several, the most serious is returned: first a definite step, then a line that only resembles a step, and last a
/// mention in a heading or a table.
fn stray_in(index: usize, rendered: &[(String, Context)]) -> Option<Stray> {
    let stray = |(line, context): &(String, Context)| {
        let finding = match (stray::in_prose(line), context) {
            (None, Context::Preformatted) if is_command_in_any_form(line, Place::Code) => {
                Some(FindingKind::LostStepInPre)
            }
            (None, _) => return None,
            (Some(error), Context::Preformatted) => Some(error),
            (Some(error), Context::Text) => stray::softened_unless_certain(line, error),
            (Some(_), Context::Heading | Context::Table) => None,
        };
        Some(Stray { index, finding })
    };
    rendered.iter().filter_map(stray).max_by_key(|stray| (stray.is_step(), stray.finding.is_some()))
}

/// Empties the group, and returns its lines as one element. Returns `None` if it has no lines.
fn take_group(group: &mut Vec<Stray>) -> Option<Element> {
    Some(Element::Strays(group.first()?.index, std::mem::take(group)))
}
