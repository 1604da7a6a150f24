//! The rule for creating keys atomically with their properties.

use std::sync::Arc;

use super::key_templates::must_suit;
use super::{Case, Decide, Decided, Event, Hsm, Key, MAX_SHARED, Ruling};
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::KeyClass;
use protocol::search::KeyRef;
use protocol::user::UserType;

impl Decide for CreateKeys {
    fn decide(&self, case: &Case<'_>) -> Ruling<Vec<KeyRef>> {
        let templates = self.source.templates();
        let is_mixed = templates.array_windows().any(|[one, other]| one.lifetime != other.lifetime);
        if is_mixed || self.properties.len() > templates.len() {
            return Err(Refusal::InvalidInput.into());
        }
        let plain = match &self.source {
            KeySource::Generate(generate) => generate.decide(case)?.events,
            KeySource::Unwrap(unwrap) => unwrap.decide(case)?.events,
            KeySource::Public(public) => public.decide(case)?.events,
            KeySource::Derive(derive) => derive.decide(case)?.events,
        };
        let (mut created, mut events) = (Vec::new(), Vec::new());
        for (number, event) in plain.into_iter().enumerate() {
            let Event::KeyCreated { handle, mut key, .. } = event else { continue };
            for property in self.properties.get(number).into_iter().flatten() {
                case.hsm.give(&mut key, property)?;
            }
            created.push(KeyRef { handle, identity: case.hsm.identity_of(handle, &key) });
            events.push(Event::KeyCreated { handle, key, session: Some(case.caller) });
        }
        Ok(Decided { key: created.first().map(|key| key.handle), ..Decided::new(created, events) })
    }
}

impl Hsm {
    fn give(&self, key: &mut Key, property: &Property) -> Result<(), Refusal> {
        match property {
            Property::SharedWith(names) => {
                for name in names {
                    key.shared_with.insert(self.find_user(UserType::Cu, name)?.0);
                }
                let is_shareable = key.attributes.token && key.attributes.class != KeyClass::Public;
                if !is_shareable || key.shared_with.len() > MAX_SHARED || key.shared_with.contains(&key.owner)
                {
                    return Err(Refusal::InvalidInput);
                }
            }
            Property::Quorum(m) if key.takes_quorum(*m) => key.m_value = *m,
            Property::UseQuorum(m) if key.m_value > 1 && key.has_users_for(*m) => {
                key.properties.use_quorum = Some(*m).filter(|m| *m != key.m_value);
            }
            Property::Quorum(_) | Property::UseQuorum(_) => return Err(Refusal::MValueInvalid),
            Property::Templates(templates) => {
                must_suit(templates, key)?;
                key.properties.templates = Some(Arc::new(templates.clone()));
            }
            Property::Unmodifiable => key.properties.unmodifiable = true,
        }
        Ok(())
    }
}
