//! Reads one script as a session would, and reports its faulty lines.

use std::io::{Read, Sink};

use crate::programs::cloudhsm_mgmt_util::PROGRAM;
use crate::runner::{Action, Directive, Impact, SessionArguments, SessionOptions, code};
use crate::tools::Tool;
use crate::tools::cmu::{Mode, Outcome, SyntaxCheck};
use crate::ui::{self, ConsoleInput, Event, Input, InputKind, MissingPassword, Reply, Script};

/// The result of one script's check.
pub(super) struct Verdict {
    pub(super) exit_code: u8,
    /// Whether the script has a command, valid or not, or goes on in another tool.
    pub(super) has_command: bool,
}

/// Checks a script that starts with these options.
pub(super) fn check(mut script: Script<Box<dyn Read>, Sink>, mut options: SessionArguments) -> Verdict {
    script.carry_over().begin_session(options.unattended_options());
    script.notify(Event::SessionBegins(&Tool::Cmu.session_rules(MissingPassword::IsAssumed)));
    let mut check = SyntaxCheck::new(script);
    let mut verdict = Verdict { exit_code: 0, has_command: false };

    loop {
        check.caution = options.over(SessionOptions::default()).caution;
        let outcome = match check.script.read("", InputKind::BARE_COMMAND) {
            Reply::Directive(line) => match Directive::in_line(&line.text) {
                Some(Directive { action: Action::Tool(tool, _), .. }) if tool != Tool::Cmu => {
                    note_other_tool(&check, tool);
                    Outcome::Quit
                }
                Some(directive) => {
                    apply_directive(&mut check, &mut options, &directive);
                    continue;
                }
                None => continue,
            },
            Reply::Input(Input::Given(line)) if line.trim().is_empty() => continue,
            Reply::Input(Input::Given(line)) => check.check_line(&line),
            // The line is not valid text, which the script's reader has already reported.
            Reply::Input(Input::Interrupted) => Outcome::Failed,
            Reply::Input(Input::Ended) | Reply::NoAnswer => break,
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
    if check.script.status().is_lost {
        verdict.exit_code = code::WRONG;
    }
    verdict
}

fn note_other_tool(check: &SyntaxCheck, tool: Tool) {
    let name = check.script.name().unwrap_or_default();
    let later = if check.script.has_later_sources() { ", nor is any later -c or -f" } else { "" };
    ui::report(&format!(
        "{PROGRAM}: {name}: note: the lines below `#! tool {}` are not checked{later}",
        tool.name()
    ));
}

/// Notes what a directive means for the commands below it.
fn apply_directive(check: &mut SyntaxCheck, options: &mut SessionArguments, directive: &Directive<'_>) {
    match directive.action {
        // Changed options start a new session, which begins in global mode.
        Action::Options(stated) if stated.or(*options) != *options => {
            *options = stated.or(*options);
            check.mode = Mode::Global;
            check.script.carry_over().begin_session(options.unattended_options());
        }
        // Whether this directive really starts a new session, and so leaves server mode, depends on the cluster.
        _ if directive.impact == Impact::BeginsSession && check.mode == Mode::Server => {
            check.mode = Mode::Either
        }
        _ => {}
    }
}
