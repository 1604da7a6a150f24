//! Replaces each label in a command's arguments by its key's handle, and in `key_mgmt_util` each user's name by the ID.
//!
//! The parsers accept such words without knowing what they mean. So a command is parsed twice: first to find its usage
//! errors, and again after the replacement.

use std::collections::{BTreeMap, BTreeSet};
use std::ptr;

use super::SessionCore;
use crate::tools::grammar::{Argument, KeyOfPair, Kind, ParsedArgs, is_label};
use crate::ui::sanitize::shown;
use client::cluster::{Cluster, ServerResult};
use protocol::Operation;
use protocol::attribute::Attribute;
use protocol::key::{KeyClass, KeyHandle};
use protocol::key_summary::{FindLabelled, KeySummary, SummarizeKeys};
use protocol::user::{ListUsers, UserType};

/// The attributes that only mean something for the public key of a pair.
const OF_PUBLIC_KEY: [Attribute; 4] =
    [Attribute::Trusted, Attribute::Encrypt, Attribute::Wrap, Attribute::Verify];

/// The number of handles that an error lists.
const MAX_LISTED: usize = 10;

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
    /// set, lists of users are resolved too.
    pub(crate) fn resolve(
        &self,
        session: &mut SessionCore<'_>,
        servers: &[usize],
        users: bool,
    ) -> Result<Option<String>, NameError> {
        let mut replacements = Vec::new();
        for (argument, word) in
            self.parsed.values().filter(|(argument, word)| needs_lookup(argument, word, users))
        {
            let half = class_in_pair(argument, self.parsed.values());
            let replacement = session.watched(async |cluster| match argument.kind {
                Kind::Handle if argument.of_pair == KeyOfPair::Both => {
                    handles_of(cluster, servers, word).await
                }
                Kind::Handle => {
                    handle_of(cluster, servers, word, half).await.map(|handle| handle.to_string())
                }
                _ => Ok(ids_of(cluster, servers, word).await?),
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

    /// Returns whether [`resolve`](Self::resolve) would ask the servers.
    pub(crate) fn has_names(&self, users: bool) -> bool {
        self.parsed.values().any(|(argument, word)| needs_lookup(argument, word, users))
    }
}

/// Returns the key of a pair that an argument means, or `None` if that must not be guessed. `values` has all arguments
/// of the command.
pub(crate) fn class_in_pair<'a>(
    argument: &Argument,
    mut values: impl Iterator<Item = (&'static Argument, &'a str)>,
) -> Option<KeyClass> {
    let is_of_public_key = |(argument, word): (&Argument, &str)| {
        let attribute = word.parse().map_or_else(|_| Attribute::named(word), Attribute::numbered);
        argument.kind == Kind::SettableAttribute && attribute.is_some_and(|it| OF_PUBLIC_KEY.contains(&it))
    };
    match argument.of_pair {
        KeyOfPair::Public => Some(KeyClass::Public),
        KeyOfPair::OfAttribute if values.any(is_of_public_key) => Some(KeyClass::Public),
        KeyOfPair::Private | KeyOfPair::OfAttribute => Some(KeyClass::Private),
        KeyOfPair::Neither | KeyOfPair::Both => None,
    }
}

fn needs_lookup(argument: &Argument, word: &str, users: bool) -> bool {
    (argument.kind == Kind::Handle || (users && argument.kind == Kind::UserIds)) && is_label(word)
}

/// Returns a list such as `6-9,payments` with handles only. A label stands for all of its keys there.
async fn handles_of(cluster: &mut Cluster, servers: &[usize], list: &str) -> Result<String, NameError> {
    let mut items = Vec::new();
    for item in list.split(',') {
        if is_label(item) {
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
        let suggestion = near_label(cluster, servers, label).await;
        let suggestion = suggestion.map(|near| format!("; did you mean {:?}?", shown(&near)));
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

/// Returns the most similar label, if up to a third of its characters are mistyped.
async fn near_label(cluster: &mut Cluster, servers: &[usize], typed: &str) -> Option<String> {
    let typed = typed.to_lowercase();
    let mut labels = BTreeSet::new();
    let mut request = Some(SummarizeKeys { after: None });
    while let Some(next) = request {
        let page = ask(cluster, servers.get(..1)?, next).await.ok()?.pop()?;
        request = page.next();
        labels.extend(page.keys.into_iter().map(|key| key.label));
    }
    // Labels of another length cannot be near, and comparing them would take most of the time.
    let similar = labels.into_iter().filter(|label| label.len().abs_diff(typed.len()) <= label.len() / 3);
    let with_distance =
        similar.map(|label| (strsim::damerau_levenshtein(&typed, &label.to_lowercase()), label));
    with_distance.filter(|(distance, label)| *distance <= label.len() / 3).min().map(|(_, label)| label)
}

/// Returns a list such as `4,app` with IDs only.
async fn ids_of(cluster: &mut Cluster, servers: &[usize], list: &str) -> Result<String, String> {
    let lists = ask(cluster, servers, ListUsers)
        .await
        .map_err(|cause| format!("the users cannot be listed: {cause}"))?;
    let id_of = |word: &str| {
        if !is_label(word) {
            return Ok(word.to_owned());
        }
        let name = word.strip_suffix("(CU)").unwrap_or(word);
        let named = lists
            .iter()
            .flatten()
            .filter(|it| it.user_type == UserType::Cu && it.name.eq_ignore_ascii_case(name));
        match Vec::from_iter(BTreeSet::from_iter(named.map(|user| user.id)))[..] {
            [id] => Ok(id.to_string()),
            [] => Err(format!("there is no CU {}; listUsers shows the names", shown(name))),
            _ => Err(format!(
                "{} has different IDs on the HSMs; leave out -u, and use shareKey in cloudhsm_mgmt_util",
                shown(name)
            )),
        }
    };
    Ok(list.split(',').map(id_of).collect::<Result<Vec<_>, _>>()?.join(","))
}

/// Returns the replies of the servers that have given one. Fails if none has. No injected fault counts the request, so
/// that a fault meets the same request as with a number.
async fn ask<O: Operation>(
    cluster: &mut Cluster,
    servers: &[usize],
    request: O,
) -> Result<Vec<O::Reply>, String> {
    let results: Vec<ServerResult<_>> = cluster
        .uncounted(async |cluster| cluster.read(servers, request).await)
        .await
        .map_err(|it| it.to_string())?;
    match results.first() {
        Some(Err(error)) if results.iter().all(Result::is_err) => Err(error.to_string()),
        Some(_) | None => Ok(results.into_iter().flatten().collect()),
    }
}
