//! Keeps test processes that run at the same time off each other's addresses and ports.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::LazyLock;

/// A number below 200 that no other running test process has. It is held as the name of an abstract socket, which the
/// kernel frees when the process exits.
pub fn slot() -> u32 {
    static SLOT: LazyLock<(u32, UnixDatagram)> = LazyLock::new(|| {
        // Not from 0: what the last holder of a slot started may still be exiting.
        let mut slots = (0..200).map(|step| (std::process::id() + step) % 200);
        let name = |slot| SocketAddr::from_abstract_name(format!("cloudhsm-test-{slot}")).unwrap();
        slots.find_map(|slot| Some((slot, UnixDatagram::bind_addr(&name(slot)).ok()?))).unwrap()
    });
    SLOT.0
}
