//! Assigns distinct addresses and ports to all tests that run on this machine at the same time.
//!
//! The networks and the ports are each divided into ranges, called *slots*. A test process leases one slot after
//! another, as it uses them up. A lease is the name of an abstract socket, which the kernel frees when the process
//! exits.

use std::io::ErrorKind;
use std::ops::Range;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::process;
use std::sync::{LazyLock, Mutex};

use crate::wait::wait_for;

/// The networks from 127.16.0 to 127.215.255, each as the number that its second and third octets form. The programs'
/// default addresses are lower.
static NETS: Mutex<Pool> = Pool::of("net", 16 * 256..216 * 256);

/// Ports below the kernel's ephemeral range.
static PORTS: Mutex<Pool> = Pool::of("port", 10_000..30_000);

const SLOT_SIZE: u16 = 32;

/// Returns the first three octets of a loopback network that no other test uses, and a port to use in that network.
pub fn unused_net() -> (String, u16) {
    // Some tests listen on all interfaces, so even this port needs a lease. One port serves all networks of a process.
    static PORT: LazyLock<u16> = LazyLock::new(unused_port);
    let [second, third] = NETS.lock().unwrap().take(1).to_be_bytes();
    (format!("127.{second}.{third}"), *PORT)
}

/// Returns a port that no other test uses on any address.
pub fn unused_port() -> u16 {
    unused_ports(1)
}

/// Returns the first of several consecutive ports that no other test uses on any address.
pub fn unused_ports(count: u16) -> u16 {
    PORTS.lock().unwrap().take(count)
}

/// Leases an address that a test cannot choose, such as a program's default, until the result is dropped. If the same
/// test is running in another checkout, this waits for that test.
#[track_caller]
pub fn lease_fixed_address(address: &str) -> UnixDatagram {
    wait_for(&format!("the address {address}"), || lease(address)).unwrap()
}

struct Pool {
    name: &'static str,
    all: Range<u16>,
    /// The numbers of the latest slot that have not been handed out.
    left: Range<u16>,
    leases: Vec<UnixDatagram>,
}

impl Pool {
    const fn of(name: &'static str, all: Range<u16>) -> Mutex<Self> {
        Mutex::new(Self { name, all, left: 0..0, leases: Vec::new() })
    }

    /// Hands out consecutive numbers, and returns the first.
    fn take(&mut self, count: u16) -> u16 {
        assert!(count <= SLOT_SIZE);
        if self.left.len() < usize::from(count) {
            self.lease_slot();
        }
        let first = self.left.start;
        self.left.start += count;
        first
    }

    fn lease_slot(&mut self) {
        let mut starts: Vec<u16> = self.all.clone().step_by(SLOT_SIZE.into()).collect();
        // The children of a slot's previous holder may still be exiting, so each process searches from another slot.
        let offset = process::id() as usize % starts.len();
        starts.rotate_left(offset);

        for start in starts {
            if let Some(lease) = lease(&format!("{}-{start}", self.name)) {
                self.leases.push(lease);
                self.left = start..start + SLOT_SIZE;
                return;
            }
        }
        panic!("every {} is leased", self.name);
    }
}

/// Leases a name, or returns `None` if it is leased already.
fn lease(name: &str) -> Option<UnixDatagram> {
    let address = SocketAddr::from_abstract_name(format!("cloudhsm-test-{name}")).unwrap();
    match UnixDatagram::bind_addr(&address) {
        Err(error) if error.kind() == ErrorKind::AddrInUse => None,
        bound => Some(bound.unwrap()),
    }
}
