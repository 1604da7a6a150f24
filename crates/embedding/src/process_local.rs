//! State that a forked child does not inherit.

use std::sync::Arc;
use std::{mem, process};

use arc_swap::ArcSwapOption;

/// A value that only the process that set it can see.
///
/// A forked child has a copy of its parent's value, which may contain connections. The child must not even drop these,
/// because that would remove the parent's sockets from the epoll instances that the two processes share. So the child
/// leaks its copy.
///
/// This type uses no lock. If a thread held the lock while another thread forked, the child would wait for it forever.
pub struct ProcessLocal<T>(ArcSwapOption<Entry<T>>);

struct Entry<T> {
    /// The ID of the process that set the value.
    process: u32,
    value: Arc<T>,
}

impl<T> ProcessLocal<T> {
    /// Creates an empty cell.
    #[must_use]
    pub const fn empty() -> Self {
        Self(ArcSwapOption::const_empty())
    }

    /// Returns the value, if this process has set one.
    pub fn get(&self) -> Option<Arc<T>> {
        self.0.load().as_ref()?.own_value()
    }

    /// Sets the value, and returns it.
    ///
    /// # Errors
    ///
    /// Returns the existing value if this process already has one.
    pub fn set(&self, value: T) -> Result<Arc<T>, Arc<T>> {
        let value = Arc::new(value);
        let entry = Arc::new(Entry { process: process::id(), value: Arc::clone(&value) });
        // Atomically store the new entry, unless the cell has an entry of this process.
        let previous = self.0.rcu(|current| {
            let own = current.as_ref().filter(|current| current.own_value().is_some());
            Some(Arc::clone(own.unwrap_or(&entry)))
        });
        if let Some(existing) = previous.as_ref().and_then(|previous| previous.own_value()) {
            return Err(existing);
        }
        // Any previous entry was inherited from the parent, so it must not be dropped.
        mem::forget(previous);
        Ok(value)
    }

    /// Removes the value, if this process has set one.
    pub fn clear(&self) {
        if self.get().is_some() {
            self.0.store(None);
        }
    }
}

impl<T> Entry<T> {
    /// Returns the value, unless it was inherited from another process.
    fn own_value(&self) -> Option<Arc<T>> {
        (self.process == process::id()).then(|| Arc::clone(&self.value))
    }
}
