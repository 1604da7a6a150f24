//! Replays a transcript, or records a script.
//!
//! A script has only input, whereas a transcript also has the prompts and the expected output. Both may have
//! directives, such as `#! clone 1`, which a [`Stage`] runs.

use super::recorder::{RecordedRun, Recorder};
use super::sessions;
use crate::runner::{Directed, Runner, SessionOptions};
use crate::tools::Session;
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::whole::Change;
use crate::transcript::finding::Finding;
use crate::transcript::form::Form;
use crate::transcript::journal::{Entry, Journal};
use crate::transcript::line::{AS_SCRIPT, directive, redacted};
use crate::transcript::parsed::ParsedLine;
use crate::transcript::password::pin_use;
use crate::transcript::read::turns::{Section, sections, turns};
use crate::transcript::{Playback, Player, Stage, Strictness};
use crate::ui::Console;

/// Replays sessions that have no text around them, with a custom stage for the directives.
///
/// # Errors
///
/// If a directive fails.
pub fn replay_staged(
    transcript: &str,
    runner: &Runner,
    stage: impl Stage,
    strictness: Strictness,
) -> Result<Playback, String> {
    let player = Player::of_transcript(transcript, strictness, stage);
    sessions::play(player, &turns(transcript), runner, None).map_err(Finding::message)
}

/// Runs a script as if it were piped into the tool, and returns its transcript.
pub(crate) fn record_sessions(script: &str, runner: &Runner) -> Result<Playback, Finding> {
    let lines: Vec<&str> = files::lines(script).collect();
    let journal = Journal::default();
    journal.join(runner);
    let run = RecordedRun { journal: &journal, runner };
    let check_directives =
        || Evaluation::new(&[], Form::AllPrompts, Strictness::Exact).check_directives(&journal);
    let mut has_skipped_prompts = false;

    for mut section in sections(&lines) {
        section.start_at_first_fault();
        journal.log().current = None;
        for (number, line) in (section.offset + 1..).zip(section.lead()) {
            journal.log().keep(line);
            run.run_directive(number, line);
            check_directives()?;
        }

        journal.log().begin_session();
        let body = section.body();
        let mut recorder = Recorder::new(&body, section.body_offset(), section.target.0, run);
        if !body.is_empty() && !journal.log().has_stopped {
            let mut console = Directed::new(&mut recorder, run, runner.guard.clone());
            record_session(&mut console, &journal, &section, runner)?;
            for waiting in console.postponed {
                journal.log().not_played(waiting.place.line, redacted(&waiting.text));
            }
        }
        recorder.finish();
        has_skipped_prompts |= recorder.has_skipped_prompts.get();
        check_directives()?;
    }

    // A script gets fewer prompts than AWS's tool shows. The line `AS_SCRIPT` makes a replay skip those prompts, too.
    if has_skipped_prompts {
        journal.log().entries.insert(0, Entry::Kept(format!("{AS_SCRIPT}\n")));
    }

    let form = if has_skipped_prompts { Form::FewerPrompts } else { Form::AllPrompts };
    let mut evaluation = Evaluation::new(&[], form, Strictness::Exact);
    let mut playback = Playback::of_run(&journal, &mut evaluation, runner);
    // The whole transcript is new text, so the diff shows all of it.
    playback.changes = vec![Change::Added(playback.text.clone())];
    playback.output_starts = None;
    Ok(playback)
}

/// Starts the tool of a section, and runs its commands.
fn record_session(
    console: &mut dyn Console,
    journal: &Journal,
    section: &Section<'_>,
    runner: &Runner,
) -> Result<(), Finding> {
    let banner_start = journal.mark();
    let (tool, _) = section.target;
    let body = section.body();
    let pin = pin_use(tool, &ParsedLine::of_script(tool, &body));
    let options = runner.options(SessionOptions::default());
    let work = |shell: Option<&mut dyn Session>| {
        // The startup banner is left out, unless the body begins with a directive that injects a fault. There, the
        // banner above the directive tells a replay to connect first, and only then to inject the fault.
        if directive(&body).is_none() {
            journal.trim_banner(banner_start, &[], shell.is_some());
        }
        let Some(shell) = shell else {
            journal.log().checks_startup = true;
            return;
        };
        journal.run_commands(shell, runner);
        shell.say_goodbye();
    };
    runner.session_with_pin(section.target, console, options, pin, work).map_err(Finding::unusable)
}
