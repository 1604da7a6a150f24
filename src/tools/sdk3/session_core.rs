//! The part of a session that `cloudhsm_mgmt_util` and `key_mgmt_util` have in common: the connections to the HSMs, the
//! input and output, and the methods with which a command waits for asynchronous work.

use std::cell::RefCell;
use std::rc::Rc;
use std::thread;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use super::key_source::KeySource;
use crate::tools::Tool;
use crate::tools::command_log::CommandLog;
use crate::tools::grammar::CompletionData;
use crate::tools::outcome::{CommandResult, ErrorKind, Outcome};
use crate::ui::waiting::watched;
use crate::ui::{Console, Input, InputKind, Message, Verbosity, without_log};
use client::cluster::{Cluster, Dial, MissedMembers, Owner, Permit, authenticated_users};
use client::interrupt::Interrupt;
use files::config::Config;
use files::{AccessLog, Protection};
use protocol::user::UserId;
use wire::Limits;

/// The part of a session that does not depend on its commands. Its methods block until the HSMs have responded,
/// because a person or a script does one thing at a time.
pub struct SessionCore<'a> {
    /// The session's input and output.
    pub console: &'a mut dyn Console,
    /// The configured HSMs. They get a change only while a command runs that has obtained the permit for it.
    pub cluster: Cluster,
    /// The entries of the configuration files, including the disabled ones. `None` if the servers come from elsewhere.
    pub(crate) config: Option<Config>,
    /// Ctrl-C raises this interrupt, to end a wait for the HSMs.
    pub interrupt: Interrupt,
    /// The log of commands for `translate`.
    pub log: CommandLog,
    /// The result of the current command so far.
    pub(crate) result: CommandResult,
    pub(crate) verbosity: Verbosity,
    /// Set at the prompt of `check --prompt`, whose cluster no other program can share.
    pub(crate) is_in_check: bool,
    /// What Tab completes from.
    pub(crate) known: CompletionData,
    key_source: KeySource,
    runtime: Rc<Runtime>,
    /// Formats an HSM for progress messages, given its number and its connection settings.
    name: fn(usize, &Dial) -> String,
}

impl<'a> SessionCore<'a> {
    /// Returns a core whose connections `runtime` drives. `name` formats an HSM for progress messages.
    pub fn new(
        console: &'a mut dyn Console,
        mut cluster: Cluster,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
        name: fn(usize, &Dial) -> String,
    ) -> Self {
        cluster.set_permit(Permit::Read);
        Self {
            console,
            cluster,
            config: None,
            interrupt,
            log: CommandLog::default(),
            result: CommandResult::default(),
            verbosity: Verbosity::Normal,
            is_in_check: false,
            known: CompletionData::default(),
            key_source: KeySource::new(Rc::clone(&runtime)),
            runtime,
            name,
        }
    }

    /// Returns the members that have missed the change which the servers `done` have just made.
    pub(crate) fn missed_members(&mut self, done: &[usize]) -> MissedMembers {
        let config = self.config_with_disabled_entries();
        self.watched(async |cluster| MissedMembers::of_commit(cluster, &config, done).await)
    }

    pub(crate) fn config_with_disabled_entries(&self) -> Config {
        self.config.clone().unwrap_or_else(|| self.cluster.addresses())
    }

    /// Makes this session supply `known`, the data that Tab completes from, with its servers and keys.
    pub fn complete_for(&mut self, known: CompletionData) {
        known.servers(self.cluster.servers().len());
        let source = self.key_source.clone();
        known.list_keys_with(move || without_log(|| source.labels()));
        self.known = known;
    }

    /// Prints the prompt and reads a command line. `state` is what a terminal shows beside the prompt. Commands go to
    /// the servers in `scope`, and `selected` is the server of server mode.
    pub(crate) fn read_command(
        &mut self,
        prompt: &str,
        state: &str,
        scope: Vec<usize>,
        selected: Option<usize>,
    ) -> Input<String> {
        self.known.start_line(selected);
        // Tab may list keys while the line is typed, and needs the cluster's connections for that.
        self.key_source.lend(&mut self.cluster, scope, || {
            self.console.ask(prompt, InputKind::Command { state, editing_prompt: prompt })
        })
    }

    /// Tab completion asks the servers for their keys, and stops waiting if a server is slow. Such a request still
    /// occupies the server's connection, so this function waits for it, and discards the response.
    pub(crate) fn await_tab_requests(&mut self, scope: &[usize]) {
        for request in self.key_source.take_overdue(scope) {
            self.watched(async |cluster| drop(cluster.finish(request.await.unwrap_or_default())));
        }
    }

    /// Ends the current line and its permit, and returns the line's result.
    pub(crate) fn finish_line(&mut self, outcome: Outcome) -> CommandResult {
        self.cluster.set_permit(Permit::Read);
        self.result.finish(outcome)
    }

    /// Prints text that is neither a result nor a failure.
    pub(crate) fn print_unless_quiet(&mut self, text: &str) {
        self.verbosity.print_unless_quiet(self.console, text);
    }

    /// Records why the current command failed, and reports that on standard error.
    pub(crate) fn fail(&mut self, kind: ErrorKind, reason: &str) {
        self.result.fail(kind, reason);
        self.console.report_failure(reason);
    }

    /// Returns the [`secret_word`] for this session's console.
    pub(crate) fn secret_word(&self) -> &'static str {
        secret_word(self.console)
    }

    /// Returns whether the cluster is a development cluster, the only kind whose CA certificate is not read from a file.
    pub(crate) fn is_dev(&self) -> bool {
        self.cluster.servers().iter().any(|server| matches!(server.dial().owner, Owner::Known(_)))
    }

    /// Extends advice that sends the user to `other_tool`. On a development cluster, that tool would start a cluster of
    /// its own with `--dev`, so the added line says how both tools can share one cluster.
    pub(crate) fn with_dev_dir(&self, advice: String, other_tool: Tool) -> String {
        if !self.is_dev() {
            return advice;
        }
        if self.is_in_check {
            let other_tool = other_tool.name();
            return format!(
                "{advice}\nTo use {other_tool} on this cluster, run check again with --prompt=LINE, where LINE has a \
                 command of that tool"
            );
        }
        format!("{advice}\nTo share a development cluster, start both tools with the same --dev-dir DIR")
    }

    /// Adds a command that has run to the command log. `line` must already be redacted.
    ///
    /// `ids` are the user IDs in the command's arguments. `translate` needs names instead, so the log also gets the
    /// type and name that each of these users has on `server`.
    pub(crate) fn log_command(
        &mut self,
        name: &str,
        line: &str,
        outcome: Outcome,
        (server, ids): (usize, &[UserId]),
    ) {
        let dial = self.cluster.servers().get(server).map(|server| Dial::clone(&server.dial()));
        // Without IDs to look up, no server is contacted.
        let dials = if ids.is_empty() { Vec::new() } else { Vec::from_iter(dial) };
        let lists = self.runtime.block_on(authenticated_users(&dials, Limits::default().call));
        for user in lists.into_iter().flatten().flatten().filter(|user| ids.contains(&user.id)) {
            self.log.note(&format!("# user {} is {} {}", user.id, user.user_type, user.name));
        }
        self.log.write(name, line, outcome, &self.result.new_keys().collect::<Vec<_>>());
    }

    /// Closes all connections. Unless a signal is ending the program, this waits briefly until the HSMs have ended the
    /// login.
    pub(crate) fn disconnect(&mut self) {
        // The interrupt that the signal raised may have been cleared since, as it is before each prompt.
        if self.console.status().signal.is_some() {
            self.interrupt.raise();
        }
        self.runtime.block_on(self.cluster.close());
    }

    /// Runs work on the cluster to completion, while the console shows which HSMs it waits for.
    pub fn watched<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
        self.watched_with_console(async |cluster, _| work(cluster).await)
    }

    /// As [`watched`](Self::watched), for work that uses the console, too. The work must not borrow the console across
    /// an `await`, because the progress report borrows the console while the work waits.
    pub fn watched_with_console<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cluster, &RefCell<&mut dyn Console>) -> T,
    ) -> T {
        let console: &mut dyn Console = self.console;
        let console = RefCell::new(console);
        let pending = self.cluster.pending();
        let name = self.name;
        let mut names = || pending.names(name);
        let report = |_| console.borrow_mut().show(Message::Waiting(pending.waited(), &mut names));
        watched(&self.runtime, work(&mut self.cluster, &console), report)
    }

    /// Runs work as [`watched`](Self::watched) does, but the progress message does not name the HSMs. Instead, it is
    /// the text that `status` returns for the elapsed time.
    pub fn counted<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cluster) -> T,
        status: impl Fn(Duration) -> String,
    ) -> T {
        let report = |waited| self.console.show(Message::Waiting(waited, &mut || vec![status(waited)]));
        watched(&self.runtime, work(&mut self.cluster), report)
    }

    /// Runs blocking work on a separate thread, while the console shows `what` it waits for. Returns `None` if the
    /// operator interrupts it.
    pub fn on_a_thread<T: Send + 'static>(
        &mut self,
        what: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, receiver) = oneshot::channel();
        // The policy for writing files and the log of file accesses belong to a thread. So the new thread takes over
        // this thread's policy, and hands its accesses back together with its result.
        let protection = Protection::current();
        let work = move || {
            let files = AccessLog::start();
            (protection.apply(work), files.take())
        };
        // A thread that blocks in a read cannot be cancelled. After an interrupt it is detached, and its result is
        // dropped.
        thread::spawn(move || sender.send(work()).ok());
        let done = async {
            tokio::select! { done = receiver => done.ok(), () = self.interrupt.raised() => None }
        };
        let report = |waited| self.console.show(Message::Waiting(waited, &mut || vec![what.to_owned()]));
        let (done, accesses) = watched(&self.runtime, done, report)?;
        accesses.adopt();
        Some(done)
    }

    /// Runs work on the cluster and the console to completion, without progress messages.
    pub fn wait<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster, &mut dyn Console) -> T) -> T {
        watched(&self.runtime, work(&mut self.cluster, self.console), |_| ())
    }
}

/// Returns the word that advice uses for a password. An expect script may take the word "password" for a prompt, and
/// type its password in response. So advice says "secret", unless a person is known to be typing.
pub(crate) fn secret_word(console: &dyn Console) -> &'static str {
    if console.audience().is_person() { "password" } else { "secret" }
}
