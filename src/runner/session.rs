//! Creates the sessions of the three tools: `cloudhsm_mgmt_util` ("the console"), `key_mgmt_util` and `cloudhsm-cli`.
//!
//! Every session is created here, whether it is for the tool's own program or for one of these:
//!
//! * a *directive*, which is a line of input that begins with `#!`, such as `#! tool key_mgmt_util`;
//! * a *transcript*, which is a recorded session that is played again;
//! * a *set-up*, which is a list of commands that create users and keys on a test cluster.
//!
//! A parameter named `console` is the input and output of a session of any tool.

use std::mem;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

use tokio::runtime::Builder;

use super::{Guard, Hazard, Runner, RunnerError, SessionArguments, SessionOptions, startup_failure};
use crate::hsms::{Lifetime, Site};
use crate::tools::cmu::Unreachable;
use crate::tools::outcome::CommandResult;
use crate::tools::{Session, Tool, cli, cmu, kmu};
use crate::ui::{self, Console, ScriptDirectory};
use client::cluster::{Cluster, Dial, Server};
use client::interrupt::Interrupt;
use client::{Coverage, Settings};
use files::config::Config;

/// A session of one of the tools.
pub(crate) enum ToolSession<'a> {
    /// A session of `cloudhsm_mgmt_util`.
    Cmu(Box<cmu::Session<'a>>),
    /// A session of `key_mgmt_util`.
    Kmu(Box<kmu::Session<'a>>),
    /// A session of `cloudhsm-cli`.
    Cli(Box<cli::Session<'a>>),
}

/// What a program's command line and configuration say about all its sessions.
#[derive(Clone, Default)]
pub(crate) struct Environment {
    /// The options of the command line. Those of `#! options` override them.
    pub(crate) arguments: SessionArguments,
    /// Once this is raised, for example by Ctrl-C, the current command stops waiting for the servers.
    pub(crate) interrupt: Interrupt,
    /// Once this is raised, transcripts and set-ups run no further line.
    pub(crate) cancellation: Interrupt,
    /// The number of directives so far. A directive may change the HSMs, so when this number changes, a session must
    /// not rely on what it has read from them.
    pub(crate) directives: Arc<AtomicU64>,
    /// Whether the console's configuration sets `e2e_encryption.enable`, which the startup banner reports as ignored.
    pub(crate) sets_e2e: bool,
    /// Whether the HSMs are known not to replicate keys.
    pub(crate) is_replication_off: bool,
    /// The console's configuration file, unless there are several or none.
    pub(crate) config: Option<PathBuf>,
    /// The entries of the console's configuration files, if there are any.
    pub(crate) entries: Option<Config>,
    /// How long the users and keys of the clusters live.
    pub(crate) lifetime: Lifetime,
    /// The explanation for the first session that has failed at startup. `check` and `record` report it if that failure
    /// has kept a file from running.
    pub(crate) failed_start: Arc<OnceLock<Vec<String>>>,
    /// The clusters in the configuration of `cloudhsm-cli`, with their ids. Empty unless the HSMs come from that file.
    pub(crate) clusters: Vec<(Option<String>, Settings)>,
    /// The IDs of those `clusters` for which the file has the port 2223, as for AWS's client. Our client connects to
    /// 2225 instead. If no HSM of such a cluster responds, a hint mentions the replaced port.
    pub(crate) clusters_with_port_2223: Vec<Option<String>>,
    /// The cluster for commands of `cloudhsm-cli` that name none, and for the other tools' sessions that name no site.
    pub(crate) cluster_id: Option<String>,
    /// The directory of the script or transcript, to which `#! setup-file` is relative.
    pub(crate) directory: ScriptDirectory,
}

/// How a session of `cloudhsm-cli` uses the environment variable `CLOUDHSM_PIN`, which has the form `NAME:PASSWORD`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PinUse {
    /// The variable is ignored, as in `cloudhsm-cli interactive`.
    Ignored,
    /// The variable supplies the password for a `login` of its user.
    ForLogin,
    /// The variable and `CLOUDHSM_ROLE` log in before the first command, as they do for a single command.
    AtStart,
}

/// The part of a [`Runner`] that is needed to create a session. Unlike the runner, it can be sent to another thread.
pub(super) struct Sites {
    /// How to connect to each HSM of the original cluster.
    pub(super) original: Vec<Dial>,
    pub(super) clone: Option<Vec<Dial>>,
    pub(super) environment: Environment,
    pub(super) guard: Guard,
}

impl Runner {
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
        work: impl FnOnce(Option<&mut dyn Session>) -> T,
    ) -> Result<T, RunnerError> {
        self.session_with_pin(target, console, options, PinUse::Ignored, work)
    }

    /// Runs a [`session`](Self::session) in which `cloudhsm-cli` can log in with `CLOUDHSM_PIN`.
    pub(crate) fn session_with_pin<T>(
        &self,
        (tool, site): (Tool, Option<Site>),
        console: &mut dyn Console,
        options: SessionOptions,
        pin: PinUse,
        work: impl FnOnce(Option<&mut dyn Session>) -> T,
    ) -> Result<T, RunnerError> {
        self.tool.set(Some(tool));
        self.guard.begin_session();
        let result = self.sites().session((tool, site), console, options, pin, work);
        self.end_session();
        result
    }

    /// Returns a session that has not connected yet. Call [`start_up`](Self::start_up) to connect it, and
    /// [`end_session`](Self::end_session) when it is over.
    pub(crate) fn open<'a>(
        &self,
        (tool, site): (Tool, Option<Site>),
        console: &'a mut dyn Console,
        options: SessionOptions,
    ) -> Result<ToolSession<'a>, RunnerError> {
        self.tool.set(Some(tool));
        self.guard.begin_session();
        self.sites().open((tool, site), console, options)
    }

    /// Records that this tool is the current one. A transcript may keep sessions of several tools open, and calls this
    /// before it gives commands to one of them.
    pub(crate) fn resume_session(&self, tool: Tool) {
        self.tool.set(Some(tool));
    }

    /// Connects a session and prints its banner. Returns `false` if the session must not begin.
    pub(crate) fn start_up(
        &self,
        session: &mut ToolSession<'_>,
        options: SessionOptions,
        pin: PinUse,
    ) -> bool {
        session.start_up(&self.environment, &self.guard, options.unreachable, pin)
    }

    /// Returns the options of the next session. `#! options` takes precedence over the command line, and the command
    /// line over `defaults`.
    pub(crate) fn options(&self, defaults: SessionOptions) -> SessionOptions {
        self.arguments().over(defaults)
    }

    /// Returns the arguments of the command line, overridden by those of `#! options`.
    pub(crate) fn arguments(&self) -> SessionArguments {
        let given = self.environment.arguments;
        self.directive_options.get().or(if self.is_handed_over.get() { given.for_person() } else { given })
    }

    /// Drops the settings that apply only to scripts, because a person takes over. These are options such as `--yes`,
    /// and the directory to which the file names in directives are relative.
    pub(crate) fn end_scripts(&self) {
        self.is_handed_over.set(true);
        self.directive_options.update(SessionArguments::for_person);
        self.guard.set_on_error(None, None);
        self.environment.directory.set(PathBuf::new());
    }

    /// Runs an `#! options` directive, whose options hold for all later sessions.
    pub(super) fn apply_options(&self, arguments: SessionArguments) {
        self.directive_options.set(arguments.or(self.directive_options.get()));
        self.guard.set_on_error(self.guard.policy().given, self.directive_options.get().on_error);
    }

    /// Returns the servers for a session of the console or of `key_mgmt_util`.
    ///
    /// # Errors
    ///
    /// If the session is for a clone, and there is none.
    pub fn dials(&self, tool: Tool, site: Option<Site>) -> Result<Vec<Dial>, RunnerError> {
        self.sites().dials(tool, site)
    }

    fn sites(&self) -> Sites {
        Sites {
            original: self.clusters.dials.clone(),
            clone: self.clusters.clone.get().map(|dev| dev.dials.clone()),
            environment: Environment { arguments: self.arguments(), ..self.environment.clone() },
            guard: self.guard.clone(),
        }
    }
}

impl Sites {
    pub(super) fn session<T>(
        self,
        target: (Tool, Option<Site>),
        console: &mut dyn Console,
        options: SessionOptions,
        pin: PinUse,
        work: impl FnOnce(Option<&mut dyn Session>) -> T,
    ) -> Result<T, RunnerError> {
        let mut session = self.open(target, console, options)?;
        let has_started = session.start_up(&self.environment, &self.guard, options.unreachable, pin);
        Ok(work(has_started.then(|| session.shell())))
    }

    fn open<'a>(
        &self,
        (tool, site): (Tool, Option<Site>),
        console: &'a mut dyn Console,
        options: SessionOptions,
    ) -> Result<ToolSession<'a>, RunnerError> {
        let runtime = Rc::new(Builder::new_current_thread().enable_all().build()?);
        let Environment { arguments, interrupt, .. } = &self.environment;
        let mut cluster = Cluster::new(self.dials(tool, site)?, options.limits, interrupt.clone());
        let only_reads = self.guard.policy().only_reads;
        if only_reads {
            cluster.restrict_to_reads();
        }

        Ok(match tool {
            Tool::Cmu => {
                let mut session = cmu::Session::new(console, cluster, interrupt.clone(), runtime);
                session.caution = options.caution;
                session.on_refusal = options.on_refusal;
                // The session caches the servers' user lists, and must not reuse them after a directive.
                session.recent_users.directives = Arc::clone(&self.environment.directives);
                session.replication_notes.is_replication_off = self.environment.is_replication_off;
                session.config.clone_from(&self.environment.entries);
                session.is_lasting = self.environment.lifetime == Lifetime::Lasting;
                session.outlives_run = self.environment.lifetime.outlives_run();
                ToolSession::Cmu(Box::new(session))
            }
            Tool::Kmu => {
                let minimum_nodes = arguments.minimum_nodes.unwrap_or(1);
                let mut session =
                    kmu::Session::new(console, cluster, minimum_nodes, interrupt.clone(), runtime);
                session.config.clone_from(&self.environment.entries);
                session.build = arguments.kmu_build.unwrap_or_default();
                ToolSession::Kmu(Box::new(session))
            }
            Tool::Cli => {
                let (mut clusters, default_id) = self.cli_clusters(site);
                clusters.iter_mut().for_each(|(_, settings)| settings.limits = options.limits);
                let mut session =
                    cli::Session::new(console, clusters, default_id, interrupt.clone(), runtime)
                        .map_err(|error| RunnerError::NoSession(error.to_string()))?;
                session.directives = Arc::clone(&self.environment.directives);
                session.outlives_run = self.environment.lifetime.outlives_run();
                session.clusters_with_port_2223.clone_from(&self.environment.clusters_with_port_2223);
                if only_reads {
                    session.restrict_to_reads();
                }
                if options.unreachable == Unreachable::GoOn {
                    session.coverage = Coverage::Reachable;
                }
                ToolSession::Cli(Box::new(session))
            }
        })
    }

    /// Returns the clusters of a session of `cloudhsm-cli`, and the id of the default one.
    fn cli_clusters(&self, site: Option<Site>) -> (Vec<(Option<String>, Settings)>, Option<String>) {
        let Environment { clusters, cluster_id, .. } = &self.environment;
        // A site, as in `#! tool cloudhsm-cli on original`, overrides the cluster that the command line has chosen.
        let site_id = site.map(|site| site.id().to_owned());
        // The clusters of the tool's own configuration file are used as they are, unless the runner has a clone.
        if self.clone.is_none() && !clusters.is_empty() {
            let configured_id = site_id.filter(|id| clusters.iter().any(|(it, _)| it.as_ref() == Some(id)));
            return (clusters.clone(), configured_id.or_else(|| cluster_id.clone()));
        }
        // Otherwise the clusters are the runner's, whose ids are `original` and `clone`.
        let chosen_id = site_id.or_else(|| cluster_id.clone());
        (self.clusters(), chosen_id.or_else(|| Some(Site::Original.id().to_owned())))
    }

    fn dials(&self, tool: Tool, site: Option<Site>) -> Result<Vec<Dial>, RunnerError> {
        if let Some(chosen) = self.chosen_cluster(site) {
            return Ok(chosen.seeds);
        }
        Ok(match (site, &self.clone) {
            (Some(Site::Clone), clone) => clone.clone().ok_or(RunnerError::NoClone)?,
            (None, Some(clone)) if tool == Tool::Cmu => [&self.original[..], clone].concat(),
            (Some(Site::Original) | None, _) => self.original.clone(),
        })
    }

    /// Returns the cluster whose id is that of the site, or without a site, that of the program's `--cluster-id`.
    fn chosen_cluster(&self, site: Option<Site>) -> Option<Settings> {
        let chosen_id = site.map(Site::id).or(self.environment.cluster_id.as_deref())?;
        let (clusters, _) = self.cli_clusters(None);
        clusters.into_iter().find(|(id, _)| id.as_deref() == Some(chosen_id)).map(|(_, settings)| settings)
    }

    fn clusters(&self) -> Vec<(Option<String>, Settings)> {
        let with_id =
            |site: Site, dials: &[Dial]| (Some(site.id().to_owned()), Settings::of_all(dials.to_vec()));
        let mut clusters = vec![with_id(Site::Original, &self.original)];
        if let Some(clone) = &self.clone {
            clusters.push(with_id(Site::Clone, clone));
        }
        clusters
    }
}

impl<'a> ToolSession<'a> {
    /// Makes the session use another console from now on, and returns the console that it has used so far.
    pub(crate) fn replace_console(&mut self, console: &'a mut dyn Console) -> &'a mut dyn Console {
        match self {
            Self::Cmu(session) => mem::replace(&mut session.core.console, console),
            Self::Kmu(session) => mem::replace(&mut session.core.console, console),
            Self::Cli(session) => mem::replace(&mut session.console, console),
        }
    }

    pub(crate) fn shell(&mut self) -> &mut dyn Session {
        match self {
            Self::Cmu(session) => session.as_mut(),
            Self::Kmu(session) => session.as_mut(),
            Self::Cli(session) => session.as_mut(),
        }
    }

    fn start_up(
        &mut self,
        environment: &Environment,
        guard: &Guard,
        unreachable: Unreachable,
        pin: PinUse,
    ) -> bool {
        let (has_started, tool, cluster) = match self {
            Self::Cmu(session) => {
                (cmu::start_up(session, environment.sets_e2e, unreachable), Tool::Cmu, &session.cluster)
            }
            Self::Kmu(session) => (kmu::start_up(session), Tool::Kmu, &session.cluster),
            Self::Cli(session) => {
                use_pin(session, guard, pin);
                return true;
            }
        };
        // The explanation is about unreachable servers. `key_mgmt_util` tolerates those if it reaches any server, so it
        // has then failed for another reason, which it has printed itself.
        if !has_started && (tool == Tool::Cmu || !cluster.servers().iter().any(Server::is_connected)) {
            environment
                .failed_start
                .get_or_init(|| startup_failure::explain(cluster, environment.config.as_deref()));
        }
        has_started
    }
}

fn use_pin(session: &mut cli::Session<'_>, guard: &Guard, pin: PinUse) {
    match pin {
        PinUse::Ignored => {}
        PinUse::ForLogin => session.takes_pin = true,
        PinUse::AtStart => {
            // The variables' names have no prefix, and the login is for the default cluster.
            if let Err(failure) = session.log_in_by_environment("", None) {
                ui::report(&format!("CLOUDHSM_PIN: {failure}"));
                guard.note_typed(Hazard::Login, "CLOUDHSM_PIN".to_owned());
            }
            // Discard the login's result, which would otherwise count as the first command's.
            session.result = CommandResult::default();
        }
    }
}
