//! An HSM without a daemon: passwords are their own hashes, and the clock is a counter.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use hsm::{
    Certificates, Decision, Env, Event, Hsm, Identity, OwnerCertificates, PasswordHash, SessionId, Stamper,
    User, UserName, Verdict, Work, WorkOutput,
};
use proptest::prelude::*;
use protocol::certificate::{Certificate, CertificateKind, GetCertificate};
use protocol::message::{OperationId, Round, Terms};
use protocol::session::{Login, Logout};
use protocol::user::{ChangePassword, CreateUser, DeleteUser, ListUsers, UserId, UserRow, UserType};
use protocol::{Reply, Request, Secret};

use crate::{keys, symbolic_crypto};

const ADMIN: &str = "admin";
/// The address of all clients.
pub(crate) const CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const RIGHT: &str = "password";

/// One round for the work and one for the decision, because nothing else happens in between.
const MAX_WORK: usize = 2;

/// Something that happens to an HSM.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    Send { request: TestRequest, session: SessionId },
    Close(SessionId),
    Restart,
}

/// A request whose `Debug` output, which proptest prints, has no password.
#[derive(Clone)]
pub(crate) struct TestRequest(pub(crate) Request);

impl fmt::Debug for TestRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match keys::shown(&self.0) {
            Some(text) => f.write_str(&text),
            None => write!(f, "{} {:?}", self.0.name(), self.0.subject()),
        }
    }
}

/// Generates steps from few names, passwords and sessions, so that they collide.
pub(crate) fn step() -> impl Strategy<Value = Step> {
    let session = || (1..4u32).prop_map(SessionId);
    prop_oneof![
        20 => (request(), session()).prop_map(|(request, session)| Step::Send { request, session }),
        1 => session().prop_map(Step::Close),
        1 => Just(Step::Restart),
    ]
}

pub(crate) fn request() -> impl Strategy<Value = TestRequest> {
    let user_type =
        prop::sample::select(vec![UserType::Co, UserType::Cu, UserType::PreCo, UserType::Unknown]);
    let name = prop::sample::select(vec![ADMIN, "alice", "Alice", "bob", "a-b"]);
    let password = prop::sample::select(vec![RIGHT, "Password", "short"]);
    let user = || (user_type.clone(), name.clone().prop_map(str::to_owned), password.clone());
    let secret = |password: &str| Secret::new(password.to_owned());
    prop_oneof![
        1 => Just(test_request(ListUsers)),
        3 => user().prop_map(move |(user_type, name, password)| {
            test_request(Login { user_type, name, password: secret(password), second_factor: None })
        }),
        1 => Just(test_request(Logout)),
        2 => user().prop_map(move |(user_type, name, password)| {
            test_request(CreateUser { user_type, name, password: secret(password), second_factor: None })
        }),
        1 => user().prop_map(|(user_type, name, _)| test_request(DeleteUser { user_type, name })),
        2 => user().prop_map(move |(user_type, name, password)| {
            test_request(ChangePassword { user_type, name, password: secret(password), second_factor: None })
        }),
        1 => Just(test_request(GetCertificate { kind: CertificateKind::CustomerRoot })),
    ]
}

fn test_request(operation: impl protocol::Operation) -> TestRequest {
    TestRequest(operation.into_request())
}

pub(crate) fn login(user_type: UserType, name: &str, right: bool) -> Request {
    let password = Secret::new(if right { RIGHT } else { "wrong123" }.to_owned());
    Request::Login(Login { user_type, name: name.to_owned(), password, second_factor: None })
}

pub(crate) fn resume(user_type: UserType, name: &str, age_ms: u64) -> Request {
    let Request::Login(login) = login(user_type, name, true) else { panic!("it is a login") };
    Request::ResumeLogin(protocol::session::ResumeLogin { login, age_ms })
}

pub(crate) fn create_user(name: &str) -> Request {
    let name = name.to_owned();
    let password = Secret::new(RIGHT.to_owned());
    Request::CreateUser(CreateUser { user_type: UserType::Cu, name, password, second_factor: None })
}

/// Returns the result of hashing or verifying a correct password.
pub(crate) fn right_password(request: &Request) -> WorkOutput {
    let hash = PasswordHash(request.password().map_or(RIGHT, Secret::expose).to_owned());
    match request {
        Request::Login(_) | Request::ResumeLogin(_) => WorkOutput::Checked { hash, right: true },
        _ => WorkOutput::Hashed(hash),
    }
}

/// Returns the history of a new HSM.
pub(crate) fn new_hsm() -> Vec<Event> {
    let identity =
        Identity { hsm_id: "hsm-aaaaaaaaaaa".to_owned(), serial_number: "1".to_owned(), node_id: 0 };
    vec![
        Event::Made(identity),
        user(1, UserType::PreCo, ADMIN),
        user(2, UserType::Au, "app_user"),
        Event::Started,
    ]
}

pub(crate) fn user(id: u32, user_type: UserType, name: &str) -> Event {
    let name = UserName::parse(name).unwrap();
    Event::UserCreated { id: UserId(id), user: User::new(user_type, name, PasswordHash(RIGHT.to_owned())) }
}

/// Returns placeholder certificates of an HSM that has an owner. They are never parsed.
pub(crate) fn certificates() -> Certificates {
    let certificate = || Certificate(vec![0]);
    Certificates {
        manufacturer_root: certificate(),
        hardware: certificate(),
        cluster_by_hardware: certificate(),
        owner: Some(OwnerCertificates { root: certificate(), cluster: certificate() }),
    }
}

/// An HSM with its event history and clock.
pub(crate) struct World {
    pub(crate) hsm: Hsm,
    /// The events of each decision.
    pub(crate) history: Vec<Vec<Event>>,
    pub(crate) now: u64,
    pub(crate) stamper: Stamper,
    /// The terms of the next requests.
    pub(crate) terms: Terms,
}

impl World {
    pub(crate) fn new() -> Self {
        let mut world = Self {
            hsm: Hsm::default(),
            history: Vec::new(),
            now: 0,
            stamper: Stamper::new(1),
            terms: Terms::default(),
        };
        world.apply(new_hsm());
        world
    }

    /// Creates an HSM with the CUs 3 to 5 and a CO.
    pub(crate) fn with_users() -> Self {
        let mut world = Self::new();
        let owners = (3..).zip(["alice", "bob", "carl"]).map(|(id, name)| user(id, UserType::Cu, name));
        world.apply(owners.chain([user(6, UserType::Co, "officer")]).collect());
        world
    }

    pub(crate) fn has_user(&self, (user_type, name): (UserType, &str)) -> bool {
        self.users().iter().any(|row| row.user_type == user_type && row.name.eq_ignore_ascii_case(name))
    }

    pub(crate) fn users(&self) -> Vec<UserRow> {
        let listed =
            self.decide(&Request::ListUsers(ListUsers), SessionId(0), Round::Perform(OperationId(0)));
        let Verdict::Reply(Reply::ListUsers(users)) = listed.verdict else { panic!("everybody may ask") };
        users
    }

    pub(crate) fn run_step(&mut self, step: &Step) {
        match step {
            Step::Send { request, session } => drop(self.execute(&request.0, *session)),
            Step::Close(session) => self.hsm.close(*session),
            Step::Restart => self.apply(vec![Event::Started]),
        }
    }

    pub(crate) fn dry_run(&self, request: &Request, session: SessionId) -> Decision {
        self.decide(request, session, Round::Rehearse)
    }

    /// Executes a request with a new operation ID.
    pub(crate) fn execute(&mut self, request: &Request, session: SessionId) -> Decision {
        let id = OperationId(self.history.len() as u128);
        self.execute_with_id(request, session, id)
    }

    pub(crate) fn execute_with_id(
        &mut self,
        request: &Request,
        session: SessionId,
        id: OperationId,
    ) -> Decision {
        let decision = self.decide(request, session, Round::Perform(id));
        self.apply(decision.events.clone());
        decision
    }

    /// Has an officer create users. Each adds two successful decisions to the history.
    pub(crate) fn create_users(&mut self, count: usize) {
        self.apply(vec![user(3, UserType::Co, "officer")]);
        for number in 0..count {
            let login = self.execute(&login(UserType::Co, "officer", true), SessionId(1));
            let create = self.execute(&create_user(&format!("user_{number}")), SessionId(1));
            assert!(matches!((login.verdict, create.verdict), (Verdict::Reply(_), Verdict::Reply(_))));
        }
    }

    pub(crate) fn decide(&self, request: &Request, session: SessionId, round: Round) -> Decision {
        let mut worked = None;
        for _ in 0..MAX_WORK {
            let decision = self.decide_with(request, session, round, worked.as_ref());
            let Verdict::Needs(work) = &decision.verdict else { return decision };
            if round == Round::Rehearse {
                return decision;
            }
            worked = Some(done(work, request, self.history.len()));
        }
        panic!("the result of the work is not used");
    }

    /// Decides with the given result of some work, which may be stale.
    pub(crate) fn decide_with(
        &self,
        request: &Request,
        session: SessionId,
        round: Round,
        worked: Option<&WorkOutput>,
    ) -> Decision {
        let now = self.now;
        let certificates = &certificates();
        let env = Env {
            now,
            members: &[],
            max_connections: 900,
            certificates,
            worked,
            terms: &self.terms,
            stamper: &self.stamper,
        };
        self.hsm.decide(request, round, session, &env)
    }

    /// Advances the clock.
    pub(crate) fn wait(&mut self, minutes: u64) {
        self.now += minutes * 60 * 1_000_000;
    }

    pub(crate) fn apply(&mut self, events: Vec<Event>) {
        self.now += 1;
        events.iter().for_each(|event| self.hsm.apply(event));
        self.history.push(events);
    }
}

fn done(work: &Work, request: &Request, number: usize) -> WorkOutput {
    let given = || request.password().unwrap().expose().to_owned();
    match work {
        Work::HashPassword => WorkOutput::Hashed(PasswordHash(given())),
        Work::CheckPassword(hash) => WorkOutput::Checked { hash: hash.clone(), right: hash.0 == given() },
        Work::Generate(spec) => {
            WorkOutput::Generated(symbolic_crypto::generated(*spec, u32::try_from(number).unwrap()))
        }
        // The bytes are predictable, but never repeat.
        Work::Random => {
            let mut bytes = [0; 32];
            bytes[..8].copy_from_slice(&number.to_be_bytes());
            WorkOutput::Random(bytes)
        }
        Work::Compute(_)
        | Work::Attest(_)
        | Work::Mask(_)
        | Work::Unmask(_)
        | Work::MaskAll(_)
        | Work::UnmaskAll(_)
        | Work::Fingerprint(_) => symbolic_crypto::done(work).unwrap(),
    }
}

/// Returns the same request for another user.
pub(crate) fn with_another_subject(request: &Request) -> Request {
    let mut request = request.clone();
    if let Request::CreateUser(CreateUser { name, .. })
    | Request::DeleteUser(DeleteUser { name, .. })
    | Request::ChangePassword(ChangePassword { name, .. }) = &mut request
    {
        name.push_str("_2");
    }
    request
}

/// Returns the same request with another password, or `None` if it has none.
pub(crate) fn with_another_password(request: &Request) -> Option<Request> {
    let mut request = request.clone();
    let (Request::CreateUser(CreateUser { password, .. })
    | Request::ChangePassword(ChangePassword { password, .. })) = &mut request
    else {
        return None;
    };
    *password = Secret::new(format!("{}_2", password.expose()));
    Some(request)
}
