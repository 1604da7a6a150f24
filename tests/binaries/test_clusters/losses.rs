//! A `lacks` fault runs only where the data ends with the run, unless a set-up asks for it.

use crate::console::lasting::{Lasting, assert_logged};

const KEPT: &str = "cloudhsm_mgmt_util --dev-dir cluster";
const KEYS: &str = "-c 'loginHSM CU alice password1' -c listKeys";

fn stopped_cluster() -> Lasting {
    let mut lasting = Lasting::new();
    (0..2).for_each(|node| lasting.0.stop(node));
    lasting
}

fn has_key_and_bob(lasting: &Lasting) -> bool {
    let listed =
        lasting.run(&format!("{KEPT} -c 'loginHSM CO admin password1' -c 'findAllKeys 0 0' -c listUsers"));
    listed.stdout.matches("number of keys matched from start index 0::1").count() == 2
        && listed.stdout.matches("bob").count() == 2
}

#[test]
fn no_directive_and_no_option_destroys_what_dev_dir_keeps() {
    let lasting = stopped_cluster();
    lasting.write("setup", "loginHSM CO admin password1\ndeleteUser CU bob\n");
    for line in [
        format!("echo '#! server all lacks key 6' | {KEPT}"),
        format!("{KEPT} -c '#! server 1 lacks CU bob' --on-error continue"),
        format!("{KEPT} --setup setup --fault 'server 0 lacks key 6' -c listUsers"),
        format!("{KEPT} --clone 1 --fault 'server all lacks key 6' -c listUsers"),
        "echo '#! server 0 lacks key 6' | key_mgmt_util --dev-dir cluster".to_owned(),
        "cloudhsm-cli --dev-dir cluster --fault 'server 1 lacks CU bob' user list".to_owned(),
    ] {
        let refused = lasting.run(&line);
        assert_ne!(refused.code, Some(0), "{line}");
        assert_logged(&refused, "this loss would be for good");
        assert!(has_key_and_bob(&lasting), "{line}");
    }
}

#[test]
fn a_loss_runs_on_a_copy_or_a_clone_as_often_as_wanted_and_in_a_setup_for_good() {
    let lasting = stopped_cluster();
    let harmless = format!(
        "set -e; for run in 1 2; do
            cloudhsm_mgmt_util cluster --rehearse -c '#! server all lacks key 6' {KEYS}
            {KEPT} --clone 1 -c '#! server 2 lacks key 6' -c '#! server 1 is slow by 1 ms' {KEYS}
            hsmd exec -- sh -c 'cloudhsm_mgmt_util --dev-dir \"$CLOUDHSM_CLUSTER_DIR\" -c \"#! server 1 lacks CU app\"'
        done"
    );
    lasting.run(&harmless).with_code(0);
    assert!(has_key_and_bob(&lasting));

    lasting.write("setup", "#! server all lacks key 6\n");
    lasting.run(&format!("{KEPT} --setup setup -c listUsers")).with_code(0);
    assert!(!has_key_and_bob(&lasting));
}
