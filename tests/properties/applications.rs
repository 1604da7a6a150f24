//! What programs ask by way of PKCS #11: joined logins, a template for each half of a pair, and their own keys.

use hsm::SessionId;
use protocol::cipher::{CipherMechanism, Decrypt, Encrypt};
use protocol::flags::Flags;
use protocol::key::{
    FindHeldKeys, FindKeys, GenerateByTemplate, GenerateKey, Hash, KeyClass, KeyHandle, KeyTemplate,
    Lifetime, MAX_ID, Sign, SignMechanism, SignScheme, Template,
};
use protocol::session::{GetTicket, JoinLogin, Logout, Ticket};
use protocol::user::UserType;
use protocol::wrap::{UnwrapByTemplate, WrappedBytes};
use protocol::wrapping::WrapMechanism;
use protocol::{Refusal, SecretBytes};

use crate::key_users::{AES, ALICE, BOB, KeyUsers, OFFICER, RSA};
use crate::keys::own_template;

/// A connection on which nobody is logged in.
const NEW: SessionId = SessionId(9);

fn join(lab: &mut KeyUsers, name: &str, ticket: &Ticket) -> Result<(), Refusal> {
    lab.ask(NEW, JoinLogin { user_type: UserType::Cu, name: name.to_owned(), ticket: ticket.clone() })
}

#[test]
fn a_connection_joins_the_login_of_another_for_as_long_as_that_lasts() {
    let mut lab = KeyUsers::new();
    let key = lab.make_aes(ALICE);
    let ticket = lab.ask(ALICE, GetTicket).unwrap();
    assert_eq!(join(&mut lab, "bob", &ticket), Err(Refusal::LoginFailure), "it is another user's");
    let of_bob = Ticket { session: BOB.0, ..ticket.clone() };
    assert_eq!(join(&mut lab, "bob", &of_bob), Err(Refusal::LoginFailure), "Bob has none");
    join(&mut lab, "alice", &ticket).unwrap();
    assert_eq!(lab.attributes(NEW, key).key_type, lab.attributes(ALICE, key).key_type);

    let newer = lab.ask(ALICE, GetTicket).unwrap();
    assert_eq!(join(&mut lab, "alice", &ticket), Err(Refusal::LoginFailure), "there is a newer one");
    lab.ask(ALICE, Logout).unwrap();
    assert_eq!(join(&mut lab, "alice", &newer), Err(Refusal::LoginEnded), "the login has ended");
    assert_eq!(lab.attributes(NEW, key).label, "", "who has joined stays");
}

#[test]
fn joining_forgives_no_wrong_password() {
    let mut lab = KeyUsers::new();
    let ticket = lab.ask(ALICE, GetTicket).unwrap();
    lab.world.perform(&crate::model::login(UserType::Cu, "alice", false), NEW);
    join(&mut lab, "alice", &ticket).unwrap();
    let counted = |lab: &KeyUsers| {
        let users = lab.world.users();
        users.iter().find(|user| user.name == "alice").map(|user| user.login_failures)
    };
    assert_eq!(counted(&lab), Some(1));
}

#[test]
fn each_half_of_a_pair_gets_its_own_template() {
    let mut lab = KeyUsers::new();
    let public =
        KeyTemplate { flags: Flags { verify: true, ..Flags::default() }, ..own_template("out", "1") };
    let private = KeyTemplate { extractable: false, lifetime: Lifetime::Session, ..own_template("in", "1") };
    let generate = GenerateByTemplate { spec: RSA, templates: vec![public, private] };
    let made = lab.ask(ALICE, generate.clone()).unwrap();
    let [public, private] = [made[0], made[1]].map(|half| lab.attributes(ALICE, half));
    assert_eq!((public.class, public.label.as_str(), public.token), (KeyClass::Public, "out", true));
    assert_eq!((private.class, private.label.as_str(), private.token), (KeyClass::Private, "in", false));
    assert!(public.verify && !public.encrypt && !private.sign && !private.decrypt, "only what they say");
    assert!(public.extractable && !private.extractable && private.never_extractable);
    assert!(lab.ask(ALICE, generate.clone()).is_ok(), "ids may repeat");

    let one = GenerateByTemplate { templates: generate.templates[..1].to_vec(), ..generate };
    assert_eq!(lab.ask(ALICE, one), Err(Refusal::InvalidInput));
    for (id, is_good) in [("x".repeat(MAX_ID), true), ("x".repeat(MAX_ID + 1), false)] {
        let made = lab.ask(ALICE, GenerateByTemplate { spec: AES, templates: vec![own_template("", &id)] });
        assert_eq!(made.is_ok(), is_good);
    }
}

#[test]
fn strangers_public_keys_are_not_found() {
    let mut lab = KeyUsers::new();
    let pairs = [ALICE, BOB, BOB]
        .map(|who| lab.ask(who, GenerateKey { spec: RSA, template: Template::default() }).unwrap());
    lab.share(BOB, pairs[1][1], &[ALICE]);
    let find = |class| FindHeldKeys { find: FindKeys { class, ..FindKeys::default() } };
    let shared: Vec<KeyHandle> = pairs[..2].concat();
    assert_eq!(lab.ask(ALICE, find(None)), Ok(shared), "with both halves of what Bob shares");
    assert_eq!(lab.ask(ALICE, find(Some(KeyClass::Public))), Ok(vec![pairs[0][0], pairs[1][0]]));
    assert_eq!(lab.ask(OFFICER, find(None)), Err(Refusal::NotAuthorized));
}

#[test]
fn what_a_trusted_key_has_wrapped_stays_guarded_whatever_the_template_says() {
    let mut lab = KeyUsers::new();
    let (trusted, key) = (lab.make_aes(ALICE), lab.make_aes(ALICE));
    lab.trust(trusted);
    let wrapped = lab.wrap(ALICE, key, trusted).unwrap();
    let attributes = lab.attributes(ALICE, key);
    let unwrap = UnwrapByTemplate {
        wrapping: trusted,
        mechanism: WrapMechanism::AesWrapPad,
        wrapped,
        class: attributes.class,
        key_type: attributes.key_type,
        template: own_template("back", ""),
    };
    let back = lab.ask(ALICE, unwrap).unwrap();
    let back = lab.attributes(ALICE, back);
    assert!(back.wrap_with_trusted && !back.local && !back.encrypt && back.label == "back");
}

/// What others have wrapped for such a key must not come out by another way.
#[test]
fn a_guarded_key_decrypts_no_data_and_encrypts_no_single_block() {
    let mut lab = KeyUsers::new();
    let (aes, rsa) = (lab.make_aes(ALICE), lab.make(ALICE, RSA)[1]);
    let blocks =
        [CipherMechanism::AesEcb, CipherMechanism::AesCbc([0; 16]), CipherMechanism::AesCtr([0; 16])];
    let encrypt = |lab: &mut KeyUsers, mechanism: &CipherMechanism| {
        let data = SecretBytes::new(vec![0; 16].into());
        lab.ask(ALICE, Encrypt { key: aes, mechanism: mechanism.clone(), data }).map(|_| ())
    };
    let decrypt = |lab: &mut KeyUsers, key, mechanism| {
        let encrypted = WrappedBytes { bytes: vec![0; 16], iv: Vec::new() };
        lab.ask(ALICE, Decrypt { key, mechanism, encrypted, recipient: vec![4] }).map(|_| ())
    };
    let raw = |lab: &mut KeyUsers| {
        let mechanism = SignMechanism { scheme: SignScheme::RsaRaw, hash: Hash::Sha256 };
        let hash = vec![0; lab.attributes(ALICE, rsa).modulus.unwrap().len()];
        lab.ask(ALICE, Sign { handle: rsa, mechanism, hash }).map(|_| ())
    };
    // The model HSM has no symbol for a single block, which is not a matter of the key.
    assert!(blocks.iter().all(|mechanism| encrypt(&mut lab, mechanism) == Err(Refusal::InvalidInput)));
    assert_eq!(raw(&mut lab), Ok(()));
    lab.trust(aes);
    lab.trust(rsa);
    assert!(blocks.iter().all(|mechanism| encrypt(&mut lab, mechanism) == Err(Refusal::KeyUnfit)));
    assert_eq!(raw(&mut lab), Err(Refusal::KeyUnfit));
    for (key, mechanism) in
        [(aes, CipherMechanism::AesEcb), (rsa, CipherMechanism::RsaRaw), (rsa, CipherMechanism::RsaPkcs)]
    {
        assert_eq!(decrypt(&mut lab, key, mechanism), Err(Refusal::TrustedKeyDecrypts));
    }
}
