//! Reads one script as a session would, and reports its faulty lines.

use std::cell::Cell;
use std::io::{Read, Sink};
use std::rc::Rc;

use crate::programs::cloudhsm_mgmt_util::PROGRAM;
use crate::runner::{Directive, SessionArguments, SessionOptions, code};
use crate::tools::Tool;
use crate::tools::cmu::{Mode, Outcome, SyntaxCheck};
use crate::ui::{self, CarryOver, Console, Input, MissingPassword, Script};

/// The result of one script's check.
pub(super) struct Verdict {
    pub(super) exit_code: u8,
    /// Whether the script has a command, valid or not, or goes on in another tool.
    pub(super) has_command: bool,
}

/// The state of the session that the script would run. Both commands and directives (the lines that begin with `#!`)
/// change it.
struct SessionState {
    options: Cell<SessionArguments>,
    /// Whether commands would go to all servers, or to a single server.
    mode: Cell<Mode>,
    carry_over: CarryOver,
    has_command: Cell<bool>,
    /// The tool to which a directive has switched, which ends the check.
    other_tool: Cell<Option<Tool>>,
}

/// Checks a script that starts with these options.
pub(super) fn check(mut script: Script<Box<dyn Read>, Sink>, options: SessionArguments) -> Verdict {
    let state = Rc::new(SessionState {
        options: options.into(),
        mode: Mode::Global.into(),
        carry_over: script.carry_over(),
        has_command: false.into(),
        other_tool: None.into(),
    });
    state.carry_over.begin_session(options.unattended_options());

    let listener = Rc::clone(&state);
    script.expect_commands(Rc::new(Tool::Cmu), MissingPassword::IsAssumed);
    script.on_comment(Box::new(move |line| listener.apply_directive(line)));

    let mut check = SyntaxCheck::new(script);
    let mut exit_code = 0;
    loop {
        let outcome = match check.script.line("") {
            Input::Given(line) if line.trim().is_empty() => continue,
            Input::Given(line) => state.check_line(&mut check, &line),
            // The line is not valid text, which the script's reader has already reported.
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

    if let Some(tool) = state.other_tool.get() {
        let name = check.script.name().unwrap_or_default();
        let later = if check.script.has_later_sources() { ", nor is any later -c or -f" } else { "" };
        ui::report(&format!(
            "{PROGRAM}: {name}: note: the lines below `#! tool {}` are not checked{later}",
            tool.name()
        ));
    }
    // If reading has failed, the rest of the script was not checked.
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

    /// Notes what a directive means for the commands below it. Returns `false`, which ends the check, if those commands
    /// are for another tool than the console.
    fn apply_directive(&self, line: &str) -> bool {
        let options = self.options.get();
        match Directive::in_line(line) {
            Some(Directive::Tool(tool, _)) if tool != Tool::Cmu => {
                self.other_tool.set(Some(tool));
                self.has_command.set(true);
                return false;
            }
            // Changed options start a new session, which begins in global mode.
            Some(Directive::Options(stated)) if stated.or(options) != options => {
                self.options.set(stated.or(options));
                self.mode.set(Mode::Global);
                self.carry_over.begin_session(self.options.get().unattended_options());
            }
            // Whether this directive really starts a new session, and so leaves server mode, depends on the cluster.
            Some(other) if other.begins_session() && self.mode.get() == Mode::Server => {
                self.mode.set(Mode::Either);
            }
            Some(_) | None => {}
        }
        true
    }
}
