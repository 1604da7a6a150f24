//! The combinations of HSM type and cluster mode that AWS offers.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The kind of AWS cluster that an HSM emulates, which determines the restrictions that it enforces.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ClusterType {
    /// No restrictions. The tools show the same model as for hsm1.medium.
    #[default]
    Unrestricted,
    /// hsm1.medium, which has FIPS mode only.
    Hsm1,
    /// hsm2m.medium in FIPS mode.
    Hsm2mFips,
    /// hsm2m.medium in non-FIPS mode.
    Hsm2mNonFips,
}

impl ClusterType {
    /// Returns the model that the tools show.
    #[must_use]
    pub fn model(self) -> &'static str {
        match self {
            Self::Unrestricted | Self::Hsm1 => "NITROX-III CNN35XX-NFBE",
            Self::Hsm2mFips | Self::Hsm2mNonFips => "LS2",
        }
    }

    /// Returns the model of the PKCS #11 token, which has at most 16 characters. Unlike in
    /// [`model`](Self::model), an unrestricted HSM has the model of hsm2m.medium here.
    #[must_use]
    pub fn token_model(self) -> &'static str {
        if self == Self::Hsm1 { "NITROX-III" } else { Self::Hsm2mFips.model() }
    }

    /// Returns the number that the tools show for the FIPS state: 0 in non-FIPS mode, and otherwise 2, even for an
    /// unrestricted HSM.
    #[must_use]
    pub fn fips_mode(self) -> u8 {
        if self == Self::Hsm2mNonFips { 0 } else { 2 }
    }

    /// Returns the FIPS state that the tools show.
    #[must_use]
    pub fn fips_state(self) -> String {
        let name = if self == Self::Hsm2mNonFips { "non-FIPS" } else { "FIPS" };
        format!("{} [{name} mode with single factor authentication]", self.fips_mode())
    }

    /// Returns whether a backup of this type can be restored to `other`: the mode must stay the same, and the
    /// hardware must not be older. A backup of an unrestricted cluster can be restored to any type.
    #[must_use]
    pub fn restores_to(self, other: Self) -> bool {
        self == other || matches!((self, other), (Self::Unrestricted, _) | (Self::Hsm1, Self::Hsm2mFips))
    }
}

impl fmt::Display for ClusterType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unrestricted => "unrestricted",
            Self::Hsm1 => "hsm1.medium",
            Self::Hsm2mFips => "hsm2m.medium FIPS",
            Self::Hsm2mNonFips => "hsm2m.medium NON_FIPS",
        })
    }
}
