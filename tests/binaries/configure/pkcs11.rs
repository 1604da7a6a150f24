//! `configure-pkcs11` and the configuration tools of the other components.

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::{fs, thread};

use serde_json::{Value, json};
use testutils::environment::clean_command;
use testutils::process::{Exited, run, utf8};

const TEMPLATE: &str = include_str!("../../../config/cloudhsm-pkcs11.cfg");

fn configure(file: &Path, arguments: &[&str]) -> Exited {
    let mut program = clean_command(env!("CARGO_BIN_EXE_configure-pkcs11"));
    run(program.args(arguments).args(["--config", utf8(file)]), "")
}

#[test]
fn settings_are_written_and_all_else_stays() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cloudhsm-pkcs11.cfg");
    // Add a comment and an unknown key.
    let written = TEMPLATE.replacen('{', "{ // mine\n  \"other\": 1,", 1);
    fs::write(&file, &written).unwrap();
    configure(&file, &["-a", "10.0.2.9", "10.0.2.10", "--disable-key-availability-check"]).with_code(0);
    let text = fs::read_to_string(&file).unwrap();
    assert!(text.starts_with("{ // mine\n  \"other\": 1,") && text.ends_with("\"warn\"\n  }\n}\n"), "{text}");
    let json: Value = serde_json::from_str(&text.replace("// mine", "")).unwrap();
    let cluster = &json["clusters"][0]["cluster"];
    let server = |hostname: &str| json!({ "hostname": hostname, "port": 2225, "enable": true });
    assert_eq!(cluster["servers"], json!([server("10.0.2.9"), server("10.0.2.10")]));
    assert_eq!(cluster["options"]["disable_key_availability_check"], json!(true));
    assert_eq!(cluster["hsm_ca_file"], json!("/opt/cloudhsm/etc/customerCA.crt"));

    let more = [
        "--enable-key-availability-check",
        "--hsm-ca-cert",
        "/ca.crt",
        "--log-type",
        "file",
        "--log-file",
        "/log",
    ];
    configure(&file, &more).with_code(0);
    let json: Value =
        serde_json::from_str(&fs::read_to_string(&file).unwrap().replace("// mine", "")).unwrap();
    assert_eq!(json["clusters"][0]["cluster"]["hsm_ca_file"], json!("/ca.crt"));
    assert_eq!(json["logging"], json!({ "log_type": "file", "log_level": "warn", "log_file": "/log" }));
    assert_eq!(fs::read_to_string(file.with_extension("cfg.bak")).unwrap(), written);
}

#[test]
fn every_aws_option_is_accepted() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cloudhsm-pkcs11.cfg");
    fs::write(&file, TEMPLATE).unwrap();
    let options = [
        "--enable-certificate-storage",
        "--enable-ecdh-without-kdf",
        "--disable-validate-key-at-init",
        "--default-retry-mode",
        "off",
        "--log-rotation",
        "daily",
    ];
    configure(&file, &options).with_code(0);
    let json: Value = serde_json::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
    let expected = json!({
        "disable_key_availability_check": false,
        "enable_certificate_storage": true,
        "enable_ecdh_without_kdf": true,
        "disable_validate_key_at_init": true,
        "default_retry_mode": "off",
    });
    assert_eq!(json["clusters"][0]["cluster"]["options"], expected);
    assert_eq!(json["logging"]["log_interval"], "daily");
    configure(&file, &["--enable-certificate-storage", "--disable-certificate-storage"]).with_code(2);
}

#[test]
fn a_missing_or_last_cluster_cannot_be_removed() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cloudhsm-pkcs11.cfg");
    fs::write(&file, TEMPLATE.replace("\"hsm_ca_file\"", "\"cluster_id\": \"cluster-a\", \"hsm_ca_file\""))
        .unwrap();
    let remove = |id| configure(&file, &["remove-cluster", "--cluster-id", id]).with_code(1).stderr;
    assert!(remove("cluster-b").ends_with("no cluster has the ID cluster-b\n"));
    assert!(remove("cluster-a").ends_with("cluster-a is the only cluster, and cannot be removed\n"));
    // The real AWS endpoint has no HSMs that this library could use.
    let arguments =
        ["--cluster-id", "cluster-22222222222", "--endpoint", "https://cloudhsmv2.us-east-1.amazonaws.com"];
    let error = configure(&file, &arguments).with_code(1).stderr;
    assert!(error.contains("not the address of an `hsmd service`"), "{error}");
}

/// Returns the endpoint of a server that gives one response, as a proxy before the service could.
fn responding(response: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        let (mut tcp, _) = listener.accept().unwrap();
        assert!(tcp.read(&mut [0; 4096]).unwrap() > 0);
        tcp.write_all(response.as_bytes()).unwrap();
        io::copy(&mut tcp, &mut io::sink())
    });
    endpoint
}

#[test]
fn a_chunked_response_is_read_and_another_programs_is_not_believed() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cloudhsm-pkcs11.cfg");
    fs::write(&file, TEMPLATE).unwrap();
    let look_up = |parts: &[&str]| {
        let chunks: String = parts.iter().map(|part| format!("{:x}\r\n{part}\r\n", part.len())).collect();
        let endpoint =
            responding(format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}0\r\n\r\n"));
        configure(&file, &["--cluster-id", "cluster-22222222222", "--endpoint", &endpoint])
    };

    look_up(&[r#"{"Clusters": [{"Hsms": [{"En"#, r#"iIp": "127.0.7.7"}]}]}"#]).with_code(0);
    assert!(fs::read_to_string(&file).unwrap().contains("127.0.7.7"));
    assert!(look_up(&[r#"{"Clusters": []}"#]).with_code(1).stderr.contains("has no HSM"));
    assert!(look_up(&["<html>"]).with_code(1).stderr.contains("not the address of an `hsmd service`"));
}

#[test]
fn a_file_that_is_missing_or_damaged_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cloudhsm-pkcs11.cfg");
    let missing = configure(&file, &["-a", "10.0.2.9"]).with_code(1).stderr;
    assert!(missing.contains("configure --template pkcs11 > "), "{missing}");
    fs::write(&file, "{\"clusters\": 1}").unwrap();
    let damaged = configure(&file, &["-a", "10.0.2.9"]).with_code(1).stderr;
    assert!(damaged.contains(utf8(&file)) && damaged.contains("clusters"), "{damaged}");
    configure(&file, &[]).with_code(2);
}

/// Writes a file with a cluster for each ID. An empty ID stands for a cluster without one.
fn with_clusters(directory: &Path, ids: &[&str]) -> std::path::PathBuf {
    let entry = |id: &&str| {
        let id = if id.is_empty() { String::new() } else { format!(r#", "cluster_id": "{id}""#) };
        format!(r#"{{"cluster": {{"hsm_ca_file": "ca", "servers": [{{"hostname": "a"}}]{id}}}}}"#)
    };
    let file = directory.join("cloudhsm-pkcs11.cfg");
    fs::write(
        &file,
        format!(r#"{{"clusters": [{}]}}"#, ids.iter().map(entry).collect::<Vec<_>>().join(", ")),
    )
    .unwrap();
    file
}

#[test]
fn new_addresses_remove_the_id_and_other_edits_keep_it() {
    let directory = tempfile::tempdir().unwrap();
    let last = fs::read_to_string(with_clusters(directory.path(), &["cluster-a"])).unwrap();
    let first = TEMPLATE.replace("\"hsm_ca_file\"", "\"cluster_id\": \"cluster-a\", // A\n\"hsm_ca_file\"");
    let file = directory.path().join("cloudhsm-pkcs11.cfg");
    for content in [last, first] {
        fs::write(&file, content).unwrap();
        configure(&file, &["--hsm-ca-cert", "/ca.crt"]).with_code(0);
        assert!(fs::read_to_string(&file).unwrap().contains("cluster-a"));
        configure(&file, &["-a", "10.0.2.9"]).with_code(0);
        let written = fs::read_to_string(&file).unwrap();
        assert!(!written.contains("cluster_id") && written.contains("10.0.2.9"), "{written}");
    }
}

#[test]
fn with_several_clusters_an_edit_needs_a_target() {
    let directory = tempfile::tempdir().unwrap();
    for ids in [["cluster-a", "cluster-b"], ["", "cluster-b"]] {
        let file = with_clusters(directory.path(), &ids);
        let before = fs::read(&file).unwrap();
        for edit in [&["-a", "10.0.2.9"][..], &["--hsm-ca-cert", "/ca.crt"], &["--enable-sdk3-token"]] {
            assert!(configure(&file, edit).with_code(1).stderr.contains("has several clusters"), "{edit:?}");
            assert_eq!(fs::read(&file).unwrap(), before);
        }
        configure(&file, &["--log-level", "info"]).with_code(0);
    }
    let file = with_clusters(directory.path(), &["cluster-a", "cluster-b", "cluster-a"]);
    configure(&file, &["remove-cluster", "--cluster-id", "cluster-a"]).with_code(0);
    assert!(!fs::read_to_string(&file).unwrap().contains("cluster-a"));
}

#[test]
fn each_component_has_a_tool_with_its_own_file_and_options() {
    for (program, name) in [
        (env!("CARGO_BIN_EXE_configure-pkcs11"), "pkcs11"),
        (env!("CARGO_BIN_EXE_configure-cli"), "cli"),
        (env!("CARGO_BIN_EXE_configure-jce"), "jce"),
        (env!("CARGO_BIN_EXE_configure-dyn"), "dyn"),
        (env!("CARGO_BIN_EXE_configure-openssl-provider"), "openssl-provider"),
    ] {
        let help = String::from_utf8(clean_command(program).arg("--help").output().unwrap().stdout).unwrap();
        assert!(help.contains(&format!("[default: /opt/cloudhsm/etc/cloudhsm-{name}.cfg]")), "{help}");
        assert_eq!(help.contains("--enable-clear-key-extraction-in-software"), name == "jce", "{help}");
        assert_eq!(help.contains("--enable-certificate-storage"), name == "pkcs11", "{help}");

        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("component.cfg");
        fs::write(&file, TEMPLATE).unwrap();
        run(clean_command(program).args(["-a", "10.0.2.9", "--config", utf8(&file)]), "").with_code(0);
        assert!(fs::read_to_string(&file).unwrap().contains("10.0.2.9"), "{name}");
    }
}
