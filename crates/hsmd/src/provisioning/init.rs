//! Creates the directories of new clusters, and of standalone HSMs.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::rand;

use super::client_files::write_configs;
use super::pki::{CaChoice, ClusterPki, Hardware, ManufacturerPki, OwnerPki};
use crate::engine::clock::Clock;
use crate::storage::directory::{
    CA, CERTIFICATE, CSR, FAMILY, HARDWARE, HARDWARE_SIGNED, KEY, MANUFACTURER_ROOT, MASTER, SETTINGS, STORE,
};
use crate::storage::password::{HashCostError, Hasher, Memory};
use crate::storage::private_files::{
    Durability, WriteError, create_directory, create_directory_as, create_subdirectory, write, write_json,
};
use crate::storage::settings::{HashCost, Settings};
use crate::storage::store::{Store, StoreError};
use crate::storage::vault::{Family, Vault, random_key};
use hsm::audit::AuditRecord;
use hsm::{Event, Identity, PasswordHash, User, UserName};
use protocol::device::Member;
use protocol::user::FIRST_PASSWORD;
use protocol::user::{UserId, UserType};
use protocol::{ClusterType, Refusal, Secret};

/// The maximum number of HSMs in a cluster.
pub const MAX_NODES: u32 = 32;

/// The subdirectory of a cluster's directory that holds the CA's private key. This keeps the key separate from the
/// files that HSMs and clients need.
const CA_KEY_DIRECTORY: &str = "owner";

/// The parameters of a new cluster.
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct NewCluster {
    /// The number of HSMs, from 1 to [`MAX_NODES`].
    pub nodes: u32,
    /// The address just below that of the first HSM. With 10.0.2.8, the HSMs get 10.0.2.9, 10.0.2.10 and so on.
    pub net: Ipv4Addr,
    /// The port of every HSM.
    pub port: u16,
    pub names: Names,
    pub password_hash: HashCost,
    /// Which CA certifies the cluster's key.
    pub vouching: CaChoice,
}

/// Optional parameters of a new cluster.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The cluster type. The default is unrestricted or, for a clone, the backup's type.
    pub cluster_type: Option<ClusterType>,
    /// A host name or address shared by all HSMs, which then have consecutive ports.
    pub host: Option<String>,
    /// Whether the new directory is synced to disk.
    pub durability: Durability,
}

impl Options {
    /// Returns the address that a member binds to. If the HSMs share a `host` other than loopback, that host may be a
    /// container's name or a mapped address, which cannot be bound. The member then binds to the wildcard address.
    pub(super) fn listen_address(&self, member: &Member) -> Result<SocketAddr, InitError> {
        let Some(host) = &self.host else { return listen_address(member) };
        let address = match host.parse::<IpAddr>() {
            Ok(address) if address.is_loopback() => address,
            Ok(IpAddr::V6(_)) => std::net::Ipv6Addr::UNSPECIFIED.into(),
            _ if host.eq_ignore_ascii_case("localhost") => Ipv4Addr::LOCALHOST.into(),
            _ => Ipv4Addr::UNSPECIFIED.into(),
        };
        Ok(SocketAddr::new(address, member.port))
    }
}

/// How HSMs get their ids and serial numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    /// Random IDs, unique to each HSM.
    Random,
    /// IDs derived from the node ID. They are the same in every development cluster, so recorded sessions that show
    /// them are reproducible.
    Numbered,
}

/// An error from creating an HSM or a cluster.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum InitError {
    #[error(transparent)]
    File(#[from] WriteError),
    #[error("a cluster has 1 to {MAX_NODES} HSMs, not {0}")]
    Nodes(u32),
    /// Key handles, whose high part is the node id, would not fit in 32 bits.
    #[error("{0}: too high for a node id")]
    FirstNode(u32),
    /// Two HSMs of one clone family would give the same handle to different keys.
    #[error("node {0} belongs to the original cluster; choose a first node of {1} or higher")]
    NodeTaken(u32, u32),
    #[error("{0}: not enough IPv4 addresses after this one")]
    Net(Ipv4Addr),
    #[error("cannot generate a key: {0}")]
    Key(String),
    #[error("cannot create the store: {0}")]
    Store(#[from] StoreError),
    #[error(transparent)]
    Cost(#[from] HashCostError),
    #[error("cannot create the default users: {}", .0.text())]
    Users(Refusal),
    #[error("{0}: not enough ports after this one")]
    Ports(u16),
    #[error("a backup of {0} cannot be restored to {1}")]
    OtherType(ClusterType, ClusterType),
}

/// Creates a cluster's directory: one directory for each HSM, the client configurations, and either the
/// owner's CA or a CSR for the owner to sign. Returns the path of the CSR, if there is one.
///
/// # Errors
///
/// Fails if a file cannot be written or a key cannot be generated. Nothing is then left at `dir`.
pub fn cluster(dir: &Path, new: &NewCluster, options: &Options) -> Result<Option<PathBuf>, InitError> {
    if !(1..=MAX_NODES).contains(&new.nodes) {
        return Err(InitError::Nodes(new.nodes));
    }

    let members = members(new, options)?;
    let hsms = members.iter().map(|member| identity(new.names, member.node_id));
    let hsms: Vec<Identity> = hsms.collect::<Result<_, _>>()?;
    let pki = make_pki(&hsms, new.vouching)?;

    create_directory_as(options.durability, dir, |staging, destination| {
        let family = new_family()?;
        for ((member, identity), hardware) in members.iter().zip(&hsms).zip(&pki.manufacturer.hardware) {
            let directory = staging.join(format!("hsm{}", member.node_id));
            create_subdirectory(&directory)?;
            let hsm = NewHsm {
                listen: options.listen_address(member)?,
                identity,
                hardware,
                cluster_type: options.cluster_type,
            };
            fill(&directory, &hsm, &members, new.password_hash, &pki, &family)?;
        }

        write_configs(staging, &members, destination)?;
        match &pki.owner {
            OwnerPki::Ca { ca, ca_key, .. } => {
                write(&staging.join(CA), ca.as_bytes())?;
                write_ca_key(staging, ca_key)
            }
            OwnerPki::Csr(csr) => write_for_owner(staging, &hsms, csr, &pki),
        }
    })?;

    Ok(match new.vouching {
        CaChoice::MadeHere => None,
        CaChoice::SignsCsr => Some(dir.join(file_for_owner(&hsms, CSR_SUFFIX))),
    })
}

/// Creates a standalone HSM, with its CA and the client configurations in the same directory.
///
/// # Errors
///
/// See [`cluster`].
pub fn hsm(dir: &Path, listen: SocketAddr, node_id: u32, password_hash: HashCost) -> Result<(), InitError> {
    let members = [Member { node_id, hostname: listen.ip().to_string(), port: listen.port() }];
    let identity = identity(Names::Random, node_id)?;
    let pki = make_pki(std::slice::from_ref(&identity), CaChoice::MadeHere)?;

    create_directory(dir, |staging, destination| {
        if let (Some(hardware), OwnerPki::Ca { ca_key, .. }) = (pki.manufacturer.hardware.first(), &pki.owner)
        {
            let hsm = NewHsm { listen, identity: &identity, hardware, cluster_type: None };
            fill(staging, &hsm, &members, password_hash, &pki, &new_family()?)?;
            write_ca_key(staging, ca_key)?;
        }
        Ok(write_configs(staging, &members, destination)?)
    })
}

/// The parameters of one HSM of a new cluster.
pub(super) struct NewHsm<'a> {
    pub(super) listen: SocketAddr,
    pub(super) identity: &'a Identity,
    pub(super) hardware: &'a Hardware,
    pub(super) cluster_type: Option<ClusterType>,
}

/// Returns the members of a new cluster, with node IDs from 0. They have consecutive ports if they share a host, and
/// otherwise consecutive addresses.
pub(super) fn members(new: &NewCluster, options: &Options) -> Result<Vec<Member>, InitError> {
    (0..new.nodes)
        .map(|node_id| {
            if let Some(hostname) = options.host.clone() {
                let port =
                    u16::try_from(u32::from(new.port) + node_id).map_err(|_| InitError::Ports(new.port))?;
                return Ok(Member { node_id, hostname, port });
            }
            let address = u32::from(new.net).checked_add(node_id.saturating_add(1));
            let hostname = Ipv4Addr::from(address.ok_or(InitError::Net(new.net))?).to_string();
            Ok(Member { node_id, hostname, port: new.port })
        })
        .collect()
}

/// Returns the socket address of a member whose host name is an IPv4 address.
pub(super) fn listen_address(member: &Member) -> Result<SocketAddr, InitError> {
    let address: Ipv4Addr = member.hostname.parse().map_err(|_| InitError::Net(Ipv4Addr::UNSPECIFIED))?;
    Ok(SocketAddr::new(IpAddr::V4(address), member.port))
}

/// Populates a new HSM's directory. `family` has the ID and the key that the cluster will share with its clones.
pub(super) fn fill(
    directory: &Path,
    hsm: &NewHsm<'_>,
    members: &[Member],
    password_hash: HashCost,
    pki: &ClusterPki,
    family: &Family,
) -> Result<(), InitError> {
    let settings = Settings::new(hsm.listen, members.to_vec(), password_hash);
    write_json(&directory.join(SETTINGS), &settings)?;
    write(&directory.join(KEY), pki.key.as_bytes())?;
    write_certificates(directory, &pki.manufacturer, hsm.hardware)?;
    match &pki.owner {
        OwnerPki::Ca { ca, certificate, .. } => {
            write(&directory.join(CERTIFICATE), certificate.as_bytes())?;
            write(&directory.join(CA), ca.as_bytes())?;
        }
        OwnerPki::Csr(csr) => write(&directory.join(CSR), csr.as_bytes())?,
    }
    write(&directory.join(FAMILY), &family.to_bytes())?;
    let master = random_key().map_err(|error| InitError::Key(error.to_string()))?;
    write(&directory.join(MASTER), master.as_slice())?;
    let store = directory.join(STORE);
    let vault = Vault::new(&master, family).map_err(|error| InitError::Key(error.to_string()))?;
    let mut history = first_history(hsm.identity.clone(), &vault)?;
    history.extend(hsm.cluster_type.map(Event::TypeSet));
    history.push(AuditRecord::first(Clock::default().now()).into());
    Ok(Store::create_unsynced(&store, &history)?)
}

/// Writes the manufacturer's certificates of one HSM.
pub(super) fn write_certificates(
    directory: &Path,
    manufacturer: &ManufacturerPki,
    hardware: &Hardware,
) -> Result<(), WriteError> {
    write(&directory.join(MANUFACTURER_ROOT), manufacturer.root.as_bytes())?;
    write(&directory.join(HARDWARE), hardware.certificate.as_bytes())?;
    write(&directory.join(HARDWARE_SIGNED), hardware.cluster.as_bytes())
}

/// Returns the events that create an HSM and its default users.
///
/// The password of `admin`, the precrypto officer (PRECO), is publicly known, so it is hashed at the minimum cost. The
/// appliance user (AU), `app_user`, cannot log in.
pub(super) fn first_history(identity: Identity, vault: &Vault) -> Result<Vec<Event>, InitError> {
    let password = Hasher::new(HashCost::LEAST)?
        .hash(
            &Secret::new(FIRST_PASSWORD.to_owned()),
            &vault.salt(UserType::PreCo, "admin"),
            &mut Memory::default(),
        )
        .ok_or_else(|| InitError::Key("no hash".to_owned()))?;
    let user = |user_type, name, password| {
        UserName::parse(name).map(|name| User::new(user_type, name, password)).map_err(InitError::Users)
    };
    // This is not a valid hash, so no password matches it.
    let no_password = PasswordHash("!".to_owned());
    Ok(vec![
        Event::Made(identity),
        Event::UserCreated { id: UserId(1), user: user(UserType::PreCo, "admin", password)? },
        Event::UserCreated { id: UserId(2), user: user(UserType::Au, "app_user", no_password)? },
    ])
}

pub(super) fn new_family() -> Result<Family, InitError> {
    Family::new().map_err(|error| InitError::Key(error.to_string()))
}

pub(super) fn make_pki(hsms: &[Identity], ca_choice: CaChoice) -> Result<ClusterPki, InitError> {
    ClusterPki::generate(hsms, ca_choice).map_err(|error| InitError::Key(error.to_string()))
}

/// Returns a new HSM's ID, serial number and node ID.
///
/// # Errors
///
/// Fails if the random number generator fails.
pub fn identity(names: Names, node_id: u32) -> Result<Identity, InitError> {
    let (letters, serial) = id_and_serial(names, node_id)?;
    Ok(Identity {
        hsm_id: format!("hsm-{letters}"),
        serial_number: format!("3.0A0101-ICM{serial:06}"),
        node_id,
    })
}

/// Returns eleven letters and digits for the ID, and six digits for the serial number.
fn id_and_serial(names: Names, node_id: u32) -> Result<(String, u32), InitError> {
    const LETTERS: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
    const ID_LENGTH: usize = 11;
    let mut seed = [0; 16];
    match names {
        Names::Random => rand::fill(&mut seed).map_err(|_| InitError::Key("no random numbers".to_owned()))?,
        Names::Numbered => seed[..4].copy_from_slice(&node_id.to_be_bytes()),
    }
    let hash = digest(&SHA256, &seed);
    let letter = |byte: &u8| LETTERS.get(usize::from(byte % 32)).copied().map_or('a', char::from);
    let serial = match names {
        Names::Random => {
            // The three bytes after those of the ID give two decimal digits each.
            let bytes = hash.as_ref().iter().skip(ID_LENGTH).take(3);
            bytes.fold(0, |sum, byte| sum * 100 + u32::from(byte % 100))
        }
        Names::Numbered => node_id.saturating_add(1),
    };
    Ok((hash.as_ref().iter().take(ID_LENGTH).map(letter).collect(), serial))
}

fn write_ca_key(directory: &Path, ca_key: &str) -> Result<(), InitError> {
    let directory = directory.join(CA_KEY_DIRECTORY);
    create_subdirectory(&directory)?;
    Ok(write(&directory.join("customerCA.key"), ca_key.as_bytes())?)
}

/// The suffix of the CSR's file name.
const CSR_SUFFIX: &str = "ClusterCsr.csr";

/// Writes the CSR, and the first HSM's certificates, with which the owner can verify the CSR's origin.
fn write_for_owner(staging: &Path, hsms: &[Identity], csr: &str, pki: &ClusterPki) -> Result<(), InitError> {
    let file = |name| staging.join(file_for_owner(hsms, name));
    write(&file(CSR_SUFFIX), csr.as_bytes())?;
    write(&file("ManufacturerRootCertificate.crt"), pki.manufacturer.root.as_bytes())?;
    if let Some(hardware) = pki.manufacturer.hardware.first() {
        write(&file("ManufacturerHardwareCertificate.crt"), hardware.certificate.as_bytes())?;
        write(&file("HsmCertificate.crt"), hardware.cluster.as_bytes())?;
    }
    Ok(())
}

/// Returns the name of a file for the owner. As at AWS, the name begins with the cluster's ID, which here is the first
/// HSM's ID with another prefix. If the first HSM is `hsm-abc`, the CSR is `cluster-abc_ClusterCsr.csr`.
fn file_for_owner(hsms: &[Identity], name: &str) -> String {
    let letters = hsms.first().map_or("", |hsm| hsm.hsm_id.trim_start_matches("hsm-"));
    format!("cluster-{letters}_{name}")
}
