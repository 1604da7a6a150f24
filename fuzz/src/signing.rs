//! The files for quorum approval and two-factor authentication. Each input is parsed as every kind of file.

use std::path::Path;

use cloudhsm::internal::signing::AuthData;
use cloudhsm::internal::signing::PrivateKeyPem;
use cloudhsm::internal::signing::parse_public_key;
use cloudhsm::internal::signing::{ApprovalFile, Approver, MAX_APPROVALS};
use protocol::quorum::{SIGNATURE, Token};
use protocol::user::UserType;

pub(crate) fn run(bytes: &[u8]) {
    tokens(bytes);
    let path = written(bytes);
    authdata(&path);
    private_key(&path);
    if let Ok(text) = str::from_utf8(bytes) {
        approvals(text);
        public_key(text);
    }
}

fn written(bytes: &[u8]) -> String {
    path(&super::file("signed", bytes))
}

fn path(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}

/// Checks that parsed tokens encode to the same bytes, so that a signed token has only one meaning.
fn tokens(bytes: &[u8]) {
    if let Ok(tokens) = Token::parse_file(bytes) {
        assert_eq!(tokens.iter().flat_map(Token::to_bytes).collect::<Vec<_>>(), bytes);
    }
}

/// Checks that the file round-trips, and that adding an approver keeps the others.
fn approvals(text: &str) {
    let Ok(file) = ApprovalFile::parse(text) else { return };
    assert_eq!(ApprovalFile::parse(&file.to_text()).unwrap(), file);
    let approver =
        Approver { user_type: UserType::Cu, name: "one more".to_owned(), file: "one.sig".to_owned() };
    let is_there = file.approvers.iter().any(|earlier| earlier.is_same_user(&approver));
    if file.approvers.len() < MAX_APPROVALS && !is_there {
        let more = ApprovalFile::parse(&ApprovalFile::with_approver(text, &approver).unwrap()).unwrap();
        assert_eq!(more.token_file, file.token_file);
        let (last, others) = more.approvers.split_last().unwrap();
        assert_eq!((last, others), (&approver, file.approvers.as_slice()));
    }
}

/// Checks that the file round-trips, and that accepted signatures have the right length.
fn authdata(path: &str) {
    let Ok(data) = AuthData::load(path) else { return };
    if let Ok(signed) = data.signed_so_far() {
        assert!(signed.0.iter().all(|(_, signature)| signature.len() == SIGNATURE));
    }
    if let Ok(factor) = data.new_second_factor() {
        assert_eq!(factor.signed.0.len(), data.data.len());
    }
    data.write(path).unwrap();
    let again = AuthData::load(path).unwrap();
    assert_eq!(serde_json::to_value(again).unwrap(), serde_json::to_value(data).unwrap());
}

/// Checks that an encrypted key does not open without a passphrase.
fn private_key(path: &str) {
    let Ok(key) = PrivateKeyPem::load(path) else { return };
    let opened = key.open(None);
    assert!(opened.is_err() || !key.is_encrypted());
}

/// Checks that a private key is never accepted as a public one.
fn public_key(text: &str) {
    if parse_public_key(text).is_ok() {
        assert!(!text.contains("PRIVATE KEY-----"));
    }
}
