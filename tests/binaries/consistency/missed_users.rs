//! A member that has missed a change of users is named, and is never the one that a backup or a clone copies.

use std::assert_matches;

use testutils::cluster::{CO_PASSWORD, Cluster, PASSWORD, edit_servers};
use testutils::process::{Exited, console, hsmd, kmu, run, utf8};

use super::direction::steps;

fn as_officer(cluster: &Cluster, lines: &str) -> Exited {
    run(
        &mut console(&[utf8(&cluster.config()), "--yes"]),
        &format!("loginHSM CO admin {PASSWORD}\n{lines}\n"),
    )
}

fn hsmd_on(cluster: &Cluster, command: &str) -> Exited {
    run(&mut hsmd(&[command, utf8(&cluster.path(""))]), "")
}

#[test]
fn status_and_start_name_the_member_and_their_repair_works() {
    let cluster = Cluster::populated(3);
    for (change, user) in [
        ("deleteUser CO carol", "carol(CO)"),
        ("changePswd CU bob crypto456", "bob(CU)"),
        ("createUser CU erin crypto123", "erin(CU)"),
        ("deleteUser CU erin\ncreateUser CU erin crypto456", "erin(CU)"),
    ] {
        as_officer(&cluster, &format!("server 1\n{change}\nserver 2\n{change}")).with_code(0);

        let status = hsmd_on(&cluster, "status").with_code(0);
        let named: Vec<_> =
            status.stdout.lines().filter(|row| row.contains("missed a change of users")).collect();
        assert_matches!(named[..], [row] if row.starts_with("hsm0"), "{change}: {}", status.stdout);
        let warning = format!("hsm0 has missed a change of {user}, and users do not replicate. To repair it");
        assert!(status.stderr.contains(&warning), "{}", status.stderr);
        assert_eq!(hsmd_on(&cluster, "start").with_code(0).stderr, status.stderr);

        as_officer(&cluster, &format!("{}\nexit\ncompareHSM", steps(&status.stderr, "To repair")))
            .with_code(0);
        assert_eq!(hsmd_on(&cluster, "status").with_code(0).stderr, "");
    }
}

#[test]
fn a_daemon_in_the_foreground_logs_that_warning() {
    let cluster = Cluster::activated(2);
    let _first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\ncreateUser CU erin crypto123\ny\n"))
        .with_code(0);
    drop(second);

    cluster.run_hsm(1).wait_for_log("hsm1 has missed a change of erin(CU)");
}

#[test]
fn no_repair_is_advised_while_a_member_with_later_changes_may_be_absent() {
    let mut cluster = Cluster::populated(3);
    cluster.stop(0);
    let create = format!("loginHSM CO admin {PASSWORD}\ncreateUser CU eve crypto123\n");
    run(&mut console(&[utf8(&cluster.config()), "--yes", "--allow-unreachable"]), &create).with_code(4);
    cluster.start(0);
    as_officer(&cluster, "server 2\ndeleteUser CU eve").with_code(0);
    cluster.stop(2);

    let warning = hsmd_on(&cluster, "status").with_code(1).stderr;
    assert!(warning.contains("reaches every member") && !warning.contains("syncHSM"), "{warning}");

    cluster.start(2);
    let warning = hsmd_on(&cluster, "status").with_code(0).stderr;
    as_officer(&cluster, &format!("{}\nexit\ncompareHSM", steps(&warning, "To repair"))).with_code(0);
    assert!(!cluster.play("listUsers\n").stdout.contains("eve"));
}

#[test]
fn the_repair_has_the_numbers_that_the_console_gives_to_the_members() {
    let cluster = Cluster::populated(3);
    as_officer(&cluster, "server 1\ndeleteUser CO carol\nserver 2\ndeleteUser CO carol").with_code(0);

    edit_servers(&cluster, |servers| servers[0]["enable"] = "no".into());
    let warning = hsmd_on(&cluster, "status").with_code(0).stderr;
    assert!(warning.contains("reaches every member") && !warning.contains("syncHSM"), "{warning}");

    edit_servers(&cluster, |servers| {
        servers[0]["enable"] = "yes".into();
        servers.reverse();
    });
    let warning = hsmd_on(&cluster, "status").with_code(0).stderr;
    assert!(warning.contains("server 1, then syncHSM 2 users -delete"), "{warning}");
    as_officer(&cluster, &format!("{}\nexit\ncompareHSM", steps(&warning, "To repair"))).with_code(0);
}

#[test]
fn only_a_member_that_has_the_officer_gets_advice_about_an_earlier_password() {
    let cluster = Cluster::populated(2);
    as_officer(&cluster, "server 1\ncreateUser CO dave crypto123").with_code(0);
    assert!(!hsmd_on(&cluster, "status").with_code(0).stderr.contains("enter instead"));

    as_officer(&cluster, "server 1\nchangePswd CO carol crypto456").with_code(0);
    assert!(hsmd_on(&cluster, "status").with_code(0).stderr.contains("enter instead"));
}

#[test]
fn a_backup_takes_the_member_with_the_newest_users_if_there_is_one() {
    let cluster = Cluster::populated(2);
    let backup = |name: &str| {
        run(&mut hsmd(&["backup", utf8(&cluster.path("")), "--out", &cluster.scratch_file(name)]), "")
    };
    // The member that has missed the deletion is the one whose users were changed last.
    as_officer(&cluster, "server 1\ndeleteUser CO carol\nexit\ncreateUser CU erin crypto123").with_code(0);

    backup("first").with_code(0);
    let clone = Cluster::clone_of(cluster.scratch_file("first").as_ref(), 1).started();
    let users = clone.play("listUsers\n").with_code(0).stdout;
    assert!(users.contains("erin") && !users.contains("carol"), "{users}");

    as_officer(&cluster, "server 0\nchangePswd CU bob crypto456").with_code(0);
    let refused = backup("second");
    assert!(
        refused.code != Some(0) && refused.stderr.contains("differ in bob(CU), carol(CO)"),
        "{}",
        refused.stderr
    );
}

/// Runs lines on two HSMs on which alice shares key 6 with bob and erin, and returns the output of `listKeys`.
fn keys_after(options: &str, lines: &str) -> String {
    let setup = "#! setup createUser CU alice password1\n#! setup createUser CU bob password1\n\
        #! setup createUser CU erin password1\n#! setup loginHSM CU alice password1\n\
        #! setup genSymKey -t 31 -s 32 -l key -u 4,5\n";
    let script = format!("{setup}{lines}\nlistKeys\n");
    let output = run(console(&["--yes"]).args(options.split(' ')), &script).with_code(0).stdout;
    output.rsplit_once(">listKeys").unwrap().1.to_owned()
}

#[test]
fn an_unshare_reaches_an_hsm_that_lacks_the_user() {
    for users in ["bob,erin", "erin", "5"] {
        let lines = format!(
            "#! server 1 lacks CU erin\nloginHSM CU alice password1\nshareKey 6 {users} 0 -ifShared\n\
             loginHSM CO admin password1\nserver 0\nsyncUser erin 1\nexit"
        );
        let listed = keys_after("--dev 2", &lines);
        assert!(listed.contains("alice") && !listed.contains("erin"), "{users}: {listed}");
    }
}

#[test]
fn a_new_user_gets_the_shares_of_a_lost_namesake_only_as_a_repair_of_some_members() {
    let create = "createUser CU erin password2";
    let login = "loginHSM CO admin password1";
    let namesake = keys_after(
        "--dev 2",
        &format!("#! server 0 lacks CU erin\n#! server 1 lacks CU erin\n{login}\n{create}"),
    );
    assert!(namesake.contains("bob") && !namesake.contains("erin"), "{namesake}");

    let repaired = keys_after("--dev 2", &format!("#! server 1 lacks CU erin\n{login}\nserver 1\n{create}"));
    assert!(repaired.contains("bob,erin"), "{repaired}");
}

#[test]
fn a_masked_object_lacks_the_share_that_only_another_member_has_ended() {
    let cluster = Cluster::populated(2);
    let key_tool = |command: &str| {
        let lines =
            format!("loginHSM -u CU -s alice -p {PASSWORD}\n{command} {}\n", cluster.scratch_file("masked"));
        run(&mut kmu(&[utf8(&cluster.config())]), &lines).with_code(0).stderr
    };
    cluster.apply(&[&format!("loginHSM CU alice {PASSWORD}"), "shareKey 6 bob 1"]);
    key_tool("extractMaskedObject -o 6 -out");
    assert!(!key_tool("insertMaskedObject -f").contains("lacks"));
    cluster.apply(&[&format!("loginHSM CU alice {PASSWORD}"), "server 1", "shareKey 6 bob 0"]);

    let log = key_tool("insertMaskedObject -f");

    assert!(log.contains("The new key lacks the share of bob"), "{log}");
    cluster.play(&format!("loginHSM CU bob {PASSWORD}\nserver 0\ngetKeyInfo 8\n")).with_code(1);
}
