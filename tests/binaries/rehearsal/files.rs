//! Under `hsmd exec --rehearse`, the tools write where the script says, and the files are put back afterwards.

use std::fs;

use rustix::fs::{XattrFlags, getxattr, setxattr};
use rustix::io::Errno;
use testutils::cluster::Cluster;
use testutils::cover::OPT;
use testutils::needs_cover;
use testutils::privileges::may_unshare;
use testutils::process::Process;

use crate::user_files::numbered_copies::{ACL, DEFAULT_ACL, acl_with_mask};

use super::{EXEC, command, feed, files_beside, write_script};

const LEFT: &str = "NOT put back";

/// Returns a cluster beside which lie a wrapped key, `first.wrapped`, and the file `notes`.
fn with_files() -> Cluster {
    let cluster = Cluster::populated(1);
    let setup = "kmu genSymKey -t 31 -s 32 -l old; kmu wrapKey -k first -w old -out first.wrapped
        chmod 640 first.wrapped; echo mine > notes";
    write_script(&cluster, setup);
    feed(&cluster, "sh -e script", "").with_code(0);
    cluster
}

const ROTATE: &str = "kmu genSymKey -t 31 -s 32 -l new; kmu wrapKey -k first -w new -out first.wrapped\n";

#[test]
fn the_next_step_finds_each_file_and_afterwards_all_is_as_before() {
    let cluster = with_files();
    let steps = r#"kmu unWrapKey -f first.wrapped -w new -sess
        kmu wrapKey -k first -w new -m 4 -out first.wrapped
        kmu exSymKey -k first -w new -out linked; [ "$(wc -c < notes)" = 32 ]
        kmu exSymKey -k first -w new -m 4 -out notes; kmu exSymKey -k first -w old -out linked
        kmu exSymKey -k first -w new -out empty; [ -s empty ]
        kmu genECCKeyPair -i 2 -l tls; kmu getCaviumPrivKey -k tls -out server.key; grep -q PRIVATE server.key
        hsmd backup cluster saved; hsmd check-backup saved; hsmd audit export cluster/hsm0 exported
        hsmd cluster bundle cluster new/bundle
        configure -a 127.0.0.9 --cmu-config own.cfg; [ -s own.cfg.bak ]
        kmu extractMaskedObject -o 6 -out missing/ || true
        [ "$(echo *.wrapped)" = first.wrapped ]"#;
    write_script(&cluster, &format!("{ROTATE}{steps}"));
    feed(&cluster, "ln notes linked; : > empty; cp cluster/cloudhsm_mgmt_util.cfg own.cfg", "").with_code(0);
    let before = files_beside(&cluster);

    for _ in 0..2 {
        let log = feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr;
        assert_eq!(files_beside(&cluster), before, "{log}");
        assert!(log.contains("It would write these files:") && log.contains("/first.wrapped\n"), "{log}");
        assert!(!log.contains(LEFT) && !log.contains("/missing\n"), "{log}");
    }
    feed(&cluster, "sh -e script", "").with_code(0);
}

#[test]
fn the_same_content_through_two_names_of_a_file_is_undone() {
    let cluster = with_files();
    write_script(
        &cluster,
        "for name in linked notes linked; do kmu wrapKey -k first -w old -out $name; done",
    );
    feed(&cluster, "ln notes linked", "").with_code(0);
    let before = files_beside(&cluster);

    let log = feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr;

    assert_eq!(files_beside(&cluster), before, "{log}");
}

#[test]
fn a_file_that_is_put_back_has_its_own_acl_and_extended_attributes() {
    let cluster = with_files();
    // The script itself gives the new `first.wrapped` an ACL, but the same mode.
    let steps = "cp --attributes-only --preserve=mode shared first.wrapped
        kmu unWrapKey -f read -w old; kmu unWrapKey -f shared -w old; rm read shared
        kmu exSymKey -k 6 -w old -out notes";
    write_script(&cluster, &format!("{ROTATE}{steps}"));
    feed(&cluster, "cp -p first.wrapped read; cp -p first.wrapped shared", "").with_code(0);
    let names = ["first.wrapped", "notes", "read", "shared"];
    let path = |name| cluster.path("..").join(name);
    let settings = [
        ("shared", ACL, acl_with_mask(4)),
        ("notes", ACL, acl_with_mask(6)),
        (".", DEFAULT_ACL, acl_with_mask(6)),
    ];
    for (name, attribute, value) in settings.into_iter().chain(names.map(|it| (it, "user.note", it.into()))) {
        // Not every file system has both kinds.
        let _ = setxattr(path(name), attribute, &value, XattrFlags::empty());
    }
    let read = |name, attribute| {
        let mut value = [0; 64];
        getxattr(path(name), attribute, &mut value).map(|length| value[..length].to_vec())
    };
    let state = || (files_beside(&cluster), names.map(|name| [read(name, ACL), read(name, "user.note")]));
    let before = state();

    feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0);

    assert_eq!(state(), before);
}

#[test]
fn an_acl_that_cannot_be_put_back_is_reported_and_the_file_stays_private() {
    if !may_unshare(&[]) {
        return;
    }
    let cluster = with_files();
    let notes = cluster.path("../notes");
    // The ACL lets user 2001 read. That user does not exist in the namespace, so nobody there can set this ACL.
    let mut acl = acl_with_mask(4);
    acl.splice(12..12, [0x02, 0, 4, 0].into_iter().chain(2001_u32.to_le_bytes()));
    match setxattr(&notes, ACL, &acl, XattrFlags::empty()) {
        // This file system has no ACLs, or the tests themselves run in such a namespace.
        Err(Errno::NOTSUP | Errno::INVAL) => return,
        result => result.unwrap(),
    }
    write_script(&cluster, &format!("{ROTATE}kmu exSymKey -k first -w new -out notes"));

    let log = feed(&cluster, &format!("unshare --map-root-user {EXEC} sh -e script"), "").with_code(0).stderr;

    let left: Vec<_> = log.split_once(LEFT).expect(&log).1.lines().skip(1).collect();
    assert!(matches!(left[..], [line] if line.contains("/notes: its content is back, but")), "{log}");
    let (mode, _, content) = &files_beside(&cluster)["notes"];
    assert_eq!((mode & 0o777, content.as_slice()), (0o600, b"mine\n".as_slice()));
}

#[test]
fn reports_and_copied_outputs_stay() {
    let cluster = with_files();
    let script = "echo 'aws-cloudhsm>quit' > quit.transcript
        cloudhsm_mgmt_util check --config cluster --junit notes quit.transcript || true
        hsmd backup cluster saved; cp saved kept; cp saved.key kept.key";
    write_script(&cluster, script);

    let log = feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr;

    feed(&cluster, "grep -q testsuite notes; grep -q mine notes.bak; [ ! -e saved ]", "").with_code(0);
    assert!(log.contains("saved can be read only in a rehearsal"), "{log}");
    let refusal = feed(&cluster, "hsmd restore restored kept", "").with_code(1).stderr;
    assert!(refusal.contains("kept: made in a rehearsal"), "{refusal}");
}

#[test]
fn what_the_script_has_changed_or_moved_is_left_with_its_earlier_content() {
    let cluster = with_files();
    let wrapped = fs::read(cluster.path("../first.wrapped")).unwrap();
    let steps = "mv first.wrapped moved
        kmu wrapKey -k first -w new -out notes; echo more >> notes
        kmu wrapKey -k first -w new -out work; echo precious > work; kmu wrapKey -k first -w new -out work";
    write_script(&cluster, &format!("{ROTATE}{steps}"));

    let log = feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr;

    let left: Vec<_> = log.split_once(LEFT).expect(&log).1.lines().skip(1).collect();
    let [moved, notes, work] = left[..] else { panic!("{log}") };
    assert!(
        moved.contains("moved or removed") && moved.ends_with("/.before-rehearsal.first.wrapped"),
        "{log}"
    );
    assert!(notes.contains("has changed it") && notes.ends_with("/.before-rehearsal.notes"), "{log}");
    assert!(work.ends_with("/work: another program has changed it since"), "{log}");
    assert_eq!(fs::read(cluster.path("../.before-rehearsal.first.wrapped")).unwrap(), wrapped);
    let check =
        "[ -s moved ]; grep -q more notes; grep -q mine .before-rehearsal.notes; grep -q precious work";
    feed(&cluster, check, "").with_code(0);
}

/// Starts a rehearsal that replaces `first.wrapped`, and then waits for the end of its input.
fn start_rotation(cluster: &Cluster) -> Process {
    write_script(cluster, &format!("{ROTATE}echo waiting; exec cat"));
    let mut process =
        Process::start(&mut command(cluster, &format!("exec env --default-signal {EXEC} sh -e script")));
    process.wait_for("waiting");
    process
}

#[test]
fn a_signal_puts_the_files_back() {
    let cluster = with_files();
    start_rotation(&cluster).end();
    for signal in ["-TERM", "-INT", "-HUP"] {
        let mut before = files_beside(&cluster);
        let mut process = start_rotation(&cluster);
        assert_ne!(files_beside(&cluster)["first.wrapped"], before["first.wrapped"]);

        process.signal(signal);
        process.wait();

        let mut after = files_beside(&cluster);
        assert!(before.remove("script").and(after.remove("script")).is_some());
        assert_eq!(after, before, "{signal}");
    }
}

#[test]
fn the_same_output_of_a_real_run_beside_the_rehearsal_stays() {
    let cluster = with_files();
    let exports = "kmu wrapKey -k first -w old -out notes; kmu wrapKey -k first -w old -out new\n";
    write_script(&cluster, &format!("{exports}echo waiting; exec cat"));
    let mut rehearsal = Process::start(&mut command(&cluster, &format!("{EXEC} sh -e script")));
    rehearsal.wait_for("waiting");
    feed(&cluster, "sh -e script", "").with_code(0);

    let log = rehearsal.end().with_code(0).stderr;

    feed(&cluster, "cmp first.wrapped notes && cmp first.wrapped new", "").with_code(0);
    assert!(log.contains("/new: another program has changed it since"), "{log}");
}

#[test]
fn the_earlier_content_outlasts_a_kill_and_later_rehearsals() {
    let cluster = with_files();
    let before = files_beside(&cluster).remove("first.wrapped").unwrap();
    let killed = start_rotation(&cluster);
    killed.signal("-KILL");
    killed.end();

    let log = start_rotation(&cluster).end().with_code(0).stderr;

    assert!(
        log.contains("killed; its earlier content was kept as") && log.contains("/.before-rehearsal.first"),
        "{log}"
    );
    assert_eq!(files_beside(&cluster)[".before-rehearsal.first.wrapped"], before);
    assert_eq!(fs::read_dir(cluster.path("../tmp")).unwrap().count(), 0);
}

#[test]
fn what_a_tool_of_release_2_has_recorded_is_undone() {
    let cluster = with_files();
    let as_in_release_2 = r#"sed -i 's/"attributes":{[^}]*}/"mode":33184/' "$CLOUDHSM_REHEARSAL"/journal/*
        grep -q 33184 "$CLOUDHSM_REHEARSAL"/journal/*"#;
    write_script(&cluster, &format!("{ROTATE}{as_in_release_2}"));
    let before = files_beside(&cluster);

    let log = feed(&cluster, &format!("{EXEC} sh -e script"), "").with_code(0).stderr;

    assert_eq!(files_beside(&cluster), before, "{log}");
}

#[test]
fn a_tool_that_outlives_the_rehearsal_names_that_cause_and_writes_nothing() {
    let cluster = with_files();
    let late = r#"(while [ -e "$CLOUDHSM_REHEARSAL" ]; do sleep 0.05; done; hsmd cluster bundle cluster late
        kmu findKey; cloudhsm_mgmt_util cluster -c listUsers; cloudhsm-cli user list) &"#;
    write_script(&cluster, late);
    let before = files_beside(&cluster);

    let log = feed(&cluster, &format!("{EXEC} sh script"), "").with_code(0).stderr;

    assert!(log.matches("that rehearsal has ended").count() == 4 && !log.contains("hsmd start"), "{log}");
    assert_eq!(files_beside(&cluster), before);
}

#[test]
fn configure_serves_the_rehearsal_and_changes_no_installed_file() {
    needs_cover!(OPT);
    let cluster = Cluster::populated(2);
    let script = r#"configure --cluster "$CLOUDHSM_CLUSTER_DIR"; configure-cli --disable-key-availability-check
        unset CLOUDHSM_CONFIG_FILENAME
        cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg --yes -c 'loginHSM CO admin password1' -c 'deleteUser CU bob'
        key_mgmt_util singlecmd listUsers; cloudhsm-cli user list
        hsmd cluster bundle cluster /opt/cloudhsm/etc --force
        key_mgmt_util "$CLOUDHSM_CLUSTER_DIR" singlecmd listUsers
        ls -lR /opt/cloudhsm 2>&1 | cmp - before"#;
    write_script(&cluster, script);

    for installation in [
        "true",
        "mkdir -p /opt/cloudhsm/etc; configure --template > /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg",
    ] {
        let rehearse = format!(
            "{}; {installation}; ls -lR /opt/cloudhsm 2>&1 | cat > before; {EXEC} sh -e script",
            OPT.script()
        );
        fs::write(cluster.path("../isolated"), rehearse).unwrap();

        let log = feed(&cluster, "unshare --map-root-user --mount sh -e isolated", "").with_code(0).stderr;

        assert!(
            log.contains("DELETE  user bob(CU)") && log.contains("  /opt/cloudhsm/etc/cloudhsm-cli.cfg\n"),
            "{log}"
        );
    }
}
