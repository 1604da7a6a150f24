//! Copies one key or user from the server that is selected in server mode to other servers, one after the other, for
//! `syncKey` and `syncUser`.
//!
//! The object travels as a masked object, which is encrypted so that only HSMs of the source's clone family can read
//! it. Such a family is a cluster and the clusters that were created from its backups. Extracting the object changes
//! nothing on the source. As the destination is the only server that changes, no dry run is needed.

use crate::tools::cmu::advice::repair::{hint_at_outage, repair_instructions};
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::caution::confirm_without_banner;
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use client::cluster::{PreparedRequest, ServerError, ServerResult};
use client::copying::Copyable;
use protocol::Operation;
use protocol::key::{DescribeKey, KeyHandle, ListKeys};
use protocol::masked::{Difference, InsertOutcome, KeyCopy, MaskedObject, OnConflict, Rows};
use protocol::user::{ListUsers, UserRow, UserType};

/// [`Copyable`] works on batches of objects. Each batch here has a single object.
const BATCH_SIZE: usize = 1;

/// A command that copies one object, and the wording of its messages.
pub(in crate::tools::cmu) trait SyncCommand {
    /// The kind of object that the command copies.
    type Kind: Copyable;

    /// Returns the command's name, such as `syncKey`.
    fn command(&self) -> &'static str;

    /// Returns the object's ID or handle on the source.
    fn id(&self) -> <Self::Kind as Copyable>::Id;

    /// Returns the command line that makes the same copy.
    fn repeat_line(&self, destination: usize) -> String;

    /// Returns the name of the command that shows whether the destination has the object, such as `listUsers`.
    fn verify_command(&self) -> &'static str;

    /// Returns the object's name as shown to the operator.
    fn name(&self, session: &mut Session<'_>, route: CopyRoute) -> String;

    /// Fails if the ID no longer stands for the object that [`name`](Self::name) has shown. This is called after the
    /// operator has confirmed a replacement, because the source may have changed during the prompt.
    fn check_identity(&self, _session: &mut Session<'_>, _route: CopyRoute) -> Result<(), Stop> {
        Ok(())
    }

    /// Inserts the object on the destination.
    fn insert(
        &self,
        session: &mut Session<'_>,
        route: CopyRoute,
        copy: KeyCopy,
    ) -> ServerResult<InsertOutcome<<Self::Kind as Copyable>::Id>> {
        route.insert::<Self::Kind>(session, copy)
    }

    /// Prints the result of one phase. AWS's CMU does that only for `syncUser`.
    fn print_phase(&self, _session: &mut Session<'_>, _phase: CopyPhase, _failure: Option<&ServerError>) {}

    /// Prints what to do about a failure.
    fn print_advice(&self, _session: &mut Session<'_>, _route: CopyRoute, _failure: &ServerError) {}
}

/// The two phases of a copy.
#[derive(Clone, Copy)]
pub(in crate::tools::cmu) enum CopyPhase {
    Extract,
    Insert,
}

/// The source and destination of a copy.
#[derive(Clone, Copy)]
pub(in crate::tools::cmu) struct CopyRoute {
    pub(in crate::tools::cmu) source: usize,
    pub(in crate::tools::cmu) destination: usize,
}

/// Makes `copy` to each destination. A destination that fails, or whose prompt the operator declines, does not keep the
/// others from their copies.
pub(in crate::tools::cmu) fn copy_to_each(
    session: &mut Session<'_>,
    source: usize,
    destinations: &[usize],
    mut copy: impl FnMut(&mut Session<'_>, CopyRoute) -> Result<(), Stop>,
) -> Result<(), Stop> {
    session.permit_on(destinations)?;
    let mut has_copied = false;
    let mut failure = None;
    for destination in destinations.iter().copied() {
        match copy(session, CopyRoute { source, destination }) {
            Ok(()) => has_copied = true,
            Err(Stop::Declined) => {}
            Err(stop @ (Stop::Servers | Stop::Different)) => {
                // A destination that still differs has got the copy.
                has_copied = has_copied || matches!(stop, Stop::Different);
                failure = Some(stop);
            }
            Err(stop) => return Err(stop),
        }
        if failure.is_some()
            && (session.interrupt.is_raised() || session.tally.latest_failure(source).is_some())
        {
            break;
        }
    }
    match failure {
        None => Ok(()),
        Some(_) if has_copied => {
            session.tally.note_differences();
            Err(Stop::Different)
        }
        Some(stop) => Err(stop),
    }
}

/// Copies an object, prints the result, and returns what the destination did with it. `destinations` are all those of
/// the command.
pub(in crate::tools::cmu) fn copy_and_report<T: SyncCommand>(
    session: &mut Session<'_>,
    route: CopyRoute,
    destinations: &[usize],
    command: &T,
) -> Result<InsertOutcome<<T::Kind as Copyable>::Id>, Stop> {
    let response = query_server(session, route.source, T::Kind::extract(&[command.id()]));
    let extracted = only_result(T::Kind::extracted(response, BATCH_SIZE));
    let object = route.finish(session, command, CopyPhase::Extract, extracted)?;

    // Let the destination compare first: the object is encrypted, so only an HSM can tell whether it differs.
    let mut inserted =
        command.insert(session, route, KeyCopy { object, existing: OnConflict::Compare, planned: None });
    if let Ok(InsertOutcome::Differs(_, differences)) = &inserted {
        let name = command.name(session, route);
        route.confirm_replacing(session, &name, differences)?;

        // The tally has recorded the comparison as a success, but nothing has been copied yet. In case the next step
        // fails, record the destination as unchanged, as after a dry run.
        session.tally.accepted(route.destination);
        let object = route.extract_again(session, command)?;
        inserted =
            command.insert(session, route, KeyCopy { object, existing: OnConflict::Replace, planned: None });
    }

    let inserted = route.finish(session, command, CopyPhase::Insert, inserted)?;
    let server = session.server(route.destination).map(ToString::to_string).unwrap_or_default();
    if let InsertOutcome::Equal(_) = inserted {
        let name = command.name(session, route);
        session.console.print(&format!("{name} is already on {server} and identical\n"));
    }
    let place = if destinations.len() > 1 { format!(" on {server}") } else { String::new() };
    session.console.print(&format!("{} success{place}\n", command.command()));
    Ok(inserted)
}

impl CopyRoute {
    /// Returns those of a key's users whom the destination lacks. Its users are its owner and those it is shared with.
    pub(in crate::tools::cmu) fn missing_users(
        self,
        session: &mut Session<'_>,
        handle: KeyHandle,
    ) -> Vec<UserRow> {
        let (Some(source_users), Some(destination_users)) =
            (session.reply(self.source, ListUsers), session.reply(self.destination, ListUsers))
        else {
            return Vec::new();
        };
        let key = session.reply(self.source, DescribeKey { handle });
        let mut holds_key = |user: &UserRow| match &key {
            Some(key) => key.owner == user.id || key.shared_with.contains(&user.id),
            // A CO may not describe a key, but may list the keys of each user.
            None => {
                let list = session.reply(self.source, ListKeys { user: Some(user.id), hash: false });
                list.is_some_and(|list| list.keys.iter().any(|(held, _)| *held == handle))
            }
        };
        let is_missing =
            |user: &UserRow| UserRef::exactly(user.user_type, &user.name).find(&destination_users).is_none();
        source_users
            .into_iter()
            .filter(|user| user.user_type == UserType::Cu && is_missing(user) && holds_key(user))
            .collect()
    }

    /// Extracts the object again after the prompt, during which another client may have changed it. This does not
    /// reconnect, so the source is still the same HSM.
    fn extract_again<T: SyncCommand>(
        self,
        session: &mut Session<'_>,
        command: &T,
    ) -> Result<MaskedObject, Stop> {
        let extract = T::Kind::extract(&[command.id()]);
        let response =
            session.without_fault_count(async |cluster| cluster.read(&[self.source], extract).await)?.pop();

        match only_result(T::Kind::extracted(response.unwrap_or_else(not_sent), BATCH_SIZE)) {
            Ok(object) => command.check_identity(session, self).map(|()| object),
            Err(failure) => {
                session.tally.failed(self.source, &failure);
                Err(self.report_failure(session, command, CopyPhase::Extract, &failure))
            }
        }
    }

    pub(in crate::tools::cmu) fn insert<K: Copyable>(
        self,
        session: &mut Session<'_>,
        copy: KeyCopy,
    ) -> ServerResult<InsertOutcome<K::Id>> {
        let Some(insert) = K::insert(vec![copy]) else { return not_sent() };
        let responses = session.execute(&[self.destination], &prepare_request(insert)?);
        only_result(K::inserted(responses.into_iter().next().unwrap_or_else(not_sent), BATCH_SIZE))
    }

    /// Ends one phase: lets the command print the result, and then returns the response or reports the failure.
    fn finish<R>(
        self,
        session: &mut Session<'_>,
        command: &impl SyncCommand,
        phase: CopyPhase,
        response: ServerResult<R>,
    ) -> Result<R, Stop> {
        command.print_phase(session, phase, response.as_ref().err());
        response.map_err(|failure| self.report_failure(session, command, phase, &failure))
    }

    fn report_failure(
        self,
        session: &mut Session<'_>,
        command: &impl SyncCommand,
        phase: CopyPhase,
        failure: &ServerError,
    ) -> Stop {
        let number = match phase {
            CopyPhase::Extract => self.source,
            CopyPhase::Insert => self.destination,
        };
        // Name the server even in server mode, because two servers take part.
        let text = failure_lines(command.command(), default_context, session.server(number), failure);
        session.console.print(&text);

        command.print_advice(session, self, failure);
        if let (CopyPhase::Insert, ServerError::NoAnswer(_)) = (phase, failure) {
            let text = self.unknown_outcome(session, command);
            session.console.print(&text);
            hint_at_outage(session, self.destination);
        }
        Stop::Servers
    }

    /// Returns the repair instructions for a copy whose response was lost.
    fn unknown_outcome(self, session: &Session<'_>, command: &impl SyncCommand) -> String {
        let Self { source, destination } = self;
        let server = session.server(destination).map(ToString::to_string).unwrap_or_default();
        let name = command.command();
        let verify_command = command.verify_command();
        let repair = repair_instructions(session, destination, source, &command.repeat_line(destination));
        format!(
            "\n{name} may have been done on {server}\nUse {verify_command} to see what is there.\n{repair}"
        )
    }

    /// Prompts whether to replace an existing copy that differs.
    fn confirm_replacing(
        self,
        session: &mut Session<'_>,
        name: &str,
        differences: &[Difference],
    ) -> Result<(), Stop> {
        let server = session.server(self.destination).map(ToString::to_string).unwrap_or_default();
        let words: Vec<&str> =
            differences.iter().filter_map(|difference| describe_difference(*difference)).collect();
        let mut text = format!(
            "{name} is already on {server} with different {}, which would be replaced\n",
            words.join(" and ")
        );
        if differences.contains(&Difference::NewerCredentials) {
            let Self { source, destination } = self;
            text.push_str(&format!(
                "The credentials on server {destination} are newer than those on server {source}\n"
            ));
        }
        session.console.print(&format!("{text}\n"));
        confirm_without_banner(session)
    }
}

fn query_server<O: Operation>(
    session: &mut Session<'_>,
    number: usize,
    operation: O,
) -> ServerResult<O::Reply> {
    session.query(&[number], &prepare_request(operation)?).pop().unwrap_or_else(not_sent)
}

fn prepare_request<O: Operation>(operation: O) -> Result<PreparedRequest<O>, ServerError> {
    PreparedRequest::new(operation).map_err(|error| ServerError::NotReached(error.to_string()))
}

/// Returns the result for the only object of a batch.
fn only_result<R>(rows: ServerResult<Rows<R>>) -> ServerResult<R> {
    rows?.pop().map_or_else(not_sent, |row| row.map_err(ServerError::Refused))
}

/// Returns the error that stands in for a request that could not be built, or for a response that is absent.
fn not_sent<R>() -> ServerResult<R> {
    Err(ServerError::NotReached("request not sent".to_owned()))
}

fn describe_difference(difference: Difference) -> Option<&'static str> {
    Some(match difference {
        Difference::Password => "credentials",
        Difference::Owner => "owner",
        Difference::Sharing => "sharing",
        Difference::Attributes => "attributes",
        Difference::MValue => "quorum",
        Difference::QuorumKey => "quorum key",
        Difference::NewerCredentials => return None,
    })
}
