//! A key's wrap and unwrap templates, which are copied with the key.

use hsm::{Event, Hsm};
use protocol::Refusal;
use protocol::amendment::{AmendKey, Amendment};
use protocol::attribute::{Attribute, Value};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeyHandle, KeyTemplate, SetKeyQuorum};
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates, Values};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, InsertOutcome, OnConflict};
use protocol::wrap::UnwrapByTemplate;
use protocol::wrapping::WrapMechanism;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, BOB, OFFICER, RSA, Simulation};
use crate::keys::key_template;

fn encrypts(flag: u8) -> Values {
    vec![(Attribute::Encrypt, Value::Byte(flag))]
}

fn templates(wrap: Values, unwrap: Values) -> KeyTemplates {
    KeyTemplates { wrap, unwrap }
}

fn set(sim: &mut Simulation, handle: KeyHandle, templates: &KeyTemplates) -> Result<(), Refusal> {
    sim.send(ALICE, SetKeyTemplates { handle, templates: templates.clone() })
}

#[test]
fn a_key_wraps_only_keys_with_the_values_of_its_template() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let key = sim.generate_aes(ALICE);
    set(&mut sim, wrapping, &templates(encrypts(1), Vec::new())).unwrap();
    assert!(sim.wrap(ALICE, key, wrapping).is_ok());
    sim.set(ALICE, key, Attribute::Encrypt, 0).unwrap();
    assert_eq!(sim.wrap(ALICE, key, wrapping), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn an_unwrapped_key_has_the_values_of_the_template() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let key = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    set(&mut sim, wrapping, &templates(Vec::new(), encrypts(0))).unwrap();
    // Unspecified usage flags come from the template.
    let back = sim.unwrap(ALICE, wrapping, &wrapped).unwrap();
    assert!(!sim.attributes(ALICE, back).encrypt);
    for (encrypt, expected) in [(false, Ok(())), (true, Err(Refusal::TemplateExcludesKey))] {
        let of_key = sim.attributes(ALICE, key);
        let unwrap = UnwrapByTemplate {
            wrapping,
            mechanism: WrapMechanism::AesWrapPad,
            wrapped: wrapped.clone(),
            class: of_key.class,
            key_type: of_key.key_type,
            template: KeyTemplate { flags: Flags { encrypt, ..Flags::default() }, ..key_template("", "") },
        };
        assert_eq!(sim.send(ALICE, unwrap).map(|_| ()), expected);
    }
}

#[test]
fn an_older_copy_does_not_undo_an_amendment() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let handle = sim.generate_aes(ALICE);
    let object = sim.send(ALICE, ExtractKey { handle }).unwrap();
    for amendment in [Amendment::Unextractable, Amendment::Unmodifiable] {
        assert_eq!(
            sim.send(BOB, AmendKey { handle, amendment: amendment.clone() }),
            Err(Refusal::KeyAccessDenied)
        );
        sim.send(ALICE, AmendKey { handle, amendment }).unwrap();
        sim.send(
            ALICE,
            InsertKey {
                object: object.clone(),
                place: HandleChoice::SameHandle,
                existing: OnConflict::Replace,
            },
        )
        .unwrap();
        assert_eq!(sim.wrap(ALICE, handle, wrapping), Err(Refusal::KeyNotExtractable));
    }
    assert_eq!(sim.set(ALICE, handle, Attribute::Encrypt, 0), Err(Refusal::AttributeReadOnly));
    sim.set(OFFICER, handle, Attribute::Trusted, 1).unwrap();
}

/// Only a CO can make a key trusted.
#[test]
fn a_template_makes_no_key_trusted() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let key = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    let trusted = vec![(Attribute::Trusted, Value::Byte(1))];
    set(&mut sim, wrapping, &templates(Vec::new(), trusted)).unwrap();
    assert_eq!(sim.unwrap(ALICE, wrapping, &wrapped), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn the_owner_sets_templates_once_and_only_for_supported_uses() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let [public, private] = <[_; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    let wrap = templates(encrypts(1), Vec::new());
    let unwrap = templates(Vec::new(), encrypts(1));
    let twice = templates([encrypts(1), encrypts(0)].concat(), Vec::new());
    let long = templates(vec![(Attribute::Label, Value::Text("x".repeat(1000)))], Vec::new());
    for (handle, wrong) in
        [(public, &unwrap), (private, &wrap), (key, &KeyTemplates::default()), (key, &twice), (key, &long)]
    {
        assert_eq!(set(&mut sim, handle, wrong), Err(Refusal::InvalidInput), "{wrong:?}");
    }
    sim.share(ALICE, key, &[BOB]);
    let by_bob = SetKeyTemplates { handle: key, templates: wrap.clone() };
    assert_eq!(sim.send(BOB, by_bob), Err(Refusal::KeyAccessDenied));
    for (handle, right) in [(public, &wrap), (private, &unwrap), (key, &wrap)] {
        assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle }), Ok(KeyTemplates::default()));
        assert_eq!(set(&mut sim, handle, right), Ok(()));
        assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(right));
        assert_eq!(set(&mut sim, handle, right), Err(Refusal::InvalidInput), "they stay as they are");
    }
    assert_eq!(sim.send(BOB, ReadKeyTemplates { handle: key }), Ok(wrap));
}

#[test]
fn copies_have_the_templates_and_an_older_copy_does_not_remove_them() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let own = templates(encrypts(1), Vec::new());
    let older = sim.mask(ALICE, key).unwrap();
    set(&mut sim, key, &own).unwrap();
    let object = sim.mask(ALICE, key).unwrap();
    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle] {
        let handle = sim.insert(ALICE, &object, place).unwrap();
        assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(&own));
    }
    let again =
        InsertKey { object: older.clone(), place: HandleChoice::SameHandle, existing: OnConflict::Replace };
    assert_eq!(sim.send(ALICE, again), Ok(InsertOutcome::Equal(key)));
    sim.insert(OFFICER, &older, HandleChoice::SameHandle).unwrap();
    assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle: key }), Ok(own));
}

/// A change that replaces the whole key, such as setting a quorum, is an event without templates.
#[test]
fn templates_survive_other_changes_and_a_restart() {
    let mut sim = Simulation::new();
    let created = GenerateByTemplate { spec: AES, templates: vec![key_template("", "")] };
    let key = sim.send(ALICE, created).unwrap()[0];
    let own = templates(encrypts(1), encrypts(1));
    set(&mut sim, key, &own).unwrap();
    sim.share(ALICE, key, &[BOB]);
    sim.send(ALICE, SetKeyQuorum { handle: key, m: 2 }).unwrap();
    let mut replayed = Hsm::default();
    sim.world.history.iter().flatten().for_each(|event| replayed.apply(&stored(event)));
    sim.world.hsm = replayed;
    sim.log_in();
    assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle: key }), Ok(own));
}

/// Returns an event after a round trip through the store's encoding.
fn stored(event: &Event) -> Event {
    decode(&encode(event).unwrap()).unwrap()
}
