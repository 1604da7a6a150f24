//! Runs the sessions of a file on a testbed, one after another.

use std::mem;

use super::compare::Change;
use super::journal::{Entry, Journal};
use super::layout::Layout;
use super::line::{AS_SCRIPT, directive};
use super::password::pin_use;
use super::playback::{Handles, Playback};
use super::recorder::Recorder;
use super::section::{Section, sections};
use super::{Player, Stage, Strictness, banner};
use crate::console::Console;
use crate::kmu;
use crate::shell::{OnError, Shell, Tool};
use crate::testbed::{SessionOptions, Site, Testbed};

/// Replays a transcript. Its sessions may be indented, and have text above and below them.
///
/// # Errors
///
/// If a directive fails.
pub fn replay(transcript: &str, testbed: &Testbed) -> Result<Playback, String> {
    let layout = Layout::of_transcript(transcript);
    let mut played = replay_staged(&layout.transcript(), testbed, testbed, Strictness::AsSaved)?;
    layout.restore(&mut played, str::to_owned);
    Ok(played)
}

/// Returns the sessions of a transcript without their indentation, and with blank lines in place of the text around them.
pub(crate) fn without_prose(transcript: &str) -> String {
    Layout::of_transcript(transcript).transcript()
}

/// Replays sessions that have no text around them, with a custom stage for the directives.
///
/// # Errors
///
/// If a directive fails.
pub fn replay_staged(
    transcript: &str,
    testbed: &Testbed,
    stage: impl Stage,
    strictness: Strictness,
) -> Result<Playback, String> {
    replay_with(transcript, testbed, stage, strictness, |player, target| {
        let journal = player.journal();
        let head = player.head();
        let before = journal.log().printed.len();
        let pin = pin_use(target.0, player.rest());
        let options = player.take_answers(testbed.options(SessionOptions::default()));
        let work = |shell: Option<&mut dyn Shell>| {
            // A session that was copied from a terminal begins with key_mgmt_util's list of commands.
            if head.iter().any(|line| line.contains("Help Commands Available")) {
                journal.print(&kmu::list());
            }
            run_session(shell, &journal, Some((before, &head)), options.on_error, testbed);
        };
        testbed.session_with_pin(target, player, options, pin, work).map_err(|error| error.to_string())
    })
}

/// Replays as [`replay`] does, with a custom stage for the directives. `session` starts each session, and runs it with
/// [`Journal::run`].
///
/// # Errors
///
/// If a directive or `session` fails.
pub fn replay_with<S: Stage>(
    transcript: &str,
    testbed: &Testbed,
    stage: S,
    strictness: Strictness,
    mut session: impl FnMut(&mut Player<S>, (Tool, Option<Site>)) -> Result<(), String>,
) -> Result<Playback, String> {
    let lines: Vec<&str> = transcript.lines().collect();
    let mut player = Player::new(transcript, stage);
    player.strictness = strictness;
    let journal = player.journal();
    journal.log().origins = testbed.origins.clone();
    for section in sections(&lines) {
        player.play_until(section.end());
        player.read_comments();
        check_directives(&journal)?;
        if !player.rest().is_empty() && !journal.log().has_stopped {
            session(&mut player, section.target)?;
        }
        player.finish_session();
        check_directives(&journal)?;
    }
    Ok(evaluate(&journal, transcript, strictness, testbed))
}

/// Runs a script as a pipe does, and returns its transcript.
///
/// # Errors
///
/// If a directive fails.
pub fn record_script(script: &str, testbed: &Testbed, options: SessionOptions) -> Result<Playback, String> {
    record_with(script, testbed, testbed, |console, journal, section, head| {
        let before = journal.log().printed.len();
        let body = section.body();
        let lines: Vec<&str> = body.lines().collect();
        let pin = pin_use(section.target.0, &lines);
        let options = testbed.options(options);
        let work = |shell: Option<&mut dyn Shell>| {
            run_session(shell, journal, head.map(|head| (before, head)), options.on_error, testbed);
        };
        testbed
            .session_with_pin(section.target, console, options, pin, work)
            .map_err(|error| error.to_string())
    })
}

/// Records a script. `session` receives the banner lines to keep, or `None` to keep all.
pub(super) fn record_with(
    script: &str,
    testbed: &Testbed,
    mut stage: impl Stage,
    mut session: impl FnMut(&mut dyn Console, &Journal, &Section<'_>, Option<&[String]>) -> Result<(), String>,
) -> Result<Playback, String> {
    let script = script.replace("\r\n", "\n").replace('\r', "\n");
    let lines: Vec<&str> = script.lines().collect();
    let journal = Journal::default();
    journal.log().origins = testbed.origins.clone();
    let mut has_skipped_prompts = false;
    for mut section in sections(&lines) {
        section.start_at_first_fault();
        for (number, line) in (section.offset + 1..).zip(section.lead()) {
            journal.comment(number, line, &mut stage);
            check_directives(&journal)?;
        }
        journal.log().begin_session();
        let body = section.body();
        let mut recorder =
            Recorder::new(&body, section.body_offset(), section.target.0, &mut stage, journal.clone());
        if !body.is_empty() && !journal.log().has_stopped {
            // The banner stays above a fault: that tells `replay` to connect first.
            let head = directive(&body).is_none().then_some([].as_slice());
            session(&mut recorder, &journal, &section, head)?;
        }
        recorder.finish();
        has_skipped_prompts |= recorder.has_skipped_prompts.get();
        check_directives(&journal)?;
    }
    if has_skipped_prompts {
        journal.log().entries.insert(0, Entry::Kept(format!("{AS_SCRIPT}\n")));
    }
    let mut played = evaluate(&journal, "", Strictness::Exact, testbed);
    // The whole transcript is new text, so the diff shows all of it.
    played.changes = vec![Change::Added(played.text.clone())];
    Ok(played)
}

/// Runs the commands of a tool that has started. `banner` is where its banner begins in the pending output, with the lines
/// that the transcript has of it.
pub(super) fn run_session(
    shell: Option<&mut dyn Shell>,
    journal: &Journal,
    banner: Option<(usize, &[String])>,
    on_error: OnError,
    testbed: &Testbed,
) {
    if let Some((start, head)) = banner {
        let mut log = journal.log();
        log.checks_startup |= banner::trim(&mut log.printed, start, head, shell.is_some());
    }
    journal.run(shell, on_error, testbed);
}

pub(super) fn check_directives(journal: &Journal) -> Result<(), String> {
    journal.log().error.take().map_or(Ok(()), Err)
}

pub(super) fn evaluate(
    journal: &Journal,
    transcript: &str,
    strictness: Strictness,
    testbed: &Testbed,
) -> Playback {
    let mut log = mem::take(&mut *journal.log());
    log.unfired.get_or_insert_with(|| testbed.unused());
    let handles = if testbed.is_configured() { Handles::Unstable } else { Handles::Repeatable };
    Playback::evaluate(log, transcript, strictness, handles)
}

impl Stage for &Testbed {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        self.run_directive(directive).map(|()| String::new()).map_err(|error| error.to_string())
    }

    fn is_cancelled(&self) -> bool {
        self.environment.cancellation.is_raised()
    }
}
