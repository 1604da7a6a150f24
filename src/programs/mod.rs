//! The programs: their command lines, and the `main` functions that `src/bin` calls.
//!
//! They are in the library so that one executable can contain them all; see [`multicall`].

mod arguments;
pub mod cloudhsm_cli;
pub mod cloudhsm_client;
pub mod cloudhsm_mgmt_util;
mod config_argument;
pub mod configure;
#[cfg(feature = "service")]
pub mod configure_component;
mod error;
mod exec_config;
mod generate;
mod help;
#[cfg(feature = "service")]
mod hsmd;
pub mod key_mgmt_util;
#[cfg(feature = "service")]
pub mod multicall;
mod options;
mod usage;

use std::alloc::System;
use std::net::SocketAddr;

use protocol::message::PORT;
use zeroizing_alloc::ZeroAlloc;

/// Returns the end of a program's `--help`: its own text, and where to find its page of the manual.
fn with_manual(text: &str, page: &str) -> String {
    format!("{text}\n\nManual: docs/{page}, which the packages install in share/doc/cloudhsm-mgmt-util")
}

/// Returns the warning to print after writing configuration files for the temporary cluster of `hsmd exec`, whose HSMs
/// listen on `sockets`.
fn only_for_this_run(sockets: &[SocketAddr]) -> &'static str {
    if sockets.iter().all(|socket| socket.port() == PORT) {
        return "warning: these files work only until this run of `hsmd exec` ends; the next run has another CA";
    }
    "warning: these files work only on this host, and only until this run of `hsmd exec` ends; the next run has other \
     ports and another CA"
}

/// The type of [`ALLOCATOR`].
pub type Allocator = ZeroAlloc<System>;

/// An allocator that zeroes freed memory, because libraries such as TLS leave passwords and keys in their own buffers.
pub const ALLOCATOR: Allocator = ZeroAlloc(System);
