//! Adds the labels of keys to the output of a comparison.
//!
//! An operator knows keys by their labels. The data that is compared has no labels, so they are fetched separately.

use std::collections::{BTreeMap, BTreeSet};

use super::gather::Inventories;
use super::plan::Items;
use crate::tools::cmu::Session;
use crate::ui::sanitize::shown;
use protocol::key::KeyHandle;
use protocol::key_summary::{KeySummaries, SummarizeKeys};

/// The maximum number of keys whose labels [`Labels::compact`] and [`Labels::legend`] show.
const MAX_LABELLED: usize = 12;

/// The labels of some keys, by handle and then by server number. A key may have another label on each server.
#[derive(Default)]
pub(in crate::tools::cmu) struct Labels(BTreeMap<KeyHandle, BTreeMap<usize, String>>);

impl Labels {
    /// Fetches the labels of these keys, unless nobody would see them. A server that fails contributes none.
    pub(in crate::tools::cmu) fn read(
        session: &mut Session<'_>,
        inventories: &Inventories,
        handles: &BTreeSet<KeyHandle>,
    ) -> Self {
        let mut labels = Self::default();
        if !session.wants_diagnostics() {
            return labels;
        }
        let Some(first) = handles.first() else { return labels };
        let scope: Vec<_> = inventories.compared.iter().map(|inventory| inventory.number).collect();
        // Read only the pages from the first of the handles to the last.
        let start = SummarizeKeys { after: first.0.checked_sub(1).map(KeyHandle) };
        let next = |page: &KeySummaries| page.next().filter(|next| next.after.as_ref() < handles.last());
        let responses =
            session.without_fault_count(async |cluster| cluster.read_pages(&scope, start, next).await);
        for (number, pages) in scope.into_iter().zip(responses.unwrap_or_default()) {
            let keys = pages.into_iter().flatten().flat_map(|page| page.keys);
            for key in keys.filter(|key| handles.contains(&key.handle)) {
                labels.0.entry(key.handle).or_default().insert(number, shown(&key.label).into_owned());
            }
        }
        labels
    }

    /// Returns a key's label on one server.
    pub(super) fn on(&self, number: usize, handle: KeyHandle) -> Option<&str> {
        self.0.get(&handle)?.get(&number).map(String::as_str)
    }

    /// Formats the objects as, for example, `Keys 6 "payments", 7 "backups"`.
    pub(super) fn text(&self, items: &Items) -> String {
        match items {
            Items::Keys(handles) if handles.iter().any(|handle| !self.quoted(*handle).is_empty()) => {
                let word = if handles.len() == 1 { "Key" } else { "Keys" };
                let keys: Vec<_> =
                    handles.iter().map(|handle| format!("{handle}{}", self.quoted(*handle))).collect();
                format!("{word} {}", keys.join(", "))
            }
            Items::Keys(_) | Items::Users(_) | Items::Certificates(_) => items.text(),
        }
    }

    /// Like [`text`](Self::text), but more than [`MAX_LABELLED`] keys get no labels, as in `Keys 6-30`.
    pub(in crate::tools::cmu) fn compact(&self, items: &Items) -> String {
        if items.len() > MAX_LABELLED { items.text() } else { self.text(items) }
    }

    /// Returns a separate line such as `Labels: Key 6 "payments"`, or `None` if no key has a label. This is for
    /// scripts, which rely on the other lines having no labels.
    pub(in crate::tools::cmu) fn legend(&self) -> Option<String> {
        let mut labelled = self.0.keys().copied().filter(|handle| !self.quoted(*handle).is_empty());
        let first: Vec<_> = labelled.by_ref().take(MAX_LABELLED).collect();
        let rest = if labelled.next().is_some() { "; listKeys shows the others" } else { "" };
        (!first.is_empty()).then(|| format!("Labels: {}{rest}", self.text(&Items::Keys(first))))
    }

    /// Returns the text to put after a key's handle: a space and then each distinct label, as in `"old" or "new"`. The
    /// text is empty if the key has no label.
    fn quoted(&self, handle: KeyHandle) -> String {
        let labels = self.0.get(&handle).into_iter().flat_map(BTreeMap::values);
        let labels: BTreeSet<_> =
            labels.filter(|label| !label.is_empty()).map(|label| format!("\"{label}\"")).collect();
        if labels.is_empty() { String::new() } else { format!(" {}", Vec::from_iter(labels).join(" or ")) }
    }
}
