//! The HSMs on which transcripts are played.

use std::path::PathBuf;

use clap::Args;
use client::cluster::Dial;
use files::Protection;
use files::config::Config;

use super::text_file::TextFile;
use super::{PROGRAM, text};
use crate::configure::describe_config_error;
use crate::console;
use crate::dev::TypeArguments;
use crate::testbed::{ClusterPlan, Preparation, Setup, Testbed};

#[derive(Args)]
pub(super) struct HsmArguments {
    /// Run on the HSMs of this configuration
    #[arg(long, value_name = "CONFIG", conflicts_with_all = ["dev", "setup", "hsm_type"])]
    config: Option<PathBuf>,

    /// Run on a development cluster of N HSMs, a new one for each file, unless the file has a `#! cluster` line
    #[arg(long, value_name = "N")]
    dev: Option<u32>,

    #[command(flatten)]
    kind: TypeArguments,

    /// Prepare each development cluster with the commands in this file
    #[arg(long, value_name = "FILE")]
    setup: Option<PathBuf>,
}

/// The cluster, or the plan for one, that all files of a run share.
pub(super) enum Hsms {
    Configured(PathBuf, Vec<Dial>),
    Development(ClusterPlan, Option<Setup>),
}

const NO_CLUSTER: &str = "no cluster: --dev N, --config CONFIG or a line `#! cluster N` is required";

impl HsmArguments {
    /// Reads the files that the arguments name.
    pub(super) fn load(&self) -> Result<Hsms, String> {
        if let Some(path) = &self.config {
            let config = Config::load(path).map_err(|error| describe_config_error(&error))?;
            console::warn(PROGRAM, config.warnings());
            let dials = config.servers().map(Dial::new).collect::<Result<_, _>>().map_err(text)?;
            return Ok(Hsms::Configured(path.clone(), dials));
        }
        let setup = self.setup.as_deref().map(Setup::read).transpose().map_err(text)?;
        let plan = ClusterPlan::development(self.dev, self.kind, None);
        Ok(Hsms::Development(plan.as_stated_in(setup.as_ref().map_or("", Setup::text)), setup))
    }

    /// Returns whether the HSMs stay when the program ends, with their users and keys.
    pub(super) fn is_configured(&self) -> bool {
        self.config.is_some()
    }
}

impl Hsms {
    /// Returns the line by which a file that has none can state its cluster.
    pub(super) fn directive(&self, file: &TextFile) -> Option<String> {
        let Self::Development(plan, _) = self else { return None };
        let is_stated = ClusterPlan::default().as_stated_in(&file.saved.text).nodes.is_some();
        plan.directive().filter(|_| !is_stated)
    }

    /// Runs `work` on the HSMs for a file. On a throw-away cluster, the files that commands write are thrown away, too.
    pub(super) fn run<T>(
        &self,
        file: &TextFile,
        work: impl FnOnce(&Testbed) -> Result<T, String>,
    ) -> Result<T, String> {
        let done = match self {
            Self::Configured(path, dials) => match Testbed::configured(path, dials.clone()) {
                testbed if testbed.supports_directives() => with_overlay(|| work(&testbed)),
                testbed => work(&testbed),
            },
            Self::Development(plan, setup) => with_overlay(|| {
                let plan = plan.clone().as_stated_in(&file.saved.text);
                plan.nodes.ok_or(NO_CLUSTER)?;
                work(&Testbed::start_with(plan, setup.as_ref(), &Preparation::default()).map_err(text)?)
            }),
        };
        done.map_err(|error| file.error(&error))
    }
}

fn with_overlay<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    let scratch = tempfile::Builder::new().prefix("cloudhsm-files-").tempdir().map_err(text)?;
    Protection::overlay(scratch.path()).apply(work)
}
