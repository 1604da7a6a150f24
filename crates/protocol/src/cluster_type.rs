//! The combinations of HSM type and cluster mode that AWS offers.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Which of AWS's restrictions an HSM enforces. New variants go to the end: the order is the wire format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ClusterType {
    /// None. It describes itself as the hardware that the old consoles managed.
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
    /// The model that the tools show.
    #[must_use]
    pub fn model(self) -> &'static str {
        match self {
            Self::Unrestricted | Self::Hsm1 => "NITROX-III CNN35XX-NFBE",
            Self::Hsm2mFips | Self::Hsm2mNonFips => "LS2",
        }
    }

    /// The model of the PKCS #11 token, which has 16 characters at most.
    #[must_use]
    pub fn token_model(self) -> &'static str {
        if self == Self::Hsm1 { "NITROX-III" } else { Self::Hsm2mFips.model() }
    }

    /// The number of the FIPS state.
    #[must_use]
    pub fn fips_mode(self) -> u8 {
        if self == Self::Hsm2mNonFips { 0 } else { 2 }
    }

    /// The FIPS state that the tools show.
    #[must_use]
    pub fn fips_state(self) -> String {
        let name = if self == Self::Hsm2mNonFips { "non-FIPS" } else { "FIPS" };
        format!("{} [{name} mode with single factor authentication]", self.fips_mode())
    }

    /// Whether a backup of this type can be restored to the other: the mode stays, and the hardware gets no older.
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
