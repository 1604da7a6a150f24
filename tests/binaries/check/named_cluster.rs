//! A lasting cluster that `CLOUDHSM_CLUSTER_DIR` names accepts directives, but keeps the safety stops of `check`.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use super::page::{assert_has, fenced};
use crate::hints::followed_hints::{between, shell};

const LOGIN: &str = "Command: loginHSM -u CU -s alice -p password1";
const FAILING_EXPORT: &str = "Command: exSymKey -k 6 -w 99 -out saved.key";
const CHECK: &str = "cloudhsm_mgmt_util check --config $CLOUDHSM_CLUSTER_DIR/cloudhsm_mgmt_util.cfg";

fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(shell(line, &cluster.path("..")).env("CLOUDHSM_CLUSTER_DIR", "cluster"), "")
}

fn check(cluster: &Cluster, page: &str, arguments: &str) -> Exited {
    fs::write(cluster.path("../page.md"), page).unwrap();
    beside(cluster, &format!("{CHECK} {arguments} page.md"))
}

fn has_key(cluster: &Cluster) -> bool {
    cluster.play("loginHSM CU alice password1\ngetKeyInfo 6\n").code == Some(0)
}

#[test]
fn nothing_deletes_a_key_whose_export_has_failed_or_not_run() {
    let cluster = Cluster::populated(1);
    for deletion in [
        fenced("Command: deleteKey -k 6"),
        format!("<!-- #! var key=6 -->\n{}", fenced("Command: deleteKey -k <key>")),
        "<!-- #! setup loginHSM CU alice password1 -->\n<!-- #! setup deleteKey -k 6 -->\n".to_owned(),
        "<!-- #! server all lacks key 6 -->\n".to_owned(),
    ] {
        for (step, options, message) in [
            (FAILING_EXPORT, "", "stopped here"),
            (FAILING_EXPORT, "--update", "stopped here"),
            ("exSymKey -k 6 -w 4 -out saved.key", "", "warning: this command does not run"),
            ("ssh vault save-key", "--strict", "deletes a key or a user"),
        ] {
            let page = [fenced(LOGIN), fenced(step), deletion.clone(), fenced("Command: listUsers")].concat();
            assert_has(&check(&cluster, &page, options).stderr, message);
            assert!(has_key(&cluster), "{page}");
        }
    }

    for deletion in [
        "#! server all lacks key 6",
        "#! tool key_mgmt_util\n#! server all lacks key 6",
        "#! server all lacks key 6\n#! tool key_mgmt_util",
        "deleteUser CU bob\n#! server all lacks key 6\n#! tool key_mgmt_util",
    ] {
        fs::write(cluster.path("../script"), format!("getKeyInfo 99\n{deletion}\nlistUsers\n")).unwrap();
        assert_has(
            &beside(&cluster, &format!("{CHECK} --update script")).stderr,
            "lacks key 6: not run, because",
        );
        assert!(has_key(&cluster));
    }
}

#[test]
fn a_sample_password_is_accepted_with_a_note_and_a_wrong_one_is_tried_once() {
    let cluster = Cluster::populated(1);
    for (password, code) in [("sample123", 1), ("password1", 0)] {
        let page = format!(
            "<!-- #! var password={password} -->\n{}",
            fenced("aws-cloudhsm>loginHSM CO admin <password>")
        );

        let log =
            check(&cluster, &page, &format!("--strict {}", "page.md ".repeat(5))).with_code(code).stderr;

        assert_eq!(log.matches("accept sample values and directives").count(), 1, "{log}");
    }
}

#[test]
fn a_stop_names_the_command_that_ends_an_earlier_files_fault() {
    let cluster = Cluster::populated(2);
    let faults = "#! server all is down\n#! server 0 is back\n";
    let earlier = fenced(&format!("aws-cloudhsm>listUsers\n{faults}aws-cloudhsm>info server 0"));
    fs::write(cluster.path("../earlier.md"), earlier).unwrap();

    let log = check(&cluster, &fenced("aws-cloudhsm>listUsers"), "earlier.md").with_code(1).stderr;

    assert_eq!(log.matches("outlives this check").count(), 1, "{log}");
    assert!(!has_key(&cluster));
    beside(&cluster, between(&log, "page.md: note: an injected fault outlives this check; `", "`"))
        .with_code(0);
    assert!(has_key(&cluster));
}

#[test]
fn directives_run_below_a_failure_only_if_the_page_expects_that_failure() {
    let cluster = Cluster::populated(1);
    let directives = "<!--\n#! setup loginHSM CO admin password1\n#! setup createUser CU zed password1\n\
        #! server 0 is slow by 1 ms\n-->\n";
    let expected = format!("<!-- #! output -->\n{}", fenced("...\n[..] failed[..]\n..."));

    for (output, code) in [("", 1), (&expected, 0)] {
        let page =
            [&fenced("aws-cloudhsm>getKeyInfo 99"), directives, output, &fenced("aws-cloudhsm>listUsers")];
        let log = check(&cluster, &page.concat(), "").with_code(code).stderr;

        assert_eq!(cluster.play("listUsers\n").stdout.contains("zed"), code == 0, "{log}");
        assert_eq!(log.contains("server 0 is back"), code == 0, "{log}");
    }
}

#[test]
fn the_name_of_a_directory_makes_no_cluster_temporary() {
    let cluster = Cluster::populated(1);
    let page = fenced(&format!("{LOGIN}\nCommand: getAttribute -o 6 -a 3 -out label.txt"));
    fs::write(cluster.path("../page.md"), page).unwrap();

    let moved =
        "mkdir cloudhsm-dev-env; mv cluster cloudhsm-dev-env; CLOUDHSM_CLUSTER_DIR=cloudhsm-dev-env/cluster";
    let label = beside(&cluster, &format!("{moved}; {CHECK} page.md; cat label.txt")).with_code(0).stdout;

    assert_has(&label, "first");
}

#[test]
fn lacks_says_what_it_has_removed_from_a_lasting_cluster_and_is_never_advised_there() {
    const CONSOLE: &str = "cloudhsm_mgmt_util cluster/cloudhsm_mgmt_util.cfg";
    let cluster = Cluster::populated(2);
    fs::write(cluster.path("../script"), "#! server all lacks CU bob\nlistUsers\n").unwrap();

    for line in [format!("{CONSOLE} -f script"), format!("{CHECK} --update script")] {
        let log = beside(&cluster, &format!("env -u CLOUDHSM_CLUSTER_DIR {line}")).stderr;
        assert!(log.contains("test cluster") && !log.contains("hsmd fault"), "{log}");
    }
    for (line, code, message) in [
        (&*format!("{CONSOLE} -f script"), 0, "removed CU bob from server 0, server 1;"),
        ("hsmd fault server 1 lacks key 6", 0, "removed key 6 from server 1;"),
        ("hsmd fault server all lacks key 6", 1, "removed key 6 from server 0;"),
    ] {
        assert_has(&beside(&cluster, line).with_code(code).stderr, message);
    }

    let temporary = beside(&cluster, "hsmd exec -- hsmd fault server 0 lacks CU app").with_code(0);
    assert!(!temporary.stderr.contains("removed"), "{}", temporary.stderr);
}

#[test]
fn a_directive_between_two_sessions_deletes_nothing_below_a_failure() {
    let cluster = Cluster::populated(1);
    let transcript = format!(
        "{LOGIN}\n{FAILING_EXPORT}\n#! tool cloudhsm_mgmt_util\n#! server all lacks key 6\naws-cloudhsm>listUsers\n"
    );
    fs::write(cluster.path("../transcript"), transcript).unwrap();

    let log = beside(&cluster, &format!("{CHECK} --update transcript")).stderr;

    assert!(has_key(&cluster), "{log}");
    assert_has(&log, "lacks key 6: not run, because");
}

#[test]
fn a_directive_deletes_nothing_at_a_later_prompt_or_above_an_output() {
    let cluster = Cluster::populated(1);
    let transcript = "aws-cloudhsm>getKeyInfo 99\naws-cloudhsm>loginHSM CO admin password1\n\
        aws-cloudhsm>createUser CU zed password1\n#! server all lacks key 6\nDo you want to continue(y/n)?y\n";
    fs::write(cluster.path("../a.transcript"), transcript).unwrap();
    let log = beside(&cluster, &format!("{CHECK} --update a.transcript")).with_code(1).stderr;
    assert_has(&log, "not run, because a.transcript:1 has failed");

    let list = fenced("aws-cloudhsm>listUsers");
    let page =
        format!("{list}<!-- #! server all lacks key 6 -->\n<!-- #! output -->\n{}{list}", fenced("other"));
    assert_has(&check(&cluster, &page, "").with_code(1).stderr, "move it below the output");
    assert!(has_key(&cluster));
}

#[test]
fn a_directive_at_a_prompt_does_not_delete_the_old_key_with_a_new_keys_shown_handle() {
    let cluster = Cluster::populated(1);
    let generation = format!(
        "{LOGIN}\nCommand: genSymKey -t 31 -s 32 -l a\n...\nSymmetric Key Created. Key Handle: 6\n..."
    );
    let deletion = "aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>createUser CU zed password1\n\
        #! server all lacks key 6\nDo you want to continue(y/n)?y";

    // If the page shows a handle that no line names, the update goes on up to the deletion.
    for (shown, reason) in [("6", "the new key's handle is not 6"), ("99", "lacks key 6: not run, because")] {
        let page = fenced(&generation.replace("Handle: 6", &format!("Handle: {shown}"))) + &fenced(deletion);
        let ended = check(&cluster, &page, "--update --accept-failures");

        assert_has(&ended.with_code(1).stderr, reason);
        assert!(has_key(&cluster));
    }
}

#[test]
fn a_directive_that_begins_a_later_script_deletes_nothing_after_a_failure() {
    let cluster = Cluster::populated(1);
    fs::write(cluster.path("../one"), "getKeyInfo 99\n").unwrap();
    fs::write(cluster.path("../two"), "#! server all lacks key 6\nlistUsers\n").unwrap();

    let log = beside(&cluster, &format!("{CHECK} --update one two")).with_code(1).stderr;

    assert_has(&log, "two:1: #! server all lacks key 6: not run, because one:1 has failed");
    assert!(has_key(&cluster));
}

#[test]
fn a_deleting_directive_may_stand_above_a_banner() {
    let cluster = Cluster::populated(1);
    let first = fenced("aws-cloudhsm>listUsers\naws-cloudhsm>quit");
    let second = fenced(
        "$ /opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg\n\
         Connecting to the server(s), it may take time\n...\naws-cloudhsm>listUsers",
    );

    check(&cluster, &format!("{first}<!-- #! server all lacks key 6 -->\n{second}"), "").with_code(0);

    assert!(!has_key(&cluster));
}

#[test]
fn a_recording_that_has_stopped_still_shows_a_file() {
    let home = Cluster::new(1);
    fs::write(home.path("../script"), "getKeyInfo 99\n#! file notes\n").unwrap();
    fs::write(home.path("../notes"), "the content\n").unwrap();

    let ended = beside(&home, "cloudhsm_mgmt_util record --accept-failures --dev 1 --on-error stop script");

    assert_has(&ended.stdout, "#! file notes\nthe content\n");
}

#[test]
fn a_recording_that_stops_at_a_prompt_does_not_answer_it() {
    let cluster = Cluster::populated(2);
    for (steps, code) in [
        ("getKeyInfo 99\ncreateUser CU zed -env ADMIN\n#! server all lacks CU bob\nn", 1),
        ("#! server 1 lacks CU bob\ndeleteUser CU bob\n#! setup getKeyInfo 99\nI", 2),
    ] {
        fs::write(cluster.path("../script"), format!("loginHSM CO admin -env ADMIN\n{steps}\n")).unwrap();

        let log =
            beside(&cluster, &format!("ADMIN=password1 {CHECK} --update script")).with_code(code).stderr;

        let users = cluster.play("listUsers\n").stdout;
        assert!(users.contains("bob") && !users.contains("zed"), "{log}{users}");
    }
}
