//! The size limits of files that several programs read, in bytes. docs/reference/configuration.md states them.

/// The limit on a file of commands, such as a script or a transcript (a saved session). This is about a hundred times
/// the size of a long session.
pub const SCRIPT: u64 = 10_000_000;

/// The limit on a configuration, settings or certificate file.
pub const CONFIG: u64 = 1024 * 1024;

/// The limit on a backup or on the emulated API's state, which is far more than a full cluster needs.
pub const STATE: u64 = 1024 * 1024 * 1024;
