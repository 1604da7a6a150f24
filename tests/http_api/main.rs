//! The emulated API over HTTP: both protocols, signatures, and malformed requests.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod cbor;
mod client;
mod hostile;
mod json;
mod process;
mod service;
mod signed;
