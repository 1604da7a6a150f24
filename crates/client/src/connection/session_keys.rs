//! Decides on which member session keys are created, and finds out whether a session key still exists.
//!
//! A session key exists on one HSM only, and an operation with two keys needs an HSM that has both. So all connections
//! of a client create their session keys on the same member, the *home*. If the home fails to create a key, the member
//! that creates it instead becomes the home.

use super::create::Creation;
use super::keys::Key;
use super::{Connection, request_for};
use crate::Error;
use crate::schedule::RetryPolicy;
use protocol::key::DescribeKey;

/// Whether a session key still exists. The variants are ordered from the most usable to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Presence {
    /// The HSM has the key.
    Present,
    /// The HSM does not respond in time, but may come back with the key.
    Unknown,
    /// The HSM no longer has the key, or is down.
    Lost,
}

impl Connection {
    /// Returns whether a session key still exists. If its HSM does not respond, this waits no longer than the failover
    /// timeout.
    pub async fn presence(&mut self, key: &Key) -> Presence {
        if self.reaches(key).await
            && let Ok(describe) = request_for(&[key], DescribeKey { handle: key.handle })
        {
            // A test can make an HSM fail after a number of requests. Only some key searches send this request, so if
            // it were counted, the fault would not always hit the same request.
            self.cluster.is_uncounted = true;
            let described = self.fail_over(&[key], &describe, RetryPolicy::GiveUp).await;
            self.cluster.is_uncounted = false;
            match described {
                Ok(_) => return Presence::Present,
                Err(error) if error.is_gone() => return Presence::Lost,
                Err(_) => {}
            }
        }
        let membership = &self.shared.state().membership;
        let is_running = |number: &usize| membership.is_up(*number) || membership.is_silent(*number);
        if key.holders.iter().any(is_running) { Presence::Unknown } else { Presence::Lost }
    }

    /// Creates keys like [`create`](Self::create), but prefers the home for session keys. `inputs` are the keys that
    /// the creation uses, such as an unwrapping key. If one of them is a session key itself, or is not known to be on
    /// the home, the inputs decide where the keys are created.
    pub(crate) async fn create_at_home(
        &mut self,
        inputs: &[&Key],
        creation: Creation<'_>,
    ) -> Result<Vec<Key>, Error> {
        let home = self.session_home();
        if !creation.is_for_session()
            || inputs.iter().any(|key| key.is_session_key || !key.holders.contains(&home))
        {
            return self.create_from(inputs, creation, None).await;
        }
        let keys = self.create_from(inputs, creation, Some(home)).await?;
        let creator = keys.first().and_then(|key| key.holders.first()).copied().unwrap_or(home);
        let new_home = self.move_home(home, creator);
        if new_home == creator {
            return Ok(keys);
        }
        // Another connection has failed over at the same time, and has moved the home to a different member first. So
        // the keys are discarded, and created again there.
        for key in &keys {
            self.discard(key)
                .await
                .unwrap_or_else(|error| tracing::warn!("a session key stays until the logout: {error}"));
        }
        self.create_from(inputs, creation, Some(new_home)).await
    }

    /// Moves the home unless another connection has moved it first, and returns where it is now.
    fn move_home(&self, from: usize, to: usize) -> usize {
        let mut state = self.shared.state();
        let home = match state.session_home {
            Some(current) if current != from => current,
            _ => to,
        };
        state.session_home = Some(home);
        home
    }

    fn session_home(&self) -> usize {
        let state = self.shared.state();
        state.session_home.or_else(|| state.membership.members.first().copied()).unwrap_or_default()
    }
}
