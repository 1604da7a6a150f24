//! Key attributes, numbered as in PKCS #11, and the operations on them.

use serde::{Deserialize, Serialize};

use super::curve::Curve;
use super::key_handle::KeyHandle;
use super::key_type::{KeyClass, KeyType};
use super::metadata::{Access, RequestMetadata};
use super::service::Service;

/// Requests all attributes of a key that the caller may use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadAttributes {
    /// The key, which must be the caller's own, shared with the caller, or public.
    pub handle: KeyHandle,
}

impl RequestMetadata for ReadAttributes {}

/// Changes an attribute of a key. The owner sets most attributes; a CO sets only `OBJ_ATTR_TRUSTED`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SetAttribute {
    /// The key: the caller's own or, for a CO, any.
    pub handle: KeyHandle,
    /// The attribute, which must be settable.
    pub attribute: Attribute,
    /// The new value.
    pub value: Value,
}

impl RequestMetadata for SetAttribute {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }

    fn access(&self, _listed: Access) -> Access {
        match self.attribute.set_by() {
            SetBy::Officer => Access::Officer,
            // Let the owner's request through, so that the HSM can report the attribute as read-only.
            SetBy::Owner | SetBy::Nobody => Access::CryptoUser,
        }
    }

    /// A change to a key may need the approval of the key's users. They have no say in whether a CO trusts the key, so
    /// that change belongs to no quorum service.
    fn service(&self, listed: Option<Service>) -> Option<Service> {
        match self.attribute.set_by() {
            SetBy::Officer => None,
            SetBy::Owner | SetBy::Nobody => listed,
        }
    }
}

/// The properties and permitted uses of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in PKCS #11")]
pub struct Attributes {
    pub class: KeyClass,
    pub key_type: KeyType,
    /// Whether the key outlives its session.
    pub token: bool,
    /// The label, which need not be unique.
    pub label: String,
    /// The ID, or an empty string. It need not be unique: both keys of a pair may share it, and `cloudhsm-cli` can
    /// create several keys of one class with the same ID.
    pub id: String,
    /// Whether a CO has marked the key as a trusted wrapping key.
    pub trusted: bool,
    /// Whether the value never leaves the HSM in plaintext.
    pub sensitive: bool,
    pub encrypt: bool,
    pub decrypt: bool,
    pub wrap: bool,
    pub unwrap: bool,
    pub sign: bool,
    pub verify: bool,
    pub derive: bool,
    /// Whether the key may be wrapped.
    pub extractable: bool,
    /// Whether the key was generated in this cluster or a clone of it.
    pub local: bool,
    /// Whether the key has never been extractable.
    pub never_extractable: bool,
    /// Whether the key has always been sensitive.
    pub always_sensitive: bool,
    /// Whether the key may be deleted.
    pub destroyable: bool,
    /// Whether only a trusted key may wrap this key.
    pub wrap_with_trusted: bool,
    /// The length in bytes. For an RSA key, this is twice the length of the modulus, as AWS reports it. For an EC key,
    /// it is [`Curve::key_length`].
    pub value_len: u32,
    /// The key check value: the first bytes of an encrypted zero block for a symmetric key, or of the public
    /// key's SHA-1 for a pair. A generic secret has none.
    pub kcv: Option<[u8; 3]>,
    /// The modulus of an RSA key, or the point of an EC key.
    pub modulus: Option<Vec<u8>>,
    /// The size in bits of an RSA key's modulus or an EC key's field.
    pub modulus_bits: Option<u32>,
    /// The public exponent of an RSA key.
    pub public_exponent: Option<Vec<u8>>,
    /// Whether `CKA_MODIFIABLE` is false. HSMs store this in the
    /// [`KeyProperties`](super::key_properties::KeyProperties). This field is filled in only in the reply to
    /// [`InspectKey`](super::amendment::InspectKey).
    #[serde(skip)]
    pub unmodifiable: bool,
}

impl Attributes {
    /// Returns the curve of an EC key. No attribute names the curve, but `value_len` differs for each curve.
    #[must_use]
    pub fn curve(&self) -> Option<Curve> {
        Curve::ALL
            .into_iter()
            .find(|curve| self.key_type == KeyType::Ec && curve.key_length() == self.value_len)
    }

    /// Returns whether the key may decrypt data. The attribute `decrypt` has no effect on a public key, or on a
    /// private key of another type than RSA.
    #[must_use]
    pub fn can_decrypt(&self) -> bool {
        let is_private_rsa = self.class == KeyClass::Private && self.key_type == KeyType::Rsa;
        self.decrypt && (self.class == KeyClass::Secret || is_private_rsa)
    }

    /// Returns whether this is an Ed25519 key, which is the only curve with a 255-bit field.
    #[must_use]
    pub fn is_ed25519(&self) -> bool {
        self.key_type == KeyType::Ec && self.modulus_bits == Some(ED25519_BITS)
    }
}

/// The field size of Ed25519, in bits.
pub const ED25519_BITS: u32 = 255;

/// The value of one attribute.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Value {
    /// A one-byte value: a flag, a class or a key type.
    Byte(u8),
    /// A four-byte value.
    Number(u32),
    /// A label or an ID.
    Text(String),
    /// A key check value, a modulus or an exponent.
    Bytes(Vec<u8>),
}

/// The users who may set an attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetBy {
    /// The key's owner.
    Owner,
    /// A CO.
    Officer,
    /// No one: the attribute is read-only.
    Nobody,
}

/// Defines [`Attribute`]. Each row has a variant, its number, its name in the tools, and who may set it.
macro_rules! attributes {
    ($($name:ident = $number:literal, $text:literal, $set_by:ident;)*) => {
        /// A key attribute.
        ///
        /// New variants must be appended: their order is the wire format.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each is the field of that name, in `Attributes`")]
        pub enum Attribute { $($name,)* }

        impl Attribute {
            /// All attributes, in the order in which the command `listAttributes` shows them.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the numeric value that PKCS #11 assigns.
            #[must_use]
            pub fn number(self) -> u32 {
                match self { $(Self::$name => $number,)* }
            }

            /// Returns the name that the tools show.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }

            /// Returns who may change the attribute.
            #[must_use]
            pub fn set_by(self) -> SetBy {
                match self { $(Self::$name => SetBy::$set_by,)* }
            }
        }
    };
}

attributes! {
    Class            = 0,   "OBJ_ATTR_CLASS",             Nobody;
    Token            = 1,   "OBJ_ATTR_TOKEN",             Owner;
    Private          = 2,   "OBJ_ATTR_PRIVATE",           Nobody;
    Label            = 3,   "OBJ_ATTR_LABEL",             Owner;
    Trusted          = 134, "OBJ_ATTR_TRUSTED",           Officer;
    KeyType          = 256, "OBJ_ATTR_KEY_TYPE",          Nobody;
    Id               = 258, "OBJ_ATTR_ID",                Nobody;
    Sensitive        = 259, "OBJ_ATTR_SENSITIVE",         Nobody;
    Encrypt          = 260, "OBJ_ATTR_ENCRYPT",           Owner;
    Decrypt          = 261, "OBJ_ATTR_DECRYPT",           Owner;
    Wrap             = 262, "OBJ_ATTR_WRAP",              Owner;
    Unwrap           = 263, "OBJ_ATTR_UNWRAP",            Owner;
    Sign             = 264, "OBJ_ATTR_SIGN",              Owner;
    Verify           = 266, "OBJ_ATTR_VERIFY",            Owner;
    Derive           = 268, "OBJ_ATTR_DERIVE",            Owner;
    Local            = 355, "OBJ_ATTR_LOCAL",             Nobody;
    Modulus          = 288, "OBJ_ATTR_MODULUS",           Nobody;
    ModulusBits      = 289, "OBJ_ATTR_MODULUS_BITS",      Nobody;
    PublicExponent   = 290, "OBJ_ATTR_PUBLIC_EXPONENT",   Nobody;
    ValueLen         = 353, "OBJ_ATTR_VALUE_LEN",         Nobody;
    Extractable      = 354, "OBJ_ATTR_EXTRACTABLE",       Nobody;
    NeverExtractable = 356, "OBJ_ATTR_NEVER_EXTRACTABLE", Nobody;
    AlwaysSensitive  = 357, "OBJ_ATTR_ALWAYS_SENSITIVE",  Nobody;
    Destroyable      = 370, "OBJ_ATTR_DESTROYABLE",       Owner;
    Kcv              = 371, "OBJ_ATTR_KCV",               Nobody;
    WrapWithTrusted  = 528, "OBJ_ATTR_WRAP_WITH_TRUSTED", Owner;
    // Applications read the templates with `ReadKeyTemplates`. How AWS's tools print them is unknown.
    WrapTemplate     = 1_073_742_353, "OBJ_ATTR_WRAP_TEMPLATE",   Nobody;
    UnwrapTemplate   = 1_073_742_354, "OBJ_ATTR_UNWRAP_TEMPLATE", Nobody;
}

/// The number that stands for all attributes.
pub const ALL_ATTRIBUTES: u32 = 512;

/// The name of [`ALL_ATTRIBUTES`].
pub const ALL_ATTRIBUTES_NAME: &str = "OBJ_ATTR_ALL";

impl Attribute {
    /// The attributes that the tools show when asked for [`ALL_ATTRIBUTES`], in AWS's order.
    pub const DUMPED: [Self; 26] = [
        Self::Class,
        Self::KeyType,
        Self::Token,
        Self::Private,
        Self::Encrypt,
        Self::Decrypt,
        Self::Wrap,
        Self::Unwrap,
        Self::Sign,
        Self::Verify,
        Self::Local,
        Self::Sensitive,
        Self::Extractable,
        Self::Label,
        Self::Id,
        Self::ValueLen,
        Self::Kcv,
        Self::Modulus,
        Self::ModulusBits,
        Self::PublicExponent,
        Self::Trusted,
        Self::WrapWithTrusted,
        Self::Destroyable,
        Self::Derive,
        Self::AlwaysSensitive,
        Self::NeverExtractable,
    ];

    /// Returns the attribute with this number.
    #[must_use]
    pub fn numbered(number: u32) -> Option<Self> {
        Self::ALL.iter().copied().find(|attribute| attribute.number() == number)
    }

    /// Returns the attribute with exactly this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|attribute| attribute.name() == name)
    }
}

impl Attributes {
    /// Returns the value of an attribute, or `None` if this type of key does not have it.
    #[must_use]
    pub fn value(&self, attribute: Attribute) -> Option<Value> {
        let byte = |number: u32| u8::try_from(number).ok().map(Value::Byte);
        match attribute {
            Attribute::Class => byte(self.class.number()),
            Attribute::KeyType => byte(self.key_type.number()),
            // Every key requires a login.
            Attribute::Private => byte(1),
            Attribute::Label => Some(Value::Text(self.label.clone())),
            Attribute::Id => Some(Value::Text(self.id.clone())),
            Attribute::Modulus => self.modulus.clone().map(Value::Bytes),
            Attribute::ModulusBits => self.modulus_bits.map(Value::Number),
            Attribute::PublicExponent => self.public_exponent.clone().map(Value::Bytes),
            Attribute::ValueLen => Some(Value::Number(self.value_len)),
            Attribute::Kcv => self.kcv.map(|kcv| Value::Bytes(kcv.to_vec())),
            flag => self.flag(flag).and_then(|is_set| byte(u32::from(is_set))),
        }
    }

    /// Sets a flag, the label or the ID. Returns `None` if the attribute is none of these, or the value is
    /// invalid for it.
    pub fn set(&mut self, attribute: Attribute, value: &Value) -> Option<()> {
        match value {
            Value::Text(text) if attribute == Attribute::Label => self.label.clone_from(text),
            Value::Text(text) if attribute == Attribute::Id => self.id.clone_from(text),
            Value::Byte(flag @ (0 | 1)) => *self.flag_mut(attribute)? = *flag == 1,
            Value::Text(_) | Value::Byte(_) | Value::Number(_) | Value::Bytes(_) => return None,
        }
        Some(())
    }

    /// Returns the value of a Boolean attribute. The clone lets this share the list in `flag_mut`.
    fn flag(&self, attribute: Attribute) -> Option<bool> {
        self.clone().flag_mut(attribute).copied()
    }

    pub(crate) fn flag_mut(&mut self, attribute: Attribute) -> Option<&mut bool> {
        Some(match attribute {
            Attribute::Token => &mut self.token,
            Attribute::Trusted => &mut self.trusted,
            Attribute::Sensitive => &mut self.sensitive,
            Attribute::Encrypt => &mut self.encrypt,
            Attribute::Decrypt => &mut self.decrypt,
            Attribute::Wrap => &mut self.wrap,
            Attribute::Unwrap => &mut self.unwrap,
            Attribute::Sign => &mut self.sign,
            Attribute::Verify => &mut self.verify,
            Attribute::Derive => &mut self.derive,
            Attribute::Local => &mut self.local,
            Attribute::Extractable => &mut self.extractable,
            Attribute::NeverExtractable => &mut self.never_extractable,
            Attribute::AlwaysSensitive => &mut self.always_sensitive,
            Attribute::Destroyable => &mut self.destroyable,
            Attribute::WrapWithTrusted => &mut self.wrap_with_trusted,
            Attribute::Class
            | Attribute::Private
            | Attribute::Label
            | Attribute::KeyType
            | Attribute::Id
            | Attribute::Modulus
            | Attribute::ModulusBits
            | Attribute::PublicExponent
            | Attribute::ValueLen
            | Attribute::Kcv
            | Attribute::WrapTemplate
            | Attribute::UnwrapTemplate => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Attribute, Value};
    use crate::flags::tests::with_all;

    #[test]
    fn only_flags_and_texts_are_set() {
        let before = with_all();
        let set = |attribute, value: Value| {
            let mut attributes = before.clone();
            attributes.set(attribute, &value).map(|()| attributes)
        };
        let text = || Value::Text("sun".to_owned());
        assert_eq!(set(Attribute::Label, text()).map(|set| set.label), Some("sun".to_owned()));
        assert_eq!(set(Attribute::Encrypt, Value::Byte(0)).map(|set| set.encrypt), Some(false));
        assert_eq!(set(Attribute::Encrypt, Value::Byte(1)), Some(before.clone()));
        for (attribute, value) in [
            (Attribute::Id, Value::Byte(1)),
            (Attribute::Encrypt, text()),
            (Attribute::Encrypt, Value::Byte(2)),
            (Attribute::Label, Value::Byte(1)),
            (Attribute::ValueLen, Value::Number(1)),
        ] {
            assert_eq!(set(attribute, value), None);
        }
    }
}
