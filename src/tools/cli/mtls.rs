//! `cluster mtls`: the CAs whose clients may connect, and whether clients need a certificate.
//!
//! Such a CA is a *trust anchor*. Its *reference* is the number by which commands name it, such as `0x01`.

use std::collections::BTreeMap;
use std::path::Path;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use serde::Serialize;

use super::approval::ApprovalOption;
use super::response::{CliError, CliResult, success_with};
use super::session::Session;
use crate::tools::Intent;
use crate::ui::hex;
use protocol::Refusal;
use protocol::certificate::Certificate;
use protocol::mutual_tls::{
    DeregisterTrustAnchor, DescribeMutualTls, MAX_CHAIN, MAX_TRUST_ANCHORS, MutualTls, RegisterTrustAnchor,
    SetMutualTls, TrustAnchor,
};
use protocol::restriction::Rule;
use wire::pem_file;

/// `cluster mtls`
#[derive(Subcommand)]
pub enum Mtls {
    /// Register a trust anchor for mTLS
    RegisterTrustAnchor(Register),
    /// List the trust anchors for mTLS
    ListTrustAnchors,
    /// Deregister a trust anchor
    DeregisterTrustAnchor(Deregister),
    /// Show whether the cluster requires client certificates
    GetEnforcement,
    /// Set whether the cluster requires client certificates
    SetEnforcement(SetEnforcement),
}

#[derive(Args)]
pub(super) struct Register {
    /// PEM file with the CA certificate, followed by its issuers up to the root
    #[arg(long, value_hint = ValueHint::FilePath)]
    path: String,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Args)]
pub(super) struct Deregister {
    /// Certificate reference, as shown by list-trust-anchors
    #[arg(long, required = true, num_args = 1.., value_parser = parse_reference)]
    certificate_reference: Vec<u32>,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Args)]
pub(super) struct SetEnforcement {
    /// Enforcement level
    #[arg(long)]
    level: Level,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Level {
    /// Client certificates are optional
    None,
    /// Every client must present a certificate
    Cluster,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct TrustAnchorView {
    certificate_reference: String,
    certificate: String,
    cluster_coverage: &'static str,
}

impl Mtls {
    pub(super) fn intent(&self) -> Intent {
        match self {
            Self::ListTrustAnchors | Self::GetEnforcement => Intent::Read,
            Self::RegisterTrustAnchor(_) | Self::DeregisterTrustAnchor(_) | Self::SetEnforcement(_) => {
                Intent::Change
            }
        }
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        match self {
            Self::RegisterTrustAnchor(register) => register.run(session),
            Self::ListTrustAnchors => {
                let trust_anchors: Vec<_> = list(session)?.into_iter().map(|(_, view)| view).collect();
                success_with("trust_anchors", trust_anchors)
            }
            Self::DeregisterTrustAnchor(deregister) => deregister.run(session),
            Self::GetEnforcement => get_enforcement(session),
            Self::SetEnforcement(set) => set.run(session),
        }
    }
}

/// Parses a certificate reference: hexadecimal with the prefix `0x`, or decimal.
fn parse_reference(word: &str) -> Result<u32, String> {
    hex::parse_number(word).ok_or_else(|| "not a number such as 0x01".to_owned())
}

/// Returns the mutual TLS configuration of each HSM that responds, with the HSM's number.
fn describe(session: &mut Session<'_>) -> Result<Vec<(usize, MutualTls)>, CliError> {
    session.send_to_all(DescribeMutualTls)
}

/// Returns each trust anchor that any HSM has, as the CA's certificate and its entry in the output.
fn list(session: &mut Session<'_>) -> Result<Vec<(Certificate, TrustAnchorView)>, CliError> {
    let mut hsm_counts = BTreeMap::<_, usize>::new();
    for anchor in describe(session)?.into_iter().flat_map(|(_, found)| found.trust_anchors) {
        if let Some(Certificate(ca)) = anchor.chain.into_iter().next() {
            *hsm_counts.entry((anchor.reference, ca)).or_default() += 1;
        }
    }
    let member_count = session.cluster().members().len();
    let with_view = |((reference, ca), count): ((u32, Vec<u8>), usize)| {
        let certificate = Certificate(ca);
        let view = TrustAnchorView {
            certificate_reference: format!("{reference:#04x}"),
            certificate: certificate.pem(),
            cluster_coverage: if count == member_count { "full" } else { "inconsistent" },
        };
        (certificate, view)
    };
    Ok(hsm_counts.into_iter().map(with_view).collect())
}

impl Register {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        let Self { path, approval_option } = self;
        let file = Path::new(&path);
        let content = files::read(file, files::limit::CONFIG).map_err(files::unreadable(file));
        let content = content.map_err(|error| CliError(error.to_string()))?;
        let chain = pem_file::chain(file, &content).map_err(|error| CliError(error.to_string()))?;
        let chain: Vec<_> = chain.into_iter().map(|der| Certificate(der.to_vec())).collect();

        approval_option.submit(session)?;
        // An anchor appears here once for each HSM that has it.
        let registered: Vec<_> =
            describe(session)?.into_iter().flat_map(|(_, found)| found.trust_anchors).collect();
        if content.len() > MAX_CHAIN {
            session.enforce(Rule::TrustAnchorSize)?;
        }
        // An earlier run of this command may have missed an HSM. So the anchor is a duplicate only if all HSMs have it.
        let copies = registered.iter().filter(|anchor| anchor.chain == chain).count();
        if copies >= session.cluster().members().len() {
            return Err(CliError::new("Invalid Certificate: Trust anchor already exists."));
        }

        // An anchor that some HSMs have keeps its reference. A new anchor gets the lowest free one.
        let known = registered.iter().find(|anchor| anchor.chain == chain).map(|anchor| anchor.reference);
        let is_free = |reference: &u32| registered.iter().all(|anchor| anchor.reference != *reference);
        let reference = known.or_else(|| (1..).find(is_free)).unwrap_or_default();
        let anchor = TrustAnchor { reference, chain: chain.clone() };

        let invalid = format!(
            "{path}: not a CA's certificate with an RSA or EC key that is allowed, followed by those of all CAs above it"
        );
        let too_many =
            format!("A cluster has at most {MAX_TRUST_ANCHORS} trust anchors: deregister one first");
        let messages =
            [(Refusal::TrustAnchorInvalid, invalid.as_str()), (Refusal::TooManyTrustAnchors, &too_many)];
        let register = RegisterTrustAnchor { anchor };
        let coverage = session.coverage;
        session
            .run_with_messages(&messages, async |cluster| cluster.change(&[], register, coverage).await)?;

        let trust_anchor = list(session)?.into_iter().find(|(ca, _)| Some(ca) == chain.first());
        let (_, trust_anchor) =
            trust_anchor.ok_or_else(|| CliError::new("The trust anchor is gone again"))?;
        success_with("trust_anchor", trust_anchor)
    }
}

impl Deregister {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        let Self { certificate_reference: references, approval_option } = self;
        approval_option.submit(session)?;
        let mut names = Vec::new();
        for reference in references {
            let name = format!("{reference:#04x}");
            let found = describe(session)?;
            let lacks = |(_, found): &&(usize, MutualTls)| {
                found.trust_anchors.iter().all(|anchor| anchor.reference != reference)
            };
            // An earlier run of this command may have missed an HSM. So the reference is unknown only if all HSMs lack
            // it. Otherwise the change leaves out the HSMs that lack it.
            let lacking: Vec<_> = found.iter().filter(lacks).map(|(number, _)| *number).collect();
            if lacking == session.cluster().members() {
                return Err(CliError(format!("No trust anchor has the reference {name}")));
            }
            session.change(&lacking, DeregisterTrustAnchor { reference })?;
            names.push(name);
        }
        let names = names.join(", ");
        success_with("message", format!("Trust anchor with reference {names} deregistered successfully"))
    }
}

fn get_enforcement(session: &mut Session<'_>) -> CliResult {
    session.account().ok_or(Refusal::NotLoggedIn)?;
    let enforced: Vec<_> = describe(session)?.into_iter().map(|(_, found)| found.is_enforced).collect();
    let any_enforces = enforced.contains(&true);
    let any_does_not = enforced.contains(&false);
    let level = match (any_enforces, any_does_not) {
        (true, true) => "inconsistent",
        (true, false) => "cluster",
        (false, _) => "none",
    };
    success_with("mtls-enforcement-level", level)
}

impl SetEnforcement {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        self.approval_option.submit(session)?;
        let is_enforced = self.level == Level::Cluster;
        let no_certificate = "Only a client with a certificate can do this, so that you do not lock yourself out. \
            Give this program one: configure-cli --client-cert-hsm-tls-file FILE --client-key-hsm-tls-file FILE";
        let messages = [
            (Refusal::NotAuthorized, "Only the user admin can do this"),
            (Refusal::ClientCertificateNeeded, no_certificate),
        ];
        let set = SetMutualTls { is_enforced };
        let coverage = session.coverage;
        session.run_with_messages(&messages, async |cluster| cluster.change(&[], set, coverage).await)?;
        let level = if is_enforced { "Cluster" } else { "None" };
        success_with("message", format!("Mtls enforcement level set to {level} successfully"))
    }
}
