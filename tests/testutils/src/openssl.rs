//! Arguments of `openssl` that differ between its releases, and the manual's renewal of certificates.

use std::path::Path;

use crate::environment::clean_command;
use crate::process::{Exited, run};

/// Returns the command that signs a request as X.509 version 1, which `x509 -req` no longer does since OpenSSL 3.2.
///
/// It takes `-key` for a root, and otherwise `-CA` and `-CAkey`.
pub fn sign_as_version_1() -> &'static str {
    // The default configuration would add extensions.
    if has_option("req", "-x509v1") { "req -x509v1 -config /dev/null" } else { "req -x509 -config /dev/null" }
}

/// Returns the options by which `x509` makes an expired certificate. OpenSSL 3.5 refuses a negative number of days.
pub fn expired_dates() -> &'static str {
    if has_option("x509", "-not_after") {
        "-not_before 20200101000000Z -not_after 20210101000000Z"
    } else {
        "-days -1"
    }
}

/// Renews a stopped cluster's certificates with the shell function of docs/hsms/repairs.md.
pub fn renew(cluster: &Path, ca_key: &Path) -> Exited {
    renew_in(&["sh"], cluster, ca_key)
}

/// Like [`renew`], in a given shell. `shell` is the program and its options, such as `["zsh", "-f"]`.
pub fn renew_in(shell: &[&str], cluster: &Path, ca_key: &Path) -> Exited {
    let mut command = clean_command(shell[0]);
    command.args(&shell[1..]).args(["-c", renew_script(), "renew"]).args([cluster, ca_key]);
    run(&mut command, "")
}

/// Returns the body of the shell function `renew` of docs/hsms/repairs.md.
pub fn renew_script() -> &'static str {
    let (_, rest) = include_str!("../../../docs/hsms/repairs.md").split_once("\nrenew() (\n").unwrap();
    rest.split_once("\n)\n").unwrap().0
}

fn has_option(command: &str, option: &str) -> bool {
    let help = run(clean_command("openssl").args([command, "-help"]), "");
    (help.stdout + &help.stderr).contains(option)
}
