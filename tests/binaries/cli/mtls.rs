//! `cluster mtls`: trust anchors, and clients without a certificate.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{console, kmu, run, utf8};
use testutils::test_keys::rsa_key;

use super::{ADMIN, ALICE, Fixture};
use crate::daemon::certificates::openssl;

/// Creates a client CA as `ca.crt` and `ca.key`. Each name gets a different key.
pub(super) fn create_ca(home: &Path, name: &str) {
    fs::write(home.join("ca.key"), rsa_key(name)).unwrap();
    let files = ["-key", "ca.key", "-out", "ca.crt"];
    openssl(home, &[&["req", "-x509", "-subj", "/CN=clients", "-days", "30"][..], &files].concat());
}

/// Creates a certificate from that CA as `client.crt` and `client.key`.
fn create_client_certificate(home: &Path) {
    fs::write(home.join("client.key"), rsa_key("laptop")).unwrap();
    openssl(home, &["req", "-new", "-subj", "/CN=laptop", "-key", "client.key", "-out", "client.csr"]);
    fs::write(home.join("extensions"), "extendedKeyUsage=clientAuth\n").unwrap();
    let sign = ["x509", "-req", "-in", "client.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial"];
    openssl(home, &[&sign[..], &["-out", "client.crt", "-extfile", "extensions"]].concat());
}

/// A client does not present its certificate until the HSM requests one.
#[test]
fn a_registered_ca_locks_nobody_out_until_certificates_are_required() {
    let fixture = Fixture::new(1);
    let home = fixture.home.path();
    create_ca(home, "clients");
    create_client_certificate(home);
    fs::copy(home.join("client.crt"), home.join("other.crt")).unwrap();
    create_ca(home, "others");
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    let config = fixture.cluster.path("cloudhsm-pkcs11.cfg");
    let mut with: Value = serde_json::from_slice(&fs::read(&config).unwrap()).unwrap();
    let cluster = &mut with["clusters"][0]["cluster"];
    cluster["client_cert_path"] = utf8(&home.join("other.crt")).into();
    cluster["client_key_path"] = utf8(&home.join("client.key")).into();
    fs::write(&config, with.to_string()).unwrap();
    fixture.expect_ok(ALICE, &["key", "list"]);
    let enforce = ["cluster", "mtls", "set-enforcement", "--level", "cluster"];
    assert!(fixture.expect_error(ADMIN, &enforce).starts_with("Only a client with a certificate"));
}

#[test]
fn only_clients_with_a_certificate_connect_once_that_is_required() {
    let fixture = Fixture::new(2);
    let home = fixture.home.path();
    create_ca(home, "clients");
    create_client_certificate(home);
    let enforce = |level| ["cluster", "mtls", "set-enforcement", "--level", level];
    let register = |path| ["cluster", "mtls", "register-trust-anchor", "--path", path];
    let deregister = ["cluster", "mtls", "deregister-trust-anchor", "--certificate-reference", "0x01"];
    assert!(
        fixture
            .expect_error(ADMIN, &register("client.crt"))
            .starts_with("client.crt: not a CA's certificate")
    );
    assert!(fixture.expect_error(ALICE, &register("ca.crt")).contains("not for the role"));
    let ca = fs::read_to_string(home.join("ca.crt")).unwrap();
    let anchor = json!({ "certificate-reference": "0x01", "certificate": ca, "cluster-coverage": "full" });
    assert_eq!(fixture.expect_ok(ADMIN, &register("ca.crt")), json!({ "trust_anchor": anchor }));
    assert_eq!(
        fixture.expect_error(ADMIN, &register("ca.crt")),
        "Invalid Certificate: Trust anchor already exists."
    );
    let list = ["cluster", "mtls", "list-trust-anchors"];
    assert_eq!(fixture.expect_ok(("", "", ""), &list), json!({ "trust_anchors": [anchor] }));
    // Enforcement would lock out a client without a certificate.
    assert!(fixture.expect_error(ADMIN, &enforce("cluster")).starts_with("Only a client with a certificate"));
    let get = ["cluster", "mtls", "get-enforcement"];
    assert_eq!(fixture.expect_ok(ALICE, &get), json!({ "mtls-enforcement-level": "none" }));

    let config = fixture.cluster.path("cloudhsm-pkcs11.cfg");
    let without = fs::read(&config).unwrap();
    let mut with: Value = serde_json::from_slice(&without).unwrap();
    let cluster = &mut with["clusters"][0]["cluster"];
    cluster["client_cert_path"] = utf8(&home.join("client.crt")).into();
    cluster["client_key_path"] = utf8(&home.join("client.key")).into();
    fs::write(&config, with.to_string()).unwrap();
    assert_eq!(fixture.expect_error(ALICE, &enforce("cluster")), "Only the user admin can do this");
    let message = json!({ "message": "Mtls enforcement level set to Cluster successfully" });
    assert_eq!(fixture.expect_ok(ADMIN, &enforce("cluster")), message);
    assert_eq!(fixture.expect_ok(ALICE, &get), json!({ "mtls-enforcement-level": "cluster" }));
    let last = "Client certificates can be required only with a trust anchor";
    assert_eq!(fixture.expect_error(ADMIN, &deregister), last);

    fs::write(&config, &without).unwrap();
    assert!(fixture.expect_error(ALICE, &["user", "list"]).contains("CertificateRequired"));
    fs::write(&config, with.to_string()).unwrap();
    fixture.expect_ok(ADMIN, &enforce("none"));
    fs::write(&config, &without).unwrap();
    let gone = json!({ "message": "Trust anchor with reference 0x01 deregistered successfully" });
    assert_eq!(fixture.expect_ok(ADMIN, &deregister), gone);
    assert_eq!(fixture.expect_error(ADMIN, &deregister), "No trust anchor has the reference 0x01");
}

#[test]
fn enforcement_that_has_missed_an_hsm_is_completed_by_a_repeat() {
    let (fixture, mut others) = Fixture::with_separate_hsms(2);
    let home = fixture.home.path();
    create_ca(home, "clients");
    create_client_certificate(home);
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    fixture.cluster.configure_applications(|cluster| {
        cluster["client_cert_path"] = utf8(&home.join("client.crt")).into();
        cluster["client_key_path"] = utf8(&home.join("client.key")).into();
    });
    let enforcement = || fixture.expect_ok(ADMIN, &["cluster", "mtls", "get-enforcement"]);

    for (level, lenient_server) in [("cluster", 1), ("none", 0)] {
        let set = ["cluster", "mtls", "set-enforcement", "--level", level, "--allow-unreachable"];
        others.pop();
        assert!(
            fixture.expect_error(ADMIN, &set).ends_with("Repeat the command when all HSMs can be reached")
        );
        others.push(fixture.cluster.run_hsm(1));
        assert_eq!(enforcement()["mtls-enforcement-level"], "inconsistent");
        // One HSM requires the client certificate that the console lacks. That is no outage, so these commands fail.
        for script in ["enable_e2e\n".to_owned(), format!("server {lenient_server}\ninfo\n")] {
            run(console(&["--allow-unreachable"]).arg(fixture.cluster.config()), &script).with_code(1);
        }

        fixture.expect_ok(ADMIN, &set);
        assert_eq!(enforcement()["mtls-enforcement-level"], level);
    }
}

#[test]
fn enforcement_closes_only_the_connections_of_clients_without_a_certificate() {
    let (fixture, mut others) = Fixture::with_separate_hsms(2);
    let cluster = &fixture.cluster;
    let home = fixture.home.path();
    create_ca(home, "clients");
    create_client_certificate(home);
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    let [mut logged_in, mut logged_out] = [fixture.session(), fixture.session()];
    logged_in.log_in(ALICE);
    logged_out.log_in(ALICE);
    logged_out.expect_ok("logout");
    cluster.configure_applications(|cluster| {
        cluster["client_cert_path"] = utf8(&home.join("client.crt")).into();
        cluster["client_key_path"] = utf8(&home.join("client.key")).into();
        cluster["options"]["disable_key_availability_check"] = true.into();
    });
    let mut certified = fixture.session();
    certified.log_in(ALICE);
    certified.expect_ok("key generate-symmetric aes --key-length-bytes 16 --label session --session");

    fixture.expect_ok(ADMIN, &["cluster", "mtls", "set-enforcement", "--level", "cluster"]);
    assert!(logged_in.expect_error("key list").contains("CertificateRequired"));
    let login = "login --username alice --role crypto-user --password crypto123";
    assert!(logged_out.expect_error(login).contains("CertificateRequired"));
    assert_eq!(
        certified.expect_ok("key list")["total_key_count"],
        1,
        "a session key ends with its connection"
    );

    others.clear();
    certified.expect_ok("key generate-symmetric aes --key-length-bytes 16 --label replicated");
    cluster.set_replication_interval(Some(1));
    let Fixture { cluster, _daemon: first, .. } = fixture;
    drop(first);
    let _first = cluster.run_hsm(0);
    cluster.run_hsm(1).wait_for_log(crate::consistency::replication::REPLICATED);
}

#[test]
fn client_certificates_of_version_1_work_in_all_front_ends() {
    needs!("pkcs11-tool");
    let fixture = Fixture::new(2);
    let home = fixture.home.path();
    for name in ["ca", "direct", "chained", "forged", "rogue"] {
        fs::copy(format!("tests/keys/version_1/{name}.crt"), home.join(format!("{name}.crt"))).unwrap();
    }
    let key = fs::canonicalize("tests/keys/version_1/client.key").unwrap();
    let present = |name: &str| {
        let certificate = home.join(format!("{name}.crt"));
        fixture.cluster.configure("certificate", utf8(&certificate));
        fixture.cluster.configure("pkey", utf8(&key));
        fixture.cluster.configure_applications(|cluster| {
            (cluster["client_cert_path"], cluster["client_key_path"]) = (json!(certificate), json!(key));
        });
    };
    present("direct");
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "set-enforcement", "--level", "cluster"]);
    let library = testutils::built::pkcs11_library();
    for (name, is_accepted) in [("direct", true), ("chained", true), ("forged", false), ("rogue", false)] {
        present(name);
        let mut tool = clean_command("pkcs11-tool");
        tool.args(["--module", utf8(&library), "--list-slots"])
            .env("CLOUDHSM_CONFIG_FILENAME", fixture.cluster.path("cloudhsm-pkcs11.cfg"));
        let config = fixture.cluster.config();
        for mut program in
            [fixture.program(&["user", "list"]), console(&[utf8(&config)]), kmu(&[utf8(&config)]), tool]
        {
            assert_eq!(run(&mut program, "listUsers\n").code == Some(0), is_accepted, "{name}: {program:?}");
        }
    }
}
