//! What takes a command's place in `cloudhsm-cli`. Each command of the two old tools declares that.

use std::fmt;

/// The `cloudhsm-cli` equivalent of a command. `Display` prints it as a line of the command's help page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Successor {
    /// The equivalent command, with the old command's argument names in angle brackets.
    Is(&'static str),
    /// There is no equivalent. The text says what to do instead.
    Gone(&'static str),
}

impl Successor {
    pub(crate) const NO_SINGLE_SERVER: Self = Self::Gone("commands always address the whole cluster");
    pub(crate) const CERTIFICATES: Self =
        Self::Gone("get the certificates from `aws cloudhsmv2 describe-clusters`");
    pub(crate) const NO_MANUAL_COPY: Self = Self::Gone(
        "within a cluster, rerun the failed command; between clones, use `user replicate` or `key replicate`",
    );
    pub(crate) const NO_PLAINTEXT_EXPORT: Self =
        Self::Gone("keys are not exported in plaintext; use `key wrap` with an RSA public key");
    pub(crate) const NO_PLAINTEXT_IMPORT: Self = Self::Gone(
        "keys are not imported in plaintext; encrypt the key with an RSA public key, then use `key unwrap`",
    );
    pub(crate) const LIST_ONE_KEY: Self = Self::Is("key list --verbose --filter key-reference=<handle>");
}

impl fmt::Display for Successor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Is(command) => writeln!(f, "In cloudhsm-cli: {command}"),
            Self::Gone(why) => writeln!(f, "Not in cloudhsm-cli: {why}"),
        }
    }
}
