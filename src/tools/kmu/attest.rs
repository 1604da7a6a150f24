//! The `-attest` option, which verifies the HSMs' signed statements about a key.

use super::Session;
use super::frame::line;
use super::stop::{CommandOutput, Stop};
use crate::tools::grammar::Argument;
use client::attestation::{self, AttestationError};
use protocol::key::KeyHandle;

pub(super) use client::attestation::AsExpected;

pub(super) const ATTEST: Argument =
    Argument::switch("-attest").help("verifies the HSM's signed statement about the key");

/// The result of an attestation check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AttestationVerdict {
    Pass,
    Fail,
}

impl AttestationVerdict {
    /// Finishes a command with this text, as a failure if the check failed.
    pub(super) fn finish(self, text: String) -> CommandOutput {
        match self {
            Self::Pass => Ok(text),
            Self::Fail => Err(Stop::Reported { reason: self.line().trim().to_owned(), text }),
        }
    }

    /// Returns the line that reports the result.
    pub(super) fn line(self) -> String {
        let word = match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
        };
        line(&format!("Attestation Check : [{word}]"))
    }
}

/// Verifies the attestations of all these nodes.
pub(super) fn attest(
    session: &mut Session<'_>,
    nodes: &[usize],
    handles: &[KeyHandle],
    as_expected: AsExpected<'_>,
) -> AttestationVerdict {
    let proof =
        session.watched(async |cluster| attestation::attest(cluster, nodes, handles, as_expected).await);
    // If a node has returned an error instead of its statement, record that error for the summary of the failure.
    if let Err(AttestationError::Silent(node, failure)) = &proof {
        session.record_errors([(*node, failure)].into_iter());
    }
    if proof.is_ok() { AttestationVerdict::Pass } else { AttestationVerdict::Fail }
}
