//! The text that packaged configurations have in the place of an HSM's address.

use std::path::Path;

use super::ConfigError;

/// The original's placeholder.
pub const PLACEHOLDER: &str = "%%HSM_IP_ADDRESS%%";

/// Refuses a file that was not configured yet; `remedy` names the commands that do that.
pub(super) fn refuse<'a>(
    path: &Path,
    mut hostnames: impl Iterator<Item = &'a str>,
    remedy: &str,
) -> Result<(), ConfigError> {
    if hostnames.all(|hostname| hostname != PLACEHOLDER) {
        return Ok(());
    }
    let message = format!(
        "Config key hostname has invalid value {PLACEHOLDER}; enter an HSM with {remedy}, \
         or a cluster directory with `configure --cluster DIR`"
    );
    Err(ConfigError::Invalid(path.to_owned(), message))
}
