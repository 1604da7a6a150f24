//! `key_mgmt_util`, and the keys and signatures that it exchanges with openssl.

mod import_export;
pub(crate) mod keys;
mod kmu_options;
mod labels;
mod quorum_keys;
mod rejected_keys;
mod reported_causes;
mod signatures;
mod trusted_keys;
mod wrapped_keys;
