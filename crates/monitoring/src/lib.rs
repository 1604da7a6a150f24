//! Monitoring of running HSMs. It only reads their status, so it never delays them.
//!
//! A [`Probe`](hsmd::serving::probe::Probe) is a handle that samples the status of one HSM. [`metrics`] serves those
//! samples over HTTP, [`notify`] reports to systemd, and [`ready`] lets scripts wait for HSMs to start.

pub mod metrics;
pub mod notify;
pub mod ready;
