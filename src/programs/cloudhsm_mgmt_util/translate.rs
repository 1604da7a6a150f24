//! The `translate` subcommand, which converts scripts for the old tools, `cloudhsm_mgmt_util` and `key_mgmt_util`, to
//! `cloudhsm-cli`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use client::cluster::{Dial, authenticated_users};
use files::config::Config;
use protocol::user::{UserId, UserType};
use tokio::runtime::Builder;
use wire::Limits;

use crate::programs::config_argument;
use crate::programs::error::ProgramError;
use crate::runner::{Setup, code};
use crate::transcript::diff;
use crate::transcript::text_file::TextFile;
use crate::translate::proof::{Report, check};
use crate::translate::{Options, Translation};
use crate::ui;
use crate::ui::plural::counted;

/// Translate scripts for cloudhsm_mgmt_util and key_mgmt_util into a shell script for cloudhsm-cli
///
/// The input may be command files, saved sessions, command logs, straight-line expect scripts, or shell scripts, whose
/// here-documents and singlecmd calls are replaced in place. Passwords become variables. A line that cannot be
/// translated exactly is reported on standard error and marked with TODO, and the output script then exits before its
/// first command.
#[derive(Args)]
#[command(after_help = crate::programs::with_manual(EXIT_CODES, "clients/translate.md"))]
pub(super) struct TranslateArguments {
    /// The scripts, in the order in which they run
    #[arg(value_name = "SCRIPT", required = true)]
    scripts: Vec<PathBuf>,

    /// Look up user IDs on the HSMs of this configuration file or cluster directory
    #[arg(long, value_name = "CONFIG", conflicts_with_all = ["check", "setup"])]
    #[arg(value_parser = config_argument::console_parser())]
    config: Option<PathBuf>,

    /// The commands that create the users and keys which the scripts assume, as for a transcript
    #[arg(long, value_name = "FILE")]
    setup: Option<PathBuf>,

    /// Assume that the old tool runs with --yes
    #[arg(short = 'y', long)]
    yes: bool,

    /// Run the old and the new commands on two test clusters, and compare the results
    #[arg(long)]
    check: bool,

    /// The number of HSMs in a test cluster
    #[arg(long, value_name = "N", default_value_t = 2)]
    dev: u32,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  every line is translated; with --check, every command succeeded and the clusters are equal
  1  with --check: an outcome or the clusters differ
  2  invalid usage, configuration, script or setup
  4  a line is not translated; with --check also: a command failed on both clusters, or none ran";

impl TranslateArguments {
    /// Translates all scripts, and returns the exit code.
    pub(super) fn run(&self) -> Result<u8, ProgramError> {
        let scripts: Vec<TextFile> =
            self.scripts.iter().map(|path| TextFile::read(path)).collect::<Result<_, _>>()?;
        let setup = self.setup.as_deref().map(Setup::read).transpose()?;
        let options = Options {
            users: self.config.as_deref().map(users).transpose()?.unwrap_or_default(),
            setup: setup.map(|setup| setup.text().to_owned()),
            is_confirmed: self.yes,
            nodes: self.dev,
        };
        let texts: Vec<&str> = scripts.iter().map(|script| script.saved.text.as_str()).collect();
        let translation = Translation::new(&texts, &options)?;
        for (script, number, warning) in translation.warnings() {
            report_line(&scripts, script, number, &format!("warning: {warning}"));
        }
        let unresolved = translation.unresolved();
        unresolved
            .iter()
            .for_each(|(script, number, reason)| report_line(&scripts, *script, *number, reason));
        let code = if unresolved.is_empty() { 0 } else { code::PARTIAL };
        if self.check {
            return Ok(end_command(&check(&translation, &options)?, &scripts, code));
        }
        ui::write_stdout(translation.shell_script().as_bytes())?;
        Ok(code)
    }
}

/// Reports a problem in line `number` of the script at `index`.
fn report_line(scripts: &[TextFile], index: usize, number: usize, reason: &str) {
    if let Some(script) = scripts.get(index) {
        ui::report(&format!("{}:{number}: {reason}", script.name));
    }
}

/// Returns the users by ID, except the IDs on which the responding HSMs disagree.
fn users(path: &Path) -> Result<BTreeMap<UserId, (UserType, String)>, ProgramError> {
    let config = Config::load(path)?;
    let dials: Vec<Dial> = config.servers().map(Dial::new).collect::<Result<_, _>>()?;
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let lists: Vec<_> = runtime
        .block_on(authenticated_users(&dials, Limits::default().connect))
        .into_iter()
        .flatten()
        .collect();
    if lists.is_empty() {
        return Err(ProgramError::NoTrustedHsm(path.to_owned()));
    }
    let all = || lists.iter().flatten().map(|user| (user.id, (user.user_type, user.name.to_lowercase())));
    let mut users: BTreeMap<_, _> = all().collect();
    // The map has kept one user for each ID. Remove the ID if any HSM has a different user there.
    for (id, user) in all() {
        users.retain(|kept_id, kept_user| *kept_id != id || *kept_user == user);
    }
    Ok(users)
}

/// Prints the result of `--check`, and returns the exit code. `translation_code` is the exit code of the translation
/// alone.
fn end_command(report: &Report, scripts: &[TextFile], translation_code: u8) -> u8 {
    report
        .differences
        .iter()
        .chain(&report.unproven)
        .for_each(|(script, number, reason)| report_line(scripts, *script, *number, reason));
    let [old_cluster, new_cluster] = &report.clusters;
    // `diff` calls its second side "after the old script as played". Correct that to "after the new script".
    super::print(&diff(old_cluster, new_cluster, "after the old script").replacen(
        "old script as played",
        "new script",
        1,
    ));

    let counts =
        |(ran, succeeded): (usize, usize)| format!("{} ran, {succeeded} succeeded", counted(ran, "command"));
    ui::report(&format!("Old script: {}. New script: {}.", counts(report.old), counts(report.new)));

    let (code, verdict) = if old_cluster != new_cluster || !report.differences.is_empty() {
        (code::FAILED, "The translation does not do the same as the old script.")
    } else if !report.unproven.is_empty() {
        (
            code::PARTIAL,
            "Not proven: a command failed on both clusters. Create what the script assumes with --setup FILE.",
        )
    } else if !report.has_proof {
        (code::PARTIAL, "Not proven: no command other than a login ran.")
    } else if translation_code != 0 {
        (translation_code, "Not proven: the clusters are equal, but not every line is translated.")
    } else {
        (0, "The users, their passwords and their keys are the same on both clusters.")
    };
    ui::report(verdict);
    code
}
