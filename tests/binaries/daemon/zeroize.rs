//! `hsmd zeroize` destroys an HSM's keys, after which the HSM can rejoin its cluster.

use std::fs;
use std::path::Path;

use testutils::cluster::Cluster;
use testutils::process::{Exited, Process, hsmd, run, utf8};
use testutils::test_keys::rsa_key;

use crate::consistency::replication::{key_listings, keys_of, run_as_co, singlecmd, start_two_hsms};
use crate::daemon::certificates::openssl;
use crate::hints::followed_hints::between;

fn zeroize(cluster: &Cluster, typed: &str) -> Exited {
    run(&mut hsmd(&["zeroize", utf8(&cluster.path("hsm1"))]), &format!("{typed}\n"))
}

fn stop(hsm: Process) {
    hsm.signal("-TERM");
    hsm.end().with_code(0);
}

fn id_of(hsm: &Process) -> String {
    hsm.log().split("hsm_id=").nth(1).unwrap().split_whitespace().next().unwrap().to_owned()
}

/// Returns the name and content of each of the HSM's files, sorted by name.
fn content(cluster: &Cluster) -> Vec<(String, Vec<u8>)> {
    let entries = fs::read_dir(cluster.path("hsm1")).unwrap().map(|entry| entry.unwrap());
    let named = |entry: fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
    let mut names: Vec<_> = entries.map(named).collect();
    names.sort();
    let read = |name: String| {
        let bytes = fs::read(cluster.path(&format!("hsm1/{name}"))).unwrap();
        (name, bytes)
    };
    names.into_iter().map(read).collect()
}

fn file<'a>(content: &'a [(String, Vec<u8>)], name: &str) -> Option<&'a [u8]> {
    content.iter().find(|(found, _)| found == name).map(|(_, bytes)| bytes.as_slice())
}

#[test]
fn only_a_stopped_hsm_is_zeroized_and_only_if_its_id_is_typed() {
    let (cluster, first, second) = start_two_hsms();
    let id = id_of(&second);
    let error = zeroize(&cluster, &id).with_code(1);
    assert!(error.stderr.contains("this HSM is running; stop it before you zeroize it"), "{}", error.stderr);
    let other = id_of(&first);
    stop(second);
    let before = content(&cluster);
    for typed in ["", "y", &other] {
        let error = zeroize(&cluster, typed).with_code(1);
        assert!(error.stderr.contains(&format!("not zeroized: that is not {id}")), "{}", error.stderr);
    }
    let whole = run(&mut hsmd(&["zeroize", utf8(&cluster.path(""))]), "").with_code(1);
    assert!(whole.stderr.contains("a cluster's directory"), "{}", whole.stderr);
    // Ignore the store, which records that it was opened.
    let without_store = |mut files: Vec<(String, Vec<u8>)>| {
        files.retain(|(name, _)| name != "hsm.redb");
        files
    };
    assert!(without_store(content(&cluster)) == without_store(before));
    let second = cluster.run_hsm(1);
    assert!(run_as_co(&cluster, "listUsers").with_code(0).stdout.matches("alice").count() == 2);
    drop((first, second));
}

#[test]
fn a_zeroized_member_empties_no_other_and_rejoins_with_the_users_and_keys_of_the_cluster() {
    let (cluster, first, second) = start_two_hsms();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(0);
    let id = id_of(&second);
    let held_before = key_listings(&cluster);
    stop(second);
    let before = content(&cluster);
    let zeroized = zeroize(&cluster, &id).with_code(0);
    assert!(zeroized.stdout.ends_with(&format!("Zeroized {id}\n")), "{}", zeroized.stdout);
    let after = content(&cluster);
    for name in ["cluster.crt", "customerCA.crt"] {
        assert!(file(&before, name).is_some() && file(&after, name).is_none(), "{name}");
    }
    assert_ne!(file(&before, "master.key"), file(&after, "master.key"));
    let store = file(&after, "hsm.redb").unwrap();
    let hashes = store.windows(9).filter(|part| part == b"$argon2id").count();
    assert_eq!(hashes, 1, "the first password's");
    let audit = run(&mut hsmd(&["audit", utf8(&cluster.path("hsm1"))]), "").with_code(0).stdout;
    let (earlier, last) = audit.rsplit_once("Opcode : ").unwrap();
    assert!(last.starts_with("CN_ZEROIZE_HSM (0x1009)") && earlier.contains("alice"), "{last}");

    // An uninitialized HSM does not take part in replication.
    let second = cluster.run_hsm(1);
    second.wait_for_log("not initialized");
    first.wait_for_log("replication from this member has failed");
    let both = cluster.servers();
    cluster.write_servers(&both[..1]);
    assert_eq!(key_listings(&cluster), held_before[..1]);
    stop(second);

    let dir = cluster.path("hsm1");
    let member = cluster.path("hsm0");
    let join = ["cluster", "initialize", "--dir", utf8(&dir), "--member", utf8(&member)];
    let joined = run(&mut hsmd(&join), "").with_code(0).stdout;
    assert!(joined.contains("are those of the cluster") && !joined.contains("PRECO"), "{joined}");
    run(&mut hsmd(&join), "").with_code(1);
    let _second = cluster.run_hsm(1);
    cluster.write_servers(&both[1..]);
    cluster.play("loginHSM PRECO admin password\n").with_code(1);
    cluster.write_servers(&both);
    assert_eq!(keys_of(&key_listings(&cluster)), ["6(o)"; 2]);
    assert_eq!(key_listings(&cluster), held_before);
    run_as_co(&cluster, "compareHSM").with_code(0);
    let audit = run(&mut hsmd(&["audit", utf8(&dir)]), "").with_code(0).stdout;
    assert!(audit.split_once("CN_ZEROIZE_HSM").unwrap().1.contains("CN_REJOIN_CLUSTER"), "{audit}");
}

#[test]
fn an_hsm_that_only_looks_uninitialized_keeps_a_copy_of_its_store() {
    let (cluster, _first, second) = start_two_hsms();
    run_as_co(&cluster, "server 1\ncreateUser CU only_here crypto123\ny").with_code(0);
    stop(second);
    let dir = cluster.path("hsm1");
    let csr = openssl(&dir, &["x509", "-x509toreq", "-in", "cluster.crt", "-signkey", "cluster.key"]);
    fs::write(dir.join("cluster.csr"), csr).unwrap();

    let member = cluster.path("hsm0");
    let join = ["cluster", "initialize", "--dir", utf8(&dir), "--member", utf8(&member)];
    let warning = run(&mut hsmd(&join), "").with_code(0).stderr;
    assert!(warning.contains("hsm.redb.bak"), "{warning}");

    fs::rename(dir.join("hsm.redb.bak"), dir.join("hsm.redb")).unwrap();
    let _second = cluster.run_hsm(1);
    assert!(run_as_co(&cluster, "listUsers").with_code(0).stdout.contains("only_here"));
}

#[test]
fn zeroizing_names_the_copies_that_it_leaves() {
    let cluster = Cluster::new(2);
    let id = format!("hsm-{}", between(&zeroize(&cluster, "").stdout, "hsm-", " "));
    let backup = cluster.path("hsm1/old");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm1")), "--out", utf8(&backup)]), "").with_code(0);
    fs::copy(cluster.path("hsm1/hsm.redb"), cluster.path("hsm1/hsm.redb.bak")).unwrap();
    fs::write(cluster.path("hsm1/hsm.redb.bak2"), "damaged").unwrap();

    let log = zeroize(&cluster, &id).with_code(0).stderr;

    let named: Vec<_> = log.lines().map(|line| between(line, "hsm1/", " was not erased")).collect();
    assert_eq!(named, ["hsm.redb.bak", "hsm.redb.bak2", "old", "old.key"]);
    assert!(named.iter().all(|name| cluster.path("hsm1").join(name).exists()));
}

#[test]
fn rejoining_never_leaves_the_default_password() {
    let (cluster, first, second) = start_two_hsms();
    let id = id_of(&second);
    stop(first);
    stop(second);
    // Give the cluster an owner CA of a kind that AWS accepts.
    fs::write(cluster.path("ca.key"), rsa_key("owner")).unwrap();
    let ca = openssl(&cluster.path(""), &["req", "-new", "-x509", "-key", "ca.key", "-subj", "/CN=owner"]);
    fs::write(cluster.path("customerCA.crt"), ca).unwrap();
    reissue(&cluster.path("hsm0"), &cluster.path(""), "ca.key");
    let [hsm, away, certificate, anchor] =
        ["hsm1", "away/hsm1", "hsm0/cluster.crt", "hsm0/customerCA.crt"].map(|name| cluster.path(name));
    let initialize = |dir: &Path| {
        let files = ["--signed-cert", utf8(&certificate), "--trust-anchor", utf8(&anchor)];
        run(hsmd(&["cluster", "initialize", "--dir", utf8(dir)]).args(files), "")
    };
    zeroize(&cluster, &id).with_code(0);
    fs::create_dir(cluster.path("away")).unwrap();
    fs::rename(&hsm, &away).unwrap();
    let error = initialize(&away).with_code(1).stderr;
    assert!(error.contains("must get the users of its cluster"), "{error}");
    fs::rename(&away, &hsm).unwrap();
    let backup = cluster.path("backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 1);
    let mut from_clone =
        hsmd(&["cluster", "initialize", "--dir", utf8(&hsm), "--member", utf8(&clone.path("hsm0"))]);
    assert!(run(&mut from_clone, "").with_code(1).stderr.contains("belongs to another cluster"));
    for dir in [hsm, cluster.path("")] {
        initialize(&dir).with_code(0);
        let daemon = cluster.run();
        cluster.play("server 1\nloginHSM PRECO admin password\n").with_code(1);
        cluster.play("loginHSM CU alice crypto12\n").with_code(0);
        stop(daemon);
        zeroize(&cluster, &id).with_code(0);
    }
}

/// Reissues the certificate of the HSM in `hsm` from the CA in `ca_directory`.
pub(crate) fn reissue(hsm: &Path, ca_directory: &Path, ca_key: &str) {
    let ca = ca_directory.join("customerCA.crt");
    let request = openssl(hsm, &["x509", "-x509toreq", "-in", "cluster.crt", "-signkey", "cluster.key"]);
    fs::write(ca_directory.join("request"), request).unwrap();
    let signed =
        openssl(ca_directory, &["x509", "-req", "-in", "request", "-CA", utf8(&ca), "-CAkey", ca_key]);
    fs::write(hsm.join("cluster.crt"), signed).unwrap();
    fs::write(hsm.join("customerCA.crt"), fs::read(ca).unwrap()).unwrap();
}
