//! The configuration files of AWS's tools, and a lenient reader for them.

mod client;
mod console;
mod format;
mod lenient;
mod log;
mod pkcs11;
mod placeholder;
mod relocation;
mod warning;

pub use client::{ClientConfig, KeyConfig};
pub use console::{Config, ConfigError, ServerConfig};
pub use lenient::{blanked, read};
pub use log::Log;
pub use pkcs11::{KeyWrapMapping, Pkcs11Cluster, Pkcs11Config};
pub use placeholder::PLACEHOLDER;
pub use warning::{Oddity, Warning};
