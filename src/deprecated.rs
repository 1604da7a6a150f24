//! The earlier names of renamed items.

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;

use crate::dev::{DevCluster, DevError, Faults, TypeArguments, temporary_directory};
use crate::testbed::{ClusterPlan, Preparation, Testbed, TestbedError};
use crate::transcript::{Player, Stage};
use ::hsmd::faults::{FaultSpec, InjectError};

/// The names that [`crate::cli`] re-exports.
pub(crate) mod cli {
    // A type alias could not construct this tuple struct.
    #[deprecated = "use `CliError`"]
    pub use crate::cli::CliError as Failure;

    /// The earlier name of [`CliResult`](crate::cli::CliResult).
    #[deprecated = "use `CliResult`"]
    pub type Answer = crate::cli::CliResult;

    /// The earlier name of [`ClusterConfig`](crate::cli::ClusterConfig).
    #[deprecated = "use `ClusterConfig`"]
    pub type Member = crate::cli::ClusterConfig;
}

/// The HSM daemon: the crate `cloudhsm-hsmd`, and the earlier names of its modules.
pub mod hsmd {
    pub use ::hsmd::*;

    /// The earlier name of [`replication`].
    #[deprecated = "use `replication`"]
    pub mod following {
        pub use ::hsmd::replication::{peers as board, tombstones as deletions};
    }

    /// The earlier name of [`storage`].
    #[deprecated = "use `storage`"]
    pub mod keeping {
        pub use ::hsmd::storage::*;
    }

    /// The earlier name of [`provisioning`].
    #[deprecated = "use `provisioning`"]
    pub mod making {
        pub use ::hsmd::provisioning::*;
    }

    /// Request handling in a running HSM. The modules that moved to [`engine`] are still found here.
    pub mod serving {
        pub use ::hsmd::engine::{self, attester, clock, status, worker};
        pub use ::hsmd::serving::{unauthenticated as strangers, *};
    }

    /// The earlier home of metrics, notifications and probes.
    #[deprecated = "use `serving::probe`, and the crate `cloudhsm-monitoring`"]
    pub mod watching {
        pub use ::hsmd::serving::probe;
        #[cfg(feature = "service")]
        pub use ::monitoring::{metrics, notify};
    }
}

/// The emulated CloudHSM API: the crate `cloudhsm-service`, and the earlier names of its modules.
#[cfg(feature = "service")]
pub mod service {
    pub use ::service::*;

    /// The earlier name of [`account::operation`].
    #[deprecated = "use `account::operation`"]
    pub mod operation {
        pub use ::service::account::operation::*;
    }

    /// The earlier name of [`model`].
    #[deprecated = "use `model`"]
    pub mod shapes {
        pub use ::service::model::*;
    }
}

pub(crate) mod cmu {
    /// The earlier name of [`Retention`](crate::cmu::Retention).
    #[deprecated = "use `Retention`"]
    pub use crate::cmu::Retention as Keeps;

    /// The earlier name of [`successor_line`](crate::cmu::successor_line).
    #[deprecated = "use `successor_line`"]
    #[must_use]
    pub fn today(name: &str) -> String {
        crate::cmu::successor_line(name)
    }

    /// The earlier name of [`permission_lines`](crate::cmu::permission_lines).
    #[deprecated = "use `permission_lines`"]
    #[must_use]
    pub fn demands(permission: Option<crate::command::Permission>) -> String {
        crate::cmu::permission_lines(permission)
    }
}

pub(crate) mod command {
    /// The earlier name of [`ParsedArgs`](crate::command::ParsedArgs).
    #[deprecated = "use `ParsedArgs`"]
    pub type Given<'a> = crate::command::ParsedArgs<'a>;

    /// The earlier name of [`UsageError`](crate::command::UsageError).
    #[deprecated = "use `UsageError`"]
    pub use crate::command::UsageError as Usage;

    /// The earlier name of [`LookupError`](crate::command::LookupError).
    #[deprecated = "use `LookupError`"]
    pub use crate::command::LookupError as Unknown;

    /// The earlier name of [`CompletionData`](crate::command::CompletionData).
    #[deprecated = "use `CompletionData`"]
    pub type Known = crate::command::CompletionData;
}

pub(crate) mod configure {
    /// The earlier name of [`ClusterSelector`](crate::configure::ClusterSelector).
    #[deprecated = "use `ClusterSelector`"]
    pub use crate::configure::ClusterSelector as WhichCluster;

    /// The earlier name of [`describe_config_error`](crate::configure::describe_config_error).
    #[deprecated = "use `describe_config_error`"]
    #[must_use]
    pub fn no_config(error: &files::config::ConfigError) -> String {
        crate::configure::describe_config_error(error)
    }
}

pub(crate) mod console {
    /// The earlier name of [`write_stdout`](crate::console::write_stdout).
    #[deprecated = "use `write_stdout`"]
    pub fn put(bytes: &[u8]) -> std::io::Result<()> {
        crate::console::write_stdout(bytes)
    }

    /// The earlier name of [`open_split`](crate::console::open_split).
    #[deprecated = "use `open_split`"]
    pub fn open_aside(
        redact: crate::console::Redact,
        interrupt: &client::interrupt::Interrupt,
        prompts: impl std::io::Write + 'static,
    ) -> std::io::Result<Box<dyn crate::console::Console>> {
        crate::console::open_split(redact, interrupt, prompts)
    }

    /// The earlier name of [`log_filter`](crate::console::log_filter).
    #[deprecated = "use `log_filter`"]
    #[must_use]
    pub fn logged(default: tracing_subscriber::filter::LevelFilter) -> tracing_subscriber::filter::Targets {
        crate::console::log_filter(default)
    }

    /// The earlier name of [`exit_by_signal`](crate::console::exit_by_signal).
    #[deprecated = "use `exit_by_signal`"]
    pub fn end_by(signal: i32) {
        crate::console::exit_by_signal(signal);
    }
}

pub(crate) mod kmu {
    /// The earlier name of [`ServerResults`](crate::kmu::ServerResults).
    #[deprecated = "use `ServerResults`"]
    pub type Answers<R> = crate::kmu::ServerResults<R>;

    /// The earlier name of [`CommandOutput`](crate::kmu::CommandOutput).
    #[deprecated = "use `CommandOutput`"]
    pub type Printed = crate::kmu::CommandOutput;

    /// The earlier name of [`NodeState`](crate::kmu::NodeState).
    #[deprecated = "use `NodeState`"]
    pub type State = crate::kmu::NodeState;

    /// The earlier name of [`SingleCommand`](crate::kmu::SingleCommand).
    #[deprecated = "use `SingleCommand`"]
    pub type Single = crate::kmu::SingleCommand;
}

pub(crate) mod approval {
    /// The earlier name of [`ApprovalError`](crate::signing::approval::ApprovalError).
    #[deprecated = "use `ApprovalError`"]
    pub use crate::signing::approval::ApprovalError as NoApprovals;
}

pub(crate) mod authdata {
    /// The earlier name of [`AuthDataError`](crate::signing::authdata::AuthDataError).
    #[deprecated = "use `AuthDataError`"]
    pub use crate::signing::authdata::AuthDataError as BadAuthData;
}

pub(crate) mod private_key {
    /// The earlier name of [`PrivateKeyError`](crate::signing::private_key::PrivateKeyError).
    #[deprecated = "use `PrivateKeyError`"]
    pub use crate::signing::private_key::PrivateKeyError as NoKey;

    /// The earlier name of [`PrivateKeyPem`](crate::signing::private_key::PrivateKeyPem).
    #[deprecated = "use `PrivateKeyPem`"]
    pub type Locked = crate::signing::private_key::PrivateKeyPem;
}

pub(crate) mod public_key {
    /// The earlier name of [`PublicKeyError`](crate::signing::public_key::PublicKeyError).
    #[deprecated = "use `PublicKeyError`"]
    pub use crate::signing::public_key::PublicKeyError as NotAPublicKey;
}

pub(crate) mod sign {
    /// The earlier name of [`SignError`](crate::signing::sign::SignError).
    #[deprecated = "use `SignError`"]
    pub use crate::signing::sign::SignError as NotSigned;

    /// The earlier name of [`SigningInput`](crate::signing::sign::SigningInput).
    #[deprecated = "use `SigningInput`"]
    pub use crate::signing::sign::SigningInput as ToSign;
}

pub(crate) mod signature_file {
    /// The earlier name of [`SignatureFileError`](crate::signing::signature_file::SignatureFileError).
    #[deprecated = "use `SignatureFileError`"]
    pub use crate::signing::signature_file::SignatureFileError as NoSignature;
}

pub(crate) mod token_file {
    /// The earlier name of [`ReadTokensError`](crate::signing::token_file::ReadTokensError).
    #[deprecated = "use `ReadTokensError`"]
    pub use crate::signing::token_file::ReadTokensError as NoTokens;

    /// The earlier name of [`WriteTokensError`](crate::signing::token_file::WriteTokensError).
    #[deprecated = "use `WriteTokensError`"]
    pub use crate::signing::token_file::WriteTokensError as NoTokenFile;
}

pub(crate) mod translate {
    /// The earlier name of [`Rewrite`](crate::translate::Rewrite).
    #[deprecated = "use `Rewrite`"]
    pub use crate::translate::Rewrite as New;
}

impl crate::command::CompletionData {
    /// The earlier name of [`fetch_users_with`](Self::fetch_users_with).
    #[deprecated = "use `fetch_users_with`"]
    pub fn ask_for_users(&self, fetch: impl Fn() -> Vec<Option<Vec<protocol::user::UserRow>>> + 'static) {
        self.fetch_users_with(fetch);
    }
}

impl crate::configure::Replacement {
    /// The earlier name of [`commit`](Self::commit).
    #[deprecated = "use `commit`"]
    pub fn make(self) -> Result<Option<String>, crate::configure::ReplaceError> {
        self.commit()
    }
}

impl crate::kmu::Session<'_> {
    /// The earlier name of [`node_numbers`](Self::node_numbers).
    #[deprecated = "use `node_numbers`"]
    #[must_use]
    pub fn everywhere(&self) -> Vec<usize> {
        self.node_numbers()
    }
}

impl Testbed {
    /// The earlier name of [`run_directive`](Self::run_directive).
    #[deprecated = "use `run_directive`"]
    pub fn obey(&self, directive: &str) -> Result<(), TestbedError> {
        self.run_directive(directive)
    }

    /// The earlier name of [`supports_directives`](Self::supports_directives).
    #[deprecated = "use `supports_directives`"]
    #[must_use]
    pub fn obeys_directives(&self) -> bool {
        self.supports_directives()
    }

    /// Starts a development cluster.
    ///
    /// # Errors
    ///
    /// If it does not start.
    #[deprecated = "use `start`: every development cluster supports every directive"]
    pub fn for_script(kind: TypeArguments, nodes: u32, _script: &str) -> Result<Self, TestbedError> {
        Self::start(ClusterPlan::development(Some(nodes), kind, None), &Preparation::default())
    }
}

impl DevCluster {
    /// The earlier name of [`inject`](Self::inject).
    #[deprecated = "use `inject`"]
    pub fn direct(&self, fault: &FaultSpec) -> Result<(), InjectError> {
        self.inject(fault)
    }

    /// As [`start`](Self::start), with an HSM type and a mode.
    ///
    /// # Errors
    ///
    /// As there, and if the directory holds a cluster of a different type.
    #[deprecated = "use `Testbed::start`"]
    pub fn start_as(
        kind: TypeArguments,
        nodes: Option<u32>,
        directory: Option<&Path>,
        _: Faults,
    ) -> Result<Self, DevError> {
        match directory {
            Some(directory) => Self::start_kept(kind, nodes, directory),
            None => Self::start_throwaway(kind, nodes, None, &temporary_directory()?.path().join("cluster")),
        }
    }

    /// Injects the faults, and reports each one.
    ///
    /// # Errors
    ///
    /// Names the first fault that cannot be injected.
    #[deprecated = "use `Testbed::start`"]
    pub fn direct_all(&self, faults: &[FaultSpec], report: impl Fn(&str)) -> Result<(), String> {
        for fault in faults {
            self.inject(fault).map_err(|error| format!("--fault {fault}: {error}"))?;
            report(&format!("FAULT ON PURPOSE: {fault}"));
        }
        Ok(())
    }
}

impl Faults {
    /// Returns the setting for the faults of a command line.
    #[deprecated = "every development cluster can have faults"]
    #[must_use]
    pub fn of(faults: &[FaultSpec]) -> Self {
        if faults.is_empty() { Self::None } else { Self::OnPurpose }
    }

    /// Returns the setting for a session, whose script may have directives.
    #[deprecated = "every development cluster can have faults"]
    #[must_use]
    pub fn of_session(faults: &[FaultSpec], directory: Option<&Path>, is_script: bool) -> Self {
        if faults.is_empty() && !(is_script && directory.is_none()) { Self::None } else { Self::OnPurpose }
    }
}

impl<S: Stage> Player<S> {
    /// The earlier name of [`read_comments`](Self::read_comments).
    #[deprecated = "use `read_comments`"]
    pub fn read_remarks(&mut self) {
        self.read_comments();
    }

    /// The earlier name of [`error`](Self::error).
    #[deprecated = "use `error`"]
    #[must_use]
    pub fn trouble(&self) -> Rc<RefCell<Option<String>>> {
        self.error()
    }
}

pub(crate) mod dev {
    /// The earlier name of [`DevCluster`](crate::dev::DevCluster).
    #[deprecated = "use `DevCluster`"]
    pub type Dev = crate::dev::DevCluster;

    // A type alias would not provide the value of a unit struct.
    pub use crate::dev::ClusterModeError as NoSuchMode;
}

pub(crate) mod shell {
    /// The earlier name of [`SessionStatus`](crate::shell::SessionStatus).
    #[deprecated = "use `SessionStatus`"]
    pub use crate::shell::SessionStatus as Ended;
}

pub(crate) mod transcript {
    /// The earlier name of [`Playback`](crate::transcript::Playback).
    #[deprecated = "use `Playback`"]
    pub type Played = crate::transcript::Playback;

    /// The earlier name of [`SavedText`](crate::transcript::SavedText).
    #[deprecated = "use `SavedText`"]
    pub type Saved = crate::transcript::SavedText;

    /// The earlier name of [`UnplayedLine`](crate::transcript::UnplayedLine).
    #[deprecated = "use `UnplayedLine`"]
    pub type Unplayed = crate::transcript::UnplayedLine;
}

/// The earlier name of [`sanitize`](crate::sanitize).
pub mod foreign {
    pub use crate::sanitize::*;
}
