//! A translation with exit code 0 has the same effect as the old script. Both run completely, with the real programs.

use testutils::needs;
use testutils::process::{hsmd, wait_limit};

use super::{CMU, Case, KMU};

const ADMIN: &str = "loginHSM CO admin password1";

#[test]
fn the_shell_around_a_call_stays() {
    needs!("jq");
    let old =
        format!("test -n \"$GO\" && {CMU} <<EOF | tee log\n{ADMIN}\ndeleteUser CU bob\nEOF\necho done\n");
    assert!(Case::new(&old).assert_equivalent(&[], &[]).contains("bob"));
    assert!(!Case::new(&old).with(&[("GO", "1")]).assert_equivalent(&[], &[]).contains("bob"));
    let new =
        Case::new(&old.replace(CMU, "sudo cloudhsm_mgmt_util west.cfg")).translate(&[]).with_code(0).stdout;
    let expected = r#"test -n "$GO" && sudo cloudhsm-cli --config "$CLI_CONFIG_WEST" interactive <<EOF | tee log
login --username admin --role admin --password=$(cli_quote "$CO_ADMIN_PASSWORD")
user delete --username bob --role crypto-user
EOF
echo done
"#;
    assert!(new.ends_with(expected) && new.contains("${CLI_CONFIG_WEST:?"), "{new}");
}

#[test]
fn a_command_that_was_declined_is_not_run() {
    needs!("jq");
    let old = format!(
        "{CMU} <<EOF\n{ADMIN}\ncreateUser CO x officer123\nn\ncreateUser CO z officer123\n\n# sure\nyes\nEOF\n"
    );
    let cluster = Case::new(&old).with(&[("CO_Z_PASSWORD", "officer123")]).assert_equivalent(&[], &[]);
    assert!(!cluster.contains(r#""x""#) && cluster.contains(r#""z""#), "{cluster}");
}

#[test]
fn variables_and_arguments_keep_their_values() {
    needs!("jq");
    let old = format!(
        "CMU=cloudhsm_mgmt_util CFG=$CLOUDHSM_CONSOLE_CONFIG\n$CMU $CFG --yes <<-EOF\n\t{ADMIN}\n\tcreateUser CU $1 ${{2}}\n\tEOF\n\
         for STAGE in one \"t'wo\"; do {KMU} genSymKey -t 31 -s 16 -l app-$STAGE || exit; done\n{KMU} deleteKey -k $H\n"
    );
    let cluster = Case::new(&old)
        .with(&[("H", "6")])
        .assert_equivalent(&["carl", r#"-a"b\\c'd$e"#], &[r#"carl:-a"b\\c'd$e"#.to_owned()]);
    assert!(
        ["app-one", "app-t'wo", "0 carl:"].iter().all(|part| cluster.contains(part))
            && !cluster.contains("kek"),
        "{cluster}"
    );
}

#[test]
fn each_password_file_has_its_own_variable() {
    needs!("jq");
    let old = format!(
        "{CMU} -y <<'EOF'\n{ADMIN}\ncreateUser CU carl -file first\nchangePswd CU carl -file second\nEOF\n"
    );
    let case = Case::new(&old).file("first", "password A\n").file("second", "password B\n");
    let case = case.with(&[("CU_CARL_PASSWORD", "password A"), ("CU_CARL_PASSWORD_2", "password B")]);
    assert!(case.assert_equivalent(&[], &["carl:password B".to_owned()]).contains("0 carl:"));
    case.translate(&["--check"]).with_code(0);
}

#[test]
fn the_users_text_stays_text() {
    needs!("jq");
    let lines = "loginHSM CU alice crypto123\nsetAttribute 6 3 $(touch$IFS`echo`x)\"\\\ny\n# `touch x`\n";
    let old = format!("{CMU} <<'EOF' | grep -c '$(touch x)'\nlistUsers\nEOF\n");
    assert!(!Case::new(&old).translate(&[]).with_code(4).stdout.contains("touch"));
    let old = format!(
        "{CMU} <<'EOF' | tee 'a \"b\" $(touch x)'\n{lines}{ADMIN}\ncreateUser CU $(touch>x) crypto123\ny\nEOF\n"
    );
    let case = Case::new(&old).with(&[("CU___TOUCH_X__PASSWORD", "crypto123")]);
    assert!(case.assert_equivalent(&[], &[]).contains("$(touch$IFS"));
    assert!(!case.home.path().join("x").exists());
}

#[test]
fn pipes_session_keys_and_the_scripts_own_handles() {
    needs!("jq");
    let keys = r#"key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG""#;
    let old = format!(
        "cat <<END | {keys}\nloginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 16 -l gone -sess\n\
         genECCKeyPair -i 2 -l pair\ndeleteKey -k 8\nEND\n\
         echo -e \"loginHSM CU alice $PIN\\nshareKey 9 4 1\\ny\" | {CMU} >/dev/null 2>&1\n"
    );
    let case = Case::new(&old).with(&[("PIN", r"crypto\x3123")]);
    let cluster = case.assert_equivalent(&[], &[]);
    assert!(
        cluster.contains("private-key") && cluster.contains("bob\",\"key") && !cluster.contains("public-key"),
        "{cluster}"
    );
    assert!(
        case.translate(&["--setup", "setup"])
            .stdout
            .contains("--filter attr.label=pair attr.class=public-key")
    );
}

#[test]
fn line_ends_make_no_difference() {
    for old in [
        format!("{ADMIN}\ndeleteUser CU bob\n"),
        format!("#!/bin/sh\n{CMU} <<EOF\n{ADMIN}\ndeleteUser CU bob\nEOF\n"),
    ] {
        let [clean, windows, mac] = ["\n", "\r\n", "\r"]
            .map(|end| Case::new(&old.replace('\n', end)).translate(&[]).with_code(0).stdout);
        assert!(
            clean.contains("\nuser delete --username bob") && clean == windows && clean == mac,
            "{clean}{mac}"
        );
    }
}

#[test]
fn straight_line_expect() {
    needs!("jq", "expect");
    let old = "#!/usr/bin/expect -f\nset timeout LIMIT\nset name [lindex $argv 0]\nspawn cloudhsm_mgmt_util $env(CLOUDHSM_CONSOLE_CONFIG)\n\
        expect \"aws-cloudhsm>\"; send \"loginHSM CO admin password1\\r\";\nexpect -timeout LIMIT -re {aws-cloudhsm> ?}\n\
        send -- \"createUser CU $name -hpswd\\r\"\nexpect \"password:\"\nsend \"a\\\"b\\$cdefgh\\r\"\nexpect \"password:\"\n\
        send \"a\\\"b\\$cdefgh\\r\"\nexpect \"(y/n)?\"\nsend \"y\\r\"\nexpect \">\"\nsend \"quit\\r\"\nexpect eof\n";
    let old = old.replace("LIMIT", &wait_limit().as_secs().to_string());
    let case = Case::new(&old).with(&[("CU_1_PASSWORD", "a\"b$cdefgh")]);
    let pins = ["carl:a\"b$cdefgh".to_owned()];
    let new = case.cluster_after(&case.translate(&[]).with_code(0).stdout, &["carl"], &pins);
    assert_eq!(new, case.cluster_after("expect old carl", &[], &pins));
    assert!(new.contains("0 carl:"), "{new}");
}

#[test]
fn a_comment_that_expect_sends_shows_the_names_of_its_variables() {
    let old = "#!/usr/bin/expect -f\nspawn cloudhsm_mgmt_util\nsend \"loginHSM CO admin password1\\r\"\n\
        send \"# $env(PIN) of [lindex $argv 0]\\r\"\nsend \"listUsers\\r\"\n";
    let new = Case::new(old).translate(&[]).with_code(0).stdout;
    // The backslashes keep the shell from putting the values into the here-document.
    assert!(new.contains("\n# \\${PIN} of \\${1}\nuser list\n"), "{new}");
}

/// A program with a loop, a branch, a failed login, a hidden password, and a handle that it reads from the output.
const PEXPECT: &str = r#"#!/usr/bin/env python3
import os, pexpect
def session(tool, prompt):
    child = pexpect.spawn(tool, [os.environ["CLOUDHSM_CONSOLE_CONFIG"]], encoding="utf-8")
    child.expect_exact(prompt)
    def send(*lines):
        for line in lines: child.sendline(line)
        child.expect_exact([prompt, pexpect.EOF])
        return child.before
    return send
send = session("cloudhsm_mgmt_util", "aws-cloudhsm>")
for password in ["wrong-secret", "password1"]:
    if "success" in send("loginHSM CO admin " + password): break
send("stray-secret")
send("createUser CU carl carl-secret", "y")
send("createUser CU dora dora-secret", "n")
send("quit")
send = session("key_mgmt_util", "Command:")
send("loginHSM -u CU -s alice -p crypto123")
handle = send("genSymKey -t 31 -s 16 -l brief").split("Key Handle:")[1].split()[0]
send("genSymKey -t 31 -s 16 -l shared -u 5")
send("deleteKey -k " + handle)
send("exit")
"#;

#[test]
fn a_program_with_logic_is_translated_through_its_log() {
    needs!("jq", "python");
    let case = Case::new(PEXPECT).with(&[("CU_CARL_PASSWORD", "carl-secret")]);
    let error = case.translate(&[]).with_code(4);
    assert!(error.stderr.contains("CLOUDHSM_COMMAND_LOG") && !error.stdout.contains("secret"));
    let pins = ["carl:carl-secret".to_owned()];
    let old = case.cluster_after("CLOUDHSM_COMMAND_LOG=commands python3 old", &[], &pins);
    let log = std::fs::read_to_string(case.home.path().join("commands")).unwrap();
    let case = case.file("old", &log);
    assert!(["secret", "password1", "crypto123"].iter().all(|secret| !log.contains(secret)), "{log}");
    assert_eq!(case.cluster_after(&case.translate(&[]).with_code(0).stdout, &[], &pins), old, "{log}");
    assert!(
        old.contains("0 carl:")
            && old.contains("shared\"")
            && !old.contains("brief")
            && !old.contains("dora"),
        "{old}"
    );
    case.translate(&["--check", "--setup", "setup"]).with_code(0);
}

#[test]
fn a_log_of_sessions_that_overlap_is_marked() {
    let script = format!(
        "export CLOUDHSM_COMMAND_LOG=old; rm old\n(echo listUsers; until test -s old; do sleep 0.05; done; {KMU} findKey >&2; echo listUsers) | {CMU}"
    );
    let case = Case::new("");
    case.run(&mut hsmd(&["exec", "--setup", "setup", "--", "sh", "-c", &script])).with_code(0);
    assert!(case.translate(&[]).with_code(4).stderr.contains("two sessions overlap"));
}

#[test]
fn a_saved_session_supplies_handles_names_and_failures() {
    let script = "loginHSM -u CU -s alice -p crypto123\nlistUsers\ngenSymKey -t 31 -s 16 -l new -u 4\ndeleteKey -k 99\ndeleteKey -k 7\n";
    let case = Case::new("").file("script", script);
    let session = r#"key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" <script >old"#;
    case.run(&mut hsmd(&["exec", "--setup", "setup", "--", "sh", "-c", session])).with_code(1);
    let new = case.translate(&[]).with_code(0).stdout;
    for part in [
        "--share-crypto-users bob",
        "deleteKey: it failed in the saved session",
        "key delete --filter attr.label=new ",
    ] {
        assert!(new.contains(part), "{new}");
    }
}

#[test]
fn a_copy_replaces_only_what_the_script_confirms_and_never_within_a_cluster() {
    for (answer, replaces) in [("", false), ("y\n", true)] {
        let old = format!("{ADMIN}\nserver 0\nsyncKey 6 2\n{answer}exit\n");
        let case = Case::new(&old);
        let new = case.translate(&[]).with_code(0).stdout;
        assert_eq!(new.contains("--replace"), replaces, "{new}");

        let case = case.file("new", &new).with(&[("SERVER_0_CLUSTER_ID", "a"), ("SERVER_2_CLUSTER_ID", "a")]);
        let refused = case.run(testutils::environment::clean_command("bash").arg("new")).with_code(2);
        assert!(refused.stderr.contains("servers 0 and 2 are in one cluster"), "{}", refused.stderr);
    }
}

#[test]
fn sync_commands_become_replicate() {
    let setup = "#! clone 2\ncreateUser CU alice crypto123\nloginHSM CU alice crypto123\ngenSymKey -t 31 -s 32 -l kek\n";
    let old = format!("{ADMIN}\nserver 0\nsyncUser 3 2\nsyncUser 3 3\nsyncKey 6 2\nexit\nlogoutHSM\nquit\n");
    let case = Case::new(&old).file("setup", setup);
    let new = case.translate(&["--setup", "setup"]).with_code(0).stdout;
    assert!(
        new.contains("\nuser replicate --username alice --role crypto-user --source-cluster-id="),
        "{new}"
    );
    assert!(new.contains("\nkey replicate --filter key-reference=0x6 --source-cluster-id="), "{new}");
    case.translate(&["--check", "--setup", "setup"]).with_code(0);
    // replicate reaches every HSM of the clone, and syncUser only one.
    let differs = case
        .file("old", &old.replace("syncUser 3 3\n", ""))
        .translate(&["--check", "--setup", "setup"])
        .with_code(1);
    assert!(differs.stdout.contains("+server 3: CU alice"), "{}", differs.stdout);
}
