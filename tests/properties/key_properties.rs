//! Every combination of a key's properties, through every format that holds a key.

use hsm::{EVENTS, Event, Hsm, SNAPSHOT};
use protocol::attribute::{Attribute, Value};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::{Curve, GenerateByTemplate, KeyHandle};
use protocol::key_properties::{KeyProperties, ReadKeyProperties};
use protocol::key_templates::KeyTemplates;
use protocol::masked::HandleChoice;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, OFFICER, Simulation};
use crate::keys::key_template;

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
    let source = KeySource::Generate(GenerateByTemplate { spec: AES, templates: vec![key_template("", "")] });
    let handle = sim.send(ALICE, CreateKeys { source, properties: vec![properties] }).unwrap()[0].handle;
    let object = sim.mask(ALICE, handle).unwrap();
    sim.insert(ALICE, &object, HandleChoice::SameHandle).unwrap();
    (handle, expected)
}

fn properties_on(hsm: &Hsm, handle: KeyHandle) -> KeyProperties {
    hsm.offer(&[handle]).pop().unwrap().key.unwrap().properties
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
        member.apply_all(&stored(&member.replicate_keys(sim.world.hsm.offer(&[handle]), 0).events));
        for hsm in [&replayed, &restored, &member] {
            assert_eq!(properties_on(hsm, handle), expected);
            assert_eq!(hsm.version(handle), sim.world.hsm.version(handle));
        }
        states.push(member.version(handle));

        let object = sim.mask(ALICE, handle).unwrap();
        let copy = sim.insert(ALICE, &object, HandleChoice::NewHandle).unwrap();
        assert_eq!(properties_on(&sim.world.hsm, copy), expected);
        assert_eq!(object.0[0], [0, 2, 3, 3, 4][usize::from(bits.min(4))], "the variant of the encoding");
    }
    states.sort();
    states.dedup();
    assert_eq!(states.len(), 8, "each property is part of a key's version");
}

#[test]
fn the_events_of_earlier_releases_give_the_same_key() {
    let mut sim = Simulation::new();
    let mut earlier = sim.world.hsm.clone();
    let (handle, expected) = create(&mut sim, 3);
    let key = sim.world.history.iter().flatten().find_map(|event| match event {
        Event::KeyCreated { key, .. } => Some(key.clone()),
        _ => None,
    });
    let bare = Event::BareKeyCreated { handle, key: key.unwrap(), session: None };
    let copied = Event::KeyTemplatesCopied { handle, templates: templates() };
    // The second copy of the key keeps the properties of the first.
    let events = vec![bare.clone(), copied, Event::KeyCameFrozen(handle), bare];
    earlier.apply_all(&decode::<Vec<Event>>(&encode(&events).unwrap()).unwrap());
    assert_eq!(properties_on(&earlier, handle), expected);
    assert_eq!(earlier.version(handle), sim.world.hsm.version(handle));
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
