//! Says what to do after a command, as most of them are only one step of several.

use std::path::Path;

use cloudhsm::console;
use hsmd::storage::folder::{CONFIG, PKCS11_CONFIG, read_settings};
use protocol::device::Member;

use super::print;

/// The users of new HSMs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Users {
    /// `admin`, with the password that everybody knows.
    New,
    /// The users of the HSM in a backup.
    OfBackup,
}

/// The next steps to a session. `done` is what was done to the folder, such as `Made`.
pub(crate) fn run_and_log_in(done: &str, dir: &Path, users: Users) -> Result<(), String> {
    let (config, applications, dir) = (dir.join(CONFIG), dir.join(PKCS11_CONFIG), dir.display());
    let mut steps = format!("{done} {dir}\nNext: hsmd run {dir}\n");
    if config.exists() {
        steps.push_str(&format!("and:  cloudhsm_mgmt_util {}\n", config.display()));
    }
    steps.push_str(match users {
        Users::New => {
            "New HSMs are activated by: loginHSM PRECO admin password\n\
             and then:                  changePswd PRECO admin <new password>\n"
        }
        Users::OfBackup => "Users and passwords are those of the backup.\n",
    });
    if applications.exists() {
        let applications = applications.display();
        steps
            .push_str(&format!("Applications need:        export CLOUDHSM_CONFIG_FILENAME={applications}\n"));
    }
    print(&steps)
}

/// The way to the owner's certificate.
pub(crate) fn sign(dir: &Path, csr: &Path) -> Result<(), String> {
    print(&format!(
        "Made {dir}\nSign {csr} with the owner's CA, then run\n\
         hsmd cluster initialize --dir {dir} --signed-cert <signed certificate> --trust-anchor customerCA.crt\n",
        dir = dir.display(),
        csr = csr.display()
    ))
}

/// A clone has the certificate of its source, so a client cannot tell which of them answers at an address.
pub(crate) fn warn_of_shared_addresses(clone: &Path, source: &[Member]) {
    let address = |member: &Member| format!("{}:{}", member.hostname, member.port);
    let members = read_settings(&clone.join("hsm0")).map(|settings| settings.members).unwrap_or_default();
    let shared: Vec<_> =
        members.iter().map(address).filter(|own| source.iter().any(|other| address(other) == *own)).collect();
    if !shared.is_empty() {
        console::report(&format!(
            "hsmd: warning: the source cluster also has {}; while it runs, {} reaches the source, not the clone. \
             To run both, create the clone with another --net",
            shared.join(", "),
            clone.join(CONFIG).display()
        ));
    }
}
