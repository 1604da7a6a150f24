//! The rules for committing new keys on the HSMs of a cluster: which HSMs get the keys next, and whether the keys are
//! kept.
//!
//! One HSM creates a key or a key pair. To *commit* the keys is to insert copies of them on the HSMs. An *attempt*
//! addresses all HSMs that still lack the keys.
//!
//! [`Connection::create`](crate::Connection::create) and [`keys::create`](crate::keys::create) both follow these rules.
//! Each sends the requests itself, because the first fails over and the second reports on each configured server.

use std::collections::BTreeMap;

use crate::cluster::ServerError;
use protocol::Refusal;

/// The state of a commit. `E` is the error of an HSM that did not get the keys.
#[derive(Debug)]
pub(crate) struct Commit<E> {
    /// The latest result of each HSM that has the keys or was sent a copy, by server number.
    results: BTreeMap<usize, Result<(), E>>,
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

    /// Returns those of these HSMs that lack the keys, which the next attempt addresses.
    pub(crate) fn lacking(&self, hsms: &[usize]) -> Vec<usize> {
        let holders = self.holders();
        hsms.iter().copied().filter(|number| !holders.contains(number)).collect()
    }

    /// Records the results of an attempt.
    pub(crate) fn record(&mut self, results: impl IntoIterator<Item = (usize, Result<(), E>)>) {
        self.results.extend(results);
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
    use super::{Commit, Refusal, ServerError, Verdict, refused};

    #[test]
    fn a_retry_skips_the_holders() {
        let mut commit = Commit::<ServerError>::new(&[0]);
        assert_eq!(commit.lacking(&[0, 1, 2, 3]), [1, 2, 3]);
        commit.record([(1, Ok(())), (2, refused(Refusal::Busy)), (3, Err(ServerError::Interrupted))]);
        assert_eq!([2, 3].map(|minimum| commit.verdict(minimum)), [Verdict::Keep, Verdict::TooFewCopies]);

        assert_eq!(commit.lacking(&[0, 1, 2, 3]), [2, 3]);
        commit.record([(2, Ok(())), (3, refused(Refusal::KeySuperseded))]);
        assert_eq!(commit.verdict(1), Verdict::Superseded);
    }
}
