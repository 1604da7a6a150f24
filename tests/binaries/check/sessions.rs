//! A script gives the same session in its own program, under `#! tool` in the others, and through `record` and `check`.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

use proptest::collection::vec;
use proptest::sample::{select, subsequence};
use proptest::test_runner::Config;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Exited, console, kmu, run, utf8};

use super::{Kept, check};

const SETUP: &str =
    "createUser CU alice crypto123\nloginHSM CU alice crypto123\ngenSymKey -t 31 -s 32 -l kek\n";

/// A tool's name, login, steps and last line. No step prints a random value.
type Tool = (&'static str, &'static str, &'static [&'static str], &'static str);

const TOOLS: [Tool; 3] = [
    (
        "cloudhsm_mgmt_util",
        "loginHSM CO admin password1",
        &[
            "createUser CU bob crypto456\ny",
            "createUser CU carol crypto456",
            "deleteUser CU bob",
            "listUsers",
        ],
        "quit",
    ),
    (
        "key_mgmt_util",
        "loginHSM -u CU -s alice -p crypto123",
        &["genSymKey -t 31 -s 16 -l aes", "findKey", "deleteKey -k 99", "getKeyInfo -k 6"],
        "exit",
    ),
    (
        "cloudhsm-cli",
        "login --username admin --role admin --password password1",
        &["user create --username bob --role crypto-user --password crypto456", "user list", "key list"],
        "quit",
    ),
];

const OPTIONS: [&[&str]; 7] = [
    &["--yes"],
    &["--on-refusal", "ignore"],
    &["--on-error", "stop"],
    &["--timeout", "20"],
    &["--kmu-build", "B"],
    &["--minimum-nodes", "3"],
    &["--allow-unreachable", "--fault", "server 2 is down"],
];

proptest::proptest! {
    #![proptest_config(Config { cases: 12, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn what_starts_a_session_does_not_change_it(
        tool in select(&TOOLS),
        steps in vec(0..12_usize, 1..5),
        options in subsequence(&OPTIONS, 0..=4),
    ) {
        let steps: Vec<&str> = steps.iter().map(|step| tool.2[step % tool.2.len()]).collect();
        assert_same(tool, &steps, &options.concat());
    }
}

#[test]
fn every_tool_takes_all_options_at_once() {
    let options: Vec<&str> =
        OPTIONS.into_iter().filter(|option| option[0] != "--on-error").flatten().copied().collect();
    let [officer, keys, cli] = TOOLS.map(|tool| assert_same(tool, tool.2, &options));
    assert!(officer.matches("createUser was NOT done on server 2").count() == 2, "{officer}");
    assert!(keys.contains("Cluster Status:") && !keys.contains("Key Handle: 7\n\n\tCluster Error"), "{keys}");
    assert!(cli.contains("\"username\": \"bob\""), "{cli}");
}

/// Returns the transcript.
fn assert_same((name, login, _, last): Tool, steps: &[&str], options: &[&str]) -> String {
    let setup = Kept::new(SETUP);
    let options = [&["--setup", setup.path()], options, &["--dev"]].concat();
    let script = format!("#! tool {name}\n{login}\n{}\n{last}\n", steps.join("\n"));
    let recorded =
        run(console(&["record", "--accept-failures"]).args(&options).arg(Kept::new(&script).path()), "");
    let expected = output(&recorded.stdout);
    assert!(expected.len() > 1, "{}", recorded.stderr);
    for (program, _, _, _) in TOOLS {
        let piped = run(&mut piped(program, &options), &script);
        // The program's own session comes first.
        assert!(
            output(&piped.stdout).ends_with(&expected),
            "{program}: {}\n{}",
            piped.stdout,
            recorded.stdout
        );
    }
    // `--on-error stop` may leave lines unplayed. What has run is a transcript all the same.
    let is_stopped = options.contains(&"--on-error") && recorded.stderr.contains("not played");
    assert_eq!(recorded.code, Some(i32::from(is_stopped)), "{}", recorded.stderr);
    check(&[Kept::new(&recorded.stdout).path()]).with_code(0);
    recorded.stdout
}

fn piped(program: &str, options: &[&str]) -> Command {
    match program {
        "cloudhsm_mgmt_util" => console(options),
        "key_mgmt_util" => kmu(options),
        _ => {
            let mut cli = clean_command(env!("CARGO_BIN_EXE_cloudhsm-cli"));
            cli.args(options).arg("interactive");
            cli
        }
    }
}

/// Returns the lines that commands have printed. Not all programs show prompts and the input after them.
fn output(text: &str) -> Vec<&str> {
    let is_input = |line: &&str| {
        ["aws-cloudhsm", "Command:", "#", "Do you", "Retry/"].iter().any(|it| line.starts_with(it))
    };
    // Under `cloudhsm-cli`, an answer that nobody gave stands without its prompt.
    text.lines().filter(|line| line.trim().len() > 1 && !is_input(line)).collect()
}

/// With the default of 30 seconds for each request, these scripts would take minutes.
#[test]
fn every_tool_gives_up_on_a_hanging_server_after_the_timeout() {
    for (name, command) in
        [("cloudhsm_mgmt_util", "listUsers"), ("key_mgmt_util", "listUsers"), ("cloudhsm-cli", "user list")]
    {
        let script = format!("#! tool {name}\n{command}\n#! server 0 hangs\n{command}\n");
        let recorded =
            run(&mut console(&["record", "--accept-failures", "--dev", "1", "--timeout", "2", "-"]), &script)
                .with_code(0);
        assert!(recorded.stderr.contains("stdin:4: "), "{}", recorded.stderr);
        assert!(name == "key_mgmt_util" || recorded.stdout.contains("2s"), "{}", recorded.stdout);
    }
}

#[test]
fn a_transcript_that_states_no_build_passes_in_both_wordings() {
    let script = "#! setup createUser CU alice crypto123\nloginHSM -u CU -s alice -p crypto123\n";
    let in_build = |build: &str, arguments: &[&str], input: &str| {
        run(console(arguments).env("CLOUDHSM_KMU_BUILD", build), input)
    };
    let [a, b] =
        ["A", "B"].map(|build| in_build(build, &["record", "--dev", "1", "-"], script).with_code(0).stdout);
    let unstated = b.replace("#! options --kmu-build B\n", "");
    assert!(unstated != b && b.contains("Cluster Status:"), "{b}");
    for (transcript, build, code) in [(&a, "B", 0), (&b, "A", 0), (&unstated, "B", 0), (&unstated, "A", 1)] {
        in_build(build, &["check", Kept::new(transcript).path()], "").with_code(code);
    }
}

#[test]
fn a_recording_names_its_set_up_file_relative_to_itself() {
    let home = tempfile::tempdir().unwrap();
    let old = home.path().join("old");
    fs::create_dir_all(old.join("transcripts")).unwrap();
    fs::write(old.join("users.txt"), "createUser CU alice crypto123\n").unwrap();
    fs::write(old.join("script"), "#! cluster 2\nlistUsers\ngetHSMInfo\n").unwrap();
    let mut record =
        console(&["record", "--dev", "--hsm-type", "hsm1.medium", "--setup", "users.txt", "script"]);
    let output = fs::File::create(old.join("transcripts/users.transcript")).unwrap();
    assert!(record.current_dir(&old).stdout(output).status().unwrap().success());
    let new = home.path().join("new");
    fs::rename(old, &new).unwrap();
    let transcript = new.join("transcripts/users.transcript");
    let text = fs::read_to_string(&transcript).unwrap();
    assert!(text.starts_with("#! setup-file ../users.txt\n#! cluster 2 hsm1.medium\n"), "{text}");
    assert!(!text.contains("crypto123"), "{text}");
    check(&[utf8(&transcript)]).with_code(0);
    check(&["--setup", utf8(&new.join("users.txt")), utf8(&transcript)]).with_code(0);
    let other = Kept::new("createUser CU bob crypto456\n");
    assert!(check(&["--setup", other.path(), utf8(&transcript)]).with_code(1).stdout.contains("bob"));
    fs::write(new.join("users.txt"), "#! setup-file ../users.txt\n").unwrap();
    assert!(check(&[utf8(&transcript)]).with_code(2).stderr.contains("cannot name another one"));
    fs::remove_file(new.join("users.txt")).unwrap();
    assert!(check(&[utf8(&transcript)]).with_code(2).stderr.contains("users.txt: No such file"));
}

const TWO_SESSIONS: &str = "listUsers\nquit\n\n#! tool key_mgmt_util\nfindKey\n";

#[test]
fn a_session_below_quit_runs_only_on_a_test_cluster() {
    let has_two = |ended: Exited| ended.stdout.contains("Command:  findKey");
    assert!(has_two(run(&mut console(&["--dev", "1"]), TWO_SESSIONS).with_code(1)));
    assert!(has_two(
        run(&mut console(&["--dev", "1", "-f", Kept::new(TWO_SESSIONS).path()]), "").with_code(1)
    ));
    let again = "loginHSM PRECO admin password\nquit\n#! tool cloudhsm_mgmt_util\ninfo server 0\n";
    assert!(run(&mut console(&["--dev", "1"]), again).with_code(0).stdout.contains(">info server 0"));
    let unreached = "quit\n#! server 0 is down\ndeleteUser CU alice\n";
    assert!(!run(&mut console(&["--dev", "1"]), unreached).with_code(0).stdout.contains("deleteUser"));
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    assert!(!has_two(cluster.play(TWO_SESSIONS).with_code(0)));
}

/// A program that drives the console keeps the pipe open until the console has ended.
#[test]
fn quit_does_not_wait_for_more_input() {
    for input in ["quit\n", "quit\n# a comment\n#! tool key_mg"] {
        let mut child = console(&["--dev", "1"]).stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(input.as_bytes()).unwrap();
        assert!(child.wait().unwrap().success());
    }
}

#[test]
fn a_session_under_another_tool_is_logged() {
    let log = Kept::new("");
    run(
        console(&["--dev", "1"]).env("CLOUDHSM_COMMAND_LOG", log.path()),
        "#! tool key_mgmt_util\nlistUsers\n",
    )
    .with_code(0);
    assert_eq!(log.read(), "$ key_mgmt_util\nCommand:  listUsers\n");
}
