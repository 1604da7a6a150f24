//! Changes of all members. One that missed a member is never a success.

use std::time::Instant;

use super::fence::without_replies;
use super::{Connection, Effort};
use crate::Error;
use crate::ask::{Answers, change_this, is_unavailable};
use crate::cluster::{Choice, PreparedRequest, ServerError};
use protocol::Operation;

/// The members without which a change does not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Coverage {
    /// All: HSMs do not replicate users, M values or trust anchors.
    All,
    /// None. The change is made wherever it can be, and reported as [partial](Error::Partial).
    Reachable,
}

impl Connection {
    /// Makes a change on all members but these, which have it already; or on none if one refuses. The excepted ones get
    /// it, too, if a late message has undone it there.
    ///
    /// # Errors
    ///
    /// Unless all have made it.
    pub async fn change<O: Operation>(
        &mut self,
        except: &[usize],
        operation: O,
        coverage: Coverage,
    ) -> Result<(), Error> {
        self.prepare(if coverage == Coverage::All { Effort::Thorough } else { Effort::Fresh }).await;
        let scope: Vec<_> = self.members().into_iter().filter(|number| !except.contains(number)).collect();
        let question = PreparedRequest::new(operation)?;
        let mut answers = without_replies(self.change_on(&scope, &question, coverage).await?);
        answers.extend(self.fence_change(except, &question).await);
        self.outcome(&answers)
    }

    /// It fails only if nothing was changed.
    pub(super) async fn change_on<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        coverage: Coverage,
    ) -> Result<Answers<O::Reply>, Error> {
        let (ready, absent) = self.split(scope);
        let silent = match coverage {
            Coverage::All if !absent.is_empty() => return Err(Error::NotStarted(self.missed(&absent))),
            Coverage::All => Choice::Veto,
            Coverage::Reachable => Choice::LeaveOut,
        };
        let sent = Instant::now();
        let changed = change_this(self.fan(), &ready, question, silent).await;
        self.take_stock();
        self.record_timeouts(&ready, sent);
        let answers = changed.map_err(|answers| {
            let missed = self.missed(&answers);
            match missed.0.iter().find(|(_, failure)| !is_unavailable(failure)) {
                Some((_, ServerError::Refused(refusal))) => Error::Refused(*refusal),
                _ => Error::NotStarted(missed),
            }
        })?;
        Ok(answers.into_iter().chain(absent).collect())
    }

    pub(super) fn outcome<R>(&self, answers: &Answers<R>) -> Result<(), Error> {
        match answers.iter().filter(|(_, answer)| answer.is_ok()).count() {
            0 => Err(Error::Unreachable(self.missed(answers))),
            done if done < answers.len() => Err(Error::Partial { done, missed: self.missed(answers) }),
            _ => Ok(()),
        }
    }
}
