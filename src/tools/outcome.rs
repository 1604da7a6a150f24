//! The result of a command: how it ended, what it changed, and which of its printed values may differ in the next run.
//!
//! The command loop and the exit code depend on how a command ended. The set-up of a test cluster uses the changes. A
//! transcript, which is a saved session that later runs are compared with, needs wildcards for the values that differ.

use std::mem;

use super::Bearing;
use protocol::Secret;
use protocol::key::{KeyHandle, SignScheme};
use protocol::user::UserType;
use protocol::wrapping::WrapMechanism;

/// How a command ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    /// The command succeeded on every server, or on those that the operator chose.
    #[default]
    Done,
    /// No server was reached.
    Unreached,
    /// The command was rejected, invalid or cancelled.
    Failed,
    /// The command succeeded on only some servers.
    Partial,
    /// The command succeeded on all servers that it reached. It went on without unreachable servers, as the operator
    /// has allowed, or without members of the cluster that are not configured.
    Without,
    /// Servers were compared, and differ.
    Different,
    /// The session is over.
    Quit,
}

/// The result of a command. Code that drives a live session reads this instead of parsing the command's output.
#[derive(Default)]
pub struct CommandResult {
    /// How the command ended.
    pub outcome: Outcome,
    /// The reason for a failure.
    pub error: Option<CommandError>,
    /// The changes that the command made.
    pub effects: Vec<Effect>,
    /// The printed values that differ from run to run.
    pub unstable: Vec<Unstable>,
    pub(crate) bearing: Bearing,
    /// The console's servers that have accepted the command's login, even if others have refused it.
    pub(crate) logged_in_on: Vec<usize>,
    /// The hint to give if the command's failure stops the script.
    pub(crate) hint_at_stop: Option<&'static str>,
}

/// The reason why a command failed. The message contains no password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CommandError {
    /// The step at which the command failed.
    pub kind: ErrorKind,
    /// One line, as standard error shows it.
    pub message: String,
}

/// The step at which a command failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The tool has no such command.
    UnknownCommand,
    /// The arguments are invalid.
    Usage,
    /// The command ran, and did not succeed everywhere.
    Execution,
    /// The command was not run, because of what has happened above it.
    Withheld,
    /// The command has missed members of the cluster that are not among the servers, and so are not in its output.
    MissedMembers,
}

/// A change that later commands can rely on.
pub enum Effect {
    /// This user is logged in.
    LoggedIn(Account),
    /// This user exists now.
    UserCreated(Account),
    /// This user has a new password. A PRECO has become a CO, which activates the cluster.
    PasswordChanged(Account),
    /// This key exists now, though perhaps not on every HSM.
    KeyCreated(KeyHandle),
}

/// A user's credentials.
#[derive(Clone)]
pub struct Account {
    pub user_type: UserType,
    pub name: String,
    pub password: Secret,
}

/// A printed value that may differ from run to run, or a fact that helps to decide whether it does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unstable {
    /// A value that is computed from key material, such as a key check value. If the same text is printed twice, it
    /// stands for the same key.
    Random {
        /// The kind of value, such as `kcv`.
        name: &'static str,
        /// A word or whole lines, as printed, without `0x`.
        text: String,
    },
    /// The number after this label depends on the time, on other programs, or on the length of a random value.
    Measured(&'static str),
    /// One source of the values, files and keys that the command produces. They are the same in the next run if all of
    /// their sources are. A command that records no source is assumed to have drawn randomness.
    Origin(Origin),
}

/// Something that determines a command's results, together with its arguments and the files that it reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The arguments and the files. If the command records no other origin, they alone determine the results.
    Input,
    /// The value of this key.
    Key(KeyHandle),
    /// The handles and values of all keys.
    AllKeys,
    /// The cluster's own keys and certificates.
    Cluster,
    /// The text is a printed attribute of this key. The key alone determines that text, but not the other results.
    Attribute(KeyHandle, String),
    /// The command draws randomness, as it does to generate a key.
    Randomness,
}

impl Outcome {
    /// Returns whether a command with this outcome has failed, so that later lines cannot rely on it.
    pub(crate) fn is_failure(self) -> bool {
        match self {
            // `Without` means that the command has left out HSMs, but has not failed on any.
            Self::Done | Self::Without | Self::Quit => false,
            Self::Unreached | Self::Failed | Self::Partial | Self::Different => true,
        }
    }

    /// Returns whether the command did all that it was asked.
    #[must_use]
    pub fn is_success(self) -> bool {
        matches!(self, Self::Done | Self::Quit)
    }
}

impl CommandResult {
    /// Records why the command failed. Only the first reason is kept.
    pub(crate) fn fail(&mut self, kind: ErrorKind, message: &str) {
        self.error.get_or_insert_with(|| CommandError { kind, message: message.to_owned() });
    }

    /// Records an effect on a user, which is discarded if the command fails.
    pub(crate) fn record_user_effect(
        &mut self,
        effect: fn(Account) -> Effect,
        user_type: UserType,
        name: &str,
        password: &Secret,
    ) {
        self.effects.push(effect(Account { user_type, name: name.to_owned(), password: password.clone() }));
    }

    /// Records a random value as it is printed, possibly on several lines.
    pub(crate) fn record_random(&mut self, name: &'static str, text: &str) {
        self.unstable.extend(without_hex_prefix(text).map(|text| Unstable::Random { name, text }));
    }

    /// Records a [random](Self::record_random) value that is an attribute of a key.
    pub(crate) fn record_random_attribute(&mut self, key: KeyHandle, name: &'static str, text: &str) {
        self.record_random(name, text);
        self.unstable
            .extend(without_hex_prefix(text).map(|text| Unstable::Origin(Origin::Attribute(key, text))));
    }

    /// Records one of the things that determine the command's results.
    pub(crate) fn record_origin(&mut self, origin: Origin) {
        self.unstable.push(Unstable::Origin(origin));
    }

    /// Records what determines a signature: the key and, unless the scheme is deterministic, randomness.
    pub(crate) fn record_signing(&mut self, scheme: SignScheme, key: KeyHandle) {
        use SignScheme::{Ed25519, Ed25519ph, RsaPkcs, RsaPkcsAny, RsaRaw};
        self.record_origin(Origin::Key(key));
        if !matches!(scheme, RsaPkcs | RsaPkcsAny | RsaRaw | Ed25519 | Ed25519ph) {
            self.record_origin(Origin::Randomness);
        }
    }

    /// Records what determines a wrapped key: the key itself, the wrapping key and, unless the mechanism is
    /// deterministic, randomness.
    pub(crate) fn record_wrapping(&mut self, mechanism: &WrapMechanism, keys: [KeyHandle; 2]) {
        use WrapMechanism::{AesWrap, AesWrapPad, AesWrapPkcs5};
        self.unstable.extend(keys.map(Origin::Key).map(Unstable::Origin));
        if !matches!(mechanism, AesWrap | AesWrapPad | AesWrapPkcs5) {
            self.record_origin(Origin::Randomness);
        }
    }

    /// Records that the number after this label differs from run to run.
    pub(crate) fn record_measurement(&mut self, label: &'static str) {
        self.unstable.push(Unstable::Measured(label));
    }

    /// Returns the handles of the keys that the command created.
    pub fn new_keys(&self) -> impl Iterator<Item = KeyHandle> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::KeyCreated(handle) => Some(*handle),
            Effect::LoggedIn(_) | Effect::UserCreated(_) | Effect::PasswordChanged(_) => None,
        })
    }

    /// Returns the result of the command that has ended with `outcome`, and leaves an empty result for the next
    /// command.
    pub(crate) fn finish(&mut self, outcome: Outcome) -> Self {
        let mut result = Self { outcome, ..mem::take(self) };
        if outcome.is_success() {
            result.error = None;
        } else {
            // A failed command may still have created its key on some HSMs. An effect on a user is dropped, because a
            // command may record that effect before it sends its request.
            result.effects.retain(|effect| matches!(effect, Effect::KeyCreated(_)));
        }
        result
    }
}

/// Returns a printed value without `0x`, or `None` if nothing remains.
fn without_hex_prefix(text: &str) -> Option<String> {
    let text = text.trim();
    // Base64 text may happen to begin with `0x`, so the prefix is removed only if hexadecimal digits follow it.
    let is_hexadecimal = |digits: &&str| digits.chars().all(|it| it.is_ascii_hexdigit() || it == '\n');
    let text = text.strip_prefix("0x").filter(is_hexadecimal).unwrap_or(text);
    (!text.is_empty()).then(|| text.to_owned())
}
