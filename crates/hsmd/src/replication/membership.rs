//! Authentication between members of a cluster. Each side proves that it holds the cluster's private key. The called
//! member does so in the TLS handshake, as it does for any client. The caller sends a signature that is good for this
//! connection only.
//!
//! A cluster shares its key with the clones that were made from its backups, so the key does not tell them apart.
//! Therefore both sides also state their cluster, by a hash of its name, and their node id.

use std::sync::Arc;

use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;

use super::message::{PeerInfo, Proof};
use super::view::Digest;
use crate::engine::attester::Attester;
use crate::storage::directory::cluster_id;
use hsm::{Certificates, Identity};
use protocol::device::Member;
use wire::anchor::Anchor;
use wire::certificate;
use wire::verifier::member_config;

/// The label of the TLS exporter (RFC 5705), whose output only the two ends of a connection can compute.
pub(super) const EXPORTER: &[u8] = b"EXPORTER-hsmd-member";

/// An HSM's membership in its cluster.
pub(super) struct Membership {
    pub(super) node_id: u32,
    /// The other members in the order of their node ids, beginning with the one after this HSM.
    pub(super) others: Vec<Member>,
    pub(super) tls: Arc<ClientConfig>,
    /// The hash of the cluster's name.
    cluster: [u8; 32],
    /// The cluster's certificate, with the public key that all members have.
    certificate: Vec<u8>,
    /// Signs with the cluster's private key.
    attester: Attester,
}

impl Membership {
    /// Returns `None` if the HSM is alone in its cluster, or the cluster is not initialized.
    pub(super) fn new(
        identity: &Identity,
        name: &[u8],
        members: &[Member],
        certificates: &Certificates,
        attester: Attester,
    ) -> Option<Self> {
        let node_id = identity.node_id;
        let mut others: Vec<_> = members.iter().filter(|member| member.node_id != node_id).cloned().collect();
        // `false` sorts first, so the higher node IDs come first. For node 2, the order is 3, 4, 0, 1.
        others.sort_by_key(|member| (member.node_id < node_id, member.node_id));
        let owner = certificates.owner.as_ref().filter(|_| !others.is_empty())?;
        let anchor = Anchor::from_der(&owner.root.0, "".as_ref()).ok()?;
        let chain = vec![CertificateDer::from(owner.cluster.0.clone())];
        let tls = member_config(anchor, CertifiedKey::new(chain, attester.key())).ok()?;
        Some(Self {
            node_id,
            others,
            tls: Arc::new(tls),
            cluster: cluster_id(name).0,
            certificate: owner.cluster.0.clone(),
            attester,
        })
    }

    /// Returns what this HSM tells another member about itself. `root` is the root digest of this HSM's keys.
    pub(super) fn info(&self, root: Digest) -> PeerInfo {
        PeerInfo { cluster: self.cluster, node_id: self.node_id, root }
    }

    /// Returns the proof of membership for one connection; `None` if signing fails.
    pub(super) fn proof(&self, root: Digest, exporter: &[u8; 32]) -> Option<Proof> {
        let info = self.info(root);
        let signature = self.attester.sign(&info.statement(exporter))?;
        Some(Proof { info, signature })
    }

    /// Returns whether a proof shows that the caller is another member of this cluster.
    pub(super) fn accepts(&self, Proof { info, signature }: &Proof, exporter: &[u8; 32]) -> bool {
        let is_signed = |certificate: &_| {
            certificate::check_message(certificate, &info.statement(exporter), signature).is_ok()
        };
        self.is_member(info) && certificate::parse(&self.certificate).is_ok_and(|own| is_signed(&own))
    }

    /// Returns whether an HSM claims to be another member of this cluster.
    pub(super) fn is_member(&self, info: &PeerInfo) -> bool {
        info.cluster == self.cluster && self.others.iter().any(|other| other.node_id == info.node_id)
    }

    /// Returns whether a server's certificate is for the cluster's key. The TLS handshake does not show that, because
    /// the same CA may have signed the certificates of other clusters.
    pub(super) fn has_key(&self, presented: &[u8]) -> bool {
        let key = |der| Some(certificate::parse(der).ok()?.public_key().raw.to_vec());
        key(presented).is_some_and(|presented| key(&self.certificate) == Some(presented))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Membership, Proof};
    use crate::engine::attester::Attester;
    use crate::provisioning::backup::Backup;
    use crate::provisioning::clone::clone_cluster;
    use crate::provisioning::init::{self, Names, NewCluster};
    use crate::provisioning::pki::CaChoice;
    use crate::replication::view::Digest;
    use crate::storage::directory::{HsmDirectory, read_settings};
    use crate::storage::settings::HashCost;

    fn new() -> NewCluster {
        NewCluster {
            nodes: 2,
            net: "127.0.1.0".parse().unwrap(),
            port: 2225,
            names: Names::Random,
            password_hash: HashCost::LEAST,
            vouching: CaChoice::MadeHere,
        }
    }

    fn membership(directory: &Path) -> Membership {
        let members = read_settings(directory).unwrap().members;
        let HsmDirectory { hsm, key, certificates, .. } = HsmDirectory::open(directory).unwrap();
        let name = &certificates.manufacturer_root.0;
        Membership::new(hsm.identity(), name, &members, &certificates, Attester::new(&key).unwrap()).unwrap()
    }

    #[test]
    fn only_another_member_of_the_same_cluster_is_accepted_and_only_on_its_connection() {
        let home = tempfile::tempdir().unwrap();
        let path = |name: &str| home.path().join(name);
        init::cluster(&path("cluster"), &new(), &init::Options::default()).unwrap();
        init::cluster(&path("foreign"), &new(), &init::Options::default()).unwrap();
        let mut backup = Backup::of(&path("cluster/hsm0")).unwrap();
        // A clone may even have the same addresses.
        clone_cluster(&path("clone"), &new(), &mut backup, None, &init::Options::default()).unwrap();

        let own = membership(&path("cluster/hsm0"));
        let proof = |name: &str| membership(&path(name)).proof(Digest::default(), &[1; 32]).unwrap();

        let mut right = proof("cluster/hsm1");
        assert!(own.accepts(&right, &[1; 32]));
        assert!(!own.accepts(&right, &[2; 32]), "another connection");
        assert!(!own.accepts(&own.proof(Digest::default(), &[1; 32]).unwrap(), &[1; 32]), "itself");

        for other in ["foreign/hsm1", "clone/hsm1"] {
            let Proof { mut info, signature } = proof(other);
            assert!(
                !own.accepts(&Proof { info: info.clone(), signature: signature.clone() }, &[1; 32]),
                "{other}"
            );
            info.cluster = own.cluster;
            info.node_id = 1;
            assert!(!own.accepts(&Proof { info, signature }, &[1; 32]), "{other} poses as another");
        }

        right.info.node_id = 7;
        assert!(!own.accepts(&right, &[1; 32]), "no such member");

        assert!(own.has_key(&membership(&path("cluster/hsm1")).certificate));
        assert!(!own.has_key(&membership(&path("foreign/hsm1")).certificate));
    }
}
