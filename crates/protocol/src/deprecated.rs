//! The earlier names of renamed items.

use crate::attribute::{Attribute, Attributes, Value};
use crate::flags::Flags;

/// The earlier name of [`InvalidCertificateError`](crate::certificate::InvalidCertificateError).
#[deprecated = "use `InvalidCertificateError`"]
pub type NotACertificate = crate::certificate::InvalidCertificateError;

/// The earlier name of [`InvalidCertificateError`](crate::certificate::InvalidCertificateError).
#[deprecated = "use `InvalidCertificateError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const NotACertificate: crate::certificate::InvalidCertificateError =
    crate::certificate::InvalidCertificateError;

/// The earlier name of [`TokenFileError`](crate::quorum::TokenFileError).
#[deprecated = "use `TokenFileError`"]
pub use crate::quorum::TokenFileError as NotTokens;

/// The earlier name of [`TokenInfo`](crate::quorum::TokenInfo).
#[deprecated = "use `TokenInfo`"]
pub type TokenAbout = crate::quorum::TokenInfo;

/// The earlier name of [`WrappedFileError`](crate::wrapped_file::WrappedFileError).
#[deprecated = "use `WrappedFileError`"]
pub use crate::wrapped_file::WrappedFileError as NotAWrappedFile;

/// The earlier name of [`TagLengthError`](crate::wrapping::TagLengthError).
#[deprecated = "use `TagLengthError`"]
pub type NoSuchTagLength = crate::wrapping::TagLengthError;

/// The earlier name of [`TagLengthError`](crate::wrapping::TagLengthError).
#[deprecated = "use `TagLengthError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const NoSuchTagLength: crate::wrapping::TagLengthError = crate::wrapping::TagLengthError;

/// The earlier name of [`Fingerprint`](crate::compare::Fingerprint).
#[deprecated = "use `Fingerprint`"]
pub type Print = crate::compare::Fingerprint;

/// The earlier name of [`UserFingerprint`](crate::compare::UserFingerprint).
#[deprecated = "use `UserFingerprint`"]
pub type UserPrint = crate::compare::UserFingerprint;

/// The earlier name of [`UserFingerprints`](crate::compare::UserFingerprints).
#[deprecated = "use `UserFingerprints`"]
pub type UserPrints = crate::compare::UserFingerprints;

/// The earlier name of [`KeyFingerprint`](crate::compare::KeyFingerprint).
#[deprecated = "use `KeyFingerprint`"]
pub type KeyPrint = crate::compare::KeyFingerprint;

/// The earlier name of [`KeyFingerprints`](crate::compare::KeyFingerprints).
#[deprecated = "use `KeyFingerprints`"]
pub type KeyPrints = crate::compare::KeyFingerprints;

/// The earlier name of [`HandleChoice`](crate::masked::HandleChoice).
#[deprecated = "use `HandleChoice`"]
pub use crate::masked::HandleChoice as Place;

/// The earlier name of [`OnConflict`](crate::masked::OnConflict).
#[deprecated = "use `OnConflict`"]
pub use crate::masked::OnConflict as Existing;

/// The earlier name of [`InsertOutcome`](crate::masked::InsertOutcome).
#[deprecated = "use `InsertOutcome`"]
pub use crate::masked::InsertOutcome as Inserted;

/// The earlier name of [`KeyRelation`](crate::key::KeyRelation).
#[deprecated = "use `KeyRelation`"]
pub use crate::key::KeyRelation as Hold;

/// The earlier name of [`SealedBytes`](crate::wrap::SealedBytes).
#[deprecated = "use `SealedBytes`"]
pub type Sealed = crate::wrap::SealedBytes;

/// The earlier name of [`WipedBytes`](crate::WipedBytes).
#[deprecated = "use `WipedBytes`"]
pub type Wiped = crate::WipedBytes;

/// The earlier name of [`RequestMetadata`](crate::RequestMetadata). A trait alias cannot be deprecated.
pub use crate::RequestMetadata as About;

/// The earlier name of [`Response`](crate::message::Response).
#[deprecated = "use `Response`"]
pub type Answer = crate::message::Response;

impl Flags {
    /// The earlier name of [`apply_to`](Self::apply_to).
    #[deprecated = "use `apply_to`"]
    pub fn given_to(self, attributes: Attributes) -> Attributes {
        self.apply_to(attributes)
    }
}

impl Attributes {
    /// The earlier name of [`matches_template`](Self::matches_template).
    #[deprecated = "use `matches_template`"]
    pub fn have(&self, values: &[(Attribute, Value)]) -> bool {
        self.matches_template(values)
    }
}
