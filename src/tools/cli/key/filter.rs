//! Filters, which select the keys of a command.
//!
//! A filter is a list of conditions, and a key must match all of them. A *key reference* is this tool's word for a
//! handle.

use std::str::FromStr;

use super::attributes::parse_flag;
use super::filter_value::{has_value, mismatch_note};
use super::view::{ATTRIBUTE_NAMES, AttributesView, attributes, class_name, type_name};
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use crate::ui::hex;
use client::{Key, Missed};
use protocol::key::{FindKeys, KeyClass, KeyHandle, KeyType, Lifetime};
use protocol::search::SearchKeys;
use protocol::{Refusal, key_id};

/// A condition of a filter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cli) enum Condition {
    /// `key-reference=0x1f`
    Reference(KeyHandle),
    /// `attr.label=web`
    Attribute(String, String),
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let wrong = || format!("{word:?} is neither key-reference=NUMBER nor attr.NAME=VALUE");
        let (name, value) = word.split_once('=').ok_or_else(wrong)?;

        if matches!(name, "key-reference" | "attr.key-reference") {
            let number: u64 = hex::parse_number(value).ok_or_else(|| format!("{value:?} is not a number"))?;
            // A number that is too large for a handle becomes `u32::MAX`, so that it matches no key.
            return Ok(Self::Reference(KeyHandle(u32::try_from(number).unwrap_or(u32::MAX))));
        }

        let name = name.strip_prefix("attr.").ok_or_else(wrong)?;
        if !ATTRIBUTE_NAMES.contains(&name) {
            return Err(format!("no key has an attribute {name:?}"));
        }
        let is_known = match name {
            "class" => class(value).is_some(),
            "key-type" => key_type(value).is_some(),
            "token" => parse_flag(value).is_some(),
            _ => true,
        };
        if !is_known {
            return Err(format!("the attribute {name} is never {value:?}"));
        }
        Ok(Self::Attribute(name.to_owned(), value.to_owned()))
    }
}

impl Condition {
    /// Rejects a filter without conditions, because it would match any key. A script passes such a filter by mistake if
    /// the variable in `--filter $FILTER` is unset.
    pub(super) fn require_any(conditions: &[Self]) -> Result<(), CliError> {
        if conditions.is_empty() {
            return Err(CliError::new(
                "--filter needs a value, such as attr.label=NAME or key-reference=0x…",
            ));
        }
        Ok(())
    }

    /// Rejects a condition without a value. With an unset variable, `attr.id=$ID` or `attr.id=0x$ID` would select
    /// whichever key has no ID.
    fn require_value(&self) -> Result<(), CliError> {
        match self {
            Self::Attribute(name, value)
                if value.is_empty() || (name != "label" && value.eq_ignore_ascii_case("0x")) =>
            {
                Err(CliError(format!(
                    "attr.{name} has no value; to select a key whose {name} is empty, use its key-reference, which key \
                     list shows"
                )))
            }
            Self::Attribute(..) | Self::Reference(_) => Ok(()),
        }
    }

    /// Returns the only key that matches the conditions.
    pub(in crate::tools::cli) fn single(
        session: &mut Session<'_>,
        conditions: &[Self],
    ) -> Result<Key, CliError> {
        Self::single_or_none(session, conditions)?.ok_or_else(CliError::no_key)
    }

    /// Works like [`single`](Self::single), but returns `None` if every HSM has responded that no key matches.
    pub(super) fn single_or_none(
        session: &mut Session<'_>,
        conditions: &[Self],
    ) -> Result<Option<Key>, CliError> {
        conditions.iter().try_for_each(Self::require_value)?;
        let (found, missed) = Self::find(session, conditions)?;
        match found.as_slice() {
            [] if missed.0.is_empty() => Ok(None),
            [] => Err(CliError::unknown("such a key", &missed)),
            [key] => Ok(Some(key.clone())),
            several => Err(CliError(format!(
                "Key selection criteria matched {} keys. Refine selection criteria to select a single key.",
                several.len()
            ))),
        }
    }

    /// Works like [`single`](Self::single), and also fails if too few HSMs have the key for it to be used. This *key
    /// availability check* is skipped for an admin, who cannot use keys.
    pub(in crate::tools::cli) fn available(
        session: &mut Session<'_>,
        conditions: &[Self],
    ) -> Result<Key, CliError> {
        let key = Self::single(session, conditions)?;
        Self::if_available(session, key)
    }

    pub(super) fn if_available(session: &mut Session<'_>, mut key: Key) -> Result<Key, CliError> {
        if session.is_crypto_user() {
            session.run(async |cluster| cluster.check_availability(&mut key).await)?;
        }
        Ok(key)
    }

    /// Returns all matching keys in the order of their references, and the HSMs that have missed the search. If no key
    /// matches, a note names each value that has the wrong form.
    pub(super) fn find(
        session: &mut Session<'_>,
        conditions: &[Self],
    ) -> Result<(Vec<Key>, Missed), CliError> {
        let (found, missed) = Self::search(session, conditions)?;
        if found.is_empty() {
            for condition in conditions {
                if let Self::Attribute(name, value) = condition
                    && let Some(note) = mismatch_note(name, value)
                {
                    session.console.warn(&note);
                }
            }
        }
        Ok((found, missed))
    }

    fn search(session: &mut Session<'_>, conditions: &[Self]) -> Result<(Vec<Key>, Missed), CliError> {
        session.account().ok_or(Refusal::NotLoggedIn)?;
        let search = if session.is_crypto_user() {
            let Some(find) = hsm_search(conditions) else { return Ok((Vec::new(), Missed::default())) };
            SearchKeys::Usable(find)
        } else if conditions.iter().all(|condition| matches!(condition, Self::Reference(_))) {
            SearchKeys::All
        } else {
            return Err(CliError::new("An admin sees no attributes, and chooses keys by key-reference"));
        };

        let (mut found, missed) = session.run(async |cluster| cluster.search(&search).await)?;

        // The HSMs have applied only some conditions. References are checked here, and the remaining attributes are
        // compared with each key's JSON description below.
        let mut remaining = Vec::new();
        for condition in conditions {
            match condition {
                Self::Reference(handle) => found.retain(|key| key.handle == *handle),
                Self::Attribute(name, _) if COMPARED_BY_HSMS.contains(&name.as_str()) => {}
                Self::Attribute(name, value) => remaining.push((name, value)),
            }
        }
        if remaining.is_empty() {
            return Ok((found, missed));
        }

        let mut matching = Vec::new();
        for key in found {
            let view = serde_json::to_value(attributes(session, &key)?.as_ref().map(AttributesView::from))
                .unwrap_or_default();
            if remaining.iter().all(|(name, value)| has_value(&view, name, value)) {
                matching.push(key);
            }
        }
        Ok((matching, missed))
    }
}

/// The attributes that [`hsm_search`] puts into the search.
const COMPARED_BY_HSMS: [&str; 5] = ["label", "id", "class", "key-type", "token"];

/// Returns the search for the conditions that HSMs can test themselves. Returns `None` if those contradict each other,
/// as in `attr.label=a attr.label=b`, so that no key can match.
fn hsm_search(conditions: &[Condition]) -> Option<FindKeys> {
    let mut find = FindKeys::default();
    for condition in conditions {
        let Condition::Attribute(name, value) = condition else { continue };
        match name.as_str() {
            "label" => require(&mut find.label, value.clone())?,
            // An ID that is not `0x` and hexadecimal digits stands for the bytes of its text.
            "id" => require(
                &mut find.id,
                key_id::text(&hex::parse_prefixed_bytes(value).unwrap_or_else(|| value.clone().into_bytes())),
            )?,
            "class" => require(&mut find.class, class(value)?)?,
            "key-type" => require(&mut find.key_type, key_type(value)?)?,
            "token" if parse_flag(value)? => require(&mut find.lifetime, Lifetime::Token)?,
            "token" => require(&mut find.lifetime, Lifetime::Session)?,
            _ => {}
        }
    }
    Some(find)
}

/// Sets a criterion of a search to `value`. Returns `None` if the criterion already has another value.
fn require<T: PartialEq>(criterion: &mut Option<T>, value: T) -> Option<()> {
    if criterion.as_ref().is_some_and(|earlier| *earlier != value) {
        return None;
    }
    *criterion = Some(value);
    Some(())
}

fn class(name: &str) -> Option<KeyClass> {
    let all = [KeyClass::Public, KeyClass::Private, KeyClass::Secret];
    all.into_iter().find(|class| class_name(*class) == name)
}

fn key_type(name: &str) -> Option<KeyType> {
    KeyType::ALL.into_iter().find(|key_type| type_name(*key_type) == name)
}

#[cfg(test)]
mod tests {
    use super::{Condition, KeyHandle};

    #[test]
    fn conditions_are_parsed_in_every_notation() {
        let reference = |number| Ok(Condition::Reference(KeyHandle(number)));
        for word in ["key-reference=0x000000000000001f", "attr.key-reference=0x1f", "key-reference=31"] {
            assert_eq!(word.parse(), reference(31));
        }
        let label = Condition::Attribute("label".to_owned(), "a=b".to_owned());
        assert_eq!("attr.label=a=b".parse(), Ok(label));
        for wrong in
            ["0x1f", "key-reference=web", "label=web", "attr.colour=red", "attr.label", "attr.class=key"]
        {
            assert!(wrong.parse::<Condition>().is_err(), "{wrong}");
        }
    }
}
