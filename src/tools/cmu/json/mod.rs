//! What `--output json` prints. [`record`] builds one JSON object for each command, with an entry for each server.
//! [`data`] converts a server's response to the `data` field of that entry.

mod data;
pub(super) mod record;
