//! Puts a plan into words: the command lines that carry it out, and the reasons why it leaves objects alone.

use std::fmt;

use serde_json::{Value, json};

use crate::tools::cmu::compare::{
    Conflict, DestinationPlan, HeldBack, Holdout, Items, Obstacle, PlannedKey, Predecessor, Presence, Rival,
    SkipReason, Skipped,
};
use crate::tools::sdk3::format_address;
use protocol::direction::{Fate, Kept, Objection};

/// The end of the reason why a user is not deleted.
pub(in crate::tools::cmu) const CAN_LOG_IN: &str = "; such a user can still log in";

const OWN_LOGIN: &str = "this console is logged in to the destination as this user: log in as another CO";
const HAS_QUORUM: &str = "the destination has a quorum for user management";
const OWNER_DELETES: &str = "its owner can delete it with deleteKey";

impl DestinationPlan<'_> {
    /// Returns the command lines of the copies, with users before the keys that depend on them. Some copies
    /// have no line; see [`needs_sync_hsm`](Self::needs_sync_hsm).
    pub(in crate::tools::cmu) fn lines(&self) -> Vec<String> {
        let destination = self.destination;
        let users = self.users().map(|user| format!("syncUser {} {destination}", user.id));
        let whole = self.keys().filter(|key| !key.is_partial());
        users.chain(whole.map(|key| format!("syncKey {} {destination}", key.handle))).collect()
    }

    /// Returns whether the plan has a copy that only `syncHSM` makes: that of a certificate, or one that must not make its
    /// key equal to the source's.
    pub(in crate::tools::cmu) fn needs_sync_hsm(&self) -> bool {
        self.certificates().next().is_some() || self.keys().any(PlannedKey::is_partial)
    }

    /// Returns the plan as a JSON row.
    pub(in crate::tools::cmu) fn row(&self) -> Value {
        let skipped: Vec<Value> = self.skipped.iter().flat_map(Skipped::rows).collect();
        let mut lines = self.lines();
        lines.extend(self.needs_sync_hsm().then(|| format!("syncHSM {} keys", self.destination)));
        json!({ "server": self.destination, "lines": lines, "left": skipped })
    }
}

impl Skipped {
    /// Returns one JSON row for each object.
    pub(in crate::tools::cmu) fn rows(&self) -> Vec<Value> {
        let reason = self.reason.to_string();
        match &self.items {
            Items::Users(names) => names.iter().map(|name| name.row(&reason)).collect(),
            Items::Keys(handles) => {
                handles.iter().map(|handle| json!({ "key_handle": handle.0, "text": reason })).collect()
            }
            Items::Certificates(labels) => {
                labels.iter().map(|label| json!({ "certificate": label, "text": reason })).collect()
            }
        }
    }
}

impl fmt::Display for SkipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OnlyOnDestination => f.write_str("only on the destination, and not deleted"),
            Self::DeletedOnSource => {
                f.write_str("deleted on the source; syncHSM -delete repeats that deletion")
            }
            Self::HeldBack(held_back) => held_back.fmt(f),
            Self::Kept(Kept::Right(right)) => {
                write!(f, "{right} stays, because the source has not withdrawn it since its grant")
            }
            Self::Kept(Kept::Label) => f.write_str("the label stays, because it is newer than the source's"),
            Self::Kept(Kept::Id) => f.write_str("the ID stays, because it is newer than the source's"),
            Self::Conflict(conflict) => conflict.fmt(f),
            Self::NotDeleted(obstacle) => obstacle.fmt(f),
            Self::BesideRival(rival) => rival.fmt(f),
            Self::UsedByNamesake(name) => write!(
                f,
                "another person with the name {name} has access on the destination; a CO's \
                 syncHSM <server-number> users repairs that, or says why it cannot"
            ),
        }
    }
}

impl fmt::Display for HeldBack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Objection { fate, witness } = self.objection;
        let is_certain = fate == Fate::Deleted;
        let doubt = if is_certain { "" } else { "perhaps " };
        match &self.right {
            None => write!(f, "{doubt}deleted on server {witness}")?,
            Some(right) => write!(f, "{right} was {doubt}withdrawn on server {witness}")?,
        }
        f.write_str(if self.is_source_behind && is_certain {
            ", which the source has missed"
        } else if self.right.is_some() {
            "; syncKey gives it back"
        } else {
            "; only syncHSM -restore gives it back"
        })
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Predecessor(predecessor) => return predecessor.fmt(f),
            Self::Rival(rival) => return rival.fmt(f),
            Self::UserIsNamesake(name) => {
                &format!("its user {name} is another user of that name on the destination")
            }
            Self::UsersMissing(names) => {
                let names = Vec::from_iter(names.iter().map(ToString::to_string));
                &format!("its users are missing on the destination: {}", names.join(", "))
            }
            Self::NamesakeHasKeys => {
                "a deleted namesake has keys on the destination that the source lacks, and can still log in there; \
                 syncUser hands over those that she owns, and ends her shares of the others"
            }
            Self::HandleTaken => "another key has this handle on the destination: repair it manually",
            Self::RegisteredKeyTaken => "another user on the destination has the same registered key",
            Self::Locked => "locked on the destination: unlock with changePswd",
            Self::NewerCredentials => "the destination has newer credentials, which only syncUser replaces",
            Self::MissedCredentials => "the destination has newer credentials, which the source has missed",
            Self::ApprovedChange => "the destination's copy has an approved change that the source lacks",
            Self::NoCapacityForKeys => "the server has no capacity for more keys",
            Self::NoCapacityForUsers => "the server has no capacity for more users",
            Self::OwnLogin => OWN_LOGIN,
            Self::CertificateRemoved => {
                "removed on the destination; to give it back, destroy it on the source, and store it again"
            }
            Self::MissedRemoval => "the source has missed its removal, which it will get by replication",
            Self::NewerCertificate => {
                "the destination has a newer version; run syncHSM in the other direction"
            }
        };
        f.write_str(text)
    }
}

impl fmt::Display for Rival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "another certificate on the destination has the same label or ID")?;
        if self.is_deletable {
            return write!(f, "; the source has removed that one, so add -delete to syncHSM");
        }
        let fingerprint = self.fingerprint.map(|byte| format!("{byte:02X}")).join(":");
        write!(
            f,
            "; destroy that one there, through PKCS #11, and repeat syncHSM: its label is \"{}\", and its SHA-256 \
             fingerprint begins with {fingerprint}",
            self.label
        )
    }
}

impl fmt::Display for Predecessor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (member, presence, name) = match self {
            Self::Listed { member, presence, name } => (member, presence, name),
            Self::Unlisted { hostname, port, name } => {
                return write!(
                    f,
                    "{} is not in the configuration, and may still have a deleted user {name}; start the console with \
                     --all-members",
                    format_address(hostname, *port)
                );
            }
        };

        let perhaps = format!("server {member} may still have a deleted user {name}");
        let certainly = format!("server {member} still has a deleted user {name}, who would get the key");
        let copy = format!("syncUser {name} {member}");
        match presence {
            Presence::NoLogin => {
                write!(f, "{perhaps}; log in there too, or let a CO copy the new user first: {copy}")
            }
            Presence::NoResponse => write!(f, "{perhaps}; repeat the copy when it answers"),
            Presence::OtherCredentials => write!(f, "{certainly}; first copy the new one: {copy}"),
            Presence::HiddenCredentials => {
                write!(f, "{certainly}; let a CO copy the key, or first the new user: {copy}")
            }
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KeyPerhapsRestored(witness) => {
                write!(f, "deleted on server {witness}, but perhaps restored since: {OWNER_DELETES}")
            }
            Self::NotDestroyable => {
                f.write_str("not destroyable on the destination: its owner can change that with setAttribute")
            }
            Self::QuorumForKey => write!(f, "{HAS_QUORUM}: {OWNER_DELETES}"),
            Self::AwaitsNewKeys => f.write_str("the deletion waits until the owner's new keys are copied"),
            Self::AwaitsReplacement => f.write_str("the deletion waits until its replacement is copied"),
            Self::QuorumForCertificate => write!(f, "{HAS_QUORUM}: a CU can destroy it, through PKCS #11"),
            Self::PerhapsNamesake(witness) => write!(
                f,
                "server {witness} has deleted a user of that name, perhaps another one: use deleteUser{CAN_LOG_IN}"
            ),
            Self::QuorumForUser => write!(f, "{HAS_QUORUM}: use deleteUser, with approvals{CAN_LOG_IN}"),
            Self::OwnsKeys => write!(
                f,
                "the user owns keys that stay on the destination: compareHSM with the source's number shows how to \
                 remove them{CAN_LOG_IN}"
            ),
            Self::OwnLogin => write!(f, "{OWN_LOGIN}{CAN_LOG_IN}"),
            Self::Member(member, holdout) => {
                let state = match holdout {
                    Holdout::NotAsked => "could not be asked",
                    Holdout::NotAddressed => {
                        "has the user too: repeat the command with all as its destination"
                    }
                    Holdout::KeepsUser => "keeps the user",
                };
                write!(f, "server {member} of its cluster {state}{CAN_LOG_IN}")
            }
            Self::UnlistedMember => write!(
                f,
                "the configuration lacks a member of its cluster: start the console with --all-members{CAN_LOG_IN}"
            ),
        }
    }
}
