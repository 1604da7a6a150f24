//! The dry run of `syncHSM`, which finds the destinations that would reject its copies.

use std::collections::BTreeSet;

use crate::tools::cmu::compare::CopyPlan;
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use client::cluster::{PreparedRequest, ServerError};
use protocol::masked::{ExtractUser, InsertKeys, InsertUser};
use protocol::{Operation, Refusal};

/// A failure, with the number of the server that has failed: the source or a destination.
type ServerFailure = (usize, ServerError);

pub(in crate::tools::cmu) struct DryRun<'a, 'b> {
    pub(in crate::tools::cmu) session: &'a mut Session<'b>,
    pub(in crate::tools::cmu) source: usize,
}

impl DryRun<'_, '_> {
    /// Does a dry run for each plan, and drops the plans for which it fails. A destination may reject a copy, for
    /// example, because the copy needs approvals.
    pub(in crate::tools::cmu) fn accepted(
        &mut self,
        command: &'static str,
        plans: Vec<CopyPlan>,
    ) -> Result<Vec<CopyPlan>, Stop> {
        let mut accepted = Vec::new();
        let mut reported_servers = BTreeSet::new();
        for mut plan in plans {
            let Some((number, failure)) = self.dry_run_plan(&mut plan)? else {
                accepted.push(plan);
                continue;
            };
            // The source may fail for several plans, but is reported only once.
            if reported_servers.insert(number) {
                let text = failure_lines(command, default_context, self.session.server(number), &failure);
                self.session.console.print(&text);
            }
        }
        Ok(accepted)
    }

    /// Does a plan's dry run, and returns the first failure, if any. The dry run is only a sample: an empty request to
    /// insert keys if the plan has keys, and one user if the plan has users.
    fn dry_run_plan(&mut self, plan: &mut CopyPlan) -> Result<Option<ServerFailure>, Stop> {
        let key_failure = match plan.keys.is_empty() {
            true => None,
            false => self.dry_run_on(plan.destination, InsertKeys { copies: Vec::new() })?,
        };
        let user_failure = self.dry_run_user(plan)?;
        Ok(key_failure.or(user_failure))
    }

    /// Does a dry run with the plan's first user. If another client has deleted that user from the source since the
    /// comparison, the user is removed from the plan, and the next user is tried.
    fn dry_run_user(&mut self, plan: &mut CopyPlan) -> Result<Option<ServerFailure>, Stop> {
        while let Some(&(id, _, on_conflict)) = plan.users.first() {
            let source = self.source;
            let extracted = self
                .session
                .watched(async |cluster| cluster.read(&[source], ExtractUser { id }).await)?
                .pop();
            match extracted {
                Some(Ok(object)) => {
                    let planned = plan.user_terms.get(&id).cloned();
                    return self
                        .dry_run_on(plan.destination, InsertUser { object, existing: on_conflict, planned });
                }
                Some(Err(ServerError::Refused(Refusal::NoSuchUser))) => drop(plan.users.remove(0)),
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
