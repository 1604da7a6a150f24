//! A user with a second factor needs both the password and a signature of the digest that was issued for that login.

use hsm::{Event, SessionId, Verdict};
use proptest::prelude::*;
use protocol::second_factor::{Digest, GetDigest, NewSecondFactor, Purpose, SignedDigests};
use protocol::session::Login;
use protocol::user::{ChangePassword, CreateUser, UserId, UserType};
use protocol::{Refusal, Reply, Request, Secret};

use crate::model::World;
use crate::officers::{self, NAMES};

/// The officer who has a second factor.
const USER: usize = 0;

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, ..ProptestConfig::default() })]

    #[test]
    fn a_login_takes_the_last_digest_of_its_session_its_user_and_its_purpose_once(
        actions in prop::collection::vec(action(), 1..40),
    ) {
        let mut world = officers::world();
        world.apply(vec![officers::registered(USER, true)]);
        let mut issued: Vec<IssuedDigest> = Vec::new();
        for action in actions {
            match action {
                Action::Get { session, purpose, user } => {
                    let digest = digest(&mut world, session, purpose, user);
                    // A new digest replaces the session's earlier one.
                    issued.iter_mut().filter(|issued| issued.session == session).for_each(|issued| issued.is_valid = false);
                    let is_valid = purpose == Purpose::Login && user == USER;
                    issued.push(IssuedDigest { digest, session, is_valid });
                }
                Action::LogIn { session, back, signer, password } => {
                    let Some(at) = issued.len().checked_sub(back + 1) else { continue };
                    let signed = (issued[at].digest, officers::sign_digest(signer, &issued[at].digest.0));
                    let verdict = log_in(&mut world, session, password, Some(vec![signed]));
                    let is_right = issued[at].is_valid && issued[at].session == session && signer == USER;
                    prop_assert_eq!(matches!(verdict, Verdict::Reply(_)), is_right && password == "password");
                    issued.iter_mut().filter(|issued| issued.session == session).for_each(|issued| issued.is_valid = false);
                    unlock(&mut world);
                }
            }
        }
    }
}

/// Without the second factor, the password is not even checked.
#[test]
fn without_a_second_factor_a_password_is_neither_right_nor_wrong() {
    let mut world = officers::world();
    world.apply(vec![officers::registered(USER, true)]);
    for password in ["password", "another1"] {
        let verdict = log_in(&mut world, SessionId(1), password, None);
        assert!(matches!(verdict, Verdict::Refused(Refusal::SecondFactorMissing)));
    }
    assert_eq!(world.users()[2].login_failures, 0);
}

/// Setting a second factor requires possession of the key, and a key belongs to only one user.
#[test]
fn a_new_second_factor_is_signed_for_its_purpose_and_nobody_elses() {
    let session = SessionId(1);
    for (signer, key, purpose, expected) in [
        (3, 3, Purpose::ChangePassword, Ok(())),
        (2, 3, Purpose::ChangePassword, Err(Refusal::SignatureInvalid)),
        (2, 2, Purpose::ChangePassword, Err(Refusal::PublicKeyTaken)),
        (3, 3, Purpose::Login, Err(Refusal::DigestUnknown)),
        (3, 3, Purpose::CreateUser, Err(Refusal::DigestUnknown)),
    ] {
        let mut world = officers::world();
        log_in(&mut world, session, "password", None);
        let digest = digest(&mut world, session, purpose, USER);
        let signed = SignedDigests(vec![(digest, officers::sign_digest(signer, &digest.0))]);
        let new = NewSecondFactor { public_key: officers::public_key(key), signed };
        let change = Request::ChangePassword(ChangePassword {
            user_type: UserType::Co,
            name: NAMES[USER].to_owned(),
            password: Secret::new("password".to_owned()),
            second_factor: Some(new),
        });
        let verdict = match world.execute(&change, session).verdict {
            Verdict::Reply(_) => Ok(()),
            Verdict::Refused(refusal) => Err(refusal),
            Verdict::Needs(_) => panic!("the model does all work"),
        };
        assert_eq!(verdict, expected);
        assert_eq!(world.users()[2].second_factor, expected.is_ok());
    }
}

/// The repeated command has no signatures yet.
#[test]
fn a_repeated_command_gave_the_password_and_the_second_factor_that_the_user_still_has() {
    let mut world = officers::world();
    let session = SessionId(1);
    log_in(&mut world, session, "password", None);
    let get = GetDigest { purpose: Purpose::CreateUser, user_type: UserType::Co, name: "eve".to_owned() };
    let Verdict::Reply(Reply::GetDigest(digest)) = world.execute(&Request::GetDigest(get), session).verdict
    else {
        panic!("everybody may ask")
    };
    let signed = SignedDigests(vec![(digest, officers::sign_digest(3, &digest.0))]);
    let new = NewSecondFactor { public_key: officers::public_key(3), signed };
    let create = |second_factor| {
        let name = "eve".to_owned();
        let password = Secret::new("password".to_owned());
        Request::CreateUser(CreateUser { user_type: UserType::Co, name, password, second_factor })
    };
    let created = world.execute(&create(Some(new.clone())), session).verdict;
    assert!(matches!(created, Verdict::Reply(_)));
    let refused = |world: &mut World, request| match world.execute(&request, session).verdict {
        Verdict::Refused(refusal) => refusal,
        Verdict::Reply(_) | Verdict::Needs(_) => panic!("the user is there"),
    };
    assert_eq!(refused(&mut world, create(None)), Refusal::CreatedWithSecondFactor);
    assert_eq!(refused(&mut world, create(Some(new))), Refusal::UserExists);
    world.apply(vec![Event::QuorumKeySet { id: UserId(7), key: None }]);
    assert_eq!(refused(&mut world, create(None)), Refusal::UserExists);
}

struct IssuedDigest {
    digest: Digest,
    session: SessionId,
    /// Whether a signature of this digest is valid for a login.
    is_valid: bool,
}

#[derive(Clone, Debug)]
enum Action {
    Get {
        session: SessionId,
        purpose: Purpose,
        user: usize,
    },
    /// Logs in with a signature of the digest that was issued `back` places before the last.
    LogIn {
        session: SessionId,
        back: usize,
        signer: usize,
        password: &'static str,
    },
}

fn action() -> impl Strategy<Value = Action> {
    let session = || prop_oneof![3 => Just(SessionId(1)), 1 => Just(SessionId(2))];
    let purpose = prop::sample::select(vec![
        Purpose::Login,
        Purpose::Login,
        Purpose::Login,
        Purpose::ChangePassword,
        Purpose::CreateUser,
    ]);
    let mostly_the_user = || prop_oneof![4 => Just(USER), 1 => 1..NAMES.len()];
    let password = prop::sample::select(vec!["password", "password", "another1"]);
    let back = prop_oneof![4 => Just(0_usize), 1 => 1..3_usize];
    prop_oneof![
        (session(), purpose, mostly_the_user()).prop_map(|(session, purpose, user)| Action::Get {
            session,
            purpose,
            user
        }),
        (session(), back, mostly_the_user(), password)
            .prop_map(|(session, back, signer, password)| Action::LogIn { session, back, signer, password }),
    ]
}

fn digest(world: &mut World, session: SessionId, purpose: Purpose, user: usize) -> Digest {
    let get = GetDigest { purpose, user_type: UserType::Co, name: NAMES[user].to_owned() };
    match world.execute(&Request::GetDigest(get), session).verdict {
        Verdict::Reply(Reply::GetDigest(digest)) => digest,
        _ => panic!("everybody may ask"),
    }
}

fn log_in(
    world: &mut World,
    session: SessionId,
    password: &str,
    signed: Option<Vec<(Digest, Vec<u8>)>>,
) -> Verdict {
    let login = Login {
        user_type: UserType::Co,
        name: NAMES[USER].to_owned(),
        password: Secret::new(password.to_owned()),
        second_factor: signed.map(SignedDigests),
    };
    world.execute(&Request::Login(login), session).verdict
}

/// Resets the failure count, as a CO's changePswd would, so that the sequence can continue.
fn unlock(world: &mut World) {
    let session = SessionId(99);
    let user = UserId(3);
    world.apply(vec![Event::LoggedIn { session, user }, Event::LoggedOut(session)]);
}
