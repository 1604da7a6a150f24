//! An emulation of the CloudHSM API, which creates, runs and backs up software HSMs. `hsmd service` runs it.
//!
//! The *service model* is AWS's machine-readable definition of that API.
//!
//! * [`model`] has the inputs and outputs of the operations, with the constraints of AWS's service model, and [`error`]
//!   has their exceptions.
//! * [`account`] implements the operations, and stores their state in a directory.
//! * [`api`] serves an account over HTTP, and [`run`] is the daemon's main loop.
//! * [`check`], [`describe`] and [`control`] are the clients that this project's own commands use, and [`profile`]
//!   reads AWS's configuration and credentials files.

pub mod account;
pub mod api;
pub mod check;
pub mod control;
pub mod describe;
pub mod error;
mod http;
pub mod model;
pub mod profile;
pub mod run;
