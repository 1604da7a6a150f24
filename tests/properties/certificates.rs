//! An HSM's certificates, and the requests that it serves before it has an owner.

use std::path::Path;

use hsm::{Certificates, Env, Hsm, OwnerCertificates, SessionId, Verdict};
use protocol::certificate::{Certificate, CertificateKind, GetCertificate};
use protocol::device::{DescribeHsm, ListMembers};
use protocol::message::{OperationId, Round};
use protocol::session::{Login, Logout};
use protocol::user::{ChangePassword, CreateUser, DeleteUser, ListUsers, UserType};
use protocol::{Operation, Refusal, Reply, Request, Secret};
use rcgen::{CertificateParams, DnType, Issuer, KeyPair};
use time::OffsetDateTime;
use wire::anchor::Anchor;
use wire::certificate::TrustError;

#[test]
fn each_kind_has_its_own_certificate() {
    for (kind, expected) in CertificateKind::ALL.into_iter().zip(1..) {
        let reply = send(&GetCertificate { kind }.into_request(), owned());
        assert_eq!(reply, Ok(Reply::GetCertificate(Certificate(vec![expected]))), "{kind:?}");
    }
}

#[test]
fn without_an_owner_there_are_no_owners_certificates() {
    let without: Vec<_> = CertificateKind::ALL
        .into_iter()
        .filter(|kind| {
            send(&GetCertificate { kind: *kind }.into_request(), None) == Err(Refusal::NotInitialized)
        })
        .collect();
    assert_eq!(without, [CertificateKind::CustomerRoot, CertificateKind::ClusterByCustomer]);
}

#[test]
fn without_an_owner_only_public_requests_are_served_in_either_round() {
    for request in [DescribeHsm.into_request(), ListMembers.into_request(), ListUsers.into_request()] {
        assert!(send(&request, None).is_ok(), "{}", request.name());
    }
    for request in not_public() {
        let name = request.name();
        for round in [Round::Rehearse, Round::Perform(OperationId(1))] {
            let response = send_in(round, &request, None);
            assert_eq!(response, Err(Refusal::NotInitialized), "{name}");
        }
        assert_ne!(send(&request, owned()), Err(Refusal::NotInitialized), "{name}");
    }
}

fn not_public() -> Vec<Request> {
    let user_type = UserType::Co;
    let name = "admin".to_owned();
    let password = || Secret::new("password1".to_owned());
    vec![
        Login { user_type, name: name.clone(), password: password(), second_factor: None }.into_request(),
        Logout.into_request(),
        CreateUser { user_type, name: name.clone(), password: password(), second_factor: None }
            .into_request(),
        DeleteUser { user_type, name: name.clone() }.into_request(),
        ChangePassword { user_type, name, password: password(), second_factor: None }.into_request(),
    ]
}

fn send(request: &Request, owner: Option<OwnerCertificates>) -> Result<Reply, Refusal> {
    send_in(Round::Perform(OperationId(1)), request, owner)
}

fn send_in(round: Round, request: &Request, owner: Option<OwnerCertificates>) -> Result<Reply, Refusal> {
    let certificates = Certificates {
        manufacturer_root: certificate(1),
        hardware: certificate(2),
        cluster_by_hardware: certificate(5),
        owner,
    };
    let env = Env {
        now: 0,
        members: &[],
        max_connections: 9,
        certificates: &certificates,
        worked: None,
        terms: &Default::default(),
        stamper: &hsm::Stamper::new(1),
    };
    match Hsm::default().decide(request, round, SessionId(1), &env).verdict {
        Verdict::Reply(reply) => Ok(reply),
        Verdict::Refused(refusal) => Err(refusal),
        Verdict::Needs(_) => panic!("nobody is there whose password could be asked for"),
    }
}

fn owned() -> Option<OwnerCertificates> {
    Some(OwnerCertificates { root: certificate(3), cluster: certificate(4) })
}

fn certificate(byte: u8) -> Certificate {
    Certificate(vec![byte])
}

/// An attacker on the network can alter any byte.
#[test]
fn a_certificate_altered_anywhere_is_rejected() {
    let named = |name: &str| {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        (params, KeyPair::generate().unwrap())
    };
    let (ca, ca_key) = named("owner");
    let anchor = Anchor::from_der(ca.self_signed(&ca_key).unwrap().der(), Path::new("ca")).unwrap();
    let (hsm, key) = named("HSM:cluster");
    let created = hsm.signed_by(&key, &Issuer::from_params(&ca, &ca_key)).unwrap();
    let now = OffsetDateTime::now_utc().unix_timestamp();
    assert_eq!(anchor.check(created.der(), now), Ok(()));
    for at in 0..created.der().len() {
        for bit in [0x01, 0x20, 0x80] {
            let mut altered = created.der().to_vec();
            altered[at] ^= bit;
            assert!(anchor.check(&altered, now).is_err(), "byte {at}, bit {bit:#x}");
        }
    }
    // Encode the same length in another form.
    assert_eq!(created.der()[..2], [0x30, 0x82]);
    let longer = [&[0x30, 0x83, 0][..], &created.der()[2..]].concat();
    let appended = [created.der(), &[0][..]].concat();
    for other in [longer, appended] {
        assert_eq!(anchor.check(&other, now), Err(TrustError::Malformed));
    }
}

/// A machine without a clock starts at 1970, and may backdate a certificate from there.
#[test]
fn a_ca_from_before_1970_is_accepted() {
    let mut params = CertificateParams::default();
    params.not_before = rcgen::date_time_ymd(1960, 1, 1);
    let created = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
    assert!(Anchor::from_der(created.der(), Path::new("ca")).is_ok());
    assert!(Certificate(created.der().to_vec()).checked().is_ok());
}
