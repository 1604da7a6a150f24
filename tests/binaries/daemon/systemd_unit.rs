//! For the directory of the packages' systemd unit, all advice names `systemctl`.

use std::fs;

use testutils::cluster::{Cluster, unused_net};
use testutils::cover::{RUN, VAR_LIB};
use testutils::needs_cover;

use super::clone::beside;

/// Runs a script where the unit is installed and has a stopped cluster, and returns all that the script prints.
fn with_unit(script: &str) -> String {
    let home = Cluster::new(1);
    let (net, port) = unused_net();
    let [cover_var_lib, cover_run] = [VAR_LIB.script(), RUN.script()];
    let script = format!(
        "mkdir -p unit/systemd/system; touch unit/systemd/system/hsmd.service
         {cover_var_lib}; {cover_run}; mount --bind unit/systemd /lib/systemd
         hsmd cluster init /var/lib/private/hsmd --net {net}.0 --port {port} > /dev/null
         ln -s private/hsmd /var/lib/hsmd; mkdir -p /run/systemd/system
         {script}"
    );
    fs::write(home.path("../script"), script).unwrap();
    beside(&home, "unshare --map-root-user --mount sh -e script 2>&1").with_code(0).stdout
}

fn next_steps(printed: &str) -> Vec<&str> {
    printed.lines().filter_map(|line| line.strip_prefix("Next: ")).collect()
}

#[test]
fn a_restoration_is_stopped_and_started_with_systemctl_if_systemd_runs() {
    needs_cover!(VAR_LIB, RUN);
    let printed = with_unit(
        "hsmd backup /var/lib/hsmd backup
         hsmd restore /var/lib/hsmd backup 2>&1 | tee refusal; tail -n 2 refusal | sh -e; hsmd restore other backup
         rm -r /run/systemd /var/lib/private/hsmd; hsmd restore /var/lib/hsmd backup",
    );

    assert_eq!(
        next_steps(&printed),
        ["systemctl start hsmd", "hsmd start other", "hsmd start /var/lib/hsmd"]
    );
    assert!(printed.contains("stop it with `systemctl stop hsmd`"), "{printed}");
}

#[test]
fn a_stopped_unit_is_started() {
    needs_cover!(VAR_LIB, RUN);
    let printed = with_unit(
        "hsmd cluster add-member /var/lib/hsmd
         ! cloudhsm_mgmt_util /var/lib/hsmd -c quit
         ! key_mgmt_util /var/lib/hsmd singlecmd listUsers
         ! cloudhsm-cli --config /var/lib/hsmd user list",
    );

    assert_eq!(next_steps(&printed), ["systemctl start hsmd"]);
    assert_eq!(printed.matches("`systemctl start hsmd` starts the HSMs").count(), 3, "{printed}");
    assert!(!printed.contains("hsmd start"), "{printed}");
}

#[test]
fn a_running_unit_is_restarted_for_a_new_member() {
    needs_cover!(VAR_LIB, RUN);
    let printed = with_unit(
        "hsmd run /var/lib/hsmd 2> /dev/null & trap 'kill $!' EXIT
         hsmd wait /var/lib/hsmd; hsmd cluster add-member /var/lib/hsmd
         ! cloudhsm_mgmt_util /var/lib/hsmd -c quit
         ! hsmd stop /var/lib/hsmd/hsm0",
    );

    assert_eq!(next_steps(&printed), ["systemctl restart hsmd"]);
    assert!(printed.contains("`systemctl restart hsmd` starts the HSMs"), "{printed}");
    assert!(printed.contains("`systemctl stop hsmd`") && !printed.contains("hsmd start"), "{printed}");
}

#[test]
fn the_advice_for_an_unknown_directory_names_the_unit_as_an_exception() {
    needs_cover!(VAR_LIB, RUN);
    let printed = with_unit("hsmd cluster bundle /var/lib/hsmd bundle; ! cloudhsm_mgmt_util bundle -c quit");
    assert!(printed.contains("for /var/lib/hsmd, use systemctl"), "{printed}");
}

#[test]
fn a_start_outside_the_unit_gets_a_warning() {
    needs_cover!(VAR_LIB, RUN);
    let printed = with_unit("trap 'hsmd stop /var/lib/hsmd' EXIT; hsmd start /var/lib/hsmd");
    assert!(
        printed.contains("run `hsmd stop /var/lib/hsmd`, and then `systemctl restart hsmd`"),
        "{printed}"
    );
}
