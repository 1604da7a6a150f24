//! Reads one script as a session would, and reports its faulty lines.

use crate::programs::cloudhsm_mgmt_util::PROGRAM;
use crate::runner::{Action, Directive, Impact, SessionArguments, SessionOptions, code};
use crate::tools::Tool;
use crate::tools::cmu::{Mode, Outcome, SyntaxCheck};
use crate::ui::{
    self, ConsoleInput, DirectiveLine, Event, Input, InputKind, MissingPassword, Reply, Script, SessionRules,
};

/// The result of one script's check.
pub(super) struct Verdict {
    pub(super) exit_code: u8,
    /// Whether the script has a command, valid or not, or goes on in another tool.
    pub(super) has_command: bool,
}

/// A script that is being checked, with the options that are in effect at its current line.
pub(super) struct Lines {
    pub(super) check: SyntaxCheck,
    pub(super) options: SessionArguments,
}

/// A line that has been checked.
pub(super) enum Line {
    /// A command, whose error has been reported if it has one.
    Command(Outcome),
    /// A directive, valid or not. The check ends below it if it starts another tool.
    Directive(DirectiveLine, Option<Tool>),
}

/// Checks a script that starts with these options.
pub(super) fn check(script: Script, options: SessionArguments) -> Verdict {
    let mut lines = Lines::new(script, options, &Tool::Cmu.session_rules(MissingPassword::IsAssumed));
    let mut verdict = Verdict { exit_code: 0, has_command: false };

    while let Some(line) = lines.next() {
        let outcome = match line {
            Line::Directive(_, None) => continue,
            Line::Directive(_, Some(tool)) => {
                note_other_tool(&lines.check, tool);
                Outcome::Quit
            }
            Line::Command(outcome) => outcome,
        };
        verdict.has_command = true;
        if outcome == Outcome::Quit {
            break;
        }
        if outcome == Outcome::Failed {
            verdict.exit_code = code::FAILED;
        }
    }

    // If reading has failed, the rest of the script was not checked.
    if lines.check.script.status().is_lost {
        verdict.exit_code = code::WRONG;
    }
    verdict
}

impl Lines {
    pub(super) fn new(mut script: Script, options: SessionArguments, rules: &SessionRules) -> Self {
        script.carry_over().begin_session(options.unattended_options());
        script.notify(Event::SessionBegins(rules));
        Self { check: SyntaxCheck::new(script), options }
    }

    /// Checks the next line that is not blank. Returns `None` at the end of the script.
    pub(super) fn next(&mut self) -> Option<Line> {
        let Self { check, options } = self;
        check.caution = options.over(SessionOptions::default()).caution;
        loop {
            return Some(match check.script.read("", InputKind::BARE_COMMAND) {
                Reply::Directive(line) => {
                    let other_tool =
                        Directive::in_line(&line.text).and_then(|it| apply_directive(check, options, &it));
                    Line::Directive(line, other_tool)
                }
                Reply::Input(Input::Given(line)) if line.trim().is_empty() => continue,
                Reply::Input(Input::Given(line)) => Line::Command(check.check_line(&line)),
                // The line is not valid text, which the script's reader has already reported.
                Reply::Input(Input::Interrupted) => Line::Command(Outcome::Failed),
                Reply::Input(Input::Ended) | Reply::NoAnswer => return None,
            });
        }
    }
}

fn note_other_tool(check: &SyntaxCheck, tool: Tool) {
    let name = check.script.name().unwrap_or_default();
    let later = if check.script.has_later_sources() { ", nor is any later -c or -f" } else { "" };
    ui::report(&format!(
        "{PROGRAM}: {name}: note: the lines below `#! tool {}` are not checked{later}",
        tool.name()
    ));
}

/// Notes what a directive means for the commands below it. Returns the other tool that it starts, if any.
fn apply_directive(
    check: &mut SyntaxCheck,
    options: &mut SessionArguments,
    directive: &Directive<'_>,
) -> Option<Tool> {
    match directive.action {
        Action::Tool(tool, _) if tool != Tool::Cmu => return Some(tool),
        // Changed options start a new session, which begins in global mode.
        Action::Options(stated) if stated.or(*options) != *options => {
            *options = stated.or(*options);
            check.mode = Mode::Global;
            check.script.carry_over().begin_session(options.unattended_options());
        }
        // Whether this directive really starts a new session, and so leaves server mode, depends on the cluster.
        _ if directive.impact == Impact::BeginsSession && check.mode == Mode::Server => {
            check.mode = Mode::Either;
        }
        _ => {}
    }
    None
}
