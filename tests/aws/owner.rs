//! The owner of clusters: a CA that signs their CSRs.

use std::fs;
use std::path::{Path, PathBuf};

use testutils::environment::clean_command;
use testutils::test_keys::rsa_key;

use crate::client::{clusters, send, snapshot};
use crate::console::activate;
use crate::model::{Call, Id};

/// A CA whose files are in a directory.
pub(crate) struct Owner(PathBuf);

impl Owner {
    pub(crate) fn new(dir: &Path) -> Self {
        let owner = Self(dir.to_owned());
        fs::write(dir.join("ca.key"), rsa_key("owner")).unwrap();
        owner.openssl("req -new -x509 -key ca.key -days 3652 -subj /CN=owner -out ca.crt");
        owner
    }

    /// Returns the path of the CA's certificate.
    pub(crate) fn anchor(&self) -> PathBuf {
        self.0.join("ca.crt")
    }

    pub(crate) fn anchor_text(&self) -> String {
        fs::read_to_string(self.anchor()).unwrap()
    }

    /// Signs a cluster's CSR, and returns the certificate.
    pub(crate) fn certify(&self, address: &str, region: usize, cluster: &Id) -> String {
        let description =
            clusters(address, region).into_iter().find(|description| description["ClusterId"] == **cluster);
        let csr = description.unwrap()["Certificates"]["ClusterCsr"].as_str().unwrap().to_owned();
        fs::write(self.0.join("c.csr"), csr).unwrap();
        self.openssl("x509 -req -days 3652 -in c.csr -CA ca.crt -CAkey ca.key -CAcreateserial -out c.crt");
        fs::read_to_string(self.0.join("c.crt")).unwrap()
    }

    /// Creates and activates a cluster, deletes its HSM, and returns the resulting backup.
    pub(crate) fn activated_backup(&self, address: &str, port: u16) -> Id {
        let done =
            |call: Call| assert_eq!(send(address, 0, &call, &self.anchor_text()), Some(Ok(())), "{call:?}");
        done(Call::CreateCluster { region: 0, source: None });
        let cluster = snapshot(address).unwrap().clusters.into_keys().next().unwrap();
        done(Call::CreateHsm { cluster: cluster.clone(), zone: 'a' });
        let (hsm, (_, at)) = snapshot(address).unwrap().clusters[&cluster].hsms.clone().pop_first().unwrap();
        let certificate = self.certify(address, 0, &cluster);
        done(Call::InitializeCluster { cluster: cluster.clone(), hsm: hsm.clone(), certificate });
        activate(&at, port, &self.anchor()).unwrap();
        done(Call::DeleteHsm { cluster, hsm });
        snapshot(address).unwrap().backups.into_keys().next().unwrap()
    }

    fn openssl(&self, words: &str) {
        let output = clean_command("openssl").args(words.split(' ')).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}
