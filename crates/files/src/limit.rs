//! The size limits of files that several programs read, in bytes. docs/configuration.md states them.

/// A command file, transcript, set-up file or script to translate: a hundred times a session of thousands of lines.
pub const SCRIPT: u64 = 10_000_000;

/// A configuration, a settings file, or a file of certificates.
pub const CONFIG: u64 = 1024 * 1024;

/// A backup, or the state of the emulated API: far more than a full cluster needs.
pub const STATE: u64 = 1024 * 1024 * 1024;
