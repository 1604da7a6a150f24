//! The errors that end `hsmd`.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use files::{ReadError, os_error_text, shell_argument};
use hsmd::auditing::log::LogError;
use hsmd::auditing::segment::SegmentError;
use hsmd::faults::{FaultSpec, InjectError};
use hsmd::provisioning::backup::{BackupDefect, BackupError};
use hsmd::provisioning::client_files::BundleError;
use hsmd::provisioning::direct_clone::CloneError;
use hsmd::provisioning::init::InitError;
use hsmd::provisioning::initialize::InitializeError;
use hsmd::provisioning::member_list::MemberDefect;
use hsmd::provisioning::restore::RestoreError;
use hsmd::provisioning::roster::RosterError;
use hsmd::provisioning::source::{Gaps, REPAIR};
use hsmd::provisioning::unlock::UnlockError;
use hsmd::provisioning::zeroize::ZeroizeError;
use hsmd::storage::directory::DirectoryError;
use monitoring::ready::WaitError;
use service::check::HealthCheckError;
use service::control::OnDemandBackupError;
use service::run::ServiceError;

use super::daemon::DaemonError;
use super::running::ControlError;
use super::script::ScriptDefect;
use super::taken_address::LIST_DAEMONS;
use crate::hsms::ClustersError;
use crate::hsms::dev::ClusterModeError;
use crate::runner::{FAULTS, RunnerError};
use hsmd::provisioning::RESCUE_FIRST;

#[derive(Debug, thiserror::Error)]
pub(super) enum HsmdError {
    #[error(
        "--until must be later than --since, because only the records before it are printed
For a whole day, give --until the next day, as in --since 2027-01-05 --until 2027-01-06"
    )]
    EmptyPeriod,
    #[error(
        "--since is in the future, so no record can match\nIf an HSM's clock is ahead, give --until, too"
    )]
    FuturePeriod,
    #[error("{0}\nIf the backup's key is elsewhere, name it with --key-file")]
    NoBackupKey(ReadError),
    #[error("{path}: this backup {consequence}: {1}", path = .0.display(), consequence = .1.consequence())]
    DefectiveBackup(PathBuf, BackupDefect),
    #[error("{path}: {1}", path = .0.display())]
    DefectiveMember(PathBuf, BackupDefect),
    #[error(
        "the backup is incomplete, because {0}
{REPAIR}
Until then, back up those members too, each by its own directory"
    )]
    IncompleteBackup(Gaps),
    #[error(
        "{}: did not exist, so it now has a new key, and an earlier copy of that file does not open this backup; save \
         the new key, or copy the earlier one back and back up again; for a first backup, pass --new-key",
        .0.display()
    )]
    NewBackupKey(PathBuf),
    #[error("no backup was written, because no member can be read")]
    NoBackup,
    #[error(
        "{}: not restored, because the cluster there may have later keys, audit logs and the CA's private key\n\
         {rescue}To replace that cluster, stop it with `{stop_command}`, and then run:\n{commands}",
        dir.display()
    )]
    ClusterInTheWay { dir: PathBuf, rescue: String, stop_command: String, commands: String },
    #[error(
        "{address} is in use, perhaps by the cluster of this backup; {LIST_DAEMONS}\n\
         {RESCUE_FIRST}.\n\
         To replace that cluster, stop it first. To run both, create a clone instead:\n  {clone_command}"
    )]
    BackupAddressInUse { address: SocketAddr, clone_command: String },
    /// The advice that follows, once, the errors of the HSMs whose addresses are taken.
    #[error(
        "to run beside another cluster, create this one with other addresses (`hsmd cluster init --net`).\n\
         {RESCUE_FIRST}.\n\
         To replace the running cluster, stop it; {LIST_DAEMONS}"
    )]
    TakenAddressAdvice,
    /// The advice that follows, once, the errors of the HSMs whose stores are [locked](ControlError::Locked).
    #[error(
        "a store stays locked as long as the process that has locked it runs.\n\
         {RESCUE_FIRST}.\n\
         Then end that process"
    )]
    LockedStoreAdvice,
    #[error("{}: this HSM is running; stop it before you remove it", .0.display())]
    MemberRunning(PathBuf),
    #[error("not running: {}", .0.join(", "))]
    NotRunning(Vec<String>),
    #[error("not healthy: {}", .0.join(", "))]
    Unhealthy(Vec<String>),
    #[error("{}: it runs in an hsmd of another release, and needs a restart; stop it with `hsmd stop` first", .0.display())]
    NeedsRestart(PathBuf),
    #[error("not started: {}", .0.join(", "))]
    NotStarted(Vec<String>),
    #[error(
        "{}: not stopped, because one process serves all HSMs of its cluster\n\
         To stop them all, {remedy}.",
        hsm.display()
    )]
    SharedProcess { hsm: PathBuf, remedy: String },
    #[error("{}: still running, because it is not a member of this cluster; to stop it, run `hsmd stop {}`", .0.display(), shell_argument(.0))]
    NotAMember(PathBuf),
    #[error("{path}: still running after {1} s, or started again meanwhile", path = .0.display())]
    StillRunning(PathBuf, u64),
    /// The errors of a command that has gone on after each of them. They are reported one by one.
    #[error("{} errors", .0.len())]
    Several(Vec<Self>),
    #[error("not zeroized: that is not {hsm_id}")]
    NotConfirmed { hsm_id: String },
    #[error("{}: does not start where the previous file ends; name all files, oldest first", .0.display())]
    AuditGap(PathBuf),
    #[error("a program is missing")]
    NoProgram,
    #[error("{0}: unknown option; `hsmd exec --help` lists the options")]
    UnknownExecOption(String),
    #[error("{program}: {}", os_error_text(.cause))]
    Spawn { program: String, cause: io::Error },
    #[error("{program}: {defect}")]
    Script { program: String, defect: ScriptDefect },

    #[error("{words}: not a fault\n{FAULTS}")]
    UnknownFault { words: String },
    #[error("no cluster: name its directory before the fault, or run this under `hsmd exec`")]
    NoCluster,
    #[error("{0}: takes effect at once; --fired is for faults with a COUNT")]
    FaultWithoutCount(FaultSpec),
    #[error("never fired: {0}")]
    NeverFired(FaultSpec),
    #[error("{0}: {1}")]
    FaultQuery(FaultSpec, Box<InjectError>),

    #[error(transparent)]
    AuditLog(#[from] LogError),
    #[error(transparent)]
    AuditSegment(#[from] SegmentError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(transparent)]
    Bundle(#[from] BundleError),
    #[error(transparent)]
    Clone(#[from] CloneError),
    #[error(transparent)]
    ClusterMode(#[from] ClusterModeError),
    #[error(transparent)]
    Control(#[from] ControlError),
    #[error(transparent)]
    Daemon(#[from] DaemonError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    HealthCheck(#[from] HealthCheckError),
    #[error(transparent)]
    Init(#[from] InitError),
    #[error(transparent)]
    Initialize(#[from] InitializeError),
    #[error(transparent)]
    Inject(#[from] InjectError),
    #[error(transparent)]
    Member(#[from] MemberDefect),
    #[error(transparent)]
    OnDemandBackup(#[from] OnDemandBackupError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error(transparent)]
    Roster(#[from] RosterError),
    #[error(transparent)]
    Service(#[from] ServiceError),
    #[error(transparent)]
    Runner(#[from] RunnerError),
    #[error(transparent)]
    Clusters(#[from] ClustersError),
    #[error(transparent)]
    Unlock(#[from] UnlockError),
    #[error(transparent)]
    Wait(#[from] WaitError),
    #[error(transparent)]
    Zeroize(#[from] ZeroizeError),
    #[error(transparent)]
    System(#[from] io::Error),
}

impl HsmdError {
    pub(super) fn exit_code(&self) -> u8 {
        match self {
            Self::EmptyPeriod | Self::FuturePeriod => 2,
            Self::Unhealthy(_) => 3,
            _ => 1,
        }
    }

    /// Fails with all these errors, if there are any. An error that repeats the one before it is dropped, because a
    /// closed standard output, for example, fails for every member alike.
    pub(super) fn of_all(mut errors: Vec<Self>) -> Result<(), Self> {
        errors.dedup_by_key(|error| error.to_string());
        if errors.is_empty() { Ok(()) } else { Err(Self::Several(errors)) }
    }
}
