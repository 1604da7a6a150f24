//! `--syntax-check`, which reads a script as a session would, and runs nothing.

use std::cell::Cell;
use std::rc::Rc;

use super::arguments::Arguments;
use super::{PROGRAM, language};
use crate::cmu::{Caution, Mode, Outcome, SyntaxCheck};
use crate::command::CompletionData;
use crate::console::{self, Console, Input, MissingPassword};
use crate::programs::error::ProgramError;
use crate::shell::{Tool, code};
use crate::testbed::{Directive, SessionArguments, SessionOptions};

/// What the script's directives can change.
struct SessionState {
    options: Cell<SessionArguments>,
    mode: Cell<Mode>,
}

/// Reports every faulty line, and returns the exit code.
pub(super) fn run(arguments: &Arguments) -> Result<u8, ProgramError> {
    if arguments.is_typed() {
        return Err(ProgramError::NoScriptToCheck);
    }

    let state = Rc::new(SessionState { options: arguments.session.into(), mode: Mode::Global.into() });
    let listener = Rc::clone(&state);
    let mut script = arguments.lines()?.into_script(&language(&CompletionData::default()));
    script.expect_commands(Rc::new(Tool::Console), MissingPassword::IsAssumed);
    script.on_comment(Box::new(move |line| listener.follow(line)));

    let mut check = SyntaxCheck { script, caution: Caution::Asked, mode: Mode::Global };
    let mut exit_code = 0;
    let mut is_empty = true;
    loop {
        let outcome = match check.script.line("") {
            Input::Given(line) => state.check_line(&mut check, &line),
            // The script has reported a line that is not text.
            Input::Interrupted => Outcome::Failed,
            Input::Ended => break,
        };

        is_empty = false;
        if outcome == Outcome::Quit {
            break;
        }
        if outcome == Outcome::Failed {
            exit_code = code::FAILED;
        }
    }

    // Without -f, a script's name is taken for CONFIG, and a job's empty input is checked in its place.
    if check.script.reads_standard_input() && is_empty && !arguments.config.is_empty() {
        console::warn(PROGRAM, &["warning: standard input has no command; name a script with -f"]);
    }
    Ok(if check.script.is_lost() { code::WRONG } else { exit_code })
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
                    "{PROGRAM}: note: the lines below `#! tool {}` are not checked",
                    tool.name()
                ));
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
