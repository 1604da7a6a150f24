//! `quorum token-sign`: quorum tokens and quorum values.
//!
//! A *service* is a class of operations that can require approvals, such as user management. Its *quorum value*, or M
//! value, is the number of approvals required. A *token* stands for one operation, and is what the approvers sign.
//! The protocol's name for the service `quorum`, which covers changes to quorum values, is `Service::MiscCo`.

use std::collections::BTreeMap;

use aws_lc_rs::rand;
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use super::approval::ApprovalOption;
use super::key::{Condition, reference};
use super::response::{CliError, CliResult, success, success_with};
use super::session::Session;
use crate::signing::cli_file::{QuorumFile, RegistrationFile};
use crate::tools::Intent;
use client::Coverage;
use protocol::Refusal;
use protocol::device::{DescribePartition, PartitionDescription};
use protocol::key::KeyHandle;
use protocol::mutual_tls::DescribeMutualTls;
use protocol::quorum::{DeleteTokens, GetToken, ListTokens, Service, SetMValue, TokenRow};

/// `quorum`
#[derive(Subcommand)]
pub enum Command {
    /// Manage quorum tokens and quorum values
    #[command(subcommand)]
    TokenSign(TokenSign),
}

/// `quorum token-sign`
#[derive(Subcommand)]
pub enum TokenSign {
    /// Generate a token for one operation, or for registering a public key
    Generate(Generate),
    /// List all tokens
    List,
    /// Delete tokens
    Delete {
        /// Whose tokens to delete
        #[arg(long)]
        scope: Scope,
    },
    /// List the number of admin approvals that each service requires
    ListQuorumValues,
    /// Set the number of admin approvals that a service requires
    SetQuorumValue(SetQuorumValue),
}

#[derive(Args)]
pub(super) struct Generate {
    /// Service that the token is valid for
    #[arg(long)]
    service: TokenService,
    /// Token file to write
    #[arg(long, value_hint = clap::ValueHint::FilePath)]
    token: String,
    /// Select the key, for key-usage and key-management
    #[arg(long, num_args = 0..)]
    filter: Vec<Condition>,
}

#[derive(Clone, Copy, ValueEnum)]
enum TokenService {
    /// User management
    User,
    /// Changes to quorum values
    Quorum,
    /// Mutual TLS management
    Cluster,
    /// Registration of a quorum public key
    Registration,
    /// Use of a key
    KeyUsage,
    /// Changing, sharing or wrapping a key
    KeyManagement,
}

/// The owners of the tokens to delete.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scope {
    /// Your own tokens
    User,
    /// The tokens of all users
    All,
}

#[derive(Args)]
pub(super) struct SetQuorumValue {
    /// Service that requires approval
    #[arg(long)]
    service: AdminService,
    /// Number of approvals, 2 to 8
    #[arg(long)]
    value: u8,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Clone, Copy, ValueEnum)]
enum AdminService {
    /// User management
    User,
    /// Changes to quorum values
    Quorum,
    /// Mutual TLS management
    Cluster,
}

impl Command {
    pub(super) fn intent(&self) -> Intent {
        let Self::TokenSign(command) = self;
        match command {
            TokenSign::List | TokenSign::ListQuorumValues => Intent::Read,
            TokenSign::Generate(_) | TokenSign::Delete { .. } | TokenSign::SetQuorumValue(_) => {
                Intent::Change
            }
        }
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        let Self::TokenSign(command) = self;
        session.connect()?;
        match command {
            TokenSign::Generate(generate) => generate.run(session),
            TokenSign::List => list(session),
            TokenSign::Delete { scope } => delete(session, scope),
            TokenSign::ListQuorumValues => list_values(session),
            TokenSign::SetQuorumValue(set) => set.run(session),
        }
    }
}

/// The handle in a request for a token whose operation concerns no key.
const NO_KEY: KeyHandle = KeyHandle(0);

impl Generate {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        let (service, service_name) = match self.service {
            TokenService::Registration => return write_registration_file(session, self.token),
            TokenService::Cluster => (Service::Cluster, "cluster-management"),
            TokenService::User => (Service::UserManagement, "user-management"),
            TokenService::Quorum => (Service::MiscCo, "quorum-management"),
            TokenService::KeyUsage => (Service::UseKey, "key-usage"),
            TokenService::KeyManagement => (Service::ManageKey, "key-management"),
        };
        let user = session.account().map(|account| account.name).ok_or(Refusal::NotLoggedIn)?;
        let key = if service.is_of_key() {
            if self.filter.is_empty() {
                return Err(CliError::new("A token for a key needs --filter, which chooses the key"));
            }
            Some(Condition::single(session, &self.filter)?)
        } else {
            None
        };
        let request = GetToken { service, name: user, key: key.as_ref().map_or(NO_KEY, |key| key.handle) };
        let tokens = session.run(async |cluster| cluster.tokens(key.as_ref().as_slice(), &request).await)?;
        let key = key.map(|key| reference(key.handle));
        QuorumFile::write(&self.token, service_name, key, &tokens)?;
        success_with("path", self.token)
    }
}

/// Writes a file with random data, which a user signs in order to register a public key. No HSM issues a token for it.
fn write_registration_file(session: &Session<'_>, path: String) -> CliResult {
    session.account().ok_or(Refusal::NotLoggedIn)?;
    let mut data = [0; 32];
    rand::fill(&mut data).map_err(|_| CliError::new("No random numbers are available"))?;
    RegistrationFile::write(&path, &data, session.cluster().members().len())?;
    success_with("path", path)
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row {
    #[serde(rename_all = "kebab-case")]
    Admin {
        username: String,
        service: &'static str,
        approvals_required: u8,
        number_of_approvals: usize,
        token_timeout_seconds: u32,
        cluster_coverage: &'static str,
    },
    #[serde(rename_all = "kebab-case")]
    Key { username: String, service: &'static str, key_reference: String, minimum_token_count: usize },
}

/// Lists the unexpired tokens. Each HSM issues its own, so one row sums up all tokens for a user, service and key.
fn list(session: &mut Session<'_>) -> CliResult {
    // The remaining time differs from run to run, which a comparison with a transcript must allow for.
    session.result.record_measurement("token-timeout-seconds");
    let mut found: BTreeMap<_, BTreeMap<usize, Vec<TokenRow>>> = BTreeMap::new();
    for (number, rows) in session.send_to_all(ListTokens)? {
        for row in rows.into_iter().filter(|row| row.validity > 0) {
            let about = (row.about.user.to_lowercase(), row.about.service, row.about.key);
            found.entry(about).or_default().entry(number).or_default().push(row);
        }
    }

    let row = |((username, service, key), by_hsm): (_, BTreeMap<usize, Vec<TokenRow>>)| {
        let rows = || by_hsm.values().flatten();
        let is_everywhere = by_hsm.len() == session.cluster().members().len();
        match service {
            Service::UseKey | Service::ManageKey => Row::Key {
                username,
                service: if service == Service::UseKey { "key-usage" } else { "key-management" },
                key_reference: reference(key),
                minimum_token_count: if is_everywhere {
                    by_hsm.values().map(Vec::len).min().unwrap_or(0)
                } else {
                    0
                },
            },
            _ => Row::Admin {
                username,
                service: match service {
                    Service::MiscCo => "quorum",
                    Service::Cluster => "cluster",
                    _ => "user",
                },
                approvals_required: rows().map(|row| row.required).max().unwrap_or_default(),
                number_of_approvals: rows().map(|row| row.approvers.len()).min().unwrap_or_default(),
                token_timeout_seconds: rows().map(|row| row.validity).min().unwrap_or_default(),
                cluster_coverage: if is_everywhere { "full" } else { "inconsistent" },
            },
        }
    };

    success_with("tokens", Vec::from_iter(found.into_iter().map(row)))
}

fn delete(session: &mut Session<'_>, scope: Scope) -> CliResult {
    // `DeleteTokens::All` means all of the caller's own tokens.
    let whose = if scope == Scope::All { DeleteTokens::OfEverybody } else { DeleteTokens::All };
    session.run(async |cluster| cluster.change(&[], whose, Coverage::Reachable).await)?;
    success("Deletion of quorum token(s) successful")
}

#[derive(Serialize)]
struct Values {
    user: u8,
    quorum: u8,
    /// `None` if no HSM has reported a value.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<u8>,
}

/// Lists the quorum value of each service. If the HSMs disagree, this lists the highest value, and warns.
fn list_values(session: &mut Session<'_>) -> CliResult {
    let partitions = session.send_to_all(DescribePartition)?;
    let mutual_tls =
        session.wait(async |cluster| cluster.send_to_all(&[], DescribeMutualTls).await).unwrap_or_default();

    let user = values_of(Service::UserManagement, &partitions);
    let quorum = values_of(Service::MiscCo, &partitions);
    // Both 0 and 1 mean that no approval is required, and the output has 1 for that.
    let cluster: ValueByHsm =
        mutual_tls.iter().map(|(number, found)| (*number, found.m_value.max(1))).collect();

    for number in session.cluster().members() {
        if !user.contains_key(&number) || !cluster.contains_key(&number) {
            let server = session.cluster().name(number);
            session
                .console
                .warn(&format!("warning: {server} has not answered, and may have other quorum values"));
        }
    }
    for (service, values) in [("user", &user), ("quorum", &quorum), ("cluster", &cluster)] {
        warn_if_different(session, service, values);
    }

    let highest = |values: ValueByHsm| values.into_values().max();
    success(Values {
        user: highest(user).unwrap_or(1),
        quorum: highest(quorum).unwrap_or(1),
        cluster: highest(cluster),
    })
}

/// A service's quorum value on each HSM that has responded.
type ValueByHsm = BTreeMap<usize, u8>;

/// Returns a service's quorum value on each HSM. The value is 1 if the HSM lists none for the service.
fn values_of(service: Service, partitions: &[(usize, PartitionDescription)]) -> ValueByHsm {
    let value = |m_values: &[(Service, u8)]| {
        m_values.iter().find(|(listed, _)| *listed == service).map_or(1, |(_, m)| *m)
    };
    partitions.iter().map(|(number, partition)| (*number, value(&partition.m_values))).collect()
}

fn warn_if_different(session: &mut Session<'_>, service: &str, values: &ValueByHsm) {
    if values.values().min() == values.values().max() {
        return;
    }

    let places: Vec<_> =
        values.iter().map(|(number, m)| format!("{m} on {}", session.cluster().name(*number))).collect();
    session.console.warn(&format!(
        "warning: the quorum value of the service {service} differs: {}. The highest is listed; the manual's \
         quorum.md has the repair",
        places.join(", ")
    ));
}

impl SetQuorumValue {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        self.approval_option.submit(session)?;
        let service = match self.service {
            AdminService::User => Service::UserManagement,
            AdminService::Quorum => Service::MiscCo,
            AdminService::Cluster => Service::Cluster,
        };

        let set = SetMValue { service, m: self.value };
        let coverage = session.coverage;
        session.run(async |cluster| cluster.set_m_value(set, coverage).await)?;
        success("Set quorum value successful")
    }
}
