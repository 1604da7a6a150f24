//! Tab in bash and zsh, with the scripts of `--generate`.

use std::fs;

use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{program_path, quoted, run};
use testutils::terminal::Session;

const PROGRAMS: [&str; 8] = [
    "cloudhsm-cli",
    "cloudhsm_client",
    "cloudhsm_mgmt_util",
    "configure",
    "configure-openssl-provider",
    "configure-pkcs11",
    "hsmd",
    "key_mgmt_util",
];

/// What is typed, and what Tab adds to it.
const CASES: &[(&str, &str)] = &[
    ("cloudhsm-cli us", "er "),
    ("cloudhsm-cli user cr", "eate "),
    ("cloudhsm-cli user change-password --role crypto-u", "ser "),
    ("cloudhsm-cli key generate-symmetric aes --key-l", "ength-bytes "),
    ("configure-pkcs11 add-cluster --hsm-c", "a-cert "),
    ("configure-openssl-provider --hsm-c", "a-cert "),
    ("cloudhsm_mgmt_util che", "ck "),
    ("cloudhsm_mgmt_util eas", "t.cfg "),
    ("cloudhsm_mgmt_util check pag", "es/"),
    ("cloudhsm_mgmt_util check --stri", "ct "),
    ("cloudhsm_mgmt_util check pages --upd", "ate "),
    ("cloudhsm_mgmt_util check --strict pages eas", "t.cfg "),
    ("cloudhsm_mgmt_util east.cfg --qui", "et "),
    ("cloudhsm_mgmt_util east.cfg eas", "t.cfg "),
    ("cloudhsm_mgmt_util east.cfg east.cfg --qui", "et "),
    ("cloudhsm_mgmt_util --yes east.cfg -f pag", "es/"),
    ("cloudhsm_mgmt_util -f two", r"\ words.txt "),
    ("key_mgmt_util eas", "t.cfg "),
    ("hsmd run pag", "es/"),
    ("hsmd audit pages --js", "on "),
    ("hsmd audit veri", "fy "),
    ("hsmd audit export pag", "es/"),
];

#[test]
fn bash_completes_commands_options_and_paths() {
    complete_all(&["bash", "--norc"], ":");
}

#[test]
fn zsh_completes_commands_options_and_paths() {
    needs!("zsh");
    complete_all(&["zsh", "-f"], "autoload compinit; compinit -D -u");
}

fn complete_all(shell: &[&str], preparation: &str) {
    let home = directory_with_scripts(shell[0]);
    let mut session = Session::start(&shell.iter().map(ToString::to_string).collect::<Vec<_>>(), "xterm");
    let directory = quoted(home.path());
    session.send(&format!("cd {directory}; {preparation}; . ./scripts; stty cols 200; PS1=$((6 * 7))\r"));
    session.wait_for_row("42");

    let listed = CASES.iter().map(|(typed, added)| (typed.to_string(), *added));
    let paths = PROGRAMS.into_iter().flat_map(path_options).map(|option| (format!("{option} pag"), "es/"));
    for (typed, added) in listed.chain(paths) {
        // After Tab, Ctrl-A turns the line into the argument of a command that prints it.
        session.send(&format!("{typed}\tx'\x01printf '%s:%s\\n' completed '\r"));
        session.wait_for("completed:");
        // zsh ends an option that takes a value with `=`.
        assert_eq!(session.wait_for("\r\n").replace('=', " "), format!("{typed}{added}x"));
        session.wait_for("42");
    }
}

fn directory_with_scripts(shell: &str) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    let scripts = PROGRAMS.map(|program| output_of(&format!("{program} --generate {shell}")));
    fs::write(home.path().join("scripts"), scripts.concat()).unwrap();

    fs::create_dir(home.path().join("pages")).unwrap();
    for file in ["east.cfg", "two words.txt"] {
        fs::write(home.path().join(file), "").unwrap();
    }
    home
}

/// Returns a line for each option that takes a path according to the help, of a command and of all its subcommands.
fn path_options(command: &str) -> Vec<String> {
    let help = output_of(&format!("{command} --help"));
    let mut lines = Vec::new();
    for line in help.lines().filter(|line| line.trim_start().starts_with('-')) {
        if let Some((names, value)) = line.split_once(" <")
            && ["FILE>", "PATH>", "DIR>"].iter().any(|end| value.contains(end))
        {
            lines.push(format!("{command} {}", names.rsplit(' ').next().unwrap()));
        }
    }

    let subcommands = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    for name in subcommands.map_while(|line| line.strip_prefix("  ")?.split(' ').next()) {
        if !["", "help"].contains(&name) {
            lines.extend(path_options(&format!("{command} {name}")));
        }
    }
    lines
}

fn output_of(line: &str) -> String {
    let mut words = line.split(' ');
    run(clean_command(program_path(words.next().unwrap())).args(words), "").with_code(0).stdout
}
