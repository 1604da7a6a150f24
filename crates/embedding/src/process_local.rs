//! State that a forked child does not inherit.

use std::sync::Arc;
use std::{mem, process};

use arc_swap::ArcSwapOption;

/// A value that only the process that set it can see.
///
/// A forked child has a copy of its parent's connections. It must not even drop them, because that would remove the parent's
/// sockets from the epoll instances that both share. So a child leaks the copy.
///
/// There is no lock: a child that is forked while another thread holds one would wait for it forever.
pub struct ProcessLocal<T>(ArcSwapOption<Entry<T>>);

struct Entry<T> {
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
        let previous = self.0.rcu(|current| {
            let own = current.as_ref().filter(|current| current.own_value().is_some());
            Some(Arc::clone(own.unwrap_or(&entry)))
        });
        if let Some(existing) = previous.as_ref().and_then(|previous| previous.own_value()) {
            return Err(existing);
        }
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
    fn own_value(&self) -> Option<Arc<T>> {
        (self.process == process::id()).then(|| Arc::clone(&self.value))
    }
}
