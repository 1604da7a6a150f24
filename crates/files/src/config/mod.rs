//! The configuration files of AWS's tools, and a lenient reader for them.
//!
//! # Example
//!
//! Reading the servers from the configuration of a Client SDK 5 library or of `cloudhsm-cli`:
//!
//! ```
//! use std::path::Path;
//!
//! # use cloudhsm_files::config;
//! use config::Pkcs11Config;
//!
//! let text = r#"{"clusters": [{"type": "hsm1", "cluster": {
//!     "hsm_ca_file": "customerCA.crt",
//!     "servers": [{"hostname": "10.0.0.1", "port": 2225, "enable": true}]
//! }}]}"#;
//! // `Pkcs11Config::load` would read the text from the file.
//! let config = Pkcs11Config::from_text(Path::new("/etc/hsm/cloudhsm-pkcs11.cfg"), text)?;
//! let servers: Vec<_> = config.clusters().flat_map(|cluster| cluster.servers()).collect();
//! assert_eq!(servers[0].hostname, "10.0.0.1");
//! # Ok::<(), config::ConfigError>(())
//! ```

mod client;
mod console;
mod format;
mod home;
mod lenient;
mod log;
mod pkcs11;
mod placeholder;
mod relocation;
mod warning;

use std::path::Path;

use crate::{ReadError, Text, limit, read_text_or_pipe, unreadable};
pub use client::{ClientConfig, KeyConfig};
pub use console::{Config, ConfigError, ServerConfig};
pub use home::Home;
pub use lenient::{blanked, read};
pub use log::Log;
pub use pkcs11::{AWAITS_SECOND_HSM, KeyWrapMapping, Pkcs11Cluster, Pkcs11Config};
pub use placeholder::PLACEHOLDER;
pub use warning::{Warning, WarningKind};

/// Reads the text of a client's configuration.
fn read_text(path: &Path) -> Result<Text, ReadError> {
    read_text_or_pipe(path, limit::CONFIG).map_err(unreadable(path))
}
