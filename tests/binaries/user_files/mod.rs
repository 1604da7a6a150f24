//! How all programs read and write their users' files.

mod misspelled_config;
mod output_files;
pub(crate) mod text_encodings;
