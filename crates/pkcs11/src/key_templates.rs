//! The templates that a key has for other keys: `CKA_WRAP_TEMPLATE` and `CKA_UNWRAP_TEMPLATE`.
//!
//! This module converts these templates between PKCS #11's encoding and the HSMs'. It also has [`reader`], through
//! which `C_GetAttributeValue` reads all attributes of a key, including the templates.

use std::sync::Arc;

use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_OBJECT_HANDLE, CK_ULONG, CKA_CLASS, CKA_MODIFIABLE, CKA_UNWRAP_TEMPLATE, CKA_VALUE,
    CKA_WRAP_TEMPLATE,
};
use der::Decode;
use pkcs8::spki::SubjectPublicKeyInfoRef;

use protocol::attribute::{Attribute, Attributes, Value};
use protocol::creation::Property;
use protocol::key::{KeyClass, KeyType};
use protocol::key_id;
use protocol::key_templates::{KeyTemplates, Values};
use protocol::restriction::Rule;

use crate::attributes::{self, Content};
use crate::error::Error;
use crate::slot::Slot;
use crate::template::{self, Template};

impl Template<'_> {
    /// Returns the properties of a new key of this class and type. Properties are the settings for which a
    /// [`protocol::key::KeyTemplate`] has no field: here, the wrap and unwrap templates, and a false `CKA_MODIFIABLE`.
    pub(crate) fn properties(&self, key: (KeyClass, KeyType)) -> Result<Vec<Property>, Error> {
        let mut properties = Vec::new();
        let templates = self.key_templates(key)?;
        if !templates.is_empty() {
            properties.push(Property::Templates(templates));
        }
        if self.bytes(CKA_MODIFIABLE) == Some(&[0]) {
            properties.push(Property::Unmodifiable);
        }
        Ok(properties)
    }

    /// Returns the wrap and unwrap templates of a new key.
    fn key_templates(&self, (class, key_type): (KeyClass, KeyType)) -> Result<KeyTemplates, Error> {
        let mut templates = KeyTemplates::default();
        for (kind, values) in self.nested() {
            let target = match (*kind, class) {
                _ if key_type == KeyType::GenericSecret => return Err(Error::TemplateInconsistent.at(*kind)),
                (CKA_WRAP_TEMPLATE, KeyClass::Public | KeyClass::Secret) => &mut templates.wrap,
                (CKA_UNWRAP_TEMPLATE, KeyClass::Private | KeyClass::Secret) => &mut templates.unwrap,
                _ => return Err(Error::TemplateInconsistent.at(*kind)),
            };
            // The HSMs' templates cannot contain `CKA_MODIFIABLE`. The value true is the default, so it is left out
            // here. `from_pkcs11` refuses any other value.
            let values = values.iter().filter(|(kind, value)| (*kind, *value) != (CKA_MODIFIABLE, &[1]));
            *target = values
                .map(|(kind, value)| from_pkcs11(*kind, value).map_err(|error| error.at(*kind)))
                .collect::<Result<_, _>>()?;
        }
        Ok(templates)
    }
}

/// Returns a function that reads one attribute of a key for `C_GetAttributeValue`. `kinds` lists all attributes that
/// the call requests.
///
/// Most values come from `key`. The two templates and the value of a public ML-DSA key are not in `key`, so the
/// function requests them from an HSM when they are read.
pub(crate) fn reader(
    slot: &Slot,
    handle: CK_OBJECT_HANDLE,
    key: Arc<Attributes>,
    kinds: &[CK_ATTRIBUTE_TYPE],
) -> impl Fn(CK_ATTRIBUTE_TYPE) -> Result<Content, Error> {
    let fetch_template = move |kind| -> Result<_, Error> {
        let templates = slot.client.key_templates(&slot.object(handle)?.key)?;
        Ok(if kind == CKA_WRAP_TEMPLATE { templates.wrap } else { templates.unwrap })
    };

    let read = move |kind, key: &Attributes| match (kind, key.class) {
        (CKA_VALUE, KeyClass::Public) if key.key_type == KeyType::MlDsa => {
            let spki = slot.client.public_key(&slot.object(handle)?.key)?;
            Ok(Content::Bytes(
                SubjectPublicKeyInfoRef::from_der(&spki)?.subject_public_key.raw_bytes().to_vec(),
            ))
        }
        (CKA_WRAP_TEMPLATE, KeyClass::Private) | (CKA_UNWRAP_TEMPLATE, KeyClass::Public) => {
            Err(Error::AttributeTypeInvalid)
        }
        (CKA_WRAP_TEMPLATE | CKA_UNWRAP_TEMPLATE, _) => {
            Ok(Content::Template(to_pkcs11(&fetch_template(kind)?)))
        }
        _ => attributes::value(key, kind).map(Content::Bytes),
    };

    // Language bindings probe every key: they request its class together with attributes that it may not have, and
    // expect some of those to fail. A probe is therefore not reported as something that AWS would reject.
    let is_probe = kinds.contains(&CKA_CLASS);
    move |kind| match read(kind, &key) {
        content if !attributes::is_unreadable_at_aws(kind, &key) => content,
        // In the remaining cases, the key lacks the attribute at AWS. A cluster that imitates one of AWS's HSM types
        // refuses the attribute. Any other cluster returns the result, and `enforce` notes the difference if a report
        // of such differences was requested.
        Ok(content) if is_probe && !slot.has_aws_type() => Ok(content),
        Ok(content) => slot.enforce(Rule::UnlistedAttribute, Error::AttributeTypeInvalid).map(|()| content),
        Err(_) if slot.has_aws_type() => Err(Error::AttributeTypeInvalid),
        Err(error) => Err(error),
    }
}

/// Converts an attribute from PKCS #11's encoding to the HSMs'.
fn from_pkcs11(kind: CK_ATTRIBUTE_TYPE, value: &[u8]) -> Result<(Attribute, Value), Error> {
    let attribute =
        u32::try_from(kind).ok().and_then(Attribute::numbered).ok_or_else(|| Error::misplaced(kind))?;
    let value = match attribute {
        Attribute::Class | Attribute::KeyType => {
            Value::Byte(u8::try_from(template::number(value)?).map_err(|_| Error::AttributeValueInvalid)?)
        }
        Attribute::ValueLen => Value::Number(template::number(value)?),
        Attribute::Label => Value::Text(template::text(value)?.to_owned()),
        Attribute::Id => Value::Text(key_id::text(value)),
        Attribute::Modulus
        | Attribute::ModulusBits
        | Attribute::PublicExponent
        | Attribute::Kcv
        | Attribute::WrapTemplate
        | Attribute::UnwrapTemplate => return Err(Error::TemplateInconsistent),
        Attribute::Token
        | Attribute::Private
        | Attribute::Trusted
        | Attribute::Sensitive
        | Attribute::Encrypt
        | Attribute::Decrypt
        | Attribute::Wrap
        | Attribute::Unwrap
        | Attribute::Sign
        | Attribute::Verify
        | Attribute::Derive
        | Attribute::Local
        | Attribute::Extractable
        | Attribute::NeverExtractable
        | Attribute::AlwaysSensitive
        | Attribute::Destroyable
        | Attribute::WrapWithTrusted => Value::Byte(template::flag(value)?.into()),
    };
    Ok((attribute, value))
}

/// Converts attributes from the HSMs' encoding to PKCS #11's.
pub(crate) fn to_pkcs11(values: &Values) -> Vec<(CK_ATTRIBUTE_TYPE, Vec<u8>)> {
    let number = |number: u32| CK_ULONG::from(number).to_ne_bytes().to_vec();
    let bytes = |attribute: &Attribute, value: &Value| match (attribute, value) {
        (Attribute::Class | Attribute::KeyType, Value::Byte(value)) => number((*value).into()),
        (_, Value::Byte(flag)) => vec![*flag],
        (_, Value::Number(value)) => number(*value),
        (Attribute::Id, Value::Text(id)) => key_id::bytes(id),
        (_, Value::Text(text)) => text.clone().into_bytes(),
        (_, Value::Bytes(bytes)) => bytes.clone(),
    };
    values.iter().map(|(attribute, value)| (attribute.number().into(), bytes(attribute, value))).collect()
}
