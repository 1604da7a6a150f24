//! Rules for users, by example.

use hsm::{CopiedObject, CopiedUser, Event, Hsm, SessionId, Unlock, Verdict};
use protocol::masked::{ExtractUser, InsertOutcome, InsertUser, MaskedObject, OnConflict};
use protocol::quorum::ApproveToken;
use protocol::second_factor::{Digest, GetDigest, NewSecondFactor, Purpose, SignedDigests};
use protocol::session::Login;
use protocol::user::{ChangePassword, CreateUser, DeleteUser, EndSessions, ListUsers, UserId, UserType};
use protocol::{Operation, Refusal, Secret};
use wire::frame::{decode, encode};

use crate::key_users::{ALICE, OFFICER, Simulation, id};
use crate::{model, officers};

#[test]
fn passwords_have_7_to_32_characters() {
    let mut sim = Simulation::new();
    for (length, is_valid) in [(6, false), (7, true), (32, true), (33, false)] {
        let expected = if is_valid { Ok(()) } else { Err(Refusal::PasswordLength) };
        let name = format!("user_{length}");
        let password = Secret::new("ä".repeat(length));
        let create =
            CreateUser { user_type: UserType::Cu, name, password: password.clone(), second_factor: None };
        assert_eq!(sim.send(OFFICER, create).map(|_| ()), expected);
        let user_type = UserType::Cu;
        let name = "alice".to_owned();
        let change = ChangePassword { user_type, name, password, second_factor: None };
        assert_eq!(sim.send(ALICE, change), expected);
    }
}

#[test]
fn the_appliance_user_is_neither_created_nor_deleted_nor_copied() {
    let mut sim = Simulation::new();
    let user_type = UserType::Au;
    let name = "app_user".to_owned();
    let password = Secret::new("password".to_owned());
    let create = CreateUser { user_type, name: "other".to_owned(), password, second_factor: None };
    assert_eq!(sim.send(OFFICER, create), Err(Refusal::InvalidUserType));
    assert_eq!(sim.send(OFFICER, DeleteUser { user_type, name }), Err(Refusal::InvalidUserType));
    assert_eq!(sim.send(OFFICER, ExtractUser { id: UserId(2) }), Err(Refusal::InvalidUserType));
}

#[test]
fn five_wrong_passwords_lock_a_user_until_the_owner_unlocks_it() {
    let mut sim = Simulation::new();
    let anonymous = SessionId(9);
    for (user_type, name) in [(UserType::Cu, "alice"), (UserType::PreCo, "admin"), (UserType::Co, "officer")]
    {
        assert!(!sim.world.hsm.is_every_officer_locked_out());
        let before = sim.world.hsm.totals().locked_out;
        for _ in 0..5 {
            assert_eq!(sim.world.hsm.totals().locked_out, before);
            sim.world.execute(&model::login(user_type, name, false), anonymous);
        }
        assert_eq!(sim.world.hsm.totals().locked_out, before + 1);
    }
    assert!(sim.world.hsm.is_every_officer_locked_out());
    assert!(!Hsm::default().is_every_officer_locked_out(), "it has none");
    let login = model::login(UserType::Co, "officer", true);
    let locked = sim.world.execute(&login, anonymous).verdict;
    assert!(matches!(locked, Verdict::Refused(Refusal::UserLockedOut)));
    let unlock = Unlock { user_type: UserType::Co, name: "officer".to_owned() };
    sim.world.apply(sim.world.hsm.unlock(&unlock, 1).unwrap());
    assert!(matches!(sim.world.execute(&login, anonymous).verdict, Verdict::Reply(_)));
    let nobody = Unlock { user_type: UserType::Co, name: "nobody".to_owned() };
    assert!(matches!(sim.world.hsm.unlock(&nobody, 1), Err(Refusal::NoSuchUser)));
}

#[test]
fn the_sessions_of_a_user_end_but_for_the_callers() {
    let mut sim = Simulation::new();
    sim.world.execute(&model::login(UserType::Co, "officer", true), SessionId(7));
    sim.world.execute(&model::login(UserType::Cu, "alice", true), SessionId(8));
    assert_eq!(sim.world.hsm.totals().logins, 6);
    let end = |user_type, name: &str| EndSessions { user_type, name: name.to_owned() };
    sim.send(OFFICER, end(UserType::Co, "officer")).unwrap();
    assert_eq!(sim.world.hsm.totals().logins, 5);
    sim.send(OFFICER, end(UserType::Cu, "alice")).unwrap();
    assert_eq!(sim.world.hsm.totals().logins, 3);
}

/// A user who cannot have a second factor gets a digest only for a login, which then fails like any other.
#[test]
fn digests_are_issued_for_valid_names_and_users_who_may_sign() {
    let mut sim = Simulation::new();
    let mut send = |purpose, user_type, length: usize| {
        sim.send(SessionId(9), GetDigest { purpose, user_type, name: "x".repeat(length) }).map(|_| ())
    };
    assert_eq!(send(Purpose::CreateUser, UserType::Cu, 5), Err(Refusal::SecondFactorForOfficers));
    assert_eq!(send(Purpose::ChangePassword, UserType::Cu, 5), Ok(()));
    for purpose in [Purpose::CreateUser, Purpose::ChangePassword] {
        assert_eq!(send(purpose, UserType::Au, 5), Err(Refusal::SecondFactorForOfficers));
        assert_eq!(send(purpose, UserType::Co, 5), Ok(()));
        assert_eq!(send(purpose, UserType::PreCo, 5), Ok(()));
    }
    assert_eq!(send(Purpose::Login, UserType::Cu, 5), Ok(()));
    assert_eq!(send(Purpose::Login, UserType::Co, 31), Ok(()));
    assert_eq!(send(Purpose::Login, UserType::Co, 32), Err(Refusal::InvalidInput));
}

/// The audit log, and users' permissions over their own accounts, depend on this.
#[test]
fn requests_report_their_subject_and_whether_they_are_signed() {
    let user_type = UserType::Co;
    let name = || "ann".to_owned();
    let password = || Secret::new("password".to_owned());
    let signed = SignedDigests(vec![(Digest([0; 32]), vec![1])]);
    assert_eq!(format!("{signed:?}"), "SignedDigests(1)", "half of a login must not reach a log");
    let new = NewSecondFactor { public_key: Vec::new(), signed: signed.clone() };
    for (second_factor, signed) in [(None, None), (Some(new), Some(signed))] {
        let is_signed = signed.is_some();
        let to_create = second_factor.clone();
        let to_change = second_factor;
        for request in [
            CreateUser { user_type, name: name(), password: password(), second_factor: to_create }
                .into_request(),
            ChangePassword { user_type, name: name(), password: password(), second_factor: to_change }
                .into_request(),
            Login { user_type, name: name(), password: password(), second_factor: signed }.into_request(),
        ] {
            assert_eq!((request.is_signed(), request.subject()), (is_signed, Some((user_type, "ann"))));
        }
    }
    for request in [
        DeleteUser { user_type, name: name() }.into_request(),
        EndSessions { user_type, name: name() }.into_request(),
        GetDigest { purpose: Purpose::Login, user_type, name: name() }.into_request(),
        ApproveToken { tokens: Vec::new(), user_type, name: name(), signature: Vec::new() }.into_request(),
    ] {
        assert_eq!((request.is_signed(), request.subject()), (false, Some((user_type, "ann"))));
    }
    assert_eq!(ListUsers.into_request().subject(), None);
}

#[test]
fn a_copied_user_comes_with_its_key() {
    let mut sim = Simulation::new();
    let object = sim.send(OFFICER, ExtractUser { id: id(ALICE) }).unwrap();
    let CopiedObject::User(copied) = decode(&object.0).unwrap() else { panic!("it is a user") };
    let Event::QuorumKeySet { key, .. } = officers::registered(0, true) else { panic!("it registers a key") };
    let copied = CopiedUser { name: "dora".to_owned(), quorum_key: key, ..copied };
    let object = MaskedObject(encode(&CopiedObject::User(copied)).unwrap().to_vec());
    let insert = InsertUser { object, existing: OnConflict::Compare, planned: None };
    assert_eq!(sim.send(OFFICER, insert), Ok(InsertOutcome::Created(UserId(7))));
    let users = sim.world.users();
    assert!(users.last().is_some_and(|dora| dora.quorum_key && dora.second_factor));
}
