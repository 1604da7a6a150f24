//! The quotas of the HSM types.

use hsm::{Event, Hsm, SessionId, Verdict};
use protocol::key::{KeyHandle, Lifetime, ShareKey, Sharing};
use protocol::restriction::Rule;
use protocol::user::{UserId, UserType};
use protocol::{ClusterType, Refusal, Request};

use crate::key_users::{AES, ALICE, OFFICER, RSA, Simulation};
use crate::keys::template;
use crate::model::{World, create_user, user};

#[test]
fn the_last_key_of_a_quota_is_created_and_the_next_is_not() {
    for (cluster_type, spec, quota, rule) in [
        (ClusterType::Hsm1, AES, 3_300, Rule::Hsm1KeyQuota),
        (ClusterType::Hsm2mNonFips, RSA, 3_333, Rule::AsymmetricKeyQuota),
    ] {
        let mut sim = Simulation::new();
        let events = sim.world.execute(&Request::GenerateKey(template(spec, Lifetime::Token)), ALICE).events;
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
        sim.world.apply((2..quota).map(copy).chain([Event::TypeSet(cluster_type)]).collect());
        sim.send(ALICE, template(spec, Lifetime::Token)).unwrap();
        assert_eq!(sim.send(ALICE, template(spec, Lifetime::Session)), Err(Refusal::TooManyKeys));
        assert_eq!(sim.send(ALICE, template(AES, Lifetime::Token)).is_ok(), spec == RSA);
        sim.world.apply(vec![Event::TypeSet(ClusterType::Unrestricted)]);
        assert!(
            reported(&mut sim.world, &Request::GenerateKey(template(spec, Lifetime::Token)), ALICE)
                .contains(&rule)
        );
    }
}

#[test]
fn hsm1_rejects_user_251_in_the_dry_run_and_keeps_its_type() {
    let mut world = Simulation::new().world;
    let more = (100..).map(|id| user(id, UserType::Cu, &format!("user{id}"))).take(249 - world.users().len());
    world.apply(more.chain([Event::TypeSet(ClusterType::Hsm1)]).collect());
    assert!(matches!(world.execute(&create_user("last"), OFFICER).verdict, Verdict::Reply(_)));
    assert!(matches!(
        world.dry_run(&create_user("more"), OFFICER).verdict,
        Verdict::Refused(Refusal::TooManyUsers)
    ));
    assert_eq!(world.hsm.zeroized(&[], 0).0.cluster_type(), ClusterType::Hsm1);

    let snapshot = postcard::to_vec(&world.hsm.snapshot()).unwrap();
    assert_eq!(Hsm::from_snapshot(&snapshot).unwrap().cluster_type(), ClusterType::Hsm1);
    // Format 4, then no templates and no versions of certificates; format 7 adds the type and no unmodifiable keys.
    let format_4 = &[postcard::to_vec(&world.hsm).unwrap(), vec![0; 5]].concat()[..];
    for (format, rest, expected) in
        [(6, &[0, 0][..], ClusterType::Unrestricted), (7, &[0, 0, 1, 0], ClusterType::Hsm1)]
    {
        let earlier = Hsm::read_snapshot(&[&[format], format_4, rest].concat()).unwrap();
        assert_eq!((earlier.cluster_type(), earlier.counts()), (expected, (250, 0)));
    }
    world.apply(vec![Event::TypeSet(ClusterType::Unrestricted)]);
    assert_eq!(reported(&mut world, &create_user("more"), OFFICER), [Rule::Hsm1UserQuota]);
}

#[test]
fn hsm2m_shares_a_key_with_seven_users_and_not_with_eight() {
    let mut sim = Simulation::new();
    let users = (100..108).map(|id| user(id, UserType::Cu, &format!("user{id}")));
    sim.world.apply(users.chain([Event::TypeSet(ClusterType::Hsm2mFips)]).collect());
    let handle = sim.generate_aes(ALICE);
    let share = |ids: std::ops::Range<u32>| ShareKey {
        absent: Vec::new(),
        handle,
        users: ids.map(UserId).collect(),
        sharing: Sharing::Share,
    };
    sim.send(ALICE, share(100..107)).unwrap();
    let mut generate = template(AES, Lifetime::Token);
    generate.template.shared_with = share(100..108).users;
    assert_eq!(sim.send(ALICE, generate.clone()), Err(Refusal::InvalidInput));
    assert_eq!(sim.send(ALICE, share(107..108)), Err(Refusal::InvalidInput));
    sim.world.apply(vec![Event::TypeSet(ClusterType::Unrestricted)]);
    for request in [Request::GenerateKey(generate), Request::ShareKey(share(107..108))] {
        assert_eq!(reported(&mut sim.world, &request, ALICE), [Rule::SharingQuota]);
    }
}

/// Executes a request, and returns the rules that a report would list for it.
fn reported(world: &mut World, request: &Request, caller: SessionId) -> Vec<Rule> {
    let before = world.hsm.clone();
    let decision = world.execute(request, caller);
    assert!(matches!(decision.verdict, Verdict::Reply(_)));
    before.violations(request, &decision.events).iter().map(|row| row.rule).collect()
}
