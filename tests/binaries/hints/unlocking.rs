//! The advice that unlocks a user keeps a CO's second factor, and can keep the password.

use testutils::cluster::Cluster;
use testutils::process::{Exited, console, run};

use super::followed_hints::between;
use crate::daemon::clone::beside;

const SIGNED: &str = "-2fa auth\n#! sign --officer carol auth\nauth";
const WHO_SIGNS: &str = "The locked CO signs that file with their present key";

/// Returns a script that creates the CO carol with this option, and locks her out on server 1.
fn lock_out(option: &str) -> String {
    let wrong_logins = format!("loginHSM CO carol wrong1234 {option}\n").repeat(5);
    format!(
        "#! setup cluster activate --password password1\nloginHSM CO admin password1\n\
         createUser CO carol carolpw1 {option}\nserver 1\n{wrong_logins}exit\n"
    )
}

fn play(arguments: &[&str], script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    run(console(arguments).args(["--dev", "2", "--yes"]).current_dir(&home), script)
}

#[test]
fn only_a_co_with_a_second_factor_is_advised_to_sign() {
    let lines = "compareHSM 0\nserver 0\nsyncUser carol 1\nsyncHSM 1\nsyncHSM 1 keys\n";
    let log = play(&[], &(lock_out(SIGNED) + lines)).stderr;
    assert_eq!(log.matches("changePswd CO carol -hpswd -2fa <file>").count(), 2, "{log}");
    assert_eq!(log.matches(WHO_SIGNS).count(), 4, "{log}");

    let log = play(&[], &(lock_out("") + lines)).stderr;
    assert_eq!(log.matches("changePswd CO carol -hpswd").count(), 2, "{log}");
    assert!(!log.contains("-2fa") && !log.contains(WHO_SIGNS), "{log}");
}

#[test]
fn the_advised_command_changes_nothing_but_the_lock() {
    let log = play(&[], &lock_out(SIGNED)).stderr;
    let advised = log.lines().find_map(|line| line.split_once("a CO unlocks: ")).unwrap().1;
    let command = advised.replace("-hpswd", "carolpw1").replace("-2fa <file>", SIGNED);

    let output = play(&[], &format!("{}server 1\n{command}\nexit\ncompareHSM\n", lock_out(SIGNED))).stdout;
    assert!(output.contains("are the same on servers 0,1"), "{output}");
}

#[test]
fn each_tool_names_the_command_that_unlocks_and_keeps_the_password() {
    let cluster = Cluster::populated(2);
    for login in [
        "cloudhsm_mgmt_util cluster -c 'loginHSM CU alice password1'",
        "key_mgmt_util cluster singlecmd loginHSM -u CU -s alice -p password1",
        "CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1 cloudhsm-cli --config cluster key list",
    ] {
        cluster.play(&"loginHSM CU alice wrong1234\n".repeat(5));
        let log = beside(&cluster, &format!("! {login}")).with_code(0).stderr;

        let advised =
            between(&log, "the owner of each HSM runs: ", "\n").replace("<cluster's directory>", "cluster");
        beside(&cluster, &format!("{advised}; {login}")).with_code(0);
    }
}
