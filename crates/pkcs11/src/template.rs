//! Interprets the templates (arrays of `CK_ATTRIBUTE`) that an application passes, to search for objects or to describe
//! a new key. In this crate, the type of an attribute, such as `CKA_LABEL`, is called its `kind`.

use std::collections::BTreeMap;

use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_ULONG, CKA_ALWAYS_SENSITIVE, CKA_CHECK_VALUE, CKA_CLASS, CKA_DESTROYABLE,
    CKA_EXTRACTABLE, CKA_ID, CKA_KEY_GEN_MECHANISM, CKA_KEY_TYPE, CKA_LABEL, CKA_LOCAL, CKA_MODIFIABLE,
    CKA_MODULUS, CKA_NEVER_EXTRACTABLE, CKA_PRIVATE, CKA_SENSITIVE, CKA_SIGN_RECOVER, CKA_TOKEN, CKA_TRUSTED,
    CKA_VERIFY_RECOVER, CKA_WRAP_WITH_TRUSTED,
};

use client::Restrictions;
use client::ops::Usage;
use protocol::attribute::Attributes;
use protocol::flags::Flags;
use protocol::key::{FindKeys, KeyClass, KeyTemplate, KeyType, Lifetime};
use protocol::key_id;
use protocol::restriction::Rule;

use crate::abi::{Attribute, is_template};
use crate::error::Error;
use crate::{attributes, names};

/// A template: attributes and their values.
pub(crate) struct Template<'a> {
    /// The attributes whose value is plain bytes.
    values: Values<'a>,
    /// The attributes whose value is itself a template: `CKA_WRAP_TEMPLATE` and `CKA_UNWRAP_TEMPLATE`.
    nested: Vec<(CK_ATTRIBUTE_TYPE, Values<'a>)>,
}

type Values<'a> = Vec<(CK_ATTRIBUTE_TYPE, &'a [u8])>;

impl<'a> Template<'a> {
    pub(crate) fn read(attributes: &'a [Attribute]) -> Result<Self, Error> {
        let (nested, plain): (Vec<_>, Vec<_>) =
            attributes.iter().partition(|attribute| is_template(attribute.kind()));
        let nested_values = |attribute: &'a Attribute| {
            let inner = attribute.nested()?;
            Ok((attribute.kind(), inner.iter().map(plain_value).collect::<Result<_, _>>()?))
        };
        Ok(Self {
            values: plain.into_iter().map(plain_value).collect::<Result<_, _>>()?,
            nested: nested.into_iter().map(nested_values).collect::<Result<_, Error>>()?,
        })
    }

    /// Reads the template of an object that is created or changed, and refuses two different values for one attribute.
    pub(crate) fn consistent(attributes: &'a [Attribute]) -> Result<Self, Error> {
        let template = Self::read(attributes)?;
        let conflict = conflict(&template.values)
            .or_else(|| conflict(&template.nested))
            .or_else(|| template.nested.iter().find_map(|(_, values)| conflict(values)));
        conflict.map_or(Ok(template), |kind| Err(Error::TemplateInconsistent.at(kind)))
    }

    /// Iterates over the types of the attributes.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = CK_ATTRIBUTE_TYPE> {
        self.values.iter().map(|(kind, _)| *kind).chain(self.nested.iter().map(|(kind, _)| *kind))
    }

    /// Returns the attributes whose value is a template, with their content.
    pub(crate) fn nested(&self) -> &[(CK_ATTRIBUTE_TYPE, Values<'a>)] {
        &self.nested
    }

    /// Returns a copy with more attributes. Fails if the template has other values for them.
    pub(crate) fn with<'b>(
        &'b self,
        more: &'b [(CK_ATTRIBUTE_TYPE, Vec<u8>)],
    ) -> Result<Template<'b>, Error> {
        let mut values = self.values.clone();
        for (kind, value) in more {
            match self.bytes(*kind) {
                None => values.push((*kind, value)),
                Some(given) if given == value => {}
                Some(_) => return Err(Error::TemplateInconsistent.at(*kind)),
            }
        }
        Ok(Template { values, nested: self.nested.clone() })
    }

    /// Returns whether an object has all values of the template. `value_of` returns the object's value of an attribute.
    /// A template that contains a nested template matches no object.
    pub(crate) fn all(&self, value_of: impl Fn(CK_ATTRIBUTE_TYPE) -> Result<Vec<u8>, Error>) -> bool {
        let has = |(kind, value): &(_, &[u8])| value_of(*kind).is_ok_and(|actual| actual == *value);
        self.nested.is_empty() && self.values.iter().all(has)
    }

    pub(crate) fn bytes(&self, kind: CK_ATTRIBUTE_TYPE) -> Option<&'a [u8]> {
        self.values.iter().find(|(given, _)| *given == kind).map(|(_, value)| *value)
    }

    /// Returns the value of a required attribute.
    pub(crate) fn required(&self, kind: CK_ATTRIBUTE_TYPE) -> Result<&'a [u8], Error> {
        self.bytes(kind).ok_or_else(|| Error::TemplateIncomplete.at(kind))
    }

    /// Parses the value of a required attribute.
    pub(crate) fn parsed<T>(
        &self,
        kind: CK_ATTRIBUTE_TYPE,
        parse: impl FnOnce(&'a [u8]) -> Option<T>,
    ) -> Result<T, Error> {
        parse(self.required(kind)?).ok_or_else(|| Error::AttributeValueInvalid.at(kind))
    }

    pub(crate) fn number(&self, kind: CK_ATTRIBUTE_TYPE) -> Result<u32, Error> {
        self.parsed(kind, |value| number(value).ok())
    }

    pub(crate) fn class(&self) -> Result<KeyClass, Error> {
        self.parsed(CKA_CLASS, class)
    }

    pub(crate) fn key_type(&self) -> Result<KeyType, Error> {
        self.parsed(CKA_KEY_TYPE, key_type)
    }

    /// Returns the attributes of a new key of this class and type. `flags` are the uses that the key has unless the
    /// template says otherwise. `consumed` are the attributes to skip because the caller has read them already, such as
    /// `CKA_VALUE_LEN`.
    pub(crate) fn for_new(
        &self,
        restrictions: &Restrictions<'_>,
        (key_class, key_type): (KeyClass, KeyType),
        flags: Flags,
        consumed: &[CK_ATTRIBUTE_TYPE],
    ) -> Result<KeyTemplate, Error> {
        let label = String::new();
        let id = String::new();
        let lifetime = Lifetime::Session;
        let flags = Flags { destroyable: true, ..flags };
        let mut new = KeyTemplate { label, id, flags, extractable: true, lifetime };
        for (kind, value) in self.values.iter().filter(|(kind, _)| !consumed.contains(kind)) {
            apply(&mut new, (key_class, key_type), *kind, value).map_err(|error| error.at(*kind))?;
        }
        // `apply` tolerates some flags that only keys of another class have, such as a false `CKA_SIGN` for a public
        // key. A cluster that emulates AWS's restrictions refuses them.
        let is_of_other_class = |kind: &CK_ATTRIBUTE_TYPE| match *kind {
            CKA_SENSITIVE | CKA_EXTRACTABLE => key_class == KeyClass::Public,
            kind => attributes::is_of_other_class(kind, key_class),
        };
        if let Some(kind) = self.kinds().find(is_of_other_class) {
            restrictions.enforce(Rule::FlagOfOtherClass).map_err(|_| Error::TemplateInconsistent.at(kind))?;
        }
        Ok(new)
    }

    /// Works like [`for_new`](Self::for_new), for a key that is imported or unwrapped.
    pub(crate) fn for_import(
        &self,
        restrictions: &Restrictions<'_>,
        (key_class, key_type): (KeyClass, KeyType),
        consumed: &[CK_ATTRIBUTE_TYPE],
    ) -> Result<KeyTemplate, Error> {
        // A cluster that emulates AWS's restrictions refuses an EC key that may encrypt, decrypt, wrap or unwrap.
        if key_type == KeyType::Ec
            && let Err(error) = self.forbid_usage(Usage::needs_cipher)
        {
            restrictions.enforce(Rule::CipherUsageOfImportedEcKey).map_err(|_| error)?;
        }
        self.for_new(restrictions, (key_class, key_type), Flags::default(), consumed)
    }

    /// Refuses a template that permits one of the forbidden uses.
    pub(crate) fn forbid_usage(&self, is_forbidden: impl Fn(Usage) -> bool) -> Result<(), Error> {
        let mut forbidden =
            Usage::ALL.into_iter().filter(|usage| is_forbidden(*usage)).map(names::usage_attribute);
        let permitted = forbidden.find(|kind| self.bytes(*kind) == Some(&[1]));
        permitted.map_or(Ok(()), |kind| Err(Error::TemplateInconsistent.at(kind)))
    }
}

/// Applies one attribute to a new key.
fn apply(
    new: &mut KeyTemplate,
    (new_class, new_type): (KeyClass, KeyType),
    kind: CK_ATTRIBUTE_TYPE,
    value: &[u8],
) -> Result<(), Error> {
    let invalid = Error::AttributeValueInvalid;
    match kind {
        CKA_CLASS => ensure(class(value).ok_or(invalid)? == new_class, Error::TemplateInconsistent)?,
        CKA_KEY_TYPE => ensure(key_type(value).ok_or(invalid)? == new_type, Error::TemplateInconsistent)?,
        CKA_LABEL => new.label = text(value)?.to_owned(),
        CKA_ID => new.id = key_id::text(value),
        CKA_TOKEN => new.lifetime = if flag(value)? { Lifetime::Token } else { Lifetime::Session },
        CKA_PRIVATE => ensure(flag(value)?, Error::NotPrivate)?,
        // The value is only validated here. `Template::properties` turns it into a property of the key.
        CKA_MODIFIABLE => _ = flag(value)?,
        CKA_TRUSTED => ensure(!flag(value)?, Error::Trusted)?,
        // A public key has no secret to protect, but programs pass these attributes for both keys of a pair. So the
        // value is validated, and then ignored.
        CKA_SENSITIVE | CKA_EXTRACTABLE if new_class == KeyClass::Public => _ = flag(value)?,
        CKA_SENSITIVE => ensure(flag(value)?, Error::NotSensitive)?,
        CKA_EXTRACTABLE => new.extractable = flag(value)?,
        CKA_LOCAL
        | CKA_ALWAYS_SENSITIVE
        | CKA_NEVER_EXTRACTABLE
        | CKA_CHECK_VALUE
        | CKA_KEY_GEN_MECHANISM => {
            return Err(Error::AttributeReadOnly);
        }
        _ => match (settable_flag(&mut new.flags, kind, (new_class, new_type)), kind) {
            (Some(target), _) => *target = flag(value)?,
            // PKCS #11 bindings for other languages send every usage flag, whatever the key. So a flag that this key
            // cannot have is accepted if it is false.
            (None, CKA_SIGN_RECOVER | CKA_VERIFY_RECOVER) if value == [0] => {}
            (None, _) if value == [0] && names::usage(kind).is_some() => {}
            (None, _) => return Err(Error::misplaced(kind)),
        },
    }
    Ok(())
}

/// Returns an attribute that is repeated with a different value.
fn conflict<T: PartialEq>(values: &[(CK_ATTRIBUTE_TYPE, T)]) -> Option<CK_ATTRIBUTE_TYPE> {
    let mut seen = BTreeMap::new();
    values
        .iter()
        .find(|(kind, value)| seen.insert(kind, value).is_some_and(|earlier| earlier != value))
        .map(|(kind, _)| *kind)
}

/// Returns the type and value of an attribute, which must not be a nested template.
fn plain_value(attribute: &Attribute) -> Result<(CK_ATTRIBUTE_TYPE, &[u8]), Error> {
    ensure(!is_template(attribute.kind()), Error::TemplateInconsistent)?;
    Ok((attribute.kind(), attribute.bytes()?))
}

/// Returns the flag for an attribute, if keys of this class and type may have it.
fn settable_flag(
    flags: &mut Flags,
    kind: CK_ATTRIBUTE_TYPE,
    (class, key_type): (KeyClass, KeyType),
) -> Option<&mut bool> {
    match kind {
        CKA_DESTROYABLE => Some(&mut flags.destroyable),
        CKA_WRAP_WITH_TRUSTED if class != KeyClass::Public => Some(&mut flags.wrap_with_trusted),
        _ => names::usage(kind)
            .filter(|usage| usage.is_accepted(class, key_type))
            .map(|usage| usage.flag(flags)),
    }
}

/// The criteria of `C_FindObjects`. HSMs can search by a few attributes only, such as the class and the label. The
/// library compares any other attributes of the template itself.
pub(crate) struct SearchCriteria<'a> {
    /// The part of the template that HSMs compare. It is `None` if no token key can match, as in a search for
    /// certificates.
    pub(crate) for_token_keys: Option<FindKeys>,
    /// Whether HSMs compare the whole template.
    pub(crate) is_compared_by_hsms: bool,
    /// The application's template.
    pub(crate) template: Template<'a>,
}

impl<'a> SearchCriteria<'a> {
    pub(crate) fn new(template: Template<'a>) -> Self {
        let mut find = FindKeys { lifetime: Some(Lifetime::Token), ..FindKeys::default() };
        let mut can_match = template.nested.is_empty() && conflict(&template.values).is_none();
        let mut is_compared_by_hsms = true;
        for (kind, value) in &template.values {
            can_match &= match *kind {
                CKA_CLASS => set_criterion(&mut find.class, class(value)),
                CKA_KEY_TYPE => set_criterion(&mut find.key_type, key_type(value)),
                CKA_LABEL => set_criterion(&mut find.label, text(value).ok().map(str::to_owned)),
                CKA_ID => set_criterion(&mut find.id, Some(key_id::text(value))),
                CKA_MODULUS => set_criterion(&mut find.modulus, Some(value.to_vec())),
                CKA_TOKEN => *value == [1],
                _ => {
                    is_compared_by_hsms = false;
                    true
                }
            };
        }
        Self { for_token_keys: can_match.then_some(find), is_compared_by_hsms, template }
    }

    /// Returns whether a key has all values of the template.
    pub(crate) fn matches(&self, key: &Attributes) -> bool {
        self.template.all(|kind| attributes::value(key, kind))
    }
}

/// Sets one criterion of a search. `value` is `None` if no key can have the application's value, and the result is then
/// false.
fn set_criterion<T>(target: &mut Option<T>, value: Option<T>) -> bool {
    *target = value;
    target.is_some()
}

fn ensure(holds: bool, error: Error) -> Result<(), Error> {
    if holds { Ok(()) } else { Err(error) }
}

/// Parses a `CK_BBOOL`.
pub(crate) fn flag(value: &[u8]) -> Result<bool, Error> {
    match value {
        [0] => Ok(false),
        [1] => Ok(true),
        _ => Err(Error::AttributeValueInvalid),
    }
}

/// Parses a `CK_ULONG` that fits in 32 bits.
pub(crate) fn number(value: &[u8]) -> Result<u32, Error> {
    let number = <[u8; size_of::<CK_ULONG>()]>::try_from(value).map(CK_ULONG::from_ne_bytes);
    number.ok().and_then(|number| u32::try_from(number).ok()).ok_or(Error::AttributeValueInvalid)
}

pub(crate) fn text(value: &[u8]) -> Result<&str, Error> {
    std::str::from_utf8(value).map_err(|_| Error::AttributeValueInvalid)
}

fn class(value: &[u8]) -> Option<KeyClass> {
    let number = number(value).ok()?;
    [KeyClass::Public, KeyClass::Private, KeyClass::Secret].into_iter().find(|class| class.number() == number)
}

fn key_type(value: &[u8]) -> Option<KeyType> {
    let number = number(value).ok()?;
    KeyType::ALL.into_iter().find(|key_type| key_type.number() == number)
}
