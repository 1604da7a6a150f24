//! If a script of `-c` and `-f` is certain to stop part of the way, none of it runs on a lasting cluster.

use super::lasting::{DELETE_BOB, FILE, Lasting, OFFICER, PIPE, assert_logged};

const NOTHING: &str = "nothing was run";

#[test]
fn every_line_at_which_the_script_would_stop_is_named_and_none_runs() {
    let lasting = Lasting::new();
    let faulty = "creatUsr CU erin -env PW\ncreateUser CU erin -env NEW\nlistUsers\nsyncKey 6 1\n#! server 1 is down\n";

    for (way, lines) in [
        (FILE.to_owned(), "3 4 6 7"),
        (format!("NEW=short {FILE}"), "3 4 6 7"),
        (format!("{FILE} --rehearse"), "3 4 6"),
    ] {
        let ended = lasting.play(&way, &format!("{DELETE_BOB}{faulty}")).with_code(1);
        let named = ended.stderr.lines().filter_map(|line| line.strip_prefix("script:")?.split(':').next());
        assert_eq!(Vec::from_iter(named).join(" "), lines, "{}", ended.stderr);
        assert_logged(&ended, NOTHING);
        assert_eq!(ended.stdout, "");
    }

    lasting.play(&format!("{FILE} -c listUsers -c lsitKeys"), DELETE_BOB).with_code(1);
    for directive in ["options --rehearse", "sign --kye a b"] {
        lasting.play(FILE, &format!("{DELETE_BOB}#! {directive}\n")).with_code(2);
    }
    let kept = "cloudhsm_mgmt_util --dev 1 --dev-dir kept -f script";
    assert_logged(&lasting.play(kept, "listUsers\n#! setup creatUsr\n").with_code(2), NOTHING);
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn a_correct_script_runs_twice_with_each_note_once() {
    let lasting = Lasting::new();
    let script =
        format!("#! clone 1\n{DELETE_BOB}createUser CU bob -env PW\ny\nserver 0\nquit\nprose below quit\n");
    for _ in 0..2 {
        let ended = lasting.play("cloudhsm_mgmt_util cluster -f script -c listUsers", &script).with_code(0);
        assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
    }
}

#[test]
fn a_script_runs_if_it_is_not_certain_to_stop() {
    let lasting = Lasting::new();
    let typo = format!("{DELETE_BOB}lsitKeys\n");
    lasting.write("later", "lsitKeys\n");
    for (way, script) in [
        (PIPE.to_owned(), typo.clone()),
        (format!("{PIPE} --on-error stop"), typo.clone()),
        (format!("{FILE} --on-error continue"), typo.clone()),
        (FILE.to_owned(), format!("#! options --on-error continue\n{typo}")),
        ("cat script | cloudhsm_mgmt_util cluster -f /dev/stdin".to_owned(), typo.clone()),
        (format!("echo '#! options --on-error continue' | {FILE} -f - -f later"), DELETE_BOB.to_owned()),
        (FILE.to_owned(), format!("{DELETE_BOB}#! tool key_mgmt_util\nfindKey\n")),
    ] {
        let ended = lasting.play(&way, &script).with_code(1);
        assert!(lasting.has_deleted_bob(), "{way}: {}", ended.stderr);
    }

    let on_test_cluster = lasting.play("cloudhsm_mgmt_util --dev 1 -f script", "listUsers\nlsitKeys\n");
    assert!(on_test_cluster.with_code(1).stdout.contains("app_user"));
    let first_line = lasting.play(FILE, "lsitKeys\nlistUsers\n").with_code(1);
    assert!(first_line.stdout.contains("Did you mean listKeys?"), "{}", first_line.stdout);
}

#[test]
fn the_lines_that_do_not_run_consume_their_passwords() {
    let lasting = Lasting::new();
    lasting.write("passwords", "first123\nsecond123\nthird123\n");
    let script = format!("{OFFICER}createUser CU erin -fd 3\ncreatUsr CU frank -fd 3\n");

    let ended = lasting.play(&format!("{{ {FILE} || cat <&3; }} 3< passwords"), &script);

    assert_logged(&ended, NOTHING);
    assert_eq!(ended.stdout, "third123\n");
}

#[test]
fn a_faulty_line_is_explained_as_in_a_pipe() {
    let lasting = Lasting::new();
    for (line, advice) in [
        ("user list", "use listUsers"),
        ("genSymKey -t 31", "a command of key_mgmt_util"),
        ("aws-cloudhsm>listUsers", "without the prompt"),
        ("changePassword CU bob", "changePswd <user-type>"),
        ("deleteUser CU", "Syntax: deleteUser <user-type> <user-name>"),
        ("loginHSM admin canary12", "Begin with the user type"),
        ("listKeys a # all", "a line of its own"),
        ("Canary!pw9", "Unknown command **********"),
    ] {
        let script = format!("{OFFICER}{line}\n");
        let piped = lasting.play(PIPE, &script).with_code(1);
        let printed = piped.stdout.lines().skip_while(|it| !it.contains("success on")).skip(1);
        let printed = printed.filter(|it| !it.starts_with("aws-cloudhsm>") && !it.contains(" failed: "));
        let printed = printed.filter(|it| !it.contains("success on") && !it.starts_with("disconnecting"));
        let logged = piped.stderr.lines().filter(|it| !it.contains("commands failed"));
        let logged = logged.map(|it| it.trim_start_matches("stdin"));
        let explanation = Vec::from_iter(printed.chain(logged));

        for way in [FILE, "cloudhsm_mgmt_util --syntax-check script"] {
            let checked = lasting.play(way, &script).with_code(1);
            assert_logged(&checked, advice);
            explanation.iter().for_each(|part| assert_logged(&checked, part));
            assert!(!checked.stderr.contains("anary"), "{}", checked.stderr);
        }
    }
}
