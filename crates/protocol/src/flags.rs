//! The usage flags of a key.

use serde::{Deserialize, Serialize};

use super::attribute::Attributes;

/// The attributes that a key's owner may choose, and that stay with the key when it is wrapped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is the field of that name in `Attributes`")]
pub struct Flags {
    pub encrypt: bool,
    pub decrypt: bool,
    pub wrap: bool,
    pub unwrap: bool,
    pub sign: bool,
    pub verify: bool,
    pub derive: bool,
    pub destroyable: bool,
    pub wrap_with_trusted: bool,
}

impl Flags {
    /// Returns the flags of a key.
    #[must_use]
    pub fn of(attributes: &Attributes) -> Self {
        Self {
            encrypt: attributes.encrypt,
            decrypt: attributes.decrypt,
            wrap: attributes.wrap,
            unwrap: attributes.unwrap,
            sign: attributes.sign,
            verify: attributes.verify,
            derive: attributes.derive,
            destroyable: attributes.destroyable,
            wrap_with_trusted: attributes.wrap_with_trusted,
        }
    }

    /// Returns `attributes` with these flags applied.
    #[must_use]
    pub fn apply_to(self, attributes: Attributes) -> Attributes {
        Attributes {
            encrypt: self.encrypt,
            decrypt: self.decrypt,
            wrap: self.wrap,
            unwrap: self.unwrap,
            sign: self.sign,
            verify: self.verify,
            derive: self.derive,
            destroyable: self.destroyable,
            wrap_with_trusted: self.wrap_with_trusted,
            ..attributes
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::Flags;
    use crate::attribute::Attributes;
    use crate::key::{KeyClass, KeyType};

    #[test]
    fn each_flag_round_trips() {
        let none = Flags::default();
        let each = [
            Flags { encrypt: true, ..none },
            Flags { decrypt: true, ..none },
            Flags { wrap: true, ..none },
            Flags { unwrap: true, ..none },
            Flags { sign: true, ..none },
            Flags { verify: true, ..none },
            Flags { derive: true, ..none },
            Flags { destroyable: true, ..none },
            Flags { wrap_with_trusted: true, ..none },
        ];
        for flags in each {
            let applied = flags.apply_to(none.apply_to(with_all()));
            assert_eq!(Flags::of(&applied), flags);
        }
        let all = with_all();
        assert_eq!(Flags::of(&all).apply_to(all.clone()), all);
        assert_ne!(none.apply_to(all.clone()), all);
    }

    /// Returns attributes with every flag set.
    pub(crate) fn with_all() -> Attributes {
        Attributes {
            class: KeyClass::Secret,
            key_type: KeyType::Aes,
            token: true,
            label: String::new(),
            id: String::new(),
            trusted: false,
            sensitive: true,
            encrypt: true,
            decrypt: true,
            wrap: true,
            unwrap: true,
            sign: true,
            verify: true,
            derive: true,
            extractable: true,
            local: true,
            never_extractable: false,
            always_sensitive: true,
            destroyable: true,
            wrap_with_trusted: true,
            value_len: 16,
            kcv: None,
            modulus: None,
            modulus_bits: None,
            public_exponent: None,
            unmodifiable: false,
        }
    }
}
