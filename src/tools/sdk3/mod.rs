//! What `cloudhsm_mgmt_util` and `key_mgmt_util`, the two tools of Client SDK 3, share besides their grammar.

mod address;
mod approvals;
mod attribute;
mod certificate;
mod hsm_info;
mod key_source;
mod last_try;
mod lookup;
mod names;
mod output_file;
mod session_core;
mod user_ids;

pub(crate) use address::format_address;
pub(crate) use approvals::{ApprovalStatus, IssuedToken};
pub(crate) use attribute::{printed, random_attributes, wrap_digits};
pub(crate) use certificate::certificate_kind;
pub(crate) use hsm_info::hsm_info;
pub(crate) use names::{NameError, Typed};
pub(crate) use output_file::{OutputFile, OutputFileError};
pub(crate) use session_core::{SessionCore, secret_word};
pub(crate) use user_ids::{UserList, two_users_with_id};
