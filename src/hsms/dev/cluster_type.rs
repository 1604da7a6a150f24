//! The options `--hsm-type` and `--mode`, for every program that creates a cluster.

use std::fmt;

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};

use protocol::ClusterType;

// No doc comment: clap would make it the description of the program.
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

/// An HSM type and a mode that AWS does not offer together.
#[derive(Debug, thiserror::Error)]
#[error("hsm1.medium has FIPS mode only")]
pub struct ClusterModeError;

impl TypeArguments {
    /// Parses the words after the number in a script's line such as `#! cluster 2 hsm2m.medium FIPS`. They are a type
    /// and a mode, or `hsm1.medium` alone, or nothing.
    pub(crate) fn parse(words: &[&str]) -> Option<Self> {
        let (hsm_type, mode) = match words {
            [] => return Some(Self::default()),
            ["hsm1.medium"] => (HsmType::Hsm1, None),
            [hsm_type, mode] => {
                (HsmType::from_str(hsm_type, false).ok()?, Some(Mode::from_str(mode, true).ok()?))
            }
            _ => return None,
        };
        Some(Self { hsm_type: Some(hsm_type), cluster_mode: mode })
    }

    /// Returns the options that choose this type and mode, each after a space, as in ` --hsm-type hsm1.medium`.
    pub(crate) fn options(self) -> String {
        let values = self.to_string();
        [" --hsm-type ", " --mode "]
            .into_iter()
            .zip(values.split_whitespace())
            .flat_map(|(option, value)| [option, value])
            .collect()
    }

    /// Returns these arguments if they choose a type, and otherwise the others.
    pub(crate) fn or(self, others: Self) -> Self {
        if self.hsm_type.is_some() { self } else { others }
    }

    /// Returns the chosen cluster type, if there is one.
    ///
    /// # Errors
    ///
    /// If the HSM type does not support the mode.
    pub fn chosen(self) -> Result<Option<ClusterType>, ClusterModeError> {
        let Some(hsm_type) = self.hsm_type else { return Ok(None) };
        match (hsm_type, self.cluster_mode.unwrap_or(Mode::Fips)) {
            (HsmType::Hsm1, Mode::Fips) => Ok(Some(ClusterType::Hsm1)),
            (HsmType::Hsm1, Mode::NonFips) => Err(ClusterModeError),
            (HsmType::Hsm2m, Mode::Fips) => Ok(Some(ClusterType::Hsm2mFips)),
            (HsmType::Hsm2m, Mode::NonFips) => Ok(Some(ClusterType::Hsm2mNonFips)),
        }
    }
}

impl From<ClusterType> for TypeArguments {
    fn from(cluster_type: ClusterType) -> Self {
        let (hsm_type, cluster_mode) = match cluster_type {
            ClusterType::Hsm1 => (Some(HsmType::Hsm1), None),
            ClusterType::Hsm2mFips => (Some(HsmType::Hsm2m), Some(Mode::Fips)),
            ClusterType::Hsm2mNonFips => (Some(HsmType::Hsm2m), Some(Mode::NonFips)),
            _ => (None, None),
        };
        Self { hsm_type, cluster_mode }
    }
}

/// Formats the type and the mode for a `#! cluster` directive, as in `hsm2m.medium FIPS`.
impl fmt::Display for TypeArguments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let values = [
            self.hsm_type.and_then(|hsm_type| hsm_type.to_possible_value()),
            self.cluster_mode.and_then(|mode| mode.to_possible_value()),
        ];
        f.write_str(&values.iter().flatten().map(PossibleValue::get_name).collect::<Vec<_>>().join(" "))
    }
}
