//! The earlier names of renamed items, grouped by the module that re-exports them.
//!
//! Unit structs are re-exported instead of aliased, because a type alias cannot be used as a value.

pub(crate) mod curve {
    use protocol::attribute::Attributes;
    use protocol::key::Curve;

    /// Returns the curve of an EC key.
    #[must_use]
    #[deprecated = "use `Attributes::curve`"]
    pub fn of(key: &Attributes) -> Option<Curve> {
        key.curve()
    }
}

pub(crate) mod ecdsa {
    use crate::ecdsa::{der_to_fixed, fixed_to_der};

    /// The earlier name of [`der_to_fixed`].
    #[must_use]
    #[deprecated = "use `der_to_fixed`"]
    pub fn numbers(signature: &[u8], length: usize) -> Option<Vec<u8>> {
        der_to_fixed(signature, length)
    }

    /// The earlier name of [`fixed_to_der`].
    #[must_use]
    #[deprecated = "use `fixed_to_der`"]
    pub fn sequence(signature: &[u8]) -> Option<Vec<u8>> {
        fixed_to_der(signature)
    }
}

pub(crate) mod key_wrap {
    #[deprecated = "use `KeyUnwrapError`"]
    pub use crate::key_wrap::KeyUnwrapError as NotUnwrapped;
    #[deprecated = "use `UnsuitableKeyError`"]
    pub use crate::key_wrap::UnsuitableKeyError as KeyUnfit;

    /// The earlier name of [`KeyWrapError`](crate::key_wrap::KeyWrapError).
    #[deprecated = "use `KeyWrapError`"]
    pub use crate::key_wrap::KeyWrapError as NotWrapped;
}

pub(crate) mod sealing {
    #[deprecated = "use `SealError`"]
    pub use crate::sealing::SealError as SealFailed;
}
