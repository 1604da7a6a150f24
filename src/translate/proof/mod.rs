//! Checks that scripts and their translation have the same effect, for `translate --check`.
//!
//! The check has two sides, each with its own development cluster. The old side runs the scripts' lines through the old
//! tools, `cloudhsm_mgmt_util` and `key_mgmt_util`. The new side runs the generated `cloudhsm-cli` commands through a
//! shell. The outcomes, users, passwords, keys and output files are then compared.

mod inventory;
mod new;
mod old;
mod preparation;

use std::path::Path;
use std::{fs, io};

use tempfile::tempdir;

use super::{Options, Rewrite, Translation};
use crate::hsms::ClustersError;
use crate::runner::RunnerError;
use crate::tools::Intent;
use files::with_scratch;
use inventory::inventory;
use preparation::PreparedCluster;

/// The environment variable that redirects all files that `cloudhsm-cli` writes to one directory.
pub(crate) const SCRATCH: &str = "CLOUDHSM_SCRATCH_DIRECTORY";

/// An error that prevented the scripts from running.
#[derive(Debug, thiserror::Error)]
pub enum ProofError {
    #[error("setup: {0}")]
    Runner(#[from] RunnerError),
    #[error("setup: {0}")]
    Clusters(#[from] ClustersError),
    #[error("{}", files::os_error_text(.0))]
    Io(#[from] io::Error),
    #[error("cloudhsm-cli must be in the same directory as this program; `cargo build` builds both")]
    NoCli,
}

/// The error message of a command, or `None` if it has succeeded.
type Failure = Option<String>;

/// The result of a check.
#[derive(Default)]
pub(crate) struct Report {
    /// The number of old commands that ran, and the number that succeeded.
    pub old: (usize, usize),
    /// The number of new commands that ran, and the number that succeeded.
    pub new: (usize, usize),
    /// The commands whose outcomes differ, each as the script's index, the line number and a description.
    pub differences: Vec<(usize, usize, String)>,
    /// The commands that failed on both sides, and so prove nothing. The entries are like those of `differences`.
    pub unproven: Vec<(usize, usize, String)>,
    /// Whether a command other than a login or logout succeeded on both sides.
    pub has_proof: bool,
    /// The final state of the old and of the new cluster, as text.
    pub clusters: [String; 2],
}

/// Completes the `draft` translation of scripts that refer to users or keys by number or label. Runs the old
/// scripts to see what those words stand for, and translates the scripts again.
///
/// Such a run is reliable only if the scripts have no branches, and use one cluster whose initial users and keys are
/// known. Otherwise `draft` is returned unchanged.
pub(super) fn retranslate(mut draft: Translation, options: &Options) -> Result<Translation, ProofError> {
    let has_branches =
        draft.sources.iter().filter_map(|source| source.shell.as_ref()).any(|shell| shell.has_branches);
    let has_several_clusters = draft
        .all_sessions()
        .zip(draft.all_sessions().skip(1))
        .any(|((_, _, one), (_, _, next))| one.config != next.config);
    if has_branches || has_several_clusters || !preparation::is_cluster_known(&draft, options) {
        return Ok(draft);
    }

    let prepared = PreparedCluster::new(&draft, options)?;
    let scratch = tempdir()?;
    with_scratch(scratch.path(), || {
        let runs = old::run(&draft, &prepared)?;

        let commands = draft
            .sources
            .iter_mut()
            .flat_map(|source| &mut source.sessions)
            .flat_map(|item| &mut item.commands);
        for (command, run) in commands.zip(runs.into_iter().flatten()) {
            let Some(run) = run else { continue };
            // If a saved session has shown the handles, its later commands use those, and not the trial run's.
            if command.observed.handles.is_empty() {
                command.observed.handles = run.handles;
            }
            command.observed.users_in_trial = run.users;
            command.observed.keys_in_trial = run.keys;
        }
        Ok(Translation::of_sources(draft.sources, options))
    })
}

/// Runs the old and the new scripts, and compares them. Of a shell script, only the calls of the tools run, once each
/// and in order.
///
/// # Errors
///
/// Fails if a cluster does not start, the setup fails, or the shell or `cloudhsm-cli` is missing.
pub(crate) fn check(translation: &Translation, options: &Options) -> Result<Report, ProofError> {
    let old_cluster = PreparedCluster::new(translation, options)?;
    let new_cluster = PreparedCluster::new(translation, options)?;
    // The scripts would otherwise overwrite the user's real files with keys and signatures from throwaway clusters.
    let old_files = tempdir()?;
    let new_files = tempdir()?;
    let runs = with_scratch(old_files.path(), || old::run(translation, &old_cluster))?;

    let mut report = Report::default();
    for ((script, session, translated), runs) in translation.all_sessions().zip(runs) {
        let mut results =
            new::run(translation, (session, translated), &new_cluster, new_files.path())?.into_iter();
        for (step, run) in translated.steps.iter().zip(runs) {
            // One old command can become several new lines, or none.
            let step_results: Vec<_> = results.by_ref().take(step.new.lines().len()).collect();
            // Skip comments and lines that were not understood, which have no name, and `quit`, which has no result.
            let Some(name) = step.name.filter(|_| !step.new.lines().iter().any(|line| line.is("quit")))
            else {
                continue;
            };

            let old_result = run.map(|run| run.failure);
            report.count(old_result.as_ref(), &step_results);
            let old_failure = old_result.unwrap_or_else(|| Some("it did not run".to_owned()));
            // The translation has failed if any of its lines has.
            let new_failure = step_results.into_iter().flatten().next();
            let entry = |text: String| (script, step.number, format!("{name} {text}"));
            match (&step.new, old_failure, new_failure) {
                (Rewrite::Needless(_) | Rewrite::Lost(..), ..) => {}
                (_, None, None)
                    if matches!(session.tool.intent(name), Some(Intent::LogIn | Intent::LogOut)) => {}
                (_, None, None) => report.has_proof = true,
                (_, Some(_), Some(reason)) => {
                    report.unproven.push(entry(format!("failed on both clusters: {reason}")));
                }
                (_, None, Some(reason)) => {
                    report
                        .differences
                        .push(entry(format!("succeeded, but its translation failed: {reason}")));
                }
                (_, Some(reason), None) => {
                    report
                        .differences
                        .push(entry(format!("failed, but its translation succeeded: {reason}")));
                }
            }
        }
    }

    let describe = |prepared, files: &Path| Ok::<_, io::Error>(inventory(prepared) + &output_files(files)?);
    report.clusters = [describe(&old_cluster, old_files.path())?, describe(&new_cluster, new_files.path())?];
    Ok(report)
}

impl Report {
    /// Counts one old command, if it ran, and the new lines that replace it.
    fn count(&mut self, old: Option<&Failure>, new: &[Failure]) {
        let add = |(ran, succeeded): &mut (usize, usize), failure: &Failure| {
            *ran = ran.saturating_add(1);
            *succeeded = succeeded.saturating_add(usize::from(failure.is_none()));
        };
        if let Some(failure) = old {
            add(&mut self.old, failure);
        }
        for failure in new {
            add(&mut self.new, failure);
        }
    }
}

/// Lists the files that one side has written to its `scratch` directory, where each is named by a hash of the path that
/// the script gave. Their contents are random, like the keys, and are not compared.
fn output_files(scratch: &Path) -> io::Result<String> {
    let line =
        |entry: io::Result<fs::DirEntry>| Ok(format!("output file {}\n", entry?.file_name().display()));
    let mut lines: Vec<String> = fs::read_dir(scratch)?.map(line).collect::<io::Result<_>>()?;
    lines.sort();
    Ok(lines.concat())
}
