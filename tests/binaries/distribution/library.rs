//! Runs the example that changes a cluster through the Rust library.

#[path = "../../../examples/make_key.rs"]
#[allow(dead_code, unreachable_pub, reason = "an example has a main of its own")]
mod make_key;

use std::path::Path;

use testutils::cluster::{CO_PASSWORD, Cluster};
use tokio::runtime::Runtime;

#[test]
fn the_example_creates_a_key_on_every_hsm() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let officer = format!("loginHSM CO admin {CO_PASSWORD}\n");
    cluster.play(&format!("{officer}createUser CU alice crypto12\ny\n")).with_code(0);
    let config = cluster.path("cloudhsm_mgmt_util.cfg");
    let runtime = Runtime::new().unwrap();
    let created = make_key::make_key(Path::new(&config), "alice", "crypto12".to_owned());
    let created = runtime.block_on(created).unwrap();
    assert_eq!(created.copies.holders(), [0, 1]);
    let listed = cluster.play(&format!("{officer}findAllKeys 0 0\n")).with_code(0).stdout;
    assert_eq!(listed.matches(&format!("\n{}\n", created.handles[0])).count(), 2, "{listed}");
    let wrong = make_key::make_key(Path::new(&config), "alice", "crypto13".to_owned());
    let error = runtime.block_on(wrong).unwrap_err().to_string();
    assert!(error.contains("LOGIN_FAILURE"), "{error}");
}
