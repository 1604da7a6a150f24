//! The session that commands work with: the configured clusters, one of them chosen, and a login on each.

use std::mem::swap;
use std::rc::Rc;

use tokio::runtime::Runtime;

use super::answer::Failure;
use crate::console::Console;
use crate::outcome::CommandResult;
use crate::waiting::watched;
use client::cluster::{Dial, LoggedIn};
use client::interrupt::Interrupt;
use client::{Client, Connection, Coverage, Error, Settings};
use protocol::user::UserType;
use protocol::{Operation, Refusal};

/// A cluster of the configuration.
pub struct Member {
    /// By which `--cluster-id` chooses it.
    pub id: Option<String>,
    /// How to connect to its HSMs.
    pub dials: Vec<Dial>,
    /// Whether a token key must be on two HSMs before it is used.
    pub needs_two_copies: bool,
}

/// A session: its commands are for the chosen cluster.
pub struct Session<'a> {
    pub(crate) console: &'a mut dyn Console,
    pub(crate) interrupt: Interrupt,
    /// The HSMs without which users, quorum values and mutual TLS are not changed.
    pub coverage: Coverage,
    /// Whether `CLOUDHSM_PIN` has the password for a `login` of its user.
    pub(crate) takes_pin: bool,
    /// What the current command has done so far.
    pub(crate) result: CommandResult,
    place: Place,
    others: Vec<Place>,
    runtime: Rc<Runtime>,
    /// The cluster for commands that name none.
    usual: Option<String>,
}

/// A configured cluster.
struct Place {
    id: Option<String>,
    cluster: Connection,
}

/// The user who is logged in.
pub type Account = LoggedIn;

impl<'a> Session<'a> {
    /// A session without connections. `usual` is the cluster of commands that name none.
    ///
    /// # Errors
    ///
    /// If there is no cluster, or not that one.
    pub fn new(
        console: &'a mut dyn Console,
        members: Vec<Member>,
        usual: Option<String>,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Result<Self, Failure> {
        let clusters = members.into_iter().map(|Member { id, dials, needs_two_copies }| {
            let mut settings = Settings::new(dials);
            settings.copies = if needs_two_copies { 2 } else { 1 };
            (id, settings)
        });
        Self::with_settings(console, clusters.collect(), usual, interrupt, runtime)
    }

    /// As [`new`](Self::new), with the id and all settings of each cluster.
    ///
    /// # Errors
    ///
    /// As there.
    pub fn with_settings(
        console: &'a mut dyn Console,
        clusters: Vec<(Option<String>, Settings)>,
        usual: Option<String>,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Result<Self, Failure> {
        let mut places = clusters
            .into_iter()
            .map(|(id, settings)| Place { id, cluster: Client::new(settings).connection(interrupt.clone()) });
        let place = places.next().ok_or_else(|| Failure::new("No cluster is configured"))?;
        let others = places.collect();
        let mut session = Self {
            console,
            interrupt,
            coverage: Coverage::All,
            takes_pin: false,
            result: CommandResult::default(),
            place,
            others,
            runtime,
            usual,
        };
        if session.usual.is_some() {
            session.choose(None)?;
        }
        Ok(session)
    }

    /// Chooses the cluster of the next command.
    ///
    /// # Errors
    ///
    /// If there is no such cluster, or several and none is named.
    pub fn choose(&mut self, id: Option<&str>) -> Result<(), Failure> {
        let Some(id) = id.map(str::to_owned).or_else(|| self.usual.clone()) else {
            if self.others.is_empty() {
                return Ok(());
            }
            let ids = self.ids().join(", ");
            return Err(Failure(format!(
                "Several clusters are configured: choose by --cluster-id one of {ids}"
            )));
        };
        if self.place.id.as_ref() == Some(&id) {
            return Ok(());
        }
        let Some(place) = self.others.iter_mut().find(|place| place.id.as_ref() == Some(&id)) else {
            return Err(Failure(format!("No cluster {id} is configured, only: {}", self.ids().join(", "))));
        };
        swap(&mut self.place, place);
        Ok(())
    }

    fn ids(&self) -> Vec<&str> {
        let places = [&self.place].into_iter().chain(&self.others);
        let mut ids: Vec<_> =
            places.map(|place| place.id.as_deref().unwrap_or("one without an id")).collect();
        ids.sort_unstable();
        ids
    }

    /// The prompt: with several clusters, it says who is logged in where.
    #[must_use]
    pub fn prompt(&self) -> String {
        match (self.account(), &self.place.id) {
            (Some(account), Some(id)) if !self.others.is_empty() => format!("{}@{id} > ", account.name),
            _ => "aws-cloudhsm > ".to_owned(),
        }
    }

    /// The chosen one.
    pub(super) fn cluster(&self) -> &Connection {
        &self.place.cluster
    }

    /// Handles a command that violates a rule: it fails if the type of the connected cluster has the rule.
    pub(super) fn enforce(&self, rule: protocol::restriction::Rule) -> Result<(), Failure> {
        let restrictions =
            client::Restrictions::new(self.cluster().settings(), self.cluster().cluster_type());
        restrictions.enforce(rule).map_err(|error| Failure::new(error.to_string()))
    }

    pub(super) fn account(&self) -> Option<Account> {
        self.cluster().user()
    }

    pub(super) fn is_crypto_user(&self) -> bool {
        self.account().is_some_and(|account| account.user_type == UserType::Cu)
    }

    /// Waits for work on the chosen cluster, and shows a person which HSMs take long.
    pub(crate) fn wait<T>(&mut self, work: impl AsyncFnOnce(&mut Connection) -> T) -> T {
        let pending = self.cluster().pending();
        let mut names = || pending.names(|number, dial| format!("server {number}({})", dial.hostname));
        watched(&self.runtime, work(&mut self.place.cluster), |waited| {
            self.console.still_waiting(waited, &mut names);
        })
    }

    /// As [`wait`](Self::wait), with a failure in this program's words.
    pub(super) fn run<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, Failure> {
        self.run_wording(&[], work)
    }

    /// As [`run`](Self::run), with a command's own words for some refusals.
    pub(super) fn run_wording<T>(
        &mut self,
        own: &[(Refusal, &str)],
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, Failure> {
        self.wait(work).map_err(|error| match error {
            Error::Refused(Refusal::MxnAuthFailed) if self.is_crypto_user() => Failure::new("Quorum Failed"),
            Error::Refused(refusal) => own
                .iter()
                .find(|(worded, _)| *worded == refusal)
                .map_or_else(|| refusal.into(), |(_, words)| Failure::new(*words)),
            other => other.into(),
        })
    }

    pub(super) fn connect(&mut self) -> Result<(), Failure> {
        self.wait(Connection::connect)
            .map_err(|error| Failure(format!("Failed to initialize hsm1 context: {error}")))
    }

    /// [`Connection::ask_all`]
    pub(super) fn ask_all<O: Operation>(&mut self, operation: O) -> Result<Vec<(usize, O::Reply)>, Failure> {
        self.run(async |cluster| cluster.ask_all(&[], operation).await)
    }

    /// [`Connection::change`]
    pub(super) fn change<O: Operation>(&mut self, except: &[usize], operation: O) -> Result<(), Failure> {
        let coverage = self.coverage;
        self.run(async |cluster| cluster.change(except, operation, coverage).await)
    }

    /// Inserts a copy on all HSMs of the chosen cluster; `what` it is, the failure says.
    pub(super) fn insert<O: Operation>(
        &mut self,
        what: &str,
        operation: O,
        coverage: Coverage,
    ) -> Result<(), Failure> {
        self.wait(async |cluster| cluster.change(&[], operation, coverage).await).map_err(|error| {
            let all = self.cluster().members().len();
            let failed = if let Error::Partial { missed, .. } = &error { missed.0.len() } else { all };
            Failure(format!(
                "{what} replicate failed on {failed} of {all} connections: {}",
                Failure::from(error)
            ))
        })
    }
}
