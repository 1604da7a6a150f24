//! `-c` and `-f` can be mixed and repeated, and form one session.

use std::fs;

use serde_json::Value;
use testutils::environment::clean_command;
use testutils::process::{Exited, Process, console, kmu, program_path, run};

const LOGIN: &str = "loginHSM CO admin password1";

/// Runs the console on an activated test cluster, in a directory that has these files.
fn play(files: &[(&str, &str)], options: &[&str]) -> Exited {
    let home = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = home.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    run(console(&["--dev", "1", "-c", "#! setup listUsers"]).args(options).current_dir(&home), "")
}

/// Returns the commands that a session shows.
fn commands(played: &Exited) -> Vec<&str> {
    let lines = played.stdout.lines().filter_map(|line| line.strip_prefix("aws-cloudhsm>"));
    lines.filter_map(|line| line.split_whitespace().next()).collect()
}

#[test]
fn the_sources_run_in_their_order_and_share_the_login() {
    // Each file has its own encoding, and needs no final line break.
    let files = [
        ("a", "\u{feff}createUser CU bob secret123\r\ny"),
        ("empty", ""),
        ("b", "\u{feff}deleteUser CU bob\r"),
    ];
    let options = ["-c", LOGIN, "-f", "a", "--file=empty", "-clistUsers", "-fb", "-f", "a"];
    let played = play(&files, &options).with_code(0);
    assert_eq!(commands(&played), ["loginHSM", "createUser", "listUsers", "deleteUser", "createUser"]);
    assert_eq!(played.stdout.matches("aws-cloudhsm>").count(), 6, "{}", played.stdout);

    let json = play(&files, &[&options[..], &["--output", "json"]].concat()).with_code(0).stdout;
    let records = json.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert_eq!(records.map(|record| record["command"].clone()).collect::<Vec<_>>(), commands(&played));

    let quiet = play(&files, &[&options[..], &["--quiet"]].concat()).with_code(0).stdout;
    assert!(!quiet.contains('>') && quiet.matches("createUser success").count() == 2, "{quiet}");
}

#[test]
fn an_error_names_its_source_and_line_also_in_a_syntax_check() {
    let files = [("a", "\nxyzzy\nquit\nxyzzy\n"), ("b", "xyzzy\n")];
    let options = ["-c", "xyzzy", "-f", "a", "-f", "b", "-c", "xyzzy"];
    for mode in ["--on-error=continue", "--syntax-check"] {
        let log = play(&files, &[&options[..], &[mode]].concat()).with_code(1).stderr;
        let places: Vec<_> = log.lines().filter_map(|line| line.strip_suffix(": unknown command")).collect();
        assert_eq!(places, ["-c:2", "a:2", "b:1", "-c:3"], "{mode}");
    }
    assert_eq!(commands(&play(&files, &["-f", "b", "-c", "listUsers"]).with_code(1)), ["xyzzy"]);
}

#[test]
fn quit_ends_only_its_file_unless_it_is_an_option_or_the_file_is_the_last() {
    let files = [("a", "listUsers\nq\nxyzzy\n#! server 0 is down\n")];
    let twice = play(&files, &["-f", "a", "-f", "a"]).with_code(0);
    assert_eq!(commands(&twice), ["listUsers", "listUsers", "q"]);
    assert_eq!(commands(&play(&files, &["-c", "quit", "-f", "a"]).with_code(0)), ["quit"]);
}

#[test]
fn a_file_keeps_its_later_sessions_and_its_own_setup_file() {
    let keys = "#! setup-file users\nquit\n#! tool key_mgmt_util\nloginHSM -u CU -s bob -p secret123\nexit\n";
    let files = [("a", "listUsers\n"), ("sub/keys", keys), ("sub/users", "createUser CU bob secret123\n")];
    let played =
        play(&files, &["-f", "a", "-f", "sub/keys", "-c", "genSymKey -t 31 -s 32 -l k"]).with_code(0);
    assert!(played.stdout.contains("Key Handle: 6"), "{}", played.stdout);

    // The second session begins in global mode, although the first one had no login. The `quit` ends server mode.
    let again = [("again", "server 0\nquit\n#! tool cloudhsm_mgmt_util\nlistUsers\n")];
    assert_eq!(
        commands(&play(&again, &["-f", "again", "-c", "q"]).with_code(0)),
        ["server", "quit", "listUsers", "q"]
    );
}

/// Returns the warnings for a file `a` with this text, beside a harmless file `b`. A run and a syntax check must agree.
fn warnings(text: &str, options: &[&str]) -> String {
    let files = [("a", text), ("b", "listUsers\nquit\n")];
    let log = play(&files, options).with_code(0).stderr;
    let log: String = log.split_inclusive('\n').filter(|line| line.contains("warning")).collect();
    assert_eq!(play(&files, &[options, &["--syntax-check"]].concat()).with_code(0).stderr, log, "{text}");
    log
}

#[test]
fn a_file_that_leaves_its_server_selected_for_another_source_gets_a_warning() {
    let warning = "a: warning: server 0 stays selected for b; to reach all servers there, leave server mode with exit\n";
    for text in ["server 0\nlistUsers\n", "server 0", "#! options --timeout 60\nserver 0\n"] {
        assert_eq!(warnings(text, &["-fa", "-fb", "-fb"]), warning, "{text}");
        assert_eq!(warnings(text, &["-fb", "-fa"]), "", "{text}");
    }
    assert!(warnings("server 0", &["-fa", "-clistUsers"]).contains("selected for -c;"));
    assert!(play(&[("a", "server 0\n")], &["-fa", "-clistUsers"]).stdout.contains("server0>listUsers"));

    for text in
        ["server 0\nquit\n", "server 0\nexit\nquit\n", "server 0\n#! options --timeout 60\n", "server -h\n"]
    {
        assert_eq!(warnings(text, &["-fa", "-fb"]), "", "{text}");
    }
    assert_eq!(warnings("", &["-c", "server 0", "-fb", "-fb"]), "");
}

#[test]
fn a_file_that_quits_with_its_own_options_before_another_source_gets_a_warning() {
    for (option, named) in [
        ("-y", "--yes"),
        ("--on-refusal=ignore", "--on-refusal ignore"),
        ("--allow-unreachable", "--allow-unreachable"),
        ("--on-error=continue", "continuing after a failure"),
    ] {
        let text = format!("#! options {option}\nquit\n");
        let warning = format!("a: warning: despite quit, these options also hold for b: {named}\n");
        assert_eq!(warnings(&text, &["-fa", "-fb", "-fb"]), warning);
        assert_eq!(warnings(&text, &[option, "-fa", "-fb"]), "");
    }
    for text in ["#! options --yes\n", "#! options --timeout 60 --on-error stop\nquit\n"] {
        assert_eq!(warnings(text, &["-fa", "-fb", "-fb"]), "", "{text}");
    }
}

#[test]
fn no_answer_crosses_from_one_source_to_the_next() {
    let create = "createUser CU bob secret123";
    let files = [
        ("create", create),
        ("yes", "y\n"),
        ("login", "loginHSM CO admin -hpswd\n"),
        ("secret", "password1\n"),
    ];
    for (options, error) in [
        (&["-c", create, "-f", "yes"][..], "Not confirmed: the input has ended"),
        (&["-f", "create", "-c", "y"], "Not confirmed: the input has ended"),
        (&["-f", "create", "-f", "yes"], "Not confirmed: the input has ended"),
        (&["-c", "loginHSM CO admin -hpswd", "-f", "secret"], "No password"),
        (&["-f", "login", "-c", "password1"], "No password"),
    ] {
        let options = [&["--on-error=continue", "-c", LOGIN], options, &["-c", "listUsers"]].concat();
        let printed = play(&files, &options).with_code(1).stdout;
        assert!(printed.contains(error) && printed.contains("Number of users found:2"), "{printed}");
        assert!(!printed.contains("password1"), "{printed}");
    }

    // A command that fails before its prompt does not skip the first line of the next source as its password.
    let options = ["--on-error=continue", "-c", "loginHSM -hpswd", "-f", "list"];
    assert!(play(&[("list", "listU\n")], &options).with_code(1).stdout.contains("Number of users found"));
}

#[test]
fn a_dash_is_standard_input_which_follows_the_rules_for_a_file() {
    let options = ["--dev=1", "-c", "#! setup listUsers", "-f", "-", "-c", "listUsers"];
    let played =
        run(&mut console(&options), "loginHSM CO admin -hpswd\npassword1\nquit\nxyzzy\n").with_code(0);
    assert_eq!(commands(&played), ["loginHSM", "listUsers"]);

    let failed = run(&mut console(&options), "\nxyzzy\nlistUsers\n").with_code(1);
    assert_eq!(commands(&failed), ["xyzzy"]);
    let checked = run(console(&options).arg("--syntax-check"), "\nxyzzy\n").with_code(1);
    assert!(failed.stderr.ends_with("stdin:2: unknown command\n"), "{}", failed.stderr);
    assert!(checked.stderr.contains("stdin:2: unknown command\n"), "{}", checked.stderr);
}

#[test]
fn nothing_else_reads_the_standard_input_of_a_dash() {
    let twice = run(&mut console(&["--dev=1", "-f", "-", "-f", "-"]), "").with_code(2).stderr;
    assert!(twice.contains("only once"), "{twice}");

    let login = "--command=loginHSM PRECO admin -fd 0";
    for sources in [[login, "--file=-"], ["--file=-", login]] {
        let log = run(console(&["--dev=1"]).args(sources), "listUsers\n").with_code(1).stderr;
        assert!(log.contains("standard input carries the commands; use -env NAME instead"), "{log}");
        let advised = sources.map(|source| source.replace("-fd 0", "-env PIN"));
        run(console(&["--dev=1"]).args(advised).env("PIN", "password"), "listUsers\n").with_code(0);
    }

    // A command on standard input can take its password from the next line.
    let mut beside_option = console(&["--dev=1", "--command=listUsers", "--file=-"]);
    let log = run(&mut beside_option, "loginHSM PRECO admin -fd 0\n").with_code(1).stderr;
    assert!(log.contains("standard input carries the commands; use -hpswd"), "{log}");
}

#[test]
fn a_file_named_dash_runs_in_place_of_standard_input_with_a_note() {
    for mut tool in [console(&["--dev=1", "-f", "-"]), kmu(&["--dev=1", "scriptfile", "-"])] {
        let home = tempfile::tempdir().unwrap();
        let piped = run(tool.current_dir(&home), "listUsers\n").with_code(0);
        assert!(piped.stdout.contains("app_user") && !piped.stderr.contains("note"), "{}", piped.stderr);

        fs::write(home.path().join("-"), "listUsers\n").unwrap();
        let named = run(&mut tool, "xyzzy\n").with_code(0);
        assert_eq!(named.stdout, piped.stdout);
        assert!(named.stderr.contains("reading the file named -"), "{}", named.stderr);
    }
}

#[test]
fn the_process_list_hides_the_passwords_around_a_file() {
    let mut process = Process::start(&mut console(&[
        "--dev=1",
        "-c",
        "loginHSM PRECO admin password",
        "-f",
        "/dev/stdin",
        "-c",
        "changePswd PRECO admin secret123",
    ]));
    process.wait_for("loginHSM success");
    let listed = fs::read_to_string(format!("/proc/{}/cmdline", process.id())).unwrap();
    assert!(listed.contains("changePswd") && !listed.contains("secret123") && !listed.contains("password"));
    process.kill();
}

#[test]
fn a_piped_password_is_not_read_and_the_hint_names_env() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("console"), "loginHSM PRECO admin -hpswd\nlistUsers\n").unwrap();
    fs::write(home.path().join("keys"), "loginHSM -u CU -s app -hpswd\n").unwrap();
    for (tool, options) in [
        ("cloudhsm_mgmt_util", "-c 'loginHSM PRECO admin -hpswd'"),
        ("cloudhsm_mgmt_util", "-f console"),
        ("key_mgmt_util", "scriptfile keys"),
    ] {
        let mut shell = clean_command("sh");
        shell
            .args(["-c", &format!(r#""$0" --dev 1 {options} >&2; echo "code $?"; cat"#)])
            .arg(program_path(tool));
        let ran = run(shell.current_dir(&home), "password\n");
        assert_eq!(ran.stdout, "code 1\npassword\n");
        assert_eq!(ran.stderr.matches("use -env NAME").count(), 1, "{options}: {}", ran.stderr);
    }

    let piped = run(&mut console(&["--dev", "1"]), "loginHSM PRECO admin -hpswd\n").with_code(1);
    assert!(!piped.stderr.contains("-env"), "{}", piped.stderr);
}

#[test]
fn a_file_that_an_earlier_command_has_replaced_does_not_run() {
    let options = ["-c", LOGIN, "-c", "findAllKeys 0 0 plan", "-f", "plan", "-c", "listUsers"];
    let played = play(&[("plan", "listUsers\n")], &options).with_code(1);
    assert_eq!(commands(&played), ["loginHSM", "findAllKeys"]);
    let ending = "plan was replaced after the start; run it in another session\n\
         cloudhsm_mgmt_util: the remaining commands were not run\n\
         the last command to run was -c:3, and no earlier command was undone\n";
    assert!(played.stderr.ends_with(ending), "{}", played.stderr);
}

#[test]
fn a_syntax_check_says_that_it_ends_before_the_later_sources() {
    let log =
        play(&[("keys", "#! tool key_mgmt_util\n")], &["--syntax-check", "-f", "keys", "-c", "xyzzy"]).stderr;
    assert!(log.contains("keys: note: ") && log.contains("nor is any later -c or -f"), "{log}");
}
