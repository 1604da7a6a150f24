//! The dry run of `syncHSM`, which finds the destinations that would reject its copies.

use std::collections::BTreeSet;

use crate::tools::cmu::compare::{DestinationPlan, Plan};
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use client::cluster::{PreparedRequest, ServerError};
use protocol::masked::{ExtractUser, InsertKeys, InsertUser};
use protocol::user::UserId;
use protocol::{Operation, Refusal};

/// A failure, with the number of the server that has failed: the source or a destination.
type ServerFailure = (usize, ServerError);

/// What a dry run has found.
#[derive(Default)]
pub(in crate::tools::cmu) struct Findings {
    /// The destinations for which the dry run has failed. A destination may reject a copy, for example, because the copy
    /// needs approvals.
    pub(in crate::tools::cmu) dropouts: BTreeSet<usize>,
    /// The planned users whom another client has deleted from the source since the comparison, each with a destination.
    pub(in crate::tools::cmu) gone_users: BTreeSet<(usize, UserId)>,
}

/// Does a dry run for each destination of a plan, and prints the failures.
pub(in crate::tools::cmu) fn dry_run(
    session: &mut Session<'_>,
    command: &'static str,
    source: usize,
    plan: &Plan,
) -> Result<Findings, Stop> {
    let mut run = DryRun { session, source, findings: Findings::default() };
    let mut reported_servers = BTreeSet::new();
    for plan in plan.destinations() {
        let Some((number, failure)) = run.dry_run_plan(plan)? else { continue };
        run.findings.dropouts.insert(plan.destination);
        // The source may fail for several destinations, but is reported only once.
        if reported_servers.insert(number) {
            let text = failure_lines(command, default_context, run.session.server(number), &failure);
            run.session.console.print(&text);
        }
    }
    Ok(run.findings)
}

struct DryRun<'a, 'b> {
    session: &'a mut Session<'b>,
    source: usize,
    findings: Findings,
}

impl DryRun<'_, '_> {
    /// Does a destination's dry run, and returns the first failure, if any. The dry run is only a sample: an empty
    /// request to insert keys if the plan has keys, and one user if the plan has users.
    fn dry_run_plan(&mut self, plan: DestinationPlan<'_>) -> Result<Option<ServerFailure>, Stop> {
        let key_failure = match plan.keys().next() {
            None => None,
            Some(_) => self.dry_run_on(plan.destination, InsertKeys { copies: Vec::new() })?,
        };
        let user_failure = self.dry_run_user(plan)?;
        Ok(key_failure.or(user_failure))
    }

    /// Does a dry run with the plan's first user whom the source still has.
    fn dry_run_user(&mut self, plan: DestinationPlan<'_>) -> Result<Option<ServerFailure>, Stop> {
        let source = self.source;
        for user in plan.users() {
            let extract = ExtractUser { id: user.id };
            match self.session.watched(async |cluster| cluster.read(&[source], extract).await)?.pop() {
                Some(Ok(object)) => {
                    let insert =
                        InsertUser { object, existing: user.on_conflict, planned: Some(user.terms.clone()) };
                    return self.dry_run_on(plan.destination, insert);
                }
                Some(Err(ServerError::Refused(Refusal::NoSuchUser))) => {
                    self.findings.gone_users.insert((plan.destination, user.id));
                }
                Some(Err(failure)) => {
                    self.session.tally.failed(source, &failure);
                    return Ok(Some((source, failure)));
                }
                None => break,
            }
        }
        Ok(None)
    }

    fn dry_run_on(
        &mut self,
        number: usize,
        operation: impl Operation,
    ) -> Result<Option<ServerFailure>, Stop> {
        let responses = self.session.dry_run(&[number], &PreparedRequest::new(operation)?);
        Ok(responses.into_iter().find_map(Result::err).map(|failure| (number, failure)))
    }
}
