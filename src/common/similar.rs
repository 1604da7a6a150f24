//! Finds the user whom a misspelled name may mean. Anyone can list the users, so this reveals nothing.

use crate::sanitize::shown;
use protocol::user::{MAX_NAME, UserRow, UserType};

/// Returns the user with the most similar name, if up to a third of its characters are mistyped.
pub(crate) fn similar_user<'u>(
    users: impl IntoIterator<Item = &'u UserRow>,
    name: &str,
) -> Option<&'u UserRow> {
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

/// Suggests the [`similar_user`]. It is a question and not a command line, because that is another user.
pub(crate) fn did_you_mean<'u>(users: impl IntoIterator<Item = &'u UserRow>, name: &str) -> Option<String> {
    similar_user(users, name).map(|user| format!("Did you mean {} {}?", user.user_type, shown(&user.name)))
}
