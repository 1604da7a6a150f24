//! Sockets that are really closed when a test drops them.
//!
//! Under `cargo test`, tests are threads of one process. A child that another test is starting has a copy of every
//! descriptor until its `exec`, so an ordinary listener may still hold its port after it has been dropped.

use std::net::{TcpListener, ToSocketAddrs};
use std::ops::Deref;
use std::os::fd::AsFd;

use rustix::net::{Shutdown, shutdown};

/// A listener or a connection that is shut down when it is dropped. That affects all copies of its descriptor.
pub struct Socket<S: AsFd>(pub S);

/// Listens on an address, which is free again as soon as the result is dropped.
pub fn listen(address: impl ToSocketAddrs) -> Socket<TcpListener> {
    Socket(TcpListener::bind(address).unwrap())
}

impl<S: AsFd> Deref for Socket<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.0
    }
}

impl<S: AsFd> Drop for Socket<S> {
    fn drop(&mut self) {
        // The peer may have ended the connection already.
        let _ = shutdown(&self.0, Shutdown::Both);
    }
}
