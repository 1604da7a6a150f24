//! Changes a key on the *holders*, which are the members that have it, and *fences* the members that lack it. A fenced
//! member rejects copies of the key that are still on their way, or reports that it has received the key meanwhile.
//!
//! A member that lacked the key may receive it at any moment, in a state from before the change. So changing and
//! fencing alternate until a fence finds no new holder. This loop ends, because each repetition leaves fewer members
//! that lack the key.

use std::collections::BTreeMap;

use super::fence::without_replies;
use super::keys::user_id;
use super::{Connection, Coverage, Key, ProbeEffort, request_for};
use crate::Error;
use crate::cluster::{PreparedRequest, ServerError};
use crate::dispatch::ServerResults;
use protocol::key::{KeyDescription, Lifetime, ShareKey, Sharing};
use protocol::user::ListUsers;
use protocol::{Operation, Refusal};

/// The members that have a key, and those that do not.
pub(super) struct Location {
    /// The members that have the key, each with its description of the key. A member that has failed to describe the
    /// key may have it too, and is included with `None`.
    holders: BTreeMap<usize, Option<KeyDescription>>,
    /// The members that report that they lack a token key.
    lacking: Vec<usize>,
}

impl Connection {
    /// Shares a key with a crypto user, or unshares it.
    ///
    /// # Errors
    ///
    /// Unless every member has the change. If no member needed it, because the key to unshare is not shared with this
    /// user, the error is the refusal `InvalidInput`.
    pub async fn share(&mut self, key: &Key, user: &str, sharing: Sharing) -> Result<(), Error> {
        let Location { mut holders, mut lacking } = self.location(key).await?;
        let mut results = ServerResults::new();
        let mut was_needed = false;
        while !holders.is_empty() {
            was_needed |= self.share_on(&holders, key, (user, sharing), &mut results).await?;
            let arrived = self.fence_key(key, &mut lacking, &mut results).await?;
            holders = arrived.into_iter().map(|number| (number, None)).collect();
        }
        self.outcome(&results)?;
        if was_needed { Ok(()) } else { Err(Error::Refused(Refusal::InvalidInput)) }
    }

    /// Changes a key on every member, and returns the members that had it at first.
    pub(super) async fn change_key<O: Operation>(
        &mut self,
        key: &Key,
        operation: O,
    ) -> Result<Vec<usize>, Error> {
        let location = self.location(key).await?;
        self.change_located_key(key, location, operation).await
    }

    /// Works like [`change_key`](Self::change_key), for a caller that has just located the key.
    pub(super) async fn change_located_key<O: Operation>(
        &mut self,
        key: &Key,
        Location { holders, mut lacking }: Location,
        operation: O,
    ) -> Result<Vec<usize>, Error> {
        let scope: Vec<_> = holders.into_keys().collect();
        let request = request_for(&[key], operation)?;
        let mut results = without_replies(self.change_on(&scope, &request, Coverage::Reachable).await?);
        loop {
            let arrived = self.fence_key(key, &mut lacking, &mut results).await?;
            if arrived.is_empty() {
                return self.outcome(&results).map(|()| scope);
            }
            results.extend(self.change_remaining(&arrived, &request).await);
        }
    }

    /// Shares or unshares a key on these members, adds their results to `results`, and returns whether any of them
    /// needed the change.
    async fn share_on(
        &mut self,
        holders: &BTreeMap<usize, Option<KeyDescription>>,
        key: &Key,
        (user, sharing): (&str, Sharing),
        results: &mut ServerResults<()>,
    ) -> Result<bool, Error> {
        // Once some member may have made the change, a refusal can no longer fail the change as a whole.
        let mut has_begun = !results.is_empty();
        // The same user may have another id on another HSM, so the members are grouped by `(has_change_already, id)`,
        // with one request for each group. Members that have the change already are only fenced. A fence must follow
        // the change, and their groups do sort last.
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let scope: Vec<_> = holders.keys().copied().collect();

        for (number, users) in self.send_round(&scope, &PreparedRequest::new(ListUsers)?).await {
            match users {
                Ok(users) => {
                    let id = user_id(&users, user)?;
                    let description = holders.get(&number).and_then(Option::as_ref);
                    let has_change_already = sharing == Sharing::Unshare
                        && description.is_some_and(|description| !description.shared_with.contains(&id));
                    groups.entry((has_change_already, id)).or_default().push(number);
                }
                Err(error) => results.push((number, Err(error))),
            }
        }

        let mut was_needed = false;
        for ((has_change_already, id), scope) in groups {
            let share = request_for(&[key], ShareKey { handle: key.handle, users: vec![id], sharing })?;
            let group_results = match (has_change_already, has_begun) {
                (true, _) => self.fence_change(&scope, &share).await,
                (false, true) => self.change_remaining(&scope, &share).await,
                (false, false) => self.change_on(&scope, &share, Coverage::Reachable).await?,
            };

            was_needed |= !group_results.is_empty();
            has_begun |= was_needed;
            // A member without a result was fenced and needed no change, which counts as a success.
            let fenced =
                scope.iter().filter(|number| group_results.iter().all(|(other, _)| other != *number));
            results.extend(fenced.map(|number| (*number, Ok(()))));
            results.extend(group_results);
        }

        Ok(was_needed)
    }

    /// Finds out which members have a key. For a token key, a member counts as a holder unless it reports that it lacks
    /// the key. For a session key, only the member that describes the key counts.
    pub(super) async fn location(&mut self, key: &Key) -> Result<Location, Error> {
        let results = self.locate(key, ProbeEffort::Fresh).await?;
        let mut found = results.iter().filter_map(|(_, result)| result.as_ref().ok());
        let is_session_key = found.any(|key| key.lifetime == Lifetime::Session);
        let mut location = Location { holders: BTreeMap::new(), lacking: Vec::new() };
        for (number, result) in results {
            match result {
                Err(_) if is_session_key => {}
                Err(ServerError::Refused(Refusal::InvalidHandle)) => location.lacking.push(number),
                result => drop(location.holders.insert(number, result.ok())),
            }
        }
        if location.holders.is_empty() { Err(Error::Refused(Refusal::InvalidHandle)) } else { Ok(location) }
    }
}
