//! `-attest`: whether the HSMs that have a key prove what they state about it.

use super::Session;
use super::frame::line;
use super::stop::{Printed, Stop};
use crate::command::Argument;
use client::attestation::{self, Unproved};
use protocol::key::KeyHandle;

pub(super) use client::attestation::AsExpected;

pub(super) const ATTEST: Argument =
    Argument::switch("-attest").help("verifies the HSM's signed statement about the key");

/// The result of the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Pass,
    Fail,
}

impl Verdict {
    /// Ends a command with this text.
    pub(super) fn ended(self, text: String) -> Printed {
        match self {
            Self::Pass => Ok(text),
            Self::Fail => Err(Stop::Reported { reason: self.line().trim().to_owned(), text }),
        }
    }

    /// The line that reports it.
    pub(super) fn line(self) -> String {
        let word = match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
        };
        line(&format!("Attestation Check : [{word}]"))
    }
}

/// Checks the proofs of all these nodes.
pub(super) fn attest(
    session: &mut Session<'_>,
    nodes: &[usize],
    handles: &[KeyHandle],
    as_expected: AsExpected<'_>,
) -> Verdict {
    let proof =
        session.watched(async |cluster| attestation::attest(cluster, nodes, handles, as_expected).await);
    if let Err(Unproved::Silent(node, failure)) = &proof {
        session.note([(*node, failure)].into_iter());
    }
    if proof.is_ok() { Verdict::Pass } else { Verdict::Fail }
}
