//! What `#! skip` covers. If it were used up too early, the block that it protects would run.

use super::LeftOut;
use super::directive::PageDirective;
use super::element::{Element, Stray};
use super::lost_step::has_command_in_any_form;
use super::reader::{Mode, Reader, has_command_prompt};
use crate::transcript::finding::FindingKind;
use crate::transcript::gap::Gap;

impl Reader {
    /// Applies a pending `#! skip` to an element. Returns whether that is not to be read.
    pub(super) fn skips(&mut self, element: &Element) -> bool {
        let Some((index, Mode::Skip)) = self.pending else { return false };
        if !has_code_or_step(element) {
            let is_text = matches!(element, Element::Strays(..) | Element::Code(_));
            if is_text || matches!(element, Element::Heading(_) | Element::Container(..)) {
                self.is_skip_distant = true;
            }
            return is_text;
        }
        if self.is_skip_distant {
            self.page.warnings.push(FindingKind::DistantSkip(element.start() + 1).at(index + 1));
            self.page.note_lost(index + 1, Gap::DISTANT_SKIP);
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

    /// Refuses a `#! skip` of the current block if this line below it is typed. It would skip the next block instead.
    pub(super) fn refuse_skip_in_block(&mut self, index: usize) {
        if self.layout.lines.get(index).is_some_and(|line| line.step.kind.is_typed())
            && let Some((skip, _)) = self.pending.take_if(|(_, mode)| *mode == Mode::Skip)
        {
            self.fail(skip, FindingKind::SkipInBlock);
        }
    }
}

fn has_code_or_step(element: &Element) -> bool {
    match element {
        // The body of a note in a quotation is indented, and so is taken for code.
        Element::Code(block) => block.info.is_some() || !block.is_doubtful || has_command_to_skip(element),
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
