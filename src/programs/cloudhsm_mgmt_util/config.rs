//! Loads the console's configuration files, and warns about them at startup.

use std::path::{Path, PathBuf};

use client::cluster::{Clusters, Dial, Server, UnlistedMembers, with_all_members};
use files::config::Config;
use tokio::runtime::Builder;
use wire::Limits;

use super::PROGRAM;
use crate::configure::advice;
use crate::programs::error::ProgramError;
use crate::programs::exec_config::ExecConfig;
use crate::runner::Runner;
use crate::tools::cmu::Session;
use crate::ui;

/// One or more configuration files, such as those of a cluster and its clone.
pub(super) struct ConfigFiles {
    files: Vec<(PathBuf, Config)>,
    /// The servers of all files, in their order.
    merged: Config,
    /// What is needed to connect to each server of `merged`.
    dials: Vec<Dial>,
}

impl ConfigFiles {
    /// Loads the files, or returns `None` if there are none.
    ///
    /// `discovery_limits` is given for `--all-members`. The servers are then asked, within those limits, for the
    /// members of their clusters, and the members that no file lists are appended to the servers.
    pub(super) fn load(
        paths: &[PathBuf],
        discovery_limits: Option<Limits>,
    ) -> Result<Option<Self>, ProgramError> {
        if paths.is_empty() {
            return Ok(None);
        }

        let mut files = Vec::new();
        for path in paths {
            let config = Config::load(path)?;
            tracing::debug!(?path, servers = config.servers().count(), "configuration");
            ui::warn(PROGRAM, config.warnings());
            files.push((path.clone(), config));
        }
        Self::merge(files, discovery_limits).map(Some)
    }

    /// Loads the files of a session as [`load`](Self::load) does, unless the test cluster of `hsmd exec` takes their
    /// place.
    pub(super) fn load_for_session(
        paths: &[PathBuf],
        discovery_limits: Option<Limits>,
    ) -> Result<Option<Self>, ProgramError> {
        if let [only] = paths
            && let Some(ExecConfig { path, config }) = ExecConfig::for_console(only)
        {
            return Self::merge(vec![(path, config)], discovery_limits).map(Some);
        }
        Self::load(paths, discovery_limits)
    }

    fn merge(files: Vec<(PathBuf, Config)>, discovery_limits: Option<Limits>) -> Result<Self, ProgramError> {
        let mut merged = Config::of(files.iter().flat_map(|(_, config)| config.entries()).cloned());
        if let Some(limits) = discovery_limits {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            merged = runtime.block_on(with_all_members(&merged, limits));
        }
        let dials = merged.servers().map(Dial::new).collect::<Result<_, _>>()?;
        Ok(Self { files, merged, dials })
    }

    /// Returns the path of the file, unless there are several.
    pub(super) fn only_path(&self) -> Option<&Path> {
        let [(path, _)] = self.files.as_slice() else { return None };
        Some(path)
    }

    /// Returns the runner, from which sessions on these HSMs start. With several files, the HSMs never count as a test
    /// cluster, because one of the files may be for production.
    pub(super) fn runner(&self) -> Runner {
        let mut runner = match self.only_path() {
            Some(path) => Runner::configured(path, self.dials.clone()),
            None => Runner::existing(self.dials.clone()),
        };
        runner.environment.config = self.only_path().map(Path::to_owned);
        runner.environment.sets_e2e = self.merged.sets_e2e();
        runner.environment.entries = Some(self.merged.clone());
        runner
    }

    /// Warns about servers that have the same name, and about cluster members that no file lists, because changes would
    /// not reach those members.
    pub(super) fn warn(&self, session: &mut Session<'_>) {
        let mut warnings = self.duplicate_name_warnings(session.cluster.servers());
        warnings.extend(
            session
                .unlisted_at_startup(&self.merged)
                .iter()
                .filter_map(|unlisted| self.unlisted_warning(unlisted)),
        );
        ui::warn(PROGRAM, &warnings);
    }

    /// Returns the paths of the files, for a message.
    fn names(&self) -> String {
        let paths: Vec<_> = self.files.iter().map(|(path, _)| path.display().to_string()).collect();
        paths.join(" and ")
    }

    fn duplicate_name_warnings(&self, servers: &[Server]) -> Vec<String> {
        let warning = |server: &Server| {
            let first = servers.iter().find(|first| first.name() == server.name())?;
            // Servers without a `name` use their host name, which HSMs on several ports of one host legitimately share.
            let is_named = [first, server].iter().any(|server| server.name() != server.dial().hostname);
            (first.number() < server.number() && is_named).then(|| {
                format!(
                    "servers {} and {} of {} have the same name, {}; give each its own name",
                    first.number(),
                    server.number(),
                    self.names(),
                    server.name()
                )
            })
        };
        servers.iter().filter_map(warning).collect()
    }

    /// Returns the warning that a server has reported members which no file lists. The warning names the file that
    /// lists that server, or else the first file.
    fn unlisted_warning(&self, unlisted: &UnlistedMembers) -> Option<String> {
        let Dial { hostname, port, .. } = &*unlisted.asked;
        let lists_asked_server =
            |(_, config): &&(PathBuf, Config)| config.servers().any(|server| server.is_at(hostname, *port));
        let (path, _) = self.files.iter().find(lists_asked_server).or(self.files.first())?;
        let option = if unlisted.clusters == Clusters::Several { ", or pass --all-members" } else { "" };
        Some(format!("{}{option}", advice(path, unlisted)))
    }
}
