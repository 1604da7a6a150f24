//! The `#! next key` and `#! next user` directives, which choose the handles of the next new keys and the IDs of the
//! next new users. After `#! next key 262176`, the next key *takes* the handle 262176.

use super::{Clusters, ClustersError};
use crate::ui::hex;
use hsm::{Choice, ChoiceError, ChosenNumbers};
use hsmd::engine::Numbering;
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// Parses the words after `next`. Returns `None` unless they are `key` or `user`, and at least one number.
pub(crate) fn parse(words: &[&str]) -> Option<Vec<Choice>> {
    let (to_choice, numbers): (fn(u32) -> Choice, _) = match words {
        [_] => return None,
        ["key", numbers @ ..] => (|number| Choice::Key(KeyHandle(number)), numbers),
        ["user", numbers @ ..] => (|number| Choice::User(UserId(number)), numbers),
        _ => return None,
    };
    numbers.iter().map(|word| hex::parse_number(word).map(to_choice)).collect()
}

impl Clusters {
    /// Adds the numbers to the list from which the HSMs take them. If any number cannot be used, none is added.
    pub(crate) fn choose(&self, choices: &[Choice]) -> Result<(), ClustersError> {
        for hsm in self.injectors.borrow().iter() {
            choices.iter().try_for_each(|choice| hsm.check_choice(*choice))?;
        }
        // The outer error is a failure to access the list, and the inner one is a rejected number.
        self.numbering().update(|chosen| add_all(chosen, choices))??;
        self.chosen.borrow_mut().extend(choices);
        Ok(())
    }

    /// Returns the numbers that this program has chosen, and nothing has taken.
    pub(crate) fn untaken(&self) -> Vec<Choice> {
        let mut untaken = self.chosen.borrow().clone();
        if !untaken.is_empty() {
            // If the list cannot be read, no number is known to be taken.
            let _ = self.numbering().update(|chosen| untaken.retain(|choice| !chosen.is_taken(*choice)));
        }
        untaken
    }

    /// Returns the list of chosen numbers, which the HSMs of the cluster and its clone share. The list is a file if the
    /// cluster has a directory, and is in memory otherwise.
    pub(super) fn numbering(&self) -> Numbering {
        self.directory.as_deref().map_or_else(|| self.private_numbering.clone(), Numbering::in_directory)
    }
}

/// Adds all choices to the list, or leaves the list unchanged if one is rejected.
fn add_all(chosen: &mut ChosenNumbers, choices: &[Choice]) -> Result<(), ChoiceError> {
    let mut extended = chosen.clone();
    choices.iter().try_for_each(|choice| extended.add(*choice))?;
    *chosen = extended;
    Ok(())
}
