//! Splits the results of the API's list operations into pages.
//!
//! The `NextToken` of a page holds the sort key of its last item, and the next page begins after that key. As long as
//! each item keeps its key, adding or deleting items between requests neither repeats nor skips the others.

use std::fmt::Display;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::BASE64URL_NOPAD;

use crate::error::ApiError;
use crate::model::bounds::UpTo;
use crate::model::names::{NextToken, TagKey};

/// A sort key holds the characters of a tag's key that begin within this many bytes.
const TAG_KEY_BYTES: usize = 128;

/// An item's sort key. Keys are compared as text, so the numbers in them are padded with zeros.
///
/// The first letter identifies the sort order: `o` for oldest first, `n` for newest first, and `k` for tags by key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SortKey(String);

impl SortKey {
    pub(super) fn oldest_first(created: u64, id: &impl Display) -> Self {
        Self(format!("o{created:020}{id}"))
    }

    /// Returns a key that sorts after all keys of [`Self::oldest_first`], because `z` sorts after every digit.
    pub(super) fn after_oldest_first(created: u64, id: &impl Display) -> Self {
        Self(format!("oz{created:020}{id}"))
    }

    pub(super) fn newest_first(created: u64, id: &impl Display) -> Self {
        Self(format!("n{:020}{id}", u64::MAX.saturating_sub(created)))
    }

    /// Returns the sort key of a tag, which does not depend on the resource's other tags.
    ///
    /// A tag's key may have 128 characters of up to four bytes each, which would not fit in the 256 characters of a
    /// `NextToken`. So a long key is cut short, and its hash tells it from other keys that begin alike.
    pub(super) fn tag(key: &TagKey) -> Self {
        let key = key.as_str();
        let kept = key.char_indices().take_while(|(offset, _)| *offset < TAG_KEY_BYTES);
        let start: String = kept.map(|(_, character)| character).collect();
        if start == key {
            return Self(format!("k{key}"));
        }
        let hash = BASE64URL_NOPAD.encode(digest(&SHA256, key.as_bytes()).as_ref());
        Self(format!("k{start}{hash}"))
    }
}

/// Returns the page that follows `token`, and the token of the next page if there is one. If the request has no
/// `max_results`, the page has as many items as the operation allows, which is `MAX`.
///
/// # Errors
///
/// Fails if the token is invalid or belongs to a list with another sort order.
pub(super) fn page<T, const MAX: usize>(
    mut all: Vec<(SortKey, T)>,
    token: Option<&NextToken>,
    max_results: Option<UpTo<MAX>>,
) -> Result<(Vec<T>, Option<String>), ApiError> {
    all.sort_by(|(first, _), (second, _)| first.cmp(second));
    if let Some(token) = token.filter(|token| !token.as_str().is_empty()) {
        let after = decode_token(token).ok_or_else(|| ApiError::invalid("NextToken is not valid."))?;
        let has_other_order =
            |(sort_key, _): &(SortKey, T)| sort_key.0.as_bytes().first() != after.0.as_bytes().first();
        if all.first().is_some_and(has_other_order) {
            return Err(ApiError::invalid("NextToken is not one of this list."));
        }
        all.retain(|(sort_key, _)| *sort_key > after);
    }
    let max = max_results.map_or(MAX, UpTo::get);
    let has_more_pages = all.len() > max;
    let next_token = match all.get(max.saturating_sub(1)) {
        Some((last_key, _)) if has_more_pages => Some(BASE64URL_NOPAD.encode(last_key.0.as_bytes())),
        Some(_) | None => None,
    };
    Ok((all.into_iter().take(max).map(|(_, item)| item).collect(), next_token))
}

fn decode_token(token: &NextToken) -> Option<SortKey> {
    let bytes = BASE64URL_NOPAD.decode(token.as_str().as_bytes()).ok()?;
    String::from_utf8(bytes).ok().filter(|sort_key| sort_key.starts_with(['o', 'n', 'k'])).map(SortKey)
}

#[cfg(test)]
mod tests {
    use super::{SortKey, page};
    use crate::model::names::NextToken;

    #[test]
    fn a_page_follows_the_last_item_even_if_that_was_deleted() {
        let all = |numbers: &[u64]| {
            numbers.iter().map(|n| (SortKey::oldest_first(*n, &"a"), *n)).collect::<Vec<_>>()
        };
        let (items, token) = page::<_, 2>(all(&[3, 1, 2]), None, None).unwrap();
        assert_eq!(items, [1, 2]);
        let token = NextToken::parse(&token.unwrap()).unwrap();
        assert_eq!(page::<_, 2>(all(&[1, 3, 4]), Some(&token), None).unwrap(), (vec![3, 4], None));
        assert_eq!(page::<_, 2>(all(&[]), Some(&token), None).unwrap(), (vec![], None));
        assert!(page::<_, 2>(all(&[1]), Some(&NextToken::parse("???").unwrap()), None).is_err());
        let other = vec![(SortKey::newest_first(1, &"a"), 1)];
        assert!(page::<_, 2>(other, Some(&token), None).is_err());
    }
}
