//! Which lines of a script are taken for passwords, and which are masked.

use std::fs;
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, Process, cli, console, kmu, run, utf8};

const REFUSAL: &str = "the password is missing: the next line is a command";

/// Returns a running cluster with the CU alice, who has this password.
fn with_alice(password: &str) -> (Cluster, Process) {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let script = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice -env PW\ny\n");
    run(console(&[utf8(&cluster.config())]).env("PW", password), &script).with_code(0);
    (cluster, daemon)
}

/// Returns each tool, with Alice's prompted login and the command that lists the users.
fn tools(cluster: &Cluster) -> [(Command, &'static str, &'static str); 3] {
    [
        (console(&[utf8(&cluster.config())]), "loginHSM CU alice -hpswd", "listUsers"),
        (kmu(&[utf8(&cluster.config())]), "loginHSM -u CU -s alice -hpswd", "listUsers"),
        (cli_for(cluster, "interactive"), "login --username alice --role crypto-user", "user list"),
    ]
}

fn cli_for(cluster: &Cluster, arguments: &str) -> Command {
    let mut command = cli(&["--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg"))]);
    command.args(arguments.split(' '));
    command
}

fn kmu_for(cluster: &Cluster, arguments: &str) -> Command {
    let mut command = kmu(&[utf8(&cluster.config()), "singlecmd"]);
    command.args(arguments.split(' '));
    command
}

#[track_caller]
fn assert_no_failed_login(cluster: &Cluster) {
    let listed = cluster.play("listUsers\n").stdout;
    let rows: Vec<&str> = listed.lines().filter(|row| row.contains(" NO ")).collect();
    assert!(rows.len() == 3 && rows.iter().all(|row| row.split_whitespace().nth(4) == Some("0")), "{listed}");
}

#[test]
fn a_misspelt_flag_is_not_sent_but_can_be_a_password_from_another_source() {
    let (cluster, _daemon) = with_alice("--hpswd");
    for word in
        ["--hpswd", "HPSWD", "-hpswd12", "\u{2212}hpsw", "-env\u{a0}PW", "-fd\u{202f}3", "-file\u{a0}x"]
    {
        for name in ["loginHSM", "createUser", "changePswd"] {
            let Exited { stdout, stderr, .. } =
                cluster.play(&format!("{name} CU alice {word}\ny\ninfo\n")).with_code(1);
            assert!(stderr.contains("misspelt flag") && stdout.contains("LoginState"), "{stdout}{stderr}");
            assert!(!stderr.contains(word) && !stdout.contains("CAUTION"), "{stdout}{stderr}");
        }
    }
    assert_no_failed_login(&cluster);
    let script =
        "loginHSM CU alice -hpswd\n--hpswd\nchangePswd CU alice -hidden12\ny\nloginHSM CU alice -hidden12\n";
    cluster.play(script).with_code(0);
}

#[test]
fn a_prompt_takes_no_command_which_then_runs_as_after_any_failure() {
    let (cluster, _daemon) = with_alice("password1");
    for (mut tool, login, list) in tools(&cluster) {
        for between in ["", "\n", "# A comment\n"] {
            let Exited { stdout, stderr, .. } =
                run(&mut tool, &format!("{login}\n{between}{list}\n")).with_code(1);
            assert!(
                stderr.contains(&format!("stdin:1: {REFUSAL}")) && stdout.contains("app_user"),
                "{stderr}"
            );
        }
    }
    let continued = "login --username alice --role crypto-user\nuser \\\nlist\n";
    assert!(run(&mut cli_for(&cluster, "interactive"), continued).stdout.contains("app_user"));
    for next in ["listUsers", "y"] {
        let mut tool = console(&[utf8(&cluster.config()), "-c", "loginHSM CU alice -hpswd", "-c", next]);
        let Exited { stdout, stderr, .. } = run(&mut tool, "").with_code(1);
        assert!(stderr.contains(REFUSAL) && !stdout.contains("app_user"), "{stdout}{stderr}");
    }
    assert_no_failed_login(&cluster);
}

#[test]
fn any_other_line_is_the_password() {
    for password in ["#!secret", "#secret1", "listUse", "exit sesame", "rollback", "user lost"] {
        let (cluster, _daemon) = with_alice(password);
        for (mut tool, login, _) in tools(&cluster) {
            run(&mut tool, &format!("{login}\n# A comment\n{password}\n")).with_code(0);
        }
    }
}

#[test]
fn single_commands_and_set_ups_take_any_line() {
    for password in ["listUsers", "user list", "# secret"] {
        let (cluster, _daemon) = with_alice(password);
        run(&mut kmu_for(&cluster, "loginHSM -u CU -s alice -hpswd findKey"), password).with_code(0);
        run(&mut cli_for(&cluster, "login --username alice --role crypto-user"), password).with_code(0);
    }
    let setup = "#! setup createUser CU alice listUsers\n#! setup loginHSM CU alice listUsers\n\
                 #! setup genSymKey -t 31 -s 32 -l one\ninfo\n";
    run(&mut console(&["--dev", "1"]), setup).with_code(0);
}

#[test]
fn an_unset_variable_costs_no_try_in_a_single_command() {
    let (cluster, _daemon) = with_alice("listUsers");
    for rest in ["deleteKey -k 7", "findKey"] {
        let exited =
            run(&mut kmu_for(&cluster, &format!("loginHSM -u CU -s alice -p {rest}")), "").with_code(2);
        assert!(exited.stderr.contains("the password is missing"), "{}", exited.stderr);
    }
    let variables = [("CLOUDHSM_ROLE", "crypto-user"), ("CLOUDHSM_PIN", "alice:")];
    run(cli_for(&cluster, "key list").envs(variables), "").with_code(1);
    run(&mut cli_for(&cluster, "login --username alice --role crypto-user --password="), "").with_code(1);
    assert_no_failed_login(&cluster);
    run(&mut kmu_for(&cluster, "loginHSM -u CU -s alice -p listUsers findKey"), "").with_code(0);
}

#[test]
fn a_password_is_not_printed_while_the_hsms_are_down() {
    let script = "login --username admin \\\n--role admin\nsesame-seed\n";
    let exited = run(&mut cli_for(&Cluster::new(1), "interactive"), script).with_code(1);
    assert!(exited.stderr.contains("stdin:3: ") && !exited.stderr.contains("sesame"), "{}", exited.stderr);
}

#[test]
fn other_unknown_commands_are_quoted() {
    let (cluster, _daemon) = with_alice("password1");
    for (mut tool, login, list) in tools(&cluster) {
        let script = format!("nonsense\nshort1\ntwo words12\n{login}\npassword1\n{list}\nafterwards\n");
        let Exited { stdout, stderr, .. } = run(&mut tool, &script).with_code(1);
        for word in ["nonsense", "short1", "two", "afterwards"] {
            assert!(stdout.contains(word) || stderr.contains(word), "{word}: {stdout}{stderr}");
        }
    }
    let stdout =
        cluster.play("listUsers1\nserver0>info\nloginHSM CU alice -hpswd\npassword1\nlsitUsers\n").stdout;
    for error in
        ["command listUsers1\n", "command server0>info\n", "command *********\nDid you mean listUsers?"]
    {
        assert!(stdout.contains(error), "{stdout}");
    }
}

#[test]
fn a_stray_password_is_masked_even_if_the_error_message_has_the_same_letters() {
    let script = "loginHSM admin\ncommand\nown\nd\n";
    let stdout = run(&mut console(&["--dev", "1", "--on-error", "continue"]), script).stdout;
    for error in ["Unknown command *******\n", "Unknown command ***\n", "Ambiguous command *: "] {
        assert!(stdout.contains(error), "{stdout}");
    }
}

#[test]
fn what_record_writes_passes_check() {
    let home = tempfile::tempdir().unwrap();
    let [script, transcript] = ["script.txt", "script.transcript"].map(|name| home.path().join(name));
    for (tool, login, list) in [
        ("cloudhsm_mgmt_util", "loginHSM CU alice -hpswd", "listUsers"),
        ("key_mgmt_util", "loginHSM -u CU -s alice -hpswd", "listUsers"),
        ("cloudhsm-cli", "login --username alice --role crypto-user", "user list"),
    ] {
        let lines = format!(
            "#! setup createUser CU alice password1\n#! tool {tool}\n{login}\n# One\npassword1\nunknown12\n\
             {login}\n{list}\n{login}\n\n# Two\n#! server 0 restarts\n{list}\n"
        );
        fs::write(&script, lines).unwrap();
        let Exited { stdout, stderr, .. } =
            run(&mut console(&["record", "--accept-failures", "--dev", "1", utf8(&script)]), "").with_code(0);
        assert_eq!((stdout.matches("^C\n").count(), stderr.matches(REFUSAL).count()), (2, 2), "{stdout}");
        assert!(stdout.contains("unknown12") && stdout.contains("# Two"), "{stdout}");
        fs::write(&transcript, stdout).unwrap();
        run(&mut console(&["check", utf8(&transcript)]), "").with_code(0);
    }
}
