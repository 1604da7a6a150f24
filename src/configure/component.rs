//! The components of Client SDK 5, which is version 5 of AWS's client software. Each component has its own
//! configuration file, and all these files have the same format.

use super::ConfigTemplate;

/// A component of Client SDK 5.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Component {
    /// The PKCS #11 library.
    Pkcs11,
    /// `cloudhsm-cli`.
    Cli,
    /// The JCE provider.
    Jce,
    /// The OpenSSL engine.
    OpensslEngine,
    /// The OpenSSL provider.
    OpensslProvider,
}

impl Component {
    pub(super) const ALL: [Self; 5] =
        [Self::Pkcs11, Self::Cli, Self::Jce, Self::OpensslEngine, Self::OpensslProvider];

    /// Returns the path at which AWS's package installs the component's configuration.
    #[must_use]
    pub fn config_path(self) -> &'static str {
        match self {
            Self::Pkcs11 => super::PKCS11_FILE,
            Self::Cli => super::CLI_FILE,
            Self::Jce => "/opt/cloudhsm/etc/cloudhsm-jce.cfg",
            Self::OpensslEngine => "/opt/cloudhsm/etc/cloudhsm-dyn.cfg",
            Self::OpensslProvider => "/opt/cloudhsm/etc/cloudhsm-openssl-provider.cfg",
        }
    }

    /// Returns the template for a new configuration. All components except `cloudhsm-cli` use that of the PKCS #11
    /// library.
    #[must_use]
    pub fn template(self) -> ConfigTemplate {
        if self == Self::Cli { ConfigTemplate::Cli } else { ConfigTemplate::Pkcs11 }
    }

    /// Returns the configuration's file name, without its directory.
    pub(super) fn config_name(self) -> &'static str {
        self.config_path().rsplit('/').next().unwrap_or_default()
    }
}
