//! What a client library, such as the PKCS #11 library, needs in order to run inside another program's process.
//!
//! The host program may fork, drop its privileges, clear its environment, and call from any thread with any stack.

pub mod config;
pub mod import;
pub mod log;
mod process_local;
mod thread;

pub use process_local::ProcessLocal;
pub use thread::{on_capable_thread, on_new_thread};
