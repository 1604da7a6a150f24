//! A development cluster: HSMs that run inside another program, on ephemeral loopback ports.
//!
//! The HSMs always have the names, addresses and ids that `hsmd cluster init` assigns, so that two sessions print the
//! same output. An address such as 127.0.1.1 only names an HSM, which really listens on an ephemeral port, so that
//! several clusters can run at once. The exception is `hsmd exec --net`, whose HSMs listen on the addresses that name
//! them.
//!
//! Several programs can share a cluster that is stored in a directory. The first one runs the HSMs, and exits last.

mod cluster_type;
mod error;
mod mark;
mod pairing;
mod sharing;
mod throwaway;

pub(crate) use cluster_type::{ClusterModeError, TypeArguments};
pub(crate) use error::DevError;
pub(crate) use sharing::injectors_in;
use sharing::is_stopped;
pub(crate) use throwaway::{temporary_directory, temporary_parent, temporary_sockets};

use std::fs::{self, File};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{io, thread};

use tokio::runtime::{Builder, Runtime};

use client::cluster::{Dial, OpenOutcome, Owner};
use files::config::{Config, ServerConfig};
use hsm::ChosenNumbers;
use hsmd::engine::Numbering;
use hsmd::faults::{self, FaultSpec, InjectError, Injector};
use hsmd::provisioning::init::{self, InitError, Names, NewCluster};
use hsmd::provisioning::pki::CaChoice;
use hsmd::serving::run::{RunningHsm, StartOptions};
use hsmd::storage::directory::{CONFIG, hsm_directories};
use hsmd::storage::private_files::Durability;
use hsmd::storage::settings::HashCost;
use mark::TemporaryMark;
use pairing::{Pair, pair};
use protocol::ClusterType;
use protocol::message::PORT;
use wire::Limits;
use wire::anchor::Anchor;
use wire::link::Address;

/// A cluster that runs until it is stopped.
pub struct DevCluster {
    /// The configuration that names the HSMs.
    pub config: Config,
    /// The connection parameters of each HSM.
    pub dials: Vec<Dial>,
    cluster_type: ClusterType,
    /// The directory of the HSM that is server 0.
    first_hsm: Option<PathBuf>,
    role: Role,
    /// Tells other programs that the cluster ends with this one. Only a throw-away cluster has a mark.
    _mark: Option<TemporaryMark>,
}

/// The role of this program in a shared development cluster.
enum Role {
    /// This program runs the HSMs. If the cluster has a directory, other programs can join it there.
    Host(Hsms, Option<PathBuf>),
    /// Another program runs the HSMs, and keeps them running while this one holds the lock on the file.
    Client(#[expect(dead_code, reason = "it holds a lock")] File, Vec<Injector>),
}

/// HSMs on their own runtime, so that they serve other programs while this one waits at its prompt.
struct Hsms {
    runtime: Runtime,
    /// The HSMs of the enabled servers, in the order of the servers.
    running: Vec<RunningHsm>,
    /// The address to publish for each HSM directory.
    sockets: Vec<SocketAddr>,
    /// The address just below that of the first HSM, or `None` if the HSMs listen on ephemeral ports.
    net: Option<Ipv4Addr>,
}

impl Hsms {
    /// Blocks on a separate thread, because the caller may be inside another runtime, where blocking would panic.
    /// Returns `None` if `work` panics.
    fn block_on<T: Send>(&self, work: impl Future<Output = T> + Send) -> Option<T> {
        thread::scope(|scope| scope.spawn(|| self.runtime.block_on(work)).join()).ok()
    }
}

/// The HSMs are named 127.0.1.1, 127.0.1.2 and so on.
const NET: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 0);

pub(crate) const DEFAULT_NODES: u32 = 3;

/// How often an exiting program checks whether others still use its HSMs.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl DevCluster {
    /// Starts the cluster in a directory that outlives this program, or joins it if another program runs it. If the
    /// directory is missing or empty, a cluster of `nodes` HSMs, 3 by default, is created there. If `kind` chooses a
    /// type, an existing cluster must have that type.
    ///
    /// # Errors
    ///
    /// If the cluster cannot be created, started or joined.
    pub fn start_kept(kind: TypeArguments, nodes: Option<u32>, directory: &Path) -> Result<Self, DevError> {
        let wanted = kind.chosen()?;
        let dev = Self::share(directory, nodes, wanted)?;
        let found = dev.cluster_type;
        let Some(wanted) = wanted.filter(|wanted| *wanted != found) else { return Ok(dev) };
        dev.stop();
        Err(DevError::OtherType { directory: directory.to_owned(), found, wanted })
    }

    /// Joins the program that runs the HSMs of a directory, or runs them for others to join.
    fn share(
        directory: &Path,
        nodes: Option<u32>,
        cluster_type: Option<ClusterType>,
    ) -> Result<Self, DevError> {
        let failed = |error| DevError::Sharing(directory.to_owned(), error);
        match init_if_absent(directory, nodes, NET, cluster_type, Durability::Durable) {
            // Another program has just created the cluster.
            Err(_) if !is_absent_or_empty(directory) => {}
            created => created?,
        }

        let _guard = sharing::lock(directory).map_err(failed)?;
        let sockets = sharing::read_sockets(directory);
        if let Some(joined) = Self::join(directory, nodes, &sockets)? {
            return Ok(joined);
        }

        for hsm in hsm_directories(directory)? {
            sharing::make_private(&hsm).map_err(failed)?;
        }
        // The directive `#! next` chooses the next key handle or user ID. An earlier run may have left such a number
        // unused. Like an injected fault, that choice must not outlast the program that ran the HSMs.
        let numbering = Numbering::in_directory(directory);
        numbering.update_if_used(ChosenNumbers::clear_waiting).map_err(failed)?;

        // Reuse the previous ports if they are free, so that the clients of a killed program can reconnect.
        let mut dev = Self::run(directory, nodes, None, &sockets, Durability::Durable)?;
        dev.set_numbering(&numbering);
        dev.announce(directory)?;
        if let Role::Host(_, shared) = &mut dev.role {
            *shared = Some(directory.to_owned());
        }
        Ok(dev)
    }

    /// Joins the cluster that another program runs at these sockets. Returns `None` if there is no such program.
    fn join(directory: &Path, nodes: Option<u32>, sockets: &[SocketAddr]) -> Result<Option<Self>, DevError> {
        if sockets.is_empty() {
            return Ok(None);
        }
        // A copy of a directory has the addresses and the certificate of the original, so the original's HSMs would
        // pass the handshake below. So do not join if all of this directory's HSMs are stopped. One stopped HSM proves
        // nothing, because its server may be disabled.
        let hsms = hsm_directories(directory)?;
        if hsms.iter().all(|hsm| is_stopped(hsm)) {
            return Ok(None);
        }

        let config = Config::load(&directory.join(CONFIG))?;
        let pairs = pair(&config, &hsms);
        let socket_at = |position: usize| sockets.get(position).copied().unwrap_or(sharing::NOT_STARTED);
        let dials = pairs.iter().map(|pair| dial(socket_at(pair.position), pair.server));
        let dials = dials.collect::<Result<Vec<_>, _>>()?;
        // A killed program leaves its addresses behind, and the ports may have been reused since. So join only if a
        // listener proves in a handshake that it is an HSM of this cluster.
        let runtime = Builder::new_current_thread().enable_all().build().map_err(DevError::Threads)?;
        let Some(cluster_type) = runtime.block_on(ask_cluster_type(&dials)) else { return Ok(None) };
        // If a server is disabled, a program that joins may give the number of the enabled servers, or of all HSMs.
        check_size(directory, nodes, dials.len()).or_else(|_| check_size(directory, nodes, hsms.len()))?;
        let registration = sharing::register_client(directory);
        let registration = registration.map_err(|error| DevError::Sharing(directory.to_owned(), error))?;

        // The injectors of a temporary clone follow those of the directory's own HSMs.
        let all = Injector::all_in(directory)?;
        let enabled = pairs.iter().filter_map(|pair| all.get(pair.position));
        let injectors = enabled.chain(all.iter().skip(hsms.len())).cloned().collect();
        let first_hsm = pairs.first().map(|pair| pair.directory.to_owned());
        Ok(Some(Self {
            config,
            dials,
            cluster_type,
            first_hsm,
            role: Role::Client(registration, injectors),
            _mark: None,
        }))
    }

    /// Returns whether another program runs the HSMs.
    #[must_use]
    pub fn is_joined(&self) -> bool {
        matches!(self.role, Role::Client(..))
    }

    /// Returns the HSM type and mode.
    #[must_use]
    pub fn cluster_type(&self) -> ClusterType {
        self.cluster_type
    }

    /// Injects a fault.
    ///
    /// # Errors
    ///
    /// If there is no such server, or it does not support the fault.
    pub fn inject(&self, fault: &FaultSpec) -> Result<(), InjectError> {
        faults::inject(&self.injectors(), fault, None).map(drop)
    }

    /// Returns one injector of faults for each HSM.
    pub(crate) fn injectors(&self) -> Vec<Injector> {
        match &self.role {
            Role::Host(Hsms { runtime, running, .. }, _) => {
                running.iter().map(|hsm| Injector::of(hsm, runtime.handle())).collect()
            }
            Role::Client(_, injectors) => injectors.clone(),
        }
    }

    /// Makes the HSMs that this program runs use the key handles and user IDs that `#! next` directives choose.
    pub(crate) fn set_numbering(&self, numbering: &Numbering) {
        let Role::Host(hsms, _) = &self.role else { return };
        for engine in hsms.running.iter().filter_map(RunningHsm::engine) {
            engine.set_numbering(numbering);
        }
    }

    /// Waits until no other program uses the HSMs, or until `gives_up` returns true, and then [stops](Self::stop) them.
    /// The operator is told about the wait.
    pub fn stop_after_others(self, gives_up: impl Fn() -> bool) {
        let Role::Host(_, Some(directory)) = &self.role else { return self.stop() };
        let mut is_reported = false;
        loop {
            // The lock keeps other programs from joining between the check and the stop.
            let guard = sharing::lock(directory);
            if gives_up() || !sharing::has_clients(directory) {
                self.stop();
                return drop(guard);
            }
            drop(guard);
            if !is_reported {
                crate::ui::report(&format!(
                    "Another program uses the HSMs of {}, which run in this one.\n\
                     This one ends after it; Ctrl-C ends it now.",
                    directory.display()
                ));
                is_reported = true;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Stops all HSMs that this program runs. Every acknowledged change is stored.
    pub fn stop(self) {
        let Role::Host(Hsms { runtime, running, .. }, directory) = self.role else { return };
        runtime.block_on(async {
            for hsm in running {
                hsm.stop().await;
            }
        });
        // Remaining clients need the addresses to reconnect when the next program runs the HSMs on the same ports.
        if let Some(directory) = directory.filter(|directory| !sharing::has_clients(directory)) {
            sharing::remove_sockets(&directory);
        }
    }

    /// Runs the HSMs of a directory's enabled servers. `sockets` has an entry for each HSM directory. An HSM listens on
    /// its entry if that is free, and otherwise on an ephemeral port.
    ///
    /// If `net` is given, it is the address just below the first HSM's, with which the cluster was created. Each HSM
    /// then listens on the address in its settings, and fails to start if it cannot.
    fn run(
        directory: &Path,
        nodes: Option<u32>,
        net: Option<Ipv4Addr>,
        sockets: &[SocketAddr],
        durability: Durability,
    ) -> Result<Self, DevError> {
        let hsms = hsm_directories(directory)?;
        check_size(directory, nodes, hsms.len())?;
        let config = Config::load(&directory.join(CONFIG))?;

        let runtime = Runtime::new().map_err(DevError::Threads)?;
        let mut started =
            Hsms { runtime, running: Vec::new(), sockets: vec![sharing::NOT_STARTED; hsms.len()], net };
        let mut dials = Vec::new();

        let pairs = pair(&config, &hsms);
        let first_hsm = pairs.first().map(|pair| pair.directory.to_owned());
        for Pair { server, directory: hsm, position } in pairs {
            let listen = if net.is_some() { None } else { Some(free_address(sockets.get(position))) };
            let running = match durability {
                Durability::Durable => {
                    started.block_on(RunningHsm::start_with(hsm, StartOptions::in_tool(listen)))
                }
                Durability::Temporary => started.block_on(RunningHsm::start_temporary(hsm, listen)),
            };
            let running =
                running.ok_or(DevError::NotRunning)?.map_err(|error| DevError::of_run(hsm, error))?;
            dials.push(dial(running.address, server)?);
            if let Some(socket) = started.sockets.get_mut(position) {
                *socket = running.address;
            }
            started.running.push(running);
        }

        let cluster_type = started
            .running
            .iter()
            .find_map(RunningHsm::engine)
            .map(|hsm| hsm.cluster_type())
            .unwrap_or_default();
        Ok(Self { config, dials, cluster_type, first_hsm, role: Role::Host(started, None), _mark: None })
    }
}

/// Returns the type of the first HSM that proves that it belongs to the cluster, or `None` if no HSM does.
async fn ask_cluster_type(dials: &[Dial]) -> Option<ClusterType> {
    let limits = Limits::default();
    for dial in dials {
        if let OpenOutcome::Trusted(link) = dial.open(&limits).await {
            let cluster_type = link.cluster_type();
            link.close(&limits).await;
            return Some(cluster_type);
        }
    }
    None
}

fn check_size(directory: &Path, wanted: Option<u32>, found: usize) -> Result<(), DevError> {
    match wanted.filter(|wanted| usize::try_from(*wanted) != Ok(found)) {
        Some(wanted) => Err(DevError::OtherSize { directory: directory.to_owned(), found, wanted }),
        None => Ok(()),
    }
}

/// Returns the address if it is free, and otherwise an ephemeral one.
fn free_address(address: Option<&SocketAddr>) -> SocketAddr {
    let any_port = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
    address.filter(|address| TcpListener::bind(address).is_ok()).copied().unwrap_or(any_port)
}

fn socket(dial: &Dial) -> Option<SocketAddr> {
    match &dial.address {
        Address::Socket(socket) => Some(*socket),
        Address::Named(..) => None,
    }
}

/// Returns the connection parameters of a local HSM. The CA certificate is read now, because the directory may be
/// removed.
fn dial(socket: SocketAddr, server: &ServerConfig) -> Result<Dial, DevError> {
    let owner = Owner::Known(Anchor::load(server.owner_cert_path())?);
    Ok(Dial { address: Address::Socket(socket), owner, ..Dial::new(server)? })
}

fn init_if_absent(
    directory: &Path,
    nodes: Option<u32>,
    net: Ipv4Addr,
    cluster_type: Option<ClusterType>,
    durability: Durability,
) -> Result<(), InitError> {
    if !is_absent_or_empty(directory) {
        return Ok(());
    }
    let mut options = init::Options::default();
    options.cluster_type = cluster_type;
    options.durability = durability;
    init::cluster(directory, &new_cluster(nodes.unwrap_or(DEFAULT_NODES), net, durability), &options)
        .map(drop)
}

fn new_cluster(nodes: u32, net: Ipv4Addr, durability: Durability) -> NewCluster {
    let password_hash = match durability {
        Durability::Durable => HashCost::default(),
        // The hashes end with this program, so they need not be costly to crack.
        Durability::Temporary => HashCost::LEAST,
    };
    NewCluster { nodes, net, port: PORT, names: Names::Numbered, password_hash, vouching: CaChoice::MadeHere }
}

fn is_absent_or_empty(directory: &Path) -> bool {
    match fs::read_dir(directory) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}
