//! The network side of a running HSM.
//!
//! * [`run`] opens an HSM's directory and starts it. `host` finds out whether the HSM may serve a test.
//! * [`server`] accepts connections, and [`unauthenticated`] limits those without a login.
//! * [`tls`] presents the HSM's certificate, and `client_verifier` verifies the clients' certificates.
//! * `session` reads the requests of one connection, and passes them to the [`engine`](crate::engine).
//! * [`requests`] counts requests, and a [`probe`] samples the HSM for monitoring.
//! * [`control`] serves the owner of the directory, who can inject faults for testing, such as a lasting [`condition`].
//!   The `gate` holds the faults that are in effect. The owner can also stop the [`daemon`] that serves the HSM.

mod client_verifier;
pub mod condition;
pub mod control;
pub mod daemon;
pub mod fault_request;
mod gate;
pub mod health;
mod host;
mod listener;
mod notices;
pub mod probe;
pub mod requests;
pub mod run;
pub mod server;
mod session;
pub mod shared;
pub mod socket;
pub mod throttle;
pub mod tls;
pub mod unauthenticated;
