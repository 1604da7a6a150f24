//! The public functions that replay a transcript or record a script on a testbed.
//!
//! A script has only input, whereas a transcript also has the prompts and the expected output. Both may have
//! directives, such as `#! clone 1`, which a [`Stage`] runs.

use std::cell::RefCell;

use super::recorder::{Recorder, record_comment};
use super::sessions;
use crate::console::Console;
use crate::shell::{OnError, Shell, Tool};
use crate::testbed::{SessionOptions, Site, Testbed};
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::stop::StopRule;
use crate::transcript::compare::whole::Change;
use crate::transcript::finding::Finding;
use crate::transcript::form::Form;
use crate::transcript::journal::{Entry, Journal, Mark};
use crate::transcript::line::{AS_SCRIPT, directive};
use crate::transcript::parsed::ParsedLine;
use crate::transcript::password::pin_use;
use crate::transcript::read::plain;
use crate::transcript::read::turns::{Section, sections, turns};
use crate::transcript::{Playback, Player, Stage, Strictness};

/// Replays a transcript. Its sessions may be indented, and have text above and below them.
///
/// # Errors
///
/// If a directive fails.
pub fn replay(transcript: &str, testbed: &Testbed) -> Result<Playback, String> {
    let layout = plain::read(transcript);
    let bare = replay_staged(&layout.transcript(), testbed, testbed, Strictness::AsSaved)?;
    Ok(layout.apply_to_file(bare, |_, line| line.to_owned()))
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
    let player = Player::of_transcript(transcript, strictness, stage);
    sessions::play(player, &turns(transcript), testbed, StopRule::Never, None).map_err(Finding::message)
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
    let player = RefCell::new(Player::of_transcript(transcript, strictness, stage));
    let playback = sessions::run_turns(&player, &turns(transcript), testbed, StopRule::Never, |turn, _| {
        session(&mut player.borrow_mut(), turn.target).map_err(Finding::unusable)
    });
    playback.map_err(Finding::message)
}

/// Runs a script as if it were piped into the tool, and returns its transcript.
///
/// # Errors
///
/// If a directive fails.
pub fn record_script(script: &str, testbed: &Testbed, options: SessionOptions) -> Result<Playback, String> {
    record_sessions(script, testbed, options, StopRule::Never).map_err(Finding::message)
}

/// Works like [`record_script`], with a typed error. `stop_rule` may end the script before a deletion.
pub(crate) fn record_sessions(
    script: &str,
    testbed: &Testbed,
    options: SessionOptions,
    stop_rule: StopRule,
) -> Result<Playback, Finding> {
    record_with(script, testbed, testbed, stop_rule, |console, journal, section, head| {
        let banner_start = journal.mark();
        let (tool, _) = section.target;
        let pin = pin_use(tool, &ParsedLine::of_script(tool, &section.body()));
        let options = testbed.options(options);
        let work = |shell: Option<&mut dyn Shell>| {
            let banner = head.map(|head| (banner_start, head));
            run_session(shell, journal, banner, options.on_error, testbed);
        };
        testbed.session_with_pin(section.target, console, options, pin, work).map_err(Finding::unusable)
    })
}

/// Records a script, and calls `session` to run each of its sessions. The last argument of `session` is the head, which
/// selects how much of the tool's startup banner is recorded: all of it for `None`, and nothing for an empty list
/// unless the tool fails at startup.
pub(super) fn record_with(
    script: &str,
    testbed: &Testbed,
    mut stage: impl Stage,
    stop_rule: StopRule,
    mut session: impl FnMut(&mut dyn Console, &Journal, &Section<'_>, Option<&[String]>) -> Result<(), Finding>,
) -> Result<Playback, Finding> {
    let script = script.replace("\r\n", "\n").replace('\r', "\n");
    let lines: Vec<&str> = script.lines().collect();
    let journal = Journal::default();
    journal.log().origins = testbed.origins.clone();
    let check_directives =
        || Evaluation::new(&[], Form::AllPrompts, Strictness::Exact).check_directives(&journal);
    let mut has_skipped_prompts = false;

    for mut section in sections(&lines) {
        section.start_at_first_fault();
        journal.log().current = None;
        for (number, line) in (section.offset + 1..).zip(section.lead()) {
            record_comment(&journal, stop_rule.for_session(testbed), number, line, &mut stage);
            check_directives()?;
        }

        journal.log().begin_session();
        let body = section.body();
        let mut recorder =
            Recorder::new(&body, section.body_offset(), section.target.0, &mut stage, journal.clone());
        recorder.stop_rule = stop_rule.for_session(testbed);
        // As for a pipe, an author who gives `--on-error` has chosen what follows a failure.
        recorder.guards_selection = stop_rule == StopRule::OnRequest
            && section.target.0 == Tool::Console
            && testbed.is_lasting()
            && testbed.arguments().on_error.is_none();
        if !body.is_empty() && !journal.log().has_stopped {
            // The banner is left out, unless the body begins with a directive that injects a fault. There, the banner
            // above the directive tells `replay` to connect first, and only then to inject the fault.
            let begins_with_fault = directive(&body).is_some();
            let head = if begins_with_fault { None } else { Some([].as_slice()) };
            session(&mut recorder, &journal, &section, head)?;
        }
        recorder.finish();
        if recorder.has_skipped_prompts.get() {
            has_skipped_prompts = true;
        }
        // `record` goes on after the failures of this session, even if a later session asks for `--on-error stop`.
        if stop_rule == StopRule::OnRequest && !recorder.stop_rule.heeds_failures() {
            let mut log = journal.log();
            log.tolerated_commands = log.commands.len();
        }
        check_directives()?;
    }

    // A script gets fewer prompts than AWS's tool shows. The line `AS_SCRIPT` makes a replay skip those prompts, too.
    if has_skipped_prompts {
        journal.log().entries.insert(0, Entry::Kept(format!("{AS_SCRIPT}\n")));
    }

    let form = if has_skipped_prompts { Form::FewerPrompts } else { Form::AllPrompts };
    let mut evaluation = Evaluation::new(&[], form, Strictness::Exact);
    let mut playback = Playback::of_run(&journal, &mut evaluation, testbed);
    // The whole transcript is new text, so the diff shows all of it.
    playback.changes = vec![Change::Added(playback.text.clone())];
    playback.output_starts = None;
    Ok(playback)
}

/// Trims a tool's startup banner, and runs its commands. `shell` is `None` if the tool failed at startup.
///
/// `banner` has the place in the journal where the banner begins, and the lines that the transcript has above its first
/// prompt. If `banner` is `None`, the whole banner is kept.
pub(super) fn run_session(
    shell: Option<&mut dyn Shell>,
    journal: &Journal,
    banner: Option<(Mark, &[String])>,
    on_error: OnError,
    testbed: &Testbed,
) {
    if let Some((start, head)) = banner {
        journal.trim_banner(start, head, shell.is_some());
    }
    journal.run(shell, on_error, testbed);
}
