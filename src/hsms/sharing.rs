//! Finds out why the HSMs of a test cluster have refused a `shareKey`. Their error is the same for a wrong user ID as
//! for a key that cannot be shared, but only the former calls for the directive `#! next user`.

use hsm::Hsm;
use protocol::key::KeyClass;
use protocol::user::{UserId, UserType};

use super::Clusters;

impl Clusters {
    /// Returns whether a `shareKey` command line names a key that can be shared, and a user ID that does not suit that
    /// key. This reads the first HSM's state directly, because a request could trigger an injected fault.
    pub(crate) fn has_wrong_user_id(&self, share_key: &str) -> bool {
        let is_wrong = |hsm: &Hsm| has_wrong_user_id(hsm, share_key);
        match self.snapshots().first() {
            Some(hsm) => is_wrong(hsm),
            None => self.with_backup(|backup| is_wrong(&backup.hsm)).unwrap_or_default(),
        }
    }
}

fn has_wrong_user_id(hsm: &Hsm, share_key: &str) -> bool {
    let words: Vec<&str> = share_key.split_whitespace().collect();
    let [_, handle, users, sharing] = words.as_slice() else { return false };
    // Neither a session key nor a public key can be shared with anybody.
    let Some((_, key)) = hsm.token_keys().find(|(known, _)| handle.parse() == Ok(known.0)) else {
        return false;
    };
    if key.attributes.class == KeyClass::Public {
        return false;
    }

    let suits_key = |id: UserId| {
        if *sharing == "0" {
            return key.shared_with.contains(&id);
        }
        id != key.owner && hsm.users().any(|(known, user)| known == id && user.user_type == UserType::Cu)
    };
    // A user who is given by name has no ID that could be wrong.
    users.split(',').filter_map(|word| word.parse().ok()).any(|id| !suits_key(UserId(id)))
}
