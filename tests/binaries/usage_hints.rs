//! The hints for a command or an option that is in the wrong place are followed literally.

use std::fs;

use testutils::process::{console, kmu, run};

use crate::followed_hints::between;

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

    for name in
        cloudhsm::kmu::COMMANDS.iter().map(|command| command.name).filter(|name| name.starts_with("ge"))
    {
        let generates = name.starts_with("gen") && name != "genPBEKey";
        assert_eq!(play(name).stderr.contains("#! setup"), generates, "{name}");
    }
}

#[test]
fn no_tip_turns_an_unknown_option_into_a_file() {
    let error = |option| run(&mut console(&[option, "-c", "listUsers"]), "").with_code(2).stderr;
    for option in ["--dry-run", "--check", "-n"] {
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
