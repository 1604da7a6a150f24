//! A key's wrap and unwrap templates, which are copied with the key.

use hsm::{Event, Hsm};
use protocol::Refusal;
use protocol::amendment::{AmendKey, Amendment};
use protocol::attribute::{Attribute, Value};
use protocol::creation::Property;
use protocol::flags::Flags;
use protocol::key::{KeyHandle, KeyTemplate, SetKeyQuorum};
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates, Values};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, InsertOutcome, OnConflict};
use protocol::wrap::UnwrapByTemplate;
use protocol::wrapping::WrapMechanism;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, BOB, OFFICER, RSA, Simulation};
use crate::keys::key_template;
use crate::masked_copies::altered;

fn encrypts(flag: u8) -> Values {
    vec![(Attribute::Encrypt, Value::Byte(flag))]
}

fn templates(wrap: Values, unwrap: Values) -> KeyTemplates {
    KeyTemplates { wrap, unwrap }
}

/// Generates an AES key of alice's with these templates.
fn generate(sim: &mut Simulation, templates: &KeyTemplates) -> KeyHandle {
    sim.generate_with(AES, vec![vec![Property::Templates(templates.clone())]]).unwrap()[0]
}

#[test]
fn a_key_wraps_only_keys_with_the_values_of_its_template() {
    let mut sim = Simulation::new();
    let wrapping = generate(&mut sim, &templates(encrypts(1), Vec::new()));
    let key = sim.generate_aes(ALICE);
    assert!(sim.wrap(ALICE, key, wrapping).is_ok());
    sim.set(ALICE, key, Attribute::Encrypt, 0).unwrap();
    assert_eq!(sim.wrap(ALICE, key, wrapping), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn an_unwrapped_key_has_the_values_of_the_template() {
    let mut sim = Simulation::new();
    let wrapping = generate(&mut sim, &templates(Vec::new(), encrypts(0)));
    let key = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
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
    let trusted = vec![(Attribute::Trusted, Value::Byte(1))];
    let wrapping = generate(&mut sim, &templates(Vec::new(), trusted));
    let key = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    assert_eq!(sim.unwrap(ALICE, wrapping, &wrapped), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn a_key_gets_templates_once_and_only_for_supported_uses() {
    let mut sim = Simulation::new();
    let given = |templates: &KeyTemplates| vec![Property::Templates(templates.clone())];
    let wrap = templates(encrypts(1), Vec::new());
    let unwrap = templates(Vec::new(), encrypts(1));
    let twice = templates([encrypts(1), encrypts(0)].concat(), Vec::new());
    let long = templates(vec![(Attribute::Label, Value::Text("x".repeat(1000)))], Vec::new());
    for (spec, wrong) in [
        (RSA, vec![given(&unwrap), Vec::new()]),
        (RSA, vec![Vec::new(), given(&wrap)]),
        (AES, vec![given(&KeyTemplates::default())]),
        (AES, vec![given(&twice)]),
        (AES, vec![given(&long)]),
        (AES, vec![[given(&wrap), given(&unwrap)].concat()]),
    ] {
        assert_eq!(sim.generate_with(spec, wrong.clone()), Err(Refusal::InvalidInput), "{wrong:?}");
    }

    let pair = sim.generate_with(RSA, vec![given(&wrap), given(&unwrap)]).unwrap();
    let key = generate(&mut sim, &wrap);
    let plain = sim.generate_aes(ALICE);
    for (handle, right) in
        [(pair[0], &wrap), (pair[1], &unwrap), (key, &wrap), (plain, &KeyTemplates::default())]
    {
        assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(right));
    }
    sim.share(ALICE, key, &[BOB]);
    assert_eq!(sim.send(BOB, ReadKeyTemplates { handle: key }), Ok(wrap));
}

#[test]
fn the_requests_that_would_give_an_existing_key_templates_or_a_quorum_are_refused() {
    let mut sim = Simulation::new();
    let handle = sim.generate_aes(ALICE);
    sim.share(ALICE, handle, &[BOB]);
    let before = sim.mask(ALICE, handle).unwrap();

    let templates = templates(encrypts(1), Vec::new());
    assert_eq!(sim.send(ALICE, SetKeyTemplates { handle, templates }), Err(Refusal::ServiceNotOffered));
    assert_eq!(sim.send(ALICE, SetKeyQuorum { handle, m: 2 }), Err(Refusal::ServiceNotOffered));

    assert_eq!(sim.mask(ALICE, handle), Ok(before));
}

#[test]
fn copies_have_the_templates_and_a_copy_without_them_does_not_remove_them() {
    let mut sim = Simulation::new();
    let own = templates(encrypts(1), Vec::new());
    let key = generate(&mut sim, &own);
    let object = sim.mask(ALICE, key).unwrap();
    let older = altered(&object, |copied| copied.properties.templates = None);
    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle(Vec::new())] {
        let handle = sim.insert(ALICE, &object, place).unwrap();
        assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(&own));
    }
    let again =
        InsertKey { object: older.clone(), place: HandleChoice::SameHandle, existing: OnConflict::Replace };
    assert_eq!(sim.send(ALICE, again), Ok(InsertOutcome::Equal(key)));
    sim.insert(OFFICER, &older, HandleChoice::SameHandle).unwrap();
    assert_eq!(sim.send(ALICE, ReadKeyTemplates { handle: key }), Ok(own));
}

/// A copy replaces the whole key.
#[test]
fn templates_survive_other_changes_and_a_restart() {
    let mut sim = Simulation::new();
    let own = templates(encrypts(1), encrypts(1));
    let key = generate(&mut sim, &own);
    sim.share(ALICE, key, &[BOB]);
    let with_quorum = altered(&sim.mask(ALICE, key).unwrap(), |copied| copied.m_value = 2);
    sim.insert(ALICE, &with_quorum, HandleChoice::SameHandle).unwrap();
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
