//! The idle connections of a pool, and the threads that wait for one.
//!
//! Opening a connection takes as long as about ten calls. So a thread that finds no idle connection first waits for
//! another thread to return one. It opens a new connection only
//!
//! * if no connection is in use, so that none can be returned;
//! * if no connection is returned for a while, because then the running calls are long ones; or
//! * if all threads together have waited long enough to justify another handshake.

use std::collections::VecDeque;
use std::mem;
use std::sync::mpsc::{SendError, SyncSender, sync_channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The idle connections of a pool.
pub(crate) struct Idle<T> {
    state: Mutex<State<T>>,
    /// A waiting thread gives up if no connection at all is returned for this long.
    return_timeout: Duration,
    /// The total waiting time that justifies a new connection.
    growth_threshold: Duration,
}

/// A connection of the pool, as it is lent to a thread. The pool keeps its idle connections in this form too.
pub(crate) struct Lent<T> {
    pub(crate) connection: T,
    /// The pool's generation when the connection was opened. Clearing the pool starts a new generation.
    generation: u64,
}

struct State<T> {
    idle: Vec<Lent<T>>,
    /// The number of connections in use.
    lent: usize,
    /// The number of times that a connection has been returned.
    returns: u64,
    /// A channel to each waiting thread, in the order of arrival. If a thread has stopped waiting, its entry stays
    /// until sending to it fails.
    waiting: VecDeque<SyncSender<Lent<T>>>,
    /// How long all threads have waited since the last connection was opened.
    waited: Duration,
    generation: u64,
}

impl<T> Idle<T> {
    pub(crate) fn new() -> Self {
        let idle = Vec::new();
        let waiting = VecDeque::new();
        let waited = Duration::ZERO;
        let state = State { idle, lent: 0, returns: 0, waiting, waited, generation: 0 };
        let return_timeout = Duration::from_millis(2);
        let growth_threshold = Duration::from_millis(20);
        Self { state: Mutex::new(state), return_timeout, growth_threshold }
    }

    /// Takes a connection, waiting briefly if necessary. On `None`, the caller opens one and registers it with
    /// [`lend`](Self::lend).
    pub(crate) fn take(&self) -> Option<Lent<T>> {
        let mut state = self.state();
        if let Some(idle) = state.idle.pop() {
            state.lent = state.lent.saturating_add(1);
            return Some(idle);
        }

        while state.lent > 0 && state.waited < self.growth_threshold {
            let (sender, receiver) = sync_channel(1);
            state.waiting.push_back(sender);
            let returns_before = state.returns;
            let start = Instant::now();

            drop(state);
            let in_time = receiver.recv_timeout(self.return_timeout);
            state = self.state();
            state.waited = state.waited.saturating_add(start.elapsed());

            // A connection may have been sent between the timeout and the locking, so the channel is checked once more.
            // No connection can arrive after that check, because senders need the lock, which is held until the channel
            // is dropped.
            if let Ok(taken) = in_time.or_else(|_| receiver.try_recv()) {
                return Some(taken);
            }
            // If connections were returned meanwhile, the calls are short, and it is worth waiting again.
            if state.returns == returns_before {
                break;
            }
        }

        state.waited = Duration::ZERO;
        None
    }

    /// Registers a new connection as in use.
    pub(crate) fn lend(&self, connection: T) -> Lent<T> {
        let mut state = self.state();
        state.lent = state.lent.saturating_add(1);
        Lent { connection, generation: state.generation }
    }

    /// Returns a connection to the pool, or passes it to the thread that has waited longest.
    pub(crate) fn put_back(&self, mut lent: Lent<T>) {
        let mut state = self.state();
        state.returns = state.returns.wrapping_add(1);
        let is_current_generation = lent.generation == state.generation;
        while is_current_generation && let Some(waiting) = state.waiting.pop_front() {
            match waiting.send(lent) {
                // The connection stays in use, so `state.lent` does not change.
                Ok(()) => return,
                Err(SendError(back)) => lent = back,
            }
        }
        state.lent = state.lent.saturating_sub(1);
        if is_current_generation {
            state.idle.push(lent);
        }
    }

    /// Removes all idle connections. Connections in use are dropped when they are returned.
    pub(crate) fn clear(&self) -> Vec<T> {
        let mut state = self.state();
        state.generation = state.generation.saturating_add(1);
        mem::take(&mut state.idle).into_iter().map(|lent| lent.connection).collect()
    }

    /// Locks the state. Poisoning is ignored, because no code panics between two related updates.
    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::thread;
    use std::time::Duration;

    use super::Idle;

    const LONG: Duration = Duration::from_secs(60);

    fn with_one() -> Idle<usize> {
        let idle = Idle::new();
        assert!(idle.take().is_none(), "nobody has one that could come back");
        idle.put_back(idle.lend(1));
        idle
    }

    #[test]
    fn a_waiting_thread_gets_the_returned_connection() {
        let idle = Idle { return_timeout: LONG, growth_threshold: LONG, ..with_one() };
        let used = AtomicUsize::new(0);
        let use_it = || {
            let lent = idle.take().unwrap();
            assert_eq!(used.fetch_add(lent.connection, Ordering::Relaxed), 0, "two threads have it");
            thread::yield_now();
            used.fetch_sub(lent.connection, Ordering::Relaxed);
            idle.put_back(lent);
        };
        thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(use_it))));
        assert_eq!(idle.clear(), [1]);
    }

    #[test]
    fn a_connection_is_opened_if_none_is_returned() {
        let idle = Idle { growth_threshold: LONG, ..with_one() };
        let first = idle.take().unwrap();
        assert!(idle.take().is_none());
        let second = idle.lend(2);
        // The thread that has stopped waiting must not get a connection.
        idle.put_back(first);
        idle.put_back(second);
        assert_eq!(idle.clear(), [1, 2]);
    }

    #[test]
    fn threads_that_keep_waiting_get_another_connection() {
        let idle = Idle { return_timeout: LONG, ..with_one() };
        let made = AtomicUsize::new(0);
        let work = || {
            while made.load(Ordering::Relaxed) == 0 {
                let lent = idle.take().unwrap_or_else(|| {
                    made.fetch_add(1, Ordering::Relaxed);
                    idle.lend(2)
                });
                thread::sleep(idle.growth_threshold / 100);
                idle.put_back(lent);
            }
        };
        thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(work))));
        assert!(idle.clear().len() > 1);
    }

    #[test]
    fn a_connection_returned_at_the_timeout_is_not_lost() {
        let idle = Idle { return_timeout: Duration::from_micros(20), ..with_one() };
        let made = AtomicUsize::new(1);
        let make = || idle.lend(made.fetch_add(1, Ordering::Relaxed));
        let work = || (0..20_000).for_each(|_| idle.put_back(idle.take().unwrap_or_else(make)));
        thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(work))));
        assert_eq!(idle.clear().len(), made.into_inner());
    }

    #[test]
    fn connections_in_use_are_dropped_after_clear() {
        let idle = with_one();
        let before = idle.take().unwrap();
        assert!(idle.clear().is_empty());
        let after = idle.lend(2);
        idle.put_back(before);
        idle.put_back(after);
        assert_eq!(idle.clear(), [2]);
    }
}
