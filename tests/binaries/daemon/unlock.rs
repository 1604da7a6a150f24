//! `hsmd unlock` recovers an HSM whose only CO is locked out. Only wrong passwords cause that.

use std::fs;

use hsmd::storage::settings::HashCost;
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{hsmd, run, utf8};

const WARNING: &str = "every CO is locked out";
const UNLOCKED: &str =
    "Unlocked CO admin\nThe password is unchanged: unlocking only resets the count of failed logins.\n";

fn lock_out(cluster: &Cluster) {
    let locked = cluster.play(&"loginHSM CO admin wrong123\n".repeat(6)).with_code(1);
    assert!(locked.stdout.contains("locked"), "{}", locked.stdout);
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n")).with_code(1);
}

fn unlock(cluster: &Cluster, user_type: &str, name: &str, code: i32) -> String {
    let output =
        run(&mut hsmd(&["unlock", utf8(&cluster.path("hsm0")), user_type, name]), "").with_code(code);
    output.stdout + &output.stderr
}

fn assert_unlocked(cluster: &Cluster) {
    let session = cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n")).with_code(0);
    assert!(session.stdout.contains("loginHSM success"), "{}", session.stdout);
}

#[test]
fn the_only_officer_is_unlocked_on_a_running_hsm_and_on_a_stopped_one() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    lock_out(&cluster);
    assert!(unlock(&cluster, "CO", "nobody", 1).contains("This user doesn't exist"));
    assert_eq!(unlock(&cluster, "CO", "admin", 0), UNLOCKED);
    assert_unlocked(&cluster);

    lock_out(&cluster);
    assert!(!daemon.log().contains(WARNING));
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    let daemon = cluster.run();
    assert!(daemon.log().contains(WARNING), "{}", daemon.log());
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    assert!(unlock(&cluster, "CO", "nobody", 1).contains("This user doesn't exist"));
    assert_eq!(unlock(&cluster, "CO", "admin", 0), UNLOCKED);
    let daemon = cluster.run();
    assert!(!daemon.log().contains(WARNING));
    assert_unlocked(&cluster);
    let audit = run(&mut hsmd(&["audit", utf8(&cluster.path("hsm0"))]), "").with_code(0).stdout;
    let record = "Opcode : CN_UNLOCK_USER (0x1008)\nSession Handle : 0x0\nResponse : 0:HSM Return: SUCCESS\n\
        Log type : MGMT_USER_DETAILS_LOG (2)\nUser Name : admin\n";
    assert_eq!(audit.matches(record).count(), 2, "{audit}");
}

#[test]
fn lack_of_memory_locks_nobody_out() {
    const HASH_KIB: u32 = 128 * 1024;
    let cluster = Cluster::activated_with(1, HashCost { memory_kib: HASH_KIB, ..HashCost::LEAST });
    let daemon = cluster.run();
    let limit_memory = |bytes| {
        let limit = Rlimit { current: bytes, maximum: None };
        prlimit(Pid::from_raw(daemon.id().cast_signed()), Resource::Data, limit).unwrap();
    };
    let status = fs::read_to_string(format!("/proc/{}/status", daemon.id())).unwrap();
    let used_kib: u64 =
        status.split_once("VmData:").unwrap().1.split_whitespace().next().unwrap().parse().unwrap();

    // This leaves room for everything but the hash.
    limit_memory(Some((used_kib + u64::from(HASH_KIB) / 2) * 1024));
    let refused = cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n").repeat(6)).with_code(1).stdout;
    assert_eq!(refused.matches("The HSM is out of resources").count(), 6, "{refused}");

    limit_memory(None);
    assert_unlocked(&cluster);
}
