//! Checks that scripts and their translation have the same effect.
//!
//! Each side runs on its own development cluster: the old lines through the old tools, and the generated commands
//! through a shell. The outcomes, users, passwords, keys and output files are then compared.

mod inventory;
mod new;
mod old;
mod preparation;

use std::path::Path;
use std::{fs, io};

use tempfile::tempdir;

use super::{Options, Rewrite, Translation};
use crate::testbed::TestbedError;
use files::with_scratch;
use inventory::inventory;
use preparation::PreparedCluster;

/// The environment variable that redirects all files that `cloudhsm-cli` writes to one directory.
pub const SCRATCH: &str = "CLOUDHSM_SCRATCH_DIRECTORY";

/// An error that prevented the scripts from running.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages say it")]
pub enum ProofError {
    #[error("setup: {0}")]
    Testbed(#[from] TestbedError),
    #[error("{}", files::os_error_text(.0))]
    Io(#[from] io::Error),
    #[error("cloudhsm-cli must be in the same directory as this program; `cargo build` builds both")]
    NoCli,
}

/// The result of a check.
#[derive(Default)]
pub struct Report {
    /// The number of old commands that ran, and the number that succeeded.
    pub old: (usize, usize),
    /// The number of new commands that ran, and the number that succeeded.
    pub new: (usize, usize),
    /// The commands whose outcomes differ, each as the script's index, the line number and a description.
    pub differences: Vec<(usize, usize, String)>,
    /// The commands that failed on both sides, and so prove nothing.
    pub unproven: Vec<(usize, usize, String)>,
    /// Whether a command other than a login succeeded on both sides.
    pub has_proof: bool,
    /// The final state of the old and of the new cluster, as text.
    pub clusters: [String; 2],
}

/// Runs the old scripts, and translates them again with the observed handles and users. This needs a single known
/// cluster, and scripts without branches.
pub(super) fn retranslate(mut first: Translation, options: &Options) -> Result<Translation, ProofError> {
    let has_branches =
        first.sources.iter().filter_map(|source| source.shell.as_ref()).any(|shell| shell.has_branches);
    let has_several_clusters = first
        .all_sessions()
        .zip(first.all_sessions().skip(1))
        .any(|(one, next)| one.2.config != next.2.config);
    if has_branches || has_several_clusters || !preparation::is_cluster_known(&first, options) {
        return Ok(first);
    }

    let prepared = PreparedCluster::new(&first, options)?;
    let scratch = tempdir()?;
    with_scratch(scratch.path(), || {
        let runs = old::run(&first, &prepared)?;

        let commands = first
            .sources
            .iter_mut()
            .flat_map(|source| &mut source.sessions)
            .flat_map(|item| &mut item.commands);
        for (command, run) in commands.zip(runs.into_iter().flatten()) {
            let Some(run) = run else { continue };
            // Handles from a saved session take precedence.
            if command.observed.handles.is_empty() {
                command.observed.handles = run.handles;
            }
            command.observed.users = run.users.into_iter().chain(command.observed.users.clone()).collect();
        }
        Ok(Translation::of_sources(first.sources, options))
    })
}

/// Runs the old and the new scripts, and compares them. Of a shell script, only the calls of the tools run, once each
/// and in order.
///
/// # Errors
///
/// Fails if a cluster does not start, the setup fails, or the shell or `cloudhsm-cli` is missing.
pub fn check(translation: &Translation, options: &Options) -> Result<Report, ProofError> {
    let before = PreparedCluster::new(translation, options)?;
    let after = PreparedCluster::new(translation, options)?;
    // The scripts would otherwise overwrite the user's real files with keys and signatures from throwaway clusters.
    let old_files = tempdir()?;
    let new_files = tempdir()?;
    let runs = with_scratch(old_files.path(), || old::run(translation, &before))?;

    let mut report = Report::default();
    for ((script, session, translated), runs) in translation.all_sessions().zip(runs) {
        let mut results = new::run(translation, (session, translated), &after, new_files.path())?.into_iter();
        for (step, run) in translated.steps.iter().zip(runs) {
            let results: Vec<_> = results.by_ref().take(step.new.lines().len()).collect();
            let Some(name) = step.name.filter(|_| !step.new.lines().iter().any(|line| line.is("quit")))
            else {
                continue;
            };

            let old = run.map(|run| run.failure);
            report.count(old.as_ref(), &results);
            let failure = results.into_iter().flatten().next();
            let at = |text: String| (script, step.number, format!("{name} {text}"));
            match (&step.new, old.unwrap_or_else(|| Some("it did not run".to_owned())), failure) {
                (Rewrite::Needless(_) | Rewrite::Lost(..), ..) => {}
                (_, None, None) => report.has_proof |= !["loginHSM", "logoutHSM"].contains(&name),
                (_, Some(_), Some(reason)) => {
                    report.unproven.push(at(format!("failed on both clusters: {reason}")));
                }
                (_, None, Some(reason)) => {
                    report.differences.push(at(format!("succeeded, but its translation failed: {reason}")));
                }
                (_, Some(reason), None) => {
                    report.differences.push(at(format!("failed, but its translation succeeded: {reason}")));
                }
            }
        }
    }

    let describe = |prepared, files: &Path| Ok::<_, io::Error>(inventory(prepared) + &output_files(files)?);
    report.clusters = [describe(&before, old_files.path())?, describe(&after, new_files.path())?];
    Ok(report)
}

impl Report {
    fn count(&mut self, old: Option<&Option<String>>, new: &[Option<String>]) {
        for (side, failure) in old.into_iter().map(|item| (0, item)).chain(new.iter().map(|item| (1, item))) {
            let (ran, succeeded) = if side == 0 { &mut self.old } else { &mut self.new };
            (*ran, *succeeded) =
                (ran.saturating_add(1), succeeded.saturating_add(usize::from(failure.is_none())));
        }
    }
}

/// Lists the output files by the hashes of their paths. Their contents are random, like the keys, and are not compared.
fn output_files(scratch: &Path) -> io::Result<String> {
    let line =
        |entry: io::Result<fs::DirEntry>| Ok(format!("output file {}\n", entry?.file_name().display()));
    let mut lines: Vec<String> = fs::read_dir(scratch)?.map(line).collect::<io::Result<_>>()?;
    lines.sort();
    Ok(lines.concat())
}
