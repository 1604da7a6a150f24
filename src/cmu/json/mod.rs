//! What `--output json` prints: [`record`] builds the object for a command, and [`data`] its part for each response.

mod data;
pub(super) mod record;
