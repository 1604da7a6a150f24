//! A call is translated only if its exit status means the same afterwards, and nothing can change what it reaches.

use std::fs;

use testutils::needs;
use testutils::process::hsmd;

use super::{CMU, Case, KMU};

/// Tries each command after each login, and prints those whose translation fails or succeeds when they do not.
const COMPARE: &str = r#"
try() {
    printf '%s\n%b\n' "$2" "$3" > lines
    printf '%s "$CLOUDHSM_CONSOLE_CONFIG" <<EOF\n%s\nEOF\n' "$1" "$(cat lines)" > old
    cloudhsm_mgmt_util translate old > new 2> /dev/null || return 0
    sh old > /dev/null 2>&1 && old=succeeds || old=fails
    sh new > /dev/null 2>&1 && new=succeeds || new=fails
    [ $old = $new ] && echo "$3" >> translated || echo "$1, $2, $3: the old call $old"
}
for login in '' 'loginHSM CO admin password1' 'loginHSM CU alice crypto123' 'loginHSM CU bob crypto456'; do
    for command in listUsers getHSMInfo 'getMValue 3' listTokens 'findAllKeys 0 0' 'getKeyInfo 6' 'getAttribute 6 3' \
        logoutHSM enable_e2e help 'help me' listAttributes 'server 9' 'server 0' exit 'createUser CU x crypto123\nn' \
        'deleteUser CU none' 'loginHSM PRECO admin password' 'setAttribute 99 3 x\ny' 'changePswd CU x crypto123\ny'
    do try cloudhsm_mgmt_util "$login" "$command"; done
done
for login in '' 'loginHSM -u CU -s alice -p crypto123' 'loginHSM -u CU -s bob -p crypto456'; do
    for command in listUsers getHSMInfo listTokens loginStatus listECCCurveIds logoutHSM 'findKey -l none' exit \
        'getLoginFailureCount -u CU -s alice' 'getLoginFailureCount -u CU -s none' 'findSingleKey -k 6' \
        'getKeyInfo -k 99' 'getAttribute -o 6 -a 3 -out /dev/stdout' 'deleteKey -k 99' 'exportPubKey -k 6 -out out' \
        'wrapKey -k 99 -w 6 -noheader -out out' 'verify -f old -s old -k 99 -m 1' 'genSymKey -t 31 -s 16 -l new'
    do try key_mgmt_util "$login" "$command"; done
done"#;

#[test]
fn a_translated_call_fails_when_the_old_one_does() {
    let case = Case::new("").with(&[("CU_BOB_PASSWORD", "crypto456"), ("CU_X_PASSWORD", "crypto123")]);
    let output =
        case.run(&mut hsmd(&["exec", "--nodes", "1", "--setup", "setup", "--", "sh", "-c", COMPARE]));
    assert_eq!(output.with_code(0).stdout, "");
    let translated = fs::read_to_string(case.home.path().join("translated")).unwrap();
    assert!(translated.lines().count() >= 90, "{translated}");
}

/// Translates a script in which `@` is a call.
fn translate(old: &str) -> (Option<i32>, String) {
    let call = "cloudhsm_mgmt_util $CFG <<EOF\nlistUsers\nEOF";
    let output = Case::new(&format!("#!/bin/bash\n{}\n", old.replace('@', call))).translate(&[]);
    (output.code, output.stderr)
}

#[test]
fn whatever_may_change_the_cluster_or_the_program_is_marked() {
    for line in [
        "configure -a $IP",
        "sudo /opt/cloudhsm/bin/configure --cmu 10.0.0.1",
        "sudo -u hsm configure -m",
        "X=$(configure-cli -a $1)",
        "./switch-cluster west",
        "./ls",
        "$TOOL -a $IP",
        "env configure -m",
        "sh -c \"$1\"",
        "source settings",
        ". ./settings",
        "eval \"$1\"",
        "alias ls=rm",
        "export $(cat settings)",
        "cp west.cfg $CFG",
        "cat west.cfg > \"${CFG}\"",
        "sudo sed -i s/a/b/ /opt/cloudhsm/etc/*.cfg",
        "ln -sf west.cfg cloudhsm_client.cfg",
        "D=/opt/cloudhsm; tar -x -C $D/etc",
        "for f in /opt/cloudhsm/etc/*; do cp x $f; done",
        "cd west",
        "PATH=$PWD/bin:$PATH",
        "unset PATH",
        "export CLOUDHSM_CONFIG_FILENAME=west.cfg",
        "sudo() { :; }",
        "function cloudhsm-cli { :; }",
    ] {
        let (code, stderr) = translate(&format!("{line}\n@"));
        assert!(code == Some(4) && stderr.starts_with("old:2: this line may change"), "{line}: {stderr}");
    }
    for (old, reason) in [
        ("while :; do\n@\nconfigure -m\ndone", "old:6: this line may change"),
        ("f() {\n@\n}\nconfigure -m\nf", "old:7: this line may change"),
        ("@\nCFG=west.cfg\n@", "old:2: the configuration file varies"),
        ("f() {\n@\n}\nf\nCFG=west.cfg\nf", "old:3: the configuration file varies"),
        ("CFG=a.cfg\n@\nunset CFG\n@", "the configuration file varies"),
        (": ${CFG:=$1}\n@", "the configuration file varies"),
        ("printf -v CFG %s $1\n@", "the configuration file varies"),
        ("$1/key_mgmt_util singlecmd listUsers", "the path of the program varies"),
        ("@\n[ $? -eq 3 ] && echo unreachable", "old:5: cloudhsm-cli has other exit codes"),
        ("@\nrc=$?\ncase $rc in 4) exit;; esac", "old:6: cloudhsm-cli has other exit codes"),
    ] {
        let (code, stderr) = translate(old);
        assert!(code == Some(4) && stderr.contains(reason), "{old}: {stderr}");
    }
    let case = Case::new(&format!("{KMU} findKey\nconfigure -m\n")).file("next", "listUsers\n");
    case.translate(&[]).with_code(0);
    case.translate(&["next"]).with_code(4);
}

#[test]
fn harmless_lines_are_copied() {
    for old in [
        "set -euo pipefail\nexport PATH=$PATH:/opt/cloudhsm/bin\nPIN=$(aws ssm get-parameter | jq -r .x)\n@",
        "CFG=/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg\ncd /tmp\n[ -f $CFG ] || exit\necho \"Using $CFG\"\n@",
        "log() { echo \"$1\" >&2; }\nsudo systemctl start cloudhsm-client\nlog started\n@\n./notify",
        "@\nrc=$?\nif [ \"$rc\" -ne 0 ] || [[ $? != 0 ]] || test $rc -gt 0; then echo \"failed: $rc\"; exit $rc; fi",
    ] {
        assert_eq!(translate(old), (Some(0), String::new()), "{old}");
    }
}

#[test]
fn a_variable_that_is_not_one_word_costs_no_login_attempt() {
    needs!("jq");
    let expect = "spawn cloudhsm_mgmt_util\nsend \"loginHSM CU alice [lindex $argv 0]\\r\"\n";
    let shell = |lines: &str| format!("{CMU} <<EOF\nloginHSM CU alice {lines}\nEOF\n");
    for (old, argument) in [
        (expect.to_owned(), ""),
        (shell("$1"), "two words"),
        (shell("-env UNSET_PASSWORD"), ""),
        (shell("-hpswd\n$1"), ""),
        (KMU.replace("crypto123", "$1") + " findKey", ""),
    ] {
        let case = Case::new(&old);
        let new = case.translate(&[]).with_code(0).stdout;
        let six_times = r#"for i in 1 2 3 4 5 6; do sh new "$1" && rm new; done"#;
        let case = case.file("new", &new);
        let cluster = case.cluster_after(six_times, &[argument], &["alice:crypto123".to_owned()]);
        assert!(cluster.contains("0 alice:") && case.home.path().join("new").exists(), "{new}{cluster}");
    }
}

#[test]
fn long_and_deep_scripts_end_or_name_their_limit() {
    let call = format!("{KMU} deleteKey -k $1\n");
    // Each function calls the one before it twenty times.
    let nested =
        (1..30).map(|level| format!("f{level}() {{\n{}}}\n", format!("f{}\n", level - 1).repeat(20)));
    let nested = format!("f0() {{\n{call}}}\n{}f29\n", nested.collect::<String>());
    let doubled: String = (1..60).map(|at| format!("V{at}=$V{0}$V{0}\n", at - 1)).collect();
    for old in [call.repeat(2000), nested, format!("V0=x\n{doubled}{call}")] {
        Case::new(&old).translate(&[]).with_code(0);
    }
    for (old, limit) in [
        (call.repeat(10_001), "more than 10,000 commands"),
        ("listUsers\n".repeat(500_000), "more than 10,000 commands"),
        (format!("{}{call}{}", "{\n".repeat(200), "}\n".repeat(200)), "more than 100 levels"),
    ] {
        assert!(Case::new(&old).translate(&[]).with_code(4).stderr.contains(limit));
    }
}
