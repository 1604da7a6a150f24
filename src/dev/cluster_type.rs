//! `--hsm-type` and `--mode`, for every program that creates a cluster.

use clap::{Args, ValueEnum};

use protocol::ClusterType;

// No doc comment: clap would make it the description of the program.
#[expect(missing_docs, reason = "see above")]
#[derive(Args, Clone, Copy, Debug, Default)]
#[group(skip)]
pub struct TypeArguments {
    /// Create a cluster that rejects what AWS rejects on this HSM type [default: no restrictions]
    #[arg(long, value_name = "TYPE")]
    hsm_type: Option<HsmType>,

    /// The mode of that cluster; required for hsm2m.medium
    #[arg(
        long = "mode",
        value_name = "MODE",
        ignore_case = true,
        requires = "hsm_type",
        required_if_eq("hsm_type", "hsm2m.medium")
    )]
    cluster_mode: Option<Mode>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum HsmType {
    #[value(name = "hsm1.medium")]
    Hsm1,
    #[value(name = "hsm2m.medium")]
    Hsm2m,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
#[value(rename_all = "SCREAMING_SNAKE_CASE")]
enum Mode {
    Fips,
    NonFips,
}

/// A combination that AWS does not offer.
#[derive(Debug, thiserror::Error)]
#[error("hsm1.medium has FIPS mode only")]
pub struct NoSuchMode;

impl TypeArguments {
    /// The chosen type, if there is one.
    ///
    /// # Errors
    ///
    /// If the type lacks the mode.
    pub fn chosen(self) -> Result<Option<ClusterType>, NoSuchMode> {
        let Some(hsm_type) = self.hsm_type else { return Ok(None) };
        match (hsm_type, self.cluster_mode.unwrap_or(Mode::Fips)) {
            (HsmType::Hsm1, Mode::Fips) => Ok(Some(ClusterType::Hsm1)),
            (HsmType::Hsm1, Mode::NonFips) => Err(NoSuchMode),
            (HsmType::Hsm2m, Mode::Fips) => Ok(Some(ClusterType::Hsm2mFips)),
            (HsmType::Hsm2m, Mode::NonFips) => Ok(Some(ClusterType::Hsm2mNonFips)),
        }
    }
}
