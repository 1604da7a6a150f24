//! A line that cannot be translated exactly is reported by number, is not copied, and stops the new script.

use std::fs;

use testutils::environment::clean_command;
use testutils::needs;

use super::{Case, KMU};

/// In a script, `@CMU` and `@KMU` are calls with a login, whose password is `hunter2secret`.
const MARKED: [(&str, usize, &str); 43] = [
    ("set -e\n@KMU findSingleKey -k $NEW\n@KMU deleteKey -k $OLD", 2, "it fails if the key is missing"),
    ("@CMU\nshareKey 6 $WHO 1\ny\nEOF", 3, ""),
    ("$ sudo configure -a 10.0.0.1\naws-cloudhsm>listUsers", 1, "may change which cluster"),
    (
        "spawn cloudhsm_mgmt_util\nsend \"createUser CU a hunter2secret\\ry\\r\"\nexpect \"createUser success\"\n\
         send \"deleteUser CU b\\r\"",
        3,
        "waits for a command's result",
    ),
    ("spawn key_mgmt_util\nsend \"findKey\\r\"\nexpect -re {Key}\nsend \"findKey\\r\"", 3, "waits for"),
    ("set env(PATH) /tmp\nspawn key_mgmt_util\nsend \"listUsers\\r\"", 1, "CLOUDHSM_COMMAND_LOG"),
    ("spawn key_mgmt_util [lindex $argv 0]\nsend \"listUsers\\r\"", 1, "CLOUDHSM_COMMAND_LOG"),
    ("  aws-cloudhsm>listUsers\n> aws-cloudhsm>loginHSM CO admin hunter2secret", 2, "may be hidden"),
    ("server0>deleteUser CU a\ndeleteUser success on server 0\ndeleteUser failed", 1, "only in part"),
    ("spawn key_mgmt_util\nsend \"listUsers\\r\"\ninteract", 3, "CLOUDHSM_COMMAND_LOG"),
    ("@CMU\nshareKey 6 4 $FLAG\ny\nEOF", 3, "is a variable"),
    ("@CMU\ncreateUser $TYPE x hunter2secret\ny\nEOF", 3, "is a variable"),
    ("@CMU\ncreateUser CU x hunter2secret\nlistUsers\nEOF", 3, "no y answers"),
    ("@CMU\ncreateUser CU x hunter2secret$SUFFIX\ny\nEOF", 3, "the password must be"),
    ("@CMU\ncreateUser CU x hunter2\ny\nEOF", 3, "8 to 32 characters"),
    ("@CMU\ncreateUser CU $(whoami) hunter2secret\ny\nEOF", 1, "an expansion"),
    ("@CMU\nhunter2secret\nEOF", 3, "not a command"),
    ("@CMU\nshareKey 6 4 1\ny\nEOF", 3, "user 4 is not known"),
    ("@CMU\nserver 0\ndeleteUser CU bob\nEOF", 4, "for one server"),
    ("@CMU\nEOFlistUsers\nEOF", 1, "shell syntax"),
    ("@KMU genSymKey -t 31 -s 16 -l a\n@KMU deleteKey -k 6", 2, "may be one that this script creates"),
    ("@KMU genSymKey -t 31 -s 16 -l a -id $ID", 1, "-id is a variable"),
    ("@KMU genSymKey -t 31 -s 16 -l a -min_srv 2", 1, "-min_srv has no equivalent"),
    ("@KMU importPubKey -l a -f public.pem -sess", 1, "-sess has no equivalent"),
    ("@KMU sign -f data -k 7 -m 10 -out signature", 1, "translate it by hand"),
    ("@KMU verify -f data -s signature -k 6 -m 14", 1, "translate it by hand"),
    ("@KMU \"$@\"", 1, "an expansion"),
    ("date\nH=$(@KMU findKey)\n@KMU listUsers", 2, "reads this output"),
    ("find() {\n@KMU findKey\n}\nfind | tee log | wc -l\n@KMU listUsers", 2, "reads this output"),
    ("@KMU findKey >\"$D/found.txt\"\nrm found.txt\ntail -n 1 $D/found.txt", 3, "reads the output"),
    (
        "for i in 1 2; do\n@KMU findKey\ndone >$OUT\nwhile read -r a; do :; done <\"$OUT\"",
        4,
        "reads the output",
    ),
    ("@KMU findKey\ngrep -q 'HSM Return: SUCCESS' /var/log/all", 2, "reads the output"),
    ("$CMU $CFG <<EOF\nloginHSM CO admin -hpswd\nhunter2secret\nEOF\n@KMU findKey", 1, "not understood"),
    ("cat >commands <<EOF\ncreateUser CU x hunter2secret\nEOF\n@KMU findKey", 1, "not understood"),
    (
        "cloudhsm_mgmt_util a.cfg <commands\n# loginHSM CO admin hunter2secret\n@KMU findKey",
        1,
        "do not come from",
    ),
    (
        "for c in a b; do\ncloudhsm_mgmt_util $c.cfg <<EOF\nlistUsers\nEOF\ndone",
        2,
        "configuration file varies",
    ),
    ("cloudhsm_mgmt_util a.cfg -c 'loginHSM CO admin hunter2secret'", 1, "an option"),
    ("timeout 9 @KMU \\\n findKey\n@KMU findKey", 1, "not understood"),
    (
        "spawn cloudhsm_mgmt_util a.cfg\nif {$argc > 0} {\nsend \"loginHSM CO admin hunter2secret\\r\"\n}",
        2,
        "CLOUDHSM_COMMAND_LOG",
    ),
    ("spawn cloudhsm_mgmt_util a.cfg\nsend \"loginHSM CO admin $unset\\r\"", 2, "CLOUDHSM_COMMAND_LOG"),
    ("spawn cloudhsm_mgmt_util a.cfg\nexpect \"y/n\" { send \"y\\r\" }", 2, "CLOUDHSM_COMMAND_LOG"),
    (
        "import pexpect\nchild = pexpect.spawn('cloudhsm_mgmt_util a.cfg')\npassword = 'hunter2secret'",
        2,
        "CLOUDHSM_COMMAND_LOG",
    ),
    ("#!/bin/sh\nPIN=hunter2secret", 1, "no command"),
];

#[test]
fn the_new_script_stops_before_its_first_command() {
    let public = public_key();
    for (old, line, reason) in MARKED {
        let old = old.replace("@CMU", "cloudhsm_mgmt_util a.cfg <<EOF\nloginHSM CO admin hunter2secret");
        let old = old.replace("@KMU", "key_mgmt_util singlecmd loginHSM -u CU -s alice -p hunter2secret");
        let case = Case::new(&old).file("public.pem", &public);
        let output = case.translate(&[]);
        let is_named =
            |message: &str| message.starts_with(&format!("old:{line}: ")) && message.contains(reason);
        let all = format!("{old}\n---\n{}{}", output.stderr, output.stdout);
        assert!(output.code == Some(4) && output.stderr.lines().any(is_named), "{all}");
        assert!(output.stdout.contains(&format!("# TODO line {line}: ")), "{all}");
        assert!(!output.stdout.contains("hunter2") && !output.stderr.contains("hunter2"), "{all}");
        let ran = case.run(clean_command("sh").args(["-xc", &output.stdout])).with_code(4);
        assert_eq!(ran.stderr.lines().filter(|line| line.starts_with('+')).count(), 2, "{}", ran.stderr);
    }
}

fn public_key() -> String {
    let script = "openssl ecparam -genkey -name prime256v1 | openssl pkey -pubout";
    testutils::process::run(clean_command("sh").args(["-c", script]), "").with_code(0).stdout
}

#[test]
fn a_handle_is_not_replaced_by_a_label_that_several_keys_have() {
    let old = "loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 16 -l kek\ndeleteKey -k 7\n";
    let output = Case::new(old).translate(&["--setup", "setup"]).with_code(4);
    assert!(output.stderr.starts_with("old:3: key 7 is one of several"), "{}", output.stderr);
}

/// A TODO would refuse every script that has two labels in variables, so the new command has to fail instead.
#[test]
fn labels_that_are_equal_only_at_run_time_select_no_key() {
    needs!("jq");
    let generate = |label| format!("{KMU} genSymKey -t 31 -s 16 -l {label}\n");
    let creation = generate("$FIRST") + &generate("$SECOND");
    let old = format!("{creation}{KMU} deleteKey -k 7\n");
    let case = Case::new(&old).with(&[("FIRST", "twin"), ("SECOND", "twin")]);

    let new = case.translate(&["--setup", "setup"]).with_code(0).stdout;
    let with_both_keys = case.cluster_after(&creation, &[], &[]);
    assert_eq!(case.cluster_after(&format!("{new}echo \"exit code $?\"\n"), &[], &[]), with_both_keys);
    let log = fs::read_to_string(case.home.path().join("log")).unwrap();
    assert!(log.contains("matched 2 keys") && log.ends_with("exit code 1\n"), "{log}");

    let proof = case.translate(&["--check", "--setup", "setup"]).with_code(1);
    assert!(proof.stderr.contains("deleteKey succeeded, but its translation failed"), "{}", proof.stderr);

    let same_variable = Case::new(&old.replace("$SECOND", "$FIRST")).translate(&["--setup", "setup"]);
    assert!(same_variable.with_code(4).stderr.starts_with("old:3: key 7 is one of several"));
}
