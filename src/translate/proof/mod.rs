//! Whether scripts and their translation do the same. Each runs on a development cluster of its own: the old lines through the
//! old tools, the printed commands through a shell. Then the outcomes, users, passwords, keys and output files are compared.

mod inventory;
mod new;
mod old;
mod preparation;

use std::path::Path;
use std::{fs, io};

use tempfile::tempdir;

use super::{New, Options, Translation};
use crate::testbed::TestbedError;
use files::with_scratch;
use inventory::inventory;
use preparation::Prepared;

/// Names the directory that takes the place of all files which `cloudhsm-cli` writes.
pub const SCRATCH: &str = "CLOUDHSM_SCRATCH_DIRECTORY";

/// Why the scripts were not run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages say it")]
pub enum ProofError {
    #[error("set-up: {0}")]
    Testbed(#[from] TestbedError),
    #[error("{}", files::without_number(.0))]
    Io(#[from] io::Error),
    #[error("cloudhsm-cli must be in the same directory as this program; `cargo build` builds both")]
    NoCli,
}

/// The result of a check.
#[derive(Default)]
pub struct Report {
    /// How many old commands ran, and how many of them succeeded.
    pub old: (usize, usize),
    /// The same for the new commands.
    pub new: (usize, usize),
    /// The commands whose outcomes differ: the index of the script, the number of the line, and how.
    pub differences: Vec<(usize, usize, String)>,
    /// The commands that failed on both sides, and so prove nothing.
    pub unproven: Vec<(usize, usize, String)>,
    /// Whether a command other than a login succeeded on both sides.
    pub has_proof: bool,
    /// The old and the new cluster afterwards, as text.
    pub clusters: [String; 2],
}

/// Translates again with what a run of the old scripts shows, if their cluster is known and they have no branches.
pub(super) fn retranslate(mut first: Translation, options: &Options) -> Result<Translation, ProofError> {
    let has_branches =
        first.sources.iter().filter_map(|source| source.shell.as_ref()).any(|shell| shell.has_branches);
    let has_clusters = first
        .all_sessions()
        .zip(first.all_sessions().skip(1))
        .any(|(one, next)| one.2.config != next.2.config);
    if has_branches || has_clusters || !preparation::is_cluster_known(&first, options) {
        return Ok(first);
    }
    let (prepared, scratch) = (Prepared::new(&first, options)?, tempdir()?);
    with_scratch(scratch.path(), || {
        let runs = old::run(&first, &prepared)?;
        let commands =
            first.sources.iter_mut().flat_map(|source| &mut source.sessions).flat_map(|it| &mut it.commands);
        for (command, run) in commands.zip(runs.into_iter().flatten()) {
            let Some(run) = run else { continue };
            // A saved session knows better.
            if command.seen.handles.is_empty() {
                command.seen.handles = run.handles;
            }
            command.seen.users = run.users.into_iter().chain(command.seen.users.clone()).collect();
        }
        Ok(Translation::of_sources(first.sources, options))
    })
}

/// Runs both scripts. Nothing of a shell script runs but its calls of the tools: each once, in order.
///
/// # Errors
///
/// If a cluster does not start, the set-up fails, or there is no shell or no `cloudhsm-cli`.
pub fn check(translation: &Translation, options: &Options) -> Result<Report, ProofError> {
    let (before, after) = (Prepared::new(translation, options)?, Prepared::new(translation, options)?);
    // The scripts write keys and signatures of throw-away clusters, under the names of the user's real files.
    let (old_files, new_files) = (tempdir()?, tempdir()?);
    let runs = with_scratch(old_files.path(), || old::run(translation, &before))?;
    let mut report = Report::default();
    for ((script, session, translated), runs) in translation.all_sessions().zip(runs) {
        let mut answers = new::run(translation, (session, translated), &after, new_files.path())?.into_iter();
        for (step, run) in translated.steps.iter().zip(runs) {
            let answers: Vec<_> = answers.by_ref().take(step.new.lines().len()).collect();
            let Some(name) = step.name.filter(|_| !step.new.lines().iter().any(|line| line.is("quit")))
            else {
                continue;
            };
            let old = run.map(|run| run.failure);
            report.count(old.as_ref(), &answers);
            let failure = answers.into_iter().flatten().next();
            let at = |text: String| (script, step.number, format!("{name} {text}"));
            match (&step.new, old.unwrap_or_else(|| Some("it did not run".to_owned())), failure) {
                (New::Needless(_) | New::Lost(..), ..) => {}
                (_, None, None) => report.has_proof |= !["loginHSM", "logoutHSM"].contains(&name),
                (_, Some(_), Some(why)) => {
                    report.unproven.push(at(format!("failed on both clusters: {why}")));
                }
                (_, None, Some(why)) => {
                    report.differences.push(at(format!("succeeded, but its translation failed: {why}")));
                }
                (_, Some(why), None) => {
                    report.differences.push(at(format!("failed, but its translation succeeded: {why}")));
                }
            }
        }
    }
    let described = |prepared, files: &Path| Ok::<_, io::Error>(inventory(prepared) + &written(files)?);
    report.clusters = [described(&before, old_files.path())?, described(&after, new_files.path())?];
    Ok(report)
}

impl Report {
    fn count(&mut self, old: Option<&Option<String>>, new: &[Option<String>]) {
        for (side, failure) in old.into_iter().map(|it| (0, it)).chain(new.iter().map(|it| (1, it))) {
            let (ran, succeeded) = if side == 0 { &mut self.old } else { &mut self.new };
            (*ran, *succeeded) =
                (ran.saturating_add(1), succeeded.saturating_add(usize::from(failure.is_none())));
        }
    }
}

/// The output files, by the hashes of their paths. Their content is random, as the keys are.
fn written(scratch: &Path) -> io::Result<String> {
    let line =
        |entry: io::Result<fs::DirEntry>| Ok(format!("output file {}\n", entry?.file_name().display()));
    let mut lines: Vec<String> = fs::read_dir(scratch)?.map(line).collect::<io::Result<_>>()?;
    lines.sort();
    Ok(lines.concat())
}
