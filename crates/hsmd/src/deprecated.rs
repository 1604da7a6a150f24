//! The earlier names of renamed items.

mod replication;

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Weak;

use zeroize::Zeroizing;

use crate::cryptography::data::CipherError;
use crate::faults::injector::select;
use crate::faults::{ConnectionFault, FaultKind, FaultSpec, InjectError, Relay, RelayError};
use crate::serving::condition::Condition;
use crate::serving::fault_request::{FaultRequest, execute};
use crate::serving::probe::{Probe, ProbeReport};
use crate::serving::run::{RunError, RunningHsm};
use crate::serving::shared::Shared;
use crate::serving::unauthenticated::UnauthenticatedConnections;
use crate::storage::private_files::WriteError;
use crate::storage::vault::{CryptoError, Vault};
use hsm::{Material, PasswordHash};
use protocol::cipher::MacMechanism;
use protocol::compare::Fingerprint;

#[expect(deprecated, reason = "keeps the earlier paths")]
pub use replication::{Changes, Figures, tombstones};

/// The earlier name of [`VerifyError`](crate::cryptography::signing::VerifyError).
#[deprecated = "use `VerifyError`"]
pub use crate::cryptography::signing::VerifyError as NotVerified;

/// The earlier name of [`InvalidKeyError`](crate::cryptography::keys::InvalidKeyError).
#[deprecated = "use `InvalidKeyError`"]
pub type NotAKey = crate::cryptography::keys::InvalidKeyError;

/// The earlier name of [`InvalidKeyError`](crate::cryptography::keys::InvalidKeyError).
#[deprecated = "use `InvalidKeyError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const NotAKey: crate::cryptography::keys::InvalidKeyError = crate::cryptography::keys::InvalidKeyError;

/// The earlier name of [`GenerateError`](crate::cryptography::keys::GenerateError).
#[deprecated = "use `GenerateError`"]
pub type NotGenerated = crate::cryptography::keys::GenerateError;

/// The earlier name of [`GenerateError`](crate::cryptography::keys::GenerateError).
#[deprecated = "use `GenerateError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const NotGenerated: crate::cryptography::keys::GenerateError = crate::cryptography::keys::GenerateError;

/// The earlier name of [`PlaintextKey`](crate::cryptography::keys::PlaintextKey).
#[deprecated = "use `PlaintextKey`"]
pub type Fresh = crate::cryptography::keys::PlaintextKey;

/// The earlier name of [`HashCostError`](crate::storage::password::HashCostError).
#[deprecated = "use `HashCostError`"]
pub type BadCost = crate::storage::password::HashCostError;

/// The earlier name of [`HashCostError`](crate::storage::password::HashCostError).
#[deprecated = "use `HashCostError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const BadCost: crate::storage::password::HashCostError = crate::storage::password::HashCostError;

/// The earlier name of [`CryptoError`].
#[deprecated = "use `CryptoError`"]
pub type CryptoFailed = CryptoError;

/// The earlier name of [`CryptoError`].
#[deprecated = "use `CryptoError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const CryptoFailed: CryptoError = CryptoError;

/// The earlier name of [`PruneError`](crate::storage::store::audit::PruneError).
#[deprecated = "use `PruneError`"]
pub use crate::storage::store::audit::PruneError as NotPruned;

/// The earlier name of [`ZeroizeTarget`](crate::provisioning::zeroize::ZeroizeTarget).
#[deprecated = "use `ZeroizeTarget`"]
pub type Doomed = crate::provisioning::zeroize::ZeroizeTarget;

/// The earlier name of [`PemInput`](crate::provisioning::initialize::PemInput).
#[deprecated = "use `PemInput`"]
pub type Given = crate::provisioning::initialize::PemInput;

/// The earlier name of [`SignedCertificates`](crate::provisioning::initialize::SignedCertificates).
#[deprecated = "use `SignedCertificates`"]
pub type Signed = crate::provisioning::initialize::SignedCertificates;

/// The earlier name of [`CaChoice`](crate::provisioning::pki::CaChoice).
#[deprecated = "use `CaChoice`"]
pub use crate::provisioning::pki::CaChoice as Vouching;

/// The earlier name of [`MembershipChange`](crate::provisioning::roster::MembershipChange).
#[deprecated = "use `MembershipChange`"]
pub type Changed = crate::provisioning::roster::MembershipChange;

/// The earlier name of [`FaultSpec`].
#[deprecated = "use `FaultSpec`"]
pub type Direction = FaultSpec;

/// The earlier name of [`FaultKind`].
#[deprecated = "use `FaultKind`"]
pub use crate::faults::FaultKind as What;

/// The earlier name of [`ParseFaultError`](crate::faults::ParseFaultError).
#[deprecated = "use `ParseFaultError`"]
pub type NoDirection = crate::faults::ParseFaultError;

/// The earlier name of [`ConnectionFault`].
#[deprecated = "use `ConnectionFault`"]
pub use crate::faults::ConnectionFault as Door;

/// The earlier name of [`InjectError`].
#[deprecated = "use `InjectError`"]
pub use crate::faults::InjectError as DirectError;

/// The earlier name of [`FileLimitError`](crate::process::FileLimitError).
#[deprecated = "use `FileLimitError`"]
pub type TooFewFiles = crate::process::FileLimitError;

/// The earlier name of [`UnauthenticatedConnections`].
#[deprecated = "use `UnauthenticatedConnections`"]
pub type Strangers = UnauthenticatedConnections;

/// The earlier name of [`ControlRequest`](crate::serving::control::ControlRequest).
#[deprecated = "use `ControlRequest`"]
pub use crate::serving::control::ControlRequest as Ask;

/// The earlier name of [`ProbeReport`].
#[deprecated = "use `ProbeReport`"]
pub type Sight = ProbeReport;

/// The earlier name of [`RunningHsm`].
#[deprecated = "use `RunningHsm`"]
pub type Running = RunningHsm;

/// The earlier name of [`StartOptions`](crate::serving::run::StartOptions).
#[deprecated = "use `StartOptions`"]
pub type Start = crate::serving::run::StartOptions;

pub(crate) mod data {
    /// The earlier name of [`CipherError`](crate::cryptography::data::CipherError).
    #[deprecated = "use `CipherError`"]
    pub type Unfit = crate::cryptography::data::CipherError;

    /// The earlier name of [`CipherError`](crate::cryptography::data::CipherError).
    #[deprecated = "use `CipherError`"]
    #[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
    pub const Unfit: crate::cryptography::data::CipherError = crate::cryptography::data::CipherError;
}

pub(crate) mod signing {
    /// The earlier name of [`SignError`](crate::cryptography::signing::SignError).
    #[deprecated = "use `SignError`"]
    pub type Unfit = crate::cryptography::signing::SignError;

    /// The earlier name of [`SignError`](crate::cryptography::signing::SignError).
    #[deprecated = "use `SignError`"]
    #[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
    pub const Unfit: crate::cryptography::signing::SignError = crate::cryptography::signing::SignError;
}

/// The earlier name of [`directory`](crate::storage::directory).
pub mod folder {
    pub use crate::storage::directory::*;

    /// The earlier name of [`HsmDirectory`].
    #[deprecated = "use `HsmDirectory`"]
    pub type Folder = HsmDirectory;

    /// The earlier name of [`DirectoryError`].
    #[deprecated = "use `DirectoryError`"]
    pub use crate::storage::directory::DirectoryError as FolderError;

    /// The earlier name of [`hsm_directories`].
    #[deprecated = "use `hsm_directories`"]
    pub fn hsm_folders(path: &std::path::Path) -> Result<Vec<std::path::PathBuf>, DirectoryError> {
        hsm_directories(path)
    }
}

/// The earlier name of [`segment`](crate::auditing::segment).
pub mod piece {
    pub use crate::auditing::segment::*;

    /// The earlier name of [`Segment`].
    #[deprecated = "use `Segment`"]
    pub type Piece = Segment;

    /// The earlier name of [`SegmentError`].
    #[deprecated = "use `SegmentError`"]
    pub use crate::auditing::segment::SegmentError as PieceError;
}

/// The earlier name of `fault_request`.
pub mod order {
    pub use crate::serving::fault_request::*;

    /// The earlier name of [`FaultRequest`].
    #[deprecated = "use `FaultRequest`"]
    pub use crate::serving::fault_request::FaultRequest as Order;
}

pub(crate) mod control {
    use crate::serving::control::ControlRequest;
    use serde::de::DeserializeOwned;
    use std::{io, path::Path};

    /// The earlier name of [`request`](crate::serving::control::request).
    #[deprecated = "use `request`"]
    pub fn ask<T: DeserializeOwned>(directory: &Path, request: &ControlRequest) -> io::Result<Option<T>> {
        crate::serving::control::request(directory, request)
    }
}

pub(crate) mod socket {
    use serde::{Serialize, de::DeserializeOwned};
    use std::{io, path::Path, time::Duration};

    /// The earlier name of [`request`](crate::serving::socket::request).
    #[deprecated = "use `request`"]
    pub fn ask<T: DeserializeOwned>(
        directory: &Path,
        request: &impl Serialize,
        timeout: Duration,
    ) -> io::Result<Option<T>> {
        crate::serving::socket::request(directory, request, timeout)
    }
}

/// The earlier name of [`compute_mac`](crate::cryptography::data::compute_mac).
#[deprecated = "use `compute_mac`"]
pub fn authenticate(mechanism: MacMechanism, key: &[u8], data: &[u8]) -> Result<Vec<u8>, CipherError> {
    crate::cryptography::data::compute_mac(mechanism, key, data)
}

/// The earlier name of [`check_writable`](crate::storage::disk::check_writable).
#[deprecated = "use `check_writable`"]
pub fn must_take_writes(store: &Path) -> io::Result<()> {
    crate::storage::disk::check_writable(store)
}

/// The earlier name of [`create_directory`](crate::storage::private_files::create_directory).
#[deprecated = "use `create_directory`"]
pub fn new_folder<E: From<WriteError>>(
    dir: &Path,
    populate: impl FnOnce(&Path, &Path) -> Result<(), E>,
) -> Result<(), E> {
    crate::storage::private_files::create_directory(dir, populate)
}

/// The earlier name of [`create_subdirectory`](crate::storage::private_files::create_subdirectory).
#[deprecated = "use `create_subdirectory`"]
pub fn make_folder(path: &Path) -> Result<(), WriteError> {
    crate::storage::private_files::create_subdirectory(path)
}

/// The earlier name of [`sample_all`](crate::serving::probe::sample_all).
#[deprecated = "use `sample_all`"]
pub async fn look_at(hsms: &[Probe]) -> Vec<ProbeReport> {
    crate::serving::probe::sample_all(hsms).await
}

impl Probe {
    /// The earlier name of [`sample`](Self::sample).
    #[deprecated = "use `sample`"]
    pub async fn look(&self) -> ProbeReport {
        self.sample().await
    }
}

impl Vault {
    /// The earlier name of [`encrypt_value`](Self::encrypt_value).
    #[deprecated = "use `encrypt_value`"]
    pub fn keep(&self, value: &Zeroizing<Vec<u8>>) -> Result<Material, CryptoError> {
        self.encrypt_value(value)
    }

    /// The earlier name of [`password_fingerprints`](Self::password_fingerprints).
    #[deprecated = "use `password_fingerprints`"]
    pub fn prints(&self, hash: &PasswordHash) -> (Fingerprint, Fingerprint) {
        self.password_fingerprints(hash)
    }
}

impl Relay {
    /// The earlier name of [`set_connection_fault`](Self::set_connection_fault).
    #[deprecated = "use `set_connection_fault`"]
    pub async fn set_door(&self, fault: ConnectionFault) -> Result<(), RelayError> {
        self.set_connection_fault(fault).await
    }
}

impl RunningHsm {
    /// The earlier name of [`start_replication`](Self::start_replication).
    #[deprecated = "use `start_replication`"]
    pub fn follow_keys(&self) {
        self.start_replication();
    }

    /// The earlier name of [`start_replication_in`](Self::start_replication_in).
    #[deprecated = "use `start_replication_in`"]
    pub fn follow_keys_in(&self, cluster: &str) {
        self.start_replication_in(cluster);
    }
}

impl UnauthenticatedConnections {
    /// The earlier name of [`evicted`](Self::evicted).
    #[deprecated = "use `evicted`"]
    pub fn pushed_out(&self) -> u64 {
        self.evicted()
    }
}

/// An HSM behind a relay that injects faults.
#[deprecated = "use `Injector`, which needs no relay"]
pub struct Directed {
    /// The relay that clients connect to.
    pub relay: Relay,
    hsm: Weak<Shared>,
}

/// An error from starting an HSM behind a relay.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The HSM did not start.
    #[error(transparent)]
    Hsm(#[from] RunError),
    /// The relay did not start.
    #[error(transparent)]
    Relay(#[from] RelayError),
}

/// Injects a fault into one of the servers, or into all.
///
/// # Errors
///
/// Fails if the server does not exist, or rejects the fault.
#[deprecated = "use `inject`"]
#[expect(deprecated, reason = "takes the earlier type")]
pub async fn obey(servers: &[Directed], fault: &FaultSpec) -> Result<(), InjectError> {
    for server in select(servers, fault)? {
        server.inject(fault).await?;
    }
    Ok(())
}

#[expect(deprecated, reason = "implements the earlier type")]
impl Directed {
    /// Opens an HSM's directory, and serves it behind a relay that listens on `listen`.
    ///
    /// # Errors
    ///
    /// Fails if the HSM or the relay does not start.
    pub async fn start(directory: &Path, listen: SocketAddr) -> Result<(RunningHsm, Self), StartError> {
        let running = RunningHsm::start(directory, Some(SocketAddr::new(listen.ip(), 0))).await?;
        let relay = Relay::start(&running, listen)?;
        let hsm = Weak::clone(&running.shared);
        Ok((running, Self { relay, hsm }))
    }

    /// Injects connection faults in the relay, and all others in the HSM.
    async fn inject(&self, fault: &FaultSpec) -> Result<(), InjectError> {
        let is_for_hsm = matches!(fault.what, FaultKind::Lacks(_) | FaultKind::ClockAhead(_));
        if is_for_hsm || fault.what.condition().is_some() {
            let request = FaultRequest::Inject(fault.to_string(), None);
            execute(&self.hsm, request).await.map_err(InjectError::Refused)?;
        }
        match fault.what {
            FaultKind::Door(fault) => self.relay.set_connection_fault(fault).await?,
            FaultKind::Fault(requests, fault) => self.relay.fail_after(requests, fault),
            FaultKind::Restarts | FaultKind::Condition(Condition::Down) => self.relay.hang_up().await,
            FaultKind::Condition(_) | FaultKind::Lacks(_) | FaultKind::ClockAhead(_) => {}
        }
        Ok(())
    }
}
