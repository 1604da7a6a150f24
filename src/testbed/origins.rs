//! Decides which printed values are the same in the next run. A value is random by its origin: a key that the session has
//! generated, an operation that draws randomness, or a file that holds the result of either.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::outcome::{CommandResult, Origin, Unstable};
use files::{AccessLog, Accesses, StdoutRule};
use protocol::key::KeyHandle;

/// What is known about the keys and files of one run. The set-up's threads share it.
#[derive(Clone, Default)]
pub(crate) struct Origins(Arc<Mutex<State>>);

/// What the next run finds in the cluster.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum NextRun {
    /// Other programs prepare it, so any value may be random.
    #[default]
    Unknown,
    /// A new cluster with the same set-up.
    NewCluster,
    /// The cluster stays, with the keys that it had before this run.
    SameCluster,
}

/// Printed values, each with the number of its command among those that printed any.
pub(crate) type Printed = HashSet<(usize, String)>;

/// Passes the results of this thread's commands to [`Origins`], with the files that they have used.
pub(crate) struct Tracer {
    origins: Origins,
    files: AccessLog,
}

#[derive(Default)]
struct State {
    next_run: NextRun,
    /// Whether each key that this run has created is stable.
    keys: BTreeMap<KeyHandle, bool>,
    /// Whether each file that this run has written is stable.
    files: HashMap<PathBuf, bool>,
    /// Whether this run has certainly generated each key that it has created.
    generated_keys: BTreeMap<KeyHandle, bool>,
    /// Whether each printed value certainly follows from such a key.
    generated_values: HashMap<String, bool>,
    has_used_stream: bool,
    commands: usize,
    printed: Printed,
    /// The printed values whose origin is stable.
    traced: Printed,
    /// The values that all earlier runs have printed, if there were any runs. They overrule `traced`.
    earlier: Option<Printed>,
}

impl Origins {
    pub(super) fn new(next_run: NextRun) -> Self {
        Self(Arc::new(Mutex::new(State { next_run, ..State::default() })))
    }

    /// Starts to watch the files that this thread uses.
    pub(crate) fn tracer(&self) -> Tracer {
        Tracer { origins: self.clone(), files: AccessLog::start() }
    }

    /// Makes a value stable only if it is also among these, which earlier runs have printed.
    pub(crate) fn compare_with(&self, earlier: Printed) {
        self.state().earlier = Some(earlier);
    }

    /// Returns the values that the next run prints, too.
    pub(crate) fn stable(&self) -> HashSet<String> {
        let state = self.state();
        let stable = if state.earlier.is_some() { state.repeated() } else { state.traced.clone() };
        stable.into_iter().map(|(_, value)| value).collect()
    }

    /// Returns the values that another run should confirm, or `None` if that run is needless or impossible.
    ///
    /// A value that two runs have printed is certain only if its origin is stable, too. Otherwise it may be equal by
    /// chance, as the check value of a one-byte key is in one pair of 256.
    pub(crate) fn unconfirmed(&self) -> Option<Printed> {
        let state = self.state();
        let repeated = state.repeated();
        let is_certain = repeated.is_empty() || state.earlier.is_some() && repeated.is_subset(&state.traced);
        (state.next_run == NextRun::NewCluster && !state.has_used_stream && !is_certain).then_some(repeated)
    }

    /// Returns whether a value follows from a key that this run has generated, or `None` if no command has printed it.
    /// Whereas a value that is not known to be [stable](Self::stable) may be random, this one certainly is.
    pub(crate) fn is_generated(&self, value: &str) -> Option<bool> {
        self.state().generated_values.get(value).copied()
    }

    /// Returns whether a command has used a pipe or a device, which a second run could not use again.
    pub(crate) fn has_used_stream(&self) -> bool {
        self.state().has_used_stream
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tracer {
    /// Follows the command that has just ended. If the command has named standard output in place of a file, returns the
    /// rule that was applied to that write.
    pub(crate) fn trace(&self, result: &CommandResult) -> Option<StdoutRule> {
        let accesses = self.files.take();
        let stdout_write = accesses.stdout_write;

        let mut state = self.origins.state();
        state.trace(result, accesses);
        state.trace_generation(result);
        stdout_write
    }
}

impl State {
    fn trace(&mut self, result: &CommandResult, accesses: Accesses) {
        let origins = || origins(result);
        let mut inputs = origins().filter(|origin| !matches!(origin, Origin::Attribute(..))).peekable();
        // A command that names no origin may have drawn randomness.
        let is_stable = inputs.peek().is_some()
            && inputs.all(|origin| self.is_stable(origin))
            && accesses.read.iter().all(|path| self.files.get(path) != Some(&false));

        if accesses.has_stream {
            self.has_used_stream = true;
        }
        self.files.extend(accesses.written.into_iter().map(|path| (path, is_stable)));

        for handle in result.new_keys() {
            // A clone may have given the handle to another key.
            let is_random = self.next_run == NextRun::NewCluster && self.keys.get(&handle) == Some(&false);
            self.keys.insert(handle, is_stable && !is_random);
        }

        let attributes: HashSet<&String> = origins()
            .filter(|origin| self.is_stable(origin))
            .filter_map(|origin| if let Origin::Attribute(_, text) = origin { Some(text) } else { None })
            .collect();
        let before = self.printed.len();
        for value in &result.unstable {
            let Unstable::Random { text, .. } = value else { continue };
            self.printed.insert((self.commands, text.clone()));
            if is_stable || attributes.contains(text) {
                self.traced.insert((self.commands, text.clone()));
            }
        }
        self.commands += usize::from(self.printed.len() > before);
    }

    fn trace_generation(&mut self, result: &CommandResult) {
        let generates = origins(result).any(|origin| *origin == Origin::Randomness);
        for handle in result.new_keys() {
            // A clone may have given the handle to a key that it has imported.
            let was_imported = self.generated_keys.get(&handle) == Some(&false);
            self.generated_keys.insert(handle, generates && !was_imported);
        }

        let has = |handle| self.generated_keys.get(handle) == Some(&true);
        // Unwrapping gives back what was wrapped, whatever the key.
        let restores_input = origins(result).any(|origin| *origin == Origin::Input);
        let mut has_generated_input = false;
        let mut attributes = HashSet::new();
        for origin in origins(result) {
            match origin {
                Origin::Key(handle) if has(handle) => has_generated_input = true,
                Origin::AllKeys if self.generated_keys.values().any(|it| *it) => has_generated_input = true,
                Origin::Attribute(handle, text) if has(handle) => drop(attributes.insert(text)),
                Origin::Key(_)
                | Origin::AllKeys
                | Origin::Attribute(..)
                | Origin::Input
                | Origin::Cluster
                | Origin::Randomness => {}
            }
        }

        for value in &result.unstable {
            let Unstable::Random { text, .. } = value else { continue };
            let is_generated = self.generated_values.entry(text.clone()).or_default();
            if (has_generated_input && !restores_input) || attributes.contains(text) {
                *is_generated = true;
            }
        }
    }

    fn is_stable(&self, origin: &Origin) -> bool {
        let is_same_cluster = self.next_run == NextRun::SameCluster;
        match origin {
            _ if self.next_run == NextRun::Unknown => false,
            Origin::Input => true,
            Origin::Key(handle) | Origin::Attribute(handle, _) => {
                self.keys.get(handle).copied().unwrap_or(is_same_cluster)
            }
            // In a cluster that stays, even an imported key gets another handle each time.
            Origin::AllKeys => self.keys.values().all(|is_stable| *is_stable && !is_same_cluster),
            Origin::Cluster => is_same_cluster,
            Origin::Randomness => false,
        }
    }

    /// Returns the values that this run and all earlier ones have printed.
    fn repeated(&self) -> Printed {
        let is_repeated =
            |value: &&(usize, String)| self.earlier.as_ref().is_none_or(|it| it.contains(value));
        self.printed.iter().filter(is_repeated).cloned().collect()
    }
}

fn origins(result: &CommandResult) -> impl Iterator<Item = &Origin> {
    result.unstable.iter().filter_map(|it| if let Unstable::Origin(it) = it { Some(it) } else { None })
}
