//! `C_Finalize` waits until the HSMs have ended the application's login.

use std::mem::ManuallyDrop;

use testutils::close_relay::CloseRelay;

use crate::scenarios::{initialize, log_in};
use crate::{cluster, start_test};

#[test]
fn finalizing_waits_for_the_end_of_the_login() {
    let (cluster, _daemon) = cluster(1);
    let relay = CloseRelay::start(&cluster);
    start_test("finalize::application", &cluster.path("cloudhsm-pkcs11.cfg")).end().with_code(0);
    relay.assert_client_waited();
}

#[test]
#[ignore = "run by another test"]
fn application() {
    let (pkcs11, slot) = initialize();
    // Dropping the only session would log out.
    let _session = ManuallyDrop::new(log_in(&pkcs11, slot));
    pkcs11.finalize().unwrap();
}
