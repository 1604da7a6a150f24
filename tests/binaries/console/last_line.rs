//! A script that has failed, or that a signal ends, says in one last line where it stands.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, PROMPT, Process, cli, close_output, console, kmu, run, utf8};

const UNCHANGED: &str = "no earlier command was undone, and no later command was run";

/// A script whose comparison in line 6 finds a difference.
const DIFFERING: &str = "#! setup createUser CU alice password1\nloginHSM CO admin password1\n\
    server 1\ndeleteUser CU alice\nexit\ncompareHSM\nlistUsers\n";

/// Runs the console on a test cluster. `script` is both the file `m.txt` and standard input.
fn play(arguments: &[&str], script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("m.txt"), script).unwrap();
    run(console(&["--dev", "2"]).args(arguments).current_dir(&home), script)
}

/// Returns the summary, which must be the only one, and the last line of standard error.
#[track_caller]
fn summary(ended: &Exited) -> Option<&str> {
    let is_summary = |line: &&str| line.contains("was undone") || line.contains("was not stopped");
    let last = ended.stderr.lines().last().filter(is_summary);
    assert_eq!(
        ended.stderr.lines().filter(is_summary).count(),
        usize::from(last.is_some()),
        "{}",
        ended.stderr
    );
    last
}

#[test]
fn a_log_tells_a_script_that_has_stopped_from_one_that_went_on() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let script = format!(
        "loginHSM CO admin {CO_PASSWORD}\ncreateUser CU zed zedpass12\nchangePswd CU nobody zedpass12\n\
         createUser CU yan yanpass12\n"
    );
    fs::write(cluster.path("m.txt"), &script).unwrap();
    let start = |arguments: &[&str], input: &str| {
        run(console(&[".", "--yes"]).args(arguments).current_dir(cluster.path("")), input)
    };

    let stopped = start(&["-f", "m.txt"], "").with_code(1);
    assert_eq!(summary(&stopped).unwrap(), format!("stopped at m.txt:3; {UNCHANGED}"));
    let users = start(&["-c", "listUsers"], "").stdout;
    assert!(users.contains("zed") && !users.contains("yan"), "{users}");

    let piped = start(&[], &script.replace("CU zed", "CU xan")).with_code(1);
    assert_eq!(
        summary(&piped).unwrap(),
        "1 of 4 commands failed, first at stdin:3; the script was not stopped"
    );
    assert!(start(&["-c", "listUsers"], "").stdout.contains("yan"));
}

#[test]
fn the_line_is_true_for_every_way_in_which_a_script_stops() {
    let file = &["-f", "m.txt"][..];
    let mixed = &["-c", "listUsers", "-c", "", "-f", "m.txt", "-c", "nonsense", "-c", "listUsers"][..];
    let at_prompt = "m.txt:2, after the directive at m.txt:3";
    for (arguments, script, code, before, place) in [
        (mixed, "listUsers\nquit\n", 1, "", "-c:3"),
        (mixed, "# Nothing.\n\nnonsense\n", 1, "", "m.txt:3"),
        (&["--output", "json", "-f", "m.txt"], "listUsers\nnonsense\n", 1, "", "m.txt:2"),
        (file, "listUsers\n#! tool key_mgmt_util\nnonsense\nlistUsers\n", 1, "", "m.txt:3"),
        (&["-f", "m.txt", "-c", "user list"], "listUsers\n#! tool cloudhsm-cli\nuser \\\n", 1, "", "m.txt:3"),
        (file, "listUsers\n#! setup nonsense\n\n# Next.\nlistUsers\n", 2, "", "m.txt:2"),
        (file, "listUsers\nquit\n#! setup nonsense\n#! tool key_mgmt_util\nlistUsers\n", 2, "", "m.txt:3"),
        (&[], "listUsers\n#! server all is down\n#! tool key_mgmt_util\nlistUsers\n", 3, "", "stdin:3"),
        (file, "listUsers\n#! server 1 is down\nlistUsers\nlistUsers\n", 4, "", "m.txt:3"),
        (file, "listUsers\nlistUsers\n\u{a0}\n", 1, "", "m.txt:3"),
        (file, "listUsers\n#! tool key_mgmt_util\n\u{3000}\n", 1, "", "m.txt:3"),
        (file, DIFFERING, 4, "", "m.txt:6"),
        // The directive runs at the prompt of the command above it.
        (file, "listUsers\ncreateUser CU a password1\n#! setup listUsers\n", 1, "", at_prompt),
        (file, "listUsers\ncreateUser CU a password1\n#! setup listUsers\ny\nlistUsers\n", 1, "", at_prompt),
        (
            &[],
            "listUsers\nnonsense\n#! setup nonsense\n",
            2,
            "1 of 2 commands failed, first at stdin:2; ",
            "stdin:3",
        ),
        (
            &[],
            "nonsense\n#! options --on-error stop\nlistUsers\nnonsense\nlistUsers\n",
            1,
            "2 of 3 commands failed, first at stdin:1; ",
            "stdin:4",
        ),
    ] {
        let ended = play(arguments, script).with_code(code);
        assert_eq!(summary(&ended), Some(&*format!("{before}stopped at {place}; {UNCHANGED}")), "{script}");
    }
}

#[test]
fn answers_comments_and_quit_are_no_commands() {
    let script = "# First.\nloginHSM PRECO admin -hpswd\npassword\n\nchangePswd PRECO admin password1\ny\nnonsense\n\
        #! tool key_mgmt_util\nnonsense\nexit\n";
    let ended = play(&[], script).with_code(1);
    assert_eq!(
        summary(&ended).unwrap(),
        "2 of 4 commands failed, first at stdin:7; the script was not stopped"
    );
}

#[test]
fn key_mgmt_util_has_the_line_and_the_other_programs_do_not() {
    let script = "listUsers\nnonsense\nlistUsers\n";
    let went_on = run(&mut kmu(&["--dev", "1"]), script).with_code(1);
    assert_eq!(
        summary(&went_on).unwrap(),
        "1 of 3 commands failed, first at stdin:2; the script was not stopped"
    );

    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup");
    fs::write(&setup, script).unwrap();
    for mut command in [
        cli(&["--dev", "1", "interactive"]),
        console(&["record", "--dev", "1"]),
        console(&["--dev", "1", "--setup", utf8(&setup)]),
        kmu(&["--dev", "1", "singlecmd", "findKey"]),
    ] {
        assert_eq!(summary(&run(&mut command, script)), None, "{command:?}");
    }
}

#[test]
fn a_run_without_a_failure_or_with_only_one_command_has_no_such_line() {
    for (arguments, script, code) in [
        (&[][..], "listUsers\n#! tool key_mgmt_util\nlistUsers\n#! tool cloudhsm-cli\n", 0),
        (&["--allow-unreachable", "--fault", "server 1 refuses"], "listUsers\nlistUsers\n", 4),
        (&["-f", "m.txt"], "\nnonsense\nlistUsers\n", 1),
        (&[], DIFFERING, 4),
        (&[], "nonsense\nquit\n", 1),
        (&[], "#! setup nonsense\nlistUsers\n", 2),
    ] {
        assert_eq!(summary(&play(arguments, script).with_code(code)), None, "{script}");
    }
}

#[test]
fn a_signal_names_the_last_command_whether_one_is_running_or_not() {
    let interrupted = "interrupted; the last command to run was stdin:2, and no earlier command was undone";
    for (lines, awaited, expected) in [
        ("listUsers\nlistUsers\n", [PROMPT; 3], Some(interrupted.to_owned())),
        ("listUsers\ncreateUser CU a password1\n", [PROMPT, PROMPT, "(y/n)?"], Some(interrupted.to_owned())),
        (
            "nonsense\nlistUsers\n",
            [PROMPT; 3],
            Some(format!("1 of 2 commands failed, first at stdin:1; {interrupted}")),
        ),
        ("\ncreateUser CU a password1\n", [PROMPT, PROMPT, "(y/n)?"], None),
    ] {
        let mut process = Process::start(&mut console(&["--dev", "1"]));
        process.send(lines);
        for text in awaited {
            process.wait_for(text);
        }
        process.signal("-TERM");

        let ended = process.wait();
        assert_eq!(ended.signal, Some(15));
        assert_eq!(summary(&ended), expected.as_deref(), "{lines}");
    }
}

#[test]
fn a_signal_during_the_wait_for_other_programs_interrupts_no_script() {
    let home = tempfile::tempdir().unwrap();
    let start = || Process::start(console(&["--dev", "1", "--dev-dir", "cluster"]).current_dir(&home));
    let mut host = start();
    host.wait_for(PROMPT);
    let mut guest = start();
    guest.wait_for(PROMPT);

    host.send("listUsers\nnonsense\nquit\n");
    host.wait_for_log("Ctrl-C ends it now");
    host.signal("-TERM");

    assert_eq!(
        summary(&host.wait()).unwrap(),
        "1 of 2 commands failed, first at stdin:2; the script was not stopped"
    );
}

#[test]
fn a_script_whose_output_is_closed_names_the_last_command_that_has_run() {
    for mut command in [console(&["--dev", "1"]), kmu(&["--dev", "1"])] {
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        input.write_all(b"\nlistUsers\n").unwrap();
        // Like `grep -q`, this closes the output at the first match.
        let mut output = BufReader::new(child.stdout.take().unwrap());
        assert!((&mut output).lines().any(|line| line.unwrap().contains("app_user")));
        close_output(output.into_inner());
        // The program may have ended already.
        let _ = input.write_all(b"listUsers\n");
        drop(input);

        let ended = child.wait_with_output().unwrap();
        assert_eq!(ended.status.code(), Some(1));
        assert_eq!(
            String::from_utf8(ended.stderr).unwrap().lines().last().unwrap(),
            "the last command to run was stdin:2, and no earlier command was undone"
        );
    }
}
