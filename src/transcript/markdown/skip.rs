//! Applies `#! skip`, which leaves out the next element of a page that has code or a step.
//!
//! The directive stays pending while it passes over other elements, such as prose. If those used it up, the block that
//! the author meant to skip would run.

use super::LeftOut;
use super::directive::PageDirective;
use super::element::{Element, Stray};
use super::lost_step::has_command_in_any_form;
use super::reader::{Mode, Reader, has_command_prompt};
use crate::transcript::finding::FindingKind;

impl Reader {
    /// Applies a pending `#! skip` to an element. Returns `true` if the caller must not read the element.
    pub(super) fn skips(&mut self, element: &Element) -> bool {
        let Some((index, Mode::Skip)) = self.pending else { return false };
        if !has_code_or_step(element) {
            // The directive stays pending. A `Strays` or `Code` element that gets here is only prose, and is not read.
            // All other elements are still read.
            let is_text = matches!(element, Element::Strays(..) | Element::Code(_));
            if is_text || matches!(element, Element::Heading(_) | Element::Container(..)) {
                self.is_skip_distant = true;
            }
            return is_text;
        }
        if self.is_skip_distant {
            self.page.warnings.push(FindingKind::DistantSkip(element.start() + 1).at(index + 1));
        }
        self.pending = None;
        self.leave_out_skipped(element.start());
        if has_command_to_skip(element) {
            self.last_skipped = Some(element.start());
        }
        true
    }

    pub(super) fn leave_out_skipped(&mut self, index: usize) {
        self.lacks_output = false;
        self.page.left_out.push((index + 1, LeftOut::Skipped));
    }

    /// Reports an error if a `#! skip` within a block stands above input, which is the line with this index. The
    /// directive cannot skip a part of a block, and would skip the next block instead.
    pub(super) fn refuse_skip_in_block(&mut self, index: usize) {
        if self.layout.lines.get(index).is_some_and(|line| line.parsed.kind.is_typed())
            && let Some((skip, _)) = self.pending.take_if(|(_, mode)| *mode == Mode::Skip)
        {
            self.fail(skip, FindingKind::SkipInBlock);
        }
    }
}

/// Returns whether an element uses up a pending `#! skip`.
fn has_code_or_step(element: &Element) -> bool {
    match element {
        // If a note stands in a quotation, CommonMark takes its indented body for code. Such a block counts only if it
        // has a command.
        Element::Code(block) => block.info.is_some() || !block.may_be_prose || has_command_to_skip(element),
        Element::Preformatted(..) => true,
        Element::Strays(_, strays) => strays.iter().any(Stray::is_step),
        Element::Container(_, elements) => {
            elements.iter().any(|it| has_code_or_step(it) || is_hidden_step(it))
        }
        Element::Directive(..)
        | Element::ClusterComment(_)
        | Element::UnreadDirective(_)
        | Element::Heading(_) => false,
    }
}

/// Returns whether an element is a comment's `#! run COMMAND`, or its directive for the runner, such as `#! setup`.
fn is_hidden_step(element: &Element) -> bool {
    matches!(element, Element::Directive(_, line) if matches!(PageDirective::parse(line), None | Some(PageDirective::Run(_))))
}

/// Returns whether an element shows a command, with or without a prompt. Accepts a block with `listUsers`; rejects one
/// with only `ls`, and `#! run listUsers`.
fn has_command_to_skip(element: &Element) -> bool {
    match element {
        Element::Code(block) => has_command_prompt(block) || has_command_in_any_form(block),
        Element::Strays(_, strays) => strays.iter().any(Stray::is_step),
        Element::Container(_, elements) => elements.iter().any(has_command_to_skip),
        Element::Directive(..)
        | Element::ClusterComment(_)
        | Element::UnreadDirective(_)
        | Element::Heading(_)
        | Element::Preformatted(..) => false,
    }
}
