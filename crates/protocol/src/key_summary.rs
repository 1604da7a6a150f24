//! Listing many keys with their labels, page by page.

use serde::{Deserialize, Serialize};

use super::about::About;
use super::key::{KeyClass, KeyHandle, KeyType};
use super::user::UserId;

/// Lists the token keys that the caller could inspect one by one: for a CU those that it may use, for a CO all.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SummarizeKeys {
    /// The last handle of the previous page.
    pub after: Option<KeyHandle>,
}

impl About for SummarizeKeys {}

/// A page of at most [`PAGE`](super::compare::PAGE) keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySummaries {
    /// In the order of their handles.
    pub keys: Vec<KeySummary>,
    /// Whether this is the last page.
    pub is_last: bool,
}

impl KeySummaries {
    /// Returns the request for the next page, if there is one.
    #[must_use]
    pub fn next(&self) -> Option<SummarizeKeys> {
        let last = self.keys.last().filter(|_| !self.is_last)?;
        Some(SummarizeKeys { after: Some(last.handle) })
    }
}

/// One key of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySummary {
    /// The same on all HSMs.
    pub handle: KeyHandle,
    /// Tells apart different keys under one handle, as in a [`KeyRef`](super::search::KeyRef).
    pub identity: [u8; 16],
    /// Public, private or secret.
    pub class: KeyClass,
    /// The algorithm.
    pub key_type: KeyType,
    /// Text that the owner chose, which must not be trusted.
    pub label: String,
    /// By the ID on the HSM that responds.
    pub owner: UserId,
    /// By the IDs on the HSM that responds.
    pub shared_with: Vec<UserId>,
}
