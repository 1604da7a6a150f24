//! Finds the user whom a misspelled name may mean. Anyone can list the users, so this reveals nothing.

use crate::ui::sanitize::shown;
use protocol::user::{MAX_NAME, UserRow, UserType};

/// Returns the user with the most similar name, if up to a third of that name's characters are mistyped. The appliance
/// user (AU) is never returned.
pub(crate) fn similar_user<'u>(
    users: impl IntoIterator<Item = &'u UserRow>,
    name: &str,
) -> Option<&'u UserRow> {
    // A word of this length cannot be close to any user's name, so the costly comparison is skipped.
    if name.len() > MAX_NAME.saturating_mul(2) {
        return None;
    }
    let name = name.to_ascii_lowercase();
    let with_distance =
        |user: &'u UserRow| (strsim::damerau_levenshtein(&name, &user.name.to_ascii_lowercase()), user);
    let candidates = users.into_iter().filter(|user| user.user_type != UserType::Au).map(with_distance);
    let near = candidates.filter(|(distance, user)| *distance <= user.name.len() / 3);
    near.min_by_key(|(distance, _)| *distance).map(|(_, user)| user)
}

/// Suggests the [`similar_user`]. The suggestion is a question, and not a corrected command to copy, because such a
/// command would act on a different user than the one who was named.
pub(crate) fn did_you_mean<'u>(users: impl IntoIterator<Item = &'u UserRow>, name: &str) -> Option<String> {
    similar_user(users, name).map(|user| format!("Did you mean {} {}?", user.user_type, shown(&user.name)))
}
