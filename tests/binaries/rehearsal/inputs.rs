//! Under `hsmd exec --rehearse`, a script cannot lose the files that its tools have read as keys or as data.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::Process;

use super::{EXEC, command, feed, files_beside, write_script};

const IMPORT: &str = r#"import() { kmu importPrivateKey -l imported -w kek -f "$1"; }"#;

/// Returns a cluster beside which lie a key in several forms, and the data `plain`.
fn with_inputs() -> Cluster {
    let cluster = Cluster::populated(1);
    let setup = "kmu genSymKey -t 31 -s 32 -l kek
        kmu wrapKey -k first -w kek -out first.wrapped; kmu extractMaskedObject -o 6 -out masked
        for name in key other; do openssl ecparam -name prime256v1 -genkey -noout -out $name.pem; done
        chmod 440 other.pem; openssl rand -out plain 32; touch -d 2020-01-01 *.pem plain";
    write_script(&cluster, setup);
    feed(&cluster, "sh -e script", "").with_code(0);
    cluster
}

fn rehearse(cluster: &Cluster) -> String {
    feed(cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr
}

#[test]
fn a_removed_input_comes_back_so_that_the_real_run_can_follow() {
    let cluster = with_inputs();
    let steps = r#"import key.pem; shred -u key.pem
        import /dev/stdin < other.pem; rm -f other.pem
        kmu unWrapKey -f first.wrapped -w kek; mv first.wrapped tmp/done
        kmu aesWrapUnwrap -w kek -f plain -m 1 -out encrypted; rm plain
        kmu deleteKey -k 6; kmu insertMaskedObject -f masked; rm masked"#;
    write_script(&cluster, &format!("{IMPORT}\n{steps}"));
    let before = files_beside(&cluster);

    for _ in 0..2 {
        let log = rehearse(&cluster);
        assert_eq!(files_beside(&cluster), before, "{log}");
        assert_eq!(log.matches(": put back\n").count(), 5, "{log}");
    }
    feed(&cluster, "sh -e script; [ ! -e key.pem ]", "").with_code(0);
}

#[test]
fn an_input_of_any_tool_and_size_comes_back_with_its_directories() {
    let cluster = with_inputs();
    let steps = "import keys/key.pem; kmu getCaviumPrivKey -k imported -out keys/key.pem
        kmu sign -k imported -m 17 -f keys/new/large -out signature
        CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1 \
            cloudhsm-cli key import pem --path keys/new/public.pem --label public --key-type-class ec-public
        rm -r keys";
    write_script(&cluster, &format!("{IMPORT}\n{steps}"));
    let setup = "mkdir -p keys/new; chmod 710 keys; cp key.pem keys; openssl ec -in key.pem -pubout -out keys/new/public.pem
        openssl rand -out keys/new/large 3000000";
    let describe = "find keys -printf '%p %m\\n' | sort; cksum keys/*.pem keys/new/*";
    let before = feed(&cluster, &format!("{setup}; {describe}"), "").with_code(0).stdout;

    let log = rehearse(&cluster);

    assert_eq!(feed(&cluster, describe, "").stdout, before, "{log}");
    assert!(!log.contains("NOT put back"), "{log}");
}

#[test]
fn a_changed_input_stays_and_its_earlier_content_lies_beside_it() {
    let cluster = with_inputs();
    write_script(&cluster, &format!("{IMPORT}\nimport key.pem; shred key.pem"));
    let before = files_beside(&cluster).remove("key.pem").unwrap();

    let log = rehearse(&cluster);

    let after = files_beside(&cluster);
    assert_eq!(after[".before-rehearsal.key.pem"], before);
    assert_ne!(after["key.pem"], before);
    assert!(log.contains("/key.pem: its earlier content was kept as /"), "{log}");
}

#[test]
fn no_key_is_lost_if_a_loop_moves_each_to_the_same_name() {
    let cluster = with_inputs();
    let steps = "for file in *.pem; do mv $file work; import work; rm -f work; done";
    write_script(&cluster, &format!("{IMPORT}\n{steps}"));
    let before = feed(&cluster, "cat *.pem | sort", "").stdout;

    rehearse(&cluster);

    assert_eq!(feed(&cluster, "cat work .before-rehearsal.work | sort", "").stdout, before);
}

#[test]
fn an_input_whose_directory_cannot_come_back_is_kept_in_the_temporary_directory() {
    let cluster = with_inputs();
    write_script(&cluster, &format!("{IMPORT}\nimport keys/key.pem; rm -r keys; : > keys"));
    feed(&cluster, "mkdir keys; cp key.pem keys", "").with_code(0);

    let log = rehearse(&cluster);

    let place = log.split_once("was kept as ").expect(&log).1.trim();
    feed(&cluster, &format!("cmp key.pem {place} && [ $(stat -c %a {place}) = 600 ]"), "").with_code(0);
}

#[test]
fn what_the_script_has_made_or_only_read_leaves_no_trace() {
    let cluster = with_inputs();
    let steps = "cp -p key.pem copy.pem; import copy.pem; shred -u copy.pem
        cat key.pem > empty; import empty; : > empty; touch -r plain.time empty
        cat key.pem | import /dev/stdin
        import read-only/key.pem
        kmu unWrapKey -f first.wrapped -w kek; kmu wrapKey -k 6 -w kek -m 4 -out first.wrapped
        kmu wrapKey -k 6 -w kek -out plain; kmu unWrapKey -f plain -w kek";
    write_script(&cluster, &format!("{IMPORT}\n{steps}"));
    feed(&cluster, "touch -r plain plain.time empty; ln plain twin; mkdir read-only; cp key.pem read-only; chmod 555 read-only", "")
        .with_code(0);
    let before = files_beside(&cluster);

    let log = rehearse(&cluster);

    assert_eq!(files_beside(&cluster), before, "{log}");
    assert!(!log.contains("put back") && !log.contains("kept as"), "{log}");
    feed(&cluster, "chmod 755 read-only", "").with_code(0);
}

#[test]
fn the_next_rehearsal_saves_the_inputs_of_one_that_was_killed() {
    let cluster = with_inputs();
    write_script(&cluster, &format!("{IMPORT}\nimport key.pem; shred -u key.pem; echo waiting; exec cat"));
    let before = files_beside(&cluster).remove("key.pem").unwrap();
    let mut killed = Process::start(&mut command(&cluster, &format!("exec {EXEC} sh -e script")));
    killed.wait_for("waiting");
    killed.signal("-KILL");
    killed.end();

    let log = feed(&cluster, &format!("{EXEC} true"), "").with_code(0).stderr;

    assert_eq!(files_beside(&cluster)[".before-rehearsal.key.pem"], before, "{log}");
    assert_eq!(fs::read_dir(cluster.path("../tmp")).unwrap().count(), 0);
}
