//! The placeholder that packaged configuration files contain instead of an HSM's address.

use std::path::Path;

use super::ConfigError;

/// The placeholder for an HSM's address, as in AWS's packages.
pub const PLACEHOLDER: &str = "%%HSM_IP_ADDRESS%%";

/// Rejects a file that has not been configured yet. `remedy` names the commands that configure it.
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
         or a cluster directory with `configure --cluster DIR`. `hsmd cluster init DIR` creates such a directory. \
         To try the console without one, run `cloudhsm_mgmt_util --dev 3`"
    );
    Err(ConfigError::Invalid(path.to_owned(), message))
}
