//! The requests that everyday commands send. Across regions each round trip is slow, so a new one must be a decision.
//!
//! A request that counts toward a fault's `after N` must also keep its place, because users' transcripts name it by number.

use std::collections::BTreeMap;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, cli, console, hsmd, kmu, run, utf8};

use crate::daemon::metrics::{get, with_metrics};

/// How long the console may reuse a server's users.
const MAX_AGE: Duration = Duration::from_secs(5);

const WARNING: &str = "alice(CU), who can use key 6, has different credentials on server 1";

/// A copy within one cluster sends the same requests as a copy to a clone.
const REPLICATE_KEY: &str =
    "key replicate --filter key-reference=6 --source-cluster-id east --destination-cluster-id east";

/// A command, and the requests that it sends to two HSMs together. A dry run and its commit are two requests.
type Row = (&'static str, &'static str);

#[test]
fn the_console_as_a_co() {
    let table = [
        ("listUsers", "2 ListUsers"),
        ("info server 0", ""),
        ("getHSMInfo", "2 DescribeHsm"),
        ("createUser CU carol crypto12", "4 CreateUser, 2 RecallPast"),
        ("changePswd CU carol crypto34", "4 ChangePassword, 2 ListUsers"),
        ("deleteUser CU carol", "4 DeleteUser"),
        ("findAllKeys 3 0", "2 ListKeys"),
        ("setAttribute 6 134 0", "4 SetAttribute"),
        ("getMValue 3", "2 GetMValue"),
        (
            "compareHSM",
            "2 DescribeMutualTls, 4 GetMValue, 2 ListCertificates, 1 ListMembers, 2 PrintKeys, 2 PrintUsers",
        ),
        ("server 0\nsyncUser 3 1", "1 ExtractUser, 1 InsertUser, 1 ListMembers, 1 ListUsers, 2 PrintUsers"),
        ("server 0\nsyncKey 6 1", "1 ExtractKey, 1 InsertKey, 2 PrintUsers, 2 RecallPast"),
        ("server 0\nsyncHSM 1", "1 ListMembers, 2 PrintKeys, 2 PrintUsers"),
        ("logoutHSM", "2 Logout"),
    ];
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    check(cmu, (&login, "1 ListMembers, 2 Login"), &table);
}

#[test]
fn the_console_as_a_cu() {
    let table = [
        ("getKeyInfo 6", "2 DescribeKey"),
        ("getAttribute 6 3", "2 ReadAttributes"),
        ("shareKey 6 4 1", "2 ListUsers, 4 ShareKey"),
        ("setAttribute 6 3 renamed", "4 SetAttribute"),
        ("server 0\nsyncKey 6 1", "1 ExtractKey, 1 InsertKey, 2 InspectKey, 1 PrintUsers, 2 RecallPast"),
    ];
    check(cmu, ("loginHSM CU alice crypto12", "1 ListMembers, 2 Login"), &table);
}

#[test]
fn key_mgmt_util() {
    let table = [
        ("listUsers", "2 ListUsers"),
        ("genSymKey -t 31 -s 32 -l second", "1 ExtractKey, 1 GenerateKey, 1 InsertKey"),
        ("genSymKey -t 31 -s 32 -l brief -sess", "1 GenerateKey"),
        ("genECCKeyPair -i 2 -l other", "2 ExtractKey, 1 GenerateKey, 2 InsertKey"),
        ("findKey", "2 FindKeys"),
        ("findKey -l aes", "2 FindKeys"),
        ("getKeyInfo -k 6", "2 DescribeKey"),
        ("getAttribute -o 6 -a 3 -out label", "2 ReadAttributes"),
        ("sign -f label -k 8 -m 17 -out signature", "2 DescribeKey, 2 ReadAttributes, 4 Sign"),
        ("verify -f label -s signature -k 7 -m 17", "2 ReadAttributes, 2 Verify"),
        ("exportPubKey -k 7 -out public.pem", "2 ReadPublicKey"),
        ("wrapKey -k 9 -w 6 -out wrapped -m 4", "4 DescribeKey, 2 ReadAttributes, 1 WrapKey"),
        ("unWrapKey -f wrapped -w 6 -m 4", "2 DescribeKey, 1 ExtractKey, 1 InsertKey, 1 UnwrapKey"),
        ("exSymKey -k 9 -w 6 -out clear", "4 DescribeKey, 2 ReadAttributes, 1 UnwrapHost, 1 WrapKey"),
        (
            "imSymKey -f clear -t 31 -l imported -w 6",
            "2 DescribeKey, 1 ExtractKey, 1 InsertKey, 1 UnwrapKey, 1 WrapForImport",
        ),
        ("deleteKey -k 9", "4 DeleteKey, 2 DescribeKey"),
    ];
    check(key_tool, ("loginHSM -u CU -s alice -p crypto12", "1 ListMembers, 2 Login"), &table);
}

#[test]
fn cloudhsm_cli_as_an_admin() {
    let table = [
        ("user list", "2 ListMembers, 2 ListUsers"),
        ("cluster hsm-info", "2 DescribeHsm, 2 ListMembers"),
        (
            "user create --username carol --role crypto-user --password crypto12",
            "4 CreateUser, 4 ListMembers, 2 ListUsers",
        ),
        (
            "user change-password --username carol --role crypto-user --password crypto34",
            "4 ChangePassword, 4 ListMembers, 2 ListUsers",
        ),
        ("user delete --username carol --role crypto-user", "4 DeleteUser, 4 ListMembers, 2 ListUsers"),
        (
            "user replicate --username bob --role crypto-user --source-cluster-id east --destination-cluster-id east",
            "1 ExtractUser, 4 InsertUser, 6 ListMembers, 4 ListUsers, 4 PrintUsers, 2 RecallPast",
        ),
        (
            REPLICATE_KEY,
            "2 ExtractKey, 4 InsertKey, 8 InspectKey, 6 ListMembers, 4 ListUsers, 4 PrintUsers, 4 RecallPast, 2 SearchKeys",
        ),
    ];
    let login = format!("login --username admin --role admin --password {CO_PASSWORD}");
    check(interactive, (&login, "2 DescribePartition, 2 GetTicket, 4 ListMembers, 2 Login"), &table);
}

#[test]
fn cloudhsm_cli_as_a_crypto_user() {
    let table = [
        ("key list", "6 InspectKey, 2 ListMembers, 2 SearchKeys"),
        (
            "key generate-symmetric aes --key-length-bytes 32 --label second",
            "1 CreateKeys, 1 ExtractKeys, 2 InsertKeys, 2 InspectKey, 4 ListMembers, 2 ListUsers",
        ),
        (
            "key generate-asymmetric-pair ec --curve prime256v1 --public-label a --private-label b \
                --private-attributes sign=true",
            "1 CreateKeys, 1 ExtractKeys, 2 InsertKeys, 4 InspectKey, 4 ListMembers, 2 ListUsers",
        ),
        (
            "key set-attribute --filter attr.label=second --name label --value renamed",
            "2 DescribeKey, 4 ListMembers, 2 SearchKeys, 4 SetAttribute",
        ),
        (
            "key share --filter attr.label=renamed --username bob --role crypto-user",
            "2 DescribeKey, 4 ListMembers, 2 ListUsers, 2 SearchKeys, 4 ShareKey",
        ),
        (
            "crypto sign ecdsa --key-filter attr.label=b --hash-function sha256 --data AAAA",
            "1 InspectKey, 2 ListMembers, 2 SearchKeys, 1 Sign",
        ),
        (
            REPLICATE_KEY,
            "2 ExtractKey, 4 InsertKey, 8 InspectKey, 6 ListMembers, 4 ListUsers, 4 RecallPast, 2 SearchKeys",
        ),
        ("key delete --filter attr.label=renamed", "4 DeleteKey, 2 DescribeKey, 4 ListMembers, 2 SearchKeys"),
    ];
    check(
        interactive,
        (
            "login --username alice --role crypto-user --password crypto12",
            "2 DescribePartition, 2 GetTicket, 4 ListMembers, 2 Login",
        ),
        &table,
    );
}

#[test]
fn a_run_of_key_copies_fetches_the_users_once_and_any_other_command_forgets_them() {
    let (cluster, _daemon) = with_keys();
    for (between, fetches) in [("", 1), ("# a comment\n", 1), ("info server 0\n", 20)] {
        let lines = format!("syncKey 6 1\n{between}").repeat(20);
        let start = Instant::now();
        let sent = sent_by(&cluster, cmu, &format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{lines}"));
        let expiries = i64::try_from(start.elapsed().as_secs() / MAX_AGE.as_secs()).unwrap();
        assert!((fetches..=fetches + expiries).contains(&(sent["PrintUsers"] / 2)), "{between}: {sent:?}");
    }
}

#[test]
fn a_key_copy_notices_another_clients_change_after_five_seconds() {
    let (cluster, _daemon) = with_keys();
    let mut console = cluster.logged_in();
    console.send("server 0\nsyncKey 6 1\n");
    console.wait_for("syncKey success\nserver0>");
    let change = format!("loginHSM CO admin {CO_PASSWORD}\nserver 1\nchangePswd CU alice crypto34\ny\n");
    cluster.play(&change).with_code(0);
    sleep(MAX_AGE);
    console.send("syncKey 6 1\nsyncKey 6 1\n");
    let log = console.end().with_code(0).stderr;
    assert_eq!(log.matches(WARNING).count(), 2, "{log}");
}

#[test]
fn a_key_copy_notices_a_directives_change_at_once() {
    let script = "#! setup createUser CU alice crypto12\n#! setup loginHSM CU alice crypto12\n\
        #! setup genSymKey -t 31 -s 32 -l aes\nloginHSM CO admin password1\n\
        server 1\nchangePswd CU alice crypto34\nexit\nserver 0\nsyncKey 6 1\n\
        #! setup loginHSM CO admin password1\n#! setup changePswd CU alice crypto56\nsyncKey 6 1\n";
    let log = run(&mut console(&["--dev", "2", "--yes"]), script).with_code(0).stderr;
    assert_eq!(log.matches(WARNING).count(), 1, "{log}");
}

type Tool = fn(&Cluster) -> Command;

fn cmu(cluster: &Cluster) -> Command {
    console(&[utf8(&cluster.config()), "--yes"])
}

fn key_tool(cluster: &Cluster) -> Command {
    kmu(&[utf8(&cluster.config())])
}

fn interactive(cluster: &Cluster) -> Command {
    cli(&["interactive", "--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg"))])
}

/// Starts two HSMs with the CUs alice and bob, and alice's AES key 6 and EC keys 7 and 8.
fn with_keys() -> (Cluster, Process) {
    let cluster = Cluster::activated(2);
    cluster.configure_applications(|entry| entry["cluster_id"] = "east".into());
    let daemon = with_metrics(&cluster);
    let users = "createUser CU alice crypto12\ncreateUser CU bob crypto12";
    sent_by(&cluster, cmu, &format!("loginHSM CO admin {CO_PASSWORD}\n{users}"));
    let keys = "genSymKey -t 31 -s 32 -l aes\ngenECCKeyPair -i 2 -l ec";
    sent_by(&cluster, key_tool, &format!("loginHSM -u CU -s alice -p crypto12\n{keys}"));
    (cluster, daemon)
}

/// Runs each row in a session of its own, and compares what it sends beyond a session that only logs in.
fn check(tool: Tool, (login, of_login): (&str, &str), table: &[Row]) {
    let (cluster, _daemon) = with_keys();
    // Unless an HSM counts requests for a fault, `cloudhsm-cli` leaves out a `ListMembers` whenever it is quick enough.
    run(&mut hsmd(&["fault", utf8(&cluster.path("")), "server 1 dies after 100000"]), "").with_code(0);
    let baseline = sent_by(&cluster, tool, login);
    let mut rows = vec![(login, of_login, baseline.clone())];
    for (command, expected) in table {
        let sent = sent_by(&cluster, tool, &format!("{login}\n{command}"));
        rows.push((command, expected, minus(sent, &baseline)));
    }
    let mut differences = Vec::new();
    for (command, expected, sent) in rows {
        let sent: Vec<_> = sent.iter().map(|(operation, count)| format!("{count} {operation}")).collect();
        let sent = sent.join(", ");
        if sent != expected {
            differences.push(format!("{command:?} sends {sent:?}, not {expected:?}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Numbers of requests, by operation.
type Counts = BTreeMap<String, i64>;

fn sent_by(cluster: &Cluster, tool: Tool, script: &str) -> Counts {
    let before = served(cluster);
    run(tool(cluster).current_dir(cluster.path("")), &format!("{script}\n")).with_code(0);
    minus(served(cluster), &before)
}

fn served(cluster: &Cluster) -> Counts {
    let mut counts = Counts::new();
    for line in get(cluster, "/metrics").body.lines().filter(|line| line.starts_with("hsmd_requests_total{"))
    {
        let (_, rest) = line.split_once("operation=\"").unwrap();
        let (operation, _) = rest.split_once('"').unwrap();
        let (_, count) = rest.rsplit_once(' ').unwrap();
        *counts.entry(operation.to_owned()).or_default() += count.parse::<i64>().unwrap();
    }
    counts
}

fn minus(mut counts: Counts, others: &Counts) -> Counts {
    for (operation, count) in others {
        *counts.entry(operation.clone()).or_default() -= count;
    }
    counts.retain(|_, count| *count != 0);
    counts
}
