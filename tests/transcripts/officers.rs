//! The officers of a test transcript, who have keys and sign files outside the console.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex};

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::rsa::{KeyPair, KeySize};
use client::cluster::Cluster;
use cloudhsm::signing::approval::Approver;
use cloudhsm::signing::private_key::{PrivateKey, PrivateKeyPem};
use cloudhsm::signing::public_key;
use cloudhsm::signing::sign::SigningJob;
use pem::Pem;
use protocol::Secret;
use protocol::second_factor::{Digest, GetDigest, NewSecondFactor, Purpose, SignedDigests};
use protocol::session::Login;
use protocol::user::{ChangePassword, UserType};

use crate::keys::send;

/// Creates `officer1.key`, `officer1.pub`, and a registration token with its signature.
pub(crate) fn equip(directory: &Path, name: &str) {
    let path = |end: &str| directory.join(format!("{name}.{end}"));
    fs::write(path("key"), pem_of(name)).unwrap();
    fs::write(path("pub"), key(directory, name).public_pem().unwrap()).unwrap();
    fs::write(path("reg"), format!("{name} was here")).unwrap();
    sign(directory, name, path("reg").to_str().unwrap(), None);
}

/// Returns the fixed key for a name, because generating one is slow.
fn pem_of(name: &str) -> String {
    static PEMS: LazyLock<Mutex<HashMap<String, String>>> = LazyLock::new(Mutex::default);
    let mut pems = PEMS.lock().unwrap();
    let made = || {
        let pair = KeyPair::generate(KeySize::Rsa2048).unwrap();
        let pkcs8 = AsDer::<Pkcs8V1Der<'_>>::as_der(&pair).unwrap();
        pem::encode(&Pem::new("PRIVATE KEY", pkcs8.as_ref()))
    };
    pems.entry(name.to_owned()).or_insert_with(made).clone()
}

/// Signs as `cloudhsm_mgmt_util sign` does, and enters an approval.
pub(crate) fn sign(directory: &Path, name: &str, file: &str, approval: Option<(UserType, &str)>) {
    let order = |(user_type, path): (_, &str)| {
        let approver = Approver { user_type, name: name.to_owned(), file: String::new() };
        (path.to_owned(), approver)
    };
    let order = SigningJob { file: file.to_owned(), out: None, approval: approval.map(order) };
    order.sign(&order.read().unwrap(), &key(directory, name)).unwrap();
}

/// Sets a CO's password again, with a second factor, on a connection of its own.
pub(crate) async fn give_second_factor(cluster: &mut Cluster, directory: &Path, name: &str, password: &str) {
    let scope = cluster.server_numbers();
    cluster.open(&scope, |_| (), |_, _| ()).await;
    let user_type = UserType::Co;
    let who = || name.to_owned();
    let password = || Secret::new(password.to_owned());
    let login = Login { user_type, name: who(), password: password(), second_factor: None };
    send(cluster, &scope, login).await;
    let get = GetDigest { purpose: Purpose::ChangePassword, user_type, name: who() };
    let key = key(directory, name);
    let sign = |digest: Digest| (digest, key.sign_digest(digest).unwrap());
    let signed = SignedDigests(send(cluster, &scope, get).await.into_iter().map(sign).collect());
    let public_key = public_key::parse(key.public_pem().unwrap()).unwrap();
    let second_factor = Some(NewSecondFactor { public_key, signed });
    send(cluster, &scope, ChangePassword { user_type, name: who(), password: password(), second_factor })
        .await;
}

fn key(directory: &Path, name: &str) -> PrivateKey {
    let path: PathBuf = directory.join(format!("{name}.key"));
    PrivateKeyPem::load(path.to_str().unwrap()).unwrap().open(None).unwrap()
}
