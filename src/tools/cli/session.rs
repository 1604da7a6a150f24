//! The state that commands run in: a connection to each configured cluster, with its own login, and which of the
//! clusters is selected.

use std::mem::swap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use tokio::runtime::Runtime;

use super::response::CliError;
use crate::tools::advice::start_advice_after;
use crate::tools::outcome::CommandResult;
use crate::ui::waiting::watched;
use crate::ui::{Console, Message};
use client::cluster::{LoggedInUser, Permit};
use client::interrupt::Interrupt;
use client::{Client, Connection, Coverage, Error, Settings};
use protocol::user::UserType;
use protocol::{Operation, Refusal};

/// A session, whose commands apply to the selected cluster.
pub struct Session<'a> {
    pub(crate) console: &'a mut dyn Console,
    pub(crate) interrupt: Interrupt,
    /// The HSMs that must be reachable to change users, quorum values or mutual TLS.
    pub coverage: Coverage,
    /// Whether the users and keys outlive the run.
    pub(crate) outlives_run: bool,
    /// Whether a `login` without `--password` takes the password from `CLOUDHSM_PIN`, if that names the same user.
    pub(crate) takes_pin: bool,
    /// Whether the HSMs are the test cluster of `hsmd exec`, and its set-up has activated them.
    pub(crate) is_activated_by_exec: bool,
    /// The names and values of login variables, such as `CLOUDHSM_PIN`, that override those of the environment. If
    /// there are any, each line first logs in from the variables, as a command on the program's command line does.
    /// A `login` or a `logout` removes them.
    pub(crate) variables: Vec<(String, protocol::Secret)>,
    /// The IDs of the clusters for which the configuration file has the port 2223. A single cluster may have no ID.
    /// The client connects to 2225 instead of 2223, so the advice after a failure to connect mentions that.
    pub(crate) clusters_with_port_2223: Vec<Option<String>>,
    /// The number of directives that have run.
    pub(crate) directives: Arc<AtomicU64>,
    /// What the current command has recorded so far: its effects, and the printed values that differ from run to run.
    pub(crate) result: CommandResult,
    /// The selected cluster.
    current: ClusterEntry,
    others: Vec<ClusterEntry>,
    runtime: Rc<Runtime>,
    /// The cluster for commands that name none.
    default_id: Option<String>,
}

/// The connection to a configured cluster.
struct ClusterEntry {
    id: Option<String>,
    cluster: Connection,
}

impl<'a> Session<'a> {
    /// Returns a session without connections, given the ID and the settings of each cluster. `default_id` is the
    /// cluster for commands that name none.
    ///
    /// # Errors
    ///
    /// Fails if there is no cluster, or none with the ID `default_id`.
    pub fn new(
        console: &'a mut dyn Console,
        clusters: Vec<(Option<String>, Settings)>,
        default_id: Option<String>,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Result<Self, CliError> {
        let mut entries = clusters.into_iter().map(|(id, settings)| ClusterEntry {
            id,
            cluster: Client::new(settings).connection(interrupt.clone()),
        });
        let current = entries.next().ok_or_else(|| CliError::new("No cluster is configured"))?;
        let others = entries.collect();
        let mut session = Self {
            console,
            interrupt,
            coverage: Coverage::All,
            outlives_run: false,
            takes_pin: false,
            is_activated_by_exec: false,
            variables: Vec::new(),
            clusters_with_port_2223: Vec::new(),
            directives: Arc::default(),
            result: CommandResult::default(),
            current,
            others,
            runtime,
            default_id,
        };
        session.set_permit(Permit::Read);
        if session.default_id.is_some() {
            session.choose(None)?;
        }
        Ok(session)
    }

    /// Returns the end of a command line that selects the current cluster again, such as ` --cluster-id dr`. It is empty
    /// if there is only one cluster.
    pub(super) fn cluster_option(&self) -> String {
        let id = self.current.id.as_ref().filter(|_| !self.others.is_empty());
        id.map_or_default(|id| format!(" --cluster-id {id}"))
    }

    /// Selects the cluster of the next command. `None` selects the default cluster, or the only one.
    ///
    /// # Errors
    ///
    /// Fails if no cluster has the ID, or if there are several clusters and neither an ID nor a default.
    pub fn choose(&mut self, id: Option<&str>) -> Result<(), CliError> {
        let Some(id) = id.map(str::to_owned).or_else(|| self.default_id.clone()) else {
            if self.others.is_empty() {
                return Ok(());
            }
            let ids = self.ids().join(", ");
            return Err(CliError(format!(
                "Several clusters are configured: choose by --cluster-id one of {ids}"
            )));
        };
        if self.current.id.as_ref() == Some(&id) {
            return Ok(());
        }
        let Some(entry) = self.others.iter_mut().find(|entry| entry.id.as_ref() == Some(&id)) else {
            return Err(CliError(format!("No cluster {id} is configured, only: {}", self.ids().join(", "))));
        };
        swap(&mut self.current, entry);
        Ok(())
    }

    /// Sets the permit for the requests to all clusters.
    pub(super) fn set_permit(&mut self, permit: Permit) {
        for entry in [&mut self.current].into_iter().chain(&mut self.others) {
            entry.cluster.set_permit(permit);
        }
    }

    /// Has the HSMs of all clusters refuse whatever they would store.
    pub(crate) fn restrict_to_reads(&mut self) {
        for entry in [&mut self.current].into_iter().chain(&mut self.others) {
            entry.cluster.restrict_to_reads();
        }
    }

    fn ids(&self) -> Vec<&str> {
        let entries = [&self.current].into_iter().chain(&self.others);
        let mut ids: Vec<_> =
            entries.map(|entry| entry.id.as_deref().unwrap_or("one without an id")).collect();
        ids.sort_unstable();
        ids
    }

    /// Returns the prompt. With several clusters, it shows the selected cluster and who is logged in there.
    #[must_use]
    pub fn prompt(&self) -> String {
        self.prompt_for(&self.current)
    }

    /// Returns the prompt for a person with line editing. The selected cluster is that of the last command, but a
    /// person takes the prompt to say where the next command goes. So this prompt shows the default cluster, if any.
    pub(crate) fn prompt_with_line_editing(&self) -> String {
        self.prompt_for(self.default_or_selected())
    }

    fn prompt_for(&self, entry: &ClusterEntry) -> String {
        match (entry.cluster.user(), &entry.id) {
            (Some(account), Some(id)) if !self.others.is_empty() => format!("{}@{id} > ", account.name),
            _ => "aws-cloudhsm > ".to_owned(),
        }
    }

    /// Returns the connection to the cluster that the [prompt with line editing](Self::prompt_with_line_editing) shows.
    pub(crate) fn shown_cluster(&self) -> &Connection {
        &self.default_or_selected().cluster
    }

    fn default_or_selected(&self) -> &ClusterEntry {
        let is_default = |entry: &&ClusterEntry| entry.id.is_some() && entry.id == self.default_id;
        self.others.iter().find(is_default).unwrap_or(&self.current)
    }

    /// Returns the connection to the selected cluster.
    pub(super) fn cluster(&self) -> &Connection {
        &self.current.cluster
    }

    /// Call this when a command violates `rule`. The type of the selected cluster determines which rules apply, and
    /// this function fails only if `rule` is among them.
    pub(super) fn enforce(&self, rule: protocol::restriction::Rule) -> Result<(), CliError> {
        let restrictions =
            client::Restrictions::new(self.cluster().settings(), self.cluster().cluster_type());
        restrictions.enforce(rule).map_err(|error| CliError::new(error.to_string()))
    }

    /// Returns the user who is logged in to the selected cluster.
    pub(super) fn account(&self) -> Option<LoggedInUser> {
        self.cluster().user()
    }

    pub(super) fn is_crypto_user(&self) -> bool {
        self.account().is_some_and(|account| account.user_type == UserType::Cu)
    }

    /// Runs `work` on the selected cluster, and blocks until it ends. Meanwhile the console can show which HSMs have
    /// not responded yet.
    pub(crate) fn wait<T>(&mut self, work: impl AsyncFnOnce(&mut Connection) -> T) -> T {
        let pending = self.cluster().pending();
        let mut pending_names =
            || pending.names(|number, dial| format!("server {number}({})", dial.hostname));
        watched(&self.runtime, work(&mut self.current.cluster), |waited| {
            self.console.show(Message::Waiting(waited, &mut pending_names));
        })
    }

    /// Works like [`wait`](Self::wait), and converts the error to this program's message.
    pub(super) fn run<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, CliError> {
        self.run_with_messages(&[], work)
    }

    /// Works like [`run`](Self::run), with the command's own messages for some refusals.
    pub(super) fn run_with_messages<T>(
        &mut self,
        messages: &[(Refusal, &str)],
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, CliError> {
        self.wait(work).map_err(|error| self.describe(error, messages))
    }

    /// Converts an error to this program's message, or to the command's own for a refusal in `messages`.
    pub(super) fn describe(&self, error: Error, messages: &[(Refusal, &str)]) -> CliError {
        let missed = self.cluster().unreached();
        match error {
            Error::Refused(Refusal::MxnAuthFailed) if self.is_crypto_user() => CliError::new("Quorum Failed"),
            Error::Refused(Refusal::NoSuchUser) if !missed.0.is_empty() => {
                CliError::unknown("such a user", &missed)
            }
            Error::Refused(refusal) => messages
                .iter()
                .find(|(known, _)| *known == refusal)
                .map_or_else(|| refusal.into(), |(_, message)| CliError::new(*message)),
            other => other.into(),
        }
    }

    /// Connects to the current members of the selected cluster. Between the lines of a script, that usually takes no
    /// round trip.
    pub(super) fn connect(&mut self) -> Result<(), CliError> {
        // A directive can inject a fault within microseconds of the last reply.
        if self.directives.load(Ordering::Relaxed) == 0 && self.current.cluster.is_just_confirmed() {
            return Ok(());
        }
        let Err(error) = self.wait(Connection::connect) else { return Ok(()) };
        let has_port_2223 = self.clusters_with_port_2223.contains(&self.current.id);
        if let Some(advice) = start_advice_after(&error, &self.cluster().settings().seeds, has_port_2223) {
            self.console.warn(&advice);
        }
        Err(CliError(format!("Failed to initialize hsm1 context: {error}")))
    }

    /// Closes the connections to all clusters. Unless a signal is ending the program, this waits briefly until the HSMs
    /// have ended the logins.
    pub(crate) fn disconnect(&mut self) {
        // The interrupt that the signal raised may have been cleared since, as it is before each prompt.
        if self.console.status().signal.is_some() {
            self.interrupt.raise();
        }
        let entries = [&mut self.current].into_iter().chain(&mut self.others);
        self.runtime.block_on(join_all(entries.map(|entry| entry.cluster.close())));
    }

    /// Sends a request to all HSMs, and returns the responses that arrive, each with the number of its HSM.
    pub(super) fn send_to_all<O: Operation>(
        &mut self,
        operation: O,
    ) -> Result<Vec<(usize, O::Reply)>, CliError> {
        self.run(async |cluster| cluster.send_to_all(&[], operation).await)
    }

    /// Makes a change on all HSMs. `except` has the numbers of those that are known to have the change already.
    pub(super) fn change<O: Operation>(&mut self, except: &[usize], operation: O) -> Result<(), CliError> {
        let coverage = self.coverage;
        self.run(async |cluster| cluster.change(except, operation, coverage).await)
    }

    /// Inserts a replicated user or key on all HSMs of the selected cluster. `what` is `User` or `Key`, for the error.
    pub(super) fn insert<O: Operation>(
        &mut self,
        what: &str,
        operation: O,
        coverage: Coverage,
    ) -> Result<(), CliError> {
        self.wait(async |cluster| cluster.change(&[], operation, coverage).await).map_err(|error| {
            let all = self.cluster().members().len();
            let failed = if let Error::Partial { missed, .. } = &error { missed.0.len() } else { all };
            CliError(format!(
                "{what} replicate failed on {failed} of {all} connections: {}",
                CliError::from(error)
            ))
        })
    }
}
