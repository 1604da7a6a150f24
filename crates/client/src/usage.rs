//! The usage attributes that each class and type of key may have.

use std::fmt;

use protocol::flags::Flags;
use protocol::key::{KeyClass, KeyType};

/// A use of a key, which the attribute of the same name permits.
///
/// ```
/// use cloudhsm::client::ops::Usage;
/// use cloudhsm::protocol::key::{KeyClass, KeyType};
///
/// assert!(Usage::Sign.is_supported(KeyClass::Private, KeyType::Ec));
/// assert!(!Usage::Sign.fits_class(KeyClass::Public));
/// // Templates may say so, although no mechanism decrypts with an EC key.
/// assert!(Usage::Decrypt.is_accepted(KeyClass::Private, KeyType::Ec));
/// assert!(!Usage::Decrypt.is_supported(KeyClass::Private, KeyType::Ec));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Usage {
    /// Encrypting data.
    Encrypt,
    /// Decrypting data.
    Decrypt,
    /// Wrapping other keys.
    Wrap,
    /// Unwrapping other keys.
    Unwrap,
    /// Computing signatures or MACs.
    Sign,
    /// Verifying signatures or MACs.
    Verify,
    /// Deriving other keys.
    Derive,
}

impl Usage {
    /// All uses.
    pub const ALL: [Self; 7] =
        [Self::Encrypt, Self::Decrypt, Self::Wrap, Self::Unwrap, Self::Sign, Self::Verify, Self::Derive];

    /// Returns whether PKCS #11 defines the attribute for keys of this class.
    #[must_use]
    pub fn fits_class(self, class: KeyClass) -> bool {
        match self {
            Self::Encrypt | Self::Wrap | Self::Verify => class != KeyClass::Private,
            Self::Decrypt | Self::Unwrap | Self::Sign => class != KeyClass::Public,
            Self::Derive => true,
        }
    }

    /// Returns whether the template of a new key may permit this use.
    ///
    /// Applications ask for uses that a key pair's type does not [support](Self::is_supported), such as decrypting with
    /// an EC key. So for a public or private key, only the class counts. A secret key must also be an AES or Triple DES
    /// key if the use [needs a cipher](Self::needs_cipher).
    #[must_use]
    pub fn is_accepted(self, class: KeyClass, key_type: KeyType) -> bool {
        let is_cipher = matches!(key_type, KeyType::Aes | KeyType::TripleDes);
        self.fits_class(class) && (class != KeyClass::Secret || is_cipher || !self.needs_cipher())
    }

    /// Returns whether HSMs have a mechanism for this use of such a key.
    #[must_use]
    pub fn is_supported(self, class: KeyClass, key_type: KeyType) -> bool {
        self.fits_class(class)
            && match key_type {
                KeyType::Aes => true,
                KeyType::TripleDes => matches!(self, Self::Encrypt | Self::Decrypt),
                KeyType::Rsa => self != Self::Derive,
                KeyType::Ec if self == Self::Derive => class == KeyClass::Private,
                KeyType::GenericSecret | KeyType::Ec => !self.needs_cipher(),
                KeyType::Dsa | KeyType::MlDsa => matches!(self, Self::Sign | Self::Verify),
            }
    }

    /// Returns whether this use encrypts or decrypts, which keys for signatures and MACs cannot do.
    #[must_use]
    pub fn needs_cipher(self) -> bool {
        matches!(self, Self::Encrypt | Self::Decrypt | Self::Wrap | Self::Unwrap)
    }

    /// Returns the flag that permits this use.
    pub fn flag(self, flags: &mut Flags) -> &mut bool {
        match self {
            Self::Encrypt => &mut flags.encrypt,
            Self::Decrypt => &mut flags.decrypt,
            Self::Wrap => &mut flags.wrap,
            Self::Unwrap => &mut flags.unwrap,
            Self::Sign => &mut flags.sign,
            Self::Verify => &mut flags.verify,
            Self::Derive => &mut flags.derive,
        }
    }

    /// Returns the attribute's name in lower case, such as `sign`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Encrypt => "encrypt",
            Self::Decrypt => "decrypt",
            Self::Wrap => "wrap",
            Self::Unwrap => "unwrap",
            Self::Sign => "sign",
            Self::Verify => "verify",
            Self::Derive => "derive",
        }
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
