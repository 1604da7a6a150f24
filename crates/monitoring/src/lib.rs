//! Monitoring of running HSMs. It only reads their status, so it never delays them.
//!
//! [`metrics`] serves the data of each [`Probe`](hsmd::serving::probe::Probe) over HTTP, [`notify`] reports to systemd,
//! and [`ready`] lets scripts wait for HSMs to start.

mod deprecated;
pub mod metrics;
pub mod notify;
pub mod ready;
