//! The session that commands work with: the cluster, the console, and the servers in scope.

use std::borrow::Cow;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::Runtime;

use super::advice::advice;
use super::blame::blame;
use super::commands::enable_e2e::limited_lines;
use super::key_source::KeySource;
use super::password::{NextLines, PASSWORD};
use super::{COMMANDS, Command, Outcome, Stop, Tally};
use crate::command::{Known, PROMPTED, Usage};
use crate::common::GotToken;
use crate::console::{Console, Input};
use crate::outcome::ErrorKind;
use crate::session::SessionCore;
use client::cluster::{Answer, Cluster, Dial, Question, Reconnected, Server, Unaskable};
use client::interrupt::Interrupt;
use protocol::Operation;

/// Ctrl-C is meant for a server that hangs. One that responds within this time keeps its connection and its login.
const INTERRUPT_GRACE: Duration = Duration::from_secs(1);

/// How the question whether to continue with a change is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caution {
    /// By the operator.
    Asked,
    /// With yes: `--yes`.
    Taken,
}

/// How the question after a refusal is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRefusal {
    /// By the operator.
    Ask,
    /// The command ends, and changes nothing.
    Abort,
    /// The change is made without the servers that refuse. It is no failure if they have it already.
    Ignore,
}

/// A console session.
pub struct Session<'a> {
    /// HSMs and console.
    pub core: SessionCore<'a>,
    /// In server mode, the number of the server that commands go to.
    pub pinned: Option<usize>,
    /// The result of the current command on each server.
    pub tally: Tally,
    /// The words that Tab can complete.
    pub known: Known,
    /// How the question whether to continue with a change is answered.
    pub caution: Caution,
    /// How the question after a refusal is answered.
    pub on_refusal: OnRefusal,
    /// Where the next password begins in each open file.
    pub(super) next_lines: NextLines,
    /// The tokens that this session got, each with the file that was written.
    pub(super) tokens: Vec<GotToken>,
    /// A fact that the user should know if the current command fails.
    pub(super) remark: Option<String>,
    /// Lists keys for Tab.
    key_source: KeySource,
}

impl<'a> Deref for Session<'a> {
    type Target = SessionCore<'a>;

    fn deref(&self) -> &SessionCore<'a> {
        &self.core
    }
}

impl<'a> DerefMut for Session<'a> {
    fn deref_mut(&mut self) -> &mut SessionCore<'a> {
        &mut self.core
    }
}

impl<'a> Session<'a> {
    /// A session in global mode; `runtime` drives the connections.
    pub fn new(
        console: &'a mut dyn Console,
        mut cluster: Cluster,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Self {
        cluster.set_interrupt_grace(INTERRUPT_GRACE);
        let name = |number, dial: &Dial| format!("server {number}({})", dial.name);
        Self {
            key_source: KeySource::new(Rc::clone(&runtime)),
            core: SessionCore::new(console, cluster, interrupt, runtime, name),
            pinned: None,
            tally: Tally::default(),
            known: Known::default(),
            caution: Caution::Asked,
            on_refusal: OnRefusal::Ask,
            next_lines: NextLines::default(),
            tokens: Vec::new(),
            remark: None,
        }
    }

    /// `aws-cloudhsm>`, or in server mode `server0>`.
    #[must_use]
    pub fn prompt(&self) -> String {
        match self.pinned {
            None => "aws-cloudhsm>".to_owned(),
            Some(number) => format!("server{number}>"),
        }
    }

    /// The servers that a command goes to.
    #[must_use]
    pub fn scope(&self) -> Vec<usize> {
        match self.pinned {
            None => self.cluster.everywhere(),
            Some(number) => vec![number],
        }
    }

    /// Makes these servers perform the command's operation.
    pub(super) fn perform<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &Question<O>,
    ) -> Vec<Answer<O::Reply>> {
        let answers = self.watched(async |cluster| cluster.perform(scope, question).await);
        for (number, answer) in scope.iter().zip(&answers) {
            match answer {
                Ok(reply) => self.tally.done::<O>(*number, reply),
                Err(failure) => self.tally.failed(*number, failure),
            }
        }
        answers
    }

    /// Asks these servers whether they would perform the command's operation.
    pub(super) fn rehearse<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &Question<O>,
    ) -> Vec<Answer<()>> {
        let answers = self.watched(async |cluster| cluster.rehearse(scope, question).await);
        for (number, answer) in scope.iter().zip(&answers) {
            match answer {
                Ok(()) => self.tally.willing(*number),
                Err(failure) => self.tally.failed(*number, failure),
            }
        }
        answers
    }

    /// Queries these servers for information that the command needs; a reply is not the command's result.
    pub(super) fn query<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &Question<O>,
    ) -> Vec<Answer<O::Reply>> {
        let answers = self.watched(async |cluster| cluster.perform(scope, question).await);
        for (number, answer) in scope.iter().zip(&answers) {
            if let Err(failure) = answer {
                self.tally.failed(*number, failure);
            }
        }
        answers
    }

    /// As [`query`](Self::query), page after page.
    pub(super) fn query_pages<O: Operation>(
        &mut self,
        scope: &[usize],
        first: O,
        next: impl Fn(&O::Reply) -> Option<O>,
    ) -> Result<Vec<Answer<Vec<O::Reply>>>, Unaskable> {
        let answers = self.watched(async |cluster| cluster.read_pages(scope, first, next).await)?;
        for (number, answer) in scope.iter().zip(&answers) {
            if let Err(failure) = answer {
                self.tally.failed(*number, failure);
            }
        }
        Ok(answers)
    }

    /// Completes lines with `known` from now on.
    pub fn complete_for(&mut self, known: Known) {
        known.servers(self.cluster.servers().len());
        let source = self.key_source.clone();
        known.list_keys_with(move || source.labels());
        self.known = known;
    }

    /// Prints the prompt and reads a command line.
    pub fn read_line(&mut self, prompt: &str) -> Input<String> {
        self.known.start_line(self.pinned);
        let scope = self.scope();
        let SessionCore { cluster, console, .. } = &mut self.core;
        self.key_source.lend(cluster, scope, || console.line(prompt))
    }

    /// Called when a command begins: forgets the previous one, and its interrupt.
    pub fn begin(&mut self) {
        self.interrupt.clear();
        self.tally.clear();
        self.remark = None;
    }

    /// Runs a command with its arguments, prints the reason of a failure that has not been printed yet, and returns
    /// how the command ended.
    pub fn run(&mut self, command: &Command, arguments: &str) -> Outcome {
        let name = command.name;
        let arguments = &*self.completed(command, arguments);
        let stop = match COMMANDS.read(command, arguments) {
            Ok(action) => action.run(self).err(),
            Err(usage) => {
                self.console.print(&format!("{name} failed: {usage}\nSyntax: {}\n", command.syntax()));
                self.fail(ErrorKind::Usage, &format!("{name} failed: {usage}"));
                return Outcome::Failed;
            }
        };
        let Some(stop) = stop else { return Outcome::Done };
        self.console.print(&stop.text(name));
        let outcome = self.tally.refine(stop.outcome(), &self.scope());
        for line in blame(name, &stop, outcome, &self.tally) {
            self.fail(ErrorKind::Execution, &line);
        }
        if matches!(stop, Stop::Unchanged) {
            self.console.hint(NOTHING_CHANGED);
        }
        if let Some(advice) = advice(self, command, arguments) {
            self.console.hint(&advice);
        }
        if let Some(remark) = self.remark.take() {
            self.console.hint(&remark);
        }
        outcome
    }

    /// Names the way out of limited commands mode, if the session has started in it.
    pub fn hint_at_limited_mode(&mut self) {
        if let Some(advice) = super::advice::of_scope(self) {
            self.console.hint(&advice);
        }
    }

    /// The arguments, and if only the password is missing, the flag that has a person asked for it.
    fn completed<'l>(&self, command: &Command, arguments: &'l str) -> Cow<'l, str> {
        match COMMANDS.read(command, arguments) {
            Err(Usage::Missing(what)) if what == PASSWORD.what && self.console.has_person() => {
                format!("{arguments} {PROMPTED}").into()
            }
            Ok(_) | Err(_) => arguments.into(),
        }
    }

    /// Reconnects to the servers among these that lost their connection, and prints who has to log in again.
    pub fn reconnect(&mut self, scope: &[usize]) {
        self.await_tab_requests(scope);
        let lost = self.wait(async |cluster, _| cluster.lost(scope).await);
        if lost.is_empty() {
            return;
        }
        for (number, how) in self.watched(async |cluster| cluster.reconnect(&lost).await) {
            let text = self.server(number).and_then(|server| reconnected_lines(server, how));
            self.console.print(&text.unwrap_or_default());
        }
    }

    /// Waits for the requests that Tab has given up on: they still have the connections of their servers.
    fn await_tab_requests(&mut self, scope: &[usize]) {
        for request in self.key_source.take_overdue(scope) {
            self.watched(async |cluster| drop(cluster.finish(request.await.unwrap_or_default())));
        }
    }

    /// Returns the replies of these servers, without those that fail. Nothing of it counts as the command's result.
    pub(super) fn replies<O: Operation>(&mut self, scope: &[usize], operation: O) -> Vec<(usize, O::Reply)> {
        let answers = self.watched(async |cluster| cluster.read(scope, operation).await).unwrap_or_default();
        scope.iter().zip(answers).filter_map(|(number, answer)| Some((*number, answer.ok()?))).collect()
    }

    /// As [`replies`](Self::replies), from one server.
    pub(super) fn reply<O: Operation>(&mut self, number: usize, operation: O) -> Option<O::Reply> {
        self.replies(&[number], operation).pop().map(|(_, reply)| reply)
    }

    /// A server as success and failure lines name it.
    #[must_use]
    pub fn server(&self, number: usize) -> Option<&Server> {
        self.cluster.servers().get(number)
    }

    /// The server for a failure line; `None` in server mode, where the prompt names it.
    pub(super) fn place(&self, number: usize) -> Option<&Server> {
        if self.pinned.is_some() { None } else { self.server(number) }
    }
}

/// Said where the operator could not know.
pub(super) const NOTHING_CHANGED: &str = "Nothing was changed on any server.";

/// The failure of a command that names a server which the configuration does not have.
pub(super) fn no_such_server(session: &Session<'_>, number: usize) -> Stop {
    let last = session.cluster.servers().len().saturating_sub(1);
    Stop::failed(format!("there is no server {number}; servers are numbered 0 to {last}"))
}

/// The lines about a new connection; `None` if there is no connection, which the command itself reports.
pub(super) fn reconnected_lines(server: &Server, how: Reconnected) -> Option<String> {
    Some(match (how, server.limitation()) {
        (Reconnected::No, _) => return None,
        (Reconnected::Limited, Some(limitation)) => {
            format!("Reconnected to {server}\n{}", limited_lines(server, limitation))
        }
        (Reconnected::Limited, None) | (Reconnected::Trusted { was: None }, _) => {
            format!("Reconnected to {server}\n")
        }
        (Reconnected::Trusted { was: Some(who) }, _) => {
            format!("Reconnected to {server}: {who} is no longer logged in; use loginHSM again\n")
        }
    })
}
