//! AWS's HSM types and cluster modes reject some operations. This module handles those
//! [restrictions](protocol::restriction) that the client must check, because the requests do not show an HSM the
//! violation.
//!
//! An *unrestricted* cluster emulates none of these types, so its client allows a violation. If the client's settings
//! name a report file, the client appends the rule's name to that file, as one line.

use std::fs::OpenOptions;
use std::io::Write;

use crate::{Error, Settings};
use protocol::key::{SignMechanism, SignScheme};
use protocol::restriction::Rule;
use protocol::{ClusterType, Refusal};

/// The restrictions of one cluster.
pub struct Restrictions<'a> {
    settings: &'a Settings,
    cluster_type: ClusterType,
}

/// A call violates a rule of the cluster's type.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("{} is not allowed on {cluster_type}: {}", rule.restriction().operation, rule.restriction().remedy)]
pub struct RestrictionError {
    rule: Rule,
    cluster_type: ClusterType,
}

impl<'a> Restrictions<'a> {
    /// Returns the restrictions for a client with these settings.
    #[must_use]
    pub fn new(settings: &'a Settings, cluster_type: ClusterType) -> Self {
        Self { settings, cluster_type }
    }

    /// Handles a call that violates a rule.
    ///
    /// # Errors
    ///
    /// Fails if the cluster's type has the rule.
    pub fn enforce(&self, rule: Rule) -> Result<(), RestrictionError> {
        let cluster_type = self.cluster_type;
        if rule.restriction().types.contains(&cluster_type) {
            return Err(RestrictionError { rule, cluster_type });
        }
        if cluster_type == ClusterType::Unrestricted
            && let Some(path) = &self.settings.report_file
            // The file is not created here: `hsmd exec` creates it to ask for a report.
            && let Ok(mut file) = OpenOptions::new().append(true).open(path)
            && let Err(error) = file.write_all(format!("{}\n", rule.name()).as_bytes())
        {
            tracing::warn!("cannot report a violation to {}: {error}", path.display());
        }
        Ok(())
    }

    /// Applies the rule of AWS's Client SDK 5 that an ECDSA hash must not be weaker than the curve. `order` is the
    /// length of the curve's order in bytes, such as 48 for P-384.
    ///
    /// # Errors
    ///
    /// Fails if the hash is weaker than the curve in FIPS mode, unless the settings allow that.
    pub fn check_hash(&self, mechanism: SignMechanism, order: usize) -> Result<(), Error> {
        // By NIST SP 800-57, the security strength of a hash or a curve is half its length, and 256 bits at most. So
        // the hash must be as long as the order, but 64 bytes are enough even for P-521, whose order has 66.
        let is_weak = mechanism.scheme == SignScheme::Ecdsa && mechanism.hash.bytes() < order.min(64);
        if !is_weak || self.settings.allows_weak_ecdsa {
            return Ok(());
        }
        self.enforce(Rule::WeakEcdsaHash).map_err(|_| Error::Refused(Refusal::WeakHash))
    }
}
