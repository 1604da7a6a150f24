//! Why a plan leaves an object alone. The console's `advice` puts these reasons into words.
//!
//! A destination's skipped users, and then its skipped keys, are listed in the order of the variants.

use super::{Items, Name};
use protocol::direction::{Kept, Objection};
use protocol::right::Right;

/// Objects that the plan does not touch, and the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) struct Skipped {
    pub(in crate::tools::cmu) items: Items,
    pub(in crate::tools::cmu) reason: SkipReason,
}

/// The reason why a plan skips an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum SkipReason {
    /// Only the destination has the object.
    OnlyOnDestination,
    /// The source's cluster has deleted the object, but the plan is not to delete anything.
    DeletedOnSource,
    /// The copy would undo a deletion or a withdrawal.
    HeldBack(HeldBack),
    /// The copy would undo a grant, or a new label or ID, of which the source has not heard.
    Kept(Kept),
    /// The object cannot be copied safely, so the servers remain different.
    Conflict(Conflict),
    /// The plan is to delete what the source's cluster has deleted, but cannot delete this object.
    NotDeleted(Obstacle),
    /// The destination has the source's certificate, but applications may find another one in its place.
    BesideRival(Rival),
    /// The destination has the key, but its owner or sharee with this name is another person there.
    UsedByNamesake(Name),
}

/// A deletion or withdrawal that keeps a plan from copying an object, or one right of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) struct HeldBack {
    pub(in crate::tools::cmu) right: Option<Right>,
    pub(in crate::tools::cmu) objection: Objection,
    /// Whether the objection comes from the source's own cluster, so that it is the source that is behind.
    pub(in crate::tools::cmu) is_source_behind: bool,
}

/// What keeps an object from being copied, other than a deletion or a withdrawal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum Conflict {
    /// The user would inherit keys of her deleted namesake that the source lacks.
    NamesakeHasKeys,
    /// The destination has a key with another value under this handle.
    HandleTaken,
    /// Another user of the destination has registered this user's public key.
    RegisteredKeyTaken,
    /// This user of the key is another person on the destination.
    UserIsNamesake(Name),
    /// The destination lacks these users of the key.
    UsersMissing(Vec<Name>),
    /// The user is locked out on the destination, and the copy would not change that.
    Locked,
    /// The destination is in another cluster, and has newer credentials for the user.
    NewerCredentials,
    /// The destination is in the source's cluster, and has newer credentials for the user.
    MissedCredentials,
    /// The copy would undo a change of the key that a quorum has approved.
    ApprovedChange,
    NoCapacityForKeys,
    NoCapacityForUsers,
    /// The console is logged in to the destination as this user.
    OwnLogin,
    /// A deleted user would get the key.
    Predecessor(Predecessor),
    /// The destination is in another cluster, and has removed the certificate.
    CertificateRemoved,
    /// The destination is in the source's cluster, and has removed the certificate.
    MissedRemoval,
    NewerCertificate,
    /// Applications could not tell the certificate's copy from another one.
    Rival(Rival),
}

/// A certificate of the destination that the source lacks, and that has the label or the key's ID of one of the source's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) struct Rival {
    pub(in crate::tools::cmu) label: String,
    pub(in crate::tools::cmu) fingerprint: [u8; 4],
    /// Whether `syncHSM -delete` would remove it.
    pub(in crate::tools::cmu) is_deletable: bool,
}

/// A member of the destination's cluster that has, or may have, a deleted user with this name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum Predecessor {
    Unlisted { hostname: String, port: u16, name: Name },
    Listed { member: usize, presence: Presence, name: Name },
}

/// What is known of a deleted user on a listed member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum Presence {
    /// The member could not be asked, because the console has no login there.
    NoLogin,
    /// The member could not be asked, because it is down.
    NoResponse,
    /// The member has her, with other credentials than her successor's.
    OtherCredentials,
    /// The member has her, but the console cannot compare her credentials.
    HiddenCredentials,
}

/// What keeps an object from being deleted, although the source's cluster has deleted it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum Obstacle {
    /// This server has deleted the key, which may have been restored since.
    KeyPerhapsRestored(usize),
    NotDestroyable,
    /// This server has deleted a user of that name, who may be another person.
    PerhapsNamesake(usize),
    /// The destination has a quorum for user management, so one CO may not delete a key.
    QuorumForKey,
    /// Likewise for a user.
    QuorumForUser,
    /// Likewise for a certificate.
    QuorumForCertificate,
    /// The user owns keys that stay on the destination.
    OwnsKeys,
    /// The console is logged in to the destination as this user.
    OwnLogin,
    /// A new key of the same owner cannot be copied yet.
    AwaitsNewKeys,
    /// The certificate that replaces this one cannot be copied yet.
    AwaitsReplacement,
    /// The user's deletion would not reach this member of the destination's cluster.
    Member(usize, Holdout),
    /// The user's deletion would not reach a member that the configuration lacks.
    UnlistedMember,
}

/// Why a user's deletion would not reach a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum Holdout {
    NotAsked,
    /// The command does not address the member.
    NotAddressed,
    /// The command addresses the member, but cannot delete the user there.
    KeepsUser,
}

impl SkipReason {
    /// Returns whether the destination still differs from the source in what the plan is meant to change.
    pub(in crate::tools::cmu) fn is_difference(&self) -> bool {
        match self {
            Self::OnlyOnDestination | Self::DeletedOnSource => false,
            Self::HeldBack(_)
            | Self::Kept(_)
            | Self::Conflict(_)
            | Self::NotDeleted(_)
            | Self::BesideRival(_)
            | Self::UsedByNamesake(_) => true,
        }
    }
}
