//! Finds the differences between servers, and groups the servers that agree.
//!
//! Each user and each key has a [`State`] on each server, which is a list of properties. If the states are not all the
//! same, the result is a line such as `Key 7: servers 0,1: owner alice; server 2: owner bob`. For values such as
//! passwords, the HSMs reveal only fingerprints, which are keyed hashes. The output has [`Letters`] in their place.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::differing_keys::visit_differing_keys;
use super::inventory::{Inventory, Name};
use super::labels::Labels;
use super::plan::Items;
use super::ranges::format_ranges;
use crate::tools::advice::{has_same_credentials, supersedes};
use protocol::compare::{Fingerprint, KeyFingerprint, UserDetails, UserFingerprint};
use protocol::direction::{Evidence, Fate};
use protocol::key::KeyHandle;

/// A user or a key that is not the same on all servers.
pub(in crate::tools::cmu) struct Difference {
    subject: Subject,
    /// Each distinct state with the servers that have it, ordered by the first server of each group.
    groups: Vec<(Vec<usize>, State)>,
    /// Whether two members of one cluster have different keys under the handle, which replication cannot repair.
    is_unordered: bool,
}

enum Subject {
    User(Name),
    Key(KeyHandle),
}

/// One property in which servers can differ, as JSON and as text.
#[derive(Clone, PartialEq)]
struct Aspect {
    /// The name of the JSON field.
    name: &'static str,
    value: Value,
    /// The words for the text output, such as `owner alice`. Empty if only JSON shows the aspect.
    text: String,
}

/// The remark for two different keys that have the same handle. It suggests no command, because `syncKey` overwrites
/// neither key, and `deleteKey` refuses to choose.
const COLLISION: &str = "different keys with one handle: the manual's recovery.md has the repair";

/// The properties of a user or key on one server. A new state has the aspect `present`, followed by all properties if
/// the user or key exists. [`group_by_state`] then reduces the state to the aspects that differ between servers.
type State = Vec<Aspect>;

/// Returns all differences: users first, then keys, each in order.
pub(in crate::tools::cmu) fn find_differences(all: &[&Inventory], evidence: &Evidence) -> Vec<Difference> {
    let mut differences = Vec::new();
    if all.iter().all(|inventory| inventory.shows_users()) {
        let names: BTreeSet<&Name> = all.iter().flat_map(|inventory| inventory.users.keys()).collect();
        differences.extend(names.into_iter().filter_map(|name| user_difference(all, name, evidence)));
    }
    visit_differing_keys(all, |handle, keys| differences.extend(key_difference(all, handle, keys, evidence)));
    differences
}

fn user_difference(all: &[&Inventory], name: &Name, evidence: &Evidence) -> Option<Difference> {
    let users: Vec<Option<&UserFingerprint>> =
        all.iter().map(|inventory| inventory.users.get(name)).collect();

    // Fast path: most users are the same everywhere.
    let mut details = users.iter().map(|user| user.and_then(|user| user.details.as_ref()));
    let first = details.next().flatten();
    if first.is_some() && details.all(|other| other == first) {
        return None;
    }

    let mut letters = Letters::default();
    let newest = newest_credentials(all, name).map(|(_, details)| details);
    // If the servers have hashed the password with different parameters, even equal passwords look different.
    let hash_parameters = users.iter().flatten().filter_map(|user| Some(user.details.as_ref()?.method));
    let is_comparable = hash_parameters.collect::<BTreeSet<_>>().len() < 2;

    let states = all.iter().zip(&users).map(|(inventory, user)| {
        let Some(user) = user else {
            let namesake = inventory.users.keys().find(|other| name.has_same_name(other));
            let holders = all.iter().filter(|holder| holder.users.contains_key(name));
            let fates =
                holders.map(|holder| evidence.user_fate(&name.account(), holder.number, inventory.number));
            return missing_state(fates.min(), namesake);
        };
        let mut state = vec![present_aspect()];
        if let Some(details) = &user.details {
            let credentials = letters.of("credentials", &details.password);
            let caveat = if is_comparable { "" } else { " (different hash parameters)" };
            let text = format!("credentials {credentials}{caveat}");
            state.push(aspect("credentials", json!(credentials), text));
            if !is_comparable {
                state.push(aspect("comparable", json!(false), String::new()));
            }

            let key = details.quorum_key.map(|key| letters.of("key", &key));
            let text =
                key.as_ref().map_or("no registered key".to_owned(), |key| format!("registered key {key}"));
            state.push(aspect("quorum_key", json!(key), text));

            let text = if details.second_factor { "2FA" } else { "no 2FA" };
            state.push(aspect("second_factor", json!(details.second_factor), text.to_owned()));
            if let Some(newest) = newest {
                let is_newer = has_same_credentials(details, newest);
                state.push(aspect("newer", json!(is_newer), if is_newer { "newer" } else { "" }.to_owned()));
            }
            let text = if details.locked { "locked" } else { "not locked" };
            state.push(aspect("locked", json!(details.locked), text.to_owned()));
        }
        state
    });

    let states = states.collect();
    group_by_state(Subject::User(name.clone()), all, states)
}

/// Returns the server on which a user's credentials were set last, if they differ between servers, and that is known.
pub(in crate::tools::cmu) fn newest_credentials<'a>(
    all: &[&'a Inventory],
    name: &Name,
) -> Option<(&'a Inventory, &'a UserDetails)> {
    let copies = || all.iter().filter_map(|inventory| Some((*inventory, inventory.details(name)?)));
    copies().find(|(_, newest)| {
        let mut others = copies().filter(|(_, details)| !has_same_credentials(details, newest)).peekable();
        others.peek().is_some() && others.all(|(_, details)| supersedes(newest, details))
    })
}

fn key_difference(
    all: &[&Inventory],
    handle: KeyHandle,
    keys: &[Option<&KeyFingerprint>],
    evidence: &Evidence,
) -> Option<Difference> {
    let mut letters = Letters::default();
    let holders =
        || all.iter().zip(keys).filter_map(|(holder, key)| Some((holder.number, (*key)?.reference())));
    let states = all.iter().zip(keys).map(|(inventory, key)| match key {
        None => missing_state(
            holders().map(|(holder, key)| evidence.key_fate(key, holder, inventory.number)).min(),
            None,
        ),
        Some(key) => key_state(inventory, key, &mut letters),
    });
    let mut states: Vec<State> = states.collect();

    // In a collision, the handle belongs to different keys on different servers. Comparing their attributes would be
    // meaningless.
    let is_collision = letters.count("key") > 1;
    if is_collision {
        states.iter_mut().for_each(|state| state.retain(|aspect| aspect.name != "attributes"));
    }

    let is_unordered = all.iter().any(|inventory| inventory.unordered.contains(&handle));
    group_by_state(Subject::Key(handle), all, states)
        .map(|difference| Difference { is_unordered, ..difference })
}

fn key_state(inventory: &Inventory, key: &KeyFingerprint, letters: &mut Letters) -> State {
    let value = letters.of("key", &key.value);
    // A key's marks are flags with which the HSM records that the key may protect other keys. A difference in the marks
    // is shown as a difference in the attributes, so the marks are mixed into the attributes' fingerprint.
    let attributes_with_marks = (u128::from_be_bytes(key.attributes) ^ u128::from(key.marks())).to_be_bytes();
    let attributes = letters.of("attributes", &attributes_with_marks);
    let approved = key.approved_changes();
    let owner = inventory.owner(key).map_or(format!("user {}", key.owner), Name::word);
    let shared_with: Vec<String> = inventory.shared_with(key).into_iter().map(Name::word).collect();
    let shared = if shared_with.is_empty() {
        "not shared".to_owned()
    } else {
        format!("shared with {}", shared_with.join(","))
    };
    vec![
        present_aspect(),
        aspect("value", json!(value), format!("key {value}")),
        aspect("owner", json!(owner), format!("owner {owner}")),
        aspect("shared_with", json!(shared_with), shared),
        aspect("attributes", json!(attributes), format!("attributes {attributes}")),
        aspect("m_value", json!(key.m_value), format!("M value {}", key.m_value)),
        aspect("approved", json!(approved), format!("{approved} approved changes")),
    ]
}

fn aspect(name: &'static str, value: Value, text: String) -> Aspect {
    Aspect { name, value, text }
}

fn present_aspect() -> Aspect {
    aspect("present", json!(true), "present".to_owned())
}

/// Returns the state of a user or key that a server lacks. `fate` says whether that server has deleted every version
/// that the others have. `namesake` is a user on the server who has the missing user's name, but another type.
fn missing_state(fate: Option<Fate>, namesake: Option<&Name>) -> State {
    let (text, field) = match fate {
        Some(Fate::Deleted) => ("deleted", Some("deleted")),
        Some(Fate::Unknown) => ("missing, perhaps deleted", Some("perhaps_deleted")),
        Some(Fate::Alive) | None => ("missing", None),
    };
    let remark = namesake.map(|name| format!(", but there is {name}")).unwrap_or_default();
    let cause = field.map(|field| aspect(field, json!(true), String::new()));
    [aspect("present", json!(false), format!("{text}{remark}"))].into_iter().chain(cause).collect()
}

/// Groups the servers by state, where `states` has one element for each server of `all`. Returns `None` if all states
/// are equal.
fn group_by_state(subject: Subject, all: &[&Inventory], mut states: Vec<State>) -> Option<Difference> {
    let exists = |state: &&State| state.first().is_some_and(|present| present.value == json!(true));
    let existing: Vec<State> = states.iter().filter(exists).cloned().collect();
    // An aspect is left out if it is the same on all servers that have the user or key. The exception is `comparable`,
    // a caveat that all of those servers get together.
    let is_shown = |aspect: &Aspect| {
        let has_same_value = |state: &State| {
            state.iter().any(|other| other.name == aspect.name && other.value == aspect.value)
        };
        aspect.name == "comparable" || !existing.iter().all(has_same_value)
    };

    for state in states.iter_mut().filter(|state| exists(&&**state)) {
        state.retain(is_shown);
        if state.is_empty() {
            state.push(present_aspect());
        }
    }

    let groups = group_servers(all.iter().map(|inventory| inventory.number).zip(states));
    (groups.len() > 1).then_some(Difference { subject, groups, is_unordered: false })
}

/// Takes each server's number and value, and groups the servers by value, in order of first occurrence.
pub(super) fn group_servers<T: PartialEq>(values: impl Iterator<Item = (usize, T)>) -> Vec<(Vec<usize>, T)> {
    let mut groups: Vec<(Vec<usize>, T)> = Vec::new();
    for (number, value) in values {
        match groups.iter_mut().find(|(_, known)| *known == value) {
            Some((numbers, _)) => numbers.push(number),
            None => groups.push((vec![number], value)),
        }
    }
    groups
}

/// Assigns letters to fingerprints, so that equal values can be recognized without being shown.
///
/// Each kind of value, such as `credentials`, has its own list of the distinct fingerprints seen so far.
#[derive(Default)]
struct Letters(BTreeMap<&'static str, Vec<Fingerprint>>);

impl Letters {
    /// Returns `A` for the first distinct fingerprint of a kind, `B` for the second, and so on. After `Z` comes `#26`.
    fn of(&mut self, kind: &'static str, fingerprint: &Fingerprint) -> String {
        let known = self.0.entry(kind).or_default();
        let at = known.iter().position(|other| other == fingerprint).unwrap_or_else(|| {
            known.push(*fingerprint);
            known.len().saturating_sub(1)
        });
        let letter = u32::try_from(at).ok().and_then(|at| char::from_u32(u32::from(b'A').saturating_add(at)));
        letter.filter(char::is_ascii_uppercase).map_or_else(|| format!("#{at}"), String::from)
    }

    /// Returns the number of distinct fingerprints of a kind.
    fn count(&self, kind: &str) -> usize {
        self.0.get(kind).map_or(0, Vec::len)
    }
}

impl Difference {
    /// Returns the key's handle, or `None` for a user.
    pub(in crate::tools::cmu) fn key(&self) -> Option<KeyHandle> {
        match self.subject {
            Subject::User(_) => None,
            Subject::Key(handle) => Some(handle),
        }
    }

    /// Formats the groups as, for example, `servers 0,1: present; server 2: missing`.
    fn groups_text(&self) -> String {
        let group = |(numbers, state): &(Vec<usize>, State)| {
            let words: Vec<&str> =
                state.iter().map(|aspect| aspect.text.as_str()).filter(|text| !text.is_empty()).collect();
            format!("{}: {}", format_servers(numbers), words.join(", "))
        };
        let groups = self.groups.iter().map(group).collect::<Vec<_>>().join("; ");
        if self.is_unordered { format!("{groups} ({COLLISION})") } else { groups }
    }

    /// Returns the difference as a JSON object.
    fn row(&self) -> Value {
        let state = |(numbers, state): &(Vec<usize>, State)| {
            let aspects = state.iter().map(|aspect| (aspect.name.to_owned(), aspect.value.clone()));
            let mut row: Map<String, Value> = aspects.collect();
            row.insert("servers".to_owned(), json!(numbers));
            row.entry("present").or_insert(json!(true));
            Value::Object(row)
        };
        let states: Vec<Value> = self.groups.iter().map(state).collect();
        match &self.subject {
            Subject::User(name) => {
                json!({ "user": name.value(), "states": states })
            }
            Subject::Key(handle) if self.is_unordered => {
                json!({ "key_handle": handle.0, "states": states, "unordered": true })
            }
            Subject::Key(handle) => json!({ "key_handle": handle.0, "states": states }),
        }
    }
}

/// Formats server numbers as `server 1` or `servers 0-2,5`.
pub(in crate::tools::cmu) fn format_servers(numbers: &[usize]) -> String {
    let word = if numbers.len() == 1 { "server" } else { "servers" };
    format!("{word} {}", format_ranges(numbers.iter().copied()))
}

/// The users or keys that differ in the same way.
pub(super) struct DifferenceKind {
    pub(super) items: Items,
    /// The states and their servers as text, such as `servers 0,1: present; server 2: missing`.
    pub(super) groups: String,
}

/// Groups the differences by kind, in order of first occurrence. Differences are of the same kind if they have the same
/// description, and are all about users or all about keys.
pub(super) fn group_by_kind(differences: &[Difference]) -> Vec<DifferenceKind> {
    let mut indexes = BTreeMap::new();
    let mut kinds = Vec::<DifferenceKind>::new();
    for difference in differences {
        let groups = difference.groups_text();
        let is_user = matches!(difference.subject, Subject::User(_));
        let at = *indexes.entry((is_user, groups.clone())).or_insert_with(|| {
            let items = if is_user { Items::Users(Vec::new()) } else { Items::Keys(Vec::new()) };
            kinds.push(DifferenceKind { items, groups });
            kinds.len().saturating_sub(1)
        });
        match (kinds.get_mut(at).map(|kind| &mut kind.items), &difference.subject) {
            (Some(Items::Users(names)), Subject::User(name)) => names.push(name.clone()),
            (Some(Items::Keys(handles)), Subject::Key(handle)) => handles.push(*handle),
            // No kind has both users and keys.
            (Some(_) | None, Subject::User(_) | Subject::Key(_)) => {}
        }
    }
    kinds
}

/// Formats one line for each kind of difference.
pub(in crate::tools::cmu) fn format_differences(differences: &[Difference], labels: &Labels) -> String {
    let line =
        |DifferenceKind { items, groups }: &DifferenceKind| format!("{}: {groups}\n", labels.text(items));
    group_by_kind(differences).iter().map(line).collect()
}

/// Returns the differences as JSON rows.
pub(in crate::tools::cmu) fn json_rows(differences: &[Difference]) -> Vec<Value> {
    differences.iter().map(Difference::row).collect()
}
