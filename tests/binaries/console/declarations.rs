//! What each command declares about itself is what happens to it below a failure.

use cloudhsm::internal::grammar::Table;
use cloudhsm::internal::{cmu, kmu};
use testutils::test_keys::rsa_key;

use super::lasting::{Lasting, OFFICER, PIPE};

/// The commands that leave users and keys as they are. Any other command must be held back below a failed login.
const CONSOLE_READS: &str = "compareHSM enable_e2e findAllKeys getAttribute getCert getClusterInfo getHSMInfo getKeyInfo \
    getMValue help info listAttributes listKeys listTokens listUsers logoutHSM";

const KEY_TOOL_READS: &str = "Error2String exSymKey exportPrivateKey exportPubKey \
    extractMaskedObject findKey findSingleKey genPBEKey getAttribute getCaviumPrivKey getCert getHSMInfo getKeyInfo \
    getLoginFailureCount getPartitionInfo help IsValidKeyHandlefile listAttributes listECCCurveIds listTokens \
    listUsers loginStatus logoutHSM sign verify wrapKey";

/// The commands that would end the failure's effect, or the script.
const LEFT_OUT: [&str; 4] = ["loginHSM", "server", "exit", "quit"];

#[test]
fn every_command_but_a_read_is_held_back_below_a_failed_login() {
    let lasting = Lasting::new();
    let failed_login = "loginHSM CO nobody -env PW\n";
    let in_console = examples(&lasting, &format!("{failed_login}server 0\n"), cmu::COMMANDS);
    let in_key_tool = examples(&lasting, &format!("{failed_login}#! tool key_mgmt_util\n"), kmu::COMMANDS);

    for (results, reads) in [(in_console, CONSOLE_READS), (in_key_tool, KEY_TOOL_READS)] {
        for (name, is_withheld) in results {
            assert_eq!(is_withheld, !reads.split_whitespace().any(|read| read == name), "{name}");
        }
    }
}

#[test]
fn only_a_deletion_is_held_back_below_any_failure() {
    let lasting = Lasting::new();
    let failure = format!("{OFFICER}getKeyInfo 99\n");
    let mut results = examples(&lasting, &format!("{failure}server 0\n"), cmu::COMMANDS);
    results.extend(examples(&lasting, &format!("{failure}#! tool key_mgmt_util\n"), kmu::COMMANDS));

    for (name, is_withheld) in results {
        assert_eq!(is_withheld, name.starts_with("delete"), "{name}");
    }
}

/// Runs the example of each command below `head`. Returns each command's name, and whether it was held back.
fn examples<A: ?Sized>(lasting: &Lasting, head: &str, table: &Table<A>) -> Vec<(&'static str, bool)> {
    let commands = Vec::from_iter(table.iter().filter(|command| !LEFT_OUT.contains(&command.name)));
    let lines = commands
        .iter()
        .map(|command| command.example.replace("-hpswd", "-env PW").replace("/tmp/", "") + "\n");
    lasting.write("officer1.key", &rsa_key("officer1"));
    lasting.write("officer1.token", "a registration");
    lasting
        .run("cloudhsm_mgmt_util sign --key officer1.key --public-key officer1.pub officer1.token")
        .with_code(0);
    let log = lasting.play(PIPE, &format!("{head}{}", String::from_iter(lines))).stderr;
    commands
        .iter()
        .map(|command| (command.name, log.contains(&format!(" {} failed: not run", command.name))))
        .collect()
}
