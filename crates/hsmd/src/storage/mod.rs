//! Storage on disk, and the cryptography that protects it.
//!
//! An HSM's [`directory`] holds its [`settings`], its history in a [`store`], and the secrets of its
//! [`vault`], which encrypts the values of keys. [`private_files`] writes those files, and [`password`] hashes
//! passwords.

pub mod directory;
pub mod disk;
mod empty_directory;
pub(crate) mod file_system;
pub mod log_file;
pub mod next_store;
pub(crate) mod ownership;
pub mod password;
pub mod private_files;
pub(crate) mod removed;
pub mod settings;
mod signing_key_cache;
pub mod store;
pub mod vault;
