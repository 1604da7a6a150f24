//! Decides which printed values, such as key check values, are *stable*, which means the same in the next run. A saved
//! transcript needs a wildcard in place of every other value.
//!
//! A command can report the [origins](Origin) of its results. A value is random if it comes from a key that the session
//! has generated, from an operation that draws randomness, or from a file that holds the result of either. A key or a
//! file is stable if everything that went into it is stable.
//!
//! This module also answers a stricter question: whether a value is *certainly* random, because it follows from a key
//! that this run has generated.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::tools::outcome::{CommandResult, Origin, Unstable};
use files::{AccessLog, Accesses, StdoutRule};
use protocol::key::KeyHandle;

/// What is known about the keys and files of one run. Clones of this value share their state, because the sessions of a
/// set-up run on threads of their own.
#[derive(Clone, Default)]
pub(crate) struct Origins(Arc<Mutex<State>>);

/// What the next run finds in the cluster.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum NextRun {
    /// Other programs may prepare the cluster, so any value may be random.
    #[default]
    Unknown,
    /// A new cluster with the same set-up.
    NewCluster,
    /// The cluster stays, with the keys that it had before this run.
    SameCluster,
}

/// Printed values, each paired with the index of the command that printed it. Only the commands that print such values
/// are counted.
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
    /// Whether each printed value certainly follows from a generated key.
    generated_values: HashMap<String, bool>,
    /// Whether a command has used a pipe or a device.
    has_used_stream: bool,
    /// The number of commands so far that have printed a value. This is the next index in `printed`.
    printing_commands: usize,
    /// All printed values that may differ from run to run.
    printed: Printed,
    /// The printed values whose origin is stable.
    with_stable_origin: Printed,
    /// The values that all earlier runs have printed, if there were any runs. In that case, these values decide what is
    /// stable, and `with_stable_origin` does not.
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

    /// Records the values that all earlier runs have printed. A value of this run then counts as stable if it is among
    /// them, whatever its origin.
    pub(crate) fn compare_with(&self, earlier: Printed) {
        self.state().earlier = Some(earlier);
    }

    /// Returns the printed values that the next run is expected to print, too.
    pub(crate) fn stable(&self) -> HashSet<String> {
        let state = self.state();
        let stable =
            if state.earlier.is_some() { state.repeated() } else { state.with_stable_origin.clone() };
        stable.into_iter().map(|(_, value)| value).collect()
    }

    /// Returns the values that another run should confirm, or `None` if that run is needless or impossible.
    ///
    /// A value that two runs have printed is certain only if its origin is stable, too. Otherwise it may be equal by
    /// chance, as the check value of a one-byte key is in one pair of 256.
    pub(crate) fn unconfirmed(&self) -> Option<Printed> {
        let state = self.state();
        let repeated = state.repeated();
        let is_confirmed = state.earlier.is_some() && repeated.is_subset(&state.with_stable_origin);
        let needs_another_run = !repeated.is_empty() && !is_confirmed;
        let can_run_again = state.next_run == NextRun::NewCluster && !state.has_used_stream;
        (needs_another_run && can_run_again).then_some(repeated)
    }

    /// Returns whether a value follows from a key that this run has generated, or `None` if no command has printed it.
    ///
    /// A value that does so is certainly random. A value that is merely not known to be [stable](Self::stable) may or
    /// may not be.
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
    /// Records the keys, files and values of the command that has just ended. If the command has named standard output
    /// in place of a file, returns the rule that was applied to that write.
    pub(crate) fn trace(&self, result: &CommandResult) -> Option<StdoutRule> {
        let accesses = self.files.take();
        let stdout_write = accesses.stdout_write;

        let mut state = self.origins.state();
        state.trace_stability(result, accesses);
        state.trace_generation(result);
        stdout_write
    }
}

impl State {
    /// Records whether the files, keys and values that a command has produced are stable.
    fn trace_stability(&mut self, result: &CommandResult, accesses: Accesses) {
        let origins = || origins(result);
        // An attribute's origin determines only that attribute's text, so it is dealt with separately below.
        let mut inputs = origins().filter(|origin| !matches!(origin, Origin::Attribute(..))).peekable();
        // A command that names no origin may have drawn randomness. A file that this run has not written is stable.
        let is_stable = inputs.peek().is_some()
            && inputs.all(|origin| self.is_stable(origin))
            && accesses.read.iter().all(|path| self.files.get(path) != Some(&false));

        if accesses.has_stream {
            self.has_used_stream = true;
        }
        self.files.extend(accesses.written.into_iter().map(|path| (path, is_stable)));

        for handle in result.new_keys() {
            // The original cluster and its clone may give the same handle to different keys. On a new cluster, the
            // handle then counts as random if either key is.
            let was_random = self.next_run == NextRun::NewCluster && self.keys.get(&handle) == Some(&false);
            self.keys.insert(handle, is_stable && !was_random);
        }

        let stable_attributes: HashSet<&String> = origins()
            .filter(|origin| self.is_stable(origin))
            .filter_map(|origin| if let Origin::Attribute(_, text) = origin { Some(text) } else { None })
            .collect();
        let count_before = self.printed.len();
        for value in &result.unstable {
            let Unstable::Random { text, .. } = value else { continue };
            self.printed.insert((self.printing_commands, text.clone()));
            if is_stable || stable_attributes.contains(text) {
                self.with_stable_origin.insert((self.printing_commands, text.clone()));
            }
        }
        if self.printed.len() > count_before {
            self.printing_commands += 1;
        }
    }

    /// Records which of a command's new keys were generated, and which of its values follow from a generated key.
    fn trace_generation(&mut self, result: &CommandResult) {
        let generates = origins(result).any(|origin| *origin == Origin::Randomness);
        for handle in result.new_keys() {
            // The original cluster and its clone may give the same handle to different keys. The handle counts as
            // generated only if both keys are.
            let was_imported = self.generated_keys.get(&handle) == Some(&false);
            self.generated_keys.insert(handle, generates && !was_imported);
        }

        let is_generated_key = |handle| self.generated_keys.get(handle) == Some(&true);
        // A command that unwraps a key names `Origin::Input`. Unwrapping gives back what was wrapped, so the result
        // need not be random even if the wrapping key was generated.
        let restores_input = origins(result).any(|origin| *origin == Origin::Input);
        let mut has_generated_input = false;
        let mut generated_attributes = HashSet::new();
        for origin in origins(result) {
            match origin {
                Origin::Key(handle) if is_generated_key(handle) => has_generated_input = true,
                Origin::AllKeys if self.generated_keys.values().any(|it| *it) => has_generated_input = true,
                Origin::Attribute(handle, text) if is_generated_key(handle) => {
                    generated_attributes.insert(text);
                }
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
            if (has_generated_input && !restores_input) || generated_attributes.contains(text) {
                *is_generated = true;
            }
        }
    }

    fn is_stable(&self, origin: &Origin) -> bool {
        let is_same_cluster = self.next_run == NextRun::SameCluster;
        match origin {
            _ if self.next_run == NextRun::Unknown => false,
            Origin::Input => true,
            // A key that this run has not created is stable only if the next run finds the same cluster.
            Origin::Key(handle) | Origin::Attribute(handle, _) => {
                self.keys.get(handle).copied().unwrap_or(is_same_cluster)
            }
            // This origin includes the handles. In a cluster that stays, even an imported key gets another handle in
            // each run, so any key that this run has created makes the origin unstable there.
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
