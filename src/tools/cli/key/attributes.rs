//! Attributes on the command line: `NAME=VALUE` for a new key, and a name and a value for an existing key.

use std::str::FromStr;

use super::view::ATTRIBUTE_NAMES;
use crate::tools::advice::length_advice;
use crate::tools::cli::response::CliError;
use crate::ui::hex;
use client::ops::{NewKey, Usage};
use protocol::amendment::Amendment;
use protocol::attribute::{Attribute, SetBy, Value};
use protocol::creation::Property;
use protocol::flags::Flags;
use protocol::key::{KeyClass, KeyTemplate, Lifetime};
use protocol::key_id;

/// `NAME=VALUE`, for a new key.
#[derive(Clone, Debug)]
pub(super) struct Setting {
    name: String,
    value: String,
}

impl FromStr for Setting {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let (name, value) = word.split_once('=').ok_or_else(|| format!("{word:?} is not NAME=VALUE"))?;
        if !ATTRIBUTE_NAMES.contains(&name) {
            return Err(format!("no key has an attribute {name:?}"));
        }
        Ok(Self { name: name.to_owned(), value: value.to_owned() })
    }
}

/// Returns the attributes of a new key. A secret key may sign and verify by default. Every other use must be
/// turned on by a setting, such as `encrypt=true`.
pub(super) fn new_key(
    class: KeyClass,
    label: &str,
    lifetime: Lifetime,
    settings: &[Setting],
) -> Result<NewKey, CliError> {
    if let Some(reason) = length_advice(label) {
        return Err(CliError(reason));
    }

    let is_secret = class == KeyClass::Secret;
    let flags = Flags { destroyable: true, sign: is_secret, verify: is_secret, ..Flags::default() };
    let label = label.to_owned();
    let id = String::new();
    let mut template = KeyTemplate { label, id, flags, extractable: true, lifetime };

    for Setting { name, value } in settings {
        let not_settable = || cannot_be_set(name, value);
        if name == "id" {
            template.id = parse_id(value)?;
            continue;
        }
        let is_set = parse_flag(value).ok_or_else(not_settable)?;
        if name == "extractable" && class != KeyClass::Public {
            template.extractable = is_set;
        } else if name == "token" {
            template.lifetime = if is_set { Lifetime::Token } else { Lifetime::Session };
        } else if let Some(target) = settable_flag(&mut template.flags, name, class) {
            *target = is_set;
        } else if name != "modifiable" && fixed_value(name, class) != Some(is_set) {
            return Err(not_settable());
        }
    }

    // The loop has skipped `modifiable`, which is a property and not part of the template. Its last setting counts.
    let modifiable = settings.iter().rfind(|setting| setting.name == "modifiable");
    let is_unmodifiable = modifiable.and_then(|setting| parse_flag(&setting.value)) == Some(false);
    Ok(NewKey { template, properties: Vec::from_iter(is_unmodifiable.then_some(Property::Unmodifiable)) })
}

/// Parses a key's ID, such as `0x01`.
fn parse_id(value: &str) -> Result<String, CliError> {
    let id = hex::parse_prefixed_bytes(value).map(|id| key_id::text(&id));
    id.ok_or_else(|| CliError(format!("id is {value:?}, and must be 0x and hexadecimal digits")))
}

fn cannot_be_set(name: &str, value: &str) -> CliError {
    CliError(format!("Attribute {name} cannot be set to the value {value} by the user for this operation"))
}

pub(super) fn parse_flag(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" => Some(true),
        "false" => Some(false),
        _ => None,
    }
}

/// Returns the flag that a setting names, or `None` if that is no flag which the user may set.
///
/// `wrap` cannot be set for a private key, nor `unwrap` for a public key. Any other use that does not fit the class,
/// such as `sign` for a public key, is accepted here. `create_keys` refuses it if the cluster's type forbids it.
fn settable_flag<'a>(flags: &'a mut Flags, name: &str, class: KeyClass) -> Option<&'a mut bool> {
    match (name, Usage::ALL.into_iter().find(|usage| usage.name() == name)) {
        (_, Some(usage @ (Usage::Wrap | Usage::Unwrap))) if !usage.fits_class(class) => None,
        (_, Some(usage)) => Some(usage.flag(flags)),
        ("destroyable", None) => Some(&mut flags.destroyable),
        ("wrap-with-trusted", None) => Some(&mut flags.wrap_with_trusted),
        (_, None) => None,
    }
}

/// Returns the value of an attribute that the user cannot choose for a new key. A setting that only repeats this
/// value, such as `private=true`, is accepted.
fn fixed_value(name: &str, class: KeyClass) -> Option<bool> {
    match name {
        "private" | "extractable" => Some(true),
        "sensitive" => Some(class != KeyClass::Public),
        "trusted" | "wrap" | "unwrap" => Some(false),
        _ => None,
    }
}

/// Parses a change of an existing key that the Client SDK 3 tools cannot make, and that has a request of its own.
/// Returns `None` for any other change, which [`change`] parses.
pub(super) fn amendment(name: &str, value: &str) -> Result<Option<Amendment>, CliError> {
    Ok(match (name, parse_flag(value)) {
        ("id", _) => Some(Amendment::Id(parse_id(value)?)),
        ("extractable", Some(false)) => Some(Amendment::Unextractable),
        ("modifiable", Some(false)) => Some(Amendment::Unmodifiable),
        _ => None,
    })
}

/// Parses the attribute and the new value for an existing key.
pub(super) fn change(name: &str, value: &str) -> Result<(Attribute, Value), CliError> {
    // Attributes are looked up by their names in the Client SDK 3 tools, such as `OBJ_ATTR_WRAP_WITH_TRUSTED`.
    let sdk3_name = format!("OBJ_ATTR_{}", name.to_uppercase().replace('-', "_"));
    let attribute = Attribute::named(&sdk3_name).filter(|attribute| attribute.set_by() != SetBy::Nobody);
    let value_of = |attribute| match attribute {
        Attribute::Label => Some(Value::Text(value.to_owned())),
        _ => parse_flag(value).map(|is_set| Value::Byte(is_set.into())),
    };
    let change = attribute.and_then(|attribute| Some((attribute, value_of(attribute)?)));
    change.ok_or_else(|| cannot_be_set(name, value))
}

#[cfg(test)]
mod tests {
    use super::{ATTRIBUTE_NAMES, Attribute, KeyClass, Lifetime, Setting, Value, change, new_key};
    use crate::tools::cli::key::view::AttributesView;

    fn new(class: KeyClass, words: &[&str]) -> Result<protocol::key::KeyTemplate, String> {
        let settings: Vec<Setting> = words.iter().map(|word| word.parse().unwrap()).collect();
        new_key(class, "web", Lifetime::Token, &settings)
            .map(|new| new.template)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_new_key_has_the_uses_of_its_settings() {
        let key =
            new(KeyClass::Secret, &["encrypt=true", "sign=false", "extractable=false", "id=0x01"]).unwrap();
        assert!(key.flags.encrypt && key.flags.verify && !key.flags.sign && !key.extractable);
        assert_eq!(key.id, "0x01");
        assert!(!new(KeyClass::Private, &[]).unwrap().flags.sign);
        for (class, word) in [
            (KeyClass::Public, "unwrap=true"),
            (KeyClass::Private, "wrap=true"),
            (KeyClass::Secret, "trusted=true"),
            (KeyClass::Secret, "encrypt=1"),
            (KeyClass::Secret, "local=true"),
        ] {
            let (name, value) = word.split_once('=').unwrap();
            let expected =
                format!("Attribute {name} cannot be set to the value {value} by the user for this operation");
            assert_eq!(new(class, &[word]).err(), Some(expected));
        }
    }

    #[test]
    fn attributes_are_changed_by_their_names() {
        assert_eq!(change("wrap-with-trusted", "true"), Ok((Attribute::WrapWithTrusted, Value::Byte(1))));
        assert_eq!(change("label", "true"), Ok((Attribute::Label, Value::Text("true".to_owned()))));
        assert!(["extractable", "check-value", "x"].iter().all(|name| change(name, "true").is_err()));
    }

    #[test]
    fn every_attribute_in_the_output_can_be_a_filter() {
        let attributes = postcard::from_bytes::<protocol::attribute::Attributes>(&[0; 64]).unwrap();
        let shown = serde_json::to_value(AttributesView::from(&attributes)).unwrap();
        assert!(shown.as_object().unwrap().keys().all(|name| ATTRIBUTE_NAMES.contains(&name.as_str())));
    }
}
