//! An HSM that loses a user changes no other HSM.

use hsm::{Event, LostObject};
use protocol::Secret;
use protocol::key::DescribeKey;
use protocol::masked::{ExtractUser, InsertUser, OnConflict};
use protocol::user::{CreateUser, DeleteUser, UserType};

use crate::key_users::{ALICE, OFFICER};
use crate::members::{Changes, Cluster, KeyChange};

/// Whatever happens to the key meanwhile, all HSMs end as if the user had never been lost.
#[test]
fn a_lost_user_keeps_their_shares_on_the_other_hsms_and_gets_them_back() {
    let all = [true; 3];
    let others = [true, false, true];
    for (change, on, is_shared) in [
        (KeyChange::Label(1), [false; 3], true),
        (KeyChange::Label(1), all, true),
        (KeyChange::Label(1), others, true),
        (KeyChange::Label(1), [false, true, false], true),
        (KeyChange::Unshare, others, false),
    ] {
        let mut cluster = with_lost_user();
        let handle = cluster.keys[0];
        cluster.change(&on, 0, handle, change, Changes::AnyCopy).unwrap();
        cluster.members[1].kill().unwrap();
        for (to, from) in [(0, 1), (2, 1), (1, 0), (0, 1)] {
            let offered = cluster.members[from].hsm().offer(&[handle]);
            let events = cluster.members[to].hsm().replicate_keys(offered, 0).events;
            cluster.members[to].world.apply(events);
        }
        assert_eq!(shares(&mut cluster), [is_shared, false, is_shared], "{change:?} on {on:?}");
        sync_user(&mut cluster);
        assert_eq!(shares(&mut cluster), [is_shared; 3], "{change:?} on {on:?}");
        cluster.exchange_all().unwrap();
        assert_eq!(cluster.versions(handle), [cluster.versions(handle)[0]; 3]);
        assert_eq!(shares(&mut cluster), [is_shared; 3], "{change:?} on {on:?}");
    }
}

#[test]
fn deleting_a_user_also_ends_the_shares_that_an_hsm_has_lost() {
    let mut cluster = with_lost_user();
    let delete = DeleteUser { user_type: UserType::Cu, name: "bob".to_owned() };
    cluster.members[2].send(OFFICER, 2, delete).unwrap();
    cluster.exchange_all().unwrap();
    sync_user(&mut cluster);
    assert_eq!(shares(&mut cluster), [false; 3]);
}

/// A limit that docs/clients/guarantees.md states.
#[test]
fn a_new_user_with_the_name_of_a_lost_one_has_the_old_shares_until_replication() {
    let mut cluster = with_lost_user();
    let name = || "bob".to_owned();
    for node in [0, 2] {
        cluster.members[node].send(OFFICER, 2, DeleteUser { user_type: UserType::Cu, name: name() }).unwrap();
    }
    for member in &mut cluster.members {
        let password = Secret::new("another12".to_owned());
        let create = CreateUser { user_type: UserType::Cu, name: name(), password, second_factor: None };
        member.send(OFFICER, 3, create).unwrap();
    }
    assert_eq!(shares(&mut cluster), [false, true, false]);
    cluster.exchange_all().unwrap();
    assert_eq!(shares(&mut cluster), [false; 3]);
}

/// Returns a cluster with a key that is shared with bob, whom the second HSM has lost.
fn with_lost_user() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.generate_and_copy_everywhere();
    for member in &mut cluster.members {
        member.change(1, cluster.keys[0], KeyChange::Share).unwrap();
    }
    cluster.operations += 1;
    let events = cluster.members[1].hsm().lose(&LostObject::User(UserType::Cu, "bob".to_owned())).unwrap();
    assert!(matches!(events[..], [Event::UserLost(_)]));
    cluster.members[1].world.apply(events);
    cluster
}

fn sync_user(cluster: &mut Cluster) {
    let id = cluster.members[0].user("bob");
    let object = cluster.members[0].send(OFFICER, 3, ExtractUser { id }).unwrap();
    cluster.members[1].send(OFFICER, 4, InsertUser { object, existing: OnConflict::Compare }).unwrap();
}

/// Returns for each HSM whether it shares the key.
fn shares(cluster: &mut Cluster) -> Vec<bool> {
    let handle = cluster.keys[0];
    let described =
        cluster.members.iter_mut().map(|member| member.send(ALICE, 5, DescribeKey { handle }).unwrap());
    described.map(|key| !key.shared_with.is_empty()).collect()
}
