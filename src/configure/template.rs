//! The sample configuration files, which `configure --template` prints, and from which missing files are created.

/// A sample file that contains every setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigTemplate {
    /// `cloudhsm_mgmt_util.cfg`.
    Console,
    /// `cloudhsm_client.cfg`.
    Client,
    /// `cloudhsm-pkcs11.cfg`.
    Pkcs11,
    /// `cloudhsm-cli.cfg`.
    Cli,
}

impl ConfigTemplate {
    /// Parses the value of `--template`.
    #[must_use]
    pub fn parse(word: &str) -> Option<Self> {
        [Self::Console, Self::Client, Self::Pkcs11, Self::Cli]
            .into_iter()
            .find(|template| template.word() == word)
    }

    /// Returns the template's name on the command line.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Console => "cmu",
            Self::Client => "client",
            Self::Pkcs11 => "pkcs11",
            Self::Cli => "cli",
        }
    }

    /// Returns the file's contents.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::Console => include_str!("../../config/cloudhsm_mgmt_util.cfg"),
            Self::Client => include_str!("../../config/cloudhsm_client.cfg"),
            Self::Pkcs11 => include_str!("../../config/cloudhsm-pkcs11.cfg"),
            Self::Cli => include_str!("../../config/cloudhsm-cli.cfg"),
        }
    }
}
