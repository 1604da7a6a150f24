//! Creates and administers HSM directories. Each HSM keeps its settings, certificates and store in a directory of its
//! own. A cluster's directory has one such directory for each member: `hsm0`, `hsm1` and so on.
//!
//! * [`init`] creates clusters, with the keys and certificates of [`pki`].
//! * [`initialize`](mod@initialize) installs the certificate that the owner's CA issued from a CSR.
//! * [`backup`] saves a whole HSM, and [`clone`](mod@clone) creates a cluster from a backup.
//!   [`direct_clone`] does both in one step, and [`restore`] brings a cluster back at its own addresses.
//! * [`member`] creates HSMs one at a time, and [`roster`] adds and removes the members of a cluster directory.
//!   [`server_lists`] then updates the client configurations in that directory. [`member_list`] lists the members, even
//!   if some are damaged.
//! * [`zeroize`](mod@zeroize) erases an HSM. [`rejoin`] gives a zeroized HSM the users and keys of another member.
//! * [`copy`] copies an HSM for a rehearsal.
//! * [`source`] chooses the member that a backup, a clone or a joining member copies.
//! * [`unlock`](mod@unlock) unlocks a user.
//! * [`client_files`] writes the files that clients need.

mod addresses;
pub mod backup;
mod client_ca;
pub mod client_files;
pub mod clone;
mod comments;
pub mod copy;
pub mod direct_clone;
mod foreign_hsms;
pub mod init;
pub mod initialize;
mod local_hsms;
pub mod member;
pub mod member_list;
pub mod pki;
pub mod placement;
pub mod rejoin;
mod relatives;
mod replaced_file;
pub mod restore;
pub mod roster;
pub mod server_lists;
pub mod source;
pub mod unlock;
pub mod zeroize;

/// The warning that must precede any advice to stop an HSM whose files may have been replaced.
pub const RESCUE_FIRST: &str = "If an HSM's files were deleted or replaced while it ran, its latest users and keys \
    may exist only in its process, and are lost when that ends; to rescue them first, see \
    \"Deleted and replaced stores\" in the manual's repairs.md";
