//! Lines whose backslashes or dashes are easy to get wrong.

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
