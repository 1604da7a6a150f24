//! The permissions of every operation, stated independently of the operations' own table.

use std::collections::BTreeSet;

use hsm::{SessionId, Verdict};
use protocol::amendment::{AmendKey, Amendment, InspectKey};
use protocol::attestation::Attest;
use protocol::attribute::{Attribute, ReadAttributes, SetAttribute, Value};
use protocol::certificate::{CertificateKind, GetCertificate};
use protocol::cipher::{
    Authenticate, CipherMechanism, Decrypt, DecryptMore, Encrypt, EncryptMore, MacMechanism, VerifyCode,
};
use protocol::compare::{PrintKeys, PrintUsers};
use protocol::creation::{CreateKeys, KeySource};
use protocol::device::{DescribeHsm, DescribePartition, ListMembers};
use protocol::direction::{Account, RecallPast};
use protocol::fence::FenceKey;
use protocol::import::ImportKey;
use protocol::key::{
    CreatePublicByTemplate, CreatePublicKey, DeleteKey, DescribeKey, FindHeldKeys, FindKeys,
    GenerateByTemplate, Hash, KeyClass, KeyHandle, KeySpec, KeyType, Lifetime, ListKeys, PublicKeyInfo,
    ReadPublicKey, SetKeyQuorum, ShareKey, Sharing, Sign, SignMechanism, SignScheme, Template, Verify,
};
use protocol::key_properties::ReadKeyProperties;
use protocol::key_summary::SummarizeKeys;
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};
use protocol::masked::{
    ExtractKey, ExtractKeys, ExtractUser, HandleChoice, InsertKey, InsertKeys, InsertUser, ListLeftOut,
    MaskedObject, OnConflict,
};
use protocol::mirror::{ProveDeletions, RepeatKeyDeletions, RepeatUserDeletion};
use protocol::mutual_tls::{
    DeregisterTrustAnchor, DescribeMutualTls, RegisterTrustAnchor, SetMutualTls, TrustAnchor,
};
use protocol::obstacles::ListObstacles;
use protocol::quorum::{
    ApproveToken, DeleteTokens, GetMValue, GetToken, ListTokens, RegisterQuorumKey, Service, SetMValue,
};
use protocol::random::GenerateRandom;
use protocol::search::KeyRef;
use protocol::search::SearchKeys;
use protocol::second_factor::{GetDigest, Purpose};
use protocol::session::{GetTicket, JoinLogin, Logout, Ticket};
use protocol::stored_certificate::{
    CertificateId, CopyCertificate, ListCertificates, ReadCertificate, RemoveCertificate,
    RepeatCertificateRemoval, StoreCertificate, StoredCertificate,
};
use protocol::user::{
    ChangePassword, CreateUser, DeleteUser, EndSessions, ForceDeleteUser, ListUsers, ResetCredentials,
    UserId, UserType,
};
use protocol::wrap::{
    UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapForImport, WrapHost, WrapKey, WrappedBytes,
};
use protocol::wrapping::WrapMechanism;
use protocol::{Refusal, Request, Secret, SecretBytes};

use crate::derivation;
use crate::keys;
use crate::model::{self, TestRequest, World, user};

/// The type of the logged-in user, if any.
type Caller = Option<UserType>;

const NOBODY: Caller = None;
const CO: Caller = Some(UserType::Co);
const CU: Caller = Some(UserType::Cu);
const AU: Caller = Some(UserType::Au);
const PRECO: Caller = Some(UserType::PreCo);
const ANYBODY: &[Caller] = &[NOBODY, CO, CU, AU, PRECO];
const LOGGED_IN: &[Caller] = &[CO, CU, AU, PRECO];

/// A request, and who may make it.
type Row = (Request, &'static [Caller]);

#[test]
fn permissions_are_those_of_the_guide() {
    for caller in ANYBODY {
        let rows = [
            user_rows(*caller),
            key_rows(),
            wrapping_rows(),
            cipher_rows(),
            application_rows(),
            quorum_rows(*caller),
            mutual_tls_rows(),
            mirror_rows(),
        ]
        .concat();
        let named: BTreeSet<_> = rows.iter().map(|(request, _)| request.name()).collect();
        assert_eq!(named, BTreeSet::from_iter(Request::NAMES.iter().copied()), "each operation has a row");
        for (request, allowed) in rows {
            let expected = match caller {
                caller if allowed.contains(caller) => None,
                None => Some(Refusal::NotLoggedIn),
                Some(_) => Some(Refusal::NotAuthorized),
            };
            assert_eq!(refusal(&request, *caller), expected, "{:?} by {caller:?}", TestRequest(request));
        }
    }
}

/// Returns the permission error for this caller and request, if there is one.
fn refusal(request: &Request, caller: Caller) -> Option<Refusal> {
    let mut world = World::new();
    world.apply(vec![
        user(3, UserType::Co, "caller"),
        user(4, UserType::Cu, "caller"),
        user(5, UserType::Au, "caller"),
        user(6, UserType::PreCo, "caller"),
        user(7, UserType::Cu, "victim"),
    ]);
    let session = SessionId(1);
    if let Some(user_type) = caller {
        world.execute(&model::login(user_type, "caller", true), session);
    }
    match world.execute(request, session).verdict {
        Verdict::Refused(refusal @ (Refusal::NotLoggedIn | Refusal::NotAuthorized)) => Some(refusal),
        Verdict::Refused(_) | Verdict::Reply(_) | Verdict::Needs(_) => None,
    }
}

fn mirror_rows() -> Vec<Row> {
    let account = Account::new(UserType::Cu, "victim");
    let user = RepeatUserDeletion { account, deletion: Default::default(), ended_shares: Default::default() };
    let keys = RepeatKeyDeletions { proof: MaskedObject(vec![1]), keys: Vec::new() };
    vec![
        (Request::RecallPast(RecallPast::default()), &[CO, CU, AU]),
        (Request::ProveDeletions(ProveDeletions { keys: Vec::new() }), &[CO, CU, AU]),
        (Request::RepeatKeyDeletions(keys), &[CO, CU, AU]),
        (Request::RepeatUserDeletion(user), &[CO]),
    ]
}

fn user_rows(caller: Caller) -> Vec<Row> {
    let own_type = caller.unwrap_or(UserType::Cu);
    let user_type = UserType::Cu;
    let second_factor = None;
    let password = || Secret::new("password".to_owned());
    let change = |user_type, name: &str| ChangePassword {
        user_type,
        name: name.to_owned(),
        password: password(),
        second_factor: None,
    };
    let name = "victim".to_owned();
    let new_name = "new".to_owned();
    let ticket = Ticket { session: 1, proof: SecretBytes::new(vec![1].into()) };
    let create = CreateUser { user_type, name: new_name, password: password(), second_factor };
    let digest = GetDigest { purpose: Purpose::Login, user_type: own_type, name: "caller".to_owned() };
    // No user has this ID.
    let extract = ExtractUser { id: UserId(99) };
    let insert = InsertUser { object: MaskedObject(vec![1]), existing: OnConflict::Compare, planned: None };
    vec![
        (Request::DescribeHsm(DescribeHsm), ANYBODY),
        (Request::DescribePartition(DescribePartition), ANYBODY),
        (Request::ListMembers(ListMembers), ANYBODY),
        (Request::ListUsers(ListUsers), ANYBODY),
        (Request::ListLives(protocol::direction::ListLives), ANYBODY),
        (Request::GetCertificate(GetCertificate { kind: CertificateKind::CustomerRoot }), ANYBODY),
        (Request::GetDigest(digest), ANYBODY),
        (model::login(own_type, "caller", true), ANYBODY),
        (model::resume(own_type, "caller", 0), ANYBODY),
        (Request::Logout(Logout), LOGGED_IN),
        (Request::GetTicket(GetTicket), LOGGED_IN),
        (Request::JoinLogin(JoinLogin { user_type: own_type, name: "caller".to_owned(), ticket }), ANYBODY),
        (Request::CreateUser(create), &[CO]),
        (Request::EndSessions(EndSessions { user_type, name: name.clone() }), &[CO]),
        (Request::ListObstacles(ListObstacles { user_type, name: name.clone() }), &[CO]),
        (Request::ForceDeleteUser(ForceDeleteUser(DeleteUser { user_type, name: name.clone() })), &[CO]),
        (Request::DeleteUser(DeleteUser { user_type, name }), &[CO]),
        (Request::ChangePassword(change(user_type, "victim")), &[CO]),
        (Request::ChangePassword(change(own_type, "caller")), LOGGED_IN),
        (Request::ResetCredentials(ResetCredentials(change(user_type, "victim"))), &[CO]),
        (Request::ResetCredentials(ResetCredentials(change(own_type, "caller"))), LOGGED_IN),
        (Request::ExtractUser(extract), &[CO]),
        (Request::InsertUser(insert), &[CO]),
    ]
}

/// The key does not exist, but an unauthorized caller must not learn that.
fn key_rows() -> Vec<Row> {
    let handle = KeyHandle(6);
    let set = |attribute| Request::SetAttribute(SetAttribute { handle, attribute, value: Value::Byte(1) });
    let users = vec![UserId(7)];
    let sharing = Sharing::Share;
    let mechanism = SignMechanism { scheme: SignScheme::RsaPkcs, hash: Hash::Sha256 };
    let object = MaskedObject(vec![1]);
    let place = HandleChoice::SameHandle;
    let existing = OnConflict::Compare;
    let templates = vec![keys::key_template("", "")];
    vec![
        (Request::GenerateKey(keys::template(KeySpec::Aes { bytes: 16 }, Lifetime::Token)), &[CU]),
        (Request::DeleteKey(DeleteKey { handle }), &[CU]),
        (
            Request::GenerateByTemplate(GenerateByTemplate { spec: KeySpec::Aes { bytes: 16 }, templates }),
            &[CU],
        ),
        (Request::FindKeys(FindKeys::default()), &[CU]),
        (Request::FindHeldKeys(FindHeldKeys::default()), &[CU]),
        (Request::DescribeKey(DescribeKey { handle }), &[CU]),
        (Request::ReadAttributes(ReadAttributes { handle }), &[CU]),
        (Request::FenceKey(FenceKey { key: KeyRef { handle, identity: [0; 16] } }), &[CO, CU, AU]),
        (Request::InspectKey(InspectKey { handle }), &[CO, CU, AU]),
        (Request::ReadKeyProperties(ReadKeyProperties { handle }), &[CO, CU, AU]),
        (Request::AmendKey(AmendKey { handle, amendment: Amendment::Unmodifiable }), &[CU]),
        (set(Attribute::Encrypt), &[CU]),
        (set(Attribute::Trusted), &[CO]),
        (Request::ShareKey(ShareKey::new(handle, users, sharing)), &[CU]),
        (Request::SetKeyQuorum(SetKeyQuorum { handle, m: 2 }), &[CU]),
        (Request::Sign(Sign { handle, mechanism, hash: vec![0; 32] }), &[CU]),
        (Request::ListKeys(ListKeys { user: None, hash: true }), &[CO, AU]),
        (Request::ExtractKey(ExtractKey { handle }), &[CO, CU, AU]),
        (Request::ListLeftOut(ListLeftOut { object: object.clone() }), &[CO, CU, AU]),
        (Request::InsertKey(InsertKey { object, place, existing }), &[CO, CU, AU]),
        (Request::ExtractKeys(ExtractKeys { handles: vec![handle] }), &[CO, CU, AU]),
        (Request::InsertKeys(InsertKeys { copies: Vec::new() }), &[CO, CU, AU]),
        (Request::PrintUsers(PrintUsers), &[CO, CU, AU]),
        (Request::FindLabelled(protocol::key_summary::FindLabelled { label: "x".to_owned() }), &[CO, CU, AU]),
        (Request::SummarizeKeys(SummarizeKeys { after: None }), &[CO, CU, AU]),
        (Request::PrintKeys(PrintKeys { after: None }), &[CO, CU, AU]),
    ]
}

fn wrapping_rows() -> Vec<Row> {
    let handle = KeyHandle(6);
    let wrapping = KeyHandle(7);
    let mechanism = WrapMechanism::AesWrap;
    let wrapped = WrappedBytes { bytes: vec![1], iv: Vec::new() };
    let class = KeyClass::Secret;
    let key_type = KeyType::Aes;
    let template = Template::default();
    let unwrap = UnwrapKey {
        wrapping,
        mechanism: mechanism.clone(),
        wrapped: wrapped.clone(),
        class,
        key_type,
        flags: None,
        template,
    };
    let by_template = UnwrapByTemplate {
        wrapping,
        mechanism: mechanism.clone(),
        wrapped: wrapped.clone(),
        class,
        key_type,
        template: keys::key_template("", ""),
    };
    let data = SecretBytes::new(vec![1].into());
    let decrypt = UnwrapHost { wrapping, mechanism: mechanism.clone(), wrapped, recipient: vec![4] };
    let label = String::new();
    let id = String::new();
    let lifetime = Lifetime::Token;
    let public = CreatePublicKey { key: PublicKeyInfo(vec![1]), label, id, lifetime };
    let key = PublicKeyInfo(vec![1]);
    let template = keys::key_template("", "");
    let public_by_template = CreatePublicByTemplate { key, template };
    let signed = SignMechanism { scheme: SignScheme::RsaPkcs, hash: Hash::Sha256 };
    let verify = Verify { handle, mechanism: signed, hash: vec![0; 32], signature: vec![1] };
    let wrap_host = WrapHost { wrapping, mechanism: mechanism.clone(), data };
    vec![
        (Request::WrapForImport(WrapForImport(wrap_host.clone())), &[CU]),
        (Request::WrapHost(wrap_host), &[CU]),
        (Request::WrapKey(WrapKey { handle, wrapping, mechanism }), &[CU]),
        (Request::UnwrapKey(unwrap), &[CU]),
        (Request::UnwrapByTemplate(by_template), &[CU]),
        (Request::DeriveKey(derivation::derive(handle, &[])), &[CU]),
        (Request::SetKeyTemplates(SetKeyTemplates { handle, templates: KeyTemplates::default() }), &[CU]),
        (Request::ReadKeyTemplates(ReadKeyTemplates { handle }), &[CU]),
        (Request::UnwrapHost(decrypt), &[CU]),
        (Request::SearchKeys(SearchKeys::Held(FindKeys::default())), &[CU]),
        (Request::SearchKeys(SearchKeys::All), &[CO, AU]),
        (create_keys(), &[CU]),
        (Request::CreatePublicKey(public), &[CU]),
        (Request::CreatePublicByTemplate(public_by_template), &[CU]),
        (Request::ReadPublicKey(ReadPublicKey { handle }), &[CU]),
        (Request::Verify(verify), &[CU]),
        (Request::Attest(Attest { handles: vec![handle], nonce: [0; 32] }), &[CU]),
    ]
}

fn cipher_rows() -> Vec<Row> {
    let key = KeyHandle(6);
    let mechanism = CipherMechanism::AesEcb;
    let data = || SecretBytes::new(vec![1].into());
    let encrypted = WrappedBytes { bytes: vec![1], iv: Vec::new() };
    let recipient = vec![4];
    let code = MacMechanism::AesCmac;
    let encrypt = Encrypt { key, mechanism: mechanism.clone(), data: data() };
    let decrypt = Decrypt { key, mechanism, encrypted, recipient };
    let template = keys::key_template("", "");
    let import = ImportKey {
        class: KeyClass::Secret,
        key_type: KeyType::Aes,
        value: data(),
        template,
        properties: Vec::new(),
    };
    vec![
        (Request::ImportKey(import), &[CU]),
        (Request::EncryptMore(EncryptMore(encrypt.clone())), &[CU]),
        (Request::DecryptMore(DecryptMore(decrypt.clone())), &[CU]),
        (Request::Encrypt(encrypt), &[CU]),
        (Request::Decrypt(decrypt), &[CU]),
        (Request::Authenticate(Authenticate { key, mechanism: code, data: data() }), &[CU]),
        (Request::VerifyCode(VerifyCode { key, mechanism: code, data: data(), code: vec![1] }), &[CU]),
    ]
}

fn application_rows() -> Vec<Row> {
    let id = CertificateId([7; 16]);
    let certificate = StoredCertificate { value: vec![1], ..StoredCertificate::default() };
    let certificate = Box::new(certificate);
    let copy = certificate.clone();
    vec![
        (Request::StoreCertificate(StoreCertificate { id, certificate }), &[CU]),
        (Request::RemoveCertificate(RemoveCertificate { id }), &[CU]),
        (Request::CopyCertificate(CopyCertificate { id, changes: 1, certificate: copy }), &[CO]),
        (Request::RepeatCertificateRemoval(RepeatCertificateRemoval { id }), &[CO]),
        (Request::ListCertificates(ListCertificates), ANYBODY),
        (Request::ReadCertificate(ReadCertificate { id }), ANYBODY),
        (Request::GenerateRandom(GenerateRandom { bytes: 1 }), ANYBODY),
    ]
}

fn quorum_rows(caller: Caller) -> Vec<Row> {
    let name = "caller".to_owned();
    let user_type = caller.unwrap_or(UserType::Co);
    let service = Service::UserManagement;
    let key = KeyHandle(0);
    let register = |user_type, name: &str| {
        let name = name.to_owned();
        let token = vec![1];
        let signature = vec![1];
        let public_key = vec![1];
        Request::RegisterQuorumKey(RegisterQuorumKey { user_type, name, token, signature, public_key })
    };
    let get_token = GetToken { service, name: name.clone(), key };
    let approve = ApproveToken { tokens: vec![1], user_type, name, signature: vec![1] };
    vec![
        (register(UserType::Cu, "victim"), &[]),
        (register(user_type, "caller"), &[CO, CU]),
        (Request::SetMValue(SetMValue { service, m: 2 }), &[CO]),
        (Request::GetMValue(GetMValue { service }), LOGGED_IN),
        (Request::GetToken(get_token), &[CO]),
        (Request::ApproveToken(approve), LOGGED_IN),
        (Request::ListTokens(ListTokens), LOGGED_IN),
        (Request::DeleteTokens(DeleteTokens::All), LOGGED_IN),
    ]
}

fn mutual_tls_rows() -> Vec<Row> {
    vec![
        (Request::DescribeMutualTls(DescribeMutualTls), ANYBODY),
        (
            Request::RegisterTrustAnchor(RegisterTrustAnchor {
                anchor: TrustAnchor { reference: 1, chain: Vec::new() },
            }),
            &[CO],
        ),
        (Request::DeregisterTrustAnchor(DeregisterTrustAnchor { reference: 1 }), &[CO]),
        // Only the CO named admin may do this.
        (Request::SetMutualTls(SetMutualTls { is_enforced: true }), &[]),
    ]
}

fn create_keys() -> Request {
    let source = KeySource::Generate(GenerateByTemplate { spec: KeySpec::TripleDes, templates: Vec::new() });
    Request::CreateKeys(CreateKeys { source, properties: Vec::new() })
}
