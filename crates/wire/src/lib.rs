//! Framed TLS connections to HSMs, and certificate verification.
//!
//! The owner of a cluster has a CA, whose certificate is `customerCA.crt`. That CA issues a [`certificate`] for the
//! cluster's private key, with which each HSM proves that it belongs to the cluster. The certificate thus identifies a
//! cluster, not a host.
//!
//! A client's connection to one HSM is a [`link::Link`].

pub mod anchor;
pub mod certificate;
pub mod cluster_name;
pub mod frame;
pub mod identity;
pub mod keepalive;
pub mod link;
pub mod listening;
mod no_sigpipe;
mod path;
pub mod pem_file;
mod signature;
mod trust_error;
pub mod verifier;
mod x509;

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use tokio::time::{Sleep, sleep, timeout};

/// The timeout for each phase of a connection, on either side.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The timeout for the TCP connection.
    pub connect: Duration,
    /// The timeout for the TLS handshake.
    pub handshake: Duration,
    /// The timeout for the peer's first frame.
    pub hello: Duration,
    /// The timeout for the response to a request.
    pub call: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let seconds = Duration::from_secs;
        // A request may generate an RSA key pair, which takes seconds, and may queue behind others that do.
        Self { connect: seconds(5), handshake: seconds(5), hello: seconds(5), call: seconds(30) }
    }
}

/// The error for a phase of a connection that timed out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{phase} not done within {limit:?}")]
pub struct TimeoutError {
    phase: &'static str,
    limit: Duration,
}

/// Runs one phase of a connection with a timeout.
async fn within<T>(
    phase: &'static str,
    limit: Duration,
    work: impl Future<Output = T>,
) -> Result<T, TimeoutError> {
    timeout(limit, work).await.map_err(|_| TimeoutError { phase, limit })
}

/// A timer that one connection reuses for all its calls. The timer stays registered with the runtime between calls,
/// because resetting a timer is cheaper than registering a new one.
struct Timer(Pin<Box<Sleep>>);

impl Timer {
    fn new(limits: &Limits) -> Self {
        Self(Box::pin(sleep(limits.call)))
    }

    /// Like the function [`within`], but uses this timer.
    async fn within<T>(
        &mut self,
        phase: &'static str,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> Result<T, TimeoutError> {
        // `Instant::now() + limit` would panic for a huge limit. `sleep` computes the deadline without overflow.
        self.0.as_mut().reset(sleep(limit).deadline());
        tokio::select! {
            biased;
            done = work => Ok(done),
            () = self.0.as_mut() => Err(TimeoutError { phase, limit }),
        }
    }
}
