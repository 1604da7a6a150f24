//! The limits on a new key's template, and the attributes that result from it.

use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::key::{GenerateKey, KeyHandle, Lifetime, Template};
use protocol::user::{UserId, UserType};
use protocol::wrapping::WrapMechanism;

use crate::key_users::{AES, ALICE, BOB, RSA, Simulation, id};
use crate::model;
use crate::symbolic_crypto::Value;

#[test]
fn a_template_keeps_to_the_limits() {
    let mut sim = Simulation::new();
    let eight: Vec<_> = (7..=14).map(UserId).collect();
    let users = eight.iter().map(|id| model::user(id.0, UserType::Cu, &format!("cu_{}", id.0)));
    sim.world.apply(users.collect());
    let any = Template::default;
    let nine = [&eight[..], &[id(BOB)]].concat();
    let bob = || vec![id(BOB)];
    for (template, is_valid) in [
        (Template { label: "x".repeat(128), ..any() }, true),
        (Template { label: "x".repeat(129), ..any() }, false),
        (Template { id: "x".repeat(128), ..any() }, true),
        (Template { id: "x".repeat(129), ..any() }, false),
        (Template { shared_with: eight.clone(), ..any() }, true),
        (Template { shared_with: nine, ..any() }, false),
        (Template { lifetime: Lifetime::Session, ..any() }, true),
        (Template { lifetime: Lifetime::Session, shared_with: bob(), ..any() }, false),
        (Template { m_value: 1, ..any() }, true),
        (Template { m_value: 2, ..any() }, false),
        (Template { m_value: 2, shared_with: bob(), ..any() }, true),
        (Template { m_value: 3, shared_with: bob(), ..any() }, false),
        (Template { m_value: 8, shared_with: eight.clone(), ..any() }, true),
        (Template { m_value: 9, shared_with: eight, ..any() }, false),
        // Sharing with the owner, an officer, the AU or an unknown user is refused.
        (Template { shared_with: vec![id(ALICE)], ..any() }, false),
        (Template { shared_with: vec![UserId(6)], ..any() }, false),
        (Template { shared_with: vec![UserId(2)], ..any() }, false),
        (Template { shared_with: vec![UserId(99)], ..any() }, false),
    ] {
        let created = generate(&mut sim, template.clone());
        assert_eq!(
            created.map(|_| ()),
            if is_valid { Ok(()) } else { Err(Refusal::InvalidInput) },
            "{template:?}"
        );
    }
}

#[test]
fn an_id_is_unique_among_the_keys_of_a_class() {
    let mut sim = Simulation::new();
    let named = |id: &str| Template { id: id.to_owned(), ..Template::default() };
    let pair = sim.send(ALICE, GenerateKey { spec: RSA, template: named("1") }).unwrap();
    assert!(pair.iter().all(|half| sim.attributes(ALICE, *half).id == "1"));
    let other_pair = sim.send(ALICE, GenerateKey { spec: RSA, template: named("1") });
    assert_eq!(other_pair, Err(Refusal::InvalidInput));
    assert!(generate(&mut sim, named("1")).is_ok(), "no secret key had it");
    assert_eq!(generate(&mut sim, named("1")), Err(Refusal::InvalidInput));
    assert!(generate(&mut sim, named("2")).is_ok());
    assert!(generate(&mut sim, named("")).is_ok() && generate(&mut sim, named("")).is_ok(), "no id");
}

#[test]
fn only_a_locally_generated_key_is_never_extractable() {
    let mut sim = Simulation::new();
    let template = |extractable| Template { extractable, ..Template::default() };
    let of = |attributes: Attributes| (attributes.extractable, attributes.never_extractable);
    for extractable in [true, false] {
        let secret = generate(&mut sim, template(extractable)).unwrap();
        assert_eq!(of(sim.attributes(ALICE, secret)), (extractable, !extractable));
        let pair = sim.send(ALICE, GenerateKey { spec: RSA, template: template(extractable) }).unwrap();
        assert_eq!(of(sim.attributes(ALICE, pair[0])), (true, false), "a public half");
        assert_eq!(of(sim.attributes(ALICE, pair[1])), (extractable, !extractable));
    }
    let wrapping = sim.generate_aes(ALICE);
    let known = Value::secret(1_000_000);
    let wrapped = sim.wrap_data(ALICE, wrapping, WrapMechanism::AesWrapPad, known).unwrap();
    let copy = sim.unwrap_as(ALICE, wrapping, &wrapped, template(false)).unwrap();
    let attributes = sim.attributes(ALICE, copy);
    assert!(!attributes.always_sensitive && !attributes.local, "it was outside");
    assert_eq!(of(attributes), (false, false));
}

fn generate(sim: &mut Simulation, template: Template) -> Result<KeyHandle, Refusal> {
    sim.send(ALICE, GenerateKey { spec: AES, template }).map(|created| created[0])
}
