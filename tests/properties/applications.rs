//! The requests behind PKCS #11: joined logins, a template for each half of a pair, and searches for one's own keys.

use hsm::{Event, SessionId, audit};
use protocol::cipher::{CipherMechanism, Decrypt, Encrypt};
use protocol::flags::Flags;
use protocol::key::{
    DeleteKey, FindHeldKeys, FindKeys, GenerateByTemplate, GenerateKey, Hash, KeyClass, KeyHandle,
    KeyTemplate, Lifetime, MAX_ID, Sign, SignMechanism, SignScheme, Template,
};
use protocol::session::{GetTicket, JoinLogin, Logout, Ticket};
use protocol::user::UserType;
use protocol::wrap::{UnwrapByTemplate, WrappedBytes};
use protocol::wrapping::WrapMechanism;
use protocol::{Operation, Refusal, Request, SecretBytes};

use crate::key_users::{AES, ALICE, BOB, OFFICER, RSA, Simulation};
use crate::keys::key_template;

/// A connection on which nobody is logged in.
const NEW: SessionId = SessionId(9);

fn join(sim: &mut Simulation, name: &str, ticket: &Ticket) -> Result<(), Refusal> {
    sim.send(NEW, JoinLogin { user_type: UserType::Cu, name: name.to_owned(), ticket: ticket.clone() })
}

#[test]
fn a_connection_can_join_a_login_while_that_login_lasts() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let ticket = sim.send(ALICE, GetTicket).unwrap();
    assert_eq!(join(&mut sim, "bob", &ticket), Err(Refusal::LoginFailure), "it is another user's");
    let of_bob = Ticket { session: BOB.0, ..ticket.clone() };
    assert_eq!(join(&mut sim, "bob", &of_bob), Err(Refusal::LoginFailure), "Bob has none");
    join(&mut sim, "alice", &ticket).unwrap();
    assert_eq!(sim.attributes(NEW, key).key_type, sim.attributes(ALICE, key).key_type);

    let newer = sim.send(ALICE, GetTicket).unwrap();
    assert_eq!(join(&mut sim, "alice", &ticket), Err(Refusal::LoginFailure), "there is a newer one");
    sim.send(ALICE, Logout).unwrap();
    assert_eq!(join(&mut sim, "alice", &newer), Err(Refusal::LoginEnded), "the login has ended");
    assert_eq!(sim.attributes(NEW, key).label, "", "who has joined stays");
}

#[test]
fn joining_does_not_reset_the_failure_count() {
    let mut sim = Simulation::new();
    let ticket = sim.send(ALICE, GetTicket).unwrap();
    sim.world.execute(&crate::model::login(UserType::Cu, "alice", false), NEW);
    join(&mut sim, "alice", &ticket).unwrap();
    let counted = |sim: &Simulation| {
        let users = sim.world.users();
        users.iter().find(|user| user.name == "alice").map(|user| user.login_failures)
    };
    assert_eq!(counted(&sim), Some(1));
}

/// Describes the audit records among these events, such as `CN_LOGIN alice`. All must be of the session [`NEW`].
fn records(events: &[Event]) -> Vec<String> {
    let mut records = Vec::new();
    for record in events.iter().filter_map(Event::record) {
        assert_eq!(record.session, NEW);
        let mut words = vec![record.opcode.name().to_owned()];
        words.extend(record.user.map(|(_, name)| name));
        words.extend(record.refusal.map(|_| "refused".to_owned()));
        records.push(words.join(" "));
    }
    records
}

#[test]
fn a_joined_connection_gets_one_login_record_before_its_first_audited_command() {
    let mut sim = Simulation::new();
    let mechanism = SignMechanism { scheme: SignScheme::RsaRaw, hash: Hash::Sha256 };
    let handle = sim.generate(ALICE, RSA)[1];
    let hash = vec![0; sim.attributes(ALICE, handle).modulus.unwrap().len()];
    let sign = Sign { handle, mechanism, hash }.into_request();
    let [join_alice, join_bob] = [(ALICE, "ALICE"), (BOB, "bob")].map(|(session, name)| {
        let ticket = sim.send(session, GetTicket).unwrap();
        JoinLogin { user_type: UserType::Cu, name: name.to_owned(), ticket }.into_request()
    });
    let generate = GenerateKey { spec: AES, template: Template::default() }.into_request();
    let delete_unknown = DeleteKey { handle: KeyHandle(999) }.into_request();
    let [login, wrong_login] = [true, false].map(|right| crate::model::login(UserType::Cu, "carl", right));

    let steps: [(&Request, &[&str]); 15] = [
        (&join_alice, &[]),
        (&sign, &[]),
        (&generate, &["CN_LOGIN alice", "CN_GENERATE_KEY"]),
        (&generate, &["CN_GENERATE_KEY"]),
        // The connection changes its user, and a refused login leaves it with that user.
        (&join_bob, &[]),
        (&wrong_login, &["CN_LOGIN carl refused"]),
        (&delete_unknown, &["CN_LOGIN bob", "CN_DESTROY_OBJECT refused"]),
        (&generate, &["CN_GENERATE_KEY"]),
        // A logout and a login name their user themselves.
        (&join_alice, &[]),
        (&Logout.into_request(), &["CN_LOGOUT alice"]),
        (&join_alice, &[]),
        (&login, &["CN_LOGIN carl"]),
        (&generate, &["CN_GENERATE_KEY"]),
        (&join_alice, &[]),
        (&generate, &["CN_LOGIN alice", "CN_GENERATE_KEY"]),
    ];
    for (number, (request, expected)) in steps.into_iter().enumerate() {
        // The daemon applies a whole decision at once, whereas the model applies each event.
        let mut daemon = sim.world.hsm.clone();
        let events = sim.world.execute(request, NEW).events;
        assert_eq!(records(&events), expected, "step {number}");
        let stored = daemon.apply_decision(events);
        assert_eq!(stored.is_empty(), expected.is_empty(), "step {number}");
        assert!(daemon == sim.world.hsm, "step {number}");
    }
    let log: Vec<_> = sim.world.history.iter().flatten().filter_map(Event::record).collect();
    assert_eq!(audit::verify(&log), Ok(()));
}

#[test]
fn a_dry_run_records_a_joined_login_only_if_it_is_refused() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let ticket = sim.send(ALICE, GetTicket).unwrap();
    join(&mut sim, "alice", &ticket).unwrap();
    let dry_run = |handle| records(&sim.world.dry_run(&DeleteKey { handle }.into_request(), NEW).events);
    assert_eq!(dry_run(key), Vec::<String>::new());
    assert_eq!(dry_run(KeyHandle(999)), ["CN_LOGIN alice", "CN_DESTROY_OBJECT refused"]);
}

#[test]
fn each_half_of_a_pair_gets_its_own_template() {
    let mut sim = Simulation::new();
    let public =
        KeyTemplate { flags: Flags { verify: true, ..Flags::default() }, ..key_template("out", "1") };
    let private = KeyTemplate { extractable: false, lifetime: Lifetime::Session, ..key_template("in", "1") };
    let generate = GenerateByTemplate { spec: RSA, templates: vec![public, private] };
    let created = sim.send(ALICE, generate.clone()).unwrap();
    let [public, private] = [created[0], created[1]].map(|half| sim.attributes(ALICE, half));
    assert_eq!((public.class, public.label.as_str(), public.token), (KeyClass::Public, "out", true));
    assert_eq!((private.class, private.label.as_str(), private.token), (KeyClass::Private, "in", false));
    assert!(public.verify && !public.encrypt && !private.sign && !private.decrypt, "only what they say");
    assert!(public.extractable && !private.extractable && private.never_extractable);
    assert!(sim.send(ALICE, generate.clone()).is_ok(), "ids may repeat");

    let one = GenerateByTemplate { templates: generate.templates[..1].to_vec(), ..generate };
    assert_eq!(sim.send(ALICE, one), Err(Refusal::InvalidInput));
    for (id, is_valid) in [("x".repeat(MAX_ID), true), ("x".repeat(MAX_ID + 1), false)] {
        let created =
            sim.send(ALICE, GenerateByTemplate { spec: AES, templates: vec![key_template("", &id)] });
        assert_eq!(created.is_ok(), is_valid);
    }
}

#[test]
fn the_public_keys_of_other_users_are_not_found() {
    let mut sim = Simulation::new();
    let pairs = [ALICE, BOB, BOB]
        .map(|caller| sim.send(caller, GenerateKey { spec: RSA, template: Template::default() }).unwrap());
    sim.share(BOB, pairs[1][1], &[ALICE]);
    let find = |class| FindHeldKeys { find: FindKeys { class, ..FindKeys::default() } };
    let shared: Vec<KeyHandle> = pairs[..2].concat();
    assert_eq!(sim.send(ALICE, find(None)), Ok(shared), "with both halves of what Bob shares");
    assert_eq!(sim.send(ALICE, find(Some(KeyClass::Public))), Ok(vec![pairs[0][0], pairs[1][0]]));
    assert_eq!(sim.send(OFFICER, find(None)), Err(Refusal::NotAuthorized));
}

#[test]
fn a_key_unwrapped_by_a_trusted_key_stays_guarded_whatever_the_template() {
    let mut sim = Simulation::new();
    let trusted = sim.generate_aes(ALICE);
    let key = sim.generate_aes(ALICE);
    sim.trust(trusted);
    let wrapped = sim.wrap(ALICE, key, trusted).unwrap();
    let attributes = sim.attributes(ALICE, key);
    let unwrap = UnwrapByTemplate {
        wrapping: trusted,
        mechanism: WrapMechanism::AesWrapPad,
        wrapped,
        class: attributes.class,
        key_type: attributes.key_type,
        template: key_template("back", ""),
    };
    let back = sim.send(ALICE, unwrap).unwrap();
    let back = sim.attributes(ALICE, back);
    assert!(back.wrap_with_trusted && !back.local && !back.encrypt && back.label == "back");
}

/// Otherwise a key wrapped under it could be recovered through another mechanism.
#[test]
fn a_guarded_key_decrypts_no_data_and_encrypts_no_single_block() {
    let mut sim = Simulation::new();
    let aes = sim.generate_aes(ALICE);
    let rsa = sim.generate(ALICE, RSA)[1];
    let blocks =
        [CipherMechanism::AesEcb, CipherMechanism::AesCbc([0; 16]), CipherMechanism::AesCtr([0; 16])];
    let encrypt = |sim: &mut Simulation, mechanism: &CipherMechanism| {
        let data = SecretBytes::new(vec![0; 16].into());
        sim.send(ALICE, Encrypt { key: aes, mechanism: mechanism.clone(), data }).map(|_| ())
    };
    let decrypt = |sim: &mut Simulation, key, mechanism| {
        let encrypted = WrappedBytes { bytes: vec![0; 16], iv: Vec::new() };
        sim.send(ALICE, Decrypt { key, mechanism, encrypted, recipient: vec![4] }).map(|_| ())
    };
    let raw = |sim: &mut Simulation| {
        let mechanism = SignMechanism { scheme: SignScheme::RsaRaw, hash: Hash::Sha256 };
        let hash = vec![0; sim.attributes(ALICE, rsa).modulus.unwrap().len()];
        sim.send(ALICE, Sign { handle: rsa, mechanism, hash }).map(|_| ())
    };
    // The model does not support single blocks, so it refuses them whatever the key.
    assert!(blocks.iter().all(|mechanism| encrypt(&mut sim, mechanism) == Err(Refusal::InvalidInput)));
    assert_eq!(raw(&mut sim), Ok(()));
    sim.trust(aes);
    sim.trust(rsa);
    assert!(blocks.iter().all(|mechanism| encrypt(&mut sim, mechanism) == Err(Refusal::KeyUnfit)));
    assert_eq!(raw(&mut sim), Err(Refusal::KeyUnfit));
    for (key, mechanism) in
        [(aes, CipherMechanism::AesEcb), (rsa, CipherMechanism::RsaRaw), (rsa, CipherMechanism::RsaPkcs)]
    {
        assert_eq!(decrypt(&mut sim, key, mechanism), Err(Refusal::TrustedKeyDecrypts));
    }
}
