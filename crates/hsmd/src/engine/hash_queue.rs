//! A fair queue for hashing passwords.
//!
//! A hash takes tens of milliseconds and, by default, 19 MiB of memory. All HSMs of a process together compute only two
//! hashes at a time, and reuse the same two blocks of memory.
//!
//! The next client is the one whose user and connection have had the fewest recent hashes. So a flood of logins delays
//! only its own user and connection.

use std::collections::HashMap;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::storage::password::Memory;
use protocol::Request;

/// The memory for hashes, and the clients that wait for it.
pub(super) struct HashQueue(Mutex<QueueState>);

/// The right to compute one hash, and the memory for it. Dropping the permit passes the memory to the next client.
pub(super) struct HashPermit {
    queue: &'static HashQueue,
    /// `Some` until the permit is dropped.
    memory: Option<Memory>,
}

/// A client that needs a hash.
pub(super) struct Requester {
    /// The type and name of the user whose password is to be hashed, as in `Cu alice`.
    pub(super) user: String,
    /// The number of recent hashes on this connection.
    pub(super) hashes: u64,
}

/// The number of recent hashes of a user or a connection.
#[derive(Default)]
pub(crate) struct RecentHashes {
    count: u64,
    last: Option<Instant>,
}

struct QueueState {
    /// The memory that no permit holds.
    free: Vec<Memory>,
    /// The waiting clients, in the order of their arrival.
    waiting: Vec<Waiter>,
    users: HashMap<String, RecentHashes>,
}

struct Waiter {
    requester: Requester,
    sender: oneshot::Sender<HashPermit>,
}

/// The number of concurrent hashes.
const CONCURRENCY: usize = 2;

/// After this long without a hash, the count of a user or a connection starts again from 0.
const IDLE_TIME: Duration = Duration::from_secs(10);

/// Once this many users are remembered, the users without recent hashes are forgotten.
const MAX_REMEMBERED: usize = 1024;

/// The queue of this process.
pub(super) static HASH_QUEUE: LazyLock<HashQueue> = LazyLock::new(HashQueue::new);

impl HashQueue {
    fn new() -> Self {
        let free = std::iter::repeat_with(Memory::default).take(CONCURRENCY).collect();
        Self(Mutex::new(QueueState { free, waiting: Vec::new(), users: HashMap::new() }))
    }

    /// Waits for a permit.
    pub(super) async fn acquire(&'static self, requester: Requester) -> Option<HashPermit> {
        self.join(requester).await.ok()
    }

    /// Adds a client to the queue, and returns the channel on which its permit will arrive.
    fn join(&'static self, requester: Requester) -> oneshot::Receiver<HashPermit> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.state();
        state.waiting.push(Waiter { requester, sender });
        let memory = state.free.pop();
        drop(state);
        if let Some(memory) = memory {
            self.release(memory);
        }
        receiver
    }

    /// Passes memory to the next client, or keeps it if none is waiting.
    fn release(&'static self, memory: Memory) {
        let mut memory = Some(memory);
        while memory.is_some() {
            let mut state = self.state();
            let Some(Waiter { sender, .. }) = state.take_next(Instant::now()) else {
                state.free.extend(memory);
                return;
            };
            drop(state);
            // If the client's connection has ended meanwhile, take the memory back for the next client.
            let sent = sender.send(HashPermit { queue: self, memory: memory.take() });
            memory = sent.err().and_then(|mut permit| permit.memory.take());
        }
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl QueueState {
    /// Removes the client with the fewest recent hashes from the queue, and counts a hash for its user. Among equals,
    /// the client that arrived first is taken.
    fn take_next(&mut self, now: Instant) -> Option<Waiter> {
        self.waiting.retain(|waiting| !waiting.sender.is_closed());
        let rank = |(position, Waiter { requester, .. }): &(usize, &Waiter)| {
            let user_hashes = self.users.get(&requester.user).map_or(0, |recent| recent.count(now));
            (user_hashes.saturating_add(requester.hashes), *position)
        };
        let (position, _) = self.waiting.iter().enumerate().min_by_key(rank)?;
        let next = self.waiting.remove(position);
        if self.users.len() >= MAX_REMEMBERED {
            self.users.retain(|_, recent| recent.count(now) > 0);
        }
        self.users.entry(next.requester.user.clone()).or_default().add(now);
        Some(next)
    }
}

impl Requester {
    pub(super) fn of(request: &Request, hashes: &RecentHashes) -> Self {
        let user =
            request.subject().map(|(user_type, name)| format!("{user_type:?} {}", name.to_lowercase()));
        Self { user: user.unwrap_or_default(), hashes: hashes.count(Instant::now()) }
    }
}

impl RecentHashes {
    pub(super) fn count(&self, now: Instant) -> u64 {
        let is_recent = self.last.is_some_and(|last| now.saturating_duration_since(last) < IDLE_TIME);
        if is_recent { self.count } else { 0 }
    }

    pub(super) fn add(&mut self, now: Instant) {
        self.count = self.count(now).saturating_add(1);
        self.last = Some(now);
    }
}

impl HashPermit {
    pub(super) fn memory(&mut self) -> &mut Memory {
        self.memory.get_or_insert_default()
    }
}

impl Drop for HashPermit {
    fn drop(&mut self) {
        if let Some(memory) = self.memory.take() {
            self.queue.release(memory);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use tokio::sync::oneshot::Receiver;

    use super::{HashPermit, HashQueue, IDLE_TIME, RecentHashes, Requester};

    fn enqueue(queue: &'static HashQueue, user: &str, hashes: u64) -> Receiver<HashPermit> {
        queue.join(Requester { user: user.to_owned(), hashes })
    }

    /// Returns a queue whose permits are all taken.
    fn busy() -> (&'static HashQueue, Vec<HashPermit>) {
        let queue: &'static HashQueue = Box::leak(Box::new(HashQueue::new()));
        let taken = ["a", "b"].map(|user| enqueue(queue, user, 0).try_recv().unwrap());
        (queue, taken.into())
    }

    #[test]
    fn two_get_a_permit_and_the_others_wait() {
        let (queue, mut taken) = busy();
        let mut third = enqueue(queue, "c", 0);
        assert!(third.try_recv().is_err());
        taken.pop();
        assert!(third.try_recv().is_ok());
    }

    #[test]
    fn a_client_does_not_wait_behind_a_flood_of_logins() {
        let (queue, mut taken) = busy();
        // Many connections of one user, and many users' passwords on one connection.
        let mut user: Vec<_> = (0..9).map(|_| enqueue(queue, "a", 0)).collect();
        let mut connection: Vec<_> = (0..9).map(|at| enqueue(queue, &format!("d{at}"), 5)).collect();
        let mut other = enqueue(queue, "c", 0);
        taken.pop();
        let _turn = other.try_recv().unwrap();
        assert!(user.iter_mut().chain(&mut connection).all(|one| one.try_recv().is_err()));
    }

    #[test]
    fn a_permit_whose_connection_has_ended_is_not_lost() {
        let (queue, mut taken) = busy();
        drop(enqueue(queue, "c", 0));
        taken.clear();
        drop(enqueue(queue, "d", 0));
        assert!(
            [enqueue(queue, "e", 0), enqueue(queue, "f", 0)].iter_mut().all(|one| one.try_recv().is_ok())
        );
    }

    #[test]
    fn hashes_are_forgotten_after_a_while() {
        let mut recent = RecentHashes::default();
        let now = Instant::now();
        recent.add(now);
        recent.add(now);
        assert_eq!((recent.count(now), recent.count(now + IDLE_TIME)), (2, 0));
    }
}
