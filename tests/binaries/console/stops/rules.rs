//! What the stops before a deletion say, and what they leave alone.

use super::{CONSOLE, Kept, LOGIN};
use crate::console::lasting::assert_logged;

const DELETE_BOB: &str = "#! setup-file leaver\n";
const DELETE_KEY: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\ndeleteKey -k 6\n";

#[test]
fn a_deleting_directive_runs_only_once_the_command_above_has_succeeded() {
    let kept = Kept::new();
    kept.write("leaver", &format!("{LOGIN}deleteUser CU bob\n"));
    for lines in [
        format!("changePswd CU alice -env PW\n{DELETE_BOB}y\n"),
        // These fail, and the console looks for the answer to its prompt.
        format!("changePswd CU nobody -env PW\ny\n{DELETE_BOB}"),
        format!("deleteUser CU alice\n{DELETE_BOB}"),
    ] {
        kept.write("script", &format!("{LOGIN}{lines}"));
        for way in ["-f", "<"] {
            assert_logged(
                &kept.run(&format!("{CONSOLE} {way} script")).with_code(1),
                "has not succeeded yet",
            );
        }
    }
    kept.write("prepare", "listUsers\n");
    kept.play(&format!("{LOGIN}changePswd CU alice -env PW\n#! setup-file prepare\ny\n{DELETE_BOB}"))
        .with_code(1);
    assert!(kept.has_user("bob"));

    for _ in 0..2 {
        kept.write("script", &format!("{LOGIN}createUser CU bob -env PW\ny\n{DELETE_BOB}"));
        kept.run(&format!("{CONSOLE} --on-refusal ignore -f script")).with_code(0);
        assert!(!kept.has_user("bob"));
    }
}

#[test]
fn a_set_up_file_may_delete_and_so_is_held_back_below_a_failure() {
    let kept = Kept::new();
    kept.write("leaver", &format!("{LOGIN}deleteUser CU bob\n"));

    kept.play("getKeyInfo 99\n#! setup-file leaver\nlistUsers\n").with_code(1);
    assert!(kept.has_user("bob"));

    kept.play("#! setup-file leaver\nlistUsers\n").with_code(0);
    assert!(!kept.has_user("bob"));
}

#[test]
fn a_set_up_that_changes_is_held_back_only_below_an_unknown_command() {
    let kept = Kept::new();
    for (name, above, runs) in [
        ("amy", "quit;", false),
        ("ben", "getKeyInfo 99", true),
        ("cal", "loginHSM CO nobody -env PW", true),
        ("dan", "server 7", true),
    ] {
        let script = format!("{above}\n#! setup {LOGIN}#! setup createUser CU {name} -env PW\nlistUsers\n");

        let log = kept.play(&script).with_code(1).stderr;

        assert_eq!((kept.has_user(name), log.contains("was not understood")), (runs, !runs), "{log}");
    }
}

#[test]
fn a_command_below_quit_holds_back_the_deletions_of_later_sessions() {
    let kept = Kept::new();
    kept.write("script", &format!("quit\n\nfindAllKeys 0 0 saved\n{DELETE_KEY}"));
    kept.write("later", DELETE_KEY);

    for (arguments, place) in [("-f script", "script:3"), ("< script", "stdin:3")] {
        let ended = kept.run(&format!("{CONSOLE} {arguments}")).with_code(1);
        assert_logged(&ended, &format!("not run, because {place} was not run"));
        assert!(kept.has_key("6"), "{}", ended.stdout);
    }

    kept.write("script", "quit\nfindAllKeys 0 0 saved\n");
    assert_logged(&kept.run(&format!("{CONSOLE} -f script -f later")).with_code(1), "script:2 was not run");

    kept.write("script", "quit\n# findAllKeys 0 0 saved\n");
    kept.run(&format!("{CONSOLE} -f script -f later")).with_code(0);
    assert!(!kept.has_key("6"));
}

#[test]
fn any_line_that_quit_leaves_out_stops_a_deletion_unless_it_does_nothing() {
    let kept = Kept::new();
    let tolerant = "#! options --on-error continue\n";
    let deletion = format!("#! tool cloudhsm_mgmt_util\n{LOGIN}deleteUser CU bob\n");
    for (head, below_quit, deletes) in [
        ("", "listUsrs\n".to_owned(), false),
        ("", format!("listUsers\n{tolerant}"), false),
        ("#! options --on-error stop\n", format!("listUsers\n{tolerant}"), false),
        ("", "y\n".to_owned(), true),
        ("", "exit\nquit\n".to_owned(), true),
    ] {
        kept.write("script", &format!("{head}listUsers\nquit\n{below_quit}{deletion}"));

        let log = kept.run(&format!("{CONSOLE} -f script")).stderr;

        assert_eq!(kept.has_user("bob"), !deletes, "{head}{below_quit}{log}");
        if deletes {
            kept.create_user("bob");
        }
    }
}
