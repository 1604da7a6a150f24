//! Quorum and two-factor authentication: the files to sign, and what their signatures authorize.

use std::fs;

use serde_json::{Value, json};
use testutils::process::{console as program, run, utf8, wait_until};

use super::mtls::create_ca;
use super::{ADMIN, ALICE, BOB, Fixture, Session};

/// Registers a user's key for quorum approvals.
pub(super) fn register(fixture: &Fixture, session: &mut Session, user: (&str, &str, &str)) {
    let name = user.1;
    fixture.create_keys(name);
    session.log_in(user);
    let path = session.expect_ok("quorum token-sign generate --service registration --token registration");
    assert_eq!(path, json!({ "path": "registration" }));
    fixture.sign("registration", name, user.0);
    let register = "user change-quorum token-sign register --signed-token registration --public-key";
    assert_eq!(
        session.expect_ok(&format!("{register} {name}.pub")),
        json!({ "username": name, "role": user.0 })
    );
}

const SECOND: (&str, &str, &str) = ("admin", "admin2", "officer123");

/// Sets up two admins whose approvals every service requires, and logs the first one in.
pub(super) fn officers() -> (Fixture, Session) {
    let fixture = Fixture::new(2);
    fixture.expect_ok(
        ADMIN,
        &["user", "create", "--username", "admin2", "--role", "admin", "--password", SECOND.2],
    );
    let mut session = fixture.session();
    register(&fixture, &mut session, SECOND);
    register(&fixture, &mut session, ADMIN);
    // In this order, none of the changes needs approvals.
    for service in ["user", "cluster", "quorum"] {
        let set = format!("quorum token-sign set-quorum-value --service {service} --value 2");
        assert_eq!(session.expect_ok(&set), "Set quorum value successful");
    }
    (fixture, session)
}

#[test]
fn approvals_are_passed_with_the_command() {
    let (fixture, mut session) = officers();
    let values = fixture.expect_ok(ADMIN, &["quorum", "token-sign", "list-quorum-values"]);
    assert_eq!(values, json!({ "user": 2, "quorum": 2, "cluster": 2 }));

    let create = "user create --username carl --role crypto-user --password crypto123";
    assert_eq!(session.expect_error(create), "Quorum approval is required for this operation");
    session.expect_ok("quorum token-sign generate --service user --token token");
    let create = format!("{create} --approval token");
    assert_eq!(session.expect_error(&create), "No token signatures provided");
    fixture.sign("token", "admin2", "admin");
    let few = "Too few quorum approvals: currently 1 approvals, but 2 approvals required";
    assert_eq!(session.expect_error(&create), few);
    let token = &session.expect_ok("quorum token-sign list")["tokens"][0];
    let about = ["username", "service", "approvals-required", "number-of-approvals", "cluster-coverage"];
    assert_eq!(
        about.map(|name| token[name].clone()),
        [json!("admin"), json!("user"), json!(2), json!(1), json!("full")]
    );
    fixture.sign("token", "admin", "admin");
    assert_eq!(session.expect_ok(&create), json!({ "username": "carl", "role": "crypto-user" }));
    let again = session.expect_error(&create.replace("carl", "dan"));
    assert!(again.starts_with("Invalid username-signature pair for quorum authorization"), "{again}");

    session.expect_ok("quorum token-sign generate --service user --token token");
    fixture.sign("token", "admin", "admin");
    let mut tokens: Value =
        serde_json::from_slice(&fs::read(fixture.home.path().join("token")).unwrap()).unwrap();
    tokens["signatures"][0]["username"] = "admin2".into();
    fs::write(fixture.home.path().join("token"), tokens.to_string()).unwrap();
    assert!(session.expect_error(&create).starts_with("InvalidQuorumSignature"));
    let mut other = fixture.session();
    other.log_in(SECOND);
    other.expect_ok("quorum token-sign generate --service quorum --token theirs");
    let mut user = fixture.session();
    user.log_in(ALICE);
    assert!(user.expect_error("quorum token-sign delete --scope all").contains("not for the role"));
    assert_eq!(
        session.expect_ok("quorum token-sign delete --scope all"),
        "Deletion of quorum token(s) successful"
    );
    assert_eq!(session.expect_ok("quorum token-sign list"), json!({ "tokens": [] }));
}

#[test]
fn the_same_keys_approve_trust_anchors_and_the_consoles_tokens() {
    let (fixture, mut session) = officers();
    create_ca(fixture.home.path(), "clients");
    let anchor = "cluster mtls register-trust-anchor --path ca.crt";
    assert_eq!(session.expect_error(anchor), "Quorum approval is required for this operation");
    session.expect_ok("quorum token-sign generate --service cluster --token anchor");
    assert_eq!(session.expect_ok("quorum token-sign list")["tokens"][0]["service"], "cluster");
    fixture.sign("anchor", "admin", "admin");
    fixture.sign("anchor", "admin2", "admin");
    session.expect_ok(&format!("{anchor} --approval anchor"));

    // The same keys approve the console's tokens.
    let mut console = fixture.cluster.logged_in();
    let path = |name: &str| utf8(&fixture.home.path().join(name)).to_owned();
    let old = path("old.token");
    console.command(&format!("getToken 3 admin {old}"));
    for name in ["admin", "admin2"] {
        let key = path(&format!("{name}.key"));
        let approval = path("approval");
        let sign = ["sign", "--key", &key, "--approval", &approval, "--approver", name, &old];
        run(&mut program(&sign), "").with_code(0);
        let approved = console.command(&format!("approveToken {approval}"));
        assert_eq!(approved.matches("approveToken success").count(), 2, "{approved}");
        fs::remove_file(approval).unwrap();
    }
    console.command("createUser CU dora crypto123\ny");
    assert_eq!(fixture.expect_ok(ADMIN, &["user", "list"])["users"][4]["username"], "dora");
}

#[test]
fn a_key_is_used_with_the_approval_of_its_users() {
    let fixture = Fixture::new(2);
    let mut session = fixture.session();
    register(&fixture, &mut session, BOB);
    register(&fixture, &mut session, ALICE);
    let pair = "key generate-asymmetric-pair rsa --modulus-size-bits 2048 --public-exponent 65537 \
        --public-label q --private-label q --public-attributes verify=true --private-attributes sign=true";
    let quorum = |manage: u8, usage: u8| {
        format!("{pair} --manage-private-key-quorum-value {manage} --use-private-key-quorum-value {usage}")
    };
    let small = "The manage key and use key quorum values must be set to a value greater than 1";
    assert_eq!(session.expect_error(&quorum(2, 0)), small);
    // Only alice could approve, so the pair is refused and neither key remains.
    assert!(
        session
            .expect_error(&quorum(2, 2))
            .starts_with("The quorum value 2 is more than the users of the key")
    );
    assert_eq!(session.expect_ok("key list")["total_key_count"], 0);
    let created = session.expect_ok(&format!("{} --share-crypto-users bob", quorum(2, 2)));
    let info = &created["private_key"]["key-info"];
    assert_eq!(info["key-quorum-values"], json!({ "manage-key-quorum-value": 2, "use-key-quorum-value": 2 }));
    assert_eq!(info["shared-users"], json!([{ "username": "bob", "key-coverage": "full" }]));

    let filter = "attr.label=q attr.class=private-key";
    let sign = format!("crypto sign rsa-pkcs --hash-function sha256 --data aGVsbG8= --key-filter {filter}");
    assert_eq!(session.expect_error(&sign), "Quorum Failed");
    session
        .expect_ok(&format!("quorum token-sign generate --service key-usage --token use --filter {filter}"));
    let token: Value = serde_json::from_slice(&fs::read(fixture.home.path().join("use")).unwrap()).unwrap();
    assert_eq!(
        (&token["service"], &token["key_reference"]),
        (&json!("key-usage"), &created["private_key"]["key-reference"])
    );
    fixture.sign("use", "alice", "crypto-user");
    fixture.sign("use", "bob", "crypto-user");
    let signature =
        session.expect_ok(&format!("{sign} --approval use"))["signature"].as_str().unwrap().to_owned();
    assert_eq!(session.expect_ok("quorum token-sign list")["tokens"], json!([]), "no HSM has a token left");
    let verify = "crypto verify rsa-pkcs --hash-function sha256 --data aGVsbG8=";
    session.expect_ok(&format!(
        "{verify} --signature {signature} --key-filter attr.label=q attr.class=public-key"
    ));
}

/// The example of AWS's guide, with one user fewer.
#[test]
fn a_key_has_one_quorum_value_for_management_and_one_for_use() {
    const CARL: (&str, &str, &str) = ("crypto-user", "carl", "crypto123");
    let fixture = Fixture::new(2);
    fixture.expect_ok(
        ADMIN,
        &["user", "create", "--username", "carl", "--role", "crypto-user", "--password", CARL.2],
    );
    let mut session = fixture.session();
    for user in [CARL, BOB, ALICE] {
        register(&fixture, &mut session, user);
    }
    for (manage, usage) in [(3, 2), (2, 3)] {
        let values = |usage| {
            format!("--manage-private-key-quorum-value {manage} --use-private-key-quorum-value {usage}")
        };
        let pair = format!(
            "key generate-asymmetric-pair ec --curve secp224r1 --public-label p --private-label q{manage} \
            --private-attributes sign=true --share-crypto-users bob carl"
        );
        assert!(
            session.expect_error(&format!("{pair} {}", values(4))).starts_with("The quorum value 4 is more")
        );
        let created = session.expect_ok(&format!("{pair} {}", values(usage)));
        let printed = json!({ "manage-key-quorum-value": manage, "use-key-quorum-value": usage });
        assert_eq!(created["private_key"]["key-info"]["key-quorum-values"], printed);
        assert_eq!(created["private_key"]["attributes"]["curve"], "secp224r1");
        assert_eq!(
            ["public_key", "private_key"].map(|half| &created[half]["attributes"]["key-length-bytes"]),
            [57, 122]
        );

        let filter = format!("attr.label=q{manage}");
        let sign = format!("crypto sign ecdsa --hash-function sha224 --data aGVsbG8= --key-filter {filter}");
        let change = format!("key set-attribute --filter {filter} --name derive --value true");
        for (service, command, needed) in [("key-usage", sign, usage), ("key-management", change, manage)] {
            session.expect_ok(&format!(
                "quorum token-sign generate --service {service} --token token --filter {filter}"
            ));
            for (count, name) in (1..=needed).zip(["alice", "bob", "carl"]) {
                fixture.sign("token", name, "crypto-user");
                if count < needed {
                    let few = format!("currently {count} approvals, but {needed} approvals required");
                    assert!(session.expect_error(&format!("{command} --approval token")).ends_with(&few));
                }
            }
            session.expect_ok(&format!("{command} --approval token"));
        }
    }
}

#[test]
fn one_public_key_serves_an_admin_and_a_crypto_user_but_not_two_of_one_role() {
    let fixture = Fixture::new(1);
    let mut session = fixture.session();
    register(&fixture, &mut session, ADMIN);
    let register =
        "user change-quorum token-sign register --signed-token registration --public-key admin.pub";
    for user in [ALICE, BOB] {
        session.log_in(user);
        session.expect_ok("quorum token-sign generate --service registration --token registration");
        fixture.sign("registration", "admin", "admin");
        if user == ALICE {
            session.expect_ok(register);
        } else {
            assert!(session.expect_error(register).contains("registered for another user"));
        }
    }
}

#[test]
fn a_second_factor_is_signed_in_a_file() {
    let fixture = Fixture::new(2);
    fixture.create_keys("admin");
    let mut session = fixture.session();
    session.log_in(ADMIN);
    // The session's prompts are not on standard output, so wait for the file instead.
    let sign_when_written = |file: &str, name: &str, role: &str| {
        let path = fixture.home.path().join(file);
        wait_until(|| fs::read(&path).is_ok_and(|text| text.ends_with(b"}\n")));
        fixture.sign(file, name, role);
    };
    session.0.send(
        "user change-mfa token-sign --username admin --role admin --token mfa\nofficer456\nofficer456\n",
    );
    sign_when_written("mfa", "admin", "admin");
    assert_eq!(session.expect_ok("\nadmin.pub"), json!({ "username": "admin", "role": "admin" }));
    let users = session.expect_ok("user list");
    assert_eq!(users["users"][0]["mfa"], json!([{ "strategy": "token-sign", "status": "enabled" }]));

    let by_password = "login --username admin --role admin --password officer456";
    assert!(session.expect_error(by_password).contains("mfa-token-sign"));
    session.0.send(&format!("{by_password} mfa-token-sign --token digests\n"));
    sign_when_written("digests", "admin", "admin");
    assert_eq!(session.expect_ok(""), json!({ "username": "admin", "role": "admin" }));
    // The console accepts the same key.
    let mut console = fixture.cluster.at_prompt();
    let authdata = fixture.home.path().join("authdata");
    console.send(&format!("loginHSM CO admin officer456 -2fa {}\n", authdata.display()));
    console.wait_for("Enter filename:");
    let key = fixture.home.path().join("admin.key");
    run(&mut program(&["sign", "--key", utf8(&key), utf8(&authdata)]), "").with_code(0);
    assert!(console.command("").contains("loginHSM success on server 1"));
    console.command("logoutHSM");
    let change = "user change-password --username admin --role admin --password officer789";
    assert!(session.expect_error(change).contains("--deregister-mfa"));
    session.expect_ok(&format!("{change} --deregister-mfa true"));
    session.log_in(("admin", "admin", "officer789"));

    fixture.create_keys("alice");
    session.log_in(ALICE);
    let change = "user change-mfa token-sign --username alice --role crypto-user --change-password crypto456";
    session.0.send(&format!("{change} --token of_alice\n"));
    sign_when_written("of_alice", "alice", "crypto-user");
    session.expect_ok("\nalice.pub");
    let by_password = "login --username alice --role crypto-user --password crypto456";
    assert!(session.expect_error(by_password).contains("mfa-token-sign"));
    session.0.send(&format!("{by_password} mfa-token-sign --token login_of_alice\n"));
    sign_when_written("login_of_alice", "alice", "crypto-user");
    assert_eq!(session.expect_ok(""), json!({ "username": "alice", "role": "crypto-user" }));
}
