//! Starts a session for one of the three tools' programs, and gives it what the sessions of a transcript or a set-up
//! lack, such as the command log and Tab completion.

use std::env;
use std::path::Path;
use std::time::Duration;

use client::cluster::authenticated_users;
use files::layout::CLUSTER_VARIABLE;
use tokio::runtime::Builder;

use super::{
    Driver, Ending, PinUse, Runner, RunnerError, SessionOptions, Target, ToolSession, code, startup_failure,
};
use crate::hsms::Lifetime;
use crate::tools::Tool;
use crate::tools::advice::ACTIVATED_BY_SETUP;
use crate::tools::command_log::CommandLog;
use crate::tools::grammar::CompletionData;
use crate::tools::sdk3::SessionCore;
use crate::ui::{self, CarryOver, Console, Verbosity};

/// The settings that a program gives to each of its sessions. [`Program`](super::sessions::Program) explains them.
pub(super) struct SessionSetup<'a> {
    pub(super) own_tool: Tool,
    pub(super) driver: Driver,
    pub(super) verbosity: Verbosity,
    pub(super) config: Option<&'a Path>,
    pub(super) carry_over: CarryOver,
    pub(super) completion: CompletionData,
}

/// The exit code of `key_mgmt_util` if its session does not start.
pub(crate) const NOT_STARTED: u8 = 255;

/// How long Tab completion waits for the servers.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(1);

impl SessionSetup<'_> {
    /// Starts a session, and passes it to `work`. If the tool fails at startup, this explains the failure instead.
    pub(super) fn start(
        &self,
        runner: &Runner,
        target: Target,
        console: &mut dyn Console,
        options: SessionOptions,
        work: impl FnOnce(ToolSession<'_>) -> Result<Ending, RunnerError>,
    ) -> Result<Ending, RunnerError> {
        runner.clusters.protection.apply(|| {
            let mut session = runner.open(target, console, options)?;
            self.prepare(&mut session, runner)?;
            self.carry_over.begin_session(runner.arguments().unattended_options());

            if !runner.start_up(&mut session, options, PinUse::Ignored) {
                return Ok(Ending::Last(report_failed_start(&session, self.own_tool, self.config)));
            }
            work(session)
        })
    }

    /// Gives a session what only a program has: the command log, completion, quiet or JSON output, and whether
    /// `hsmd exec` has activated its cluster.
    pub(super) fn prepare(&self, session: &mut ToolSession<'_>, runner: &Runner) -> Result<(), RunnerError> {
        match session {
            ToolSession::Cmu(session) => {
                self.open_log(&mut session.log, Tool::Cmu)?;
                session.verbosity = self.verbosity;
                session.is_activated_by_exec = is_activated_by_exec(runner);
                session.carry_over = self.carry_over.clone();
                self.complete_for(session);

                // A command's JSON line includes the servers' replies.
                if self.driver == Driver::JsonScript {
                    session.tally.keep_replies();
                }
            }
            ToolSession::Kmu(session) => {
                self.open_log(&mut session.log, Tool::Kmu)?;
                session.verbosity = self.verbosity;
                self.complete_for(session);
            }
            ToolSession::Cli(session) => session.is_activated_by_exec = is_activated_by_exec(runner),
        }
        Ok(())
    }

    /// Lets Tab complete the users and keys of a session's servers.
    fn complete_for(&self, session: &mut SessionCore<'_>) {
        // Tab completion fetches the users over connections of its own, so it needs each server's `Dial`: its address
        // and certificates.
        let dials: Vec<_> = session.cluster.servers().iter().map(|server| (*server.dial()).clone()).collect();
        self.completion.fetch_users_with(move || {
            let Ok(runtime) = Builder::new_current_thread().enable_all().build() else { return Vec::new() };
            ui::without_log(|| runtime.block_on(authenticated_users(&dials, COMPLETION_TIMEOUT)))
        });
        session.complete_for(self.completion.clone());
    }

    /// Opens a session's command log, unless the session has one. A script's session has one when a person takes over,
    /// and a new log would write the heading of another session.
    fn open_log(&self, log: &mut CommandLog, tool: Tool) -> Result<(), RunnerError> {
        if !log.is_on() {
            *log = CommandLog::open(tool.name(), self.config)?;
        }
        Ok(())
    }
}

/// Returns whether the HSMs are the test cluster of `hsmd exec`, and its set-up has activated them.
fn is_activated_by_exec(runner: &Runner) -> bool {
    let Some(directory) = env::var_os(CLUSTER_VARIABLE) else { return false };
    runner.clusters.kind.lifetime == Lifetime::Exec && Path::new(&directory).join(ACTIVATED_BY_SETUP).exists()
}

/// Returns the exit code for a session that has not started. For `cloudhsm_mgmt_util`, this also explains the failure.
/// `key_mgmt_util` has printed its reason already.
///
/// Only the program `key_mgmt_util` exits with [`NOT_STARTED`], not another program whose script has switched to that
/// tool.
fn report_failed_start(session: &ToolSession<'_>, own_tool: Tool, config: Option<&Path>) -> u8 {
    match session {
        ToolSession::Cmu(session) => {
            ui::warn(Tool::Cmu.name(), &startup_failure::explain(&session.cluster, config));
        }
        ToolSession::Kmu(_) if own_tool == Tool::Kmu => return NOT_STARTED,
        ToolSession::Kmu(_) | ToolSession::Cli(_) => {}
    }
    code::UNREACHED
}
