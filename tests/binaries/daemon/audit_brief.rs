//! `hsmd audit --brief` prints one line for each command, however many HSMs it has reached.

use testutils::cluster::Cluster;
use testutils::process::wait_until;

use super::clone::beside;

const AS_ADMIN: &str = "loginHSM CO admin password1";

/// Returns the lines without their times, and with `|` between their columns. The times must ascend.
fn events(stdout: &str) -> Vec<String> {
    let lines: Vec<_> = stdout.lines().map(|line| line.split_once("Z  ").unwrap()).collect();
    assert!(lines.is_sorted_by_key(|(time, _)| *time), "{stdout}");
    let columns = |line: &str| {
        line.split("  ").map(str::trim).filter(|column| !column.is_empty()).collect::<Vec<_>>().join("|")
    };
    lines.iter().map(|(_, rest)| columns(rest)).collect()
}

fn brief(cluster: &Cluster, options: &str) -> Vec<String> {
    events(&beside(cluster, &format!("hsmd audit cluster --brief {options}")).with_code(0).stdout)
}

#[test]
fn each_command_is_one_line_whether_the_hsms_run_or_not() {
    let mut cluster = Cluster::populated(3);
    let pair =
        "key_mgmt_util cluster singlecmd loginHSM -u CU -s alice -p password1 genECCKeyPair -i 2 -l pair";
    beside(&cluster, pair).with_code(0);
    cluster.apply(&["loginHSM CU alice password1", "shareKey 6 bob 1", "shareKey 6 bob 0"]);
    cluster.play("loginHSM CU alice wrong1234\n").with_code(1);
    cluster.apply(&[AS_ADMIN, "changePswd CU alice password2"]);
    beside(&cluster, "hsmd unlock cluster CU alice").with_code(0);

    let expected = [
        "PRECO admin|create user|CU alice|ok",
        "CU alice|generate key|key 6|ok",
        "CU alice|generate key pair|keys 7 and 8|ok",
        "CU alice|share key|key 6 with bob|ok",
        "CU alice|unshare key|key 6 from bob|ok",
        "-|login|CU alice|failed: HSM Error: RET_USER_LOGIN_FAILURE",
        "CO admin|change password|CU alice|ok",
        "-|unlock user|CU alice|ok",
    ];
    assert_eq!(brief(&cluster, "--user alice"), expected);
    cluster.stop(1);
    assert_eq!(brief(&cluster, "--user alice"), expected);
    assert_eq!(brief(&cluster, "--key 8"), expected[2..3]);

    let all = brief(&cluster, "--user alice --all");
    for line in ["CU alice|login|CU alice|ok", "CU alice|extract masked object|key 6|ok on hsm0"] {
        assert!(all.iter().any(|printed| printed == line), "{all:#?}");
    }
}

#[test]
fn the_hsms_are_named_if_some_lack_a_command_or_refuse_it() {
    let cluster = Cluster::populated(3);
    cluster.apply(&[AS_ADMIN, "server 1", "createUser CU dave password1"]);
    cluster.play(&format!("{AS_ADMIN}\ndeleteUser CU dave\nI\nI\n"));

    assert_eq!(
        brief(&cluster, "--user dave"),
        [
            "CO admin|create user|CU dave|ok on hsm1",
            "CO admin|delete user|CU dave|ok on hsm1; failed on hsm0, hsm2: HSM Error: This user doesn't exist"
        ]
    );
}

#[test]
fn a_users_copy_of_a_new_key_is_shown_but_not_that_of_replication() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    let script = "printf '%s\\n' 'loginHSM -u CU -s alice -p password1' 'genSymKey -t 31 -s 32 -l late' \
        'extractMaskedObject -o 7 -out masked' exit | key_mgmt_util cluster";
    // The tool reports the HSM that has missed the key.
    beside(&cluster, script).with_code(1);
    cluster.stop(0);
    cluster.set_replication_interval(Some(1));
    let cluster = cluster.started();

    let replicated = "AU app_user|insert masked object|key 7|ok on hsm1".to_owned();
    wait_until(|| brief(&cluster, "--key 7 --all").contains(&replicated));
    assert_eq!(
        brief(&cluster, "--key 7"),
        ["CU alice|generate key|key 7|ok on hsm0", "CU alice|extract masked object|key 7|ok on hsm0"]
    );
}

#[test]
fn a_log_that_cannot_be_read_fails_the_command_and_hides_no_other() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);

    let exited =
        beside(&cluster, "echo > cluster/hsm1/hsm.redb; hsmd audit cluster --brief --user bob").with_code(1);

    assert_eq!(events(&exited.stdout), ["PRECO admin|create user|CU bob|ok on hsm0"]);
    assert!(exited.stderr.contains("hsm1"), "{}", exited.stderr);
    let alone = beside(&cluster, "hsmd audit cluster/hsm0 --brief --user bob").with_code(0);
    assert_eq!(events(&alone.stdout), ["PRECO admin|create user|CU bob|ok"]);
}

#[test]
fn an_age_counts_back_from_now() {
    let cluster = Cluster::populated(1);
    for (options, count) in [
        ("--since 7d", 1),
        ("--since '1h 30m' --until 0s", 1),
        ("--until 2h", 0),
        ("--since 0s", 0),
        ("--since 99999y", 1),
    ] {
        assert_eq!(brief(&cluster, &format!("--user bob {options}")).len(), count, "{options}");
    }
    for options in ["--since 7", "--since 7days", "--since=-1d", "--since=", "--all", "--brief --json"] {
        beside(&cluster, &format!("hsmd audit cluster {options}")).with_code(2);
    }
}

#[test]
fn a_selection_that_cannot_match_is_refused_with_the_way_forward() {
    let cluster = Cluster::populated(1);
    let error =
        |options: &str| beside(&cluster, &format!("hsmd audit cluster {options}")).with_code(2).stderr;
    for period in ["2027-01-05 --until 2027-01-05", "7d --until 7d", "1d --until 7d --brief"] {
        assert!(error(&format!("--since {period}")).contains("give --until the next day"), "{period}");
    }
    assert!(error("--since $(date -u -d '2 days' +%F)").contains("--since is in the future"));
    let days = "--since $(date -u -d yesterday +%F) --until $(date -u -d tomorrow +%F)";
    assert_eq!(brief(&cluster, &format!("--user bob {days}")).len(), 1);
    assert!(error("--key payments").contains("handle, such as 6; `listKeys LABEL`"));
}

#[test]
fn only_a_selection_by_key_ends_with_a_note_that_use_is_not_logged() {
    let cluster = Cluster::populated(1);
    for form in ["", "--json", "--brief"] {
        let log =
            |options| beside(&cluster, &format!("hsmd audit cluster {form} {options}")).with_code(0).stderr;
        assert!(log("--user bob --key 6").ends_with("does not show who has used key 6\n"));
        assert_eq!(log("--user bob"), "");
    }
}
