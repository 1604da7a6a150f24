//! Makes a change on all members of the cluster. A change that missed a member is never reported as a success.

use std::time::Instant;

use super::fence::without_replies;
use super::{Connection, ProbeEffort};
use crate::cluster::{Choice, PreparedRequest, ServerError};
use crate::dispatch::{ServerResults, change_prepared, is_unavailable};
use crate::{Error, Missed};
use protocol::Operation;

/// The members that must be reachable for a change to start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Coverage {
    /// All members. This is for users, quorum sizes (M values) and trust anchors, which HSMs do not replicate to a
    /// member that has missed a change.
    All,
    /// No particular member. The change is made wherever it can be, and reported as [partial](Error::Partial).
    Reachable,
}

impl Connection {
    /// Makes a change on all members, or on none if one refuses.
    ///
    /// The members in `except` are known to have the change already. But another client's change may still be on its
    /// way to them, and undo this one. So they are *fenced*: this method waits until no such change can take effect
    /// there, and makes the change on those members that then need it.
    ///
    /// # Errors
    ///
    /// Unless all members have the change.
    pub async fn change<O: Operation>(
        &mut self,
        except: &[usize],
        operation: O,
        coverage: Coverage,
    ) -> Result<(), Error> {
        self.prepare_for(coverage).await;
        self.change_except(except, operation, coverage).await
    }

    /// Connects to the members before a change.
    pub(super) async fn prepare_for(&mut self, coverage: Coverage) {
        let effort = if coverage == Coverage::All { ProbeEffort::Thorough } else { ProbeEffort::Fresh };
        self.prepare(effort).await;
    }

    /// Works like [`change`](Self::change), for a caller that has already called [`prepare_for`](Self::prepare_for).
    pub(super) async fn change_except<O: Operation>(
        &mut self,
        except: &[usize],
        operation: O,
        coverage: Coverage,
    ) -> Result<(), Error> {
        let scope: Vec<_> = self.members().into_iter().filter(|number| !except.contains(number)).collect();
        let request = PreparedRequest::new(operation)?;
        let mut results = without_replies(self.change_on(&scope, &request, coverage).await?);
        results.extend(self.fence_change(except, &request).await);

        if request.needs_every_member && self.follow_notices().await {
            let joined = self
                .members()
                .into_iter()
                .filter(|number| !scope.contains(number) && !except.contains(number));
            let reason = "it has joined the cluster during the change";
            results.extend(joined.map(|number| (number, Err(ServerError::NotReached(reason.to_owned())))));
        }
        self.outcome(&results)
    }

    /// Makes a change on these members. An error means that none of them has changed.
    pub(super) async fn change_on<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        coverage: Coverage,
    ) -> Result<ServerResults<O::Reply>, Error> {
        let (ready, absent) = self.split_by_readiness(scope);
        // A member that is ready now may still turn out to be unavailable. That either stops the change (`Veto`), or
        // the change is made without the member.
        let if_unavailable = match coverage {
            Coverage::All if !absent.is_empty() => return Err(Error::NotStarted(self.missed(&absent))),
            Coverage::All => Choice::Veto,
            Coverage::Reachable => Choice::LeaveOut,
        };
        let sent = Instant::now();
        let changed = change_prepared(self.for_fan_out(), &ready, request, if_unavailable).await;
        self.update_health();
        self.record_timeouts(&ready, sent);
        let results = changed.map_err(|results| {
            let missed = self.missed(&results);
            let Missed(errors) = &missed;
            let first_objection = errors.iter().find(|(_, error)| !is_unavailable(error));
            match first_objection {
                Some((_, ServerError::Refused(refusal))) => Error::Refused(*refusal),
                _ => Error::NotStarted(missed),
            }
        })?;
        Ok(results.into_iter().chain(absent).collect())
    }

    /// Sums up the members' results of a change, which has succeeded only if it has succeeded on every member.
    pub(super) fn outcome<R>(&self, results: &ServerResults<R>) -> Result<(), Error> {
        match results.iter().filter(|(_, result)| result.is_ok()).count() {
            0 => Err(Error::Unreachable(self.missed(results))),
            done if done < results.len() => Err(Error::Partial { done, missed: self.missed(results) }),
            _ => Ok(()),
        }
    }
}
