//! `cluster mtls`: trust anchors, and clients without a certificate.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use testutils::needs;
use testutils::process::{console, kmu, run, utf8};
use testutils::test_keys::rsa_key;

use super::{ADMIN, ALICE, Desk};
use crate::certificates::openssl;

/// Makes a CA for clients, `ca.crt` and `ca.key`; for another name it has another key.
pub(super) fn make_ca(home: &Path, name: &str) {
    fs::write(home.join("ca.key"), rsa_key(name)).unwrap();
    let files = ["-key", "ca.key", "-out", "ca.crt"];
    openssl(home, &[&["req", "-x509", "-subj", "/CN=clients", "-days", "30"][..], &files].concat());
}

/// Makes a certificate of that CA, `client.crt` and `client.key`.
fn make_client(home: &Path) {
    fs::write(home.join("client.key"), rsa_key("laptop")).unwrap();
    openssl(home, &["req", "-new", "-subj", "/CN=laptop", "-key", "client.key", "-out", "client.csr"]);
    fs::write(home.join("extensions"), "extendedKeyUsage=clientAuth\n").unwrap();
    let sign = ["x509", "-req", "-in", "client.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial"];
    openssl(home, &[&sign[..], &["-out", "client.crt", "-extfile", "extensions"]].concat());
}

/// A certificate that nobody asked for was never presented, and did no harm.
#[test]
fn a_registered_ca_shuts_nobody_out_before_certificates_are_required() {
    let desk = Desk::new(1);
    let home = desk.home.path();
    make_ca(home, "clients");
    make_client(home);
    fs::copy(home.join("client.crt"), home.join("other.crt")).unwrap();
    make_ca(home, "others");
    desk.done(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    let config = desk.cluster.path("cloudhsm-pkcs11.cfg");
    let mut with: Value = serde_json::from_slice(&fs::read(&config).unwrap()).unwrap();
    let cluster = &mut with["clusters"][0]["cluster"];
    cluster["client_cert_path"] = utf8(&home.join("other.crt")).into();
    cluster["client_key_path"] = utf8(&home.join("client.key")).into();
    fs::write(&config, with.to_string()).unwrap();
    desk.done(ALICE, &["key", "list"]);
    let enforce = ["cluster", "mtls", "set-enforcement", "--level", "cluster"];
    assert!(desk.refused(ADMIN, &enforce).starts_with("Only a client with a certificate"));
}

#[test]
fn only_clients_with_a_certificate_connect_once_that_is_required() {
    let desk = Desk::new(2);
    let home = desk.home.path();
    make_ca(home, "clients");
    make_client(home);
    let enforce = |level| ["cluster", "mtls", "set-enforcement", "--level", level];
    let register = |path| ["cluster", "mtls", "register-trust-anchor", "--path", path];
    let deregister = ["cluster", "mtls", "deregister-trust-anchor", "--certificate-reference", "0x01"];
    assert!(desk.refused(ADMIN, &register("client.crt")).starts_with("client.crt: not a CA's certificate"));
    assert!(desk.refused(ALICE, &register("ca.crt")).contains("not for the role"));
    let ca = fs::read_to_string(home.join("ca.crt")).unwrap();
    let anchor = json!({ "certificate-reference": "0x01", "certificate": ca, "cluster-coverage": "full" });
    assert_eq!(desk.done(ADMIN, &register("ca.crt")), json!({ "trust_anchor": anchor }));
    assert_eq!(desk.refused(ADMIN, &register("ca.crt")), "Invalid Certificate: Trust anchor already exists.");
    let list = ["cluster", "mtls", "list-trust-anchors"];
    assert_eq!(desk.done(("", "", ""), &list), json!({ "trust_anchors": [anchor] }));
    // Whoever has no certificate would be locked out.
    assert!(desk.refused(ADMIN, &enforce("cluster")).starts_with("Only a client with a certificate"));
    let get = ["cluster", "mtls", "get-enforcement"];
    assert_eq!(desk.done(ALICE, &get), json!({ "mtls-enforcement-level": "none" }));

    let config = desk.cluster.path("cloudhsm-pkcs11.cfg");
    let without = fs::read(&config).unwrap();
    let mut with: Value = serde_json::from_slice(&without).unwrap();
    let cluster = &mut with["clusters"][0]["cluster"];
    cluster["client_cert_path"] = utf8(&home.join("client.crt")).into();
    cluster["client_key_path"] = utf8(&home.join("client.key")).into();
    fs::write(&config, with.to_string()).unwrap();
    assert_eq!(desk.refused(ALICE, &enforce("cluster")), "Only the user admin can do this");
    let message = json!({ "message": "Mtls enforcement level set to Cluster successfully" });
    assert_eq!(desk.done(ADMIN, &enforce("cluster")), message);
    assert_eq!(desk.done(ALICE, &get), json!({ "mtls-enforcement-level": "cluster" }));
    let last = "Client certificates can be required only with a trust anchor";
    assert_eq!(desk.refused(ADMIN, &deregister), last);

    fs::write(&config, &without).unwrap();
    assert!(desk.refused(ALICE, &["user", "list"]).contains("CertificateRequired"));
    fs::write(&config, with.to_string()).unwrap();
    desk.done(ADMIN, &enforce("none"));
    fs::write(&config, &without).unwrap();
    let gone = json!({ "message": "Trust anchor with reference 0x01 deregistered successfully" });
    assert_eq!(desk.done(ADMIN, &deregister), gone);
    assert_eq!(desk.refused(ADMIN, &deregister), "No trust anchor has the reference 0x01");
}

#[test]
fn client_certificates_of_version_1_work_in_all_front_ends() {
    needs!("pkcs11-tool");
    let desk = Desk::new(2);
    let home = desk.home.path();
    for name in ["ca", "direct", "chained", "forged", "rogue"] {
        fs::copy(format!("tests/keys/version_1/{name}.crt"), home.join(format!("{name}.crt"))).unwrap();
    }
    let key = fs::canonicalize("tests/keys/version_1/client.key").unwrap();
    let present = |name: &str| {
        let certificate = home.join(format!("{name}.crt"));
        desk.cluster.configure("certificate", utf8(&certificate));
        desk.cluster.configure("pkey", utf8(&key));
        desk.cluster.configure_applications(|cluster| {
            (cluster["client_cert_path"], cluster["client_key_path"]) = (json!(certificate), json!(key));
        });
    };
    present("direct");
    desk.done(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", "ca.crt"]);
    desk.done(ADMIN, &["cluster", "mtls", "set-enforcement", "--level", "cluster"]);
    let library = std::env::current_exe().unwrap().with_file_name("libcloudhsm_pkcs11.so");
    for (name, is_accepted) in [("direct", true), ("chained", true), ("forged", false), ("rogue", false)] {
        present(name);
        let mut tool = Command::new("pkcs11-tool");
        tool.args(["--module", utf8(&library), "--list-slots"])
            .env("CLOUDHSM_CONFIG_FILENAME", desk.cluster.path("cloudhsm-pkcs11.cfg"));
        let config = desk.cluster.config();
        for mut program in
            [desk.program(&["user", "list"]), console(&[utf8(&config)]), kmu(&[utf8(&config)]), tool]
        {
            assert_eq!(run(&mut program, "listUsers\n").code == Some(0), is_accepted, "{name}: {program:?}");
        }
    }
}
