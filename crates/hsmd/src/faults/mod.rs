//! Fault injection, for testing what a script or a client does when a server refuses, stalls, dies or loses data.
//!
//! A [`FaultSpec`] is a parsed text such as `server 1 dies after 2`. An [`Injector`] passes it to a running HSM, in
//! this process or in another, and the HSM then produces the fault itself.
//!
//! A [`Relay`] is another way for tests to produce faults. It is a proxy in front of an HSM, and damages the traffic
//! between the clients and that HSM. The HSM behind it stays healthy, unless the test kills it.

mod connection;
pub(crate) mod damage;
pub(crate) mod fault;
pub(crate) mod injector;
mod plan;
mod relay;
pub(crate) mod spec;

pub use fault::{ConnectionFault, Fault, FaultId};
pub use injector::{InjectError, Injector, has_fired, inject, inject_and_report_loss};
pub use relay::{Relay, RelayError};
pub use spec::{FaultKind, FaultSpec, ParseFaultError};
