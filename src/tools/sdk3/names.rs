//! Replaces each label in a command's arguments by its key's handle, and in `key_mgmt_util` each user's name by the ID.
//!
//! The parsers accept such words without knowing what they mean. So a command is parsed twice: first to find its usage
//! errors, and again after the replacement.

use std::collections::{BTreeMap, BTreeSet};
use std::ptr;

use super::SessionCore;
use super::lookup::ask;
use super::user_ids::{UserList, ids_of};
use crate::tools::grammar::{Argument, KeyOfPair, Kind, ParsedArgs, is_label, is_label_in_list};
use crate::ui::sanitize::shown;
use client::cluster::Cluster;
use protocol::key::{KeyClass, KeyHandle};
use protocol::key_summary::{FindLabelled, KeySummary, SummarizeKeys};

/// The number of handles that an error lists.
const MAX_LISTED: usize = 10;

/// The number of similar labels that are tried for a suggestion, each with one request.
const MAX_SIMILAR: usize = 20;

/// A command's arguments, as typed and as parsed.
pub(crate) struct Typed<'a> {
    pub(crate) arguments: &'a str,
    pub(crate) parsed: ParsedArgs<'a>,
}

/// The reason why a word names no single key or user.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NameError {
    /// Every server has responded that the user has no key with the label.
    #[error("{0}")]
    NoKey(String),
    #[error("{0}")]
    Other(String),
}

impl From<String> for NameError {
    fn from(reason: String) -> Self {
        Self::Other(reason)
    }
}

impl Typed<'_> {
    /// Returns the arguments with handles in place of labels, or `None` if nothing is to be replaced. If `users` is
    /// given, lists of users are resolved too.
    pub(crate) fn resolve(
        &self,
        session: &mut SessionCore<'_>,
        servers: &[usize],
        users: Option<UserList>,
    ) -> Result<Option<String>, NameError> {
        let mut replacements = Vec::new();
        for (argument, word) in
            self.parsed.values().filter(|(argument, word)| needs_lookup(argument, word, users))
        {
            let half = argument.of_pair.class(self.parsed.values());
            let replacement = session.watched(async |cluster| match (users, argument.of_pair) {
                (Some(list), _) if argument.kind == Kind::UserIds => {
                    Ok(ids_of(cluster, servers, word, list).await?)
                }
                (_, KeyOfPair::Both) => handles_of(cluster, servers, word).await,
                _ => handle_of(cluster, servers, word, half).await.map(|handle| handle.to_string()),
            });
            replacements.push((word, replacement?));
        }
        // The same text may also be another argument, so a word is recognized by its place in the line.
        let words = self.arguments.split_ascii_whitespace().map(|word| {
            replacements
                .iter()
                .find(|(typed, _)| ptr::eq::<str>(*typed, word))
                .map_or(word, |(_, new)| new.as_str())
        });
        Ok((!replacements.is_empty()).then(|| Vec::from_iter(words).join(" ")))
    }

    /// Returns whether the arguments have a label, for which [`resolve`](Self::resolve) would ask the servers.
    pub(crate) fn has_labels(&self) -> bool {
        self.parsed.values().any(|(argument, word)| needs_lookup(argument, word, None))
    }
}

fn needs_lookup(argument: &Argument, word: &str, users: Option<UserList>) -> bool {
    match users {
        Some(UserList::Recipients) if argument.kind == Kind::UserIds => true,
        Some(UserList::Filter) if argument.kind == Kind::UserIds => word.split(',').any(is_label),
        Some(_) | None => argument.kind == Kind::Handle && argument.has_label(word),
    }
}

/// Returns a list such as `6-9,payments` with handles only. A label stands for all of its keys there.
async fn handles_of(cluster: &mut Cluster, servers: &[usize], list: &str) -> Result<String, NameError> {
    let mut items = Vec::new();
    for item in list.split(',') {
        if is_label_in_list(item) {
            items.extend(labelled(cluster, servers, item).await?.iter().map(|key| key.handle.to_string()));
        } else {
            items.push(item.to_owned());
        }
    }
    Ok(items.join(","))
}

async fn handle_of(
    cluster: &mut Cluster,
    servers: &[usize],
    label: &str,
    half: Option<KeyClass>,
) -> Result<KeyHandle, NameError> {
    let keys = labelled(cluster, servers, label).await?;
    let of_class = |class| keys.iter().find(|key| key.class == class);
    let halves = of_class(KeyClass::Public).zip(of_class(KeyClass::Private));
    let pair = halves.filter(|(public, private)| keys.len() == 2 && public.pair == private.pair);
    match (keys.as_slice(), pair, half.and_then(of_class)) {
        ([key], ..) | (_, Some(_), Some(key)) => Ok(key.handle),
        (_, Some((public, private)), None) => Err(format!(
            "{:?} is a pair: the public key {} and the private key {}; give the handle",
            shown(label),
            public.handle,
            private.handle
        )
        .into()),
        (several, None, _) => Err(format!(
            "{:?} is the label of {} keys: {}; give the handle",
            shown(label),
            several.len(),
            handles(several)
        )
        .into()),
    }
}

/// Returns the different keys that have a label on these servers. Fails if there is none.
async fn labelled(
    cluster: &mut Cluster,
    servers: &[usize],
    label: &str,
) -> Result<Vec<KeySummary>, NameError> {
    let quoted = format!("{:?}", shown(label));
    let lists = ask(cluster, servers, FindLabelled { label: label.to_owned() }).await;
    let lists = lists.map_err(|cause| format!("the label {quoted} cannot be looked up: {cause}"))?;
    let by_identity = lists.iter().flatten().map(|key| ((key.handle, key.identity), key.clone()));
    let keys = Vec::from_iter(BTreeMap::from_iter(by_identity).into_values());

    if keys.is_empty() {
        let suggestion = suggestion(cluster, servers, label).await;
        let reason = format!("none of your keys has the label {quoted}{}", suggestion.unwrap_or_default());
        return Err(if lists.len() == servers.len() { NameError::NoKey(reason) } else { reason.into() });
    }
    // The command sends the handle also to a server that lacks the label, where it must not reach another key.
    if keys.len() <= 2 && lists.iter().any(|list| list.len() < keys.len()) {
        for key in &keys {
            if has_other_key_at(cluster, servers, key).await {
                let handle = key.handle;
                return Err(format!(
                    "{quoted} is key {handle}, but that is another key on some servers; select a server"
                )
                .into());
            }
        }
    }
    Ok(keys)
}

async fn has_other_key_at(cluster: &mut Cluster, servers: &[usize], key: &KeySummary) -> bool {
    let from_handle = SummarizeKeys { after: key.handle.0.checked_sub(1).map(KeyHandle) };
    let pages = ask(cluster, servers, from_handle).await.unwrap_or_default();
    let mut firsts = pages.iter().filter_map(|page| page.keys.first());
    firsts.any(|first| first.handle == key.handle && first.identity != key.identity)
}

fn handles(keys: &[KeySummary]) -> String {
    let listed = Vec::from_iter(keys.iter().take(MAX_LISTED).map(|key| key.handle.to_string())).join(", ");
    if keys.len() > MAX_LISTED { format!("{listed}, …") } else { listed }
}

/// Returns the end of the error for a label that none of the user's keys has.
async fn suggestion(cluster: &mut Cluster, servers: &[usize], typed: &str) -> Option<String> {
    let first_server = servers.get(..1)?;
    let mut keys = Vec::new();
    let mut request = Some(SummarizeKeys { after: None });
    while let Some(next) = request {
        let page = ask(cluster, first_server, next).await.ok()?.pop()?;
        request = page.next();
        keys.extend(page.keys);
    }

    // The list also has the public keys of other users, for which a label does not stand.
    if let Some(key) = keys.iter().find(|key| key.label == typed) {
        return Some(format!("; for another user's public key, give its handle, {}", key.handle));
    }
    for label in similar_labels(&keys, typed).take(MAX_SIMILAR) {
        let found = ask(cluster, first_server, FindLabelled { label: label.to_owned() }).await.ok()?;
        if found.iter().any(|keys| !keys.is_empty()) {
            return Some(format!("; did you mean {:?}?", shown(label)));
        }
    }
    None
}

/// Returns the labels that `typed` may mean, with up to a third of their characters mistyped. The nearest comes first.
fn similar_labels<'k>(keys: &'k [KeySummary], typed: &str) -> impl Iterator<Item = &'k str> + use<'k> {
    let typed = typed.to_lowercase();
    let labels = BTreeSet::from_iter(keys.iter().map(|key| key.label.as_str()));
    // Labels of another length cannot be near, and comparing them would take most of the time.
    let similar = labels.into_iter().filter(|label| label.len().abs_diff(typed.len()) <= label.len() / 3);
    let with_distance =
        similar.map(|label| (strsim::damerau_levenshtein(&typed, &label.to_lowercase()), label));
    let near = BTreeSet::from_iter(with_distance.filter(|(distance, label)| *distance <= label.len() / 3));
    near.into_iter().map(|(_, label)| label)
}
