//! Checks the script of `-c` and `-f` before it runs on a cluster that keeps its changes, so that a typing error in one
//! line does not leave the lines above it applied.
//!
//! Only what is certain counts. The check ends where it cannot know the next lines: at a pipe, and in another tool.

use super::script::{Line, Lines};
use crate::programs::cloudhsm_mgmt_util::PROGRAM;
use crate::programs::cloudhsm_mgmt_util::script_options::ScriptOptions;
use crate::runner::{OnError, Runner, SessionArguments, code};
use crate::tools::Tool;
use crate::tools::cmu::Outcome;
use crate::tools::grammar::CompletionData;
use crate::ui::{self, MissingPassword, SessionRules};

/// A line at which the script would stop.
struct Stop {
    /// The lines for standard error, each with its line ending.
    report: String,
    exit_code: u8,
    /// Whether only comments and blank lines stand above the line.
    is_first: bool,
}

/// If the script may only be rehearsed, or is certain to stop, reports the lines that show it, and returns the exit
/// code.
pub(in crate::programs::cloudhsm_mgmt_util) fn refusal(
    script: &ScriptOptions,
    options: SessionArguments,
    runner: &Runner,
) -> Option<u8> {
    if let Some(code) = runner.look_ahead(Tool::Cmu, || script.previews()) {
        return Some(code);
    }
    if options.on_error != Some(OnError::Stop) || !runner.clusters.kind.lifetime.outlives_run() {
        return None;
    }
    // The real run gives its own notes and warnings.
    let (stops, _) = ui::capture_reports(|| certain_stops(script, options, runner));
    let first = match stops.as_slice() {
        // A script that stops at its first line changes nothing anyway, so it runs, and prints its usual output.
        [] | [Stop { is_first: true, .. }] => return None,
        [first, ..] => first,
    };
    stops.iter().flat_map(|stop| stop.report.lines()).for_each(ui::report);
    ui::report(&format!("{PROGRAM}: nothing was run, because the script would have stopped part of the way"));
    Some(first.exit_code)
}

fn certain_stops(script: &ScriptOptions, options: SessionArguments, runner: &Runner) -> Vec<Stop> {
    let script = ui::script_of(script.open_until_pipe(), &Tool::Cmu.language(&CompletionData::default()));
    let directives = Some(runner.directive_support(|| 0));
    let rules = SessionRules { directives, ..Tool::Cmu.session_rules(MissingPassword::IsAssumed) };
    let mut lines = Lines::new(script, options, &rules);
    lines.check.reads_variables = true;
    lines.check.is_dev = !runner.clusters.kind.is_lasting();

    let mut stops = Vec::new();
    for is_first in (0_usize..).map(|index| index == 0) {
        let (line, report) = ui::capture_reports(|| lines.next());
        let on_error = lines.options.on_error;
        match line {
            None | Some(Line::Command(Outcome::Quit) | Line::Directive(_, Some(_))) => break,
            Some(Line::Command(Outcome::Failed)) if on_error == Some(OnError::Stop) => {
                stops.push(Stop { report, exit_code: code::FAILED, is_first });
            }
            Some(Line::Command(_)) => {}
            Some(Line::Directive(line, None)) => {
                if let Some(error) = runner.certain_failure(&line.text, on_error) {
                    let report = format!("{}: {error}\n", line.place.shown().unwrap_or_default());
                    stops.push(Stop { report, exit_code: code::WRONG, is_first });
                }
            }
        }
    }
    stops
}
