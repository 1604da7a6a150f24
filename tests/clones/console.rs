//! A client of the HSMs of one clone family, with the steps that an operator takes.

use client::cluster::{Cluster, PreparedRequest, ServerError};
use client::interrupt::Interrupt;
use protocol::attribute::{Attributes, ReadAttributes};
use protocol::key::{
    DescribeKey, FindKeys, GenerateKey, KeyDescription, KeyHandle, KeySpec, ListKeys, ShareKey, Sharing,
    Template,
};
use protocol::masked::{
    ExtractKey, ExtractUser, HandleChoice, InsertKey, InsertOutcome, InsertUser, MaskedObject, OnConflict,
};
use protocol::session::{Login, Logout};
use protocol::user::{ChangePassword, CreateUser, ListUsers, UserId, UserRow, UserType};
use protocol::{Operation, Secret};
use testutils::random::SeededRandom;
use testutils::servers::Servers;

pub(crate) const AES: KeySpec = KeySpec::Aes { bytes: 32 };
const PASSWORD: &str = "password1";

pub(crate) struct Console(Cluster);

pub(crate) fn secret(text: &str) -> Secret {
    Secret::new(text.to_owned())
}

impl Console {
    /// Connects to every HSM, without logging in.
    pub(crate) async fn connect(cluster: &Servers) -> Self {
        Self::open(cluster.console(&Interrupt::default())).await
    }

    pub(crate) async fn open(mut cluster: Cluster) -> Self {
        let server_numbers = cluster.server_numbers();
        cluster.open(&server_numbers, |_| (), |_, _| ()).await;
        Self(cluster)
    }

    /// Connects to every HSM, activates it, and stays logged in as its CO.
    pub(crate) async fn activated(cluster: &Servers) -> Self {
        let mut console = Self::connect(cluster).await;
        console.activate().await;
        console
    }

    /// Turns the PRECO of each HSM into a CO.
    pub(crate) async fn activate(&mut self) {
        let name = || "admin".to_owned();
        for server in self.server_numbers() {
            let user_type = UserType::PreCo;
            let password = secret("password");
            let login = Login { user_type, name: name(), password, second_factor: None };
            self.send(server, login).await.unwrap();
            let password = secret(PASSWORD);
            let change = ChangePassword { user_type, name: name(), password, second_factor: None };
            self.send(server, change).await.unwrap();
        }
    }

    pub(crate) async fn send<O: Operation>(
        &mut self,
        server: usize,
        operation: O,
    ) -> Result<O::Reply, ServerError> {
        let request = PreparedRequest::new(operation).unwrap();
        let mut results = self.0.execute(&[server], &request).await;
        results.pop().unwrap()
    }

    pub(crate) async fn as_officer(&mut self) {
        for server in self.server_numbers() {
            self.log_in(server, UserType::Co, "admin").await;
        }
    }

    pub(crate) async fn as_cu(&mut self, name: &str) {
        for server in self.server_numbers() {
            self.log_in(server, UserType::Cu, name).await;
        }
    }

    pub(crate) async fn as_cu_on(&mut self, server: usize, name: &str) {
        self.log_in(server, UserType::Cu, name).await;
    }

    pub(crate) async fn log_out(&mut self) {
        for server in self.server_numbers() {
            self.send(server, Logout).await.unwrap();
        }
    }

    pub(crate) async fn create_user(&mut self, name: &str) {
        for server in self.server_numbers() {
            self.create_user_on(server, name).await;
        }
    }

    pub(crate) async fn create_user_on(&mut self, server: usize, name: &str) {
        self.try_create_user(server, name).await.unwrap();
    }

    pub(crate) async fn try_create_user(&mut self, server: usize, name: &str) -> Result<UserId, ServerError> {
        let user_type = UserType::Cu;
        let password = secret(PASSWORD);
        self.send(server, CreateUser { user_type, name: name.to_owned(), password, second_factor: None })
            .await
    }

    /// Generates a token key or pair for the user who is logged in.
    pub(crate) async fn generate(&mut self, server: usize, spec: KeySpec) -> Vec<KeyHandle> {
        let generate =
            GenerateKey { spec, template: Template { label: "key".to_owned(), ..Template::default() } };
        self.send(server, generate).await.unwrap()
    }

    pub(crate) async fn make_key_if_user(&mut self, server: usize, name: &str) {
        if self.names(server).await.contains(&name.to_owned()) {
            self.as_cu_on(server, name).await;
            self.generate(server, AES).await;
        }
    }

    /// Shares a random CU's key with another CU, if there are any.
    pub(crate) async fn share_some_key(&mut self, server: usize, random: &mut SeededRandom) {
        let users: Vec<UserRow> =
            self.users(server).await.into_iter().filter(|user| user.user_type == UserType::Cu).collect();
        if users.len() < 2 {
            return;
        }
        let owner = &users[random.below(users.len())];
        let other = &users[random.below(users.len())];
        self.as_cu_on(server, &owner.name).await;
        let keys = self.send(server, FindKeys::default()).await.unwrap();
        let Some(handle) = keys.first().copied() else { return };
        let share = ShareKey::new(handle, vec![other.id], Sharing::Share);
        // This is refused if the key is only shared with the user, or both users are the same.
        drop(self.send(server, share).await);
    }

    pub(crate) async fn sync_key(
        &mut self,
        handle: KeyHandle,
        from: usize,
        to: usize,
        existing: OnConflict,
    ) -> Result<InsertOutcome<KeyHandle>, ServerError> {
        let object = self.send(from, ExtractKey { handle }).await?;
        self.send(to, InsertKey { object, place: HandleChoice::SameHandle, existing }).await
    }

    pub(crate) async fn sync_user(&mut self, name: &str, from: usize, to: usize) -> Result<(), ServerError> {
        let object = self.extract_user(name, from).await;
        self.insert_user(&object, to, OnConflict::Replace).await.map(drop)
    }

    pub(crate) async fn extract_user(&mut self, name: &str, from: usize) -> MaskedObject {
        let id = self.id(from, name).await;
        self.send(from, ExtractUser { id }).await.unwrap()
    }

    pub(crate) async fn insert_user(
        &mut self,
        object: &MaskedObject,
        to: usize,
        existing: OnConflict,
    ) -> Result<InsertOutcome<UserId>, ServerError> {
        self.send(to, InsertUser { object: object.clone(), existing, planned: None }).await
    }

    /// Copies users, then keys, from each server to every other one: the order that the refusals suggest.
    pub(crate) async fn synchronize(&mut self) {
        for (from, to) in self.directions() {
            for name in self.names(from).await {
                if from < to || !self.names(to).await.contains(&name) {
                    self.sync_user(&name, from, to).await.unwrap();
                }
            }
        }
        for (from, to) in self.directions() {
            let keys = self.send(from, ListKeys { user: None, hash: false }).await.unwrap().keys;
            for (handle, _) in keys {
                self.sync_key(handle, from, to, OnConflict::Compare).await.unwrap();
            }
        }
    }

    pub(crate) async fn describe(
        &mut self,
        server: usize,
        handle: KeyHandle,
    ) -> (KeyDescription, Attributes) {
        let attributes = self.send(server, ReadAttributes { handle }).await.unwrap();
        (self.send(server, DescribeKey { handle }).await.unwrap(), attributes)
    }

    pub(crate) async fn hash(&mut self, server: usize) -> Option<[u8; 32]> {
        self.send(server, ListKeys { user: None, hash: true }).await.unwrap().hash
    }

    pub(crate) async fn users(&mut self, server: usize) -> Vec<UserRow> {
        self.send(server, ListUsers).await.unwrap()
    }

    /// Returns the CUs' names, sorted.
    pub(crate) async fn names(&mut self, server: usize) -> Vec<String> {
        let users = self.users(server).await;
        let cus = users.into_iter().filter(|user| user.user_type == UserType::Cu);
        let mut names: Vec<String> = cus.map(|user| user.name).collect();
        names.sort();
        names
    }

    pub(crate) async fn id(&mut self, server: usize, name: &str) -> UserId {
        self.users(server).await.iter().find(|user| user.name == name).unwrap().id
    }

    pub(crate) fn size(&self) -> usize {
        self.server_numbers().len()
    }

    fn server_numbers(&self) -> Vec<usize> {
        self.0.server_numbers()
    }

    fn directions(&self) -> Vec<(usize, usize)> {
        let all = self.server_numbers();
        let directions = all.iter().flat_map(|from| all.iter().map(move |to| (*from, *to)));
        directions.filter(|(from, to)| from != to).collect()
    }

    async fn log_in(&mut self, server: usize, user_type: UserType, name: &str) {
        let login =
            Login { user_type, name: name.to_owned(), password: secret(PASSWORD), second_factor: None };
        self.send(server, login).await.unwrap();
    }
}
