//! Lets Ctrl-C, or a signal that ends the program, interrupt a command that waits for its servers.

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// A flag that a front end raises to end a waiting [`Cluster`](crate::cluster::Cluster) call.
///
/// Clones share the flag. It stays raised until the next command clears it, so that the rest of the interrupted command
/// ends at once, too.
#[derive(Clone, Default)]
pub struct Interrupt(watch::Sender<bool>);

impl Interrupt {
    /// Ends every wait, now and until [`clear`](Self::clear).
    pub fn raise(&self) {
        // `send` would not even store the value while nobody waits.
        self.0.send_replace(true);
    }

    /// Lets the next command wait again.
    pub fn clear(&self) {
        // Every command clears the flag first, so it is usually clear already. `take` clears the flag and returns its
        // old value, so the waiters are woken only if the flag was raised.
        self.0.send_if_modified(std::mem::take);
    }

    /// Returns whether the flag was raised since the last [`clear`](Self::clear).
    #[must_use]
    pub fn is_raised(&self) -> bool {
        *self.0.borrow()
    }

    /// Returns as soon as the flag is raised.
    pub async fn raised(&self) {
        // Waiting fails only when the last sender is gone, and `self` is a sender.
        let _ = self.0.subscribe().wait_for(|raised| *raised).await;
    }

    /// Returns when the flag is raised, but not before `deadline`.
    pub(crate) async fn raised_after(&self, deadline: Instant) {
        self.raised().await;
        sleep_until(deadline).await;
    }
}
