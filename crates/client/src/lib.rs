//! The client's side of a cluster: its HSMs, and all of them as one HSM.
//!
//! The HSMs of a cluster do not coordinate what they are asked to do; their client does. [`cluster`] connects to them,
//! asks all at once, and returns one answer for each. The other modules know what belongs together: one HSM makes a key and
//! the others get a copy, a login counts only if no HSM refuses it, a token is checked before anybody signs it.
//!
//! Every front end stands on this crate. It returns values; what a person reads or types, and which files are written, is
//! the front end's. Long work reports its progress to a callback and ends on an [`interrupt`].
//!
//! A [`Client`] is the cluster as one HSM: it discovers the members, keeps a login and a pool of [`Connection`]s, fails over,
//! and never reports a change that missed a member as a success. `cloudhsm-cli` and the PKCS #11 library only translate to
//! it. The old consoles report on each configured server, and use the layer below:
//!
//! | to | call |
//! | --- | --- |
//! | log in and out everywhere | [`login`] |
//! | make, find and delete keys | [`keys`] |
//! | use a key, on one HSM that has it | [`ask::holders`], then [`ask::ask_one`] |
//! | bring keys in and out | [`transport`] |
//! | copy users and keys from one HSM to others | [`copying`] |
//! | get tokens for a quorum | [`tokens`] |
//! | check what the HSMs state about a key | [`attestation`] |

pub mod ask;
pub mod attestation;
pub mod cluster;
mod connection;
pub mod copying;
mod deprecated;
mod error;
mod health;
mod idle;
mod input_error;
pub mod interrupt;
pub mod keys;
pub mod login;
mod membership;
pub mod ops;
mod pool;
mod restrictions;
mod schedule;
mod settings;
mod state;
pub mod tokens;
pub mod transport;
mod usage;

pub use connection::{Connection, Coverage, Key};
pub use error::{Error, Missed};
pub use pool::Client;
pub use restrictions::{RestrictionError, Restrictions};
pub use settings::{REPORT_FILE, Settings};
