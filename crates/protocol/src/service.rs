//! Quorum services: the classes of operations for which approvals by several users can be required.
//!
//! The number of required approvals is called the M value. A CO is a crypto officer. "AWS's older tools" are
//! `cloudhsm_mgmt_util` and `key_mgmt_util`.

use serde::{Deserialize, Serialize};

/// A class of operations that can require approvals.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Service {
    /// A service of AWS's HSMs that this HSM does not offer.
    BackupByCu,
    /// A service of AWS's HSMs that this HSM does not offer.
    BackupByCo,
    /// A service of AWS's HSMs that this HSM does not offer.
    Cloning,
    /// Creating, copying and deleting users, and changing another user's password. Approved by COs.
    UserManagement,
    /// Setting M values. Approved by COs.
    MiscCo,
    /// Using a key. Approved by the key's users.
    UseKey,
    /// Sharing a key, wrapping it, and changing its attributes. Approved by the key's users.
    ManageKey,
    /// Configuring mutual TLS. Approved by COs. AWS's older tools do not know this service.
    Cluster,
}

impl Service {
    /// The services of AWS's older tools, ordered by number: all except [`Cluster`](Self::Cluster).
    pub const ALL: [Self; 7] = [
        Self::BackupByCu,
        Self::BackupByCo,
        Self::Cloning,
        Self::UserManagement,
        Self::MiscCo,
        Self::UseKey,
        Self::ManageKey,
    ];

    /// Returns the number by which commands refer to the service.
    #[must_use]
    pub fn number(self) -> u8 {
        match self {
            Self::BackupByCu => 0,
            Self::BackupByCo => 1,
            Self::Cloning => 2,
            Self::UserManagement => 3,
            Self::MiscCo => 4,
            Self::UseKey => 5,
            Self::ManageKey => 6,
            Self::Cluster => 7,
        }
    }

    /// Returns the service with this number, if AWS's older tools have one.
    #[must_use]
    pub fn numbered(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|service| service.number() == number)
    }

    /// Returns the service that this number denotes in a quorum token. Unlike `numbered`, this includes `Cluster`.
    pub(super) fn in_token(number: u8) -> Option<Self> {
        if number == Self::Cluster.number() { Some(Self::Cluster) } else { Self::numbered(number) }
    }

    /// Returns whether the service concerns keys, so that each of its quorum tokens is valid for one key only.
    #[must_use]
    pub fn is_of_key(self) -> bool {
        matches!(self, Self::UseKey | Self::ManageKey)
    }

    /// Returns the name that `getMValue` shows.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::BackupByCu => "BACKUP_BY_CU",
            Self::BackupByCo => "BACKUP_BY_CO",
            Self::Cloning => "CLONING",
            Self::UserManagement => "USER_MGMT",
            Self::MiscCo => "MISC_CO",
            Self::UseKey => "USE_KEY",
            Self::ManageKey => "MANAGE_KEY",
            Self::Cluster => "CLUSTER",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Service;

    #[test]
    fn services_have_aws_numbers() {
        for (service, number) in Service::ALL.into_iter().zip(0..) {
            assert_eq!((service.number(), Service::numbered(number)), (number, Some(service)));
        }
        assert_eq!(Service::numbered(7), None);
        assert_eq!([7, 8].map(Service::in_token), [Some(Service::Cluster), None]);
        assert_eq!([Service::UserManagement, Service::MiscCo].map(Service::name), ["USER_MGMT", "MISC_CO"]);
    }
}
