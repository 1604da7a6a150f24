//! Changes of a key: on the members that have it, with a fence on those that do not.

use std::collections::BTreeMap;

use super::fence::without_replies;
use super::keys::user_id;
use super::{Connection, Coverage, Effort, Key, question};
use crate::Error;
use crate::ask::Answers;
use crate::cluster::{PreparedRequest, ServerError};
use protocol::key::{KeyDescription, Lifetime, ShareKey, Sharing};
use protocol::user::ListUsers;
use protocol::{Operation, Refusal};

/// Where a key is.
struct Location {
    /// The members that have it, with their copy, and those that may have it.
    holders: BTreeMap<usize, Option<KeyDescription>>,
    /// The members that deny having a token key.
    lacking: Vec<usize>,
}

impl Connection {
    /// Lets a crypto user use a key, or withdraws that.
    ///
    /// # Errors
    ///
    /// Unless every member has the change.
    pub async fn share(&mut self, key: &Key, user: &str, sharing: Sharing) -> Result<(), Error> {
        let Location { mut holders, mut lacking } = self.location(key).await?;
        let mut answers = Answers::new();
        let mut is_changed = false;
        while !holders.is_empty() {
            is_changed |= self.share_on(&holders, key, (user, sharing), &mut answers).await?;
            let arrived = self.fence_key(key, &mut lacking, &mut answers).await?;
            holders = arrived.into_iter().map(|number| (number, None)).collect();
        }
        self.outcome(&answers)?;
        if is_changed { Ok(()) } else { Err(Error::Refused(Refusal::InvalidInput)) }
    }

    /// Returns the members that had the key at first.
    pub(super) async fn change_key<O: Operation>(
        &mut self,
        key: &Key,
        operation: O,
    ) -> Result<Vec<usize>, Error> {
        let Location { holders, mut lacking } = self.location(key).await?;
        let scope: Vec<_> = holders.into_keys().collect();
        let question = question(&[key], operation)?;
        let mut answers = without_replies(self.change_on(&scope, &question, Coverage::Reachable).await?);
        loop {
            let arrived = self.fence_key(key, &mut lacking, &mut answers).await?;
            if arrived.is_empty() {
                return self.outcome(&answers).map(|()| scope);
            }
            answers.extend(self.change_remaining(&arrived, &question).await);
        }
    }

    /// Adds these members' results to `answers`, and returns whether any of them needed the change.
    async fn share_on(
        &mut self,
        holders: &BTreeMap<usize, Option<KeyDescription>>,
        key: &Key,
        (user, sharing): (&str, Sharing),
        answers: &mut Answers<()>,
    ) -> Result<bool, Error> {
        let mut is_changed = !answers.is_empty();
        // The same user may have another id on another HSM. Those that have the change already come last.
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let scope: Vec<_> = holders.keys().copied().collect();
        for (number, users) in self.round(&scope, &PreparedRequest::new(ListUsers)?).await {
            match users {
                Ok(users) => {
                    let id = user_id(&users, user)?;
                    let copy = holders.get(&number).and_then(Option::as_ref);
                    let is_done = sharing == Sharing::Unshare
                        && copy.is_some_and(|copy| !copy.shared_with.contains(&id));
                    groups.entry((is_done, id)).or_default().push(number);
                }
                Err(failure) => answers.push((number, Err(failure))),
            }
        }
        let mut is_needed = false;
        for ((is_done, id), scope) in groups {
            let share = question(&[key], ShareKey { handle: key.handle, users: vec![id], sharing })?;
            let results = match (is_done, is_changed) {
                (true, _) => self.fence_change(&scope, &share).await,
                (false, true) => self.change_remaining(&scope, &share).await,
                (false, false) => self.change_on(&scope, &share, Coverage::Reachable).await?,
            };
            is_needed |= !results.is_empty();
            is_changed |= is_needed;
            let fenced = scope.iter().filter(|number| results.iter().all(|(other, _)| other != *number));
            answers.extend(fenced.map(|number| (*number, Ok(()))));
            answers.extend(results);
        }
        Ok(is_needed)
    }

    /// A token key may be on every member that does not deny it. A session key is only where it is found.
    async fn location(&mut self, key: &Key) -> Result<Location, Error> {
        let answers = self.locate(key, Effort::Fresh).await?;
        let mut found = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok());
        let is_session_key = found.any(|key| key.lifetime == Lifetime::Session);
        let mut location = Location { holders: BTreeMap::new(), lacking: Vec::new() };
        for (number, answer) in answers {
            match answer {
                Err(_) if is_session_key => {}
                Err(ServerError::Refused(Refusal::InvalidHandle)) => location.lacking.push(number),
                answer => drop(location.holders.insert(number, answer.ok())),
            }
        }
        if location.holders.is_empty() { Err(Error::Refused(Refusal::InvalidHandle)) } else { Ok(location) }
    }
}
