//! On a lasting cluster, `check` and `record` never use a user's last try.

use super::lasting::with_prompts;
use crate::console::lasting::{ALICE, Lasting};

const REFUSAL: &str = "CU alice has 1 try left, which check and record never use; one successful login";

/// Returns the number of failed logins of alice on each server.
fn failed_logins(lasting: &Lasting) -> Vec<u32> {
    let users = lasting.0.play("listUsers\n").stdout;
    let rows = users.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    rows.filter(|row| row.get(2) == Some(&"alice")).map(|row| row[4].parse().unwrap()).collect()
}

#[test]
fn an_outdated_password_is_counted_down_to_the_last_try_in_every_tool() {
    let lasting = Lasting::new();
    let pin = "CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:$PW";
    for (variables, script) in [
        ("", ALICE),
        ("", "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\n"),
        (pin, "#! tool cloudhsm-cli\nlogin --username alice --role crypto-user\n"),
        (pin, "#! tool cloudhsm-cli\nkey list\n"),
    ] {
        let record = format!("{variables} cloudhsm_mgmt_util record --config cluster script");
        let check = format!("{variables} cloudhsm_mgmt_util check --config cluster a.transcript");
        lasting.play(&format!("{record} > a.transcript"), script).with_code(0);

        let said =
            ["4 tries are left", "3 tries are left", "2 tries are left", "1 try is left", REFUSAL, REFUSAL];
        for (line, expected) in [&check, &record].into_iter().cycle().zip(said) {
            let output = lasting.run(&format!("PW=outdated1; {line} 2>&1")).with_code(1).stdout;
            assert!(output.contains(expected), "{script}{line}\n{output}");
        }
        // Not even the right password is tried, because only the HSM could tell that it is right.
        lasting.run(&check).with_code(1);
        assert_eq!(failed_logins(&lasting), [4, 4], "{script}");

        lasting.0.play("loginHSM CU alice password1\n").with_code(0);
        lasting.run(&format!("set -e; for run in 1 2; do {check}; done")).with_code(0);
    }
}

#[test]
fn one_servers_count_holds_back_the_login_but_not_that_of_a_copy_a_disposable_cluster_or_another_user() {
    let lasting = Lasting::new();
    lasting.0.play(&format!("server 1\n{}", "loginHSM CU alice outdated1\n".repeat(4)));
    lasting.write("a.transcript", &with_prompts("aws-cloudhsm>", ALICE));
    let check =
        |options: &str| lasting.run(&format!("cloudhsm_mgmt_util check --config cluster {options} 2>&1"));

    for options in ["", "--update", "--update --accept-failures --on-error continue"] {
        let refused = check(&format!("{options} a.transcript")).with_code(1);
        assert!(refused.stdout.contains(REFUSAL), "{}", refused.stdout);
    }
    assert_eq!(failed_logins(&lasting), [0, 4]);

    lasting.write("b.transcript", &with_prompts("aws-cloudhsm>", "loginHSM CU bob -env PW\n"));
    check("--update b.transcript").with_code(0);
    check("--update --rehearse a.transcript").with_code(0);
    assert_eq!(failed_logins(&lasting), [0, 4]);
    check("--disposable a.transcript").with_code(0);
    assert_eq!(failed_logins(&lasting), [0, 0]);
}

#[test]
fn a_server_whose_count_is_not_read_keeps_the_last_try_itself() {
    let lasting = Lasting::new();
    lasting.0.play(&format!("server 1\n{}", "loginHSM CU alice outdated1\n".repeat(4)));
    lasting.run("hsmd fault cluster server 1 loses an answer after 0").with_code(0);

    let record =
        "CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:outdated1 cloudhsm_mgmt_util record --config cluster";
    lasting.play(&format!("{record} script"), "#! tool cloudhsm-cli\nkey list\n").with_code(1);
    assert_eq!(failed_logins(&lasting), [1, 4]);
}
