//! Every hint that names a command leads to success, in global mode and in server mode.

use testutils::bulk_keys::generate_keys;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::succeed;

use crate::operator::{Operator, PASSWORD, has_failed, suggested_commands};

/// A command that fails on a populated cluster of two HSMs.
struct Case {
    /// The lines that lead to the failure, separated by semicolons.
    before: &'static str,
    line: &'static str,
    /// A part of the first hint.
    hint: &'static str,
    /// The user who replaces a placeholder of the same type.
    user: &'static str,
    /// Whether the hint's command replaces `line`.
    replaces: bool,
}

const CASE: Case = Case { before: "", line: "", hint: "", user: "CO admin", replaces: false };

/// Cases for both modes. In server mode, they run on server 1.
const IN_BOTH_MODES: &[Case] = &[
    Case { line: "createUser CU dave -hpswd", hint: "Log in first", ..CASE },
    Case { line: "shareKey 6 bob 1", hint: "Log in first", user: "CU alice", ..CASE },
    Case { line: "listKeys", hint: "Log in first", ..CASE },
    Case {
        before: "server 0; loginHSM CO carol -hpswd",
        line: "deleteUser CU bob",
        hint: "loginHSM CO carol",
        ..CASE
    },
    Case {
        before: "loginHSM CU bob -hpswd",
        line: "findAllKeys 3 0",
        hint: "is for a CO, and bob(CU)",
        ..CASE
    },
    Case {
        before: "loginHSM CU bob -hpswd",
        line: "changePswd CU alice -hpswd",
        hint: "is for a CO,",
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd",
        line: "getKeyInfo 6",
        hint: "is for a CU",
        user: "CU alice",
        ..CASE
    },
    Case { line: "loginHSM CO alice -hpswd", hint: "There is a CU alice", replaces: true, ..CASE },
    Case {
        before: "loginHSM CO admin -hpswd",
        line: "deleteUser CO bob",
        hint: "There is a CU bob",
        replaces: true,
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd",
        line: "deleteUser CO admin",
        hint: "Another CO",
        user: "CO carol",
        ..CASE
    },
    Case {
        before: "loginHSM CU alice -hpswd",
        line: "getKeyInfo 99",
        hint: "listKeys",
        replaces: true,
        ..CASE
    },
    Case { line: "whoami", hint: "info", replaces: true, ..CASE },
    Case {
        before: "loginHSM CO admin -hpswd; createUser PRECO erin password; loginHSM PRECO erin -hpswd",
        line: "createUser CU dave -hpswd",
        hint: "Change the secret to make this user a CO",
        ..CASE
    },
    Case {
        before: "server 0; loginHSM CO admin -hpswd; createUser CU dave -hpswd; logoutHSM",
        line: "loginHSM CU dave -hpswd",
        hint: "dave(CU) is missing on server 1",
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd; server 0; createUser CU dave -hpswd",
        line: "changePswd CU dave -hpswd",
        hint: "dave(CU) is missing on server 1",
        ..CASE
    },
];

/// Cases that run in whichever mode their setup leaves.
const IN_ONE_MODE: &[Case] = &[
    Case { before: "server 0", line: "syncKey 6 1", hint: "Nobody is logged in on servers 0,1", ..CASE },
    Case { before: "server 0; loginHSM CO admin -hpswd", line: "syncKey 6 1", hint: "on server 1", ..CASE },
    Case {
        before: "server 0; loginHSM CU alice -hpswd",
        line: "syncKey 6 1",
        hint: "loginHSM CU alice",
        ..CASE
    },
    Case {
        before: "server 1; loginHSM CO admin -hpswd",
        line: "syncUser bob 0",
        hint: "on server 0",
        ..CASE
    },
    Case { before: "server 0; loginHSM CO admin -hpswd", line: "syncHSM all", hint: "on server 1", ..CASE },
    Case {
        before: "server 0; loginHSM CO admin -hpswd; exit",
        line: "compareHSM",
        hint: "on server 1",
        ..CASE
    },
    Case {
        before: "loginHSM CU bob -hpswd; server 0",
        line: "syncUser alice 1",
        hint: "is for a CO",
        ..CASE
    },
    Case {
        before: "loginHSM CU bob -hpswd; server 0; loginHSM CO admin -hpswd",
        line: "syncUser alice 1",
        hint: "bob(CU) is logged in on server 1",
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd; server 0; changePswd CO admin another12",
        line: "syncUser admin 1",
        hint: "Another CO",
        user: "CO carol",
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd; server 0; createUser CU dave -hpswd; exit",
        line: "deleteUser CU dave",
        hint: "Only server 0 can have the user",
        replaces: true,
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd; server 0; createUser CU dave -hpswd; exit",
        line: "findAllKeys dave 0",
        hint: "dave(CU) is missing on server 1",
        ..CASE
    },
    Case {
        before: "loginHSM CO admin -hpswd; server 0; createUser CU dave -hpswd; exit; loginHSM CU alice -hpswd",
        line: "shareKey 6 dave 1",
        hint: "dave(CU) is missing on server 1",
        user: "CU alice",
        ..CASE
    },
];

#[test]
fn advice_leads_to_success_in_global_mode() {
    IN_BOTH_MODES.iter().for_each(|case| play(case, Some("server 0; exit")));
}

#[test]
fn advice_leads_to_success_in_server_mode() {
    IN_BOTH_MODES.iter().for_each(|case| play(case, Some("server 1")));
}

#[test]
fn advice_about_two_servers_leads_to_success() {
    IN_ONE_MODE.iter().for_each(|case| play(case, None));
}

fn play(case: &Case, mode: Option<&str>) {
    let cluster = Cluster::populated(2);
    let mut operator = Operator::start(&cluster.console());
    for line in [case.before, mode.unwrap_or_default()].iter().flat_map(|lines| lines.split_terminator("; "))
    {
        operator.run(line);
    }
    follow(&mut operator, case);
}

/// Follows the hints until the command succeeds. Every suggested line must succeed, and no hint may repeat.
#[track_caller]
fn follow(operator: &mut Operator, case: &Case) {
    let mut text = operator.attempt(case.line);
    assert!(has_failed(&text) && text.contains(case.hint), "{}:\n{text}", case.line);
    let mut followed = Vec::new();
    while has_failed(&text) {
        let steps = suggested_commands(&text);
        assert!(!steps.is_empty() && !followed.contains(&steps), "{}", operator.session.everything());
        for step in &steps {
            let user_type = case.user.split(' ').next().unwrap();
            let step = step
                .replace("USER-TYPE USER-NAME", case.user)
                .replace(&format!("{user_type} USER-NAME"), case.user);
            operator.run(&step.replace("CO USER-NAME", "CO admin"));
        }
        followed.push(steps);
        text = if case.replaces { String::new() } else { operator.attempt(case.line) };
    }
}

/// A line that stays in global mode, and one that enters server mode.
const MODES: [&str; 2] = ["info", "server 1"];

#[test]
fn a_key_whose_owner_is_missing_is_copied_after_its_owner() {
    for login in ["CO admin", "CU dave"] {
        let cluster = Cluster::populated(2);
        cluster.apply(&[
            &format!("loginHSM CO admin {PASSWORD}"),
            "server 0",
            &format!("createUser CU dave {PASSWORD}"),
        ]);
        generate_keys(cluster.console()[1].as_ref(), 0, ("dave", PASSWORD), 1);
        let mut operator = Operator::start(&cluster.console());
        operator.attempt(&format!("loginHSM {login} -hpswd"));
        operator.run("server 0");
        if login == "CO admin" {
            let text = operator.attempt("syncKey 7 1");
            assert!(text.ends_with("First run: syncUser 6 1 (as a CO)\n"), "{text}");
            operator.run("syncUser 6 1");
            operator.run("syncKey 7 1");
        } else {
            follow(
                &mut operator,
                &Case { line: "syncKey 7 1", hint: "dave(CU) is missing on server 1", ..CASE },
            );
        }
        assert!(!operator.session.everything().contains("is for a"));
    }
}

#[test]
fn a_key_that_one_server_lacks_is_copied() {
    let cluster = Cluster::populated(2);
    generate_keys(cluster.console()[1].as_ref(), 0, ("alice", PASSWORD), 2);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    follow(&mut operator, &Case { line: "getKeyInfo 7", hint: "Key 7 is missing on server 1", ..CASE });
    follow(&mut operator, &Case { line: "shareKey 8 bob 1", hint: "Key 8 is missing on server 1", ..CASE });
}

#[test]
fn a_user_with_an_open_session_is_logged_out_where_it_matters() {
    for (before, line) in [
        ("info", "deleteUser CU bob"),
        ("server 1", "changePswd CU bob -hpswd"),
        ("server 0; closeSessions CU bob; changePswd CU bob another12", "syncUser bob 1"),
    ] {
        let cluster = Cluster::populated(2);
        let _application = Operator::logged_in(&cluster.console(), "CU bob");
        let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
        before.split("; ").for_each(|line| drop(operator.run(line)));
        follow(&mut operator, &Case { line, hint: "closeSessions CU bob", ..CASE });
    }
}

#[test]
fn hsms_that_are_not_activated_are_activated() {
    for (before, mode) in [(None, MODES[0]), (None, MODES[1]), (Some("server 0"), MODES[0])] {
        let cluster = Cluster::running(2);
        if let Some(server) = before {
            cluster.apply(&[
                server,
                "loginHSM PRECO admin password",
                &format!("changePswd PRECO admin {PASSWORD}"),
            ]);
        }
        let mut operator = Operator::start(&cluster.console());
        operator.run(mode);
        follow(&mut operator, &Case { line: "loginHSM CO admin -hpswd", hint: "not activated yet", ..CASE });
    }
}

#[test]
fn a_locked_user_is_unlocked() {
    for mode in MODES {
        let cluster = Cluster::populated(2);
        // A refused login keeps the earlier one.
        let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
        operator.run(mode);
        (0..5).for_each(|_| drop(operator.attempt("loginHSM CU bob wrong123")));
        follow(&mut operator, &Case { line: "loginHSM CU bob -hpswd", hint: "a CO unlocks", ..CASE });
    }
}

#[test]
fn approvals_are_collected_for_the_server_that_needs_them() {
    let cluster = Cluster::populated(2);
    let sign = |officer: &str, arguments: &[&str]| {
        let key = cluster.scratch_file(&format!("{officer}.key"));
        succeed(clean_command(&cluster.console()[0]).args(["sign", "--key", &key]).args(arguments));
    };
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    ["server 0", "createUser CU dave -hpswd", "exit"].iter().for_each(|line| drop(operator.run(line)));
    for officer in ["carol", "admin"] {
        let [key, token, public] =
            ["key", "token", "pub"].map(|kind| cluster.scratch_file(&format!("{officer}.{kind}")));
        succeed(clean_command("openssl").args(["genrsa", "-out", &key, "2048"]));
        std::fs::write(&token, officer).unwrap();
        sign(officer, &["--public-key", &public, &token]);
        operator.run(&format!("loginHSM CO {officer} -hpswd"));
        operator.run(&format!("registerQuorumPubKey CO {officer} {token} {token}.sig {public}"));
    }
    operator.run("setMValue 3 2");
    let token = cluster.scratch_file("token");
    let approval = cluster.scratch_file("approval");
    for (mode, line) in
        [("info", "deleteUser CU bob"), ("server 0", "syncUser dave 1"), ("server 1", "deleteUser CU dave")]
    {
        operator.run(mode);
        let text = operator.attempt(line);
        assert!(text.contains("hint: 0 of 2 approvals; next: "), "{text}");
        suggested_commands(&text)
            .iter()
            .for_each(|step| drop(operator.run(&step.replace("TOKEN-FILE", &token))));
        for officer in ["carol", "admin"] {
            let steps = suggested_commands(&operator.attempt(line));
            assert!(steps[0].starts_with(&format!("others sign {token} ")), "{steps:?}");
            sign(officer, &["--approval", &format!("{approval}{officer}"), "--approver", officer, &token]);
            steps[1..].iter().for_each(|step| {
                drop(operator.run(&step.replace("APPROVAL-FILE", &format!("{approval}{officer}"))));
            });
        }
        operator.run(line);
    }
}

#[test]
fn nobody_is_offered_the_appliance_user() {
    let cluster = Cluster::running(1);
    let mut operator = Operator::start(&cluster.console());
    assert!(
        operator
            .attempt("loginHSM AU app_user password")
            .contains("hint: The AU has no secret and cannot log in")
    );
    for command in cloudhsm::internal::cmu::COMMANDS.iter() {
        let page = operator.attempt(&format!("help {}", command.name));
        assert!(!page.split(|at: char| !at.is_alphabetic()).any(|word| word == "AU"), "{page}");
    }
}
