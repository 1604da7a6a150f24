//! Makes a session key a token key, by the rule for a new token key: enough members must get the key, and the others
//! replicate it later.
//!
//! The change cannot be undone, and it gives the key a new identity. So after [`Connection::make_token_key`], the
//! caller searches for the token key. If the change has missed a member, the caller then passes the token key to
//! [`Connection::ensure_copies`], which can be repeated until it succeeds.

use super::fence::without_replies;
use super::{Connection, Key, ProbeEffort};
use crate::Error;
use crate::cluster::ServerError;
use crate::commit::{Commit, Verdict};
use crate::schedule::Attempt;
use protocol::Refusal;
use protocol::attribute::{Attribute, SetAttribute, Value};

impl Connection {
    /// Makes a session key a token key, and copies it to the members that respond. If too few members respond for the
    /// token key to be usable, the key stays a session key.
    ///
    /// # Errors
    ///
    /// Unless every member has the token key. After any error but [`Error::NotStarted`], the key may have become a
    /// token key, and [`ensure_copies`](Self::ensure_copies) then finishes the work.
    pub async fn make_token_key(&mut self, key: &Key) -> Result<(), Error> {
        // Locating the key also probes the members. A separate probe would count toward an injected fault's `after N`.
        let mut location = self.location(key).await?;
        if self.are_too_many_absent() {
            self.prepare(ProbeEffort::Thorough).await;
            if self.are_too_many_absent() {
                return Err(Error::NotStarted(self.unreached()));
            }
            location = self.location(key).await?;
        }

        let change = SetAttribute { handle: key.handle, attribute: Attribute::Token, value: Value::Byte(1) };
        let holders = self.change_located_key(key, location, change).await?;
        self.copy_to_all(key, &holders).await
    }

    /// Returns whether a new token key would get too few copies because members are absent.
    fn are_too_many_absent(&self) -> bool {
        let (ready, absent) = self.split_by_readiness::<()>(&self.members());
        !absent.is_empty() && ready.len() < self.settings().copies
    }

    /// Copies a new token key to the members that lack it, and records in `key` which members have it. If enough
    /// members have the key, a member that does not get it causes only a warning.
    ///
    /// # Errors
    ///
    /// If too few members have the key, or if another client has deleted or changed the key meanwhile.
    pub async fn ensure_copies(&mut self, key: &mut Key) -> Result<(), Error> {
        let effort =
            if key.is_available(self.settings()) { ProbeEffort::Fresh } else { ProbeEffort::Thorough };
        let mut results = without_replies(self.locate(key, effort).await?);
        key.holders = self.replies(&[key], results.clone())?.into_iter().map(|(number, ())| number).collect();

        let lacks_key = Err(ServerError::Refused(Refusal::InvalidHandle));
        if let Some(holder) = key.holders.first()
            && results.iter().any(|(_, result)| *result == lacks_key)
        {
            let objects = self.extract(Attempt { member: *holder, timeout: None }, vec![key.handle]).await?;
            let mut commit = Commit::new(&key.holders);
            results = self.insert(&mut commit, &objects).await?;
            if commit.verdict(self.settings().copies) == Verdict::Superseded {
                return Err(Error::Refused(Refusal::KeySuperseded));
            }
            key.holders = commit.holders();
        }

        match self.outcome(&results) {
            Err(partial) if key.is_available(self.settings()) => {
                tracing::warn!("a new key waits for replication: {partial}");
                Ok(())
            }
            outcome => outcome,
        }
    }
}
