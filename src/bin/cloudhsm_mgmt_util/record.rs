//! `cloudhsm_mgmt_util record`: makes a transcript of a script.

use std::path::{Path, PathBuf};

use clap::Args;
use cloudhsm::cmu::Caution;
use cloudhsm::console;
use cloudhsm::shell::code;
use cloudhsm::transcript::{self, Kind, Played, Saved};

use crate::hsms::Hsms;
use crate::text_file::TextFile;

/// Run a script of commands and print its session as a transcript, which check can play
///
/// A script has one command per line; the next line answers what a command asks. Comments stay. To keep a password out of
/// the transcript, write -env NAME in its place. With --config, nothing else is accepted.
#[derive(Args)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct RecordArguments {
    /// The script, of at most 10 MB; - is standard input
    #[arg(value_name = "SCRIPT")]
    script: PathBuf,

    #[command(flatten)]
    hsms: Hsms,

    /// Answer yes when asked whether to continue
    #[arg(short = 'y', long)]
    yes: bool,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  the whole script is in the transcript, also commands that failed
  1  some of its lines were not played
  2  wrong usage, configuration or script";

impl RecordArguments {
    /// Prints the transcript; returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
        let file = TextFile::read(if self.script == Path::new("-") {
            Path::new("/dev/stdin")
        } else {
            &self.script
        })?;
        match file.saved.kind() {
            Kind::Script => {}
            Kind::Transcript => return Err(file.error("a transcript already; `check --update` renews it")),
            Kind::Other => return Err(file.error("not a script: its first line is no command")),
        }
        let played = record(&self.hsms, &file, if self.yes { Caution::Taken } else { Caution::Asked })?;
        crate::print(&Saved::read(&played.text).text);
        file.report(&played.unplayed);
        Ok(if played.unplayed.is_empty() { 0 } else { code::FAILED })
    }
}

/// Plays a script, and returns its session as a transcript.
pub(crate) fn record(hsms: &Hsms, script: &TextFile, caution: Caution) -> Result<Played, String> {
    let text = &script.saved.text;
    let passwords = transcript::typed_passwords(text);
    if hsms.are_kept() && !passwords.is_empty() {
        return Err(
            script.errors(&passwords, "a password, which would stand in the transcript; use -env NAME")
        );
    }
    let played = hsms.record(text, caution).map_err(|error| script.error(&error))?;
    if !passwords.is_empty() {
        console::report(&script.error("its passwords stand in the transcript; -env NAME keeps them out"));
    }
    Ok(played)
}
