//! Templates that a key has for others, and that go wherever the key goes.

use hsm::{Event, Hsm};
use protocol::Refusal;
use protocol::amendment::{AmendKey, Amendment};
use protocol::attribute::{Attribute, Value};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeyHandle, KeyTemplate, SetKeyQuorum};
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates, Values};
use protocol::masked::{Existing, ExtractKey, InsertKey, Inserted, Place};
use protocol::wrap::UnwrapByTemplate;
use protocol::wrapping::WrapMechanism;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, BOB, KeyUsers, OFFICER, RSA};
use crate::keys::own_template;

fn encrypts(flag: u8) -> Values {
    vec![(Attribute::Encrypt, Value::Byte(flag))]
}

fn templates(wrap: Values, unwrap: Values) -> KeyTemplates {
    KeyTemplates { wrap, unwrap }
}

fn set(lab: &mut KeyUsers, handle: KeyHandle, templates: &KeyTemplates) -> Result<(), Refusal> {
    lab.ask(ALICE, SetKeyTemplates { handle, templates: templates.clone() })
}

#[test]
fn a_key_wraps_only_keys_with_the_values_of_its_template() {
    let mut lab = KeyUsers::new();
    let (wrapping, key) = (lab.make_aes(ALICE), lab.make_aes(ALICE));
    set(&mut lab, wrapping, &templates(encrypts(1), Vec::new())).unwrap();
    assert!(lab.wrap(ALICE, key, wrapping).is_ok());
    lab.set(ALICE, key, Attribute::Encrypt, 0).unwrap();
    assert_eq!(lab.wrap(ALICE, key, wrapping), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn an_unwrapped_key_has_the_values_of_the_template() {
    let mut lab = KeyUsers::new();
    let (wrapping, key) = (lab.make_aes(ALICE), lab.make_aes(ALICE));
    let wrapped = lab.wrap(ALICE, key, wrapping).unwrap();
    set(&mut lab, wrapping, &templates(Vec::new(), encrypts(0))).unwrap();
    // Who says nothing of the uses gets those of the template.
    let back = lab.unwrap(ALICE, wrapping, &wrapped).unwrap();
    assert!(!lab.attributes(ALICE, back).encrypt);
    for (encrypt, expected) in [(false, Ok(())), (true, Err(Refusal::TemplateExcludesKey))] {
        let of_key = lab.attributes(ALICE, key);
        let unwrap = UnwrapByTemplate {
            wrapping,
            mechanism: WrapMechanism::AesWrapPad,
            wrapped: wrapped.clone(),
            class: of_key.class,
            key_type: of_key.key_type,
            template: KeyTemplate { flags: Flags { encrypt, ..Flags::default() }, ..own_template("", "") },
        };
        assert_eq!(lab.ask(ALICE, unwrap).map(|_| ()), expected);
    }
}

#[test]
fn an_older_copy_does_not_undo_an_amendment() {
    let mut lab = KeyUsers::new();
    let (wrapping, handle) = (lab.make_aes(ALICE), lab.make_aes(ALICE));
    let object = lab.ask(ALICE, ExtractKey { handle }).unwrap();
    for amendment in [Amendment::Unextractable, Amendment::Unmodifiable] {
        assert_eq!(
            lab.ask(BOB, AmendKey { handle, amendment: amendment.clone() }),
            Err(Refusal::KeyAccessDenied)
        );
        lab.ask(ALICE, AmendKey { handle, amendment }).unwrap();
        lab.ask(
            ALICE,
            InsertKey { object: object.clone(), place: Place::SameHandle, existing: Existing::Replace },
        )
        .unwrap();
        assert_eq!(lab.wrap(ALICE, handle, wrapping), Err(Refusal::KeyNotExtractable));
    }
    assert_eq!(lab.set(ALICE, handle, Attribute::Encrypt, 0), Err(Refusal::AttributeReadOnly));
    lab.set(OFFICER, handle, Attribute::Trusted, 1).unwrap();
}

/// Only a CO makes a key trusted.
#[test]
fn a_template_makes_no_key_trusted() {
    let mut lab = KeyUsers::new();
    let (wrapping, key) = (lab.make_aes(ALICE), lab.make_aes(ALICE));
    let wrapped = lab.wrap(ALICE, key, wrapping).unwrap();
    let trusted = vec![(Attribute::Trusted, Value::Byte(1))];
    set(&mut lab, wrapping, &templates(Vec::new(), trusted)).unwrap();
    assert_eq!(lab.unwrap(ALICE, wrapping, &wrapped), Err(Refusal::TemplateExcludesKey));
}

#[test]
fn the_owner_sets_them_once_and_only_for_what_the_key_can_do() {
    let mut lab = KeyUsers::new();
    let key = lab.make_aes(ALICE);
    let [public, private] = <[_; 2]>::try_from(lab.make(ALICE, RSA)).unwrap();
    let (wrap, unwrap) = (templates(encrypts(1), Vec::new()), templates(Vec::new(), encrypts(1)));
    let twice = templates([encrypts(1), encrypts(0)].concat(), Vec::new());
    let long = templates(vec![(Attribute::Label, Value::Text("x".repeat(1000)))], Vec::new());
    for (handle, wrong) in
        [(public, &unwrap), (private, &wrap), (key, &KeyTemplates::default()), (key, &twice), (key, &long)]
    {
        assert_eq!(set(&mut lab, handle, wrong), Err(Refusal::InvalidInput), "{wrong:?}");
    }
    lab.share(ALICE, key, &[BOB]);
    let by_bob = SetKeyTemplates { handle: key, templates: wrap.clone() };
    assert_eq!(lab.ask(BOB, by_bob), Err(Refusal::KeyAccessDenied));
    for (handle, right) in [(public, &wrap), (private, &unwrap), (key, &wrap)] {
        assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle }), Ok(KeyTemplates::default()));
        assert_eq!(set(&mut lab, handle, right), Ok(()));
        assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(right));
        assert_eq!(set(&mut lab, handle, right), Err(Refusal::InvalidInput), "they stay as they are");
    }
    assert_eq!(lab.ask(BOB, ReadKeyTemplates { handle: key }), Ok(wrap));
}

#[test]
fn copies_have_them_and_an_older_copy_does_not_end_them() {
    let mut lab = KeyUsers::new();
    let (key, own) = (lab.make_aes(ALICE), templates(encrypts(1), Vec::new()));
    let older = lab.mask(ALICE, key).unwrap();
    set(&mut lab, key, &own).unwrap();
    let object = lab.mask(ALICE, key).unwrap();
    for place in [Place::SameHandle, Place::NewHandle] {
        let handle = lab.insert(ALICE, &object, place).unwrap();
        assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle }).as_ref(), Ok(&own));
    }
    let again = InsertKey { object: older.clone(), place: Place::SameHandle, existing: Existing::Replace };
    assert_eq!(lab.ask(ALICE, again), Ok(Inserted::Equal(key)));
    // What an officer copies is to be the same everywhere.
    lab.insert(OFFICER, &older, Place::SameHandle).unwrap();
    assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle: key }), Ok(KeyTemplates::default()));
    lab.insert(OFFICER, &object, Place::SameHandle).unwrap();
    assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle: key }), Ok(own));
}

/// A change that replaces the whole key, as a quorum on its use does, is an event without templates.
#[test]
fn they_outlive_other_changes_and_a_restart() {
    let mut lab = KeyUsers::new();
    let made = GenerateByTemplate { spec: AES, templates: vec![own_template("", "")] };
    let key = lab.ask(ALICE, made).unwrap()[0];
    let own = templates(encrypts(1), encrypts(1));
    set(&mut lab, key, &own).unwrap();
    lab.share(ALICE, key, &[BOB]);
    lab.ask(ALICE, SetKeyQuorum { handle: key, m: 2 }).unwrap();
    let mut replayed = Hsm::default();
    lab.world.history.iter().flatten().for_each(|event| replayed.apply(&stored(event)));
    lab.world.hsm = replayed;
    lab.log_in();
    assert_eq!(lab.ask(ALICE, ReadKeyTemplates { handle: key }), Ok(own));
}

/// An event as a store gives it back.
fn stored(event: &Event) -> Event {
    decode(&encode(event).unwrap()).unwrap()
}
