//! The client of a cluster of HSMs.
//!
//! The HSMs of a cluster do not coordinate requests; their client does. [`cluster`] connects to them, sends a request
//! to all concurrently, and returns a result for each. The other modules combine such requests. For example, one HSM
//! creates a key and the others get a copy, a login counts only if no HSM refuses it, and a quorum token is checked
//! before anyone signs it.
//!
//! Every front end, whether a command-line tool or a library for applications, builds on this crate. The crate returns
//! values, and leaves input, output and files to the front end. Long operations report their progress to a callback and
//! end on an [`interrupt`].
//!
//! The crate has two layers. In the upper one, a [`Client`] treats the cluster as one HSM: it discovers the members,
//! keeps a login and a pool of [`Connection`]s, fails over, and never reports a change that missed a member as a
//! success. [`ops`] describes its key operations, with examples. `cloudhsm-cli` and the libraries for applications only
//! translate their calls into those of a `Client`.
//!
//! The two older tools, `cloudhsm_mgmt_util` and `key_mgmt_util`, report a result for each configured server, and so
//! use the lower layer:
//!
//! | to | call |
//! | --- | --- |
//! | log in and out on every HSM | [`login`] |
//! | create, find and delete keys | [`keys`] |
//! | use a key on one HSM that has it | [`dispatch::holders`], then [`dispatch::send_to_first`] |
//! | import and export keys | [`transport`] |
//! | copy users and keys from one HSM to others | [`copying`] |
//! | get quorum tokens | [`tokens`] |
//! | verify a key's attestation | [`attestation`] |

pub mod attestation;
pub mod cluster;
mod commit;
mod connection;
pub mod copying;
pub mod dispatch;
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

pub use connection::{Connection, Coverage, Key, Presence};
pub use error::{Error, Missed};
pub use pool::Client;
pub use restrictions::{RestrictionError, Restrictions};
pub use settings::Settings;
