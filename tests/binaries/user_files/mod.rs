//! How all programs read and write their users' files.

mod comments;
mod misspelled_config;
pub(crate) mod numbered_copies;
mod output_files;
mod recovery_example;
mod stores_and_inputs;
pub(crate) mod text_encodings;
mod unsafe_names;
