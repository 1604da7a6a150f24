//! Reads the configuration, and the PIN, which is the `user:password` of a crypto user in an environment variable.
//!
//! The configuration and the PIN are read as soon as OpenSSL loads the library, because the worker processes of a
//! server program later lose the environment variables and the right to read the files.
//!
//! An error here never fails the loading. It is kept, and reported when the program uses a key in the HSMs. If the
//! loading failed, programs that use only ordinary keys would fail too. And `openssl` would carry on without the
//! engine: given a file that refers to an EC key in the HSMs, it would sign with the placeholder that the file has as
//! its private number.

use std::env;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use zeroize::Zeroizing;

use client::Settings;
use embedding::config;

/// The setup, or the reason why it could not be read. It is empty until OpenSSL has loaded the library.
static CURRENT: ArcSwapOption<Result<Arc<Setup>, Arc<SetupError>>> = ArcSwapOption::const_empty();

/// The interface through which OpenSSL has loaded the library.
#[derive(Clone, Copy)]
pub(crate) enum Interface {
    Engine,
    Provider,
}

/// Everything that a process needs to log in.
pub(crate) struct Setup {
    pub(crate) settings: Settings,
    pub(crate) user: String,
    pub(crate) password: Zeroizing<String>,
    /// The environment variable from which the user and the password come.
    pub(crate) pin_variable: &'static str,
}

/// The reason why the library cannot log in anywhere.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SetupError {
    #[error(transparent)]
    Config(#[from] config::SetupError),
    #[error("{} has no cluster", .0.display())]
    NoCluster(PathBuf),
    #[error("CLOUDHSM_PIN must be set to USER:PASSWORD of a crypto user")]
    Pin,
    #[error("the library was not loaded by OpenSSL")]
    NotLoaded,
}

impl Setup {
    /// Reads the setup that new sessions use. If that fails, an earlier setup that works is kept, because a server
    /// program that reloads its configuration may have cleared its environment since it started.
    pub(crate) fn load(interface: Interface) {
        let setup = Self::read(interface).map(Arc::new).map_err(Arc::new);
        if setup.is_ok() || Self::current().is_err() {
            CURRENT.store(Some(Arc::new(setup)));
        }
    }

    pub(crate) fn current() -> Result<Arc<Self>, Arc<SetupError>> {
        CURRENT.load().as_deref().cloned().unwrap_or_else(|| Err(Arc::new(SetupError::NotLoaded)))
    }

    fn read(interface: Interface) -> Result<Self, SetupError> {
        let path = config::path_from_environment().unwrap_or_else(|| interface.config_path().into());
        let config = config::load(&path)?;
        let cluster = config.clusters().next().ok_or(SetupError::NoCluster(path))?;
        let settings = config::settings(cluster)?;
        let pin = interface
            .pin_variables()
            .iter()
            .find_map(|name| Some((*name, Zeroizing::new(env::var(name).ok()?))));
        let (pin_variable, pin) = pin.ok_or(SetupError::Pin)?;
        let (user, password) = pin.split_once(':').ok_or(SetupError::Pin)?;
        Ok(Self {
            settings,
            user: user.to_owned(),
            password: Zeroizing::new(password.to_owned()),
            pin_variable,
        })
    }
}

impl Interface {
    fn config_path(self) -> &'static str {
        match self {
            Self::Engine => "/opt/cloudhsm/etc/cloudhsm-dyn.cfg",
            Self::Provider => "/opt/cloudhsm/etc/cloudhsm-openssl-provider.cfg",
        }
    }

    /// Returns the environment variables that may have the PIN, in order of precedence.
    fn pin_variables(self) -> &'static [&'static str] {
        match self {
            // `n3fips_password` is the name that AWS's older engine, that of Client SDK 3, uses.
            Self::Engine => &["CLOUDHSM_PIN", "n3fips_password"],
            Self::Provider => &["CLOUDHSM_PIN"],
        }
    }
}
