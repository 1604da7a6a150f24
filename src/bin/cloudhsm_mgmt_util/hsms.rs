//! The HSMs on which transcripts are played.

use std::path::PathBuf;
use std::rc::Rc;

use clap::Args;
use client::cluster::{Cluster, Dial};
use client::interrupt::Interrupt;
use cloudhsm::cmu::Caution;
use cloudhsm::console;
use cloudhsm::dev::{Dev, Faults};
use cloudhsm::transcript::{self, Played, Stage};
use files::config::Config;
use tokio::runtime::{Builder, Runtime};
use wire::Limits;

use crate::{PROGRAM, text};

#[derive(Args)]
#[group(required = true, multiple = false)]
pub(crate) struct Hsms {
    /// Play on the HSMs of this configuration
    #[arg(long, value_name = "CONFIG")]
    config: Option<PathBuf>,

    /// Play on a development cluster of N HSMs, a new one for each file
    #[arg(long, value_name = "N")]
    dev: Option<u32>,
}

impl Hsms {
    /// Whether they stay when the program ends, with their users and keys.
    pub(crate) fn are_kept(&self) -> bool {
        self.config.is_some()
    }

    /// Plays a transcript.
    pub(crate) fn play(&self, transcript: &str) -> Result<Played, String> {
        self.run(transcript, |dev, cluster, interrupt, runtime| {
            transcript::play(transcript, DevStage(dev), cluster, interrupt, runtime)
        })?
    }

    /// Plays a script.
    pub(crate) fn record(&self, script: &str, caution: Caution) -> Result<Played, String> {
        self.run(script, |dev, cluster, interrupt, runtime| {
            transcript::record_on(script, DevStage(dev), caution, cluster, interrupt, runtime)
        })?
    }

    fn run<T>(
        &self,
        lines: &str,
        play: impl FnOnce(Option<&Dev>, Cluster, Interrupt, Rc<Runtime>) -> T,
    ) -> Result<T, String> {
        let runtime = Rc::new(Builder::new_current_thread().enable_all().build().map_err(text)?);
        let (dials, dev) = match &self.config {
            Some(path) => {
                let config = Config::load(path).map_err(text)?;
                console::warn(PROGRAM, config.warnings());
                (config.servers().map(Dial::new).collect::<Result<_, _>>().map_err(text)?, None)
            }
            None => {
                let has_directions = lines.lines().any(|line| line.trim_start().starts_with("#! "));
                let faults = if has_directions { Faults::OnPurpose } else { Faults::None };
                let mut dev = Dev::start(self.dev, None, faults).map_err(text)?;
                (std::mem::take(&mut dev.dials), Some(dev))
            }
        };
        let interrupt = Interrupt::default();
        let cluster = Cluster::new(dials, Limits::default(), interrupt.clone());
        let played = play(dev.as_ref(), cluster, interrupt, runtime);
        if let Some(dev) = dev {
            dev.stop();
        }
        Ok(played)
    }
}

/// A development cluster, which obeys stage directions; other HSMs do not.
struct DevStage<'a>(Option<&'a Dev>);

impl Stage for DevStage<'_> {
    fn direct(&mut self, direction: &str) -> Result<String, String> {
        let dev = self.0.ok_or("a stage direction, which only HSMs of --dev obey")?;
        dev.direct(&direction.parse().map_err(|_| NO_DIRECTION)?).map_err(text)?;
        Ok(String::new())
    }

    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }
}

const NO_DIRECTION: &str = "not a stage direction; docs/transcripts.md lists them";
