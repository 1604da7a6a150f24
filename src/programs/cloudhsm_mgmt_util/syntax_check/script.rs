//! Reads one script as a session would, and reports its faulty lines.

use std::cell::Cell;
use std::rc::Rc;

use crate::cmu::{Mode, Outcome, SyntaxCheck};
use crate::command::CompletionData;
use crate::console::{self, Console, Input, Lines, MissingPassword};
use crate::programs::cloudhsm_mgmt_util::{PROGRAM, language};
use crate::shell::{Tool, code};
use crate::testbed::{Directive, SessionArguments, SessionOptions};

/// The result of one script's check.
pub(super) struct Verdict {
    pub(super) exit_code: u8,
    /// Whether the script has a command, valid or not, or goes on in another tool.
    pub(super) has_command: bool,
}

/// What the script's commands and its directives share.
struct SessionState {
    name: String,
    options: Cell<SessionArguments>,
    mode: Cell<Mode>,
    has_command: Cell<bool>,
}

/// Checks a script that starts with these options.
pub(super) fn check(lines: Lines, options: SessionArguments) -> Verdict {
    let name = match &lines {
        Lines::Stdin => "stdin".to_owned(),
        Lines::Named { name, .. } => name.clone(),
    };
    let state = Rc::new(SessionState {
        name,
        options: options.into(),
        mode: Mode::Global.into(),
        has_command: false.into(),
    });

    let listener = Rc::clone(&state);
    let mut script = lines.into_script(&language(&CompletionData::default()));
    script.expect_commands(Rc::new(Tool::Console), MissingPassword::IsAssumed);
    script.on_comment(Box::new(move |line| listener.follow(line)));

    let mut check = SyntaxCheck::new(script);
    let mut exit_code = 0;
    loop {
        let outcome = match check.script.line("") {
            Input::Given(line) if line.trim().is_empty() => continue,
            Input::Given(line) => state.check_line(&mut check, &line),
            // The script has reported a line that is not text.
            Input::Interrupted => Outcome::Failed,
            Input::Ended => break,
        };

        state.has_command.set(true);
        if outcome == Outcome::Quit {
            break;
        }
        if outcome == Outcome::Failed {
            exit_code = code::FAILED;
        }
    }

    let exit_code = if check.script.is_lost() { code::WRONG } else { exit_code };
    Verdict { exit_code, has_command: state.has_command.get() }
}

impl SessionState {
    fn check_line(&self, check: &mut SyntaxCheck, line: &str) -> Outcome {
        check.caution = self.options.get().over(SessionOptions::default()).caution;
        check.mode = self.mode.get();
        let outcome = check.check_line(line);
        self.mode.set(check.mode);
        outcome
    }

    /// Notes what a directive means for the commands below it, and returns whether those are the console's.
    fn follow(&self, line: &str) -> bool {
        let options = self.options.get();
        match Directive::in_line(line) {
            Some(Directive::Tool(tool, _)) if tool != Tool::Console => {
                console::report(&format!(
                    "{PROGRAM}: {}: note: the lines below `#! tool {}` are not checked",
                    self.name,
                    tool.name()
                ));
                self.has_command.set(true);
                return false;
            }
            Some(Directive::Options(stated)) if stated.or(options) != options => {
                self.options.set(stated.or(options));
                self.mode.set(Mode::Global);
            }
            Some(other) if other.begins_session() && self.mode.get() == Mode::Server => {
                self.mode.set(Mode::Either);
            }
            Some(_) | None => {}
        }
        true
    }
}
