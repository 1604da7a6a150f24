//! Finds the shell command by which a file starts a tool for a rehearsal, such as `cloudhsm_mgmt_util prod --rehearse`.
//!
//! `check` runs no shell command, and sends every session to the cluster of `--config`. The session below such a command
//! would therefore run for real.

use super::element::{CodeBlock, Element};
use super::lost_step::{Joined, joined_lines};
use super::reader::Reader;
use super::shell_line::{started_tool, tool_of_program};
use crate::runner::REHEARSE;
use crate::tools::{Intent, Step};
use crate::transcript::line::{command, shell_command, tool_of};

/// The subcommands that rehearse a file of their own, and no session that the page shows.
const WITHOUT_SESSION: [&str; 2] = ["check", "record"];

/// The names of shells, and of the variable that names the user's shell.
const SHELLS: [&str; 8] = ["SHELL", "bash", "dash", "fish", "ksh", "pwsh", "sh", "zsh"];

/// The characters besides whitespace that end a shell's word, or only quote it.
const WORD_ENDS: [char; 9] = [';', '|', '&', '(', ')', '<', '>', '"', '\''];

impl Reader {
    /// Call this for each block that is not skipped.
    pub(super) fn find_rehearsal(&mut self, block: &CodeBlock) {
        for line in joined_lines(block) {
            self.follow_session(&line);
            let is_read = intent_of(&line).is_some_and(|intent| intent.step() == Step::Read);
            let may_change = command(line.text.trim_start()).is_some() && !is_read;
            if may_change || starts_rehearsal(&line.text) {
                self.page.rehearsal_start = self.page.rehearsal_start.or(self.open_rehearsal);
            }
        }
    }

    /// Call this for each skipped element. A rehearsal that it starts, and does not end, goes on in the next block.
    pub(super) fn skip_rehearsal(&mut self, element: &Element) {
        if let Element::Code(block) = element {
            joined_lines(block).iter().for_each(|line| self.follow_session(line));
        }
    }

    fn follow_session(&mut self, line: &Joined) {
        let typed = shell_command(line.text.trim_start()).unwrap_or_default();
        if starts_rehearsal(&line.text) {
            self.open_rehearsal = Some(line.indices.start + 1);
            self.rehearsed_shell =
                self.rehearsed_shell.or(self.open_rehearsal.filter(|_| runs_shell(&line.text)));
        } else if typed.split_whitespace().next() == Some("exit") {
            self.open_rehearsal = None;
            self.rehearsed_shell = None;
        } else if intent_of(line) == Some(Intent::Quit) || started_tool(&line.text).is_some() {
            self.open_rehearsal = self.rehearsed_shell;
        }
    }
}

/// Returns whether the command after `--` is an interactive shell. Accepts `-- bash -l`; rejects `-- bash change.sh`.
fn runs_shell(line: &str) -> bool {
    let words = line.split_whitespace().skip_while(|word| *word != "--").skip(1);
    let mut words = words.take_while(|word| !word.starts_with('#'));
    let program = words.next().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    SHELLS.contains(&program.trim_matches(['"', '$', '{', '}'])) && words.all(|word| word.starts_with('-'))
}

fn intent_of(line: &Joined) -> Option<Intent> {
    command(line.text.trim_start()).and_then(|(prompt, typed)| tool_of(prompt).intent(typed))
}

/// Returns whether a line runs a tool, or `hsmd exec`, with `--rehearse`. In a sentence, a command is only mentioned if
/// it stands in backticks, which keep its first and last word from matching.
///
/// After a shell's prompt, any program may be an alias or a wrapper of a tool. That does not hold for `--dry-run`, which
/// many other programs have.
pub(in crate::transcript) fn starts_rehearsal(line: &str) -> bool {
    let words = line.split(|it: char| it.is_whitespace() || WORD_ENDS.contains(&it));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let is_tool = |program: &str| tool_of_program(program).is_some();
    let is_known = |pair: &[&str]| match *pair {
        [program, next] => is_tool(program) || (program.rsplit('/').next(), next) == (Some("hsmd"), "exec"),
        _ => false,
    };
    let is_for_session = |before: &[&str]| !before.iter().take(2).any(|word| WITHOUT_SESSION.contains(word));
    match words.windows(2).position(is_known).and_then(|index| words.get(index..)) {
        Some(call) => is_for_session(call) && call.iter().any(|word| REHEARSE.contains(word)),
        None => {
            let is_for_shell = shell_command(line.trim_start()).is_some() || line.starts_with('$');
            let [option, _] = REHEARSE;
            is_for_shell
                && words.contains(&option)
                && !words.iter().any(|word| WITHOUT_SESSION.contains(word))
        }
    }
}
