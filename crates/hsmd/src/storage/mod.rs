//! Storage on disk, and the cryptography that protects it.
//!
//! A [`folder`] holds the HSM's [`settings`], its history in a [`store`], and the secrets of its [`vault`].
//! [`private_files`] writes such files; [`password`] hashes passwords. `ready_keys` spares the vault to read a key again.

pub mod disk;
pub mod folder;
pub mod next_store;
pub mod password;
pub mod private_files;
mod ready_keys;
pub(crate) mod removed;
pub mod settings;
pub mod store;
pub mod vault;
