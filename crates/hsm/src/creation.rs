//! The rule for creating keys atomically with their properties.

use std::sync::Arc;

use super::key_templates::check_templates;
use super::{Accepted, Context, Decide, Event, Hsm, Key, MAX_SHARED, RuleResult};
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::KeyClass;
use protocol::search::KeyRef;
use protocol::user::UserType;

impl Decide for CreateKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyRef>> {
        let templates = self.source.templates();
        let is_mixed = templates.array_windows().any(|[one, other]| one.lifetime != other.lifetime);
        if is_mixed || self.properties.len() > templates.len() {
            return Err(Refusal::InvalidInput.into());
        }
        let plain = match &self.source {
            KeySource::Generate(generate) => generate.decide(context)?.events,
            KeySource::Unwrap(unwrap) => unwrap.decide(context)?.events,
            KeySource::Public(public) => public.decide(context)?.events,
            KeySource::Derive(derive) => derive.decide(context)?.events,
        };
        let keys = context.with_properties(plain, &self.properties)?;
        let created: Vec<_> = keys.iter().map(|(reference, _)| *reference).collect();
        let events =
            keys.into_iter().map(|(reference, key)| context.created_in_session(reference, key)).collect();
        Ok(Accepted { key: created.first().map(|key| key.handle), ..Accepted::new(created, events) })
    }
}

impl Context<'_> {
    /// Returns the keys that these events would create, each with its list of properties added.
    pub(super) fn with_properties(
        &self,
        plain: Vec<Event>,
        properties: &[Vec<Property>],
    ) -> Result<Vec<(KeyRef, Key)>, Refusal> {
        let mut keys = Vec::new();
        for (number, event) in plain.into_iter().enumerate() {
            let Event::KeyCreated { handle, mut key, .. } = event else { continue };
            for property in properties.get(number).into_iter().flatten() {
                self.hsm.add_property(&mut key, property)?;
            }
            keys.push((KeyRef { handle, identity: self.hsm.identity_of(handle, &key) }, key));
        }
        Ok(keys)
    }

    /// Returns the event that creates a key which ends with the caller's session. A token key is then provisional.
    pub(super) fn created_in_session(&self, reference: KeyRef, key: Key) -> Event {
        Event::KeyCreated { handle: reference.handle, key, session: Some(self.caller) }
    }
}

impl Hsm {
    fn add_property(&self, key: &mut Key, property: &Property) -> Result<(), Refusal> {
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
            Property::Quorum(m) if key.can_take_quorum(*m) => key.m_value = *m,
            Property::UseQuorum(m) if key.m_value > 1 && key.has_users_for(*m) => {
                key.properties.use_quorum = Some(*m).filter(|m| *m != key.m_value);
            }
            Property::Quorum(_) | Property::UseQuorum(_) => return Err(Refusal::MValueInvalid),
            Property::Templates(templates) => {
                check_templates(templates, key)?;
                key.properties.templates = Some(Arc::new(templates.clone()));
            }
            Property::Unmodifiable => key.properties.unmodifiable = true,
        }
        Ok(())
    }
}
