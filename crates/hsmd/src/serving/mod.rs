//! A request's way through a running HSM.
//!
//! [`run`] opens a folder. [`server`] accepts connections, [`unauthenticated`] limits those without a login, and `session`
//! speaks frames on each. [`tls`] presents the
//! HSM's certificate, and `clients` says whose certificates it accepts. The [`engine`](crate::engine) decides.
//! [`requests`] counts what was done, a [`probe`] looks at the HSM from outside, and [`control`] serves the owner of the
//! folder, who can inject faults, such as a [`condition`], which the `gate` then applies.

mod clients;
pub mod condition;
pub mod control;
mod gate;
mod listener;
pub mod order;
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
