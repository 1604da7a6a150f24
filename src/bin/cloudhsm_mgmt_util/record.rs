//! `cloudhsm_mgmt_util record`: makes a transcript of a script.

use std::path::{Path, PathBuf};

use clap::Args;
use cloudhsm::console;
use cloudhsm::shell::{OnError, code};
use cloudhsm::testbed::SessionOptions;
use cloudhsm::transcript::{self, Kind, Played, Saved};
use hsmd::faults::Direction;

use crate::arguments::ScriptArguments;
use crate::hsms::Hsms;
use crate::text_file::TextFile;

/// Run a script of commands and print its session as a transcript, which check can replay
///
/// A script has one command per line; the next line answers a command's prompt. It runs as it would from a pipe, and its
/// comments are kept. To keep a password out of the transcript, write -env NAME in its place; --config requires that.
#[derive(Args)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct RecordArguments {
    /// The script, of at most 10 MB; - is standard input
    #[arg(value_name = "SCRIPT")]
    script: PathBuf,

    #[command(flatten)]
    hsms: Hsms,

    #[command(flatten)]
    options: ScriptArguments,

    /// Inject a fault before the session starts, such as 'server 1 refuses'; can be repeated
    #[arg(long = "fault", value_name = "FAULT", conflicts_with = "config")]
    faults: Vec<Direction>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  the whole script is in the transcript, including commands that failed
  1  some of its lines were not run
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
        let played = record(&self.hsms, &file, &self.faults, self.options.options(OnError::Continue))?;
        crate::print(&Saved::read(&played.text).text);
        file.report(&played.unplayed);
        Ok(if played.unplayed.is_empty() { 0 } else { code::FAILED })
    }
}

/// Plays a script, and returns its session as a transcript.
pub(crate) fn record(
    hsms: &Hsms,
    script: &TextFile,
    faults: &[Direction],
    options: SessionOptions,
) -> Result<Played, String> {
    let text = &script.saved.text;
    let passwords = transcript::typed_passwords(text);
    if hsms.are_kept() && !passwords.is_empty() {
        return Err(
            script.errors(&passwords, "a password, which would stand in the transcript; use -env NAME")
        );
    }
    let directives: String = faults.iter().map(|fault| format!("#! {fault}\n")).collect();
    let testbed = hsms.prepare(&format!("{directives}{text}"))?;
    for fault in faults {
        testbed.obey(&fault.to_string()).map_err(|error| format!("--fault {fault}: {error}"))?;
    }
    let mut played =
        transcript::record_script(text, &testbed, options).map_err(|error| script.error(&error))?;
    played.text.insert_str(0, &directives);
    if !passwords.is_empty() {
        console::report(&script.error("its passwords stand in the transcript; -env NAME keeps them out"));
    }
    Ok(played)
}
