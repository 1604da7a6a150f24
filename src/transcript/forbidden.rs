//! Finds the lines of a transcript, a page or a script that must not run on a cluster. A file with such a line runs
//! nothing.
//!
//! On a lasting cluster, `check` and `record` only read. The runner's guard enforces that while the file runs. This
//! module refuses the file beforehand, by the intent that each of its commands declares.

use protocol::Refusal;

use super::compare::failure_words::shows_failure;
use super::finding::{Finding, FindingKind};
use super::line::{LineKind, is_help};
use super::parsed::{ParsedLine, Source};
use super::read::turns::sections;
use crate::hsms::ClusterKind;
use crate::runner::{Action, Directive, Impact, Needs};
use crate::tools::cli::CliError;
use crate::tools::{Intent, Step, Tool};

/// Returns the lines that a transcript or a page must not have on this cluster; for each reason, only the first.
pub(super) fn in_runbook(lines: &[ParsedLine], cluster: ClusterKind) -> Vec<Finding> {
    let mut errors = Vec::from_iter(first_standard_stream(lines));
    errors.extend(first_forbidden_directive(lines, cluster));
    if cluster.is_lasting() {
        errors.extend(first_change(lines));
        errors.extend(first_failed_login(lines));
    }
    errors
}

/// Fails if a script has a line that cannot be recorded on this cluster.
pub(crate) fn refuse_script(script: &str, cluster: ClusterKind) -> Result<(), Finding> {
    let lines = ParsedLine::of_lines(script.lines());
    let change = || first_change_in_script(script).filter(|_| cluster.is_lasting());
    first_forbidden_directive(&lines, cluster)
        .or_else(|| first_standard_stream(&lines))
        .or_else(change)
        .map_or(Ok(()), Err)
}

fn first_change(lines: &[ParsedLine]) -> Option<Finding> {
    (1..).zip(lines).find_map(|(number, parsed)| {
        let below = lines.get(number..)?;
        let (tool, typed) = parsed.whole_command(below)?;
        is_change(tool, &typed).then(|| FindingKind::ChangesLastingCluster.at(number))
    })
}

/// Reports the first command that the file shows to fail at a login.
fn first_failed_login(lines: &[ParsedLine]) -> Option<Finding> {
    (1..).zip(lines).find_map(|(number, parsed)| {
        let below = lines.get(number..)?;
        let (tool, typed) = parsed.whole_command(below)?;
        let own =
            below.iter().take_while(|it| !matches!(it.kind, LineKind::Command(_)) && !it.compares_file());
        let output: String =
            own.filter(|it| it.kind == LineKind::Output).flat_map(|it| [&it.text, "\n"]).collect();

        let has_failed = if tool.intent(&typed) == Some(Intent::LogIn) && !is_help(tool, &typed) {
            shows_failure(&output, &typed)
        } else {
            // A command may first log in by variables such as `CLOUDHSM_PIN`. Such a command may fail for many reasons,
            // and a page has only its text to show which.
            !parsed.variables.is_empty()
                && output.contains(&CliError::from(Refusal::LoginFailure).to_string())
        };
        has_failed.then(|| FindingKind::ShowsFailedLogin.at(number))
    })
}

fn first_change_in_script(script: &str) -> Option<Finding> {
    let lines = Vec::from_iter(files::lines(script));
    sections(&lines).iter().find_map(|section| {
        let (tool, _) = section.target;
        let (index, _) = tool.whole_lines(&section.body()).find(|(_, line)| is_change(tool, line))?;
        Some(FindingKind::ChangesLastingCluster.at(section.body_offset() + index + 1))
    })
}

fn is_change(tool: Tool, typed: &str) -> bool {
    tool.intent(typed).is_some_and(|intent| intent.step() != Step::Read) && !is_help(tool, typed)
}

/// Reports the first `#! file` that names a standard stream, such as `/dev/stdout`.
fn first_standard_stream(lines: &[ParsedLine]) -> Option<Finding> {
    for (number, parsed) in (1..).zip(lines) {
        if let Some(Directive { action: Action::File(path), .. }) = parsed.directive()
            && files::is_standard_stream(path)
        {
            return Some(FindingKind::FileIsStandardStream.at(number));
        }
    }
    None
}

/// Reports the first directive that the cluster does not allow, such as `#! setup` on a lasting cluster.
fn first_forbidden_directive(lines: &[ParsedLine], cluster: ClusterKind) -> Option<Finding> {
    let is_forbidden = |directive: &Directive<'_>| {
        !directive.needs.are_met_by(cluster) && !directive.is_passed_over_on(cluster)
    };
    (1..).zip(lines).find_map(|(number, parsed)| {
        if parsed.source == Source::Hidden && !cluster.is_for_tests() {
            return Some(FindingKind::NeedsTestClusterOrRehearsal("a hidden line".to_owned()).at(number));
        }
        let line = parsed.prompted().or(parsed.answer()).map_or(parsed.text.as_str(), |(_, typed)| typed);
        if Directive::is_demand(line) && !Needs::Rehearsal.are_met_by(cluster) {
            return Some(FindingKind::NeedsRehearsal.at(number));
        }
        let directive = parsed.directive().filter(is_forbidden)?;
        let kind = match (directive.needs, directive.impact) {
            (Needs::Faults, Impact::Deletes) => {
                FindingKind::NeedsTestClusterOrRehearsal("a fault".to_owned())
            }
            (Needs::Faults, _) => FindingKind::FaultOnLastingCluster,
            (Needs::Nothing | Needs::TestCluster | Needs::Rehearsal, _) => {
                let keyword = parsed.text.split_once("#!")?.1.split_whitespace().next()?;
                if directive.is_passed_over_on(ClusterKind::DISPOSABLE) {
                    FindingKind::NeedsTestClusterOrRehearsal(format!("`#! {keyword}`"))
                } else {
                    FindingKind::NeedsTestCluster(format!("`#! {keyword}`"))
                }
            }
        };
        Some(kind.at(number))
    })
}
