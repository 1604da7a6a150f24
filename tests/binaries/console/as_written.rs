//! On a lasting cluster, a script runs as it is written, or stops.

use testutils::cluster::PASSWORD;
use testutils::test_keys::rsa_key;

use super::lasting::{ALICE, DELETE_BOB, FILE, Lasting, OFFICER, PIPE, RECORD, assert_logged};

const CHECK: &str = "cloudhsm_mgmt_util check --config cluster --yes";
const DEMAND: &str = "#! options --rehearse\n";
#[test]
fn a_directive_that_cannot_be_applied_ends_the_script() {
    let lasting = Lasting::new();
    for (directive, named) in [
        ("server 1 is down", "--rehearse"),
        ("server 1 is dwon", "the form is"),
        ("Sever1 is down", "the form is"),
        ("clock +1 day", "--rehearse"),
        ("options --tiemout 2", "the form is"),
        ("options on error stop", "the form is"),
        ("option --yes", "the form is"),
        ("tool kmu", "the form is"),
        ("tol key_mgmt_util", "the form is"),
        ("sign --officer carol token", "needs a test cluster"),
    ] {
        for way in [PIPE.to_owned(), FILE.to_owned(), "key_mgmt_util cluster scriptfile script".to_owned()] {
            let ended =
                lasting.play(&way, &format!("#! {directive}\n#! tool cloudhsm_mgmt_util\n{DELETE_BOB}"));
            assert_logged(&ended.with_code(2), named);
        }
    }
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn fixtures_and_comments_are_passed_over_and_a_fault_on_request() {
    let lasting = Lasting::new();
    let passed = "#!/bin/sh\n#! cluster 5\n#! setup createUser CU x password1\n#! clone 1\n#! clone it first\n\
        #! next key 9\n#! note well\n#! server names follow\n#! too slow\n#! sign off first\n#! rehearsed in May\n\
        #! release\n#! rerun\n";
    for way in [PIPE, FILE] {
        lasting.play(way, &format!("{passed}{DELETE_BOB}")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }

    let fault = format!("#! server 1 is down\n{DELETE_BOB}");
    lasting.play(&format!("{FILE} --on-error continue"), &fault).with_code(0);
    assert!(lasting.has_deleted_bob());
    lasting.play(FILE, &format!("#! options --on-error continue\n{fault}")).with_code(0);
    assert!(lasting.has_deleted_bob());
    lasting.play(&format!("{PIPE} --on-error continue"), &format!("#! tool kmu\n{DELETE_BOB}")).with_code(2);
    assert_logged(&lasting.play(&format!("{FILE} --rehearse"), &fault), "No user and no key would change");
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn a_script_signs_with_a_key_file_but_a_page_does_not_do_so_unseen() {
    let lasting = Lasting::new();
    lasting.write("admin.key", &rsa_key("admin"));
    lasting.write("token", "a registration");
    let sign = "#! sign --key admin.key --public-key admin.pub token";
    let register = "registerQuorumPubKey CO admin token token.sig admin.pub";

    for way in [FILE, &format!("{RECORD} --disposable")] {
        let ended = lasting.play(way, &format!("{OFFICER}{sign}\n{register}\n")).with_code(0);
        assert!(ended.stdout.contains("registerQuorumPubKey success on server 1"), "{}", ended.stdout);
    }

    lasting.write("page.md", &format!("<!-- {sign} -->\n\n```\naws-cloudhsm>listUsers\n…\n```\n"));
    assert_logged(
        &lasting.run(&format!("{CHECK} page.md")).with_code(2),
        "a hidden line needs a test cluster",
    );
    lasting.write("page.md", &format!("<!-- #! run -->\n```\n{OFFICER}{sign}\nlistUsers\n```\n"));
    lasting.run(&format!("{CHECK} page.md")).with_code(0);
}

#[test]
fn a_script_that_demands_a_rehearsal_runs_only_where_nothing_lasts() {
    let lasting = Lasting::new();
    let continuing = format!("{PIPE} --on-error continue");
    let named = format!("CLOUDHSM_CLUSTER_DIR=cluster {PIPE}");
    for demand in [
        "#! options --rehearse",
        "#! options --yes --dry-run",
        "#! rehearse",
        "#!Dry-run",
        "#! options rehearse",
        "#! rehearsal",
        "#! reherse",
        "#! dry run",
        "#! opts --rehearse --timeout 5",
        "#! options=--rehearse",
        "#! dry run only",
        "#! cluster 2 --rehearse",
        "#! cloudhsm_mgmt_util prod --rehearse",
    ] {
        for way in [FILE, PIPE, RECORD, &continuing, &named] {
            lasting.play(way, &format!("{demand}\n{DELETE_BOB}")).with_code(2);
        }
    }
    lasting
        .play("cloudhsm_mgmt_util --dev 1 --dev-dir kept -f script", &format!("{DEMAND}listUsers\n"))
        .with_code(2);

    // The directive starts no new session, so the login above it stays.
    let script = format!("{OFFICER}{DEMAND}deleteUser CU bob\n");
    for _ in 0..2 {
        assert_logged(&lasting.play(&format!("{FILE} --rehearse"), &script).with_code(0), "DELETE  user bob");
    }
    let setup = "#! setup createUser CU bob password1\n";
    lasting
        .play("PW=password1 cloudhsm_mgmt_util --dev 1 -f script", &format!("{setup}{script}"))
        .with_code(0);
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn no_line_above_a_demand_runs_for_real() {
    let lasting = Lasting::new();
    let delete_key = format!("loginHSM -u CU -s alice -p {PASSWORD}\ndeleteKey -k 6\n");
    let delete_by_cli = format!(
        "login --username admin --role admin --password {PASSWORD}\nuser delete --username bob --role crypto-user\n"
    );
    let cases = [
        (PIPE.to_owned(), DELETE_BOB.to_owned()),
        (RECORD.to_owned(), DELETE_BOB.to_owned()),
        (format!("{FILE} --on-error continue"), DELETE_BOB.to_owned()),
        (FILE.to_owned(), format!("{DELETE_BOB}quit\n")),
        ("cloudhsm_mgmt_util cluster --yes -f - < script".to_owned(), DELETE_BOB.to_owned()),
        (FILE.to_owned(), format!("#! tool key_mgmt_util\n{delete_key}")),
        ("key_mgmt_util cluster scriptfile script".to_owned(), delete_key.clone()),
        ("key_mgmt_util cluster < script".to_owned(), delete_key),
        ("cloudhsm-cli --config cluster interactive < script".to_owned(), delete_by_cli),
    ];
    for (way, lines) in &cases {
        assert_logged(&lasting.play(way, &format!("{lines}{DEMAND}")).with_code(2), "pass --rehearse");
        assert!(!lasting.has_deleted_bob(), "{way}");
        lasting.play(FILE, &format!("{ALICE}getKeyInfo 6\n")).with_code(0);
    }

    let latin1 = "(printf '#! options --rehearse # Pr\\374fung\\n'; cat script) > latin1";
    lasting.play(&format!("{latin1}; cloudhsm_mgmt_util cluster --yes < latin1"), DELETE_BOB).with_code(2);
    assert!(!lasting.has_deleted_bob());

    // Reading ahead neither consumes the file, nor looks at the part that an earlier program has consumed.
    for _ in 0..2 {
        let way = "{ read -r first; cloudhsm_mgmt_util cluster --yes; } < script";
        lasting.play(way, &format!("{DEMAND}{DELETE_BOB}")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }
}

#[test]
fn the_recording_of_a_rehearsal_is_replayed_only_as_one() {
    let lasting = Lasting::new();
    lasting.play(&format!("{RECORD} --rehearse > a.transcript"), DELETE_BOB).with_code(0);

    for options in ["", "--update", "--on-error continue"] {
        let refused = lasting.run(&format!("{CHECK} {options} a.transcript")).with_code(2);
        assert_logged(&refused, "pass --rehearse");
    }
    for _ in 0..2 {
        lasting.run(&format!("{CHECK} --rehearse a.transcript")).with_code(0);
    }
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn a_recording_runs_none_of_the_directives_that_end_its_script() {
    let lasting = Lasting::new();
    let script = format!("{OFFICER}#! next user 500\n#! setup createUser CU erin password1\n");

    let ended =
        lasting.play("cloudhsm_mgmt_util record --dev 1 --setup /dev/null script", &script).with_code(1);

    assert_logged(&ended, "script:3: not played");
    assert_eq!(ended.stdout.matches("#! setup").count(), 1, "{}", ended.stdout);
}

#[test]
fn a_command_below_exit_holds_back_the_deletions_of_later_files() {
    let lasting = Lasting::new();
    let export = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\nexit\n";
    lasting.write("later", "deleteKey -k 6\n");
    let files = format!("{FILE} -f later");

    let ended = lasting.play(&files, &format!("{export}extractMaskedObject -o 6 -out saved\n")).with_code(1);
    assert_logged(&ended, "later:1: deleteKey failed: not run, because script:4 was not run");

    assert_logged(&lasting.play(&files, &format!("{export}{DEMAND}")).with_code(2), "script:4: #! options");

    lasting.write("script", export);
    let slowly = "mkfifo slow; (cat script; sleep 0.3; echo findKey) > slow & cloudhsm_mgmt_util cluster -f slow -f later";
    assert_logged(&lasting.run(slowly).with_code(1), "slow:4 was not run");

    let piped = "(cat script; sleep 0.3; echo findKey) | cloudhsm_mgmt_util cluster -f - -f later";
    assert_logged(&lasting.run(piped).with_code(1), "stdin:4 was not run");

    lasting.play(&files, &format!("{export}\n# The end.\n")).with_code(0);
}

#[test]
fn a_later_option_excuses_no_earlier_failure() {
    let lasting = Lasting::new();
    let failure = format!("{ALICE}getKeyInfo 99\n");
    let tolerant = "#! options --on-error continue\n";

    lasting.play(PIPE, &format!("{failure}{tolerant}{DELETE_BOB}")).with_code(1);
    assert!(!lasting.has_deleted_bob());

    lasting.play(PIPE, &format!("{tolerant}{failure}{DELETE_BOB}"));
    assert!(lasting.has_deleted_bob());
}

#[test]
fn quit_ends_a_script_that_is_being_recorded() {
    let lasting = Lasting::new();
    let second = "#! tool key_mgmt_util\nlistUsers\n";

    let ended = lasting.play(RECORD, &format!("listUsers\nquit\n{second}")).with_code(1);
    assert_logged(&ended, "line 3: warning: the session that begins here does not run");

    assert!(lasting.play(RECORD, &format!("listUsers\n{second}")).with_code(0).stdout.contains("Command:"));
}
