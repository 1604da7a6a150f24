//! Making HSMs.
//!
//! [`init`] makes new ones, with the keys and certificates of [`pki`]. [`initialize`](mod@initialize) installs what
//! the owner's CA signed, where that was not done at once. A [`backup`] holds all of one HSM, and
//! [`clone`](mod@clone) makes a cluster from it. [`member`] makes the HSMs of a cluster that grows, and [`roster`] adds and
//! removes those of a cluster directory. A zeroized HSM must [`rejoin`] with the users of a [`donor`].
//! [`unlock`](mod@unlock) lets a user in again. [`client_files`] writes what clients need.

pub mod backup;
pub mod client_files;
pub mod clone;
pub mod donor;
pub mod init;
pub mod initialize;
pub mod member;
pub mod pki;
pub mod rejoin;
pub mod roster;
pub mod server_lists;
pub mod unlock;
pub mod zeroize;
