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
use protocol::user::{ListUsers, UserId};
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
        let Location { holders, mut lacking } = self.location(key).await?;
        let mut results = ServerResults::new();
        let numbers: Vec<_> = holders.keys().copied().collect();
        let ids = self.user_ids(&numbers, user, &mut results).await?;
        // The same user may have another ID on another HSM. Still, all members get one request, which has one context.
        let share = |id| ShareKey::new(key.handle, vec![id], sharing);
        let with_ids = |request: PreparedRequest<ShareKey>, ids: &BTreeMap<usize, UserId>| {
            ids.iter().try_fold(request, |request, (number, id)| request.with_variant(*number, share(*id)))
        };
        let mut request = with_ids(request_for(&[key], share(UserId(0)))?, &ids)?;

        // An HSM refuses to end a share that it lacks, so such a member is only fenced.
        let lacks_share = |number: &usize| {
            let description = holders.get(number).and_then(Option::as_ref).zip(ids.get(number));
            sharing == Sharing::Unshare && description.is_some_and(|(key, id)| !key.shared_with.contains(id))
        };
        let (unshared, scope): (Vec<usize>, Vec<usize>) = ids.keys().partition(|number| lacks_share(number));
        let mut changed = ServerResults::new();
        if !scope.is_empty() {
            changed = self.change_on(&scope, &request, Coverage::Reachable).await?;
        }
        changed.extend(self.fence_change(&unshared, &request).await);
        let mut was_needed = !changed.is_empty();
        // A member without a result was fenced and needed no change, which counts as a success.
        let fenced = unshared.into_iter().filter(|number| changed.iter().all(|(other, _)| other != number));
        results.extend(fenced.map(|number| (number, Ok(()))));
        results.extend(changed);

        while let arrived @ [_, ..] = self.fence_key(key, &mut lacking, &mut results).await?.as_slice() {
            let ids = self.user_ids(arrived, user, &mut results).await?;
            request = with_ids(request, &ids)?;
            was_needed = true;
            results.extend(self.change_remaining(&Vec::from_iter(ids.into_keys()), &request).await);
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

    /// Returns the ID of a crypto user on each of these members. The errors of the others are added to `results`.
    async fn user_ids(
        &mut self,
        members: &[usize],
        user: &str,
        results: &mut ServerResults<()>,
    ) -> Result<BTreeMap<usize, UserId>, Error> {
        let mut ids = BTreeMap::new();
        for (number, users) in self.send_round(members, &PreparedRequest::new(ListUsers)?).await {
            match users {
                Ok(users) => drop(ids.insert(number, user_id(&users, user)?)),
                Err(error) => results.push((number, Err(error))),
            }
        }
        Ok(ids)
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
