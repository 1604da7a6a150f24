//! The errors from preparing a test cluster, and from running a directive, which is a line that begins with `#!`.

use std::io;

use super::Directive;
use crate::hsms::ClustersError;

/// An error from preparing a test cluster or running a directive.
#[derive(Debug, thiserror::Error)]
pub enum RunnerError {
    #[error(transparent)]
    Clusters(#[from] ClustersError),
    #[error(transparent)]
    Directive(#[from] DirectiveError),
    #[error("--prompt needs a terminal for standard input and output")]
    NoTerminal,
    #[error("{}", files::os_error_text(.0))]
    Io(#[from] io::Error),
    #[error(transparent)]
    File(#[from] files::ReadError),
    #[error("not a directive; docs/test-clusters.md lists them")]
    NoDirective,
    #[error("not a directive; the form is: #! {0}")]
    Malformed(&'static str),
    /// The text is empty, or a further line that says how to inject the fault for real.
    #[error("a fault needs a test cluster, or --rehearse, which injects it into a copy of this cluster{0}")]
    NoFaults(String),
    #[error(
        "--dev-dir keeps its data, so this loss would be for good\nTo try it on a copy, pass --rehearse, and \
         give the directory as the configuration in place of --dev-dir. If the loss is meant, put its directive into the file of --setup."
    )]
    LastingLoss,
    #[error("this run would be real; pass --rehearse, or remove this line")]
    NoRehearsal,
    #[error("{0} is for a development cluster: use --dev or --dev-dir")]
    NeedsDevelopment(&'static str),
    #[error("another tool can only follow in a script with text output")]
    OtherTool,
    #[error("a session is open; begin a new one with `#! tool` or `#! clone` on a line between two commands")]
    InSession,
    #[error("there is no clone; `#! clone N` creates one")]
    NoClone,
    #[error("not a valid command of {0}: {1}")]
    InvalidSetup(&'static str, String),
    #[error("a set-up runs without server mode")]
    ServerMode,
    #[error("the set-up command failed: {0}")]
    SetupFailed(String),
    #[error(transparent)]
    Sign(Box<dyn std::error::Error + Send + Sync>),
    #[error("a set-up file cannot name another one")]
    NestedSetup,
    /// A session of `cloudhsm-cli` could not be created, for this reason.
    #[error("{0}")]
    NoSession(String),
    #[error("interrupted")]
    Interrupted,
    /// The option, file or line in which an error has occurred, and that error.
    #[error("{0}: {1}")]
    In(String, Box<Self>),
    #[error(
        "{0}\nThe cluster of --dev-dir is not new. An unfinished set-up needs a new directory. If an earlier run \
         has set it up, leave out --setup."
    )]
    SetupOfUsedCluster(Box<Self>),
}

/// The failure of a directive that has ended a script.
#[derive(Debug, thiserror::Error)]
#[error("{line}: {cause}")]
pub struct DirectiveError {
    /// The directive, without its passwords.
    line: String,
    cause: Box<RunnerError>,
}

impl DirectiveError {
    pub(super) fn new(line: &str, cause: RunnerError) -> Self {
        Self { line: Directive::redacted(line), cause: Box::new(cause) }
    }
}

impl RunnerError {
    /// Adds the option, file or line that failed.
    pub(super) fn at(self, place: impl Into<String>) -> Self {
        Self::In(place.into(), Box::new(self))
    }
}
