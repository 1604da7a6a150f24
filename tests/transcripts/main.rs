//! Plays every transcript below `tests/transcripts` on a real cluster, and compares the output.
//!
//! The format is that of `check`, with the additional directives of [`stage`]. The first line describes the transcript.
//! `TRANSCRIPTS=overwrite` writes the actual output into the file, and keeps the wildcards that still match.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod keys;
mod officers;
mod play;
mod stage;

use std::fs;
use std::path::Path;

use cloudhsm::transcript::diff;
use libtest_mimic::{Arguments, Failed, Trial};

fn main() {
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
    let printed = play::play(&expected)?;
    if std::env::var("TRANSCRIPTS").is_ok_and(|value| value == "overwrite") {
        return Ok(fs::write(path, printed)?);
    }
    if printed == expected {
        return Ok(());
    }
    Err(diff(&expected, &printed, "transcript").into())
}
