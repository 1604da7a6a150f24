//! The state that the sessions of both older tools share: the HSMs, a console, and blocking waits.

use std::cell::RefCell;
use std::rc::Rc;
use std::thread;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use crate::command_log::CommandLog;
use crate::console::{Console, Verbosity};
use crate::outcome::{CommandResult, ErrorKind, Outcome};
use crate::waiting::watched;
use client::cluster::{Cluster, Dial, Owner, authenticated_users};
use client::interrupt::Interrupt;
use files::{AccessLog, Protection};
use protocol::user::UserId;
use wire::Limits;

/// The part of a session that does not depend on its commands. It blocks while the cluster waits: a person or a script does
/// one thing at a time.
pub struct SessionCore<'a> {
    /// The session's input and output.
    pub console: &'a mut dyn Console,
    /// The configured HSMs.
    pub cluster: Cluster,
    /// Raised by Ctrl-C while the cluster waits.
    pub interrupt: Interrupt,
    /// The log of commands for `translate`.
    pub log: CommandLog,
    /// The result of the current command so far.
    pub(crate) result: CommandResult,
    pub(crate) verbosity: Verbosity,
    runtime: Rc<Runtime>,
    name: fn(usize, &Dial) -> String,
}

impl<'a> SessionCore<'a> {
    /// Returns a core whose connections `runtime` drives. `name` formats an HSM for progress messages.
    pub fn new(
        console: &'a mut dyn Console,
        cluster: Cluster,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
        name: fn(usize, &Dial) -> String,
    ) -> Self {
        Self {
            console,
            cluster,
            interrupt,
            log: CommandLog::default(),
            result: CommandResult::default(),
            verbosity: Verbosity::Normal,
            runtime,
            name,
        }
    }

    /// Prints text that is neither a result nor a failure.
    pub(crate) fn print_unless_quiet(&mut self, text: &str) {
        self.verbosity.print_unless_quiet(self.console, text);
    }

    /// Records why the current command failed, and reports that on standard error.
    pub(crate) fn fail(&mut self, kind: ErrorKind, reason: &str) {
        self.result.fail(kind, reason);
        self.console.blame(reason);
    }

    /// Returns the [`secret_word`] for this session's console.
    pub(crate) fn secret_word(&self) -> &'static str {
        secret_word(self.console)
    }

    /// Returns whether the cluster is a development cluster, the only kind whose CA certificate is not read from a file.
    pub(crate) fn is_dev(&self) -> bool {
        self.cluster.servers().iter().any(|server| matches!(server.dial().owner, Owner::Known(_)))
    }

    /// Adds a line to advice that names the other tool, which with `--dev` would start a cluster of its own.
    pub(crate) fn with_dev_dir(&self, advice: String, other_tool: &str) -> String {
        // Advice is text by now, so it gets this line only if it spells out the tool's name.
        if !self.is_dev() || !advice.contains(other_tool) {
            return advice;
        }
        format!("{advice}\nTo share a development cluster, start both tools with the same --dev-dir DIR")
    }

    /// Logs a command that has run, with the users whom its arguments name by id on this server. `line` has no password.
    pub(crate) fn log_command(
        &mut self,
        name: &str,
        line: &str,
        outcome: Outcome,
        (server, ids): (usize, &[UserId]),
    ) {
        let dial = self.cluster.servers().get(server).map(|server| Dial::clone(&server.dial()));
        let dials = Vec::from_iter(dial.filter(|_| !ids.is_empty()));
        let lists = self.runtime.block_on(authenticated_users(&dials, Limits::default().call));
        for user in lists.into_iter().flatten().flatten().filter(|user| ids.contains(&user.id)) {
            self.log.note(&format!("# user {} is {} {}", user.id, user.user_type, user.name));
        }
        self.log.write(name, line, outcome, &self.result.new_keys().collect::<Vec<_>>());
    }

    /// Runs work on the cluster to completion, while the console shows which HSMs it waits for.
    pub fn watched<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
        self.watched_with_console(async |cluster, _| work(cluster).await)
    }

    /// As [`watched`](Self::watched), for work that uses the console, too. It must not borrow the console across an `await`,
    /// where the report borrows it.
    pub fn watched_with_console<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cluster, &RefCell<&mut dyn Console>) -> T,
    ) -> T {
        let console: &mut dyn Console = self.console;
        let console = RefCell::new(console);
        let pending = self.cluster.pending();
        let name = self.name;
        let mut names = || pending.names(name);
        let report = |_| console.borrow_mut().still_waiting(pending.waited(), &mut names);
        watched(&self.runtime, work(&mut self.cluster, &console), report)
    }

    /// Runs work as [`watched`](Self::watched) does, but shows `status` of the elapsed time instead of the HSMs.
    pub fn counted<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cluster) -> T,
        status: impl Fn(Duration) -> String,
    ) -> T {
        let report = |waited| self.console.still_waiting(waited, &mut || vec![status(waited)]);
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
        // The work uses files on this thread's behalf.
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
        let report = |waited| self.console.still_waiting(waited, &mut || vec![what.to_owned()]);
        let (done, accesses) = watched(&self.runtime, done, report)?;
        accesses.adopt();
        Some(done)
    }

    /// Runs work on the cluster and the console to completion, without progress messages.
    pub fn wait<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster, &mut dyn Console) -> T) -> T {
        watched(&self.runtime, work(&mut self.cluster, self.console), |_| ())
    }
}

/// Returns the word for a password in advice. A script may take the usual word for a prompt, and type its own.
pub(crate) fn secret_word(console: &dyn Console) -> &'static str {
    if console.has_person() { "password" } else { "secret" }
}
