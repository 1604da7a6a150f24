//! The lists of objects that plans and their messages name.

use std::collections::BTreeSet;

use crate::tools::cmu::compare::inventory::Name;
use crate::tools::cmu::compare::ranges::format_ranges;
use protocol::key::KeyHandle;

/// A list of objects of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum Items {
    Users(Vec<Name>),
    Keys(Vec<KeyHandle>),
    /// The labels of stored certificates.
    Certificates(Vec<String>),
}

impl Items {
    /// Formats the objects as, for example, `Keys 6-9,12`.
    pub(in crate::tools::cmu) fn text(&self) -> String {
        match self {
            Self::Users(names) => {
                let word = if names.len() == 1 { "User" } else { "Users" };
                format!("{word} {}", names.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
            }
            Self::Keys(handles) => {
                let word = if handles.len() == 1 { "Key" } else { "Keys" };
                let numbers = handles.iter().filter_map(|handle| usize::try_from(handle.0).ok());
                format!("{word} {}", format_ranges(numbers))
            }
            Self::Certificates(labels) => {
                let word = if labels.len() == 1 { "Certificate" } else { "Certificates" };
                format!("{word} \"{}\"", labels.join("\", \""))
            }
        }
    }

    pub(in crate::tools::cmu) fn len(&self) -> usize {
        match self {
            Self::Users(names) => names.len(),
            Self::Keys(handles) => handles.len(),
            Self::Certificates(labels) => labels.len(),
        }
    }

    pub(in crate::tools::cmu) fn users(&self) -> &[Name] {
        if let Self::Users(names) = self { names } else { &[] }
    }

    pub(in crate::tools::cmu) fn keys(&self) -> &[KeyHandle] {
        if let Self::Keys(handles) = self { handles } else { &[] }
    }

    pub(in crate::tools::cmu) fn certificates(&self) -> &[String] {
        if let Self::Certificates(labels) = self { labels } else { &[] }
    }

    /// Returns the objects of several lists, each once, and without an empty list.
    pub(in crate::tools::cmu) fn merged<'a>(lists: impl Iterator<Item = &'a Self> + Clone) -> Vec<Self> {
        let users: BTreeSet<_> = lists.clone().flat_map(Self::users).cloned().collect();
        let keys: BTreeSet<_> = lists.clone().flat_map(Self::keys).copied().collect();
        let labels: BTreeSet<_> = lists.flat_map(Self::certificates).cloned().collect();
        let all = [
            Self::Users(Vec::from_iter(users)),
            Self::Keys(Vec::from_iter(keys)),
            Self::Certificates(Vec::from_iter(labels)),
        ];
        all.into_iter().filter(|items| items.len() > 0).collect()
    }
}
