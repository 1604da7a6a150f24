//! `cluster`: activation, and information about the HSMs.

use clap::Subcommand;
use serde::Serialize;

use super::mtls::Mtls;
use super::password;
use super::response::{CliError, CliResult, success, success_with};
use super::session::Session;
use super::user::Repeated;
use crate::tools::advice::NO_SETUP_HINT;
use crate::tools::outcome::Effect;
use crate::tools::{Bearing, Intent};
use protocol::Secret;
use protocol::device::{DescribeHsm, HsmDescription};
use protocol::session::Login;
use protocol::user::{ChangePassword, FIRST_PASSWORD, ListUsers, UserRow, UserType};

/// `cluster`
#[derive(Subcommand)]
pub enum Command {
    /// Activate a new cluster by setting the first admin's password
    Activate {
        /// New password; prompted for if omitted
        #[arg(long, value_parser = password::parse)]
        password: Option<Secret>,
    },
    /// Show the model and firmware of each HSM
    HsmInfo,
    /// Manage mutual TLS (client certificates)
    #[command(subcommand)]
    Mtls(Mtls),
}

impl Command {
    pub(super) fn intent(&self) -> Intent {
        match self {
            Self::Activate { .. } => Intent::Change,
            Self::HsmInfo => Intent::Read,
            Self::Mtls(mtls) => mtls.intent(),
        }
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        session.connect()?;
        match self {
            Self::Activate { password } => activate(session, password),
            Self::HsmInfo => hsm_info(session),
            Self::Mtls(mtls) => mtls.run(session),
        }
    }
}

/// Changes the password of the first admin. That user has the type `PreCo` until then, and `Co` afterwards.
fn activate(session: &mut Session<'_>, password: Option<Secret>) -> CliResult {
    let users = session.send_to_all(ListUsers)?;
    let unactivated =
        users.iter().flat_map(|(_, users)| users).find(|user| user.user_type == UserType::PreCo);
    let Some(name) = unactivated.map(|user| user.name.clone()) else {
        session.result.bearing = Bearing::Nothing;
        if session.is_activated_by_exec {
            session.console.hint(NO_SETUP_HINT);
        }
        let responded: Vec<_> = users.iter().map(|(number, _)| *number).collect();
        let missed = session.cluster().missed_besides(&responded);
        return Err(
            CliError::new("Cluster has already been activated").unless_missed("an HSM to activate", &missed)
        );
    };

    let password = password::new(session, password)?;

    // An earlier run of this command may have activated only some HSMs. They have no `PreCo` any more, so the change
    // leaves them out. Their admin must already have the new password, or the HSMs would end up with different ones.
    let is_activated =
        |(_, users): &&(usize, Vec<UserRow>)| users.iter().all(|user| user.user_type != UserType::PreCo);
    let activated: Vec<_> = users.iter().filter(is_activated).map(|(number, _)| *number).collect();
    let is_admin = |user: &&UserRow| user.user_type == UserType::Co && user.name.eq_ignore_ascii_case(&name);
    let admins = users
        .iter()
        .filter(is_activated)
        .filter_map(|(number, users)| Some((*number, users.iter().find(is_admin)?)));
    Repeated::Activation.check_password(session, &Vec::from_iter(admins), &password)?;

    session.result.record_user_effect(Effect::PasswordChanged, UserType::PreCo, &name, &password);
    let user_type = UserType::PreCo;
    let first_password = Secret::new(FIRST_PASSWORD.to_owned());
    session.send_to_all(Login {
        user_type,
        name: name.clone(),
        password: first_password,
        second_factor: None,
    })?;
    let changed =
        session.change(&activated, ChangePassword { user_type, name, password, second_factor: None });
    // The login above ends even if the change has failed.
    session.run(async |cluster| cluster.log_out().await)?;
    changed?;
    success("Cluster activation successful")
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Hsm {
    vendor: &'static str,
    model: &'static str,
    serial_number: String,
    hardware_version_major: &'static str,
    hardware_version_minor: &'static str,
    firmware_version_major: String,
    firmware_version_minor: String,
    firmware_build_number: String,
    firmware_id: &'static str,
    fips_state: String,
}

fn hsm_info(session: &mut Session<'_>) -> CliResult {
    let hsms = session.send_to_all(DescribeHsm)?;
    let cluster_type = session.run(async |cluster| Ok(cluster.cluster_type()))?;
    success_with("hsms", Vec::from_iter(hsms.into_iter().map(|(_, hsm)| Hsm::new(hsm, cluster_type))))
}

impl Hsm {
    fn new(hsm: HsmDescription, cluster_type: protocol::ClusterType) -> Self {
        let (firmware_major, firmware_minor) = hsm.firmware;
        Self {
            vendor: "Marvell Semiconductors, Inc.",
            model: cluster_type.model(),
            serial_number: hsm.serial_number,
            hardware_version_major: "3",
            hardware_version_minor: "0",
            firmware_version_major: firmware_major.to_string(),
            firmware_version_minor: firmware_minor.to_string(),
            firmware_build_number: hsm.build.to_string(),
            firmware_id: concat!("hsmd-", env!("CARGO_PKG_VERSION")),
            fips_state: cluster_type.fips_state(),
        }
    }
}
