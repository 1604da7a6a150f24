//! Plays one file of `check`, once or several times, unless a rule refuses the file before it runs.

use std::rc::Rc;

use files::{AccessLog, UnusualSpace};

use super::CheckArguments;
use crate::programs::cloudhsm_mgmt_util::batch::Worker;
use crate::programs::cloudhsm_mgmt_util::hsms::Hsms;
use crate::programs::cloudhsm_mgmt_util::record::{Recording, reject_passwords};
use crate::runner::Runner;
use crate::transcript::check::verdict;
use crate::transcript::text_file::TextFile;
use crate::transcript::{Finding, FindingKind, Kind, Playback, PlayedAs, Prepared, refuse_conflicts};
use crate::ui;

impl CheckArguments {
    /// Replays a transcript or a page. With `--update`, also records a script, which turns it into a transcript.
    pub(super) fn play(
        &self,
        hsms: &Hsms,
        file: &TextFile,
        worker: &Worker,
    ) -> Result<Playback, Vec<Finding>> {
        let played = match (&file.runbook, file.saved.kind()) {
            (Some(runbook), _) => {
                let prepared = runbook.prepare(&self.values, hsms.kind)?;
                refuse_warnings(file)?;
                if !runbook.has_sessions() {
                    return Ok(Playback::default());
                }

                // Unless the file has the comment by which `record` notes skipped prompts, it may have been copied from
                // a person's terminal. Testing that takes a second play, and so a new cluster.
                let may_replay_as_person = !runbook.is_recording() && !self.hsms.is_configured();
                if may_replay_as_person {
                    self.replay_as_program_or_person(hsms, file, &prepared, worker)
                } else {
                    self.replay(hsms, file, &prepared, PlayedAs::Program, worker)
                }
            }
            (None, Kind::Script) if self.update => {
                refuse_conflicts(&file.saved.text)?;
                reject_passwords(&self.hsms, file)?;
                refuse_warnings(file)?;
                let setup = self.hsms.setup.as_deref();
                let recording =
                    Recording { script: file, setup, directives: &[], destination: file.directory() };
                recording.run(hsms, worker)
            }
            (None, Kind::Script) => Err(FindingKind::Script.into()),
            (None, Kind::Other) if self.update => {
                return Err(vec![FindingKind::NoSession.into(), file.saved.why_no_script()]);
            }
            (None, Kind::Transcript | Kind::Other) => Err(FindingKind::NoSession.into()),
        };

        played.map_err(|error| vec![error])
    }

    /// Plays a file whose session may have been driven by a program or typed by a person. The tools print different
    /// prompts and hints for each.
    ///
    /// The first play is as a program. If it does not confirm all of the file's lines and has used no pipe or device,
    /// the file is played again as a person, on a new cluster. The play that confirms more lines is returned, or the
    /// first play if they are equal.
    fn replay_as_program_or_person(
        &self,
        hsms: &Hsms,
        file: &TextFile,
        prepared: &Prepared<'_>,
        worker: &Worker,
    ) -> Result<Playback, Finding> {
        let accesses = AccessLog::start();
        let played = self.replay(hsms, file, prepared, PlayedAs::Program, worker)?;
        // A pipe cannot be read twice.
        if played.mismatch_count() == 0 || played.has_used_stream || accesses.take().has_stream {
            return Ok(played);
        }
        match ui::capture_reports(|| self.replay(hsms, file, prepared, PlayedAs::Person, worker)) {
            (Ok(again), _) if again.mismatch_count() < played.mismatch_count() => Ok(again),
            (Ok(_) | Err(_), _) => Ok(played),
        }
    }

    fn replay(
        &self,
        hsms: &Hsms,
        file: &TextFile,
        prepared: &Prepared<'_>,
        played_as: PlayedAs,
        worker: &Worker,
    ) -> Result<Playback, Finding> {
        let play = |runner: &Rc<Runner>| prepared.replay(runner, played_as, None);
        if self.update { hsms.run_to_save(file, worker, play) } else { hsms.run(file, worker, play) }
    }
}

/// Fails if the file has a warning that is known before it runs.
fn refuse_warnings(file: &TextFile) -> Result<(), Vec<Finding>> {
    let spaces = file.saved.input_lines().filter(|(_, line)| UnusualSpace::find(line).is_some());
    let mut warnings: Vec<Finding> = spaces.map(|(number, _)| FindingKind::UnusualSpace.at(number)).collect();
    warnings.extend(file.page().iter().flat_map(|page| page.warnings.iter().cloned()));
    if verdict::escalate(&mut warnings, FindingKind::WarnedAtReading) { Err(warnings) } else { Ok(()) }
}
