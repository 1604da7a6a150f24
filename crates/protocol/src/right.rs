//! The rights of a key: everything about it that can be granted and withdrawn.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::attribute::{Attribute, Attributes};

/// Something that a key allows. If one HSM grants a right while another withdraws it, the withdrawal wins.
///
/// New variants must be appended: their order is the storage format.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Right {
    /// One of the [`PERMISSIONS`] is true.
    Permission(Attribute),
    /// `OBJ_ATTR_WRAP_WITH_TRUSTED` is false, so any key may wrap this key.
    Unguarded,
    /// The key is shared with the CU of this name, which is in lower case.
    Share(String),
}

/// The attributes that allow something if they are true, and that can change.
pub const PERMISSIONS: [Attribute; 10] = [
    Attribute::Trusted,
    Attribute::Encrypt,
    Attribute::Decrypt,
    Attribute::Wrap,
    Attribute::Unwrap,
    Attribute::Sign,
    Attribute::Verify,
    Attribute::Derive,
    Attribute::Extractable,
    Attribute::Destroyable,
];

impl Right {
    /// Returns the name of the user, if this is a share.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        if let Self::Share(name) = self { Some(name) } else { None }
    }
}

impl Attributes {
    /// Returns the rights that these attributes give.
    pub fn rights(&self) -> impl Iterator<Item = Right> + use<> {
        let mut attributes = self.clone();
        let is_set = move |permission: &Attribute| attributes.flag_mut(*permission).is_some_and(|flag| *flag);
        let unguarded = (!self.wrap_with_trusted).then_some(Right::Unguarded);
        PERMISSIONS.into_iter().filter(is_set).map(Right::Permission).chain(unguarded)
    }

    /// Makes the attributes give exactly the rights that `is_held` accepts.
    pub fn set_rights(&mut self, is_held: impl Fn(&Right) -> bool) {
        for permission in PERMISSIONS {
            if let Some(flag) = self.flag_mut(permission) {
                *flag = is_held(&Right::Permission(permission));
            }
        }
        self.wrap_with_trusted = !is_held(&Right::Unguarded);
    }
}

/// Names the right so that "without" can precede it.
impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Permission(attribute) => f.write_str(attribute.name()),
            Self::Unguarded => f.write_str("wrapping by untrusted keys"),
            Self::Share(name) => write!(f, "the share of {name}"),
        }
    }
}
