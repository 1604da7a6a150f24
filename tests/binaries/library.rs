//! A program in Rust that changes something on a cluster through the library.

#[path = "../../examples/make_key.rs"]
#[allow(dead_code, unreachable_pub, reason = "an example has a main of its own")]
mod make_key;

use std::path::Path;

use testutils::cluster::{CO_PASSWORD, Cluster};
use tokio::runtime::Runtime;

#[test]
fn the_example_makes_a_key_on_every_hsm() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let officer = format!("loginHSM CO admin {CO_PASSWORD}\n");
    cluster.play(&format!("{officer}createUser CU alice crypto12\ny\n")).with_code(0);
    let config = cluster.path("cloudhsm_mgmt_util.cfg");
    let runtime = Runtime::new().unwrap();
    let made = make_key::make_key(Path::new(&config), "alice", "crypto12".to_owned());
    let made = runtime.block_on(made).unwrap();
    assert_eq!(made.copies.holders(), [0, 1]);
    let listed = cluster.play(&format!("{officer}findAllKeys 0 0\n")).with_code(0).stdout;
    assert_eq!(listed.matches(&format!("\n{}\n", made.handles[0])).count(), 2, "{listed}");
    let wrong = make_key::make_key(Path::new(&config), "alice", "crypto13".to_owned());
    let refused = runtime.block_on(wrong).unwrap_err().to_string();
    assert!(refused.contains("LOGIN_FAILURE"), "{refused}");
}
