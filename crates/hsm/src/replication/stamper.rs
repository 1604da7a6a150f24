//! Draws the dots of one HSM.

use std::sync::atomic::{AtomicU64, Ordering};

use protocol::dots::Dot;

/// The source of an HSM's dots, from one start to the next.
///
/// It is never stored, or an old copy of the HSM's directory would repeat its dots.
pub struct Stamper {
    actor: u64,
    /// The last stamp. Even if no commit has followed it here, another HSM may have committed it.
    last: AtomicU64,
}

impl Stamper {
    /// Returns the stamper of an HSM that has drawn this random number at its start.
    #[must_use]
    pub fn new(random: u64) -> Self {
        // The actor 0 stands for the creation of a key.
        Self { actor: random.max(1), last: AtomicU64::new(0) }
    }

    /// Returns a dot whose stamp is at least the time `now`, and greater than `seen` and than all its earlier stamps.
    pub(crate) fn fresh(&self, now: u64, seen: u64) -> Dot {
        let after = |last: u64| now.max(last.max(seen).saturating_add(1));
        let (Ok(last) | Err(last)) =
            self.last.try_update(Ordering::Relaxed, Ordering::Relaxed, |last| Some(after(last)));
        Dot { stamp: after(last), actor: self.actor }
    }
}
