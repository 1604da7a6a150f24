//! Warns of what a script file leaves in effect for the next `-f` or `-c`.
//!
//! All sources form one session. But a file's author may expect its `server 0` or `#! options --yes` to end with the
//! file, as they do if the file runs alone. The next file would then change only one HSM, or skip its confirmations.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What the current source has changed in the session. Only the session knows the effect of a line, and only the script
/// knows where a source ends. So each holds a clone of this value, and all clones share their content.
#[derive(Clone, Default)]
pub(crate) struct CarryOver(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The selected server, if the current source has selected it.
    server: Option<usize>,
    /// The options in effect that answer prompts or tolerate failures.
    options: Vec<&'static str>,
    /// The value of `options` when the current source began. `None` until the first session has begun.
    inherited_options: Option<Vec<&'static str>>,
}

impl CarryOver {
    /// Notes that a session begins in global mode, with these options that answer prompts or tolerate failures.
    pub(crate) fn begin_session(&self, options: Vec<&'static str>) {
        let mut state = self.state();
        state.server = None;
        state.inherited_options.get_or_insert_with(|| options.clone());
        state.options = options;
    }

    /// Notes that a command has selected a server, or with `None`, has left server mode.
    pub(crate) fn note_selection(&self, server: Option<usize>) {
        self.state().server = server;
    }

    /// Returns and forgets the server that the current source has selected.
    pub(super) fn take_server(&self) -> Option<usize> {
        self.state().server.take()
    }

    /// Forgets the changes so far, because the next source is not responsible for them.
    pub(super) fn end_source(&self) {
        let mut state = self.state();
        state.server = None;
        state.inherited_options = Some(state.options.clone());
    }

    /// Returns a warning if the current source has left a server selected. `next` is the name of the next source.
    pub(super) fn server_warning(&self, next: &str) -> Option<String> {
        let server = self.state().server?;
        Some(format!(
            "server {server} stays selected for {next}; to reach all servers there, leave server mode with exit"
        ))
    }

    /// Returns a warning if the current source has added options. `next` is the name of the next source.
    pub(super) fn options_warning(&self, next: &str) -> Option<String> {
        let state = self.state();
        let inherited = state.inherited_options.as_ref()?;
        let added: Vec<_> =
            state.options.iter().copied().filter(|option| !inherited.contains(option)).collect();
        (!added.is_empty())
            .then(|| format!("despite quit, these options also hold for {next}: {}", added.join(", ")))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
