//! The result codes that `key_mgmt_util` prints, and their messages. There is one code for each node (an HSM), and one
//! for the whole call, such as `Cfm3DeleteKey`.

use client::cluster::ServerError;
use client::copying::CopyError;
use protocol::Refusal;

/// The result of a call, or of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Code(pub u32);

/// A node's number and its result code.
pub(crate) type NodeState = (usize, Code);

/// The messages that this tool supplies itself. The other known codes are errors of an HSM, and have the message of
/// their [`Refusal`]. The codes that begin with 0x3001 are our own.
const TEXTS: &[(Code, &str)] = &[
    (Code::SUCCESS, "HSM Return: SUCCESS"),
    (Code::INVALID_USER_TYPE, "HSM Error: Invalid User Type."),
    (Code(0x1b), "CSP Error: ERR_BAD_PKCS_DATA"),
    (Code::NO_SUCH_USER, "HSM Error: user isn't initialized or user with this name doesn't exist"),
    (Code::INCOMPLETE, "HSM CLUSTER ERROR: The operation is incomplete on a part of the cluster"),
    (Code::UNAVAILABLE, "HSM CLUSTER ERROR: Server in cluster is unavailable"),
    (Code::WRONG_PASSWORD, "HSM Error: RET_USER_LOGIN_FAILURE"),
    (Code::UNKNOWN_OUTCOME, "HSM CLUSTER ERROR: No answer from the server; it may or may not have done this"),
    (Code::NOT_PROVED, "HSM CLUSTER ERROR: Server has not proved that it belongs to the cluster"),
    (Code::FOREIGN_TOKEN, "HSM CLUSTER ERROR: Server issued a token for something else; it is not written"),
];

impl Code {
    /// The operation succeeded on this node, or on all nodes.
    pub(crate) const SUCCESS: Self = Self(0);
    /// The user type may not log in with this tool.
    pub(crate) const INVALID_USER_TYPE: Self = Self(0xdb);
    /// The node has no such user.
    pub(crate) const NO_SUCH_USER: Self = Self(0x9d);
    /// The operation succeeded on some nodes but not on others.
    pub(crate) const INCOMPLETE: Self = Self(0x3000_0080);
    /// The node was not reached, so nothing happened there.
    pub(crate) const UNAVAILABLE: Self = Self(0x3000_0085);
    /// The code that AWS's client returns when an HSM rejects a login with 0xa3.
    pub(crate) const WRONG_PASSWORD: Self = Self(0x4000_0049);
    /// The node received a change but did not respond.
    pub(crate) const UNKNOWN_OUTCOME: Self = Self(0x3001_0001);
    /// The node has not proved that it belongs to the cluster, which the tools call limited commands mode. It receives
    /// only public requests.
    pub(crate) const NOT_PROVED: Self = Self(0x3001_0002);
    /// The node issued a different quorum token than was requested. That token must not be signed.
    pub(crate) const FOREIGN_TOKEN: Self = Self(0x3001_0003);

    /// Returns the code for a node's response.
    pub(crate) fn of<R>(response: &Result<R, ServerError>) -> Self {
        response.as_ref().map_or_else(Self::from, |_| Self::SUCCESS)
    }

    /// Returns the code for a node that should have received a copy of a key.
    pub(super) fn of_copy(copied: &Result<(), CopyError>) -> Self {
        match copied {
            Ok(()) => Self::SUCCESS,
            Err(CopyError::Differs | CopyError::LeftOut(_)) => Refusal::HandleTaken.into(),
            Err(CopyError::Failed(failure)) => failure.into(),
        }
    }

    /// Returns the code's message, or `None` if the code is unknown.
    #[must_use]
    pub(crate) fn text(self) -> Option<&'static str> {
        let own = TEXTS.iter().find(|(code, _)| *code == self).map(|(_, text)| *text);
        let refusal = || Refusal::ALL.iter().find(|refusal| refusal.code() == self.0);
        own.or_else(|| refusal().map(|refusal| refusal.text()))
    }

    /// Returns the code's message, or a placeholder if the code is unknown.
    #[must_use]
    pub(crate) fn meaning(self) -> &'static str {
        self.text().unwrap_or("Unknown error code")
    }

    /// Returns the overall result of a change that all of these nodes should have made.
    #[must_use]
    pub(crate) fn of_all(states: &[NodeState]) -> Self {
        if states.iter().all(|(_, code)| *code == Self::SUCCESS) && !states.is_empty() {
            Self::SUCCESS
        } else if states.iter().any(|(_, code)| *code == Self::SUCCESS) {
            Self::INCOMPLETE
        } else {
            Self::of_none(states)
        }
    }

    /// Returns the overall result of a call that failed on all of these nodes. An HSM's error is preferred, because it
    /// says more than an unreachable node.
    #[must_use]
    pub(crate) fn of_none(states: &[NodeState]) -> Self {
        let codes = || states.iter().map(|(_, code)| *code).filter(|code| *code != Self::SUCCESS);
        codes().find(|code| !code.is_of_cluster()).or(codes().next()).unwrap_or(Self::UNAVAILABLE)
    }

    /// Returns whether the code describes a node's state, and not an HSM's response.
    #[must_use]
    pub(crate) fn is_of_cluster(self) -> bool {
        // AWS numbers cluster and node states from 0x30000000, so the first of their eight hex digits is 3.
        self.0 >> 28 == 3
    }
}

impl From<&ServerError> for Code {
    fn from(failure: &ServerError) -> Self {
        match failure {
            ServerError::Refused(refusal) => Self::from(*refusal),
            // AWS has no code for an interrupt, and nothing has happened on the node either way.
            ServerError::NotReached(_) | ServerError::Interrupted => Self::UNAVAILABLE,
            ServerError::NoAnswer(_) => Self::UNKNOWN_OUTCOME,
            ServerError::Limited => Self::NOT_PROVED,
        }
    }
}

impl From<Refusal> for Code {
    fn from(refusal: Refusal) -> Self {
        Self(refusal.code())
    }
}

#[cfg(test)]
mod tests {
    use super::Code;
    use protocol::Refusal;

    #[test]
    fn every_hsm_error_has_a_message_and_0xdb_has_the_kmu_wording() {
        for refusal in Refusal::ALL.iter().filter(|refusal| **refusal != Refusal::InvalidUserType) {
            assert_eq!(Code::from(*refusal).text(), Some(refusal.text()));
        }
        assert_eq!(Code::from(Refusal::InvalidUserType).text(), Some("HSM Error: Invalid User Type."));
        assert_eq!(Code(0x7777).text(), None);
    }

    #[test]
    fn an_hsm_error_outranks_an_unreachable_node_and_partial_success_is_incomplete() {
        let refused = Code::from(Refusal::KeyAccessDenied);
        assert_eq!(Code::of_all(&[(0, Code::UNAVAILABLE), (1, refused)]), refused);
        assert_eq!(Code::of_all(&[(0, Code::SUCCESS), (1, refused)]), Code::INCOMPLETE);
        assert_eq!(Code::of_all(&[(0, Code::SUCCESS)]), Code::SUCCESS);
        assert_eq!(Code::of_all(&[]), Code::UNAVAILABLE);
    }
}
