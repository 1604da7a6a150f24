//! Compares two versions of a key, for the warnings of the commands that copy keys.
//!
//! A copy that an HSM accepts need not equal its original. If a CU makes the copy, the destination keeps its own value of
//! `trusted`, and its own restrictions, such as an unextractable key or a higher M value. If a CO makes the copy, the
//! destination keeps only what never ends: an unmodifiable key stays so, and keeps its quorum and templates.
//!
//! A key's *M value* is the number of users who have to approve an operation with the key.

use crate::ui::sanitize::shown;
use protocol::attribute::{Attribute, Attributes, Value};
use protocol::key::KeyDescription;
use protocol::user::UserType;

/// One HSM's version of a key, from its response to `InspectKey`.
pub(crate) type KeyVersion = (KeyDescription, Attributes);

/// The names of a key's users on one HSM.
pub(crate) struct KeyUsers {
    /// `None` if the owner's name is not known.
    pub(crate) owner: Option<String>,
    pub(crate) shared_with: Vec<String>,
}

/// An attribute, or the M value, in which two versions of a key differ.
struct Difference {
    name: String,
    first_value: String,
    second_value: String,
}

/// Describes how a key's copy differs from its original, for example `trusted is false instead of true`. Returns `None`
/// if the attributes and the M value are the same.
pub(crate) fn remaining_differences(original: &KeyVersion, copy: &KeyVersion) -> Option<String> {
    let mut descriptions = Vec::new();
    for Difference { name, first_value: in_copy, second_value: in_original } in differences(copy, original) {
        descriptions.push(format!("{name} is {in_copy} instead of {in_original}"));
    }
    if descriptions.is_empty() { None } else { Some(descriptions.join("; ")) }
}

/// Returns lines that explain why a copy still differs from its original. `copier` is the type of the user who is logged
/// in on the destination, and `source` is the name of the server or cluster that has the original.
pub(crate) fn explain_remaining_differences(
    original: &KeyVersion,
    copy: &KeyVersion,
    copier: UserType,
    source: &str,
) -> Vec<String> {
    let (original_description, original_attributes) = original;
    let (copy_description, copy_attributes) = copy;
    let stays_unmodifiable = copy_attributes.unmodifiable && !original_attributes.unmodifiable;
    let keeps_quorum = copy_description.m_value > original_description.m_value.max(1);
    // Each of those two is one of the differences.
    let differs_otherwise =
        differences(original, copy).len() > usize::from(stays_unmodifiable) + usize::from(keeps_quorum);

    let mut lines = Vec::new();
    if stays_unmodifiable {
        lines.push("No copy makes a key modifiable again.".to_owned());
    }
    if keeps_quorum {
        lines.push("No copy removes or lowers a quorum.".to_owned());
    }
    if differs_otherwise && copier == UserType::Cu {
        lines.push(format!(
            "An owner's copy neither changes trust nor lifts a restriction. If {source} is right, repeat the copy as a CO."
        ));
    }
    lines
}

/// Describes the attributes and the M value that change when `new` replaces `old`, for example
/// `changes extractable from false to true`.
pub(crate) fn key_attribute_changes(old: &KeyVersion, new: &KeyVersion) -> Vec<String> {
    let describe = |Difference { name, first_value, second_value }| {
        format!("changes {name} from {first_value} to {second_value}")
    };
    differences(old, new).into_iter().map(describe).collect()
}

/// Describes how a key's users change when `new` replaces `old`, for example `stops sharing with bob`.
pub(crate) fn key_user_changes(old: &KeyUsers, new: &KeyUsers) -> Vec<String> {
    let mut changes = Vec::new();
    if let (Some(old_owner), Some(new_owner)) = (&old.owner, &new.owner)
        && old_owner != new_owner
    {
        changes.push(format!("changes the owner from {old_owner} to {new_owner}"));
    }

    let added = names_missing_from(&old.shared_with, &new.shared_with);
    if !added.is_empty() {
        changes.push(format!("shares with {}", added.join(", ")));
    }
    let removed = names_missing_from(&new.shared_with, &old.shared_with);
    if !removed.is_empty() {
        changes.push(format!("stops sharing with {}", removed.join(", ")));
    }

    changes
}

/// Returns the names in `candidates` that `list` does not have.
fn names_missing_from<'a>(list: &[String], candidates: &'a [String]) -> Vec<&'a str> {
    candidates.iter().filter(|name| !list.contains(name)).map(String::as_str).collect()
}

/// Compares the attributes and the M value. Wrap and unwrap templates are not compared, because `InspectKey` does not
/// return them.
fn differences(first: &KeyVersion, second: &KeyVersion) -> Vec<Difference> {
    let mut differences = Vec::new();
    for ((name, first_value), (_, second_value)) in named_values(first).into_iter().zip(named_values(second))
    {
        if first_value != second_value {
            differences.push(Difference { name, first_value, second_value });
        }
    }
    differences
}

/// Returns the name and the formatted value of everything that is compared, in the same order for every key.
fn named_values((description, attributes): &KeyVersion) -> Vec<(String, String)> {
    let mut values = Vec::new();
    for attribute in Attribute::DUMPED {
        values.push((plain_name(attribute), format_value(attributes.value(attribute))));
    }
    values.push(("modifiable".to_owned(), (!attributes.unmodifiable).to_string()));
    values.push(("the M value".to_owned(), description.m_value.to_string()));
    values
}

/// Returns an attribute's name as `cloudhsm-cli` spells it: `wrap-with-trusted` for `OBJ_ATTR_WRAP_WITH_TRUSTED`.
fn plain_name(attribute: Attribute) -> String {
    attribute.name().trim_start_matches("OBJ_ATTR_").to_lowercase().replace('_', "-")
}

/// Formats a flag, a label or an ID. Numbers and bytes, such as the length and the modulus, follow from the key's value.
/// They are the same in all versions of a key, so they are left empty.
fn format_value(value: Option<Value>) -> String {
    match value {
        Some(Value::Byte(flag)) => (flag != 0).to_string(),
        Some(Value::Text(text)) => format!("\"{}\"", shown(&text)),
        Some(Value::Number(_) | Value::Bytes(_)) | None => String::new(),
    }
}
