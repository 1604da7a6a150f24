//! The inputs and outputs of the API operations, named as in AWS's *service model*. That is the machine-readable
//! description of the API from which AWS generates its SDKs. It calls the fields of a structure *members*.
//!
//! Each member's type enforces the model's constraints, so a decoded input is valid. [`text`], [`names`] and [`bounds`]
//! define those types, and [`decode`](mod@decode) reports violations.

pub mod backup;
pub mod bounds;
pub mod cluster;
pub mod decode;
pub mod hsm;
pub mod names;
pub mod policy;
pub mod tag;
pub mod text;
pub mod timestamp;

pub use decode::decode;
