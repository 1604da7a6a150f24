//! After a failed `server` or `exit` command, a piped script does not change servers that it has not meant.

use std::assert_matches;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{Exited, console, run, utf8};

const REFUSAL: &str =
    "not run, because stdin:2 has failed to choose the servers; --on-error continue overrides that";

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
    for failed in ["server 7", "server 1 # the clone", "server $N", "server", "exit server 1"] {
        let refused = pipe(&cluster, &[], &format!("{failed}\ndeleteUser CU bob\nlistUsers")).with_code(1);
        assert!(
            refused.stderr.contains(&format!("stdin:3: deleteUser failed: {REFUSAL}")),
            "{}",
            refused.stderr
        );
        assert_eq!(refused.stdout.matches("Number of users found").count(), 2, "{failed}");
    }
    assert_eq!(copies_of(&cluster, "bob"), 2);
}

#[test]
fn every_way_to_miss_an_exit_holds_back_a_change() {
    let cluster = Cluster::populated(2);
    for failed in ["exit now", "exit # all"] {
        let log = pipe(&cluster, &[], &format!("server 0\n{failed}\ncreateUser CU dave secret123\ny"))
            .with_code(1)
            .stderr;
        let refusal = "stdin:4: createUser failed: not run, because stdin:3 has failed to choose the servers";
        assert!(log.contains(refusal), "{failed}: {log}");
    }
    assert_eq!(copies_of(&cluster, "dave"), 0);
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
        assert_matches!(failures[..], [_, last] if last.ends_with(REFUSAL), "{change}: {}", refused.stderr);
        assert_eq!(refused.stdout.matches("loginHSM success").count(), 4, "{}", refused.stdout);
    }
}

#[test]
fn nothing_goes_to_the_server_that_was_selected_before() {
    let cluster = Cluster::populated(2);
    pipe(&cluster, &[], "server 1\ndeleteUser CU bob").with_code(0);
    for change in ["syncUser bob 1", "syncKey 6 1", "syncHSM 1\ny", "deleteUser CU bob"] {
        let log = pipe(&cluster, &[], &format!("server 0\nserver 7\n{change}")).with_code(1).stderr;
        assert!(log.contains("stdin:3 has failed to choose the servers"), "{change}: {log}");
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
        (&[], "server -h", 2),
        (&["--on-error", "continue"], "server 7", 2),
        (&[], &relogin, 2),
        (&[], "y\ninfo server 7\ninfo server 0", 2),
        (&[], "server 0\ny\nhelp exit\nexit -h", 1),
        (&[], "server 0\nexit now\nexit", 2),
        (&[], "shareKey webserver 1\nshareKey web_server 1", 2),
        (&["--on-error", "continue"], "server 0\nexti", 1),
    ]
    .into_iter()
    .enumerate()
    {
        let log = pipe(&cluster, options, &format!("{lines}\ncreateUser CU new{index} secret123\ny")).stderr;
        assert!(!log.contains("not run"), "{lines}: {log}");
        assert_eq!(copies_of(&cluster, &format!("new{index}")), copies, "{lines}");
    }
}
