//! Sequences of requests: the HSM's state stays consistent for any requests in any order.

use std::sync::OnceLock;

use hsm::{
    Certificates, Decision, Env, Event, Hsm, Identity, OwnerCertificates, PasswordHash, SessionId, Stamper,
    User, UserName, Verdict, Work, WorkOutput,
};
use hsmd::engine::compute::compute;
use hsmd::storage::vault::Vault;
use protocol::certificate::Certificate;
use protocol::key::{Curve, KeySpec};
use protocol::message::{OperationId, Round, Terms};
use protocol::user::MAX_USERS;
use protocol::user::{ListUsers, UserId, UserType};
use protocol::{Reply, Request};
use wire::frame::{decode, encode};

/// Runs a sequence of requests, each preceded by its session number. Session 1 is a CO, 2 and 3 are CUs, and 4 is the
/// AU.
pub(crate) fn run(bytes: &[u8]) {
    let mut world = World::new();
    let mut rest = bytes;
    // Longer sequences take more time and find nothing new.
    for _ in 0..50 {
        let Some((session, request)) = rest.split_first() else { break };
        let Ok((request, after)) = postcard::take_from_bytes::<Request>(request) else { break };
        world.send(&request, SessionId(u32::from(*session)));
        rest = after;
    }
    world.check();
}

struct World {
    hsm: Hsm,
    vault: Vault,
    history: Vec<Event>,
    sent: u8,
}

impl World {
    fn new() -> Self {
        let identity = Identity { hsm_id: "hsm-a".to_owned(), serial_number: "1".to_owned(), node_id: 0 };
        let mut world = Self { hsm: Hsm::default(), vault: super::masked::vault(), history: vec![], sent: 0 };
        world.apply(vec![Event::Made(identity), Event::Started]);
        let users = [
            ("officer", UserType::Co),
            ("alice", UserType::Cu),
            ("bob", UserType::Cu),
            ("audit", UserType::Au),
        ];
        for (number, (name, user_type)) in (1..).zip(users) {
            let id = UserId(number);
            let password = PasswordHash("password".to_owned());
            let user = User::new(user_type, UserName::parse(name).unwrap(), password);
            let login = Event::LoggedIn { session: SessionId(number), user: id };
            world.apply(vec![Event::UserCreated { id, user }, login]);
        }
        world
    }

    /// Checks that a dry run changes nothing, that a refusal changes only failure counts, and that an operation ID is
    /// committed once.
    fn send(&mut self, request: &Request, session: SessionId) {
        self.sent += 1;
        let dry_run = self.decide(request, session, Round::Rehearse);
        assert!(dry_run.events.iter().all(|event| event.record().is_some()));
        let round = Round::Perform(OperationId(u128::from(self.sent)));
        let commit = self.decide(request, session, round);
        let counts = |event: &Event| {
            event.record().is_some() || matches!(event, Event::LoginFailed(_) | Event::ChallengeUsed(_))
        };
        match &commit.verdict {
            Verdict::Refused(_) => assert!(commit.events.iter().all(counts)),
            Verdict::Reply(reply) => {
                assert!(!matches!(dry_run.verdict, Verdict::Refused(_)), "{}", request.name());
                assert_eq!(reply.name(), request.name());
                assert!(decode::<Reply>(&encode(reply).unwrap()).is_ok_and(|read| read == *reply));
            }
            Verdict::Needs(_) => panic!("what was worked was not taken"),
        }
        let is_remembered = commit.events.iter().any(|event| matches!(event, Event::Performed(_)));
        self.apply(commit.events);
        if is_remembered {
            assert!(self.decide(request, session, round).events.is_empty());
        }
    }

    fn decide(&self, request: &Request, caller: SessionId, round: Round) -> Decision {
        let mut worked = None;
        let stamper = Stamper::new(1);
        for _ in 0..3 {
            let now = 1_000_000 * u64::from(self.sent);
            let env = env(now, worked.as_ref(), &stamper);
            let decision = self.hsm.decide(request, round, caller, &env);
            match &decision.verdict {
                Verdict::Needs(work) if round != Round::Rehearse => worked = Some(self.work(work, request)),
                Verdict::Needs(_) | Verdict::Reply(_) | Verdict::Refused(_) => return decision,
            }
        }
        self.hsm.decide(request, round, caller, &env(0, worked.as_ref(), &stamper))
    }

    /// Does the daemon's work. A password is its own hash, and random numbers are predictable.
    fn work(&self, work: &Work, request: &Request) -> WorkOutput {
        let given = || request.password().unwrap().expose().to_owned();
        match work {
            Work::HashPassword => WorkOutput::Hashed(PasswordHash(given())),
            Work::CheckPassword(hash) => WorkOutput::Checked { hash: hash.clone(), right: hash.0 == given() },
            // Generating an RSA or DSA key pair takes too long.
            Work::Generate(KeySpec::Rsa { .. } | KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. }) => {
                self.generated(KeySpec::Ec(Curve::P256))
            }
            Work::Generate(spec) => self.generated(*spec),
            Work::Random => WorkOutput::Random([self.sent; 32]),
            Work::Compute(of) => WorkOutput::Computed { of: of.clone(), result: compute(&self.vault, of) },
            Work::Attest(statement) => {
                WorkOutput::Attested { statement: statement.clone(), signature: Vec::new() }
            }
            Work::Mask(copied) => WorkOutput::Masked(self.vault.mask((**copied).clone()).unwrap()),
            Work::Unmask(object) => WorkOutput::Unmasked(self.vault.unmask(object).map(Box::new)),
            Work::MaskAll(keys) => WorkOutput::MaskedAll(self.vault.mask_all(keys.clone())),
            Work::UnmaskAll(objects) => {
                WorkOutput::UnmaskedAll(objects.iter().map(|object| self.vault.unmask(object)).collect())
            }
            Work::Fingerprint(of) => {
                let prints = of.iter().map(|hash| self.vault.password_fingerprints(hash)).collect();
                WorkOutput::Printed { of: of.clone(), family: self.vault.family(), prints }
            }
        }
    }

    fn generated(&self, spec: KeySpec) -> WorkOutput {
        WorkOutput::Generated(self.vault.generate(spec).unwrap())
    }

    fn apply(&mut self, events: Vec<Event>) {
        events.iter().for_each(|event| self.hsm.apply(event));
        self.history.extend(events);
    }

    /// Checks that the event history and the snapshot give the same state, and that every user is valid.
    fn check(&self) {
        let state = encode(&self.hsm).unwrap();
        let stored: Vec<Event> = decode(&encode(&self.history).unwrap()).unwrap();
        let mut replayed = Hsm::default();
        stored.iter().for_each(|event| replayed.apply(event));
        let snapshot = |hsm: &Hsm| encode(&hsm.snapshot()).unwrap();
        assert!(snapshot(&replayed) == snapshot(&self.hsm), "the stored history gives another state");
        assert!(decode::<Hsm>(&state).is_ok_and(|read| encode(&read).unwrap() == state));
        let sent = self.decide(&Request::ListUsers(ListUsers), SessionId(0), Round::Rehearse);
        let Verdict::Reply(Reply::ListUsers(users)) = sent.verdict else { panic!("everybody may ask") };
        assert!(users.len() <= MAX_USERS);
        for user in &users {
            assert!(UserName::parse(&user.name).is_ok(), "{:?}", user.name);
            let again = |other: &&_| *other != user && same(user, other);
            assert!(users.iter().find(again).is_none(), "two are {:?}", user.name);
        }
    }
}

fn same(one: &protocol::user::UserRow, other: &protocol::user::UserRow) -> bool {
    one.user_type == other.user_type && one.name.eq_ignore_ascii_case(&other.name)
}

fn env<'a>(now: u64, worked: Option<&'a WorkOutput>, stamper: &'a Stamper) -> Env<'a> {
    static TERMS: Terms = Terms { keys: Vec::new(), reservation: None, context: None, only_reads: false };
    Env {
        now,
        members: &[],
        max_connections: 1,
        certificates: certificates(),
        worked,
        terms: &TERMS,
        stamper,
    }
}

/// Returns placeholder certificates of an HSM that has an owner. They are never parsed.
fn certificates() -> &'static Certificates {
    static CERTIFICATES: OnceLock<Certificates> = OnceLock::new();
    let certificate = || Certificate(vec![0]);
    CERTIFICATES.get_or_init(|| Certificates {
        manufacturer_root: certificate(),
        hardware: certificate(),
        cluster_by_hardware: certificate(),
        owner: Some(OwnerCertificates { root: certificate(), cluster: certificate() }),
    })
}
