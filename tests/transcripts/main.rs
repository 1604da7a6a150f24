//! Plays every transcript below `tests/transcripts` as `check` does, but compares the output byte for byte.
//!
//! The first line describes the transcript. [`stage`] lists the few directives that users do not have.
//! `TRANSCRIPTS=overwrite` writes the actual output into the file, and keeps the wildcards that still match.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod elsewhere;
mod stage;

use std::fs;
use std::path::Path;

use cloudhsm::internal::transcript::{Strictness, UnplayedReason, diff, replay_staged};
use libtest_mimic::{Arguments, Failed, Trial};

use stage::Stage;

/// The start of a comment above a fault that shows, by not firing, that a server gets no request.
const NEVER_FIRES: &str = "# This fault must not fire";

fn main() {
    testutils::environment::restart_clean();

    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/transcripts");
    let mut trials = Vec::new();
    for console in ["console", "key_tool"] {
        for entry in fs::read_dir(directory.join(console)).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_stem().unwrap().to_string_lossy().into_owned();
            trials.push(Trial::test(format!("{console}/{name}"), move || check(&path)));
        }
    }
    trials.sort_by(|left, right| left.name().cmp(right.name()));
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

fn check(path: &Path) -> Result<(), Failed> {
    let expected = fs::read_to_string(path)?;
    let printed = play(&expected)?;
    if std::env::var("TRANSCRIPTS").is_ok_and(|value| value == "overwrite") {
        return Ok(fs::write(path, printed)?);
    }
    if printed == expected {
        return Ok(());
    }
    let advice = "If this is intended, run `TRANSCRIPTS=overwrite cargo test --test transcripts`. If a released text has \
        changed, also follow \"Changing what the tools print\" in CONTRIBUTING.md.";
    Err(format!("{}\n{advice}", diff(&expected, &printed, "transcript")).into())
}

/// Plays a transcript, and returns it as it should read.
fn play(transcript: &str) -> Result<String, String> {
    assert!(transcript.starts_with("# "), "the first line says what the transcript shows");
    let stage = Stage::start(transcript);
    let played = replay_staged(transcript, stage.runner(), &stage, Strictness::Exact)?;
    let marks = (2..).zip(transcript.lines()).filter(|(_, line)| line.starts_with(NEVER_FIRES));
    let expected: Vec<_> = marks.map(|(number, _)| (number, UnplayedReason::NeverFired)).collect();
    let unplayed: Vec<_> = played.unplayed.iter().map(|line| (line.number, line.reason)).collect();
    if unplayed != expected {
        return Err(format!(
            "lines without effect: {unplayed:?}, not {expected:?}\n{}",
            played.diff("transcript")
        ));
    }
    Ok(played.text)
}
