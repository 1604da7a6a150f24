//! Assigns distinct addresses and ports to test processes that run at the same time.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

/// Returns a port below the ephemeral range that no other test uses.
pub fn unused_port() -> u16 {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let number = 100 * slot() + COUNT.fetch_add(1, Ordering::Relaxed);
    u16::try_from(10_000 + number % 20_000).unwrap()
}

/// Returns a number below 200 that no other running test process has. The number is reserved as the name of an abstract
/// socket, which the kernel frees when the process exits.
pub fn slot() -> u32 {
    static SLOT: LazyLock<(u32, UnixDatagram)> = LazyLock::new(|| {
        // Do not start at 0: the children of a slot's previous holder may still be exiting.
        let mut slots = (0..200).map(|step| (std::process::id() + step) % 200);
        let name = |slot| SocketAddr::from_abstract_name(format!("cloudhsm-test-{slot}")).unwrap();
        slots.find_map(|slot| Some((slot, UnixDatagram::bind_addr(&name(slot)).ok()?))).unwrap()
    });
    SLOT.0
}
