//! Finds the shell command by which a file starts a tool for a rehearsal, such as `cloudhsm_mgmt_util prod --rehearse`.
//!
//! `check` runs no shell command, and sends every session to the cluster of `--config`. The session below such a command
//! would therefore run for real.

use super::element::{CodeBlock, Element};
use super::lost_step::joined_lines;
use super::reader::{Reader, has_command_prompt};
use super::shell_line::{started_tool, tool_of_program};
use crate::runner::REHEARSE;
use crate::transcript::line::command;

/// The subcommands that rehearse a file of their own, and no session that the page shows.
const WITHOUT_SESSION: [&str; 2] = ["check", "record"];

impl Reader {
    /// Call this for each block that is not skipped.
    pub(super) fn find_rehearsal(&mut self, block: &CodeBlock) {
        for line in joined_lines(block) {
            if starts_rehearsal(&line.text) {
                self.page.rehearsal_start.get_or_insert(line.indices.start + 1);
            } else if started_tool(&line.text).is_some() {
                self.skipped_rehearsal = None;
            } else if command(line.text.trim_start()).is_some() {
                self.page.rehearsal_start = self.page.rehearsal_start.or(self.skipped_rehearsal);
            }
        }
    }

    /// Call this for each skipped element. If a block only starts the rehearsal, skipping it does not skip the session
    /// in the next block.
    pub(super) fn skip_rehearsal(&mut self, element: &Element) {
        let Element::Code(block) = element else { return };
        if has_command_prompt(block) {
            self.skipped_rehearsal = None;
        } else if let Some(line) =
            joined_lines(block).into_iter().rfind(|line| started_tool(&line.text).is_some())
        {
            self.skipped_rehearsal = starts_rehearsal(&line.text).then_some(line.indices.start + 1);
        }
    }
}

/// Returns whether a line runs a tool, or `hsmd exec`, with `--rehearse`. In a sentence, a command is only mentioned if
/// it stands in backticks, which keep its first and last word from matching.
pub(in crate::transcript) fn starts_rehearsal(line: &str) -> bool {
    let words: Vec<&str> =
        line.split([' ', '\t', ';', '|', '(', ')']).filter(|word| !word.is_empty()).collect();
    let starts_session = |pair: &[&str]| match *pair {
        [program, "exec"] => program.rsplit('/').next() == Some("hsmd"),
        [program, next] => tool_of_program(program).is_some() && !WITHOUT_SESSION.contains(&next),
        _ => false,
    };
    let mut arguments = words.windows(2).skip_while(|pair| !starts_session(pair)).filter_map(<[_]>::last);
    arguments.any(|word| REHEARSE.contains(word))
}
