//! A fixture with an account in this process, and the steps that a cluster's owner takes.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use client::cluster::{Cluster, Dial, PreparedRequest, ServerError};
use client::interrupt::Interrupt;
use files::config::ServerConfig;
use hsmd::engine::clock::Clock;
use hsmd::storage::settings::HashCost;
use protocol::session::Login;
use protocol::user::{ChangePassword, UserType};
use protocol::{Operation as HsmOperation, Secret};
use serde_json::{Value, json};
use service::account::operation::{Encode, Operation};
use service::account::{Account, Options, Ports};
use service::error::ApiError;
use service::model::decode::DecodeError;
use service::model::names::{AvailabilityZone, Region, SubnetId};
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::slot::unused_port;
use testutils::test_keys::rsa_key;
use wire::Limits;

pub(crate) const EAST: &str = "us-east-1";

/// Encodes outputs as AWS JSON.
struct Json;

impl Encode for Json {
    fn encode<T: serde::Serialize>(&self, output: &T) -> Option<bytes::Bytes> {
        serde_json::to_vec(output).ok().map(Into::into)
    }
}

pub(crate) struct Fixture {
    pub(crate) dir: TempDir,
    pub(crate) account: Option<Account>,
    pub(crate) clock: Clock,
    pub(crate) pace: Duration,
    pub(crate) port: u16,
    pub(crate) ports: Option<Ports>,
    /// The zones of the subnets that have a configured one.
    pub(crate) subnets: BTreeMap<&'static str, &'static str>,
}

impl Fixture {
    pub(crate) async fn open() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut fixture = Self {
            dir,
            account: None,
            clock: Clock::default(),
            pace: Duration::ZERO,
            port: unused_port(),
            ports: None,
            subnets: BTreeMap::new(),
        };
        fixture.reopen().await;
        fixture
    }

    /// Closes and reopens the account, as a restart would.
    pub(crate) async fn reopen(&mut self) {
        if let Some(account) = self.account.take() {
            account.close().await;
        }
        let pace = self.pace;
        let port = self.port;
        let ports = self.ports;
        let clock = self.clock.clone();
        let parse_entry = |(subnet, zone): (&&str, &&str)| {
            (SubnetId::parse(subnet).unwrap(), AvailabilityZone::parse(zone).unwrap())
        };
        let subnets = self.subnets.iter().map(parse_entry).collect();
        let options = Options { pace, port, ports, subnets, password_hash: HashCost::LEAST, clock };
        self.account = Some(Account::open(&self.dir.path().join("account"), options).await.unwrap());
    }

    pub(crate) async fn call(&self, operation: Operation, input: Value) -> Value {
        self.try_call(EAST, operation, input).await.unwrap()
    }

    pub(crate) async fn refusal(&self, operation: Operation, input: Value) -> (&'static str, String) {
        let failure = self.try_call(EAST, operation, input).await.unwrap_err();
        (failure.kind(), failure.to_string())
    }

    pub(crate) async fn try_call(
        &self,
        region: &str,
        operation: Operation,
        input: Value,
    ) -> Result<Value, ApiError> {
        let account = self.account.as_ref().unwrap();
        let region = Region::parse(region).unwrap();
        let output = account.call(operation, &region, &input, &Json).await.map_err(invalid)?;
        Ok(serde_json::from_slice(&output).unwrap())
    }

    pub(crate) async fn new_cluster(&self) -> String {
        let input = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43", "subnet-1e358c44"]});
        let created = self.call(Operation::CreateCluster, input).await;
        created["Cluster"]["ClusterId"].as_str().unwrap().to_owned()
    }

    pub(crate) async fn new_hsm(&self, cluster: &str, zone: &str) -> Value {
        let input = json!({"ClusterId": cluster, "AvailabilityZone": zone});
        self.call(Operation::CreateHsm, input).await["Hsm"].clone()
    }

    pub(crate) async fn cluster(&self, id: &str) -> Value {
        self.cluster_in(EAST, id).await
    }

    pub(crate) async fn cluster_in(&self, region: &str, id: &str) -> Value {
        let filters = json!({"Filters": {"clusterIds": [id]}});
        let found = self.try_call(region, Operation::DescribeClusters, filters).await.unwrap();
        found["Clusters"][0].clone()
    }

    pub(crate) fn sign(&self, csr: &str) -> (String, String) {
        let path = self.dir.path();
        std::fs::write(path.join("cluster.csr"), csr).unwrap();
        if !path.join("customerCA.crt").exists() {
            std::fs::write(path.join("customerCA.key"), rsa_key("owner")).unwrap();
            openssl(
                path,
                "req -new -x509 -days 3652 -key customerCA.key -subj /CN=owner -out customerCA.crt",
            );
        }
        openssl(
            path,
            "x509 -req -days 3652 -in cluster.csr -CA customerCA.crt -CAkey customerCA.key -CAcreateserial \
             -out cluster.crt",
        );
        let read = |name| std::fs::read_to_string(path.join(name)).unwrap();
        (read("cluster.crt"), read("customerCA.crt"))
    }

    pub(crate) async fn initialize(&self, id: &str) -> Value {
        let cluster = self.cluster(id).await;
        let (signed, anchor) = self.sign(cluster["Certificates"]["ClusterCsr"].as_str().unwrap());
        let input = json!({"ClusterId": id, "SignedCert": signed, "TrustAnchor": anchor});
        self.call(Operation::InitializeCluster, input).await
    }

    /// Creates an activated cluster with one HSM.
    pub(crate) async fn active_cluster(&self) -> String {
        let id = self.new_cluster().await;
        let hsm = self.new_hsm(&id, "us-east-1a").await;
        self.initialize(&id).await;
        self.activate(hsm["EniIp"].as_str().unwrap()).await;
        id
    }

    /// Changes PRECO's password.
    pub(crate) async fn activate(&self, address: &str) {
        let mut console = self.console(address).await;
        let user_type = UserType::PreCo;
        let name = || "admin".to_owned();
        send(&mut console, login(user_type, "admin", "password")).await.unwrap();
        let password = Secret::new(PASSWORD.to_owned());
        send(&mut console, ChangePassword { user_type, name: name(), password, second_factor: None })
            .await
            .unwrap();
    }

    /// Connects to one HSM, and verifies its certificate.
    pub(crate) async fn console(&self, address: &str) -> Cluster {
        self.console_at(address, self.port).await
    }

    pub(crate) async fn console_at(&self, address: &str, port: u16) -> Cluster {
        let server = ServerConfig::new(address, port, &self.dir.path().join("customerCA.crt"));
        let dials = vec![Dial::new(&server).unwrap()];
        let mut console = Cluster::new(dials, Limits::default(), Interrupt::default());
        let everywhere = console.server_numbers();
        console.open(&everywhere, |_| (), |_, _| ()).await;
        console
    }
}

pub(crate) const PASSWORD: &str = "password1";

pub(crate) fn login(user_type: UserType, name: &str, password: &str) -> Login {
    let password = Secret::new(password.to_owned());
    Login { user_type, name: name.to_owned(), password, second_factor: None }
}

pub(crate) async fn send<O: HsmOperation>(
    console: &mut Cluster,
    operation: O,
) -> Result<O::Reply, ServerError> {
    let request = PreparedRequest::new(operation).unwrap();
    console.execute(&[0], &request).await.pop().unwrap()
}

pub(crate) fn openssl(dir: &Path, words: &str) -> Vec<u8> {
    let output = clean_command("openssl").args(words.split_whitespace()).current_dir(dir).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

fn invalid(error: DecodeError) -> ApiError {
    match error {
        DecodeError::Value(failure) => failure,
        DecodeError::Type { .. } => panic!("{error}"),
    }
}
