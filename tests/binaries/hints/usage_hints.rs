//! The hints for a command or an option that is in the wrong place are followed literally.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{Process, client, console, hsmd, kmu, run, utf8};

use crate::hints::followed_hints::{between, play};

const COMMENT_HINT: &str = "A comment needs a line of its own, so move it above the command.";

const SPACE_HINT: &str = "A secret with a space cannot be part of the command.";

#[test]
fn a_newcomer_generates_a_key_without_losing_the_cluster() {
    let users =
        "loginHSM PRECO admin password\nchangePswd PRECO admin officer12\ncreateUser CU alice crypto123\n";
    let play =
        |lines: &str| run(&mut console(&["--dev", "3", "--yes"]), &format!("{users}{lines}\nlistKeys\n"));

    for (command, options) in [("genSymKey", "-t 31 -s 32 -l mine"), ("genECCKeyPair", "-i 2 -l mine")] {
        let log = play(command).stderr;
        let quoted: Vec<_> =
            between(&log, "first create a CU", "\nTo share a development").split('`').collect();
        let lines = [quoted[1].replace('…', "alice crypto123"), quoted[3].replace('…', options)];
        assert!(play(&lines.join("\n")).with_code(0).stdout.contains("mine"));
    }

    for name in cloudhsm::internal::kmu::COMMANDS
        .iter()
        .map(|command| command.name)
        .filter(|name| name.starts_with("ge"))
    {
        let generates = name.starts_with("gen") && name != "genPBEKey";
        assert_eq!(play(name).stderr.contains("#! setup"), generates, "{name}");
    }
}

#[test]
fn no_tip_turns_an_unknown_option_into_a_file() {
    let error = |option| run(&mut console(&[option, "-c", "listUsers"]), "").with_code(2).stderr;
    for option in ["--check", "-n"] {
        run(&mut console(&[between(&error(option), ", use ", "\n"), "-c", "listUsers"]), "").with_code(0);
    }
    for option in ["--frobnicate", "--frobnicate=1", "-z"] {
        assert!(!error(option).contains("tip:"), "{option}");
    }

    let similar = error("--quite");
    assert!(
        similar.contains("a similar argument exists: '--quiet'") && !similar.contains("-- "),
        "{similar}"
    );
}

#[test]
fn the_key_tool_takes_no_unknown_option_for_a_missing_file() {
    let home = tempfile::tempdir().unwrap();
    let error = |line: &str| run(kmu(&[]).args(line.split(' ')).current_dir(&home), "").with_code(2).stderr;
    for line in ["--quiet", "--dev 1 --quiet", "--quiet --dev 1", "--quiet singlecmd listUsers"] {
        assert!(error(line).contains("Unknown commandline arguments: --quiet"), "{line}");
    }
    assert!(!error("--dev 1 --password=canary12").contains("canary"));

    fs::write(home.path().join("--quiet"), "").unwrap();
    assert!(!error("--quiet").contains("Unknown commandline"));
}

#[test]
fn a_comment_after_a_command_is_refused_and_moved_above_it() {
    for (tool, command) in [
        ("cloudhsm_mgmt_util", "listUsers"),
        ("cloudhsm_mgmt_util", "info"),
        ("cloudhsm_mgmt_util", "loginHSM CU alice crypto123"),
        ("key_mgmt_util", "listUsers"),
        ("key_mgmt_util", "loginHSM -u CU -s alice -p crypto123"),
    ] {
        let log = play(&format!("#! tool {tool}\n{command} # verify")).with_code(1).stderr;
        assert!(log.contains(COMMENT_HINT) && !log.contains(SPACE_HINT), "{command}: {log}");
        play(&format!("#! tool {tool}\n# verify\n{command}")).with_code(0);
    }

    // A `#` within a word may belong to a name or a label.
    let log = play("listUsers a#b #c").with_code(1).stderr;
    assert!(log.contains("too many arguments") && !log.contains(COMMENT_HINT), "{log}");
}

#[test]
fn a_password_with_a_space_is_given_in_the_advised_ways() {
    const PASSWORD: &str = "two words99";
    let with_bob = "createUser CU bob -env SPACED\n";
    let in_key_tool = format!("{with_bob}#! tool key_mgmt_util\n");
    let play = |lines: &str| {
        let script =
            format!("#! setup createUser CU alice crypto123\nloginHSM CO admin password1\n{lines}\n");
        run(console(&["--dev", "1", "--yes"]).env("SPACED", PASSWORD), &script)
    };

    // Each row has the earlier lines, the command, its flag for a typed password, the user, and the number of prompts.
    for (before, command, flag, user, prompts) in [
        ("", "createUser CU bob", "", "bob", 2),
        ("", "changePswd CU alice", "", "alice", 2),
        (with_bob, "loginHSM CU bob", "", "bob", 1),
        (&in_key_tool, "loginHSM -u CU -s bob", "-p", "bob", 1),
    ] {
        let log = play(&format!("{before}{command} {flag} {PASSWORD}")).with_code(1).stderr;
        let (_, hint) = log.split_once(SPACE_HINT).expect(&log);
        assert!(!log.contains("words99") && !hint.contains("password"), "{log}");

        let answers = format!("\n{PASSWORD}").repeat(prompts);
        let prompted = format!("{}{answers}", between(hint, "Use ", " to be asked"));
        let from_variable = between(hint, ", or ", " to read").replace("NAME", "SPACED");
        for advised in [prompted, from_variable] {
            let login = format!("#! tool cloudhsm_mgmt_util\nloginHSM CU {user} -env SPACED");
            play(&format!("{before}{command} {advised}\n{login}")).with_code(0);
        }
    }

    for line in ["deleteUser CU two words", "#! tool key_mgmt_util\nloginHSM -u CU -s two words -p crypto123"]
    {
        let log = play(line).with_code(1).stderr;
        assert!(!log.contains(SPACE_HINT), "{log}");
    }
}

#[test]
fn flags_at_the_console_are_not_taken_for_a_password_with_a_space() {
    for (arguments, cause) in [
        ("-u CU -s alice -p crypto123", "not a user type"),
        ("CU -s alice crypto123", "too many arguments"),
        ("CU alice -p crypto123", "too many arguments"),
    ] {
        let log = play(&format!("loginHSM {arguments}")).with_code(1).stderr;
        assert!(log.contains(cause) && !log.contains(SPACE_HINT), "{log}");
    }
    assert!(play("loginHSM CU alice two -words").stderr.contains(SPACE_HINT));
}

#[test]
fn a_syntax_check_gives_the_hints_about_a_comment_and_a_space() {
    for (line, hint) in [("listUsers # verify", COMMENT_HINT), ("loginHSM CU bob two words99", SPACE_HINT)] {
        let log = run(&mut console(&["--syntax-check", "-c", line]), "").with_code(1).stderr;
        assert!(log.contains(hint), "{log}");
    }
}

#[test]
fn a_guessed_name_leads_to_the_command_that_changes_a_password() {
    for (guess, purpose) in [
        ("changePassword", "To change a secret: "),
        ("reset-password CU alice", "To change a secret: "),
        ("#! tool key_mgmt_util\npasswd", "To change a secret in cloudhsm_mgmt_util: "),
    ] {
        let refused = play(guess).with_code(1);
        // Transcripts have the standard output, which therefore gets no suggestion.
        assert!(!refused.stdout.contains("changePswd"), "{}", refused.stdout);

        let advised = between(&refused.stderr, purpose, "\n")
            .replace("<user-type>", "CU")
            .replace("<user-name>", "alice");
        play(&format!(
            "loginHSM CO admin password1\n{advised}\ncrypto456\ncrypto456\nloginHSM CU alice crypto456"
        ))
        .with_code(0);
    }

    // This word is the password of a new HSM, about which a hint must say nothing.
    let log = play("password").with_code(1).stderr;
    assert!(!log.contains("To change a"), "{log}");
}

#[test]
fn help_for_a_heading_lists_its_group_and_then_the_other_matches() {
    let listed = |word: &str| -> Vec<String> {
        let output = play(&format!("help {word}")).with_code(0).stdout;
        let rows = output.lines().filter(|line| line.starts_with("    "));
        rows.map(|row| row.split_whitespace().next().unwrap().to_owned()).collect()
    };
    for group in cloudhsm::internal::cmu::COMMANDS.groups {
        let names: Vec<String> = group.commands.iter().map(|command| command.name.to_owned()).collect();
        for word in [group.title, &group.title.to_lowercase()] {
            let found = listed(word);
            let others = found.strip_prefix(names.as_slice()).unwrap_or_else(|| panic!("{word}: {found:?}"));
            assert!(others.iter().all(|other| !names.contains(other)), "{word}: {found:?}");
        }
    }
    assert_eq!(listed("keys")[8..], ["compareHSM", "syncHSM", "closeSessions", "deleteUser", "syncUser"]);
}

/// `tests/terminal/modes.rs` shows that a terminal does get the advice.
#[test]
fn a_pipe_is_not_advised_to_turn_on_line_editing() {
    let log = run(&mut console(&["--dev", "1"]), "listUsers\n").with_code(0).stderr;
    assert!(log.contains("help lists the commands.\n") && !log.contains("--terminal"), "{log}");
}

#[test]
fn the_configuration_file_is_accepted_once_the_option_before_it_is_dropped() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let config = utf8(&config);
    let joined = format!("--config={config}");

    for option in [&["--config", config][..], &[&joined]] {
        for mut program in [
            console(&[option, &["-c", "listUsers"]].concat()),
            kmu(&[option, &["singlecmd", "loginHSM", "-u", "CU", "-s", "alice", "-hpswd", "listUsers"]]
                .concat()),
            client(option),
        ] {
            let log = run(&mut program, "").with_code(2).stderr;
            assert!(log.contains("tip: drop --config, and give only the path"), "{log}");
            assert!(!log.contains("--clone") && !log.contains("loginHSM"), "{log}");
        }
    }

    run(&mut console(&[config, "-c", "listUsers"]), "").with_code(0);
    run(&mut kmu(&[config, "singlecmd", "listUsers"]), "").with_code(0);
    Process::start(&mut client(&[config])).wait_for("Ready !");
}

#[test]
fn the_key_tool_advises_one_login_and_no_second_singlecmd() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let config = utf8(&config);
    let creation = "loginHSM CO admin -env PASSWORD\ncreateUser CU carol crypto123\n";
    run(console(&[config, "--yes"]).env("PASSWORD", testutils::cluster::CO_PASSWORD), creation).with_code(0);

    let log = run(&mut kmu(&[config, "loginHSM", "-u", "CU", "-s", "carol"]), "").with_code(2).stderr;
    let advised = between(&log, "[CONFIG] ", "\n").replace("<user>", "carol").replace("<command>", "findKey");
    run(kmu(&[config]).args(advised.split(' ')), "crypto123\n").with_code(0);

    let log = run(&mut kmu(&["--quiet", "singlecmd", "listUsers"]), "").with_code(2).stderr;
    assert!(!log.contains("To run a command"), "{log}");
}

#[test]
fn record_names_the_option_for_a_clusters_directory() {
    let cluster = Cluster::running(1);
    let directory = cluster.path("");

    let error = run(&mut console(&["record", utf8(&directory)]), "listUsers\n").with_code(2).stderr;

    assert!(error.contains("--config"), "{error}");
    run(&mut console(&["record", "--config", utf8(&directory)]), "listUsers\n").with_code(0);
}

#[test]
fn exec_tells_an_unknown_option_from_a_missing_program() {
    for (word, cause) in [
        ("--from-backup", "unknown option"),
        ("--from-backup=Cargo.toml/b", "unknown option"),
        ("-n", "unknown option"),
        ("no-such-program", "No such file or directory"),
    ] {
        let error = run(&mut hsmd(&["exec", word, "b", "--", "true"]), "").with_code(1).stderr;
        assert!(error.contains(&format!("hsmd: {word}: {cause}")), "{error}");
    }
}

#[test]
fn an_export_says_which_key_does_not_suit_it() {
    // Key 6 is an AES key, and 7 and 8 are a pair.
    let keys = "#! setup createUser CU alice password1\nloginHSM -u CU -s alice -p password1\n\
        genSymKey -t 31 -s 32 -l a\ngenECCKeyPair -i 2 -l b\n";
    let home = tempfile::tempdir().unwrap();
    let play =
        |lines: &str| run(kmu(&["--dev", "1"]).current_dir(&home), &format!("{keys}{lines} -out key\n"));

    for (failing, hint, corrected) in [
        ("exportPubKey -k 8", "To list the public keys: ", "exportPubKey -k 7"),
        ("exSymKey -k 6 -w 6", "To generate another for -w: ", "exSymKey -k 6 -w 9"),
        ("wrapKey -k 6 -w 6", "To generate another for -w: ", "wrapKey -k 6 -w 9"),
    ] {
        let advised = between(&play(failing).with_code(1).stderr, hint, "\n").replace("<label>", "c");
        play(&format!("{advised}\n{corrected}")).with_code(0);
    }
    assert!(play("exportPrivateKey -k 8 -w 7").with_code(1).stderr.contains("takes an AES key"));
}
