//! An unresponsive HSM delays an application by the failover timeout, never by the 30-second request timeout.

use std::time::{Duration, Instant};

use testutils::cluster::Cluster;
use testutils::process::{hsmd, kmu, run, utf8, wait_until};

use crate::cluster;
use crate::long_running::Application;

/// The request timeout. Steps that take less time cannot have waited for it.
const LIMIT: Duration = Duration::from_secs(30);

fn fault(cluster: &Cluster, fault: &str) {
    run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), fault]), "").with_code(0);
}

/// Returns the number of session keys on the first HSM, which a single-threaded application uses first.
fn session_keys(cluster: &Cluster) -> String {
    let info = run(&mut kmu(&[utf8(&cluster.config())]), "getPartitionInfo\n").with_code(0).stdout;
    let line = info.lines().find(|line| line.contains("OccupiedSessionKeys"));
    line.and_then(|line| line.split(':').next_back()).unwrap_or_else(|| panic!("{info}")).trim().to_owned()
}

#[test]
fn key_creation_fails_over_at_whichever_request_the_hsm_stalls() {
    let (cluster, _daemon) = cluster(3);
    cluster.configure_applications(|cluster| cluster["options"]["failover_timeout_ms"] = 1000.into());
    for verb in ["generate", "import"] {
        for requests in 0..7 {
            let mut application = Application::on(&cluster);
            application.expect(&format!("{verb} before"));
            fault(&cluster, &format!("server 0 stalls after {requests}"));
            let start = Instant::now();
            // Send enough requests for one of them to hit the fault.
            application.expect(&format!("{verb} a, {verb} b, find a, find b"));
            assert!(start.elapsed() < LIMIT, "{verb} after {requests}: {:?}", start.elapsed());
            fault(&cluster, "server 0 is back");
        }
    }
}

#[test]
fn a_session_closes_while_its_hsm_hangs_and_its_keys_are_deleted_later() {
    let (cluster, _daemon) = cluster(2);
    let mut application = Application::on(&cluster);
    application.expect("generate token");
    (0..20).for_each(|count| application.expect(&format!("import-for-session key{count}")));
    assert_eq!(session_keys(&cluster), "20");
    fault(&cluster, "server 0 hangs");
    let start = Instant::now();
    application.expect("close, find token");
    assert!(start.elapsed() < LIMIT, "{:?}", start.elapsed());
    fault(&cluster, "server 0 is back");
    wait_until(|| {
        application.expect("find token");
        session_keys(&cluster) == "0"
    });
}
