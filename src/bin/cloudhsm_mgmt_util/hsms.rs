//! The HSMs on which transcripts are played.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use client::cluster::Dial;
use cloudhsm::configure::no_config;
use cloudhsm::console;
use cloudhsm::dev::TypeArguments;
use cloudhsm::testbed::{ClusterPlan, Preparation, Testbed};
use files::config::Config;

use crate::{PROGRAM, text};

#[derive(Args)]
#[command(group = ArgGroup::new("target").required(true))]
pub(crate) struct Hsms {
    /// Run on the HSMs of this configuration
    #[arg(long, value_name = "CONFIG", group = "target", conflicts_with_all = ["setup", "hsm_type"])]
    config: Option<PathBuf>,

    /// Run on a development cluster of N HSMs, a new one for each file
    #[arg(long, value_name = "N", group = "target")]
    dev: Option<u32>,

    #[command(flatten)]
    kind: TypeArguments,

    /// Prepare each development cluster with the commands in this file
    #[arg(long, value_name = "FILE")]
    setup: Option<PathBuf>,
}

impl Hsms {
    /// Whether they stay when the program ends, with their users and keys.
    pub(crate) fn are_kept(&self) -> bool {
        self.config.is_some()
    }

    /// The HSMs for a file with this text.
    pub(crate) fn prepare(&self, script: &str) -> Result<Testbed, String> {
        if let Some(path) = &self.config {
            let config = Config::load(path).map_err(|error| no_config(&error))?;
            console::warn(PROGRAM, config.warnings());
            let dials = config.servers().map(Dial::new).collect::<Result<_, _>>().map_err(text)?;
            return Ok(Testbed::configured(path, dials));
        }
        let plan = ClusterPlan::development(self.dev, self.kind, None).as_stated_in(script);
        Testbed::start(plan, &Preparation { setup: self.setup.clone(), ..Preparation::default() })
            .map_err(text)
    }
}
