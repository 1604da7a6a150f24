//! The cluster's certificates interoperate with openssl in both directions.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use testutils::cluster::{Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::openssl::sign_as_version_1;
use testutils::process::{assert_installed, hsmd, run, utf8};
use testutils::test_keys::{pem_key, rsa_key};

const VALID: [&str; 2] = ["-days", "3652"];
const HSM: &str = "/CN=HSM:hsm-test:PARTN:1, for FIPS mode";

/// Runs openssl in a directory, and returns its output.
pub(crate) fn openssl(dir: &Path, arguments: &[&str]) -> String {
    let mut command = clean_command("openssl");
    let output = command.args(arguments).current_dir(dir).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "openssl {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn openssl_trusts_the_generated_cluster_by_its_ca_certificate() {
    assert_installed("openssl");
    let cluster = Cluster::new(2);
    for certificate in ["hsm0/cluster.crt", "hsm1/cluster.crt"] {
        let verified = openssl(&cluster.path(""), &["verify", "-CAfile", "customerCA.crt", certificate]);
        assert_eq!(verified, format!("{certificate}: OK\n"));
    }
    let _daemon = cluster.run();
    for node in 0..2 {
        let server = format!("{}:{}", cluster.address(node), cluster.port);
        let client = ["s_client", "-connect", &server, "-CAfile", "customerCA.crt", "-tls1_3"];
        let handshake = openssl(&cluster.path(""), &client);
        assert!(handshake.contains("Verify return code: 0 (ok)"), "{handshake}");
    }
}

#[test]
fn all_certificates_of_a_generated_cluster_have_p256_keys() {
    assert_installed("openssl");
    let cluster = Cluster::new(1);
    let files = fs::read_dir(cluster.path("hsm0")).unwrap().map(|entry| entry.unwrap().path());
    let certificates: Vec<_> = files.filter(|path| path.extension().is_some_and(|it| it == "crt")).collect();
    assert_eq!(certificates.len(), 5, "{certificates:?}");
    for certificate in certificates {
        let text = openssl(&cluster.path(""), &["x509", "-in", utf8(&certificate), "-noout", "-text"]);
        assert!(text.contains("NIST CURVE: P-256") && text.contains("ecdsa-with-SHA256"), "{text}");
    }
}

#[test]
fn a_certificate_of_either_version_from_the_owners_rsa_ca_is_accepted() {
    assert_installed("openssl");
    // The guide's command makes version 1 up to OpenSSL 3.1, and then version 3 with these extensions.
    let identifiers = Some("subjectKeyIdentifier = hash\nauthorityKeyIdentifier = keyid\n");
    for (ca_key, extensions, version) in
        [("rsa:2048", None, 1), ("rsa:4096", None, 1), ("rsa:2048", identifiers, 3)]
    {
        let cluster = Cluster::new(1);
        install(&cluster, ca_key, HSM, extensions);
        let installed = openssl(&cluster.path("hsm0"), &["x509", "-in", "cluster.crt", "-noout", "-text"]);
        assert!(installed.contains(&format!("Version: {version} ")), "{installed}");
        let _daemon = cluster.run();
        let session = cluster.play("loginHSM PRECO admin password\n").with_code(0);
        let trusted = format!("E2E enabled on server 0({})\n", cluster.address(0));
        assert!(session.stdout.contains(&trusted), "{}", session.stdout);
        let server = format!("{}:{}", cluster.address(0), cluster.port);
        let handshake =
            openssl(&cluster.path(""), &["s_client", "-connect", &server, "-CAfile", "customerCA.crt"]);
        assert!(handshake.contains("Verify return code: 0 (ok)"), "{handshake}");
    }
}

#[test]
fn a_certificate_for_another_subject_is_refused() {
    assert_installed("openssl");
    let cluster = Cluster::new(1);
    install(&cluster, "rsa:2048", "/CN=client", None);
    let error = run(&mut hsmd(&["run", utf8(&cluster.path(""))]), "").with_code(1).stderr;
    let reason = "cluster.crt cannot be verified with customerCA.crt: subject is not an HSM's";
    assert!(error.contains(reason), "{error}");
}

#[test]
fn a_certificate_from_another_ca_or_for_another_key_is_refused() {
    let cluster = Cluster::new(1);
    let other = Cluster::new(1);
    for (file, reason) in [
        ("cluster.key", "cluster.key is not the key of cluster.crt"),
        ("cluster.crt", "cluster.crt cannot be verified with customerCA.crt"),
        ("customerCA.crt", "cluster.crt cannot be verified with customerCA.crt"),
    ] {
        let ours = cluster.path("hsm0").join(file);
        let theirs = other.path("hsm0").join(file);
        let right = fs::read(&ours).unwrap();
        fs::write(&ours, fs::read(theirs).unwrap()).unwrap();
        let error = run(&mut hsmd(&["run", utf8(&cluster.path(""))]), "").with_code(1).stderr;
        assert!(error.contains(reason), "{file}: {error}");
        fs::write(&ours, right).unwrap();
    }
    cluster.run();
}

#[test]
fn an_hsm_that_requires_client_certificates_accepts_only_its_ca() {
    assert_installed("openssl");
    let cluster = Cluster::new(1);
    for name in ["clients", "unauthenticated"] {
        create_ca(&cluster.path(""), name, "rsa:2048");
        create_client_certificate(&cluster.path(""), name);
    }
    let settings = fs::read_to_string(cluster.path("hsm0/hsmd.json")).unwrap();
    let requiring = settings.replace("\"client_ca\": null", "\"client_ca\": \"../clients.crt\"");
    assert_ne!(requiring, settings);
    fs::write(cluster.path("hsm0/hsmd.json"), requiring).unwrap();
    let _daemon = cluster.run();

    let without = cluster.play("listUsers\n").with_code(3).stdout;
    let reason = "failed:the server refused the client certificate (CertificateRequired)\n";
    assert!(without.contains(reason), "{without}");
    for (name, code) in [("unauthenticated", 3), ("clients", 0)] {
        cluster.configure("certificate", utf8(&cluster.path(&format!("{name}-client.crt"))));
        cluster.configure("pkey", utf8(&cluster.path(&format!("{name}-client.key"))));
        let session = cluster.play("listUsers\n").with_code(code);
        assert_eq!(
            session.stdout.contains("refused the client certificate"),
            code == 3,
            "{}",
            session.stdout
        );
        assert_eq!(listed_users(&session.stdout).len(), usize::from(code == 0));
    }
    cluster.configure("pkey", utf8(&cluster.path("unauthenticated-client.key")));
    let mismatch = cluster.play("listUsers\n").with_code(3).stdout;
    let reason =
        "the configured client certificate cannot be used: the private key is not the certificate's\n";
    assert!(mismatch.contains(reason), "{mismatch}");
}

/// Creates a CA, signs the cluster's CSR with it, and installs the files, as an owner would.
fn install(cluster: &Cluster, ca_key: &str, subject: &str, extensions: Option<&str>) {
    let dir = cluster.path("");
    create_ca(&dir, "owner-ca", ca_key);
    request(&dir, "cluster", "rsa:2048", subject);
    sign(&dir, "cluster", "owner-ca", extensions);
    for (created, place) in [
        ("owner-ca.crt", "customerCA.crt"),
        ("owner-ca.crt", "hsm0/customerCA.crt"),
        ("cluster.crt", "hsm0/cluster.crt"),
        ("cluster.key", "hsm0/cluster.key"),
    ] {
        fs::write(dir.join(place), fs::read(dir.join(created)).unwrap()).unwrap();
    }
}

fn create_ca(dir: &Path, name: &str, key: &str) {
    let key_file = format!("{name}.key");
    let file = format!("{name}.crt");
    let subject = format!("/C=US/O=Example/CN={name}");
    write_key(&dir.join(&key_file), name, key);
    let created = ["req", "-x509", "-key", &key_file, "-subj", &subject, "-out", &file];
    openssl(dir, &[&created[..], &VALID].concat());
}

fn create_client_certificate(dir: &Path, ca: &str) {
    let name = format!("{ca}-client");
    request(dir, &name, "rsa:2048", "/CN=client");
    sign(dir, &name, ca, Some("extendedKeyUsage = clientAuth\n"));
}

fn request(dir: &Path, name: &str, key: &str, subject: &str) {
    let key_file = format!("{name}.key");
    let file = format!("{name}.csr");
    write_key(&dir.join(&key_file), name, key);
    openssl(dir, &["req", "-new", "-key", &key_file, "-subj", subject, "-out", &file]);
}

fn write_key(file: &Path, name: &str, kind: &str) {
    let key = match kind.strip_prefix("rsa:").unwrap() {
        "2048" => rsa_key(name),
        bits => pem_key(&format!("rsa-{bits}")),
    };
    fs::write(file, key).unwrap();
}

/// Signs a request. Without extensions, the certificate is X.509 version 1.
fn sign(dir: &Path, name: &str, ca: &str, extensions: Option<&str>) {
    fs::write(dir.join("extensions"), extensions.unwrap_or_default()).unwrap();
    let command = if extensions.is_some() {
        "x509 -req -CAcreateserial -extfile extensions"
    } else {
        sign_as_version_1()
    };
    let command = format!("{command} -in {name}.csr -CA {ca}.crt -CAkey {ca}.key -out {name}.crt");
    openssl(dir, &command.split(' ').chain(VALID).collect::<Vec<_>>());
}
