//! Makes steps of *run lines*: the lines of the block below `#! run`, or the single line of `#! run COMMAND`, which
//! readers do not see. `run_line` finds out what each line means.

use std::mem;

use super::block_lines::{continuation, without_blanks_after_backslash};
use super::reader::{Continued, Reader};
use super::run_line::{self, RunLine, RunState};
use super::{LeftOut, shell_line};
use crate::tools::{Tool, cmu};
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{LineKind, is_continued, prompt_of};
use crate::transcript::parsed::{Assignment, ParsedLine, Source};
use crate::transcript::password::{MAX_PASSWORD_PROMPTS, may_prompt};
use crate::transcript::read::layout::Role;
use crate::ui::is_spaced_comment;

impl Reader {
    pub(super) fn read_run_line(&mut self, index: usize, line: &str, source: Source) {
        let line = &(mem::take(&mut self.run_state.unfinished) + without_blanks_after_backslash(line));
        let step = match (LineKind::of(line), self.continued) {
            (LineKind::Blank, _) => None,
            (LineKind::Directive, _) => return self.read_directive(index, line.trim(), Role::Hidden),
            (_, Some(continued)) => {
                let text = continuation(line);
                if continued == Continued::Shell {
                    self.continue_for_shell(index, text.trim_start_matches('>'));
                }
                Some(ParsedLine::new(LineKind::Continuation, text))
            }
            _ if self.may_be_password(line) || cmu::is_answer(line) => Some(self.input_step(line, source)),
            (LineKind::Comment, None) => None,
            _ if run_line::is_unfinished(line) => {
                line.trim_end_matches('\\').clone_into(&mut self.run_state.unfinished);
                None
            }
            (_, None) => self.run_line_step(index, line, source),
        };

        let Some(step) = step else { return };
        if !is_continued(step.kind, &step.text) {
            self.continued = None;
        }
        // The lines below a run line's command are not its output. Only a block below `#! output` is.
        self.is_in_session = false;
        self.lacks_output = source == Source::RunBlock;
        self.turns.include(index);
        self.set(index, ParsedLine { source, ..step }, Role::Hidden);
    }

    /// Forgets the state of the run lines at the end of a block. Only the exported login variables last beyond the
    /// block.
    pub(super) fn end_run_block(&mut self) {
        self.run_state =
            RunState { exported: mem::take(&mut self.run_state.exported), ..RunState::default() };
    }

    /// Returns whether a line may be the password for which the last command prompts. This is asked before the line is
    /// taken for a comment or a command, because a password may begin with `#`, or look like an abbreviated command.
    fn may_be_password(&self, line: &str) -> bool {
        self.run_state.passwords_due > 0
            && !is_spaced_comment(line)
            && !line.trim().contains(' ')
            && !shell_line::is_for_shell(line)
            && !Tool::intended(line).is_some_and(|tool| tool.accepts(line))
    }

    /// Returns the step of a line that is neither a comment nor a password. Returns `None` if the line types nothing
    /// into a tool, as with `export`.
    fn run_line_step(&mut self, index: usize, line: &str, source: Source) -> Option<ParsedLine> {
        match run_line::read(line, self.turns.current) {
            Ok(RunLine::Command { tool, typed, is_for_shell }) => {
                let continued = if is_for_shell { Continued::Shell } else { Continued::Prompt };
                return Some(self.command_step(index, (tool, typed), continued, source));
            }
            Ok(RunLine::Single { typed, prefix }) => {
                return Some(self.single_command_step(index, typed, prefix, source));
            }
            Ok(RunLine::Input) => return Some(self.input_step(line, source)),
            Ok(RunLine::Start(tool)) => {
                self.turns.start(tool);
                self.turns.current = Some(tool);
            }
            Ok(RunLine::Export(assignments)) => {
                assign(&mut self.run_state.exported, index, assignments);
                // The parsed line is blank, but keeps its source. So `#! run export …` is allowed only on a test
                // cluster, like any other line that readers do not see.
                self.set(index, ParsedLine { source, ..ParsedLine::new(LineKind::Blank, "") }, Role::Prose);
            }
            Ok(RunLine::Shell) => self.page.left_out.push((index + 1, LeftOut::ShellCommand)),
            Err(error) => self.fail(index, error),
        }
        None
    }

    fn command_step(
        &mut self,
        index: usize,
        (tool, typed): (Tool, &str),
        continued: Continued,
        source: Source,
    ) -> ParsedLine {
        self.begin_command(index, tool, typed);
        self.continued = Some(continued);
        self.run_state.command_source = Some(source);
        typed.clone_into(&mut self.run_state.arguments);
        self.run_state.passwords_due = if may_prompt(tool, typed) { MAX_PASSWORD_PROMPTS } else { 0 };
        ParsedLine::new(LineKind::Command(tool), format!("{}{typed}", prompt_of(tool)))
    }

    /// Returns the step for a shell's call of `cloudhsm-cli`, such as `cloudhsm-cli user list`. `prefix` has the login
    /// variables before the program's name. If the page has set or unset any login variable, there or above, the
    /// command has a turn and a session of its own.
    fn single_command_step(
        &mut self,
        index: usize,
        typed: &str,
        prefix: Vec<(&str, String)>,
        source: Source,
    ) -> ParsedLine {
        let mut variables = self.run_state.exported.clone();
        assign(&mut variables, index, prefix);
        if variables.is_empty() {
            return self.command_step(index, (Tool::Cli, typed), Continued::Shell, source);
        }
        self.turns.end_turn();
        let step = self.command_step(index, (Tool::Cli, typed), Continued::Shell, source);
        self.turns.end_turn();
        ParsedLine { variables, ..step }
    }

    /// Returns the step of a line that is no command, and so can only answer a prompt. A line of several words is more
    /// likely a mistake than a password. So it may answer a prompt only if the last command has the same `source`.
    fn input_step(&mut self, line: &str, source: Source) -> ParsedLine {
        self.run_state.passwords_due = self.run_state.passwords_due.saturating_sub(1);
        let may_answer =
            self.run_state.command_source == Some(source) || !line.trim().contains(char::is_whitespace);
        ParsedLine::new(if may_answer { LineKind::Input } else { LineKind::Unrecognized }, line.trim())
    }

    /// Adds a continued line to a command that is written for a shell, and reports an error if `check` cannot run the
    /// result.
    fn continue_for_shell(&mut self, index: usize, line: &str) {
        self.run_state.arguments = format!("{} {line}", self.run_state.arguments.trim_end_matches('\\'));
        if shell_line::needs_shell(line) {
            self.fail(index, FindingKind::NeedsShell);
        } else if !line.ends_with('\\') && run_line::is_login(&self.run_state.arguments) {
            self.fail(index, FindingKind::OneShotLogin);
        }
    }
}

/// Sets variables, in place of their earlier values. `index` is that of the line which sets them.
fn assign(variables: &mut Vec<Assignment>, index: usize, assignments: Vec<(&str, String)>) {
    for (name, value) in assignments {
        variables.retain(|known| known.name != name);
        variables.push(Assignment { index, name: name.to_owned(), value });
    }
}
