//! Lines whose backslashes or dashes are easy to get wrong.

use testutils::process::{cli, run};

use crate::hints::followed_hints::play;

const LOGIN: &str = "login --username alice --role crypto-user";

#[test]
fn a_script_echoes_no_password_of_a_continued_command() {
    for (rest, code) in [
        (" --password \\\n  crypto123", 0),
        (" --password \\\ncrypto123 \\\n--allow-unreachable", 0),
        (" --password cry\\\npto123", 0),
        ("\\\n--password crypto123 \\\n--allow-unreachable", 1),
    ] {
        let session = play(&format!("#! tool cloudhsm-cli\n{LOGIN}{rest}")).with_code(code);
        let printed = session.stdout + &session.stderr;
        assert!(printed.contains(LOGIN) && !printed.contains("pto123"), "{printed}");
    }
}

#[test]
fn a_password_that_begins_with_a_dash_is_given_in_the_advised_form() {
    const TIP: &str = "join it to its option with =";
    let activate = |words: &[&str]| run(cli(&["--dev", "1", "cluster", "activate"]).args(words), "");

    for password in ["-Xyz12345", "--Xyz12345", "-hyz12345"] {
        let line = format!("cluster activate --password {password}\n");
        let in_session = run(&mut cli(&["--dev", "1", "interactive"]), &line).with_code(1);
        for log in [in_session.stderr, activate(&["--password", password]).with_code(2).stderr] {
            assert!(log.contains(TIP) && !log.contains("yz12345"), "{log}");
        }
        activate(&[&format!("--password={password}")]).with_code(0);
    }
    assert!(!activate(&["--password", "--allow-unreachable"]).with_code(2).stderr.contains(TIP));
}

#[test]
fn a_backslash_that_continues_nothing_is_named() {
    let log = |lines: &str| run(&mut cli(&["--dev", "1", "interactive"]), lines).with_code(1).stderr;
    for lines in ["user list \\ \n--allow-unreachable\n", "user \\\nlist\\\t \n"] {
        assert!(log(lines).contains("The backslash does not continue the line"), "{lines}");
    }
    for lines in ["user list \\\n", "user \\\nlist \\"] {
        assert!(log(lines).contains("no line follows its final backslash"), "{lines}");
    }
    assert!(!log("user list \\\\ \n").contains("backslash"));
}
