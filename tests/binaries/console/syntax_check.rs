//! `--syntax-check` agrees with real runs, and touches nothing.

use std::fs;

use cloudhsm::internal::cmu::COMMANDS;
use testutils::process::{Exited, console, run};

use crate::hints::followed_hints::shell;

fn check(options: &[&str], script: &str) -> Exited {
    let checked = run(console(&["--syntax-check"]).args(options), script);
    assert_eq!(checked.stdout, "");
    checked
}

#[test]
fn the_example_scripts_pass() {
    for name in [
        "first_session",
        "quorum/setup",
        "quorum/use",
        "recovery/afterwards",
        "recovery/east",
        "recovery/sync",
    ] {
        let path = format!("examples/{name}.txt");
        assert_eq!(check(&["-f", &path], "").with_code(0).stderr, "", "{name}");

        let from_windows = format!("\u{feff}{}", fs::read_to_string(path).unwrap().replace('\n', "\r\n"));
        assert_eq!(check(&[], &from_windows).with_code(0).stderr, "", "{name}");
    }
}

#[test]
fn every_fault_has_the_message_of_a_real_run() {
    let script = "lstUsers canary\nloginHSM admin canary12\ngetKeyInfo -6\ncreateUser cu bob canary12\ny\n\
        createUser CU b-b -hpswd\ncanary12\ncanary12\ny\nchangePswd CU bob short\ndeleteUser AU app_user\n\
        createUser CU bob -hpswd\ncanary12\ncanary13\nloginHSM CO admin -hpswd\nsyncKey 6 1\nexit\nserver 0\n\
        compareHSM\nexit\nhelp nonsense\n\0\nsetMValue 3 2\n";
    let real = run(&mut console(&["--dev", "1"]), script).stderr;
    let checked = check(&["--on-error", "stop", "--output", "json"], script).with_code(1).stderr;
    let faults =
        |log: &str| String::from_iter(log.split_inclusive('\n').filter(|line| line.starts_with("stdin:")));

    assert_eq!(faults(&checked), faults(&real));
    assert!(faults(&checked).lines().count() >= 15 && !checked.contains("canary"), "{checked}");
}

#[test]
fn each_example_gets_the_verdict_of_a_real_run_on_its_mode_and_confirmation() {
    let home = tempfile::tempdir().unwrap();
    let mut unconfirmed = Vec::new();
    for command in COMMANDS.iter() {
        let (files, example) = match command.name {
            "registerQuorumPubKey" => (
                "#! sign --officer admin --public-key pub token\n",
                "registerQuorumPubKey CO admin token token.sig pub",
            ),
            "shareKey" => ("", "shareKey 6 4 1"),
            _ => ("", command.example),
        };
        for answer in ["", "y\n"] {
            let script = format!("{files}{}\n{answer}quit\n", example.replace("-hpswd", "password1"));
            let verdict = |log: String| ["not confirmed", "in server mode;"].map(|fault| log.contains(fault));
            let real = verdict(run(console(&["--dev", "1"]).current_dir(&home), &script).stderr);
            assert_eq!(verdict(check(&[], &script).stderr), real, "{script}");
            unconfirmed.extend(real[0].then_some(command.name));
            let _ = fs::remove_file(home.path().join("pub"));
        }
    }
    assert_eq!(unconfirmed.len(), 6, "{unconfirmed:?}");
}

#[test]
fn answers_directives_and_missing_passwords_are_read_as_in_a_run() {
    // The exit codes in a pipe and with -c.
    for (script, codes) in [
        ("setMValue 3 2\nn\nR\nserver 99\nsyncUser 3 1\nsyncKey 6 1\ny\nsyncHSM all", [0, 0]),
        (
            "loginHSM CO admin -env UNSET -2fa absent\nabsent\ncreateUser CO x -file absent -2fa auth\ny\nI\nauth",
            [0, 0],
        ),
        ("loginHSM CO admin -hpswd\nlistUsers", [1, 0]),
        ("createUser CU x -hpswd\ny", [1, 0]),
        ("createUser CU x -hpswd\nlistUsers", [1, 1]),
        ("quit\nnonsense", [0, 0]),
        ("#! options --yes\n#! setup nonsense\nsetMValue 3 2", [0, 0]),
        ("#! tool cloudhsm_mgmt_util\nnonsense", [1, 1]),
    ] {
        assert_eq!([check(&[], script).code, check(&["-c", script], "").code], codes.map(Some), "{script}");
    }

    assert!(check(&[], "#! tool key_mgmt_util\nfindKey\n").with_code(0).stderr.contains("not checked"));
    assert!(check(&["absent.cfg"], "").stderr.contains("name a script with -f"));
    check(&["-f", "absent"], "").with_code(2);
}

#[test]
fn nothing_but_the_script_is_opened() {
    let home = tempfile::tempdir().unwrap();
    for options in ["absent.cfg --all-members", "--dev 2 --dev-dir new --setup absent"] {
        let mut command = console(&["--syntax-check", "--yes"]);
        command.args(options.split(' ')).env("CLOUDHSM_COMMAND_LOG", "log").current_dir(&home);
        let script = "findAllKeys 0 0 out\ngetKeyInfo 6 absent/out\napproveToken absent\nregisterQuorumPubKey CO a b c d\n";
        assert_eq!(run(&mut command, script).with_code(0).stderr, "");
    }
    assert_eq!(fs::read_dir(&home).unwrap().count(), 0);
}

/// Runs a shell line, in which `check` is the syntax check, beside files of every kind.
fn among_files(line: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    let config = "\u{feff}# a\n/* b */ { // c\n \"servers\": [] }";
    for (name, content) in [
        ("good", "#! options --yes\nsetMValue 3 2\nserver 0\nquit\n".into()),
        ("bad", "setMValue 3 2\ncompareHSM\n".into()),
        ("bad.cfg", "nonsense\nlistUsers\n".into()),
        ("brace", "{ listUsers\n".into()),
        ("binary", vec![0xe4, b'\n']),
        ("keys", "#! tool key_mgmt_util\nfindKey\n".into()),
        ("broken.json", "nonsense".into()),
        ("config", config.into()),
        ("wide", config.encode_utf16().flat_map(u16::to_le_bytes).collect()),
    ] {
        fs::write(home.path().join(name), content).unwrap();
    }

    let line = format!("check() {{ cloudhsm_mgmt_util --syntax-check \"$@\"; }}; {line}");
    run(&mut shell(&line, home.path()), "")
}

#[test]
fn each_name_has_its_own_verdict_beside_any_other() {
    // A name, its exit code, and its one line of output.
    let names = [
        ("good", 0, ""),
        ("config", 0, ""),
        ("wide", 0, ""),
        ("broken.json", 0, ""),
        ("absent.conf", 0, ""),
        ("keys", 0, "keys: note: the lines below"),
        ("bad", 1, "bad:1: setMValue failed: not confirmed"),
        ("bad.cfg", 1, "bad.cfg:1: "),
        ("brace", 1, "brace:1: "),
        ("binary", 1, "binary:1: "),
        ("absent.txt", 2, "absent.txt: No such file"),
        (".", 2, ".: Is a directory"),
    ];
    for (first, first_code, first_report) in names {
        for (second, code, report) in names {
            let log =
                among_files(&format!("check {first} good {second}")).with_code(code.max(first_code)).stderr;
            let reports: Vec<_> = [first_report, report].into_iter().filter(|it| !it.is_empty()).collect();

            let errors = log.lines().filter(|line| line.contains(": "));
            assert_eq!(errors.count(), reports.len(), "{first} {second}: {log}");
            assert!(reports.iter().all(|report| log.contains(report)), "{first} {second}: {log}");
        }
    }
}

#[test]
fn names_combine_with_the_other_sources() {
    for (line, code, report) in [
        ("check -f good bad", 1, "bad:1: "),
        ("check -f absent bad", 2, "bad:1: "),
        ("check -c nonsense good", 1, "-c:1: "),
        ("check --yes bad bad", 0, ""),
        ("check good <bad", 0, ""),
        ("check good - <bad", 1, "stdin:1: "),
        ("check config <bad", 1, "stdin:1: "),
        ("cat bad | check /dev/stdin", 1, "/dev/stdin:1: "),
        ("cat wide | check /dev/stdin -f good", 0, ""),
        ("ulimit -n 20; check $(seq 100 | sed s/.*/good/) bad", 1, "bad:1: "),
        ("check /dev/zero", 2, "larger than"),
        ("check -f good -f bad", 0, "also hold for bad: --yes"),
        ("check --dev 1 good", 2, "cannot be used with"),
        // The missing file may be the configuration.
        ("check absent -f good", 0, "warning: absent: "),
        ("check absent -f keys", 0, "warning: absent: "),
        ("check absent <bad", 1, "warning: absent: "),
        ("check -c 'loginHSM CO admin -hpswd' canary12 canary13", 0, "warning: ********: "),
        // It cannot be.
        ("check absent good -f good", 2, "util: absent: "),
        ("printf '\\n# a\\n' | check absent", 2, "util: absent: "),
        ("check . -f good", 2, "Is a directory"),
        ("check loginHSM CO admin canary12", 2, "3 later names"),
    ] {
        let Exited { code: found, stderr: log, .. } = among_files(line);
        assert_eq!((found, log.is_empty()), (Some(code), report.is_empty()), "{line}: {log}");
        assert!(log.contains(report) && !log.contains("canary"), "{line}: {log}");
    }
}

#[test]
fn an_unknown_user_type_is_one_fault() {
    for script in [
        "loginHSM TYPE admin password1",
        "loginHSM TYPE admin -hpswd -2fa auth\npassword1\nsigned",
        "closeSessions TYPE admin",
        "registerQuorumPubKey TYPE admin a b c\ny",
    ] {
        for known in ["CO", "CU", "PRECO", "AU"] {
            check(&[], &script.replace("TYPE", known)).with_code(0);
        }
        for unknown in ["co", "canary12"] {
            let log = check(&[], &script.replace("TYPE", unknown)).with_code(1).stderr;
            assert!(
                log.starts_with("stdin:1: ") && log.lines().count() == 1 && !log.contains("canary"),
                "{log}"
            );
        }
    }
}

#[test]
fn one_file_name_below_a_faulty_command_is_skipped() {
    for (script, faulty_lines) in [
        ("createUser co x -hpswd -2fa data\npassword1\npassword1\ny\n#! sign data\ndata", "1"),
        ("createUser CO x password1 -2fa data\ndata", "1"),
        ("creatUser CO x password1 -2fa data\ny\ndata\ndata", "1 4"),
        ("loginHSM admin -2fa data\nother", "1 2"),
        ("loginHSM admin -2fa data\nlistUsers\ndata", "1 3"),
        ("loginHSM co admin password1 -2fa data\ndata\ndata", "1 3"),
        ("createUser CO x password1 -2fa data\nn\ndata", "3"),
    ] {
        let log = check(&[], script).stderr;
        let numbers: Vec<_> =
            log.lines().filter_map(|line| line.strip_prefix("stdin:")?.split(':').next()).collect();
        assert_eq!(numbers.join(" "), faulty_lines, "{script}\n{log}");
    }
}

#[test]
fn a_leftover_answer_is_no_file_name_in_a_script() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("key"), testutils::test_keys::pem_key("rsa-2048")).unwrap();
    let play = |arguments: &str, text: &str| {
        fs::write(home.path().join(arguments.rsplit(' ').next().unwrap()), text).unwrap();
        run(console(&[]).args(arguments.split(' ')).current_dir(&home), "")
    };

    for (path, leftovers) in [("data", "y\n"), ("data", "yes\nI\n"), ("y", "")] {
        let script = format!(
            "loginHSM PRECO admin password\nchangePswd PRECO admin password1\n\
             createUser CO carol password1 -2fa {path}\n{leftovers}#! sign --key key {path}\n{path}\n"
        );
        play("--syntax-check --yes script", &script).with_code(0);
        // In a page, the first `y` always answers the confirmation.
        if !leftovers.is_empty() {
            play("check --dev 1 page.md", &format!("<!-- #! run -->\n```\n{script}```\n")).with_code(0);
        }

        let outputs = ["--dev 1 --yes -f script", "record --dev 1 --yes script"]
            .map(|mode| play(mode, &script).with_code(0).stdout);
        for output in &outputs {
            assert_eq!(output.matches("Enter filename:").count(), 1, "{output}");
            assert!(output.contains(&format!("Enter filename:{path}\ncreateUser success")), "{output}");
        }

        play("check saved", &outputs[1]).with_code(0);
        let shown =
            play("check saved", &outputs[1].replace(&format!("filename:{path}"), "filename:n")).with_code(1);
        assert!(shown.stdout.contains("createUser failed: n: "), "{}", shown.stdout);
    }
}

#[test]
fn a_doubtful_new_password_gets_the_note_of_a_real_run_with_its_line() {
    for command in [
        "createUser CU u1 \"canary12\"",
        "changePswd CO admin 'canary12'",
        "createUser CU u1 -hpswd\n canary12\n canary12",
    ] {
        let script = format!("#! setup listUsers\nloginHSM CO admin password1\n{command}\ny\n");
        let log = run(&mut console(&["--dev", "1"]), &script).with_code(0).stderr;
        let note = log.split_inclusive('\n').next_back().unwrap();
        assert!(note.ends_with("part of the secret.\n"), "{note}");
        assert_eq!(check(&[], &script).with_code(0).stderr, format!("stdin:3: note: {note}"));
    }
}
