//! `hsmd audit`: the log is exported, pruned and verified, on a running HSM and on a stopped one.

use std::fs;
use std::path::PathBuf;

use protocol::Operation;
use protocol::flags::Flags;
use protocol::key::{Curve, GenerateByTemplate, KeySpec, KeyTemplate, Lifetime};
use protocol::user::UserType;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, hsmd, kmu, run, utf8};
use testutils::raw_client::{LONG_TIMEOUTS, connect, dial, login, send};

fn audit(arguments: &[&str]) -> Exited {
    run(&mut hsmd(&[&["audit"], arguments].concat()), "")
}

/// Adds two records to the log.
fn log_in(cluster: &Cluster) {
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\nlogoutHSM\n")).with_code(0);
}

/// Returns the sequence numbers in a log.
fn numbers(log: &str) -> Vec<u64> {
    let lines = log.lines().filter_map(|line| line.strip_prefix("Sequence No : 0x"));
    lines.map(|number| u64::from_str_radix(number, 16).unwrap()).collect()
}

#[test]
fn exports_chain_with_each_other_and_with_the_remaining_log() {
    let cluster = Cluster::activated(1);
    let hsm = cluster.path("hsm0");
    let piece = |number: u32| cluster.path(&format!("piece{number}"));
    let mut next = 0;
    for number in 0..4 {
        let daemon = cluster.run();
        log_in(&cluster);
        // The HSM is stopped in every other round.
        let _running = (number % 2 == 0).then_some(daemon);
        audit(&["export", utf8(&hsm), utf8(&piece(number))]).with_code(0);
        let before = numbers(&audit(&[utf8(&hsm)]).with_code(0).stdout);
        assert_eq!(before[0], next);
        let printed = audit(&["prune", utf8(&hsm), utf8(&piece(number))]).with_code(0).stdout;
        assert!(printed.starts_with(&format!("Pruned audit records {:#x} to ", before[0])), "{printed}");
        assert_eq!(audit(&[utf8(&hsm)]).with_code(0).stdout, "");
        next = before.last().unwrap() + 1;
    }
    let daemon = cluster.run();
    log_in(&cluster);
    let pieces: Vec<PathBuf> = (0..4).map(piece).collect();
    let all: Vec<&str> =
        ["verify"].into_iter().chain(pieces.iter().map(|path| utf8(path))).chain([utf8(&hsm)]).collect();
    let joined = audit(&all).with_code(0).stdout;
    assert_eq!(joined.lines().count(), 5, "{joined}");
    audit(&["verify", utf8(&piece(1)), utf8(&piece(2))]).with_code(0);
    let gap = audit(&["verify", utf8(&piece(0)), utf8(&piece(2))]).with_code(1).stderr;
    assert!(
        gap.contains(&format!("{}: does not start where the previous file ends", utf8(&piece(2)))),
        "{gap}"
    );
    let last = numbers(&audit(&[utf8(&hsm)]).with_code(0).stdout);
    assert_eq!(last[0], next, "the chain goes on");
    // Pruning is idempotent.
    audit(&["prune", utf8(&hsm), utf8(&piece(3))]).with_code(0);
    drop(daemon);
    audit(&["prune", utf8(&hsm), utf8(&piece(3))]).with_code(0);
    assert_eq!(numbers(&audit(&[utf8(&hsm)]).with_code(0).stdout), last);
}

#[test]
fn exports_may_overlap() {
    let cluster = Cluster::activated(2);
    let hsm = cluster.path("hsm0");
    let early = cluster.path("early");
    let late = cluster.path("late");
    audit(&["export", utf8(&hsm), utf8(&early)]).with_code(0);
    // Nothing was pruned, and there are no new records.
    audit(&["verify", utf8(&early), utf8(&hsm)]).with_code(0);
    let _daemon = cluster.run();
    log_in(&cluster);
    audit(&["export", utf8(&hsm), utf8(&late)]).with_code(0);
    audit(&["verify", utf8(&early), utf8(&late), utf8(&hsm)]).with_code(0);
    for wrong in [[&late, &early], [&early, &cluster.path("hsm1")]] {
        let error = audit(&["verify", utf8(wrong[0]), utf8(wrong[1])]).with_code(1).stderr;
        assert!(error.contains("does not start where the previous file ends"), "{error}");
    }
}

#[test]
fn altered_and_foreign_exports_are_refused() {
    let cluster = Cluster::activated(2);
    let hsm = cluster.path("hsm0");
    let piece = cluster.path("piece");
    let bad = cluster.path("bad");
    audit(&["export", utf8(&hsm), utf8(&piece)]).with_code(0);
    let there = audit(&["export", utf8(&hsm), utf8(&piece)]).with_code(1).stderr;
    assert!(there.ends_with("piece: already exists\n"), "{there}");
    let whole = fs::read_to_string(&piece).unwrap();
    let lines: Vec<&str> = whole.lines().collect();
    let without = |at: usize| {
        lines[..at].iter().chain(&lines[at + 1..]).map(|line| format!("{line}\n")).collect::<String>()
    };
    let mut altered: Vec<String> = (0..lines.len()).map(without).collect();
    altered.push(whole.replacen("CN_LOGIN", "CN_LOGOUT", 1));
    altered.push(whole.replacen("\"user\":\"admin\"", "\"user\":\"bdmin\"", 1));
    altered.push(format!("{whole}{}\n", lines[1]));
    altered.push(String::new());
    for handles in ["7", r#"7,"private_key":7,"public_key":0"#, r#"6,"private_key":7,"public_key":6"#] {
        altered.push(whole.replacen(r#""admin","key":null"#, &format!(r#""admin","key":{handles}"#), 1));
    }
    for (number, content) in altered.iter().enumerate() {
        assert_ne!(*content, whole, "{number}");
        fs::write(&bad, content).unwrap();
        for command in [&["verify", utf8(&bad)][..], &["prune", utf8(&hsm), utf8(&bad)]] {
            let error = audit(command).with_code(1).stderr;
            assert!(error.contains(utf8(&bad)), "{number}: {error}");
        }
    }
    // This export is valid by itself, but does not cover all the records that would be pruned.
    let second: serde_json::Value = serde_json::from_str(lines[2]).unwrap();
    let begin = format!("{{\"audit_log_after\":{{\"sequence\":0,\"link\":{}}}}}\n", second["previous"]);
    fs::write(&bad, begin + &lines[2..].join("\n")).unwrap();
    audit(&["verify", utf8(&bad)]).with_code(0);
    let error = audit(&["prune", utf8(&hsm), utf8(&bad)]).with_code(1).stderr;
    assert!(error.contains("records 0x0 to 0x0 were neither pruned nor exported to it"), "{error}");
    let other = cluster.path("hsm1");
    let error = audit(&["prune", utf8(&other), utf8(&piece)]).with_code(1).stderr;
    assert!(error.contains("not pruned: it is not a segment of this HSM's audit log"), "{error}");
    audit(&["verify", utf8(&piece)]).with_code(0);
}

#[test]
fn records_can_be_printed_as_json_lines() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    cluster.play("loginHSM CO mallory guess123\nloginHSM CO mallory guess456\n").with_code(1);
    drop(daemon);
    cluster.run().signal("-TERM");
    let json = audit(&["--json", utf8(&cluster.path("hsm0"))]).with_code(0).stdout;
    let records: Vec<serde_json::Value> =
        json.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!((&records[0]["command"], &records[0]["sequence"]), (&"CN_INIT_TOKEN".into(), &0.into()));
    let record = records.iter().find(|record| record["user"] == "mallory").unwrap();
    assert_eq!(record["unauthenticated"]["count"], 1);
    assert!(record["unauthenticated"]["from"][0].as_str().unwrap().starts_with("127."), "{record}");
    assert!(record["result"].as_str().unwrap().contains("This user doesn't exist"));
}

#[tokio::test]
async fn a_pair_from_templates_is_logged_with_both_handles() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    cluster.logged_in().command("createUser CU alice crypto12\ny");
    let template = KeyTemplate {
        label: String::new(),
        id: String::new(),
        flags: Flags::default(),
        extractable: false,
        lifetime: Lifetime::Token,
    };
    let generate = GenerateByTemplate { spec: KeySpec::Ec(Curve::P256), templates: vec![template; 2] };

    let link = connect(&dial(&cluster, 0), &LONG_TIMEOUTS).await.unwrap();
    let (link, _) = send(link, login(UserType::Cu, "alice", "crypto12")).await.unwrap();
    let (_, response) = send(link, generate.into_request()).await.unwrap();
    assert!(response.is_ok());

    let log = audit(&[utf8(&cluster.path("hsm0"))]).with_code(0).stdout;
    assert!(log.contains("Priv/Secret Key Handle : 7\nPublic Key Handle : 6\n"), "{log}");
}

/// The records have the same lines as in AWS's audit log.
#[test]
fn records_have_the_format_of_aws() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    cluster.play(&format!("{login}\ncreateUser CU alice alicepassword\ny\nlogoutHSM\n")).with_code(0);
    cluster.play("loginHSM CU ExampleUser guess123\n").with_code(1);
    let commands = cluster.path("commands");
    fs::write(
        &commands,
        "loginHSM -u CU -s alice -p alicepassword\ngenECCKeyPair -i 2 -l pair\ndeleteKey -k 6\nlogoutHSM\n",
    )
    .unwrap();
    run(&mut kmu(&[utf8(&cluster.config()), "scriptfile", utf8(&commands)]), "").with_code(0);
    let log = audit(&[utf8(&cluster.path("hsm0"))]).with_code(0).stdout;
    drop(daemon);
    // Compare from the opcode on, because the earlier lines vary.
    let records = log.split("Opcode : ").skip(1).map(without_session);
    // Ignore the extraction of new keys for copying to other HSMs.
    let records: Vec<String> = records.filter(|record| !record.starts_with("CN_EXTRACT_MASKED")).collect();
    assert!(log.contains("\nSequence No : 0x0\nReboot counter : 0x0\n"), "{log}");
    let success = |opcode: &str, rest: &str| format!("{opcode}\nResponse : 0:HSM Return: SUCCESS\n{rest}");
    let key_record = |opcode: &str, private: u32, public: u32| {
        let fields = format!("Priv/Secret Key Handle : {private}\nPublic Key Handle : {public}\n");
        success(opcode, &format!("Log type : MGMT_KEY_DETAILS_LOG (1)\n{fields}"))
    };
    let user_record = |opcode: &str| {
        let user = "User Name : alice\nUser Type : CN_CRYPTO_USER (1)\n";
        success(opcode, &format!("Log type : MGMT_USER_DETAILS_LOG (2)\n{user}"))
    };
    assert_eq!(records[0], success("CN_INIT_TOKEN (0x1)", "Log type : MINIMAL_LOG_ENTRY (0)\n"));
    let unknown = "CN_LOGIN (0xd)\n\
        Response : 206:HSM Error: This user doesn't exist\n\
        Log type : MGMT_USER_DETAILS_LOG (2)\n\
        User Name : ExampleUser\n\
        User Type : CN_CRYPTO_USER (1)\n";
    let last = &records[records.len() - 5..];
    assert_eq!(
        last,
        [
            unknown.to_owned(),
            user_record("CN_LOGIN (0xd)"),
            key_record("CN_GENERATE_KEY_PAIR (0x19)", 7, 6),
            key_record("CN_DESTROY_OBJECT (0x11)", 6, 0),
            user_record("CN_LOGOUT (0xe)"),
        ]
    );
}

/// Returns one record, without the line that identifies the connection.
fn without_session(record: &str) -> String {
    let (record, _) = record.split_once("\n\n").unwrap_or((record, ""));
    let lines = record.lines().filter(|line| !line.starts_with("Session Handle : "));
    lines.map(|line| format!("{line}\n")).collect()
}
