//! Turns the handle or label in an old command into a filter that selects the same key in `cloudhsm-cli`.
//!
//! If both keys of a pair have a label, an old command takes the key that it declares. A filter has no such rule, so it
//! must name the key's class. But that class would exclude a secret key, so the translation has to know whether the
//! label is a pair's. A *gap* is a reason why a command cannot be translated exactly.

use super::key_word::{IfUnknown, KeyWord};
use super::line::Line;
use super::state::{CreatedKey, HOW_TO_RESOLVE, State};
use super::variable::expansions;
use crate::tools::cli::class_name;
use protocol::key::KeyClass;
use protocol::user::UserType;

impl State {
    /// Appends `option` and a filter that selects the key.
    ///
    /// An existing key is selected by its handle, as in `key-reference=0x7`. A key that the script creates gets a
    /// different handle in the new script, so it is selected by its label and class, as in
    /// `attr.label=kek attr.class=secret-key`.
    pub(super) fn with_key_filter(&mut self, line: Line, option: &str, key: KeyWord<'_>) -> Line {
        let line = line.and([option]);
        let (label, class) = if key.is_label() {
            (key.text.to_owned(), self.class_for_label(key))
        } else if let Some((label, class)) = self.label_for_handle(key) {
            (label, Some(class))
        } else {
            return line.and([self.reference(key.text)]);
        };

        if matches!(self.login, Some((UserType::Co, _))) {
            self.record_gap("an admin cannot select a key by its label; give its key-reference");
        }
        line.and([format!("attr.label={label}")]).and(class.map(class_condition))
    }

    /// Returns the index of the key that the word means, if the script has created that key.
    pub(super) fn created_key_index(&self, key: KeyWord<'_>) -> Option<usize> {
        if !key.is_label() {
            let handle = key.text.parse().ok()?;
            return self.keys.iter().rposition(|created| created.handle == Some(handle));
        }
        let is_pair = is_pair(&self.created_classes(key.text));
        let is_meant = |created: &CreatedKey| !is_pair || Some(created.class) == key.class_in_pair;
        self.keys
            .iter()
            .rposition(|created| !created.is_deleted && created.label == key.text && is_meant(created))
    }

    /// Returns the key that the word means, if the script has created it.
    pub(super) fn created_key(&mut self, key: KeyWord<'_>) -> Option<&mut CreatedKey> {
        self.created_key_index(key).and_then(|at| self.keys.get_mut(at))
    }

    /// Returns the classes of the keys that the script has created, and that now have this label.
    fn created_classes(&self, label: &str) -> Vec<KeyClass> {
        self.keys.iter().filter(|key| !key.is_deleted && key.label == label).map(|key| key.class).collect()
    }

    /// Returns the class that the filter for a label needs, if any.
    fn class_for_label(&mut self, key: KeyWord<'_>) -> Option<KeyClass> {
        let label = key.text;
        let class = key.class_in_pair?;
        let mut known = self.created_classes(label);
        known.extend(self.keys_in_trial.iter().filter(|(other, _)| other == label).map(|(_, class)| *class));
        if key.if_unknown == IfUnknown::NameClass {
            return Some(class);
        }
        if is_pair(&known) {
            // The old tool looks only at the user's own keys, and the pair may be another user's.
            if known.contains(&KeyClass::Secret) {
                self.record_gap(format!("a pair and a secret key have the label {label}; check attr.class"));
            }
            return Some(class);
        }

        if known.is_empty() {
            self.needs_trial_run = true;
            let advice = format!(
                "if {label} is a pair, add {}; a --setup with the key decides that",
                class_condition(class)
            );
            match key.if_unknown {
                IfUnknown::Gap => drop(self.record_gap(advice)),
                IfUnknown::Warn if self.assumed_labels.insert(label.to_owned()) => self.warnings.push(advice),
                IfUnknown::Warn | IfUnknown::ListAll | IfUnknown::NameClass => {}
            }
        }
        None
    }

    /// Returns the label and the class of the key with a handle, if the script has created that key.
    fn label_for_handle(&mut self, key: KeyWord<'_>) -> Option<(String, KeyClass)> {
        let handle = key.text;
        let created = self.created_key(key)?;
        let label = created.label.clone();
        let CreatedKey { class, is_deleted, .. } = *created;

        let namesakes = self.created_classes(&label).into_iter().filter(|other| *other == class).count();
        if is_deleted {
            self.record_gap(format!("key {handle} was deleted before"));
        } else if namesakes > 1 || self.setup.split([' ', '=', '\n']).any(|word| word == label) {
            self.record_gap(format!(
                "key {handle} is one of several with its label, so no filter selects it"
            ));
        }
        Some((label, class))
    }

    /// Returns the condition for the handle of a key that is older than the script.
    fn reference(&mut self, handle: &str) -> String {
        if self.assumed_keys.iter().all(|(assumed, _)| assumed != handle) {
            // If the script has created a key whose handle is unknown, a literal handle may mean that key. A handle in
            // a variable is taken to mean an existing key.
            let is_literal = expansions(handle).next().is_none();
            if is_literal && self.keys.iter().any(|key| key.handle.is_none()) {
                self.needs_trial_run = true;
                self.record_gap(format!(
                    "key {handle} may be one that this script creates: {HOW_TO_RESOLVE}"
                ));
            } else {
                self.assumed_keys.push((handle.to_owned(), self.login.clone()));
            }
        }

        let reference =
            handle.parse::<u32>().map_or_else(|_| handle.to_owned(), |handle| format!("{handle:#x}"));
        format!("key-reference={reference}")
    }
}

fn is_pair(classes: &[KeyClass]) -> bool {
    classes.contains(&KeyClass::Public) && classes.contains(&KeyClass::Private)
}

/// Returns the condition of a filter that selects the keys of one class.
fn class_condition(class: KeyClass) -> String {
    format!("attr.class={}", class_name(class))
}
