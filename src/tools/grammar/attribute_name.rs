//! The names by which a command line can give a key's attribute. Parsing, completion and translation share them.
//!
//! The tools print names such as `OBJ_ATTR_LABEL`. A typed name needs no `OBJ_ATTR_`, and may have any letter case.

use protocol::attribute::{ALL_ATTRIBUTES, ALL_ATTRIBUTES_NAME, Attribute};

const PREFIX: &str = "obj_attr_";

/// Returns the number that a name stands for: 3 for `label` or `OBJ_ATTR_LABEL`, and [`ALL_ATTRIBUTES`] for `all`.
pub(crate) fn attribute_number(name: &str) -> Option<u32> {
    let name = short_name(name);
    if name == short_name(ALL_ATTRIBUTES_NAME) {
        return Some(ALL_ATTRIBUTES);
    }
    Attribute::ALL
        .iter()
        .copied()
        .find(|attribute| short_name(attribute.name()) == name)
        .map(Attribute::number)
}

/// Returns the form of an attribute's full name that can continue the `typed` text. For `OBJ_ATTR_LABEL`, that is the
/// name itself if nothing or `obj` was typed, and `label` if `la` was typed.
pub(super) fn name_to_complete(full_name: &str, typed: &str) -> String {
    let continues_typed = full_name.starts_with(&typed.to_ascii_uppercase());
    if continues_typed { full_name.to_owned() } else { short_name(full_name) }
}

/// Returns a name in lower case, and without its prefix if it has one.
fn short_name(name: &str) -> String {
    let name = name.to_ascii_lowercase();
    name.trim_prefix(PREFIX).to_owned()
}
