//! `cloudhsm_mgmt_util record`: makes a transcript of a script.

use std::path::{Path, PathBuf};

use clap::Args;
use hsmd::faults::FaultSpec;

use super::hsms::{HsmArguments, Hsms};
use super::script::ScriptArguments;
use super::text_file::TextFile;
use crate::console;
use crate::shell::{OnError, Tool, code};
use crate::testbed::SessionOptions;
use crate::transcript::{self, Kind, Playback, SavedText};

/// Run a script of commands and print its session as a transcript, which check can replay
///
/// A script has one command per line; the next line answers a command's prompt. It runs as it would from a pipe, and its
/// comments are kept. Values that differ from run to run become wildcards, and failed commands are named on standard error.
/// To keep a password out of the transcript, write -env NAME in its place, or set CLOUDHSM_PIN for cloudhsm-cli; --config
/// requires that.
#[derive(Args)]
#[command(after_help = crate::programs::with_manual(EXIT_CODES, "transcripts.md"))]
pub(super) struct RecordArguments {
    /// The script, of at most 10 MB; - is standard input
    #[arg(value_name = "SCRIPT")]
    script: PathBuf,

    #[command(flatten)]
    hsms: HsmArguments,

    #[command(flatten)]
    options: ScriptArguments,

    /// After the set-up, start a clone of the development cluster with N HSMs
    #[arg(long, value_name = "N", conflicts_with = "config")]
    clone: Option<u32>,

    /// Inject a fault before the session starts, such as 'server 1 refuses'; can be repeated
    #[arg(long = "fault", value_name = "FAULT", conflicts_with = "config")]
    faults: Vec<FaultSpec>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  the whole script is in the transcript, including commands that failed
  1  some of its lines were not run, or a fault never fired
  2  wrong usage, configuration or script";

impl RecordArguments {
    /// Prints the transcript; returns the exit code.
    pub(super) fn run(&self) -> Result<u8, String> {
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
        reject_passwords(&self.hsms, &file)?;
        let clone = self.clone.map(|nodes| format!("clone {nodes}"));
        let directives: Vec<String> =
            clone.into_iter().chain(self.faults.iter().map(ToString::to_string)).collect();
        let played = record(&self.hsms.load()?, &file, &directives, self.options.options(OnError::Continue))?;
        super::print(&SavedText::read(&played.text).text);
        file.report_failures(played.failures.iter());
        file.report(&played.unplayed);
        Ok(if played.unplayed.is_empty() { 0 } else { code::FAILED })
    }
}

/// Fails if the transcript would contain a password of a configured cluster, and warns for a development cluster.
pub(super) fn reject_passwords(hsms: &HsmArguments, script: &TextFile) -> Result<(), String> {
    let passwords = transcript::typed_passwords(&script.saved.text);
    if passwords.is_empty() {
        return Ok(());
    }
    let instead = if Tool::of(&script.saved.text) == Tool::Cli { "CLOUDHSM_PIN" } else { "-env NAME" };
    if hsms.is_configured() {
        let reason = format!("the transcript would contain this password; use {instead}");
        return Err(script.errors(&passwords, &reason));
    }
    console::report(
        &script.error(&format!("the transcript contains its passwords; {instead} keeps them out")),
    );
    Ok(())
}

/// Plays a script after some directives, and returns all that as a transcript.
pub(super) fn record(
    hsms: &Hsms,
    script: &TextFile,
    directives: &[String],
    options: SessionOptions,
) -> Result<Playback, String> {
    let mut played = hsms.run(script, |testbed| {
        for directive in directives {
            testbed.run_directive(directive).map_err(|error| format!("{directive}: {error}"))?;
        }
        transcript::record_script(&script.saved.text, testbed, options)
    })?;
    let lines = hsms.directive(script).into_iter().chain(directives.iter().map(|it| format!("#! {it}")));
    played.prepend(&lines.map(|line| line + "\n").collect::<String>());
    Ok(played)
}
