//! The quotas of the HSM types.

use hsm::{Event, Hsm, Verdict};
use protocol::key::{KeyHandle, Lifetime};
use protocol::user::UserType;
use protocol::{ClusterType, Refusal, Request};

use crate::key_users::{AES, ALICE, KeyUsers, OFFICER, RSA};
use crate::keys::template;
use crate::model::{create_user, user};

#[test]
fn the_last_key_of_a_quota_is_created_and_the_next_is_not() {
    for (cluster_type, spec, quota) in
        [(ClusterType::Hsm1, AES, 3_300), (ClusterType::Hsm2mNonFips, RSA, 3_333)]
    {
        let mut lab = KeyUsers::new();
        let events = lab.world.perform(&Request::GenerateKey(template(spec, Lifetime::Token)), ALICE).events;
        let key = events
            .iter()
            .rev()
            .find_map(|event| if let Event::KeyCreated { key, .. } = event { Some(key) } else { None })
            .unwrap();
        let copy = |index: u32| Event::KeyCreated {
            handle: KeyHandle(200_000 + index),
            key: key.clone(),
            session: None,
        };
        lab.world.apply((2..quota).map(copy).chain([Event::TypeSet(cluster_type)]).collect());
        lab.ask(ALICE, template(spec, Lifetime::Token)).unwrap();
        assert_eq!(lab.ask(ALICE, template(spec, Lifetime::Session)), Err(Refusal::TooManyKeys));
        assert_eq!(lab.ask(ALICE, template(AES, Lifetime::Token)).is_ok(), spec == RSA);
    }
}

#[test]
fn hsm1_rejects_user_251_in_the_dry_run_and_keeps_its_type() {
    let mut world = KeyUsers::new().world;
    let more = (100..).map(|id| user(id, UserType::Cu, &format!("user{id}"))).take(249 - world.users().len());
    world.apply(more.chain([Event::TypeSet(ClusterType::Hsm1)]).collect());
    assert!(matches!(world.perform(&create_user("last"), OFFICER).verdict, Verdict::Reply(_)));
    assert!(matches!(
        world.rehearse(&create_user("more"), OFFICER).verdict,
        Verdict::Refused(Refusal::TooManyUsers)
    ));
    assert_eq!(world.hsm.zeroized(&[], 0).0.cluster_type(), ClusterType::Hsm1);

    let snapshot = postcard::to_stdvec(&world.hsm.snapshot()).unwrap();
    assert_eq!(Hsm::from_snapshot(&snapshot).unwrap().cluster_type(), ClusterType::Hsm1);
    // Format 4, then no templates and no versions of certificates; format 7 adds the type and no unmodifiable keys.
    let format_4 = &snapshot[..snapshot.len() - 6];
    for (format, rest, expected) in
        [(6, &[0, 0][..], ClusterType::Unrestricted), (7, &[0, 0, 1, 0], ClusterType::Hsm1)]
    {
        let earlier = Hsm::read_snapshot(&[&[format], format_4, rest].concat()).unwrap();
        assert_eq!((earlier.cluster_type(), earlier.counts()), (expected, (250, 0)));
    }
}
