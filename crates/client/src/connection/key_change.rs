//! Changes of a key: on the members that have it, with a fence on those that do not.
//!
//! A member that lacked the key may receive it at any moment, in a state from before the change. So changing and
//! fencing alternate until a fence finds no new holder. That ends, because each round removes members from those that
//! lack the key.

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
struct Location {
    /// The members that have the key, with their copy, and those that did not respond and may have it.
    holders: BTreeMap<usize, Option<KeyDescription>>,
    /// The members that report that they lack a token key.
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
        let mut results = ServerResults::new();
        let mut is_changed = false;
        while !holders.is_empty() {
            is_changed |= self.share_on(&holders, key, (user, sharing), &mut results).await?;
            let arrived = self.fence_key(key, &mut lacking, &mut results).await?;
            holders = arrived.into_iter().map(|number| (number, None)).collect();
        }
        self.outcome(&results)?;
        if is_changed { Ok(()) } else { Err(Error::Refused(Refusal::InvalidInput)) }
    }

    /// Changes a key on every member, and returns the members that had it at first.
    pub(super) async fn change_key<O: Operation>(
        &mut self,
        key: &Key,
        operation: O,
    ) -> Result<Vec<usize>, Error> {
        let Location { holders, mut lacking } = self.location(key).await?;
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
        let mut is_changed = !results.is_empty();
        // The same user may have another id on another HSM. Members that have the change already sort last, because
        // they are only fenced, and a fence follows the change.
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let scope: Vec<_> = holders.keys().copied().collect();

        for (number, users) in self.send_round(&scope, &PreparedRequest::new(ListUsers)?).await {
            match users {
                Ok(users) => {
                    let id = user_id(&users, user)?;
                    let copy = holders.get(&number).and_then(Option::as_ref);
                    let is_done = sharing == Sharing::Unshare
                        && copy.is_some_and(|copy| !copy.shared_with.contains(&id));
                    groups.entry((is_done, id)).or_default().push(number);
                }
                Err(error) => results.push((number, Err(error))),
            }
        }

        let mut is_needed = false;
        for ((is_done, id), scope) in groups {
            let share = request_for(&[key], ShareKey { handle: key.handle, users: vec![id], sharing })?;
            let of_group = match (is_done, is_changed) {
                (true, _) => self.fence_change(&scope, &share).await,
                (false, true) => self.change_remaining(&scope, &share).await,
                (false, false) => self.change_on(&scope, &share, Coverage::Reachable).await?,
            };

            is_needed |= !of_group.is_empty();
            is_changed |= is_needed;
            let fenced = scope.iter().filter(|number| of_group.iter().all(|(other, _)| other != *number));
            results.extend(fenced.map(|number| (*number, Ok(()))));
            results.extend(of_group);
        }

        Ok(is_needed)
    }

    /// Locates a key. A token key may be on every member that does not deny it; a session key is only where it is
    /// found.
    async fn location(&mut self, key: &Key) -> Result<Location, Error> {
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
