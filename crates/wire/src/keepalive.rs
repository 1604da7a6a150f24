//! TCP keepalive, by which each end of an idle connection notices that the other has vanished.
//!
//! Without it, an HSM would keep a lost client's login and connection slot forever. A client that has been offline would
//! send its next request on a connection that the HSM has given up.

use std::io;
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::TcpStream;

/// How long a connection may be idle before TCP probes the other end.
const IDLE: Duration = Duration::from_secs(60);

/// The interval between further probes, of which `COUNT` may go unanswered.
const INTERVAL: Duration = Duration::from_secs(10);
const COUNT: u32 = 3;

/// Enables keepalive on a connection. `TCP_USER_TIMEOUT` stays unset, because requests have their own timeouts.
///
/// # Errors
///
/// If the system refuses an option.
pub fn enable(tcp: &TcpStream) -> io::Result<()> {
    sockopt::set_socket_keepalive(tcp, true)?;
    sockopt::set_tcp_keepidle(tcp, IDLE)?;
    sockopt::set_tcp_keepintvl(tcp, INTERVAL)?;
    Ok(sockopt::set_tcp_keepcnt(tcp, COUNT)?)
}
