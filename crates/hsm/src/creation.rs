//! The rule for creating keys together with their properties, such as sharing and quorum, so that a key never exists
//! without them.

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
        let has_mixed_lifetimes =
            templates.array_windows().any(|[one, other]| one.lifetime != other.lifetime);
        if has_mixed_lifetimes || self.properties.len() > templates.len() {
            return Err(Refusal::InvalidInput.into());
        }
        // The source's own rule gives the events that would create the keys without properties.
        let source_events = match &self.source {
            KeySource::Generate(generate) => generate.decide(context)?.events,
            KeySource::Unwrap(unwrap) => unwrap.decide(context)?.events,
            KeySource::Public(public) => public.decide(context)?.events,
            KeySource::Derive(derive) => derive.decide(context)?.events,
        };
        let keys = context.with_properties(source_events, &self.properties)?;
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
        source_events: Vec<Event>,
        properties: &[Vec<Property>],
    ) -> Result<Vec<(KeyRef, Key)>, Refusal> {
        let mut keys = Vec::new();
        for (index, event) in source_events.into_iter().enumerate() {
            let Event::KeyCreated { handle, mut key, .. } = event else { continue };
            for property in properties.get(index).into_iter().flatten() {
                self.hsm.add_property(&mut key, property)?;
            }
            keys.push((self.hsm.reference(handle, &key), key));
        }
        Ok(keys)
    }

    /// Returns the event that creates a key which ends with the caller's session. A token key that is created in this
    /// way is *provisional*: it lasts only if the client then commits it, by inserting a copy of it on the HSMs.
    pub(super) fn created_in_session(&self, reference: KeyRef, key: Key) -> Event {
        Event::KeyCreated { handle: reference.handle, key, session: Some(self.caller) }
    }
}

impl Hsm {
    fn add_property(&self, key: &mut Key, property: &Property) -> Result<(), Refusal> {
        match property {
            Property::SharedWith(names) => {
                for name in names {
                    let (id, _) = self.find_user(UserType::Cu, name)?;
                    key.shared_with.insert(id);
                }
                let is_shareable = key.attributes.token && key.attributes.class != KeyClass::Public;
                if !is_shareable || key.shared_with.len() > MAX_SHARED || key.shared_with.contains(&key.owner)
                {
                    return Err(Refusal::InvalidInput);
                }
            }
            // `m` is the number of the key's users who must approve. `Quorum` sets it for management and use, and a
            // later `UseQuorum` sets another number for use.
            Property::Quorum(m) if key.can_take_quorum(*m) => {
                key.m_value = *m;
                self.keys.inherit_approved_changes(key);
            }
            Property::UseQuorum(m) if key.m_value > 1 && key.has_users_for(*m) => {
                // `None` means that use needs as many approvals as management.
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
