//! The faults that can be injected into new connections and into requests.

use serde::{Deserialize, Serialize};

/// Identifies an injected fault, so that a test can check whether it has fired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultId(pub u64);

/// The way a server handles new connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConnectionFault {
    /// Serves connections normally.
    #[default]
    Open,
    /// Refuses connections.
    Refuses,
    /// Accepts connections and never responds.
    StallsInHandshake,
    /// Presents a certificate that the CA of the cluster's owner did not issue.
    WrongCertificate,
    /// Speaks a protocol other than TLS.
    SpeaksNoTls,
}

/// A fault that affects one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Closes the connection before the request is sent, right after the response to the previous request.
    ClosesBefore,
    /// Receives the request, and closes the connection without executing it.
    ClosesWithin,
    /// Executes the request, and closes the connection without a response.
    ClosesAfter,
    /// Like [`ClosesWithin`](Self::ClosesWithin), and refuses connections afterwards.
    Dies,
    /// Sends half of the response and closes the connection.
    HalfFrame,
    /// Sends a frame that is not a valid response.
    Garbage,
    /// Announces a frame of 2 GiB.
    Oversized,
    /// Sends the response to a different request.
    WrongReply,
    /// Returns a quorum token of another user.
    OtherToken,
    /// Receives the request, but neither executes it nor responds.
    Stalls,
    /// Sends the response one byte at a time.
    Trickles,
}

impl Fault {
    /// The faults that apply to every kind of request.
    pub const ANY_CALL: [Self; 10] = [
        Self::ClosesBefore,
        Self::ClosesWithin,
        Self::ClosesAfter,
        Self::Dies,
        Self::HalfFrame,
        Self::Garbage,
        Self::Oversized,
        Self::WrongReply,
        Self::Stalls,
        Self::Trickles,
    ];
}
