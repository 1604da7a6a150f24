//! No operation runs with too few approvals, and no token is used twice. An independent model counts the approvals
//! through logins, expiry, restarts and retries.

use hsm::{MAX_TOKENS, SessionId, Verdict};
use proptest::prelude::*;
use protocol::key::KeyHandle;
use protocol::quorum::{GetToken, RegisterQuorumKey, Service, SetMValue};
use protocol::user::{ChangePassword, CreateUser, DeleteUser, UserType};
use protocol::{Refusal, Request, Secret};

use crate::expected_approvals::ExpectedApprovals;
use crate::officers::{self, KEYS_IN_ALL, NAMES};

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn nothing_is_done_with_fewer_approvals_and_no_token_is_used_twice(actions in prop::collection::vec(action(), 1..80)) {
        let mut expected = ExpectedApprovals::new();
        for action in initial_actions().into_iter().chain(actions) {
            expected.run_step(&action)?;
        }
    }
}

/// Two officers register the same key one after the other, and its signature counts once.
#[test]
fn a_key_approves_once_whoever_has_it() {
    let mut expected = ExpectedApprovals::new();
    let requester = SessionId(1);
    let registrar = SessionId(2);
    let approve = |approver| Action::Approve { session: requester, token: 0, approver, signer: 1, over: 0 };
    for action in [
        Action::LogIn { session: requester, officer: 0 },
        Action::Get { session: requester, service: Service::UserManagement },
        approve(1),
        Action::LogIn { session: registrar, officer: 1 },
        Action::Register { session: registrar, key: 4 },
        Action::LogIn { session: registrar, officer: 2 },
        Action::Register { session: registrar, key: 1 },
        approve(2),
        Action::Do { session: requester, what: Change::Create("eve") },
    ] {
        expected.run_step(&action).unwrap();
    }
    assert_eq!(expected.tokens[0].approvals.len(), 1);
}

/// Otherwise one signature would serve both as an approval and as a proof of possession.
#[test]
fn a_token_is_no_registration_token() {
    let mut expected = ExpectedApprovals::new();
    let session = SessionId(1);
    expected.run_step(&Action::LogIn { session, officer: 0 }).unwrap();
    expected.run_step(&Action::Get { session, service: Service::UserManagement }).unwrap();
    let token = expected.tokens[0].bytes.clone();
    let register = RegisterQuorumKey {
        user_type: UserType::Co,
        name: NAMES[0].to_owned(),
        signature: officers::sign(4, &token),
        token,
        public_key: officers::public_key(4),
    };
    let refused = expected.world.execute(&Request::RegisterQuorumKey(register), session).verdict;
    assert!(matches!(refused, Verdict::Refused(Refusal::InvalidInput)));
}

/// The limit covers all sessions, and expired tokens are evicted first.
#[test]
fn an_hsm_holds_1024_tokens_and_forgets_expired_ones_first() {
    let mut expected = ExpectedApprovals::new();
    let session = SessionId(1);
    expected.run_step(&Action::LogIn { session, officer: 0 }).unwrap();
    let get = get_token(Service::UserManagement, 0);
    for _ in 0..MAX_TOKENS {
        assert!(matches!(expected.world.execute(&get, session).verdict, Verdict::Reply(_)));
    }
    let one_more = expected.world.execute(&get, session).verdict;
    assert!(matches!(one_more, Verdict::Refused(Refusal::TooManyTokens)));
    expected.world.wait(11);
    assert!(matches!(expected.world.execute(&get, session).verdict, Verdict::Reply(_)));
}

/// An officer's action. There are few sessions, so that actions interact.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    LogIn {
        session: SessionId,
        officer: usize,
    },
    LogOut(SessionId),
    Close(SessionId),
    Restart,
    Wait {
        minutes: u64,
    },
    /// The logged-in officer registers one of the keys.
    Register {
        session: SessionId,
        key: usize,
    },
    Get {
        session: SessionId,
        service: Service,
    },
    /// Approves the token `token` places before the last, with `signer`'s signature over the token `over` places before
    /// it.
    Approve {
        session: SessionId,
        token: usize,
        approver: usize,
        signer: usize,
        over: usize,
    },
    Do {
        session: SessionId,
        what: Change,
    },
}

/// A change that may need approvals.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Create(&'static str),
    Delete(&'static str),
    /// Changes an officer's password, possibly the caller's own.
    SetPassword(usize),
    SetM(Service, u8),
}

fn action() -> impl Strategy<Value = Action> {
    let session = || prop_oneof![4 => Just(SessionId(1)), 1 => Just(SessionId(2))];
    let officer = || 0..NAMES.len();
    // Prefer valid choices, or no operation would ever succeed.
    let token = || prop_oneof![5 => Just(0_usize), 1 => 1..4_usize];
    let service = || prop_oneof![4 => Just(Service::UserManagement), 1 => Just(Service::MiscCo)];
    let approve = (
        session(),
        token(),
        officer(),
        prop_oneof![9 => Just(None), 1 => (0..KEYS_IN_ALL).prop_map(Some)],
        token(),
    );
    prop_oneof![
        1 => (session(), officer()).prop_map(|(session, officer)| Action::LogIn { session, officer }),
        1 => session().prop_map(Action::LogOut),
        1 => session().prop_map(Action::Close),
        1 => Just(Action::Restart),
        3 => (session(), 0..KEYS_IN_ALL).prop_map(|(session, key)| Action::Register { session, key }),
        2 => (1..7_u64).prop_map(|minutes| Action::Wait { minutes }),
        8 => (session(), service()).prop_map(|(session, service)| Action::Get { session, service }),
        20 => approve.prop_map(|(session, token, approver, other, over)| {
            Action::Approve { session, token, approver, signer: other.unwrap_or(approver), over: token.max(over) }
        }),
        12 => (session(), what()).prop_map(|(session, what)| Action::Do { session, what }),
    ]
}

fn what() -> impl Strategy<Value = Change> {
    let name = || prop::sample::select(vec!["eve", "fay", "cleo", "dan"]);
    let service = prop::sample::select(vec![Service::UserManagement, Service::MiscCo]);
    prop_oneof![
        4 => name().prop_map(Change::Create),
        2 => name().prop_map(Change::Delete),
        2 => (0..NAMES.len()).prop_map(Change::SetPassword),
        2 => (service, 1..5_u8).prop_map(|(service, m)| Change::SetM(service, m)),
    ]
}

fn initial_actions() -> [Action; 2] {
    [Action::LogIn { session: SessionId(1), officer: 0 }, Action::LogIn { session: SessionId(2), officer: 1 }]
}

impl Change {
    pub(crate) fn request(&self) -> Request {
        let user_type = UserType::Co;
        let password = Secret::new("password".to_owned());
        let second_factor = None;
        match self {
            Self::Create(name) => {
                let name = (*name).to_owned();
                Request::CreateUser(CreateUser { user_type, name, password, second_factor })
            }
            Self::Delete(name) => Request::DeleteUser(DeleteUser { user_type, name: (*name).to_owned() }),
            Self::SetPassword(officer) => {
                let name = NAMES[*officer].to_owned();
                Request::ChangePassword(ChangePassword { user_type, name, password, second_factor })
            }
            Self::SetM(service, m) => Request::SetMValue(SetMValue { service: *service, m: *m }),
        }
    }

    pub(crate) fn service(&self) -> Service {
        if let Self::SetM(..) = self { Service::MiscCo } else { Service::UserManagement }
    }

    pub(crate) fn is_own(&self, caller: usize) -> bool {
        matches!(self, Self::SetPassword(officer) if *officer == caller)
    }
}

pub(crate) fn get_token(service: Service, officer: usize) -> Request {
    Request::GetToken(GetToken { service, name: NAMES[officer].to_owned(), key: KeyHandle(0) })
}
