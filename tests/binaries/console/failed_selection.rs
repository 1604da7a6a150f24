//! After a failed `server` or `exit` command, a piped script does not change servers that it has not meant.

use std::fs;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::environment::clean_command;
use testutils::process::{Exited, console, program_path, run, utf8};

const REFUSAL: &str = "the server command in line 2 has failed, so nothing was changed";

/// Pipes these lines into the console, below a login as the CO.
fn pipe(cluster: &Cluster, options: &[&str], lines: &str) -> Exited {
    let mut console = console(&[utf8(&cluster.config())]);
    run(
        console.args(options).current_dir(cluster.path("")),
        &format!("loginHSM CO admin {PASSWORD}\n{lines}\n"),
    )
}

/// Returns the number of servers that have a user.
fn copies_of(cluster: &Cluster, user: &str) -> usize {
    cluster.play("listUsers\n").with_code(0).stdout.matches(user).count()
}

#[test]
fn every_way_to_miss_a_server_holds_back_a_deletion() {
    let cluster = Cluster::populated(2);
    for failed in
        ["server 7", "server 1 # the clone", "server1", "server $N", "server", "sevrer 1", "server\u{a0}1"]
    {
        let refused = pipe(&cluster, &[], &format!("{failed}\ndeleteUser CU bob\nlistUsers")).with_code(1);
        assert!(
            refused.stderr.contains(&format!("stdin:3: deleteUser failed: {REFUSAL}")),
            "{}",
            refused.stderr
        );
        assert_eq!(refused.stdout.matches("Number of users found").count(), 2, "{failed}");
    }

    let login = format!("loginHSM CO admin {PASSWORD}\n");
    let latin_1 = [login.as_bytes(), b"server 1 # cl\xf4ne\ndeleteUser CU bob\n"].concat();
    fs::write(cluster.path("script"), latin_1).unwrap();
    let mut shell = clean_command("sh");
    shell.args(["-c", r#""$0" "$1" < script"#]).args([program_path("cloudhsm_mgmt_util"), cluster.config()]);
    assert!(run(shell.current_dir(cluster.path("")), "").with_code(1).stderr.contains(REFUSAL));

    // The variable lets the cluster accept directives, but the cluster still lasts.
    let log = run(shell.env("CLOUDHSM_CLUSTER_DIR", cluster.path("")), "").with_code(1).stderr;
    assert!(log.contains(REFUSAL), "{log}");

    assert_eq!(copies_of(&cluster, "bob"), 2);
}

#[test]
fn text_around_a_server_command_holds_back_a_deletion() {
    let cluster = Cluster::populated(2);
    for failed in [
        "aws-cloudhsm>server 1",
        "aws-cloudhsm> server 1\nServer is in 'E2' mode...\nserver1> listUsers",
        "aws-cloudhsm>server1",
        "aws-cloudhsm>server 1 # the clone",
        "server0>server 1",
        "$ server 1",
        "server>1",
        "server 1 # clone (west): bob",
        "server> 1",
        "server1 # login there",
        "aws-cloudhsm > server1",
        "2. Run `server 1`",
        "exit server 1",
        "listUsers; server 1",
        "listUsers;server 1",
        "server$i",
        "server${number}",
        "use-server 1",
        "echo \"Now on server 1\"",
    ] {
        let log = pipe(&cluster, &[], &format!("{failed}\ndeleteUser CU bob")).with_code(1).stderr;
        assert!(log.contains(REFUSAL), "{failed}: {log}");
    }
    assert_eq!(copies_of(&cluster, "bob"), 2);
}

#[test]
fn every_way_to_miss_an_exit_holds_back_a_deletion() {
    let cluster = Cluster::populated(2);
    for failed in [
        "server0>exit",
        "server0> exit",
        "server0>exti",
        "exti",
        "EXIT",
        "exit now",
        "exit # all",
        "exit;listUsers",
        "$ EXIT",
        "server0 > exit",
        "3. exit",
        "host ~ % exit",
        "host:~# exit",
        "[10:00 AM] server0>server0>exit",
        "server0> exti",
        "exit\u{a0}now",
    ] {
        let log = pipe(&cluster, &[], &format!("server 0\n{failed}\ndeleteUser CU bob")).with_code(1).stderr;
        let refusal =
            "stdin:4: deleteUser failed: the exit command in line 3 has failed, so nothing was changed";
        assert!(log.contains(refusal), "{failed}: {log}");
    }
    assert_eq!(copies_of(&cluster, "bob"), 2);
}

/// This fails if one of the sentences that the guard knows as output is reworded.
#[test]
fn pasted_output_that_resembles_a_server_command_stops_nothing() {
    let cluster = Cluster::populated(2);
    let output = pipe(&cluster, &["--quiet"], "server 0\nsyncHSM 1").with_code(0).stdout;
    assert!(output.contains(" server 0\n"), "{output}");

    // A line such as `loginHSM success on …` would count as a login.
    let pasted: Vec<_> = output.lines().filter(|line| !line.starts_with("loginHSM")).collect();
    pipe(&cluster, &[], &format!("{}\ndeleteUser CU bob", pasted.join("\n"))).with_code(1);

    assert_eq!(copies_of(&cluster, "bob"), 0);
}

#[test]
fn a_refused_change_consumes_its_answers() {
    let cluster = Cluster::populated(2);
    for change in [
        "createUser CU dave -hpswd\nsecret123\nsecret123\ny",
        "changePswd CU bob secret123\ny",
        "shareKey 6 bob 1\ny",
        "shareKey 6 4 1\ny",
        "setAttribute 6 3 renamed\ny",
        "setMValue 3 2\ny",
        "closeSessions CU bob",
        "getToken 3 admin token",
        "approveToken approval",
        "delToken -all",
    ] {
        let refused =
            pipe(&cluster, &[], &format!("server 7\n{change}\nloginHSM CU bob {PASSWORD}")).with_code(1);
        let failures: Vec<_> = refused.stderr.lines().filter(|line| line.starts_with("stdin:")).collect();
        assert!(matches!(failures[..], [_, last] if last.ends_with(REFUSAL)), "{change}: {}", refused.stderr);
        assert_eq!(refused.stdout.matches("loginHSM success").count(), 4, "{}", refused.stdout);
    }
}

#[test]
fn nothing_goes_to_the_server_that_was_selected_before() {
    let cluster = Cluster::populated(2);
    pipe(&cluster, &[], "server 1\ndeleteUser CU bob").with_code(0);
    for change in ["syncUser bob 1", "syncKey 6 1", "syncHSM 1\ny", "deleteUser CU bob"] {
        let log = pipe(&cluster, &[], &format!("server 0\nserver 7\n{change}")).with_code(1).stderr;
        assert!(log.contains("the server command in line 3 has failed"), "{change}: {log}");
        assert_eq!(copies_of(&cluster, "bob"), 1, "{change}");
    }
}

#[test]
fn changes_go_on_if_the_script_says_where_or_that_they_should() {
    let cluster = Cluster::populated(2);
    let relogin = format!("#! options --on-error continue\nloginHSM CO admin {PASSWORD}\nserver 7");
    for (index, (options, lines, copies)) in [
        (&[][..], "server 7\nexit", 2),
        (&[], "server 7\nserver 1", 1),
        (&[], "server -h\nxyzzy", 2),
        (&["--on-error", "continue"], "server 7", 2),
        (&[], &relogin, 2),
        (&[], "y\ninfo server 7\ninfo server 0\nloginHSM success on server 0(10.0.0.1)\nexti", 2),
        (&[], "server 0\nServer is in 'E2' mode...\ny\nhelp exit\nexit -h\nserver0>listUsers", 1),
        (&[], "server 0\nserver0>\nserver0> y\nnext\nDid you mean exit?\nserver0>info server 1", 1),
        (&[], "server 0\nexti\nexit", 2),
        (&[], "shareKey webserver 1\nshareKey web_server 1", 2),
        (&[], "server 1\necho \"Now on server 1\"", 1),
        (&["--on-error", "continue"], "server 0\nexti", 1),
    ]
    .into_iter()
    .enumerate()
    {
        let log = pipe(&cluster, options, &format!("{lines}\ncreateUser CU new{index} secret123\ny")).stderr;
        assert!(!log.contains("command in line"), "{lines}: {log}");
        assert_eq!(copies_of(&cluster, &format!("new{index}")), copies, "{lines}");
    }
}

#[test]
fn a_test_cluster_makes_the_change_and_warns() {
    let script = "loginHSM CO admin password1\nserver 7\ndeleteUser CU alice\n";
    let played = run(
        &mut console(&["--dev", "2", "--setup", "/dev/null"]),
        &format!("#! setup createUser CU alice secret123\n{script}"),
    );
    let played = played.with_code(1);
    assert_eq!(played.stdout.matches("deleteUser success").count(), 2, "{}", played.stdout);
    let warning =
        "stdin:4: warning: the server command in line 3 has failed, so a lasting cluster would refuse";
    assert!(played.stderr.contains(warning), "{}", played.stderr);
}

#[test]
fn a_recording_can_show_the_error_and_the_change() {
    let cluster = Cluster::populated(1);
    let play = |subcommand: &str, name: &str, text: &str| {
        let file = cluster.scratch_file(name);
        fs::write(&file, text).unwrap();
        let mut console = console(&[subcommand, "--config", utf8(&cluster.config()), &file]);
        run(console.env("ADMIN", PASSWORD), "").with_code(0).stdout
    };
    let recorded =
        play("record", "script.txt", "loginHSM CO admin -env ADMIN\nserver 7\ncloseSessions CU bob\n");
    assert!(recorded.contains("closeSessions success"), "{recorded}");
    play("check", "shown.transcript", &recorded);
}

/// Each case deletes a user of its own, once by `record` and once in a pipe, which is the control.
#[test]
fn record_stops_before_each_deletion_that_a_pipe_refuses() {
    let cluster = Cluster::populated(2);
    let too_long = format!("server 1 {}", "x".repeat(100_000));
    let cases = [
        (&[][..], "server 1 # the clone", 2),
        (&[], "server1\nlistUsers", 2),
        (&[], "server 0\nserver 7", 2),
        (&[], "server 0\nexti", 2),
        (&[], "server 7\nexti", 2),
        (&[], &too_long, 2),
        (&[], "server 7\nserver 1", 1),
        (&[], "server 7\nexit", 0),
        (&[], "exti\nxyzzy\ninfo server 7", 0),
        (&["--on-error", "continue"], "server 7", 0),
    ];
    for (index, (options, lines, copies)) in cases.into_iter().enumerate() {
        let [piped, recorded] = ["piped", "recorded"].map(|way| format!("{way}{index}"));
        pipe(
            &cluster,
            &["--yes"],
            &format!("createUser CU {piped} secret123\ncreateUser CU {recorded} secret123"),
        );

        pipe(&cluster, options, &format!("{lines}\ndeleteUser CU {piped}"));
        let mut record = console(&["record", "--config", utf8(&cluster.config())]);
        let script = format!("loginHSM CO admin -env ADMIN\n{lines}\ndeleteUser CU {recorded}\n");
        let ended = run(record.args(options).env("ADMIN", PASSWORD), &script);

        assert_eq!([&piped, &recorded].map(|user| copies_of(&cluster, user)), [copies; 2], "case {index}");
        if copies == 2 {
            let ended = ended.with_code(1);
            assert!(ended.stderr.contains("this deletion did not run, because line"), "{}", ended.stderr);
            assert!(!ended.stdout.contains("deleteUser"), "{}", ended.stdout);
        }
    }
}

#[test]
fn record_goes_on_after_a_failed_selection_on_a_test_cluster() {
    let script =
        "#! setup createUser CU bob password1\nloginHSM CO admin password1\nserver 7\ndeleteUser CU bob\n";
    let recorded = run(&mut console(&["record", "--dev", "1"]), script).with_code(0).stdout;
    assert!(recorded.contains("deleteUser success"), "{recorded}");
}
