//! Random changes of one HSM, and its contents afterwards.

use std::collections::BTreeMap;

use client::cluster::ServerError;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::compare::{KeyFingerprint, PrintKeys, PrintUsers, UserDetails};
use protocol::key::{DeleteKey, FindKeys, GenerateKey, KeyHandle, ShareKey, Sharing, Template};
use protocol::user::{ChangePassword, CreateUser, DeleteUser, UserId, UserType};
use testutils::random::SeededRandom;

use crate::console::{AES, Console, secret};

/// A server's users and keys, without the user ids, which differ between servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Contents {
    pub(crate) users: BTreeMap<(UserType, String), Option<UserDetails>>,
    /// Each key with the names of its owner and of the users it is shared with.
    pub(crate) keys: BTreeMap<KeyHandle, (String, Vec<String>, KeyFingerprint)>,
}

/// A change that one call makes.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    CreateUser(UserType, String),
    DeleteUser(UserType, String),
    SetPassword(UserType, String, String),
    GenerateKey,
    Share(KeyHandle, UserId),
    Label(KeyHandle, String),
    DeleteKey(KeyHandle),
}

impl Contents {
    /// Returns the contents of each server. A CO must be logged in.
    pub(crate) async fn of_all(console: &mut Console) -> Vec<Self> {
        let mut all = Vec::new();
        for server in 0..console.size() {
            all.push(Self::of(console, server).await);
        }
        all
    }

    async fn of(console: &mut Console, server: usize) -> Self {
        let users = console.send(server, PrintUsers).await.unwrap().users;
        let name = |id: &UserId| users.iter().find(|user| user.id == *id).unwrap().name.clone();
        let page = console.send(server, PrintKeys { after: None }).await.unwrap();
        assert!(page.is_last);
        let key = |key: &KeyFingerprint| {
            let mut sharers: Vec<_> = key.shared_with.iter().map(name).collect();
            sharers.sort();
            let print = KeyFingerprint {
                owner: UserId(0),
                shared_with: Vec::new(),
                size: 0,
                withdrawals: 0,
                ..key.clone()
            };
            (key.handle, (name(&key.owner), sharers, print))
        };
        let keys = page.keys.iter().map(key).collect();
        let unstamped =
            |details| UserDetails { stamps: Default::default(), life: Default::default(), ..details };
        let users = users
            .iter()
            .map(|user| ((user.user_type, user.name.clone()), user.details.clone().map(unstamped)));
        Self { users: users.collect(), keys }
    }

    /// Returns these contents with those of the source copied over them.
    pub(crate) fn overlaid_with(&self, source: &Self) -> Self {
        let mut alike = self.clone();
        alike.users.extend(source.users.clone());
        alike.keys.extend(source.keys.clone());
        alike
    }

    /// Returns whether each user and key is as in `before` or `after`, and none of `before` is missing.
    pub(crate) fn is_between(&self, before: &Self, after: &Self) -> bool {
        let has_all = before.users.keys().all(|name| self.users.contains_key(name))
            && before.keys.keys().all(|handle| self.keys.contains_key(handle));
        let mut users = self.users.iter();
        let mut keys = self.keys.iter();
        has_all
            && users
                .all(|(name, user)| [before, after].iter().any(|other| other.users.get(name) == Some(user)))
            && keys
                .all(|(handle, key)| [before, after].iter().any(|other| other.keys.get(handle) == Some(key)))
    }
}

impl Change {
    /// Chooses a change for this server, and logs in as a user who may make it.
    pub(crate) async fn on(console: &mut Console, server: usize, random: &mut SeededRandom) -> Option<Self> {
        let name = format!("user_{}", random.below(4));
        let password_or_label = format!("rotated_{}", random.below(3));
        let choice = random.below(9);
        match choice {
            0 | 1 => return Some(Self::CreateUser(UserType::Cu, name)),
            2 => return Some(Self::CreateUser(UserType::Co, "idle".to_owned())),
            3 => return Some(Self::DeleteUser(UserType::Cu, name)),
            // Only this user's password changes, because the test logs in as the others.
            4 => return Some(Self::SetPassword(UserType::Co, "idle".to_owned(), password_or_label)),
            _ => {}
        }
        if !console.names(server).await.contains(&name) {
            return None;
        }
        let sharer = console.names(server).await[0].clone();
        let sharer = console.id(server, &sharer).await;
        console.as_cu_on(server, &name).await;
        let handles = console.send(server, FindKeys::default()).await.unwrap();
        let handle = handles.get(random.below(handles.len().max(1))).copied();
        Some(match (choice, handle) {
            (6, Some(handle)) => Self::Share(handle, sharer),
            (7, Some(handle)) => Self::Label(handle, password_or_label),
            (8, Some(handle)) => Self::DeleteKey(handle),
            _ => Self::GenerateKey,
        })
    }

    pub(crate) async fn execute(&self, console: &mut Console, server: usize) -> Result<(), ServerError> {
        let initial = || secret("password1");
        match self.clone() {
            Self::CreateUser(user_type, name) => {
                let create = CreateUser { user_type, name, password: initial(), second_factor: None };
                console.send(server, create).await.map(drop)
            }
            Self::DeleteUser(user_type, name) => console.send(server, DeleteUser { user_type, name }).await,
            Self::SetPassword(user_type, name, password) => {
                let password = secret(&password);
                console.send(server, ChangePassword { user_type, name, password, second_factor: None }).await
            }
            Self::GenerateKey => {
                let generate = GenerateKey { spec: AES, template: Template::default() };
                console.send(server, generate).await.map(drop)
            }
            Self::Share(handle, user) => {
                console.send(server, ShareKey::new(handle, vec![user], Sharing::Share)).await
            }
            Self::Label(handle, label) => {
                let attribute = Attribute::Label;
                let value = Value::Text(label);
                console.send(server, SetAttribute { handle, attribute, value }).await
            }
            Self::DeleteKey(handle) => console.send(server, DeleteKey { handle }).await,
        }
    }

    /// Returns whether two contents differ by at most this change, made once.
    pub(crate) fn explains(&self, before: &Contents, after: &Contents) -> bool {
        let new = after.keys.keys().filter(|handle| !before.keys.contains_key(handle)).count();
        let most = usize::from(matches!(self, Self::GenerateKey));
        let rest = |contents: &Contents| {
            let mut rest = contents.clone();
            match self {
                Self::GenerateKey => rest.keys.retain(|handle, _| before.keys.contains_key(handle)),
                Self::Share(handle, _) | Self::Label(handle, _) | Self::DeleteKey(handle) => {
                    rest.keys.remove(handle);
                }
                Self::CreateUser(user_type, name) | Self::SetPassword(user_type, name, _) => {
                    rest.users.remove(&(*user_type, name.clone()));
                }
                Self::DeleteUser(user_type, name) => {
                    rest.users.remove(&(*user_type, name.clone()));
                    // Deleting a user also ends that user's shares.
                    rest.keys.values_mut().for_each(|(_, sharers, _)| sharers.retain(|other| other != name));
                }
            }
            rest
        };
        new <= most && rest(before) == rest(after)
    }

    /// Returns whether the change is visible.
    pub(crate) fn is_visible(&self, before: &Contents, after: &Contents) -> bool {
        match self {
            Self::CreateUser(user_type, name) => after.users.contains_key(&(*user_type, name.clone())),
            Self::DeleteUser(user_type, name) => !after.users.contains_key(&(*user_type, name.clone())),
            Self::GenerateKey => after.keys.len() == before.keys.len() + 1,
            Self::DeleteKey(handle) => !after.keys.contains_key(handle),
            Self::Share(handle, _) => !after.keys[handle].1.is_empty(),
            // The new value may equal the old one.
            Self::SetPassword(..) | Self::Label(..) => true,
        }
    }
}
