//! The console in scripts: commands from options and files, error locations, hidden passwords, and JSON output.

use std::fs;

use rustix::fs::{Mode, OFlags};
use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, Process, console, poll, run, utf8};

/// A password that must not appear in any output.
const CANARY: &str = "canary-password-77";

#[test]
fn a_file_stops_at_its_first_failure_and_says_where_it_was() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let file = cluster.path("commands.txt");
    fs::write(&file, "# a remark\n\nlistUsers\ngetMValue 3\nlistUsers\n").unwrap();
    let file = utf8(&file);
    let stopped = play(&cluster, &["-f", file], "").with_code(1);
    assert_eq!(stopped.stdout.matches("Number of users found").count(), 1, "{}", stopped.stdout);
    assert!(stopped.stderr.contains(&format!("{file}:4: getMValue failed")), "{}", stopped.stderr);
    let continued = play(&cluster, &["-f", file, "--on-error", "continue"], "").with_code(1);
    assert_eq!(continued.stdout.matches("Number of users found").count(), 2, "{}", continued.stdout);
    let options = play(&cluster, &["-c", "listUsers", "-c", "xyzzy", "-c", "listUsers"], "").with_code(1);
    assert!(options.stderr.starts_with("-c:2: unknown command\n"), "{}", options.stderr);
    let options =
        play(&cluster, &["-c", "listUsers", "-c", "getMValue 3", "-c", "listUsers"], "").with_code(1);
    assert!(options.stderr.contains("\nstopped at -c:2;"), "{}", options.stderr);
    let piped = play(&cluster, &["--on-error", "stop"], "\nxyzzy\nlistUsers\n").with_code(1);
    assert!(!piped.stdout.contains("Number of users found"), "{}", piped.stdout);
    assert_eq!(piped.stderr, "stdin:2: unknown command\n");
    for (arguments, reason) in [
        (&["-f", "/none"][..], "/none: No such file or directory"),
        (&["-f", "/"], "/: Is a directory"),
        (&["-c", "listUsers", "-f", "/none"], "/none: No such file or directory"),
    ] {
        let wrong = play(&cluster, arguments, "").with_code(2);
        assert!(wrong.stderr.contains(reason) && wrong.stdout.is_empty(), "{}", wrong.stderr);
    }
}

#[test]
fn yes_answers_the_caution_and_nothing_else() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let create = "createUser CU alice crypto12";
    let created = play(&cluster, &["--yes", "-c", &login, "-c", create, "-c", "listUsers"], "").with_code(0);
    assert!(
        created.stdout.contains("continue(y/n)?y\nCreating User alice(CU) on 2 nodes\n"),
        "{}",
        created.stdout
    );
    let again = play(&cluster, &["--yes", "-c", &login, "-c", create, "-c", "A"], "").with_code(1);
    assert!(again.stdout.contains("Retry/Ignore/Abort?(R/I/A):A\n"), "{}", again.stdout);
}

#[test]
fn passwords_can_come_from_variables_files_and_descriptors() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let file = cluster.path("password");
    fs::write(&file, format!("{CANARY}\n")).unwrap();
    let file = utf8(&file);
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let create = format!("createUser CU alice -file {file}");
    play(&cluster, &["-y", "-c", &login, "-c", &create], "").with_code(0);
    fs::write(file, format!("{CANARY}\nnot this line\n")).unwrap();
    let sources = [
        "loginHSM CU alice -env CANARY",
        &format!("loginHSM CU alice -file {file}"),
        "loginHSM CU alice -fd 7",
    ];
    for source in sources {
        let mut shell = clean_command("bash");
        shell.args(["-c", "\"$0\" \"$1\" -c \"$2\" 7< <(echo \"$CANARY\")"]).env("CANARY", CANARY);
        shell
            .args([env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), utf8(&cluster.config()), source])
            .env("RUST_LOG", "trace");
        let done = run(&mut shell, "").with_code(0);
        assert!(done.stdout.contains(&format!("aws-cloudhsm>{source}\nloginHSM success")), "{}", done.stdout);
        assert!(!done.stdout.contains(CANARY) && !done.stderr.contains(CANARY), "{source}");
    }
    for (source, reason) in [
        ("-env NOT_THERE", "No password: environment variable NOT_THERE is unset, empty or not UTF-8\n"),
        ("-env EMPTY", "No password: environment variable EMPTY is unset, empty or not UTF-8\n"),
        ("-file /dev/null", "No password: /dev/null: empty\n"),
        ("-file /none", "No password: /none: No such file or directory\n"),
        ("-file /", "No password: /: Is a directory\n"),
        ("-fd 99", "No password: /dev/fd/99: No such file or directory\n"),
        ("-fd x", "loginHSM failed: \"x\" is not a number\n"),
        ("-file", "loginHSM failed: path of the password file is missing\n"),
    ] {
        let config = cluster.config();
        let mut console = console(&[utf8(&config), "-c", &format!("loginHSM CU alice {source}")]);
        let error = run(console.env("EMPTY", ""), "").with_code(1);
        assert!(error.stdout.contains(reason), "{}", error.stdout);
        assert!(!error.stdout.contains("LOGIN_FAILURE"), "no HSM is asked: {}", error.stdout);
    }
}

/// Passwords are read line by line from a pipe or a file. Standard input may supply them only if it supplies no
/// commands.
#[test]
fn an_open_file_gives_one_password_after_the_other() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let passwords = cluster.path("passwords");
    let config = cluster.config();
    fs::write(&passwords, format!("{CO_PASSWORD}\r\n{CANARY}\n{CANARY}")).unwrap();
    let lines = ["loginHSM CO admin -fd N", "createUser CU alice -fd N", "loginHSM CU alice -fd N"];
    for (number, open) in [("7", "7< \"$0\""), ("7", "7< <(cat \"$0\")"), ("0", "< \"$0\"")] {
        let mut shell = clean_command("bash");
        shell.args(["-c", &format!("exec \"$@\" {open}"), utf8(&passwords)]);
        shell.args([env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), utf8(&config), "--yes"]);
        let lines = lines.map(|line| line.replace('N', number));
        let session = run(shell.args(lines.iter().flat_map(|line| ["-c", line])), "").with_code(0);
        assert_eq!(session.stdout.matches(" success on server 0").count(), 3, "{}", session.stdout);
        run(
            &mut console(&[
                utf8(&config),
                "--yes",
                "-c",
                &format!("loginHSM CO admin {CO_PASSWORD}"),
                "-c",
                "deleteUser CU alice",
            ]),
            "",
        )
        .with_code(0);
    }
    let session = cluster.play(&format!("loginHSM CO admin -fd 0\n# {CO_PASSWORD}\n")).with_code(1);
    let error = "No password: standard input carries the commands; use -hpswd to read its next line\n";
    assert!(session.stdout.contains(error), "{}", session.stdout);
    let session = cluster.play("loginHSM CO admin -file /dev/stdin\n").with_code(1);
    assert!(session.stdout.contains(error), "{}", session.stdout);
}

/// A pipe's writer may never send anything.
#[test]
fn waiting_for_a_password_can_be_interrupted() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let pipe = cluster.path("pipe");
    let config = cluster.config();
    assert!(clean_command("mkfifo").arg(&pipe).status().unwrap().success());
    let login = format!("loginHSM PRECO admin -file {}", utf8(&pipe));
    let mut console = Process::start(&mut console(&[utf8(&config), "-c", &login]));
    console.wait_for(&format!("{login}\n"));
    // Opening a pipe in this way succeeds only once the console is waiting at the other end.
    let flags = OFlags::WRONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let _writer = poll(|| rustix::fs::open(&pipe, flags, Mode::empty()).ok()).unwrap();
    console.signal("-TERM");
    assert_eq!(
        console.wait_for(".\n"),
        "No password: interrupted\ndisconnecting from servers, please wait.."
    );
    assert_eq!(console.wait().signal, Some(15));
}

/// The reason is reported, and each server's row says that no request was sent.
#[test]
fn missing_input_is_reported() {
    needs!("python");
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    for (lines, reason) in [
        (&["loginHSM CO admin -hpswd"][..], "No password: the input has ended"),
        (&["loginHSM CO admin -hpswd", "", ""], "No password: the input has ended"),
        (&[&login, "createUser CU alice crypto12"], "Not confirmed: the input has ended"),
        (&[&login, "listUsers now then"], "listUsers failed: too many arguments"),
    ] {
        // Otherwise, the check before the run would find some of these faults, and nothing would run.
        let options = lines.iter().flat_map(|line| ["-c", line]).chain(["--on-error", "continue"]);
        let options = Vec::from_iter(options);
        let session = play(&cluster, &options, "").with_code(1);
        assert!(session.stdout.contains(&format!("{reason}\n")), "{}", session.stdout);
        let data = play(&cluster, &[&options[..], &["--output", "json"]].concat(), "").with_code(1);
        let last = objects(&data).pop().unwrap();
        assert!(last["text"].as_array().unwrap().contains(&reason.into()), "{last}");
        let outcomes: Vec<_> =
            last["servers"].as_array().unwrap().iter().map(|row| &row["outcome"]).collect();
        assert_eq!(outcomes, ["not_attempted"; 2], "{last}");
    }
}

/// Declining is not a failure, but the text explains why nothing was done.
#[test]
fn a_declined_change_is_reported_in_json() {
    needs!("python");
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let lines = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\nn\n");
    let session = play(&cluster, &["--output", "json"], &lines).with_code(0);
    let last = objects(&session).pop().unwrap();
    assert_eq!(
        (&last["ok"], &last["servers"][0]["outcome"]),
        (&true.into(), &"not_attempted".into()),
        "{last}"
    );
    assert!(last["text"].to_string().contains("CAUTION"), "{last}");
}

#[test]
fn invalid_utf8_is_reported_in_every_mode() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let file = cluster.path("latin");
    fs::write(&file, b"listUsers\nloginHSM CO m\xfcller pw\nlistUsers\n").unwrap();
    for (arguments, name) in [(&["-f", utf8(&file)][..], utf8(&file)), (&["--on-error", "stop"], "stdin")] {
        for output in ["text", "json"] {
            let config = cluster.config();
            let mut console = console(&[&[utf8(&config), "--output", output], arguments].concat());
            let input = if name == "stdin" {
                fs::File::open(&file).unwrap()
            } else {
                fs::File::open("/dev/null").unwrap()
            };
            let session = console.stdin(input).output().unwrap();
            let stdout = String::from_utf8(session.stdout).unwrap();
            let stderr = String::from_utf8(session.stderr).unwrap();
            assert_eq!(session.status.code(), Some(1), "{stdout}");
            let [error, summary] = stderr.lines().collect::<Vec<_>>()[..] else { panic!("{stderr}") };
            assert_eq!(error, format!("{name}:2: the line is not valid UTF-8"));
            if name == "stdin" {
                assert!(summary.contains(" at stdin:2;"), "{summary}");
                assert!(stdout.contains("Line ignored: not valid UTF-8"), "{stdout}");
            } else {
                assert!(summary.contains("nothing was run") && stdout.is_empty(), "{summary}\n{stdout}");
            }
        }
    }
}

/// `info` describes connections. A disconnected server makes it partial, and still has a row.
#[test]
fn info_of_a_server_that_is_gone_is_partial() {
    needs!("python");
    let cluster = Cluster::new(2);
    let _daemon = cluster.run_hsm(0);
    let session = play(&cluster, &["--allow-unreachable", "--output", "json", "-c", "info"], "").with_code(4);
    let info = objects(&session).pop().unwrap();
    assert_eq!((&info["ok"], &info["outcome"]), (&false.into(), &"partial".into()), "{info}");
    let rows = &info["servers"];
    assert_eq!((&rows[0]["outcome"], &rows[0]["data"]["connected"]), (&"ok".into(), &true.into()), "{info}");
    assert_eq!(
        (&rows[1]["outcome"], &rows[1]["data"]["connected"]),
        (&"not_reached".into(), &false.into()),
        "{info}"
    );
}

#[test]
fn each_command_is_one_line_of_the_published_schema() {
    needs!("python");
    let cluster = Cluster::activated(2);
    let daemons = [cluster.run_hsm(0), cluster.run_hsm(1)];
    let commands = format!(
        "loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice {CANARY}\ny\nlistUsers\ninfo\ngetHSMInfo\ngetClusterInfo\n\
         getMValue 3\nfindAllKeys 0 1\nlistTokens\nserver 1\ninfo server 0\ngetCert {} 4\nexit\nhelp\nlistAttributes\n\
         createUser CU alice {CANARY}\ny\nA\nnonsense\n\nlistUsers now\nquit\n",
        utf8(&cluster.path("certificate")),
    );
    let session = play(&cluster, &["--output", "json"], &commands).with_code(1);
    let lines = objects(&session);
    let names: Vec<_> = lines.iter().map(|line| line["command"].as_str().unwrap()).collect();
    assert_eq!(names[..4], ["loginHSM", "createUser", "listUsers", "info"]);
    assert_eq!(names.last(), Some(&"quit"));
    assert_eq!(lines.len(), commands.lines().filter(|line| !["", "y", "A"].contains(line)).count());
    assert!(!session.stdout.contains(CANARY), "{}", session.stdout);
    assert_eq!(lines[2]["servers"][1]["data"]["users"][2]["name"], "alice");
    assert_eq!(lines[10]["scope"]["server"], 1, "{}", lines[10]);
    // The text does not repeat the rows, and a command that contacts no HSM has no rows.
    assert_eq!(lines[2]["text"], json!([]), "{}", lines[2]);
    let help = lines.iter().find(|line| line["command"] == "help").unwrap();
    assert_eq!(help["servers"], json!([]), "{help}");
    assert_ne!(help["text"], json!([]), "{help}");
    let error = lines.iter().rfind(|line| line["command"] == "createUser").unwrap();
    assert_eq!(error["servers"][0]["outcome"], "refused");
    assert_eq!(error["servers"][0]["text"], "HSM Error: This user is already created");
    drop(daemons);
}

/// Unreachable servers have rows too, even if the session does not start.
#[test]
fn an_unreachable_server_has_a_row() {
    needs!("python");
    let cluster = Cluster::activated(2);
    let daemon = cluster.run_hsm(0);
    let json = ["--output", "json"];
    let started = play(&cluster, &json, "listUsers\n").with_code(3);
    let started = objects(&started);
    let outcomes =
        |line: &Value| [0, 1].map(|at| line["servers"][at]["outcome"].as_str().unwrap().to_owned());
    assert_eq!((started.len(), started[0]["command"].as_str()), (1, Some("start")));
    assert_eq!(outcomes(&started[0]), ["ok", "not_reached"]);
    let partly = play(&cluster, &[&json[..], &["--allow-unreachable"]].concat(), "listUsers\n").with_code(4);
    let partly = objects(&partly);
    assert_eq!(partly[0]["outcome"], "partial");
    assert_eq!(outcomes(&partly[0]), ["ok", "not_reached"]);
    drop(daemon);
}

#[test]
fn differences_and_copies_have_rows() {
    needs!("python");
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let create =
        [login.as_str(), "server 0", "createUser CU alice crypto12"].map(|line| ["-c", line]).concat();
    play(&cluster, &[&["--yes"], &create[..]].concat(), "").with_code(0);
    let lines = [login.as_str(), "compareHSM 0", "server 0", "syncHSM all", "exit", "compareHSM"];
    let lines = lines.map(|line| ["-c", line]).concat();
    let options = ["--yes", "--output", "json", "--on-error", "continue"];
    let session = objects(&play(&cluster, &[&options[..], &lines[..]].concat(), "").with_code(4));
    let states = json!([{ "servers": [0], "present": true }, { "servers": [1], "present": false }]);
    let user = json!({ "type": "CU", "name": "alice" });
    assert_eq!(session[1]["differences"], json!([{ "user": user, "states": states }]));
    assert_eq!(session[1]["plan"], json!([{ "server": 1, "lines": ["syncUser 3 1"], "left": [] }]));
    assert_eq!((&session[1]["outcome"], &session[1]["ok"]), (&json!("different"), &json!(false)));
    let synced = &session[3]["servers"][1]["data"];
    assert_eq!((&synced["copied_users"], &synced["alike"]), (&json!(1), &json!(true)), "{}", session[3]);
    assert_eq!((&session[5]["outcome"], &session[5]["differences"]), (&json!("ok"), &json!([])));
}

/// The first server is down and the change is aborted, but the others' dry-run results are still reported.
#[test]
fn a_change_aborted_at_the_first_server_reports_all_servers() {
    needs!("python");
    let cluster = Cluster::new(3);
    let _daemons = [1, 2].map(|node| cluster.run_hsm(node));
    let arguments = ["--allow-unreachable", "--output", "json", "-c", "deleteUser CU alice"];
    let exited = play(&cluster, &arguments, "").with_code(1);
    let object = &objects(&exited)[0];
    let outcomes = object["servers"].as_array().unwrap().iter().map(|row| row["outcome"].as_str().unwrap());
    assert_eq!(outcomes.collect::<Vec<_>>(), ["not_reached", "refused", "refused"], "{object}");
    assert_eq!(object["outcome"], "failed", "{object}");
}

/// Only a command that reached no server can simply be run again.
#[test]
fn a_change_that_passed_one_dry_run_is_partial() {
    needs!("python");
    let cluster = Cluster::activated(2);
    let json = ["--allow-unreachable", "--on-error", "continue", "--yes", "--output", "json"];
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let lines = [&login, "createUser CU alice crypto12"].map(|line| ["-c", line]).concat();
    for (running, outcome) in [(0, "unreached"), (1, "partial")] {
        let daemons: Vec<_> = (0..running).map(|_| cluster.run_hsm(1)).collect();
        let exited = play(&cluster, &[&json[..], &lines[..]].concat(), "");
        let created = objects(&exited).pop().unwrap();
        assert_eq!(created["outcome"], outcome, "{created}");
        drop(daemons);
    }
}

/// In a repair, a server that already has the change counts as successful.
#[test]
fn a_change_that_a_server_already_has_is_ok_in_json() {
    needs!("python");
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let create = "createUser CU alice crypto12";
    let lines = [&login, create, "server 0", create].map(|line| ["-c", line]).concat();
    let repaired = play(&cluster, &[&["--yes", "--output", "json"], &lines[..]].concat(), "").with_code(0);
    let last = objects(&repaired).pop().unwrap();
    assert_eq!((&last["ok"], &last["servers"][0]["outcome"]), (&true.into(), &"ok".into()), "{last}");
}

fn play(cluster: &Cluster, arguments: &[&str], input: &str) -> Exited {
    let config = cluster.config();
    run(&mut console(&[&[utf8(&config)], arguments].concat()), input)
}

/// Parses the output's lines, and validates each against the schema.
pub(crate) fn objects(exited: &Exited) -> Vec<Value> {
    let mut validator = clean_command("python3");
    let wrong = run(validator.args(["-c", VALIDATE, "schema/output.schema.json"]), &exited.stdout);
    assert_eq!((wrong.stdout.as_str(), wrong.stderr.as_str()), ("", ""), "{}", exited.stdout);
    exited.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Prints each line that violates the schema, with the reason. The schema must name all current fields, and allow new
/// ones.
const VALIDATE: &str = "
import json, sys
from jsonschema import Draft202012Validator
published = open(sys.argv[1]).read()
lenient = Draft202012Validator(json.loads(published))
strict = Draft202012Validator(json.loads(published.replace('Properties\": true', 'Properties\": false')))
for line in sys.stdin:
    for error in [*strict.iter_errors(json.loads(line)), *lenient.iter_errors({**json.loads(line), 'new': 1})]:
        print(line, error.message)
";
