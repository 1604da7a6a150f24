//! Deleted keys stay deleted, despite late requests and restored copies.

use hsm::{Hsm, KeyState, SessionId};
use proptest::prelude::*;
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource};
use protocol::fence::FenceKey;
use protocol::key::{DescribeKey, FindKeys, GenerateByTemplate, KeyHandle};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::search::SearchKeys;
use protocol::user::UserType;

use crate::key_users::{AES, ALICE};
use crate::keys::key_template;
use crate::members::{Changes, Cluster, KeyChange, Member, step};
use crate::model;

const OTHER: SessionId = SessionId(9);

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn an_old_copy_brings_no_deleted_key_back(
        before in prop::collection::vec(step(), 0..20),
        after in prop::collection::vec(step(), 0..20),
        restored in 0..3_usize,
    ) {
        let mut cluster = Cluster::new();
        cluster.generate_and_copy_everywhere();
        before.iter().try_for_each(|step| cluster.run_step(step, Changes::AnyCopy))?;
        let copy = (cluster.members[restored].hsm().clone(), cluster.members[restored].world.history.clone());
        after.iter().try_for_each(|step| cluster.run_step(step, Changes::AnyCopy))?;
        let handle = delete_and_forget(&mut cluster)?;
        let world = &mut cluster.members[restored].world;
        (world.hsm, world.history) = copy;
        cluster.members.iter_mut().try_for_each(Member::kill)?;
        cluster.exchange_all()?;
        prop_assert!(cluster.members.iter().all(|member| !has(member.hsm(), handle)));
    }

    #[test]
    fn a_late_creation_is_refused_but_a_deliberate_copy_restores_the_key_everywhere(
        steps in prop::collection::vec(step(), 0..20),
        target in 0..3_usize,
    ) {
        let mut cluster = Cluster::new();
        cluster.generate_and_copy_everywhere();
        let object = cluster.members[0].send(ALICE, 1, ExtractKey { handle: cluster.keys[0] }).unwrap();
        steps.iter().try_for_each(|step| cluster.run_step(step, Changes::AnyCopy))?;
        let handle = delete_and_forget(&mut cluster)?;
        prop_assert_eq!(insert(&mut cluster.members[target], 2, &object, OnConflict::Commit), Err(Refusal::KeySuperseded));
        insert(&mut cluster.members[target], 3, &object, OnConflict::Compare).unwrap();
        cluster.exchange_all()?;
        prop_assert!(cluster.members.iter().all(|member| has(member.hsm(), handle)));
    }
}

#[test]
fn a_fence_stops_the_creation_of_a_key_but_not_its_replication() {
    let mut cluster = Cluster::new();
    let source = KeySource::Generate(GenerateByTemplate { spec: AES, templates: vec![key_template("", "")] });
    let [maker, holder, lacking] = &mut cluster.members[..] else { panic!("there are three") };
    let key = maker.send(ALICE, 1, CreateKeys { source, properties: Vec::new() }).unwrap()[0];
    let object = maker.send(ALICE, 2, ExtractKey { handle: key.handle }).unwrap();
    maker.world.execute(&model::login(UserType::Cu, "alice", true), OTHER);
    assert_eq!(maker.send(OTHER, 3, DescribeKey { handle: key.handle }), Err(Refusal::InvalidHandle));
    insert(holder, 4, &object, OnConflict::Commit).unwrap();
    assert!(holder.send(ALICE, 5, FenceKey { key }).unwrap().has_key);
    for member in [maker, lacking] {
        assert!(!member.send(ALICE, 5, FenceKey { key }).unwrap().has_key);
        assert_eq!(insert(member, 4, &object, OnConflict::Commit), Err(Refusal::KeySuperseded));
        assert_eq!(member.send(ALICE, 6, DescribeKey { handle: key.handle }), Err(Refusal::InvalidHandle));
    }
    cluster.exchange_all().unwrap();
    for member in &mut cluster.members {
        assert_eq!(member.send(ALICE, 7, SearchKeys::Usable(FindKeys::default())), Ok(vec![key]));
    }
}

/// Deletes the first key everywhere, and lets the members drop the version of that deletion.
fn delete_and_forget(cluster: &mut Cluster) -> Result<KeyHandle, TestCaseError> {
    let handle = cluster.keys[0];
    for member in &mut cluster.members {
        // The key may have been deleted already.
        let _ = member.change(u128::MAX, handle, KeyChange::Delete);
    }
    (0..4).try_for_each(|_| cluster.exchange_all())?;
    prop_assert_eq!(cluster.versions(handle), [None; 3]);
    Ok(handle)
}

fn insert(member: &mut Member, id: u128, object: &MaskedObject, existing: OnConflict) -> Result<(), Refusal> {
    member
        .send(ALICE, id, InsertKey { object: object.clone(), place: HandleChoice::SameHandle, existing })
        .map(drop)
}

fn has(hsm: &Hsm, handle: KeyHandle) -> bool {
    hsm.version(handle).is_some_and(|version| version.state != KeyState::DELETED)
}
