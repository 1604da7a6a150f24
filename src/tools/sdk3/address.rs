//! The address of an HSM in a message.

use protocol::message::PORT;

/// Formats an address, without the port if that is the default.
pub(crate) fn format_address(hostname: &str, port: u16) -> String {
    if port == PORT { hostname.to_owned() } else { format!("{hostname}:{port}") }
}
