//! Initializing a cluster with its owner's CA, using `hsmd`, the console, and openssl as in AWS's guide.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod anchors;
mod fixture;

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use fixture::Fixture;
use protocol::message::{Call, OperationId, Response, Round};
use protocol::session::Login;
use protocol::user::{ListUsers, UserType};
use protocol::{Operation, Refusal, Request, Secret};
use testutils::openssl::expired_dates;
use testutils::test_keys::{pem_key, rsa_key};
use wire::link::{Address, Link};
use wire::verifier::{Trust, client_config};
use wire::{Limits, frame};

const CONFIG: &str = "D/cloudhsm_mgmt_util.cfg";

#[test]
fn the_owner_signs_the_csr_as_in_the_guide() {
    let fixture = Fixture::with_csr(2);
    let csr = fixture.owner_file("ClusterCsr.csr");
    let request = fixture.openssl(&format!("req -in {csr} -verify -noout -subject -nameopt oneline -text"));
    let subject = "subject=C = US, ST = CA, O = Cavium, OU = N3FIPS, L = SanJose, \
                   CN = \"HSM:";
    let (_, unit) = request.split_once(subject).expect(&request);
    let (digits, rest) = unit.split_at(30);
    assert!(digits.bytes().all(|digit| digit.is_ascii_hexdigit()), "{request}");
    assert!(rest.starts_with(":PARTN:4, for FIPS mode\"\n"), "{request}");
    assert!(request.contains("Public-Key: (2048 bit)"), "{request}");
    verify_hsm_identity(&fixture, &csr);

    check_limited_commands_mode(&fixture);

    create_customer_ca(&fixture);
    fixture.openssl(&format!(
        "x509 -req -days 3652 -in {csr} -CA customerCA.crt -CAkey customerCA.key -CAcreateserial \
         -out CustomerHsmCertificate.crt -passin pass:secret"
    ));
    assert_eq!(fixture.initialize("CustomerHsmCertificate.crt", "customerCA.crt"), Ok(()));

    let daemon = fixture.run("D");
    let (session, banner) = fixture.console(CONFIG, ACTIVATE);
    for number in 0..2 {
        let name = format!("server {number}(127.0.1.{})", number + 1);
        assert!(banner.contains(&format!("E2E enabled on {name}\n")), "{banner}");
        assert!(session.contains(&format!("changePswd success on {name}\n")), "{session}");
    }
    every_chain_verifies(&fixture, CONFIG);
    let chain = format!("s_client -connect 127.0.1.1:{} -CAfile customerCA.crt", fixture.port);
    assert!(fixture.openssl(&chain).contains("Verify return code: 0 (ok)"));
    drop(daemon);
    assert_eq!(
        fixture.initialize("CustomerHsmCertificate.crt", "customerCA.crt").unwrap_err(),
        "D: the cluster is already initialized"
    );
}

const ACTIVATE: &str = "loginHSM PRECO admin password\nchangePswd PRECO admin newpassword1\ny\n";

/// Runs the checks that the guide recommends before signing.
fn verify_hsm_identity(fixture: &Fixture, csr: &str) {
    let [root, hardware, hsm] = ["ManufacturerRoot", "ManufacturerHardware", "Hsm"]
        .map(|name| fixture.owner_file(&format!("{name}Certificate.crt")));
    fixture.openssl(&format!("verify -CAfile {root} {hardware}"));
    fixture.openssl(&format!("verify -CAfile {root} -untrusted {hardware} {hsm}"));
    let certified = fixture.openssl(&format!("x509 -in {hsm} -pubkey -noout"));
    assert_eq!(certified, fixture.openssl(&format!("req -in {csr} -pubkey -noout")));
}

fn check_limited_commands_mode(fixture: &Fixture) {
    assert!(!fixture.path("D/customerCA.crt").exists());
    let _daemon = fixture.run("D");
    let (session, banner) = fixture.console(
        CONFIG,
        "loginHSM PRECO admin password\nlistUsers\nserver 1\ngetCert 1.crt 1\ngetCert 2.crt 2\n\
         getCert 4.crt 4\ngetCert 8.crt 8\ngetCert 16.crt 16\n",
    );
    assert_eq!(banner.matches("running in limited commands mode").count(), 2, "{banner}");
    assert_eq!(session.matches("loginHSM failed: not allowed in limited commands mode").count(), 2);
    assert_eq!(session.matches("Number of users found:2").count(), 2, "{session}");
    assert_eq!(session.matches("getCert Success").count(), 3, "{session}");
    assert_eq!(session.matches("getCert failed: HSM Error: The cluster is not initialized").count(), 2);
    fixture.openssl("verify -CAfile 1.crt -untrusted 2.crt 16.crt");
    let chain = format!("s_client -connect 127.0.1.2:{} -CAfile 1.crt", fixture.port);
    assert!(fixture.openssl(&chain).contains("Verify return code: 0 (ok)"));
    check_that_an_uninitialized_hsm_refuses_logins(SocketAddr::from(([127, 0, 1, 1], fixture.port)));
    check_that_the_manufacturer_ca_is_no_trust_anchor(fixture);
}

/// Otherwise the holder of that CA's key could impersonate any HSM to an owner who mistook it for the customer CA.
fn check_that_the_manufacturer_ca_is_no_trust_anchor(fixture: &Fixture) {
    fs::copy(fixture.path("1.crt"), fixture.path("D/customerCA.crt")).unwrap();
    let (_, banner) = fixture.console(CONFIG, "");
    let refused = "Certificate ERROR: [unable to get local issuer certificate]\nServer";
    assert_eq!(banner.matches(refused).count(), 2, "{banner}");
    fs::remove_file(fixture.path("D/customerCA.crt")).unwrap();
}

/// Sends the requests of a client that ignores limited commands mode.
fn check_that_an_uninitialized_hsm_refuses_logins(hsm: SocketAddr) {
    let login = || Login {
        user_type: UserType::PreCo,
        name: "admin".to_owned(),
        password: Secret::new("password".to_owned()),
        second_factor: None,
    };
    for round in [Round::Rehearse, Round::Perform(OperationId(1))] {
        assert_eq!(send(hsm, round, login().into_request()), Err(Refusal::NotInitialized));
    }
    assert!(send(hsm, Round::Perform(OperationId(2)), ListUsers.into_request()).is_ok());
}

#[tokio::main]
async fn send(hsm: SocketAddr, round: Round, request: Request) -> Response {
    let tls = Arc::new(client_config(Trust::Nobody, None).unwrap());
    let link = Link::open(&Address::Socket(hsm), tls, &Limits::default()).await.unwrap();
    let call = frame::encode(&Call { round, request }).unwrap();
    link.call(call, &Limits::default()).await.unwrap().1
}

#[test]
fn chains_verify_where_no_csr_was_signed() {
    let fixture = Fixture::empty();
    let port = fixture.port.to_string();
    for arguments in [
        vec!["cluster", "init", "--dir", "D", "--nodes", "1", "--port", &port],
        vec!["init", "one", "--listen", &format!("127.0.2.1:{port}")],
    ] {
        assert!(fixture.hsmd(&arguments).status.success());
    }
    for dir in ["D", "one"] {
        let _daemon = fixture.run(dir);
        every_chain_verifies(&fixture, &format!("{dir}/cloudhsm_mgmt_util.cfg"));
    }
    let nothing = fixture.initialize("nothing", "nothing").unwrap_err();
    assert_eq!(nothing, "D: the cluster is already initialized");
}

/// Verifies all five certificate types, and that the two chains cannot be confused.
fn every_chain_verifies(fixture: &Fixture, config: &str) {
    let (session, _) = fixture.console(
        config,
        "server 0\ngetCert 1.crt 1\ngetCert 2.crt 2\ngetCert 4.crt 4\ngetCert 8.crt 8\ngetCert 16.crt 16\n",
    );
    assert_eq!(session.matches("getCert Success").count(), 5, "{session}");
    fixture.openssl("verify -CAfile 1.crt 1.crt");
    fixture.openssl("verify -CAfile 1.crt 2.crt");
    fixture.openssl("verify -CAfile 1.crt -untrusted 2.crt 16.crt");
    fixture.openssl("verify -CAfile 4.crt 4.crt");
    fixture.openssl("verify -CAfile 4.crt 8.crt");
    let key = |file: &str| fixture.openssl(&format!("x509 -in {file} -pubkey -noout"));
    assert_eq!(key("8.crt"), key("16.crt"));
    let hardware = fixture.openssl("x509 -in 2.crt -noout -subject");
    assert!(!hardware.contains("HSM:"), "{hardware}");
    let ca = fs::read_to_string(fixture.path(config).with_file_name("customerCA.crt")).unwrap();
    assert_eq!(fs::read_to_string(fixture.path("4.crt")).unwrap(), ca);
}

#[test]
fn unsuitable_certificates_are_refused_with_the_reason() {
    let fixture = Fixture::with_csr(2);
    create_customer_ca(&fixture);
    create_unsuitable_files(&fixture);
    let before = fixture.contents();
    for (signed, anchor, reason) in UNSUITABLE {
        assert_eq!(fixture.initialize(signed, anchor).unwrap_err(), *reason, "{signed} {anchor}");
        assert_eq!(fixture.contents(), before, "{signed} {anchor}");
    }
    fixture.write("D/customerCA.crt", "something else");
    let reason =
        "D/customerCA.crt: exists and is not the trust anchor; the console's configuration refers to it";
    assert_eq!(fixture.initialize("good.crt", "customerCA.crt").unwrap_err(), reason);
    fs::remove_file(fixture.path("D/customerCA.crt")).unwrap();
    let daemon = fixture.run("D");
    let reason = "D/hsm0: this HSM is running; stop it before you initialize the cluster";
    assert_eq!(fixture.initialize("good.crt", "customerCA.crt").unwrap_err(), reason);
    drop(daemon);
    assert_eq!(fixture.contents(), before);
    assert_eq!(fixture.initialize("good.crt", "customerCA.crt"), Ok(()));
}

/// Invalid combinations of certificate and trust anchor, each with its error.
const UNSUITABLE: &[(&str, &str, &str)] = &[
    (
        "other_key.crt",
        "customerCA.crt",
        "other_key.crt: not for the cluster's key; it must be made from this cluster's CSR",
    ),
    (
        "customerCA.crt",
        "customerCA.crt",
        "customerCA.crt: not for the cluster's key; it must be made from this cluster's CSR",
    ),
    ("expired.crt", "customerCA.crt", "expired.crt: not issued by customerCA.crt: certificate has expired"),
    (
        "sha1.crt",
        "customerCA.crt",
        "sha1.crt: not issued by customerCA.crt: unsupported signature algorithm 1.2.840.113549.1.1.5",
    ),
    ("renamed.crt", "customerCA.crt", "renamed.crt: not issued by customerCA.crt: subject is not an HSM's"),
    ("garbage", "customerCA.crt", "garbage: no PEM certificate in the file"),
    ("nothing", "customerCA.crt", "nothing: No such file or directory"),
    ("two.crt", "customerCA.crt", "two.crt: 2 certificates in the file, one expected"),
    ("good.crt", "garbage", "garbage: no PEM certificate in the file"),
    (
        "good.crt",
        "other_ca.crt",
        "good.crt: not issued by other_ca.crt: unable to get local issuer certificate",
    ),
    ("good.crt", "same_name.crt", "good.crt: not issued by same_name.crt: Certificate signature failure"),
    ("good.crt", "good.crt", "good.crt: not a self-signed CA certificate"),
    ("below.crt", "intermediate.crt", "intermediate.crt: not a self-signed CA certificate"),
    (
        "good.crt",
        "rsa1024.crt",
        "rsa1024.crt: the trust anchor's key is RSA-1024; it must be RSA-2048, RSA-3072, RSA-4096, P-256, P-384 or P-521",
    ),
    (
        "good.crt",
        "rsa2050.crt",
        "rsa2050.crt: the trust anchor's key is RSA-2050; it must be RSA-2048, RSA-3072, RSA-4096, P-256, P-384 or P-521",
    ),
    (
        "good.crt",
        "ec.crt",
        "ec.crt: the trust anchor's key is of type 1.3.132.0.10; it must be RSA-2048, RSA-3072, RSA-4096, P-256, P-384 or P-521",
    ),
    (
        "good.crt",
        "no_ca.crt",
        "no_ca.crt: not a CA certificate: its extensions do not allow it to sign certificates",
    ),
    ("good.crt", "expired_ca.crt", "expired_ca.crt: certificate has expired"),
];

fn create_unsuitable_files(fixture: &Fixture) {
    let csr = fixture.owner_file("ClusterCsr.csr");
    let subject = "/C=US/O=owner/CN=customer";
    fixture.write("ca.ext", "basicConstraints=critical,CA:TRUE\n");
    let sign = |csr: &str, ca: &str, more: &str, out: &str| {
        fixture.openssl(&format!(
            "x509 -req -in {csr} -CA {ca}.crt -CAkey {ca}.key -CAcreateserial -passin pass:secret {more} -out {out}"
        ));
    };
    let create_ca = |name: &str, key: &str, subject: &str, more: &str| {
        fixture.write(&format!("{name}.key"), key);
        fixture.openssl(&format!("req -new -x509 -key {name}.key -subj {subject} {more} -out {name}.crt"));
    };
    for name in ["other", "intermediate", "expired"] {
        fixture.write(&format!("{name}.key"), &rsa_key(name));
    }
    sign(&csr, "customerCA", "-days 3652", "good.crt");
    sign(&csr, "customerCA", expired_dates(), "expired.crt");
    sign(&csr, "customerCA", "-days 3652 -sha1", "sha1.crt");
    fixture.openssl("req -new -key other.key -subj /CN=HSM:other -out other.csr");
    sign("other.csr", "customerCA", "-days 3652", "other_key.crt");
    fixture.openssl("req -new -key intermediate.key -subj /CN=below -out below.csr");
    sign("below.csr", "customerCA", "-days 3652 -extfile ca.ext", "intermediate.crt");
    sign(&csr, "intermediate", "-days 3652", "below.crt");
    create_renamed_certificate(fixture);
    create_ca("other_ca", &rsa_key("other_ca"), "/CN=other", "-days 3652");
    create_ca("same_name", &rsa_key("same_name"), subject, "-days 3652");
    create_ca("rsa1024", &pem_key("rsa-1024"), subject, "-days 3652");
    create_ca("rsa2050", &pem_key("rsa-2050"), subject, "-days 3652");
    let k256 = fixture.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:secp256k1");
    create_ca("ec", &k256, subject, "-days 3652");
    create_ca("no_ca", &rsa_key("no_ca"), subject, "-days 3652 -addext basicConstraints=CA:FALSE");
    fixture.openssl(&format!("req -new -key expired.key -subj {subject} -out ca.csr"));
    let dates = expired_dates();
    fixture.openssl(&format!(
        "x509 -req -in ca.csr -key expired.key {dates} -extfile ca.ext -out expired_ca.crt"
    ));
    fixture.write("garbage", "garbage\n");
    let [good, ca] =
        ["good.crt", "customerCA.crt"].map(|name| fs::read_to_string(fixture.path(name)).unwrap());
    fixture.write("two.crt", &format!("{good}{ca}"));
}

/// Creates a certificate for the cluster's key with another subject.
fn create_renamed_certificate(fixture: &Fixture) {
    fs::copy(fixture.path("D/hsm0/cluster.key"), fixture.path("cluster.key")).unwrap();
    fixture.openssl("req -new -key cluster.key -subj /CN=client -out renamed.csr");
    fixture.openssl(
        "x509 -req -in renamed.csr -CA customerCA.crt -CAkey customerCA.key -CAcreateserial \
         -passin pass:secret -days 3652 -out renamed.crt",
    );
}

#[test]
fn an_interrupted_initialize_leaves_no_owner_and_can_be_completed() {
    let fixture = Fixture::with_csr(3);
    create_customer_ca(&fixture);
    let csr = fixture.owner_file("ClusterCsr.csr");
    for out in ["good.crt", "again.crt"] {
        fixture.openssl(&format!(
            "x509 -req -days 3652 -in {csr} -CA customerCA.crt -CAkey customerCA.key -CAcreateserial \
             -out {out} -passin pass:secret"
        ));
    }
    let waiting = || (0..3).filter(|hsm| fixture.path(&format!("D/hsm{hsm}/cluster.csr")).exists()).count();
    // The last HSM's certificate cannot be written.
    let obstacle = fixture.path("D/hsm2/cluster.crt");
    fs::create_dir(&obstacle).unwrap();
    let reason = fixture.initialize("good.crt", "customerCA.crt").unwrap_err();
    assert!(reason.ends_with("initialize the cluster again to complete it"), "{reason}");
    assert!(fixture.path("D/hsm0/cluster.crt").exists());
    assert_eq!(waiting(), 3);
    fs::remove_dir(obstacle).unwrap();
    // Simulate a kill after the first of the three final steps. Only the same files may complete the initialization.
    fs::rename(fixture.path("D/hsm0/cluster.csr"), fixture.path("kept.csr")).unwrap();
    assert_eq!(
        fixture.initialize("again.crt", "customerCA.crt").unwrap_err(),
        "D/hsm0: already initialized with other certificates; the rest of the cluster needs the same"
    );
    assert_eq!(waiting(), 2);
    assert_eq!(fixture.initialize("good.crt", "customerCA.crt"), Ok(()));
    assert_eq!(waiting(), 0);
    let hsms = ["hsm0", "hsm1", "hsm2"];
    let certificates = hsms.map(|hsm| fs::read(fixture.path(&format!("D/{hsm}/cluster.crt"))).unwrap());
    assert!(certificates.iter().all(|certificate| *certificate == certificates[0]));
    for file in
        hsms.into_iter().flat_map(|hsm| ["cluster.crt", "customerCA.crt"].map(|name| format!("{hsm}/{name}")))
    {
        let mode = fs::metadata(fixture.path("D").join(&file)).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode, 0o600, "{file}");
    }
    let _daemon = fixture.run("D");
    assert_eq!(fixture.console(CONFIG, "").1.matches("E2E enabled").count(), 3);
}

#[test]
fn an_rsa_4096_anchor_is_accepted_and_only_its_certificate_is_installed() {
    let fixture = Fixture::with_csr(1);
    let csr = fixture.owner_file("ClusterCsr.csr");
    fixture.write("ca.key", &pem_key("rsa-4096"));
    fixture.openssl("req -new -x509 -key ca.key -subj /CN=owner -days 3652 -out ca.crt");
    fixture.openssl(&format!(
        "x509 -req -days 3652 -sha512 -in {csr} -CA ca.crt -CAkey ca.key -CAcreateserial -out good.crt"
    ));
    let [key, certificate] = ["ca.key", "ca.crt"].map(|name| fs::read_to_string(fixture.path(name)).unwrap());
    fixture.write("both.pem", &format!("{key}The owner's CA\n{certificate}"));
    assert_eq!(fixture.initialize("good.crt", "both.pem"), Ok(()));
    for file in ["D/customerCA.crt", "D/hsm0/customerCA.crt"] {
        assert_eq!(fs::read_to_string(fixture.path(file)).unwrap(), certificate);
    }
    let _daemon = fixture.run("D");
    assert!(fixture.console(CONFIG, "").1.contains("E2E enabled on server 0(127.0.1.1)"));
}

/// Runs the guide's two commands.
fn create_customer_ca(fixture: &Fixture) {
    fixture.openssl("genrsa -aes256 -passout pass:secret -out customerCA.key 2048");
    fixture.openssl(
        "req -new -x509 -days 3652 -key customerCA.key -passin pass:secret -out customerCA.crt \
         -subj /C=US/O=owner/CN=customer",
    );
}
