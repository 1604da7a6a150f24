//! No key or value of a client's configuration is ignored silently, and a packaged file reaches no HSM.

use std::fs;
use std::path::Path;

use files::config::{ClientConfig, Config, PLACEHOLDER, Pkcs11Config, Warning};
use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::process::{cli, client, configure, console, kmu, run, utf8};

/// Returns the warnings about a file, or its error.
type Read = fn(&str) -> Result<Vec<Warning>, files::config::ConfigError>;

/// Returns the reader of each format, and a file with every key that has an effect.
fn complete() -> [(Read, Value); 3] {
    let server = json!({"hostname": "a", "port": 1, "name": "a", "enable": "yes", "certificate": "c", "pkey": "k",
        "owner_cert_path": "ca", "e2e_encryption": {"owner_cert_path": "ca"}});
    let options = json!({"disable_key_availability_check": true, "enable_certificate_storage": true,
        "enable_ecdh_without_kdf": true, "enable_ecdsa_with_weak_hash_function": true, "default_retry_mode": "off",
        "failover_timeout_ms": 1, "enable_sdk3_token": true, "aes_key_wrap_mapping": "no-pad"});
    let cluster = json!({"cluster_id": "a", "hsm_ca_file": "ca", "client_cert_path": "c", "client_key_path": "k",
        "client_cert_hsm_tls_path": "c", "client_key_hsm_tls_path": "k", "options": options,
        "servers": [{"hostname": "a", "port": 1, "enable": true}]});
    let logging = json!({"log_type": "file", "log_file": "f", "log_level": "info", "log_interval": "daily"});
    [
        (
            |text| Ok(Config::from_text(Path::new("x"), text)?.warnings().to_vec()),
            json!({"servers": [server], "created_in": "/"}),
        ),
        (
            |text| Ok(ClientConfig::from_text(Path::new("x"), text)?.warnings().to_vec()),
            json!({"client": {"create_object_minimum_nodes": 1, "e2e_owner_crt_path": "ca"},
                "server": {"hostname": "a", "port": 1}, "ssl": {"certificate": "c", "pkey": "k"}}),
        ),
        (
            |text| Ok(Pkcs11Config::from_text(Path::new("x"), text)?.warnings().to_vec()),
            json!({"clusters": [{"type": "hsm1", "cluster": cluster}], "logging": logging, "created_in": "/"}),
        ),
    ]
}

#[test]
fn every_misspelt_key_is_reported() {
    for (read, config) in complete() {
        let config = config.to_string();
        assert_eq!(read(&config).unwrap(), []);
        for (end, _) in config.match_indices("\":") {
            let start = config[..end].rfind('"').unwrap() + 1;
            let key = &config[start..end];
            for wrong in [key.to_uppercase(), key.replace('_', "-") + "x", key[1..].to_owned()] {
                let misspelt = format!("{}{wrong}{}", &config[..start], &config[end..]);
                let is_reported = read(&misspelt).map_or(true, |warnings| {
                    warnings
                        .iter()
                        .any(|warning| warning.to_string().contains(&format!("{wrong:?} is ignored")))
                });
                assert!(is_reported, "{wrong}");
            }
        }
    }
}

#[test]
fn every_unknown_value_is_reported() {
    let [.., (read, config)] = complete();
    for value in ["file", "info", "daily", "off", "no-pad"] {
        let misspelt = config.to_string().replace(&format!("{value:?}"), "\"nonsense\"");
        let report = read(&misspelt).map_or_else(|error| error.to_string(), |all| all[0].to_string());
        assert!(report.contains("nonsense") && report.contains(value), "{report}");
    }
}

#[test]
fn a_value_in_another_case_applies_and_a_misspelled_key_is_reported() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let log = cluster.path("client.log");
    cluster.configure_applications(|cluster| cluster["options"]["enable-sdk3-token"] = true.into());
    let config = cluster.path("cloudhsm-pkcs11.cfg");
    let mut content: Value = serde_json::from_slice(&fs::read(&config).unwrap()).unwrap();
    content["logging"] = json!({"log_type": "File", "log_file": log, "log_level": "DEBUG"});
    fs::write(&config, content.to_string()).unwrap();
    let stderr = run(&mut cli(&["--config", utf8(&config), "user", "list"]), "").with_code(0).stderr;
    let warning = "the key \"enable-sdk3-token\" is ignored: a similar key is \"enable_sdk3_token\"\n";
    assert!(stderr.ends_with(warning) && stderr.lines().count() == 1, "{stderr}");
    run(&mut cli(&["--config", utf8(&config), "key", "list"]), "").with_code(1);
    assert!(fs::read_to_string(log).unwrap().contains("command failed"));
}

#[test]
fn a_packaged_file_has_only_a_placeholder() {
    let [cmu, daemon] = ["config/cloudhsm_mgmt_util.cfg", "config/cloudhsm_client.cfg"];
    for mut program in [
        console(&[cmu]),
        kmu(&[cmu]),
        kmu(&[daemon]),
        client(&[daemon]),
        configure(&["-m", "--client-config", daemon, "--cmu-config", cmu]),
        cli(&["--config", "config/cloudhsm-cli.cfg", "user", "list"]),
        cli(&["--config", "config/cloudhsm-pkcs11.cfg", "user", "list"]),
    ] {
        let output = run(&mut program, "");
        let is_named =
            output.stderr.contains(&format!("Config key hostname has invalid value {PLACEHOLDER}"));
        assert!(
            output.code != Some(0) && is_named && output.stderr.lines().count() == 1,
            "{}",
            output.stderr
        );
    }
}
