//! TCP keepalive, by which each end of an idle connection notices that the other has vanished.
//!
//! Without keepalive, an HSM would keep a lost client's login and connection slot forever. And a client that has been
//! offline would send its next request on a connection that the HSM has given up.

use std::io;
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::TcpStream;

/// How long a connection may be idle before TCP probes the other end.
const IDLE: Duration = Duration::from_secs(60);

/// The interval between further probes.
const INTERVAL: Duration = Duration::from_secs(10);

/// The number of unanswered probes after which TCP gives up the connection.
const COUNT: u32 = 3;

/// Enables keepalive on a connection.
///
/// TCP sends no probes while sent data is unacknowledged, and `TCP_USER_TIMEOUT`, which would limit that wait, stays
/// unset. A client does not need it, because each request has its own timeout. But if a client vanishes while a
/// response is in flight, the HSM keeps the login until TCP stops retransmitting. With Linux's default settings, that
/// takes at least 15 minutes.
///
/// # Errors
///
/// Fails if the system refuses a socket option.
pub fn enable(tcp: &TcpStream) -> io::Result<()> {
    sockopt::set_socket_keepalive(tcp, true)?;
    sockopt::set_tcp_keepidle(tcp, IDLE)?;
    sockopt::set_tcp_keepintvl(tcp, INTERVAL)?;
    Ok(sockopt::set_tcp_keepcnt(tcp, COUNT)?)
}
