//! Prints what to do next after an `hsmd` command, because most commands are one step of several.

use std::path::{Path, PathBuf};

use files::config::Config;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::restore::Restoration;
use hsmd::provisioning::roster::MembershipChange;
use hsmd::storage::directory::{CONFIG, PKCS11_CONFIG, hsm_directories, read_settings};
use protocol::device::Member;

use super::error::HsmdError;
use super::print;
use crate::hsms::dev::temporary_sockets;
use crate::programs::cloudhsm_mgmt_util;
use crate::tools::advice::start_command;
use crate::ui::sanitize::shell_argument;

/// The users that new HSMs start with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Users {
    /// Only `admin`, with the default password.
    New,
    /// The users of the HSM in a backup.
    OfBackup,
    /// The users of the cluster that the HSM has rejoined.
    OfCluster,
    /// The users of the cluster that was cloned.
    OfSource,
}

impl Users {
    /// Returns the users that the HSMs in a directory have after their initialization.
    pub(super) fn of(dir: &Path) -> Self {
        let first = hsm_directories(dir).unwrap_or_default().into_iter().next();
        // A backup in memory serves only to read the state of the first HSM.
        let is_activated =
            first.and_then(|hsm| Backup::of(&hsm).ok()).is_some_and(|backup| backup.hsm.is_activated());
        if is_activated { Self::OfCluster } else { Self::New }
    }
}

/// Prints how to start a cluster and log in. `action` is what was done to the directory, such as `Created`.
pub(super) fn print_start_steps(action: &str, dir: &Path, users: Users) -> Result<(), HsmdError> {
    let pkcs11_config = dir.join(PKCS11_CONFIG);
    let mut steps = format!("{action} {}\nNext: {}\n", dir.display(), start_command(dir));
    if dir.join(CONFIG).exists() {
        steps.push_str(&format!("and:  cloudhsm_mgmt_util {}\n", console_argument(dir)));
    }
    steps.push_str(match users {
        Users::New => {
            "New HSMs are activated by: loginHSM PRECO admin password\n\
             and then:                  changePswd PRECO admin <new password>\n"
        }
        Users::OfBackup => "Users and passwords are those of the backup.\n",
        Users::OfCluster => "Users, passwords and keys are those of the cluster.\n",
        Users::OfSource => "Users, passwords and keys are those of the source.\n",
    });
    if pkcs11_config.exists() {
        let pkcs11_config = shell_argument(std::path::absolute(&pkcs11_config).unwrap_or(pkcs11_config));
        steps.push_str(&format!(
            "Applications need:        export CLOUDHSM_CONFIG_FILENAME={pkcs11_config}\n"
        ));
    }
    print(&steps)
}

/// Prints where a new clone's HSMs are, and how to use them together with the source.
pub(super) fn print_clone_steps(source: &Path, clone: &Path, members: &[Member]) -> Result<(), HsmdError> {
    let hsms = describe_members(members);
    let source_config = if temporary_sockets(source).is_some() {
        // The configuration in the directory of a cluster of `hsmd exec` lacks the ports on which its HSMs listen.
        "\"$CLOUDHSM_CONSOLE_CONFIG\"".to_owned()
    } else {
        configured_directory(source).map_or_else(|| "SOURCE_CONFIG".to_owned(), |dir| console_argument(&dir))
    };

    print(&format!(
        "The clone's HSMs:\n{hsms}\
         While both clusters run:  cloudhsm_mgmt_util {source_config} {}\n",
        console_argument(clone)
    ))
}

/// Prints how to start a restored cluster, where its HSMs are, and what the backup did not have.
pub(super) fn print_restoration_steps(dir: &Path, restored: &Restoration) -> Result<(), HsmdError> {
    print_start_steps("Restored", dir, Users::OfBackup)?;
    print(&format!("The restored HSMs:\n{}", describe_members(&restored.members)))?;
    for relative in &restored.relatives_at_same_addresses {
        print(&format!(
            "{} has the same addresses, so run only one of the two clusters.\n",
            relative.display()
        ))?;
    }
    print(
        "Restart any application that is still running, because it takes the restored HSMs for another cluster's.\n\
         The CA's private key is not restored, because no backup has it; renewing the certificates needs that key.\n",
    )
}

fn describe_members(members: &[Member]) -> String {
    let describe =
        |member: &Member| format!("  node ID {} at {}:{}\n", member.node_id, member.hostname, member.port);
    members.iter().map(describe).collect()
}

/// Quotes a cluster's directory for the console's command line. The console would take a directory such as `check` for
/// its subcommand, so that one becomes `./check`.
fn console_argument(dir: &Path) -> String {
    let is_subcommand =
        dir.as_os_str() == "help" || cloudhsm_mgmt_util::command().find_subcommand(dir).is_some();
    if is_subcommand { shell_argument(Path::new(".").join(dir)) } else { shell_argument(dir) }
}

/// Returns the directory that has the console's configuration for a cluster or an HSM, if there is one.
fn configured_directory(dir: &Path) -> Option<PathBuf> {
    if dir.join(CONFIG).exists() {
        return Some(dir.to_owned());
    }

    // A member's configuration is in its cluster's directory. But the HSM may have been moved to another cluster's.
    let cluster = dir.canonicalize().ok()?.parent()?.to_owned();
    let config = Config::load(&cluster.join(CONFIG)).ok()?;
    let is_listed =
        |member: &Member| config.servers().any(|server| server.is_at(&member.hostname, member.port));
    read_settings(dir).ok()?.members.iter().any(is_listed).then_some(cluster)
}

/// Prints the next step for a new member.
pub(super) fn print_member_steps(
    MembershipChange { member, directory, .. }: &MembershipChange,
) -> Result<(), HsmdError> {
    let directory = directory.clone().unwrap_or_default();
    print(&format!(
        "Added {directory} at {}:{}, with the users and keys of the cluster\nNext: {}\n",
        member.hostname,
        member.port,
        start_command(&directory),
        directory = directory.display()
    ))
}

/// Prints what is left to do after a member was removed.
pub(super) fn print_removal_steps(
    MembershipChange { member, directory, members, elsewhere, .. }: &MembershipChange,
) -> Result<(), HsmdError> {
    let mut lines = vec![format!("Removed the HSM at {}:{}\n", member.hostname, member.port)];
    lines
        .extend(directory.iter().map(|kept| format!("Its users and keys are still in {}\n", kept.display())));
    lines.extend(elsewhere.iter().map(|other| {
        format!(
            "{} is not here: remove node {} from the members in its hsmd.json\n",
            other.display(),
            member.node_id
        )
    }));
    if *members == 1 {
        lines.push(
            "One HSM is left: clients need a second one for keys, unless the availability check is off\n"
                .to_owned(),
        );
    }
    print(&lines.concat())
}

/// Prints how to sign the CSR and initialize the cluster.
pub(super) fn print_csr_steps(dir: &Path, csr: &Path) -> Result<(), HsmdError> {
    print(&format!(
        "Created {dir}\nSign {csr} with the owner's CA, then run\n\
         hsmd cluster initialize {} --signed-cert <signed certificate> --trust-anchor customerCA.crt\n",
        shell_argument(dir),
        dir = dir.display(),
        csr = csr.display()
    ))
}
