//! Code that the commands of `cloudhsm_mgmt_util` and `key_mgmt_util` share.

mod approvals;
mod attribute;
mod certificate;
mod hsm_info;
mod key_text;
mod lockout;
mod output_file;
mod reason;

pub(crate) use approvals::{Approvals, GotToken};
pub(crate) use attribute::{in_lines, printed, random_attributes};
pub(crate) use certificate::certificate_kind;
pub(crate) use hsm_info::hsm_info;
pub(crate) use key_text::too_long;
pub(crate) use lockout::{after_login, nearest_to_lockout, tries_left};
pub(crate) use output_file::{OutputFile, Unwritable};
pub(crate) use reason::without_kind;
