//! `#! next key` and `#! next user` give real handles and IDs to the keys and users of a test cluster.

use std::fs;
use std::path::Path;

use client::ops::KeyValue;
use client::{Client, Settings};
use cloudhsm::internal::runner::{ClusterPlan, Preparation, Runner, Tool};
use protocol::flags::Flags;
use protocol::key::{KeyTemplate, KeyType, Lifetime};
use testutils::cluster::{Cluster, listed_users};
use testutils::needs;
use testutils::process::{Exited, console, hsmd, kmu, program_path, run, utf8};

const ALICE: &str = "#! setup createUser CU alice crypto123\n";
const LOGIN: &str = "loginHSM -u CU -s alice -p crypto123\n";
const TOKEN_KEY: &str = "genSymKey -t 31 -s 16 -l token\n";
const SESSION_KEY: &str = "genSymKey -t 31 -s 16 -l session -sess\n";
const PAIR: &str = "genECCKeyPair -i 2 -l pair\n";
const ADMIN: &str = "loginHSM CO admin password1\n";
const ON_CLONE: &str = "#! tool key_mgmt_util on clone\n";

#[test]
fn keys_take_the_chosen_handles_in_order_and_then_their_own() {
    let home = tempfile::tempdir().unwrap();
    let masked = home.path().join("masked");
    let masked = utf8(&masked);
    let script = format!(
        "#! next key 262177 0x40020\n#! next key 4294967295 100 6 70\n{PAIR}{TOKEN_KEY}{SESSION_KEY}\
         extractMaskedObject -o 4294967295 -out {masked}\ninsertMaskedObject -f {masked}\n{PAIR}{TOKEN_KEY}"
    );
    let played = keys(&script).with_code(0);
    assert_eq!(handles(&played), [262_177, 262_176, 4_294_967_295, 100, 6, 70, 101, 102]);
    assert!(!played.stderr.contains("warning"), "{}", played.stderr);
}

#[test]
fn a_failed_creation_takes_no_number() {
    let script = format!("#! next key 500\ngenSymKey -t 31 -s 16 -l shared -u 99\n{TOKEN_KEY}");
    assert_eq!(handles(&keys(&script)), [500]);
}

#[test]
fn the_console_shares_and_copies_keys_with_chosen_numbers() {
    let script = format!(
        "{ALICE}#! next user 9\n#! setup createUser CU bob crypto123\n#! setup loginHSM CU alice crypto123\n#! clone 1\n\
         #! next key 262177 4294967295\n#! setup {TOKEN_KEY}\
         #! setup key generate-symmetric aes --label cli --key-length-bytes 16\n\
         loginHSM CU alice crypto123\nserver 0\nshareKey 262177 9 1\ny\nsyncKey 262177 2\nsyncKey 4294967295 2\nexit\n\
         getKeyInfo 4294967295\n"
    );
    let played = run(&mut console(&["--dev", "2"]), &script).with_code(0);
    assert_eq!(played.stdout.matches("Owned by user 3").count(), 3, "{}", played.stdout);
}

/// These handles are the first that the clone's HSM, which is node 2, would assign.
#[test]
fn no_clone_repeats_a_chosen_handle() {
    let take = format!("#! next key 262150 262151\n{SESSION_KEY}{TOKEN_KEY}deleteKey -k 262151\n");
    let before = keys(&format!("{take}#! clone 1\n{ON_CLONE}{LOGIN}{TOKEN_KEY}")).with_code(0);
    let after = keys(&format!("#! clone 1\n{LOGIN}{take}{ON_CLONE}{LOGIN}{TOKEN_KEY}")).with_code(0);
    assert_eq!([handles(&before), handles(&after)], [[262_150, 262_151, 262_152]; 2]);
}

#[test]
fn a_handle_that_the_clone_took_is_gone_for_the_original() {
    let script = format!(
        "#! next key 6\n#! clone 1\n{ON_CLONE}{LOGIN}{TOKEN_KEY}#! tool key_mgmt_util on original\n{LOGIN}{TOKEN_KEY}"
    );
    assert_eq!(handles(&keys(&script).with_code(0)), [6, 7]);
    // Here the clone runs in another process than the original.
    let mut exec = hsmd(&["exec", "--", "sh", "-c", r#""$0" "$CLOUDHSM_CONSOLE_CONFIG""#]);
    exec.arg(program_path("key_mgmt_util"));
    assert_eq!(
        handles(&run(&mut exec, &script.replace("alice -p crypto123", "app -p password1")).with_code(0)),
        [6, 7]
    );
}

#[test]
fn another_hsm_skips_the_handle_of_a_session_key_that_it_never_saw() {
    let script = format!("#! next key 131078\n{SESSION_KEY}#! server 0 is down\n{SESSION_KEY}");
    assert_eq!(handles(&keys(&script)), [131_078, 131_079]);
}

#[test]
fn the_last_handle_of_a_node_brings_back_no_earlier_one() {
    let script = format!(
        "{TOKEN_KEY}deleteKey -k 6\n#! next key 7 131071\n{SESSION_KEY}deleteKey -k 7\n{TOKEN_KEY}{TOKEN_KEY}\
         deleteKey -k 8\n{TOKEN_KEY}"
    );
    assert_eq!(handles(&keys(&script).with_code(0)), [6, 7, 131_071, 8, 9]);
}

#[test]
fn a_restart_changes_no_numbering() {
    for chosen in ["262177 9000000", "4294967295 20", "131071 50", "131071 6"] {
        let first = format!("{ALICE}{LOGIN}#! next key {chosen}\n{SESSION_KEY}{SESSION_KEY}");
        let second = format!("{SESSION_KEY}{TOKEN_KEY}");
        let home = tempfile::tempdir().unwrap();
        let mut restarted = handles(&kept(home.path(), &first).with_code(0));
        restarted.extend(handles(&kept(home.path(), &format!("{LOGIN}{second}")).with_code(0)));
        let at_once = run(&mut kmu(&["--dev", "1"]), &format!("{first}{second}")).with_code(0);
        assert_eq!(restarted, handles(&at_once), "{chosen}");
    }
}

#[test]
fn a_kept_cluster_remembers_taken_numbers_and_forgets_the_others() {
    let home = tempfile::tempdir().unwrap();
    let first = kept(home.path(), &format!("{ALICE}{LOGIN}#! next key 131078 500\n{SESSION_KEY}"));
    assert!(first.with_code(0).stderr.contains("key_mgmt_util: warning: never taken: next key 500\n"));
    let script =
        format!("{LOGIN}{TOKEN_KEY}#! clone 1\n{ON_CLONE}{LOGIN}{TOKEN_KEY}#! next key 500\n{TOKEN_KEY}");
    assert_eq!(handles(&kept(home.path(), &script).with_code(0)), [6, 131_079, 500]);
}

#[test]
fn a_cluster_from_a_backup_repeats_no_deleted_handle() {
    let home = tempfile::tempdir().unwrap();
    let [east, west, backup] = ["east", "west", "backup"].map(|name| home.path().join(name));
    kept(&east, &format!("{ALICE}{LOGIN}#! next key 131078\n{TOKEN_KEY}deleteKey -k 131078\n")).with_code(0);
    run(&mut hsmd(&["backup", utf8(&east.join("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let mut init = hsmd(&["cluster", "init", "--nodes", "1", "--dir", utf8(&west)]);
    run(init.args(["--from-backup", utf8(&backup)]), "").with_code(0);
    assert_eq!(handles(&kept(&west, &format!("{LOGIN}{TOKEN_KEY}")).with_code(0)), [131_079]);
}

#[test]
fn a_user_has_the_chosen_id_on_every_hsm_and_later_ones_follow() {
    let script = format!(
        "#! clone 1\n#! next user 9 0x10\n{ADMIN}createUser CU ann crypto123\ny\n#! server 1 restarts\n\
         #! tool cloudhsm_mgmt_util\n{ADMIN}createUser CO bob crypto123\ny\ncreateUser CU cy crypto123\ny\nlistUsers\n"
    );
    let played = run(&mut console(&["--dev", "2"]), &script).with_code(0);
    let users = ["1 CO admin", "2 AU app_user", "9 CU ann", "16 CO bob", "17 CU cy"];
    assert_eq!(listed_users(&played.stdout), [users; 3]);
}

#[test]
fn a_chosen_id_stays_with_its_user_on_a_clone() {
    let script = format!(
        "#! clone 1\n#! next user 3 9\n#! setup createUser CU ann crypto123\n#! setup createUser CU bob crypto123\n\
         {ADMIN}server 1\ncreateUser CU cy crypto123\ny\nexit\nserver 0\nsyncUser 9 1\nexit\nlistUsers\n"
    );
    let played = run(&mut console(&["--dev", "1"]), &script).with_code(0);
    assert_eq!(listed_users(&played.stdout)[1][2..], ["4 CU cy", "9 CU bob"]);
}

#[test]
fn no_user_follows_the_highest_id() {
    let script =
        format!("#! next user 4294967294\n{ALICE}{ADMIN}createUser CU bob crypto123\ny\nlistUsers\n");
    let played = run(&mut console(&["--dev", "1"]), &script).with_code(1);
    assert_eq!(listed_users(&played.stdout)[0][2..], ["4294967294 CU alice"]);
}

#[test]
fn an_impossible_number_ends_the_script_with_the_reason() {
    let form = "the form is: #! next key HANDLE… | next user ID…";
    let on_clone = format!("#! clone 1\n{ON_CLONE}{LOGIN}{TOKEN_KEY}#! tool key_mgmt_util on original\n");
    let ended = format!("#! next key 50\n{SESSION_KEY}deleteKey -k 50\n");
    for (before, directive, reason) in [
        ("", "key 5", "handles run from 6 to 4294967295"),
        ("", "key 4294967296", form),
        ("", "key", form),
        ("", "user nine", form),
        (TOKEN_KEY, "key 7 6", "a key already has the handle 6"),
        (SESSION_KEY, "key 6", "a key already has the handle 6"),
        (&on_clone, "key 262150", "a key already has the handle 262150"),
        (&format!("{TOKEN_KEY}deleteKey -k 6\n"), "key 6", "6 is the handle of a deleted key"),
        ("", "key 50 0x32", "the handle 50 has been chosen before"),
        (&ended, "key 50", "the handle 50 has been chosen before"),
        ("", "user 3", "must be at least 4"),
        ("", "user 9 8", "must be at least 10"),
        ("", "user 4294967295", "the highest user ID is 4294967294"),
    ] {
        let played = keys(&format!("{before}#! next {directive}\nlistUsers\n")).with_code(2);
        assert!(played.stderr.contains(reason), "{directive}: {}", played.stderr);
        assert!(!played.stderr.contains("never taken") && !played.stdout.contains("app_user"), "{directive}");
    }
}

#[test]
fn other_lines_with_the_word_mean_what_they_did() {
    let comments = keys(&format!("#!next key 50\n#!text\n# next key 50\n{TOKEN_KEY}")).with_code(0);
    assert_eq!((handles(&comments), comments.stderr.contains("warning")), (vec![6], false));
    for line in ["#! next steps", "#! next", "#! text key 50", "#! Next key 50"] {
        let played = keys(&format!("{line}\n{TOKEN_KEY}")).with_code(0);
        assert!(played.stderr.contains("not a directive; docs/"), "{line}: {}", played.stderr);
        assert_eq!(handles(&played), [6]);
    }
}

#[test]
fn check_fails_at_the_line_of_a_number_that_nothing_took() {
    let home = tempfile::tempdir().unwrap();
    let setup = format!(
        "{ALICE}#! setup loginHSM CU alice crypto123\n#! next key 262177 NUMBERS\n#! setup {TOKEN_KEY}"
    );
    let session = "aws-cloudhsm>loginHSM CU alice crypto123\nloginHSM success on server 0(127.0.1.1)\n\
        aws-cloudhsm>getKeyInfo 262177\nKey Info on server 0(127.0.1.1):\n\n\tToken/Flash Key,\n\n\tOwned by user 3\n";
    let comments: String = setup.lines().map(|line| format!("<!-- {line} -->\n")).collect();
    for (name, text) in
        [("a.transcript", format!("{setup}{session}")), ("a.md", format!("{comments}\n```\n{session}```\n"))]
    {
        let path = home.path().join(name);
        let check = |text: String| {
            fs::write(&path, text).unwrap();
            run(&mut console(&["check", "--dev", "1", utf8(&path)]), "")
        };
        check(text.replace(" NUMBERS", "")).with_code(0);
        let failed = check(text.replace("NUMBERS", "0x50")).with_code(1);
        let output = failed.stdout + &failed.stderr;
        assert!(output.contains(&format!("{name}:3: never taken: #! next key 80\n")), "{output}");
        let last = if name == "a.md" { "<!-- #! next user 9 -->\n" } else { "#! next user 9\n" };
        let failed = check(text.replace(" NUMBERS", "") + last).with_code(1);
        assert!((failed.stdout + &failed.stderr).contains("#! next user 9\n"), "{name}");
    }
}

#[test]
fn an_application_under_hsmd_exec_finds_and_creates_keys_with_chosen_handles() {
    needs!("pkcs11-tool");
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup");
    let lines = "createUser CU alice crypto123\nloginHSM CU alice crypto123\n#! next key 262177\n";
    fs::write(&setup, format!("{lines}{TOKEN_KEY}#! next key 0x1000 3000 2000 99\n")).unwrap();
    let script = r#"p11() { pkcs11-tool --module "$PKCS11_MODULE_PATH" --login --pin "$CLOUDHSM_PIN" "$@"; }
        p11 --keygen --key-type AES:16 --sensitive --private --label application >&2
        p11 --keypairgen --key-type EC:prime256v1 --private --label pair >&2
        for key in 262177 4096 3000 2000; do
            "$0" key list --filter key-reference=$(printf 0x%x $key) --verbose | grep -E '"(label|class)"'
        done"#;
    let mut exec = hsmd(&["exec", "--setup", utf8(&setup), "--", "sh", "-ec", script]);
    let played = run(exec.arg(program_path("cloudhsm-cli")), "").with_code(0);
    let values: Vec<_> = played.stdout.lines().filter_map(|line| line.split('"').nth(3)).collect();
    let expected = "token secret-key application secret-key pair public-key pair private-key";
    assert_eq!(values.join(" "), expected);
    assert!(played.stderr.contains("hsmd: warning: never taken: next key 99\n"), "{}", played.stderr);
}

/// The client makes a session key of its own to export a key, as for `getEncoded` in Java.
#[test]
fn an_export_takes_no_chosen_handle() {
    let plan = ClusterPlan { nodes: Some(2), ..ClusterPlan::default() };
    let runner = Runner::start(plan, &Preparation::default()).unwrap();
    runner.set_up(&format!("{ALICE}#! next key 500 600\n")).unwrap();
    let client = Client::new(Settings::of_all(runner.dials(Tool::Cmu, None).unwrap()));
    client.log_in("alice", "crypto123").unwrap();
    let import = || {
        let [label, id] = [String::new(), String::new()];
        let flags = Flags::default();
        let template = KeyTemplate { label, id, flags, extractable: true, lifetime: Lifetime::Session };
        client.import_key(KeyValue::Secret(KeyType::Aes, &[7; 16]), template.into()).unwrap()
    };
    let first = import();
    assert_eq!(*client.export_key(&first).unwrap(), [7; 16]);
    assert_eq!([first.handle.0, import().handle.0], [500, 600]);
}

#[test]
fn other_clusters_take_no_chosen_number() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let script = "#! next user 9\nloginHSM CO admin officer123\ncreateUser CU ann crypto123\ny\nlistUsers\n";
    let ignored = cluster.play(script).with_code(0);
    assert!(ignored.stderr.contains("ignored #! next user 9: this directive needs a test cluster"));
    assert_eq!(listed_users(&ignored.stdout)[0][2..], ["3 CU ann"]);
    let transcript = cluster.path("a.transcript");
    fs::write(&transcript, "#! next user 9\naws-cloudhsm>listUsers\n").unwrap();
    let checked = run(&mut console(&["check", "--config", utf8(&cluster.config()), utf8(&transcript)]), "");
    assert!(checked.with_code(2).stderr.contains("`#! next` needs a test cluster"));
}

/// Pipes commands of alice into `key_mgmt_util`, on a new cluster of two HSMs.
fn keys(script: &str) -> Exited {
    run(&mut kmu(&["--dev", "2"]), &format!("{ALICE}{LOGIN}{script}"))
}

/// Pipes a script into `key_mgmt_util`, on a cluster of one HSM that stays in a directory.
fn kept(directory: &Path, script: &str) -> Exited {
    run(&mut kmu(&["--dev", "1", "--dev-dir", utf8(directory)]), script)
}

/// Returns the handles of the new keys, in the order of the output.
fn handles(played: &Exited) -> Vec<u32> {
    let output = played.stdout.to_lowercase();
    let rests = output.split("key handle:").skip(1);
    rests.map(|rest| rest.split_whitespace().next().unwrap().parse().unwrap()).collect()
}
