//! Fences the members that a change leaves out, because they lack the item or have the change already. A message that is
//! still on its way to one of them would otherwise undo the change there.
//!
//! The fence comes after the change: from then on, no member can replicate the earlier state.

use super::{Connection, Coverage, Key, is_local};
use crate::Error;
use crate::ask::Answers;
use crate::cluster::{PreparedRequest, ServerError};
use protocol::fence::FenceKey;
use protocol::{Operation, Refusal};

impl Connection {
    /// Waits until no earlier change is reserved on these members, and makes the change on those where it then applies.
    /// Returns the results of these, and the failures of the members that are not fenced.
    pub(super) async fn fence_change<O: Operation>(
        &mut self,
        members: &[usize],
        question: &PreparedRequest<O>,
    ) -> Answers<()> {
        let (ready, mut answers) = self.split(members);
        if ready.is_empty() {
            return answers;
        }
        let mut behind = Vec::new();
        for (number, answer) in ready.iter().copied().zip(self.fan().fence(&ready, question).await) {
            match answer {
                Ok(()) => behind.push(number),
                Err(ServerError::Refused(refusal)) if is_decided(refusal) => {}
                Err(failure) => answers.push((number, Err(failure))),
            }
        }
        self.take_stock();
        answers.extend(self.change_remaining(&behind, question).await);
        answers
    }

    /// Fences members that lacked a key, and removes from them those that fail or have the key now. Returns the latter, and
    /// adds the failures to `answers`.
    pub(super) async fn fence_key(
        &mut self,
        key: &Key,
        lacking: &mut Vec<usize>,
        answers: &mut Answers<()>,
    ) -> Result<Vec<usize>, Error> {
        let Some(key) = key.reference().filter(|_| !lacking.is_empty()) else { return Ok(Vec::new()) };
        let mut arrived = Vec::new();
        for (number, answer) in
            self.round(&std::mem::take(lacking), &PreparedRequest::new(FenceKey { key })?).await
        {
            match answer {
                Ok(fenced) if fenced.has_key => arrived.push(number),
                Ok(_) => lacking.push(number),
                Err(ServerError::Refused(Refusal::OlderRelease)) => {
                    let name = self.name(number);
                    tracing::warn!(
                        "{name} is of an older release: a late message can undo this change there"
                    );
                }
                Err(failure) => answers.push((number, Err(failure))),
            }
        }
        Ok(arrived)
    }

    /// Makes a change that other members have made already, so that a refusal is a failure of these members only.
    pub(super) async fn change_remaining<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
    ) -> Answers<()> {
        if scope.is_empty() {
            return Vec::new();
        }
        let failure = match self.change_on(scope, question, Coverage::Reachable).await {
            Ok(answers) => return without_replies(answers),
            Err(Error::Refused(refusal)) => ServerError::Refused(refusal),
            Err(error) => ServerError::NotReached(error.to_string()),
        };
        scope.iter().map(|number| (*number, Err(failure.clone()))).collect()
    }
}

pub(super) fn without_replies<R>(answers: Answers<R>) -> Answers<()> {
    answers.into_iter().map(|(number, answer)| (number, answer.map(drop))).collect()
}

/// Returns whether the HSM has taken the reservation before it refused a dry run.
fn is_decided(refusal: Refusal) -> bool {
    refusal == Refusal::InvalidHandle
        || !(is_local(refusal) || matches!(refusal, Refusal::Reserved | Refusal::Busy))
}
