//! A named output destroys no HSM, no backup, and no other file of the same command.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::process::{cli, configure, console, hsmd, run, utf8};

use crate::key_tool::keys::DevCluster;

const REFUSAL: &str = "belongs to an HSM or a backup";

#[test]
fn no_command_replaces_a_store() {
    let dev = DevCluster::new("1");
    run(&mut hsmd(&["backup", &dev.path("cluster/hsm0"), "--out", &dev.path("a.backup")]), "").with_code(0);
    symlink("cluster/hsm0/master.key", dev.path("link")).unwrap();
    let get_cert = |name: &str| format!("server 0\ngetCert {name} 4\n");
    let play =
        |arguments: &[&str], name: &str| run(console(arguments).current_dir(dev.path("")), &get_cert(name));

    let own =
        ["hsm.redb", "master.key", "family.key", "cluster.key"].map(|name| format!("cluster/hsm0/{name}"));
    for name in own.iter().map(String::as_str).chain(["a.backup", "a.backup.key", "link"]) {
        let before = fs::read(dev.path(name)).unwrap();
        let output = play(&["--dev", "1"], name).with_code(1).stdout;
        assert!(output.contains(REFUSAL), "{name}: {output}");
        assert_eq!(fs::read(dev.path(name)).unwrap(), before, "{name}");
    }
    let recorded = play(&["record", "--accept-failures", "--dev", "1", "-"], "a.backup").stdout;
    assert!(recorded.contains(REFUSAL), "{recorded}");

    // A familiar name does not make a store.
    for name in ["master.key", "hsm.redb", "b.backup", "b.backup.key"] {
        fs::write(dev.path(name), "redb").unwrap();
        play(&["--dev", "1"], name).with_code(0);
    }
}

#[test]
fn no_log_or_configuration_is_written_into_a_store() {
    let cluster = Cluster::new(1);
    let [dir, key, path] =
        ["", "hsm0/cluster.key", "cloudhsm-pkcs11.cfg"].map(|name| utf8(&cluster.path(name)).to_owned());
    let before = fs::read(&key).unwrap();

    let logged = run(console(&["--dev", "1"]).env("CLOUDHSM_COMMAND_LOG", &key), "listUsers\n");
    assert!(logged.with_code(2).stderr.contains(REFUSAL));
    let configured = run(&mut configure(&["--cluster", &dir, "--cmu-config", &key]), "");
    assert!(configured.with_code(1).stderr.contains(REFUSAL));

    // The command fails because the cluster is stopped, and would log that.
    let mut config: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    config["logging"] = json!({ "log_file": key, "log_level": "trace" });
    fs::write(&path, config.to_string()).unwrap();
    run(&mut cli(&["--config", &path, "user", "list"]), "").with_code(1);

    assert_eq!(fs::read(&key).unwrap(), before);
}

#[test]
fn the_iv_and_the_wrapped_key_need_two_files_under_any_names() {
    let dev = DevCluster::new("1");
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    dev.singlecmd("genSymKey -t 31 -s 32 -l payload").with_code(0);
    symlink("w", dev.path("link")).unwrap();
    symlink(".", dev.path("here")).unwrap();
    let wrap = |iv: &str| {
        let [iv, out] = [iv, "w"].map(|name| dev.path(name));
        dev.singlecmd(&format!("wrapKey -k 7 -w 6 -m 10 -noheader -iv_file {iv} -out {out}"))
    };

    for iv in ["./w", "cluster/../w", "link", "here/w"] {
        let output = wrap(iv).with_code(1).stdout;
        assert!(output.contains("which this command needs"), "{iv}: {output}");
    }
    wrap("cluster/w").with_code(0);
}

#[test]
fn an_input_that_is_also_the_output_is_kept() {
    let dev = DevCluster::new("1");
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    dev.singlecmd("genECCKeyPair -i 2 -l pair").with_code(0);
    let [input, other] = ["input", "other"].map(|name| dev.path(name));

    for (command, copy) in [
        (format!("sign -k 8 -m 17 -f {input} -out {input}"), "input.bak"),
        (format!("wrapKey -k 8 -w 6 -m 10 -aad {input} -out {input}"), "input.bak2"),
        (
            format!("wrapKey -k 8 -w 6 -m 10 -aad {input} -noheader -iv_file {input} -out {other}"),
            "input.bak3",
        ),
    ] {
        fs::write(&input, &command).unwrap();
        let warning = dev.singlecmd(&command).with_code(0).stderr;
        assert!(warning.contains(copy), "{command}: {warning}");
        assert_eq!(fs::read_to_string(dev.path(copy)).unwrap(), command);
    }
}
