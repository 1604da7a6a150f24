//! Losses and their repair, on HSMs that replicate.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{hsmd, run, utf8, wait_until};

use crate::consistency::replication::{key_listings, keys_of, run_as_co, singlecmd, start_two_hsms};

#[test]
fn sync_user_brings_back_the_shares_of_a_user_that_one_hsm_lost() {
    let (cluster, _first, _second) = start_two_hsms();
    run_as_co(&cluster, "createUser CU bob crypto12\ny").with_code(0);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l shared -u 4").with_code(0);
    operate(&cluster, "fault server 1 lacks CU bob");
    replicate_from(&cluster, 1);
    let as_bob =
        |server| cluster.play(&format!("server {server}\nloginHSM CU bob crypto12\ngetKeyInfo 6\n")).code;
    assert_eq!([0, 1].map(as_bob), [Some(0), Some(1)]);
    run_as_co(&cluster, "server 0\nsyncUser 4 1").with_code(0);
    assert_eq!([0, 1].map(as_bob), [Some(0); 2]);
}

#[test]
fn a_deleted_key_that_is_restored_to_a_new_member_stays() {
    let (cluster, first, second) = start_two_hsms();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l restored").with_code(0);
    let backup = cluster.path("../backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    singlecmd(&cluster, "deleteKey -k 6").with_code(0);
    // Once the deletion is settled and the HSMs have restarted, they no longer replicate it.
    [0, 1, 0, 1].into_iter().for_each(|node| replicate_from(&cluster, node));
    drop((first, second));
    operate(&cluster, "cluster add-member --node-id 9");
    let _daemon = cluster.run();
    let clone = Cluster::clone_of(&backup, 1);
    let _clone = clone.run();
    clone.write_servers(&[clone.servers().remove(0), cluster.servers().remove(2)]);
    run_as_co(&clone, "server 0\nsyncKey 6 1").with_code(0);
    wait_until(|| key_listings(&cluster).iter().filter(|keys| keys.starts_with("6(o)")).count() == 3);
}

/// The temporary key is wrapped again on one HSM, and unwrapped on another that has never seen it.
#[test]
fn the_temporary_key_of_an_rsa_aes_wrap_decrypts_on_no_hsm() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let file = |name: &str| utf8(&cluster.path(&format!("../{name}"))).to_owned();
    let execute = |command: String| singlecmd(&cluster, &command).with_code(0);
    run_as_co(&cluster, "createUser CU alice crypto12\ny").with_code(0);
    execute("genRSAKeyPair -m 2048 -e 65537 -l trusted".to_owned());
    execute("genSymKey -t 31 -s 32 -l data".to_owned());
    run_as_co(&cluster, "setAttribute 6 134 1\ny").with_code(0);
    execute(format!("wrapKey -k 8 -w 6 -m 7 -noheader -out {}", file("data")));
    fs::write(file("temporary"), &fs::read(file("data")).unwrap()[..256]).unwrap();
    let unwrap = |name, mechanism| {
        let command =
            format!("unWrapKey -f {} -w 7 -m {mechanism} -noheader -l {name} -kc 4 -kt 31", file(name));
        let output = execute(command).stdout;
        output.split_once("Key Handle: ").unwrap().1.split_whitespace().next().unwrap().to_owned()
    };
    let decrypts = |key: &str| {
        // The HSM checks the key before the data, which is invalid.
        let decrypt = format!("aesWrapUnwrap -m 0 -f {} -w {key} -out {}", file("temporary"), file("plain"));
        !singlecmd(&cluster, &decrypt).with_code(1).stdout.contains("does not decrypt data")
    };
    let servers = cluster.servers();
    cluster.write_servers(&servers[..1]);
    let temporary = unwrap("temporary", 8);
    assert!(!decrypts(&temporary));
    execute(format!("wrapKey -k {temporary} -w 6 -m 7 -noheader -out {}", file("again")));
    singlecmd(&cluster, &format!("deleteKey -k {temporary}")).with_code(1);
    cluster.write_servers(&servers[1..]);
    assert!(!decrypts(&unwrap("again", 7)));
    assert!(decrypts(&unwrap("data", 7)));
}

fn operate(cluster: &Cluster, command: &str) {
    run(hsmd(&[]).args(command.split(' ')).args(["--dir", utf8(&cluster.path(""))]), "").with_code(0);
}

/// Creates a key on one of two HSMs, and waits until the other has pulled it, along with everything before it.
fn replicate_from(cluster: &Cluster, node: usize) {
    let servers = cluster.servers();
    cluster.write_servers(&servers[node..=node]);
    singlecmd(cluster, "genSymKey -t 31 -s 32 -l later").with_code(0);
    cluster.write_servers(&servers);
    wait_until(|| matches!(keys_of(&key_listings(cluster))[..], [one, other] if one == other));
}
