//! The protocol between clients and HSMs: types and pure rules, without I/O.
//!
//! * [`operation`] is the table of all requests and their replies.
//! * [`message`] defines the frames that carry them.
//! * [`refusal`] is the closed list of errors that an HSM returns.
//! * [`restriction`] lists what AWS's clusters reject, for each combination of HSM type and mode.
//! * [`direction`] decides which of two HSMs that differ is behind.
//!
//! The other modules define the request and reply types by subject, such as [`user`], [`session`],
//! [`quorum`], [`key`], [`cipher`] and [`wrap`].
//!
//! The users have AWS's types: a crypto officer (CO) manages users, a crypto user (CU) owns and uses keys, and the
//! appliance user (AU) synchronizes HSMs. A *clone family* is a cluster together with the clusters that were made from
//! its backups. Only the HSMs of one family can copy keys to each other.
//!
//! # Example
//!
//! Each request is a struct. Its [`Operation`] states the type of its reply, who may send it, and what it changes:
//!
//! ```
//! # use cloudhsm_protocol as protocol;
//! use protocol::user::{ListUsers, UserRow};
//! use protocol::{Access, Operation};
//!
//! fn names(reply: <ListUsers as Operation>::Reply) -> Vec<String> {
//!     reply.into_iter().map(|user: UserRow| user.name).collect()
//! }
//!
//! assert_eq!(ListUsers::ACCESS, Access::Public);
//! assert_eq!(ListUsers.into_request().name(), "ListUsers");
//! ```

pub mod amendment;
pub mod attestation;
pub mod attribute;
pub mod certificate;
pub mod cipher;
mod cluster_type;
pub mod compare;
pub mod creation;
mod curve;
pub mod derivation;
pub mod device;
pub mod direction;
pub mod dots;
pub mod fence;
pub mod flags;
pub mod import;
pub mod key;
mod key_handle;
pub mod key_id;
pub mod key_properties;
pub mod key_summary;
pub mod key_templates;
mod key_type;
pub mod masked;
pub mod message;
mod metadata;
pub mod migrated;
pub mod mirror;
pub mod mutual_tls;
pub mod obstacles;
pub mod operation;
mod parameter_set;
pub mod quorum;
pub mod random;
pub mod refusal;
pub mod restriction;
pub mod right;
pub mod search;
pub mod second_factor;
mod secret;
mod service;
pub mod session;
mod signature;
pub mod stored_certificate;
mod template;
pub mod user;
mod user_type;
pub mod wrap;
pub mod wrapped_file;
pub mod wrapping;

pub use cluster_type::ClusterType;
pub use metadata::{Access, RequestMetadata};
pub use operation::{Effect, Operation, Reply, Request, Visit};
pub use refusal::Refusal;
pub use secret::{Secret, SecretBytes, WipedBytes};
