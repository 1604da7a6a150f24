//! The API server's resource limits.

use std::time::Duration;

/// Limits on connections and on the time to send a request.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum number of concurrent connections. Further connections wait until one of these ends.
    pub connections: usize,
    /// The timeout for a request's line and headers, which is also the idle timeout of a connection.
    pub head: Duration,
    /// The timeout for a request's body, measured from the end of the headers.
    pub body: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self { connections: 128, head: Duration::from_secs(20), body: Duration::from_secs(30) }
    }
}
