//! A session of one of the tools, inside this program.

use std::rc::Rc;

use tokio::runtime::Builder;

use super::{Testbed, TestbedError};
use crate::cmu::{Caution, OnRefusal};
use crate::console::{self, Console};
use crate::outcome::Outcome;
use crate::shell::{self, OnError, Shell, Tool, Unreachable};
use crate::{cli, cmu, kmu};
use client::Settings;
use client::cluster::{Cluster, Dial};
use client::interrupt::Interrupt;
use wire::Limits;

/// The console's options for scripts.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "the types say it")]
pub struct SessionOptions {
    pub caution: Caution,
    pub on_refusal: OnRefusal,
    pub on_error: OnError,
    pub unreachable: Unreachable,
    pub limits: Limits,
}

/// How a session of `cloudhsm-cli` uses `CLOUDHSM_PIN`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PinUse {
    /// The variable is ignored, as in `cloudhsm-cli interactive`.
    Ignored,
    /// The variable supplies the password for a `login` of its user.
    ForLogin,
    /// The variable and `CLOUDHSM_ROLE` log in before the first command, as they do for a single command.
    AtStart,
}

impl Default for SessionOptions {
    fn default() -> Self {
        Self {
            caution: Caution::Asked,
            on_refusal: OnRefusal::Ask,
            on_error: OnError::Continue,
            unreachable: Unreachable::GiveUp,
            limits: Limits::default(),
        }
    }
}

/// The cluster that a session is for. Without one it is the original, but the console gets the servers of both, as in a
/// configuration for `syncKey`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Site {
    /// The original cluster.
    Original,
    /// The clone of the original.
    Clone,
}

impl Site {
    /// Returns the id for `cloudhsm-cli --cluster-id`.
    #[must_use]
    pub fn id(self) -> &'static str {
        match self {
            Self::Original => "original",
            Self::Clone => "clone",
        }
    }
}

/// The connection parameters of a testbed's HSMs, which can be sent to another thread.
pub(super) struct Sites {
    pub(super) original: Vec<Dial>,
    pub(super) clone: Option<Vec<Dial>>,
}

impl Testbed {
    /// Starts a session, and passes it to `work`, which gets `None` if the tool failed at startup.
    ///
    /// # Errors
    ///
    /// If the session is for a clone, and there is none.
    pub fn session<T>(
        &self,
        target: (Tool, Option<Site>),
        console: &mut dyn Console,
        options: SessionOptions,
        work: impl FnOnce(Option<&mut dyn Shell>) -> T,
    ) -> Result<T, TestbedError> {
        self.session_with_pin(target, console, options, PinUse::Ignored, work)
    }

    /// Runs a [`session`](Self::session) in which `cloudhsm-cli` can log in with `CLOUDHSM_PIN`.
    pub(crate) fn session_with_pin<T>(
        &self,
        (tool, site): (Tool, Option<Site>),
        console: &mut dyn Console,
        options: SessionOptions,
        pin: PinUse,
        work: impl FnOnce(Option<&mut dyn Shell>) -> T,
    ) -> Result<T, TestbedError> {
        self.tool.set(Some(tool));
        let done = self.sites().session((tool, site), console, options, pin, work);
        self.end_session();
        done
    }

    /// Returns the servers for a session of the console or of `key_mgmt_util`.
    ///
    /// # Errors
    ///
    /// If the session is for a clone, and there is none.
    pub fn dials(&self, tool: Tool, site: Option<Site>) -> Result<Vec<Dial>, TestbedError> {
        self.sites().dials(tool, site)
    }

    /// Returns the clusters for a session of `cloudhsm-cli`, with their ids.
    #[must_use]
    pub fn clusters(&self) -> Vec<(Option<String>, Settings)> {
        self.sites().clusters()
    }

    fn sites(&self) -> Sites {
        Sites { original: self.dials.clone(), clone: self.clone.get().map(|dev| dev.dials.clone()) }
    }

    /// Returns the cluster that a server belongs to.
    pub(crate) fn site_of(&self, server: usize) -> Site {
        if server < self.dials.len() { Site::Original } else { Site::Clone }
    }
}

impl Sites {
    pub(super) fn session<T>(
        self,
        (tool, site): (Tool, Option<Site>),
        console: &mut dyn Console,
        options: SessionOptions,
        pin: PinUse,
        work: impl FnOnce(Option<&mut dyn Shell>) -> T,
    ) -> Result<T, TestbedError> {
        let runtime = Rc::new(Builder::new_current_thread().enable_all().build()?);
        let interrupt = Interrupt::default();
        let cluster = Cluster::new(self.dials(tool, site)?, options.limits, interrupt.clone());
        Ok(match tool {
            Tool::Console => {
                let mut session = cmu::Session::new(console, cluster, interrupt, runtime);
                session.caution = options.caution;
                session.on_refusal = options.on_refusal;
                let has_started = shell::start_up(&mut session, false, options.unreachable);
                work(has_started.then_some(&mut session as &mut dyn Shell))
            }
            Tool::Keys => {
                let mut session = kmu::Session::new(console, cluster, 1, interrupt, runtime);
                let has_started = kmu::start_up(&mut session);
                work(has_started.then_some(&mut session as &mut dyn Shell))
            }
            Tool::Cli => {
                let usual = Some(site.unwrap_or(Site::Original).id().to_owned());
                let mut session =
                    cli::Session::with_settings(console, self.clusters(), usual, interrupt, runtime).ok();
                session.iter_mut().for_each(|session| use_pin(session, pin));
                work(session.as_mut().map(|session| session as &mut dyn Shell))
            }
        })
    }

    fn dials(&self, tool: Tool, site: Option<Site>) -> Result<Vec<Dial>, TestbedError> {
        Ok(match (site, &self.clone) {
            (Some(Site::Clone), clone) => clone.clone().ok_or(TestbedError::NoClone)?,
            (None, Some(clone)) if tool == Tool::Console => [&self.original[..], clone].concat(),
            (Some(Site::Original) | None, _) => self.original.clone(),
        })
    }

    fn clusters(&self) -> Vec<(Option<String>, Settings)> {
        let sites = [(Site::Original, Some(&self.original)), (Site::Clone, self.clone.as_ref())];
        let named = |(site, dials): (Site, Option<&Vec<Dial>>)| {
            Some((Some(site.id().to_owned()), Settings::of_all(dials?.clone())))
        };
        sites.into_iter().filter_map(named).collect()
    }
}

fn use_pin(session: &mut cli::Session<'_>, usage: PinUse) {
    match usage {
        PinUse::Ignored => {}
        PinUse::ForLogin => session.takes_pin = true,
        PinUse::AtStart => {
            if let Err(failure) = session.log_in_by_environment("", None) {
                console::report(&format!("CLOUDHSM_PIN: {failure}"));
            }
            // Discard the login's result, which would otherwise count as the first command's.
            session.take_result(Outcome::Done);
        }
    }
}
