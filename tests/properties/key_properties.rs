//! Every combination of a key's properties, through every format that holds a key.

use hsm::{EVENTS, Event, Hsm, SNAPSHOT};
use protocol::attribute::{Attribute, Value};
use protocol::creation::Property;
use protocol::key::{Curve, KeyHandle};
use protocol::key_properties::{KeyProperties, ReadKeyProperties};
use protocol::key_templates::KeyTemplates;
use protocol::masked::HandleChoice;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, OFFICER, Simulation};
use crate::members::copy_of;

fn templates() -> KeyTemplates {
    KeyTemplates { wrap: vec![(Attribute::Encrypt, Value::Byte(1))], unwrap: Vec::new() }
}

/// Creates and commits a key with the properties that the bits select, and returns what it should have.
fn create(sim: &mut Simulation, bits: u8) -> (KeyHandle, KeyProperties) {
    let expected = KeyProperties {
        templates: (bits & 1 != 0).then(|| templates().into()),
        unmodifiable: bits & 2 != 0,
        use_quorum: (bits & 4 != 0).then_some(3),
        curve: None,
    };
    let mut properties =
        vec![Property::SharedWith(vec!["bob".to_owned(), "carl".to_owned()]), Property::Quorum(2)];
    properties.extend(expected.templates.as_deref().cloned().map(Property::Templates));
    properties.extend(expected.unmodifiable.then_some(Property::Unmodifiable));
    properties.push(Property::UseQuorum(expected.use_quorum.unwrap_or(2)));
    (sim.generate_with(AES, vec![properties]).unwrap()[0], expected)
}

fn properties_on(hsm: &Hsm, handle: KeyHandle) -> KeyProperties {
    copy_of(hsm, handle).unwrap().properties
}

#[test]
fn properties_survive_events_snapshots_copies_and_replication() {
    let mut states = Vec::new();
    for bits in 0..8 {
        let mut sim = Simulation::new();
        let mut member = sim.world.hsm.clone();
        let mut replayed = member.clone();
        let before = sim.world.history.len();
        let (handle, expected) = create(&mut sim, bits);
        assert_eq!(sim.send(OFFICER, ReadKeyProperties { handle }).as_ref(), Ok(&expected));

        let stored = |events: &[Event]| Event::read_stored(&encode(&(EVENTS, events)).unwrap()).unwrap();
        sim.world.history[before..].iter().for_each(|events| replayed.apply_all(&stored(events)));
        let restored = Hsm::read_snapshot(&encode(&(SNAPSHOT, sim.world.hsm.snapshot())).unwrap()).unwrap();
        let key = sim.world.hsm.key_ref(handle).unwrap();
        member.apply_all(&stored(&member.replicate_keys(Vec::from_iter(sim.world.hsm.offer(key)), 0).events));
        for hsm in [&replayed, &restored, &member] {
            assert_eq!(properties_on(hsm, handle), expected);
            assert_eq!(hsm.record(key), sim.world.hsm.record(key));
        }
        states.push(member.record(key).unwrap().hash());

        let object = sim.mask(ALICE, handle).unwrap();
        let copy = sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
        assert_eq!(properties_on(&sim.world.hsm, copy), expected);

        // Earlier releases wrote the first variant that could hold the key's properties.
        let key = copy_of(&sim.world.hsm, handle).unwrap();
        let templates = expected.templates.as_deref();
        let earlier = match bits {
            0 => encode(&(0_u8, &key)),
            1 => encode(&(2_u8, &key, templates.unwrap())),
            2 | 3 => encode(&(3_u8, &key, templates)),
            _ => encode(&(4_u8, &key, &expected)),
        };
        let Ok(hsm::CopiedObject::Key(read)) = decode(&earlier.unwrap()) else { panic!("it is a key") };
        assert_eq!((read.properties, read.has_encrypted), (expected, true));
    }
    states.sort();
    states.dedup();
    assert_eq!(states.len(), 8, "each property is part of a key's record");
}

#[test]
fn the_events_of_earlier_releases_give_the_same_key() {
    let mut sim = Simulation::new();
    let mut earlier = hsm::Replay::from_snapshot(&encode(&(1_u8, &sim.world.hsm)).unwrap()).unwrap();
    let (handle, expected) = create(&mut sim, 3);
    let key = sim.world.history.iter().flatten().find_map(|event| match event {
        Event::KeyCreated { key, .. } => Some(key.clone()),
        _ => None,
    });
    let bare = Event::BareKeyCreated { handle, key: key.unwrap(), session: None };
    let copied = Event::KeyTemplatesCopied { handle, templates: templates() };
    // The second copy of the key keeps the properties of the first.
    let events = vec![bare.clone(), copied, Event::KeyCameFrozen(handle), bare];
    earlier.apply(&encode(&(2_u8, events)).unwrap()).unwrap();
    assert_eq!(properties_on(&earlier.finish(), handle), expected);
}

#[test]
fn tags_keep_their_bytes_and_an_unknown_one_is_refused() {
    let templates = Some(templates().into());
    let all = KeyProperties { templates, unmodifiable: true, curve: Some(Curve::P224), use_quorum: Some(3) };
    let bytes = [4, 0, 1, 8, 0, 1, 0, 1, 2, 5, 3, 3];
    assert_eq!(encode(&all).unwrap().to_vec(), bytes);
    assert_eq!(decode::<KeyProperties>(&bytes).unwrap(), all);
    assert!(decode::<KeyProperties>(&[1, 99]).is_err());
}
