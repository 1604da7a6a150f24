//! A client that retries after a lost response learns that the change was made, but cannot test passwords that way.

use hsm::{Event, PasswordHash, SessionId, Verdict};
use proptest::prelude::*;
use protocol::message::OperationId;
use protocol::user::{ChangePassword, CreateUser, DeleteUser, UserId, UserType};
use protocol::{Refusal, Request, Secret};

use crate::model::{self, World};

const NAMES: [&str; 2] = ["one", "two"];
const PASSWORDS: [&str; 2] = ["password", "another1"];
/// Two COs, and their sessions.
const OFFICERS: [(&str, SessionId); 2] = [("officer", SessionId(1)), ("eve", SessionId(2))];

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn a_command_was_done_if_it_was_the_last_one_about_the_user(actions in prop::collection::vec(action(), 1..30)) {
        let mut world = world();
        let mut people = [Person::default(), Person::default()];
        for action in actions {
            let name = NAMES[action.person];
            let expected = people[action.person].expects(&action);
            let refusal = match action.what.request(name) {
                Some(request) => refusal(&world.execute(&request, OFFICERS[action.officer].1).verdict),
                None => happens_elsewhere(&mut world, &action),
            };
            prop_assert_eq!(refusal, expected, "{:?}", action);
            if refusal.is_none() {
                people[action.person].happens(&action);
            }
        }
    }
}

/// Nor can the author of a change test passwords with its ID.
#[test]
fn an_id_is_good_for_the_password_that_was_given_and_not_for_the_users_own() {
    let mut world = world();
    let officer = OFFICERS[0].1;
    let id = OperationId(1000);
    let create = |index| UserChange::Create(index).request(NAMES[0]).unwrap();
    assert_eq!(refusal(&world.execute_with_id(&create(0), officer, id).verdict), None);
    let changed = PasswordHash(PASSWORDS[1].to_owned());
    world.apply(vec![Event::PasswordChanged { id: UserId(8), user_type: UserType::Cu, password: changed }]);
    let guessed = world.execute_with_id(&create(1), officer, id).verdict;
    assert_eq!(refusal(&guessed), Some(Refusal::OperationIdReused));
    assert_eq!(refusal(&world.execute_with_id(&create(0), officer, id).verdict), None);
}

/// Returns an HSM with both COs logged in.
fn world() -> World {
    let mut world = World::with_users();
    world.apply(vec![model::user(7, UserType::Co, OFFICERS[1].0)]);
    for (name, session) in OFFICERS {
        let login = world.execute(&model::login(UserType::Co, name, true), session);
        assert_eq!(refusal(&login.verdict), None);
    }
    world
}

fn refusal(verdict: &Verdict) -> Option<Refusal> {
    match verdict {
        Verdict::Refused(refusal) => Some(*refusal),
        Verdict::Reply(_) | Verdict::Needs(_) => None,
    }
}

/// Simulates a copy of the user, with another password, replacing the user.
fn happens_elsewhere(world: &mut World, action: &Action) -> Option<Refusal> {
    let users = world.users();
    let user = users.iter().find(|row| row.name == NAMES[action.person]);
    let UserChange::Copy(index) = action.what else { return None };
    let Some(user) = user else { return Some(Refusal::NoSuchUser) };
    let password = PasswordHash(PASSWORDS[index].to_owned());
    world.apply(vec![Event::PasswordChanged { id: user.id, user_type: UserType::Cu, password }]);
    None
}

#[derive(Clone, Debug)]
struct Action {
    officer: usize,
    person: usize,
    what: UserChange,
}

/// A change, with the index of a password where it needs one.
#[derive(Clone, Debug)]
enum UserChange {
    Create(usize),
    Change(usize),
    Copy(usize),
    Delete,
}

fn action() -> impl Strategy<Value = Action> {
    let what = prop_oneof![
        4 => (0..PASSWORDS.len()).prop_map(UserChange::Create),
        1 => (0..PASSWORDS.len()).prop_map(UserChange::Change),
        1 => (0..PASSWORDS.len()).prop_map(UserChange::Copy),
        2 => Just(UserChange::Delete),
    ];
    (0..OFFICERS.len(), 0..NAMES.len(), what).prop_map(|(officer, person, what)| Action {
        officer,
        person,
        what,
    })
}

impl UserChange {
    /// Returns the officer's request, or `None` if the change is not one.
    fn request(&self, name: &str) -> Option<Request> {
        let user_type = UserType::Cu;
        let name = name.to_owned();
        let second_factor = None;
        let password = |index: &usize| Secret::new(PASSWORDS[*index].to_owned());
        Some(match self {
            Self::Create(index) => {
                Request::CreateUser(CreateUser { user_type, name, password: password(index), second_factor })
            }
            Self::Change(index) => Request::ChangePassword(ChangePassword {
                user_type,
                name,
                password: password(index),
                second_factor,
            }),
            Self::Copy(_) => return None,
            Self::Delete => Request::DeleteUser(DeleteUser { user_type, name }),
        })
    }
}

#[derive(Default)]
struct Person {
    /// The officer who created the user, and the password that the user was given.
    created: Option<(usize, usize)>,
    /// The current password, or `None` if the user does not exist.
    password: Option<usize>,
    was_deleted: bool,
}

impl Person {
    fn expects(&self, action: &Action) -> Option<Refusal> {
        match (&action.what, self.password) {
            (UserChange::Create(_), None)
            | (UserChange::Change(_) | UserChange::Copy(_) | UserChange::Delete, Some(_)) => None,
            // An officer can confirm only the password that the same officer set.
            (UserChange::Create(index), Some(password))
                if (password, self.created) == (*index, Some((action.officer, *index))) =>
            {
                Some(Refusal::CreatedAlready)
            }
            (UserChange::Create(_), Some(_)) => Some(Refusal::UserExists),
            (UserChange::Delete, None) if self.was_deleted => Some(Refusal::DeletedAlready),
            (UserChange::Change(_) | UserChange::Copy(_) | UserChange::Delete, None) => {
                Some(Refusal::NoSuchUser)
            }
        }
    }

    fn happens(&mut self, action: &Action) {
        match action.what {
            UserChange::Create(index) => {
                (self.created, self.password) = (Some((action.officer, index)), Some(index));
            }
            UserChange::Change(index) | UserChange::Copy(index) => self.password = Some(index),
            UserChange::Delete => (self.password, self.was_deleted) = (None, true),
        }
    }
}
