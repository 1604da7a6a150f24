//! The command-line options that the three tools share: `cloudhsm_mgmt_util`, `key_mgmt_util` and `cloudhsm-cli`.

use std::env;
use std::ffi::OsString;
use std::num::ParseIntError;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::{Args, ValueHint};
use hsmd::faults::FaultSpec;

use super::error::ProgramError;
use super::help;
use crate::hsms::ClusterPlan;
use crate::hsms::dev::TypeArguments;
use crate::hsms::rehearsal::{Rehearsal, RehearsalError};
use crate::runner::{Preparation, Runner, RunnerError, SessionArguments, code};
use crate::tools::kmu::Build;
use crate::ui::{self, Output};

// No doc comments on these structs: clap would make them the description of the program.
#[derive(Args)]
#[group(skip)]
#[command(mut_args = help::rare(&["hsm_type", "cluster_mode", "faults"]))]
pub(super) struct DevArguments {
    /// Run a test cluster of N HSMs (3 by default) inside this program, instead of a configuration
    #[arg(long, value_name = "N", num_args = 0..=1, default_missing_value = "")]
    dev: Option<Size>,

    /// Keep the test cluster in this directory across runs; several programs can use it at once
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(super) dev_dir: Option<PathBuf>,

    #[command(flatten)]
    kind: TypeArguments,

    #[command(flatten)]
    preparation: Preparation,
}

#[derive(Args)]
#[group(skip)]
pub(super) struct RehearsalArguments {
    /// Run on a throw-away copy of each HSM, and report what would change; takes a cluster's directory, or a backup
    #[arg(long, visible_alias = "dry-run", conflicts_with = "dev")]
    pub(super) rehearse: bool,
}

impl RehearsalArguments {
    /// Starts the rehearsal, if one is asked for. A backup among `configs` is replaced by a configuration for its
    /// cluster. `config_in` returns the tool's configuration file in a cluster's directory.
    pub(super) fn start(
        &self,
        configs: &mut [PathBuf],
        config_in: fn(&Path) -> PathBuf,
    ) -> Result<Option<Rehearsal>, RehearsalError> {
        if !self.rehearse {
            return Ok(None);
        }
        if configs.is_empty() {
            return Err(RehearsalError::NoCluster);
        }

        let named = configs.to_vec();
        let rehearsal = Rehearsal::start(configs)?;
        for (unpacked, _) in configs.iter_mut().zip(named).filter(|(config, named)| *config != named) {
            *unpacked = config_in(unpacked);
        }
        Ok(Some(rehearsal))
    }
}

/// Prints what the real run would change, if this is a rehearsal. The program is about to exit with `exit_code`.
pub(super) fn end_rehearsal(rehearsal: Option<&Rehearsal>, output: Output, exit_code: u8) {
    let Some(report) = rehearsal.map(Rehearsal::report) else { return };
    let outcome = match exit_code {
        0 => "ok",
        code::UNREACHED => "unreached",
        code::PARTIAL => "partial",
        _ => "failed",
    };
    match output {
        // If the write fails, `ui::exit` reports that when the program ends.
        Output::Json => {
            drop(ui::write_stdout(format!("{}\n", report.record(exit_code == 0, outcome)).as_bytes()));
        }
        Output::Text => ui::report(&report.text()),
    }
}

/// The value of `--dev`: the number of HSMs, if one is given.
#[derive(Clone, Copy)]
pub(super) struct Size(pub(super) Option<u32>);

/// The environment variable that selects which build of AWS's `key_mgmt_util` to imitate. A variable is needed because
/// scripts that were written for AWS's tool do not pass the option for this.
const BUILD: &str = "CLOUDHSM_KMU_BUILD";

impl DevArguments {
    /// Starts or joins the test cluster that the options [ask for](Self::is_given), and prepares it.
    pub(super) fn start(&self) -> Result<Runner, RunnerError> {
        let nodes = self.dev.and_then(|Size(nodes)| nodes);
        let plan = ClusterPlan::development(nodes, self.kind, self.dev_dir.as_deref());
        Runner::start(plan, &self.preparation)
    }

    /// Fails if an option prepares a test cluster, but none is asked for.
    pub(super) fn check_preparation(&self) -> Result<(), RunnerError> {
        if self.is_given() { Ok(()) } else { self.preparation.must_be_empty() }
    }

    pub(super) fn faults(&self) -> &[FaultSpec] {
        &self.preparation.faults
    }

    pub(super) fn is_given(&self) -> bool {
        self.dev.is_some() || self.dev_dir.is_some()
    }
}

impl FromStr for Size {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        if text.is_empty() { Ok(Self(None)) } else { text.parse().map(Some).map(Self) }
    }
}

/// Rewrites `--dev` to `--dev=` if the next word is not a number. The option's value is optional, and clap would
/// otherwise take a file or a subcommand for it, as in `--dev interactive`.
pub(super) fn with_bare_dev(mut words: Vec<OsString>) -> Vec<OsString> {
    // The words after `--` or `singlecmd` are not options of the program.
    let options_end =
        words.iter().position(|word| word == "--" || word == "singlecmd").unwrap_or(words.len());
    let mut rest = words.iter_mut().take(options_end.saturating_add(1)).skip_while(|word| *word != "--dev");
    // Even a number such as 1.5 counts as the value, which clap then reports as invalid.
    let is_value = |word: &OsString| word.to_str().is_some_and(|word| word.parse::<f64>().is_ok());
    if let (Some(option), Some(next)) = (rest.next(), rest.next())
        && !is_value(next)
    {
        option.push("=");
    }
    words
}

/// Returns whether the path of a script is `-`, and stands for standard input. If a file has that name, the path means
/// the file, and a note says so.
pub(super) fn means_standard_input(program: &str, script: &Path) -> bool {
    if script.as_os_str() != "-" {
        return false;
    }
    if script.exists() && !script.is_dir() {
        ui::warn(program, &["note: reading the file named -, not standard input"]);
        return false;
    }
    true
}

/// Returns the build that the environment selects.
pub(super) fn build_from_env() -> Result<Option<Build>, ProgramError> {
    let Some(name) = env::var_os(BUILD).filter(|name| !name.is_empty()) else { return Ok(None) };
    let build = name.to_str().and_then(Build::parse);
    build.map(Some).ok_or(ProgramError::UnknownBuild { variable: BUILD, value: name })
}

/// Adds the build of `key_mgmt_util` that the environment selects, unless an option has selected one. An invalid value
/// is only a warning, because the program may never start `key_mgmt_util`.
pub(super) fn with_env(program: &str, mut arguments: SessionArguments) -> SessionArguments {
    if arguments.kmu_build.is_none() {
        match build_from_env() {
            Ok(build) => arguments.kmu_build = build,
            Err(error) => ui::warn(program, &[format!("warning: {error}")]),
        }
    }
    arguments
}
