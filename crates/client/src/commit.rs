//! The rules for committing new keys on the HSMs of a cluster: which HSMs get the keys next, and whether the keys are
//! kept.
//!
//! One HSM creates a key or a key pair. To *commit* the keys is to insert copies of them on the HSMs. An *attempt*
//! addresses all HSMs that still lack the keys. It has one *round* of requests, or two if some HSMs are of an earlier
//! release.
//!
//! [`Connection::create`](crate::Connection::create) and [`keys::create`](crate::keys::create) both follow these rules.
//! Each sends the requests itself, because the first fails over and the second reports on each configured server.

use std::collections::BTreeMap;

use crate::cluster::ServerError;
use protocol::Refusal;
use protocol::masked::OnConflict;

/// The state of a commit. `E` is the error of an HSM that did not get the keys.
#[derive(Debug)]
pub(crate) struct Commit<E> {
    /// The latest result of each HSM that has the keys or was sent a copy, by server number.
    results: BTreeMap<usize, Result<(), E>>,
}

/// An insert request for several HSMs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct InsertRound {
    /// The server numbers of the HSMs that get the request.
    pub(crate) scope: Vec<usize>,
    /// What an HSM does if it already has a key under the handle.
    pub(crate) existing: OnConflict,
}

/// The decision about the new keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Keep,
    /// Too few HSMs have the keys. The caller must either make another attempt or roll the keys back.
    TooFewCopies,
    /// Another client has deleted or changed the keys already. The keys must be rolled back, because replication
    /// between the HSMs would delete the other copies too.
    Superseded,
}

impl<E: From<ServerError> + PartialEq> Commit<E> {
    /// Starts a commit. `holders` have committed the keys already.
    pub(crate) fn new(holders: &[usize]) -> Self {
        Self { results: holders.iter().map(|number| (*number, Ok(()))).collect() }
    }

    /// Returns the first round of an attempt, which addresses those of these HSMs that lack the keys.
    pub(crate) fn first_round(&self, hsms: &[usize]) -> InsertRound {
        let holders = self.holders();
        let scope = hsms.iter().copied().filter(|number| !holders.contains(number)).collect();
        InsertRound { scope, existing: OnConflict::Commit }
    }

    /// Records the results of a round, and returns the next round of the attempt if there is one.
    ///
    /// HSMs of earlier releases refuse [`OnConflict::Commit`], so a second round sends them ordinary copies. Unlike a
    /// commit, an ordinary copy can bring back a key that another client has deleted meanwhile.
    pub(crate) fn record(
        &mut self,
        round: &InsertRound,
        results: impl IntoIterator<Item = (usize, Result<(), E>)>,
    ) -> Option<InsertRound> {
        self.results.extend(results);
        let is_older = |number: &usize| self.results.get(number) == Some(&refused(Refusal::OlderRelease));
        let scope: Vec<_> = round.scope.iter().copied().filter(is_older).collect();
        let needs_second_round = round.existing == OnConflict::Commit && !scope.is_empty();
        needs_second_round.then_some(InsertRound { scope, existing: OnConflict::Compare })
    }

    /// Decides about the keys, which need `minimum` copies.
    pub(crate) fn verdict(&self, minimum: usize) -> Verdict {
        if self.results.values().any(|result| *result == refused(Refusal::KeySuperseded)) {
            Verdict::Superseded
        } else if self.holders().len() < minimum {
            Verdict::TooFewCopies
        } else {
            Verdict::Keep
        }
    }

    /// Returns the server numbers of the HSMs that have the keys.
    pub(crate) fn holders(&self) -> Vec<usize> {
        self.results().filter(|(_, result)| result.is_ok()).map(|(number, _)| number).collect()
    }

    /// Iterates over the results in the order of the server numbers.
    pub(crate) fn results(&self) -> impl Iterator<Item = (usize, &Result<(), E>)> {
        self.results.iter().map(|(number, result)| (*number, result))
    }
}

fn refused<E: From<ServerError>>(refusal: Refusal) -> Result<(), E> {
    Err(ServerError::Refused(refusal).into())
}

#[cfg(test)]
mod tests {
    use super::{Commit, InsertRound, OnConflict, Refusal, ServerError, Verdict, refused};

    #[test]
    fn older_hsms_get_one_more_round_and_a_retry_skips_the_holders() {
        let mut commit = Commit::<ServerError>::new(&[0]);
        let first = commit.first_round(&[0, 1, 2, 3]);
        assert_eq!(first, InsertRound { scope: vec![1, 2, 3], existing: OnConflict::Commit });
        let older = || refused(Refusal::OlderRelease);
        let second =
            commit.record(&first, [(1, older()), (2, older()), (3, Err(ServerError::Interrupted))]).unwrap();
        assert_eq!(second, InsertRound { scope: vec![1, 2], existing: OnConflict::Compare });
        assert_eq!(commit.record(&second, [(1, Ok(())), (2, older())]), None);
        assert_eq!([2, 3].map(|minimum| commit.verdict(minimum)), [Verdict::Keep, Verdict::TooFewCopies]);

        let retry = commit.first_round(&[0, 1, 2, 3]);
        assert_eq!(retry.scope, [2, 3]);
        assert_eq!(commit.record(&retry, [(2, Ok(())), (3, refused(Refusal::KeySuperseded))]), None);
        assert_eq!(commit.verdict(1), Verdict::Superseded);
    }
}
