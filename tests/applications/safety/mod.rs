//! On a lasting cluster, a change reaches only what was named, and ruins nothing else. Each rule is tried through every
//! client that can meet it, beside a control that must still work.

mod absence;
mod copies;
mod named_cluster;
mod named_key;
mod offboarding;
mod passwords;
mod side_effects;
mod unattended;
mod user_changes;

use testutils::cluster::{Cluster, unused_net};
use testutils::process::quoted;

use crate::shell::shell;

/// Runs a script with the functions of `lasting.sh`, beside a running cluster `prod` that does not replicate. The
/// cluster has the CUs alice, bob and carol, with the IDs 3 to 5. `$FREE_NET` has options for the addresses of another
/// cluster.
#[track_caller]
fn on_lasting_cluster(nodes: u32, script: &str) {
    let cluster = Cluster::activated(nodes);
    cluster.set_replication_interval(None);
    let own_net = format!("{}0", cluster.address(0).strip_suffix('1').unwrap());
    let (free_net, port) = unused_net();
    shell(&format!(
        "OWN_NET='--net {own_net} --port {own_port}' FREE_NET='--net {free_net}.0 --port {port}'
        ln -s {directory} prod
        source \"$PROJECT/tests/applications/safety/lasting.sh\"
        {script}",
        own_port = cluster.port,
        directory = quoted(cluster.path("")),
    ));
}
