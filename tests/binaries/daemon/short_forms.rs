//! `hsmd COMMAND DIR [TARGET]` needs neither `--dir` nor `--out`, and refuses likely slips.

use testutils::cluster::Cluster;

use super::clone::{beside, members};

#[test]
fn the_directory_and_the_target_need_no_option() {
    let home = Cluster::new(1);
    let script = "hsmd cluster init prod --nodes 3
        hsmd cluster add-member prod
        hsmd cluster remove-member prod hsm1
        hsmd cluster remove-member hsm2 --dir prod
        hsmd cluster clone prod dr
        hsmd cluster bundle prod one; hsmd cluster bundle --out two prod; diff -r one two
        hsmd backup prod/hsm0 monday; hsmd check-backup monday
        hsmd zeroize dr/hsm1 < /dev/null | grep -o 'hsm-[a-z0-9]*' > id; hsmd zeroize dr/hsm1 < id
        hsmd cluster initialize dr/hsm1 --member dr/hsm0";

    beside(&home, script).with_code(0);

    assert_eq!(members(&home, "prod"), ["0 127.0.1.1:2225", "3 127.0.1.4:2225"]);
}

#[test]
fn a_slip_or_a_path_in_both_spellings_is_a_usage_error_that_writes_nothing() {
    let home = Cluster::new(2);
    let files = || beside(&home, "mkdir -p damaged/hsm1; find . | sort").stdout;
    let before = files();

    for command in ["cluster init", "cluster clone cluster", "cluster bundle cluster", "backup cluster/hsm0"]
    {
        for target in ["", "help", "-", "2", "32", "hsm1", "hsm1/", "cluster/hsm2", "damaged/hsm0"] {
            beside(&home, &format!("hsmd {command} {target}")).with_code(2);
        }
    }
    for line in [
        "cluster init a --dir b",
        "cluster clone cluster a --dir b",
        "cluster add-member cluster --dir cluster",
        "cluster remove-member cluster hsm1 --dir cluster",
        "cluster remove-member hsm1",
        "cluster bundle cluster a --out b",
        "cluster bundle cluster damaged",
        "backup cluster/hsm0 a --out b",
        "fault --dir cluster cluster server 0 is down",
        "service status",
    ] {
        beside(&home, &format!("hsmd {line}")).with_code(2);
    }
    assert_eq!(files(), before);

    let meant = "hsmd cluster init 33; hsmd cluster init ./2; hsmd cluster init --dir help; hsmd backup 2/hsm0 --out hsm1";
    beside(&home, meant).with_code(0);
}

#[test]
fn the_directory_before_a_fault_overrides_the_variable() {
    let named = Cluster::running(1);
    let by_variable = Cluster::running(1);
    let fault = |words: &str| {
        let line = format!("CLOUDHSM_CLUSTER_DIR='{}' hsmd fault {words}", by_variable.path("").display());
        beside(&named, &line).with_code(0);
        [&named, &by_variable].map(|cluster| cluster.play("listUsers\n").code == Some(0))
    };
    beside(&named, "ln -s cluster server").with_code(0);

    assert_eq!(fault("cluster server 0 is down"), [false, true]);
    assert_eq!(fault("server 0 is down"), [false, false]);
    assert_eq!(fault("server server 0 is back"), [true, false]);
}
