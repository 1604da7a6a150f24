//! Quorum and second factor: what is written to be signed, and what signatures allow.

use std::fs;

use serde_json::{Value, json};
use testutils::process::{console as program, run, utf8, wait_until};

use super::mtls::make_ca;
use super::{ADMIN, ALICE, BOB, Desk, Session};

/// Registers the keys by which users approve.
fn register(desk: &Desk, session: &mut Session, user: (&str, &str, &str)) {
    let name = user.1;
    desk.equip(name);
    session.log_in(user);
    let path = session.done("quorum token-sign generate --service registration --token registration");
    assert_eq!(path, json!({ "path": "registration" }));
    desk.sign("registration", name, user.0);
    let register = "user change-quorum token-sign register --signed-token registration --public-key";
    assert_eq!(session.done(&format!("{register} {name}.pub")), json!({ "username": name, "role": user.0 }));
}

const SECOND: (&str, &str, &str) = ("admin", "admin2", "officer123");

/// Two admins with keys for approvals, who have to approve everything. The first one is logged in.
fn officers() -> (Desk, Session) {
    let desk = Desk::new(2);
    desk.done(ADMIN, &["user", "create", "--username", "admin2", "--role", "admin", "--password", SECOND.2]);
    let mut session = desk.session();
    register(&desk, &mut session, SECOND);
    register(&desk, &mut session, ADMIN);
    // In this order none needs approvals.
    for service in ["user", "cluster", "quorum"] {
        let set = format!("quorum token-sign set-quorum-value --service {service} --value 2");
        assert_eq!(session.done(&set), "Set quorum value successful");
    }
    (desk, session)
}

#[test]
fn approvals_travel_with_the_command() {
    let (desk, mut session) = officers();
    let values = desk.done(ADMIN, &["quorum", "token-sign", "list-quorum-values"]);
    assert_eq!(values, json!({ "user": 2, "quorum": 2, "cluster": 2 }));

    let create = "user create --username carl --role crypto-user --password crypto123";
    assert_eq!(session.refused(create), "Quorum approval is required for this operation");
    session.done("quorum token-sign generate --service user --token token");
    let create = format!("{create} --approval token");
    assert_eq!(session.refused(&create), "No token signatures provided");
    desk.sign("token", "admin2", "admin");
    let few = "Too few quorum approvals: currently 1 approvals, but 2 approvals required";
    assert_eq!(session.refused(&create), few);
    let token = &session.done("quorum token-sign list")["tokens"][0];
    let about = ["username", "service", "approvals-required", "number-of-approvals", "cluster-coverage"];
    assert_eq!(
        about.map(|name| token[name].clone()),
        [json!("admin"), json!("user"), json!(2), json!(1), json!("full")]
    );
    desk.sign("token", "admin", "admin");
    assert_eq!(session.done(&create), json!({ "username": "carl", "role": "crypto-user" }));
    let again = session.refused(&create.replace("carl", "dan"));
    assert!(again.starts_with("Invalid username-signature pair for quorum authorization"), "{again}");

    session.done("quorum token-sign generate --service user --token token");
    desk.sign("token", "admin", "admin");
    let mut tokens: Value =
        serde_json::from_slice(&fs::read(desk.home.path().join("token")).unwrap()).unwrap();
    tokens["signatures"][0]["username"] = "admin2".into();
    fs::write(desk.home.path().join("token"), tokens.to_string()).unwrap();
    assert!(session.refused(&create).starts_with("InvalidQuorumSignature"));
    let mut other = desk.session();
    other.log_in(SECOND);
    other.done("quorum token-sign generate --service quorum --token theirs");
    let mut user = desk.session();
    user.log_in(ALICE);
    assert!(user.refused("quorum token-sign delete --scope all").contains("not for the role"));
    assert_eq!(
        session.done("quorum token-sign delete --scope all"),
        "Deletion of quorum token(s) successful"
    );
    assert_eq!(session.done("quorum token-sign list"), json!({ "tokens": [] }));
}

#[test]
fn the_same_keys_approve_trust_anchors_and_the_consoles_tokens() {
    let (desk, mut session) = officers();
    make_ca(desk.home.path(), "clients");
    let anchor = "cluster mtls register-trust-anchor --path ca.crt";
    assert_eq!(session.refused(anchor), "Quorum approval is required for this operation");
    session.done("quorum token-sign generate --service cluster --token anchor");
    assert_eq!(session.done("quorum token-sign list")["tokens"][0]["service"], "cluster");
    desk.sign("anchor", "admin", "admin");
    desk.sign("anchor", "admin2", "admin");
    session.done(&format!("{anchor} --approval anchor"));

    // The same keys approve by the console's tokens.
    let mut console = desk.cluster.logged_in();
    let path = |name: &str| utf8(&desk.home.path().join(name)).to_owned();
    let old = path("old.token");
    console.command(&format!("getToken 3 admin {old}"));
    for name in ["admin", "admin2"] {
        let (key, approval) = (path(&format!("{name}.key")), path("approval"));
        let sign = ["sign", "--key", &key, "--approval", &approval, "--approver", name, &old];
        run(&mut program(&sign), "").with_code(0);
        let approved = console.command(&format!("approveToken {approval}"));
        assert_eq!(approved.matches("approveToken success").count(), 2, "{approved}");
        fs::remove_file(approval).unwrap();
    }
    console.command("createUser CU dora crypto123\ny");
    assert_eq!(desk.done(ADMIN, &["user", "list"])["users"][4]["username"], "dora");
}

#[test]
fn a_key_is_used_with_the_approval_of_its_users() {
    let desk = Desk::new(2);
    let mut session = desk.session();
    register(&desk, &mut session, BOB);
    register(&desk, &mut session, ALICE);
    let pair = "key generate-asymmetric-pair rsa --modulus-size-bits 2048 --public-exponent 65537 \
        --public-label q --private-label q --public-attributes verify=true --private-attributes sign=true";
    let quorum = |manage: u8, usage: u8| {
        format!("{pair} --manage-private-key-quorum-value {manage} --use-private-key-quorum-value {usage}")
    };
    let small = "The manage key and use key quorum values must be set to a value greater than 1";
    assert_eq!(session.refused(&quorum(2, 0)), small);
    // Nobody but alice could approve, and nothing of the pair stays.
    assert!(
        session.refused(&quorum(2, 2)).starts_with("The quorum value 2 is more than the users of the key")
    );
    assert_eq!(session.done("key list")["total_key_count"], 0);
    let made = session.done(&format!("{} --share-crypto-users bob", quorum(2, 2)));
    let info = &made["private_key"]["key-info"];
    assert_eq!(info["key-quorum-values"], json!({ "manage-key-quorum-value": 2, "use-key-quorum-value": 2 }));
    assert_eq!(info["shared-users"], json!([{ "username": "bob", "key-coverage": "full" }]));

    let filter = "attr.label=q attr.class=private-key";
    let sign = format!("crypto sign rsa-pkcs --hash-function sha256 --data aGVsbG8= --key-filter {filter}");
    assert_eq!(session.refused(&sign), "Quorum Failed");
    session.done(&format!("quorum token-sign generate --service key-usage --token use --filter {filter}"));
    let token: Value = serde_json::from_slice(&fs::read(desk.home.path().join("use")).unwrap()).unwrap();
    assert_eq!(
        (&token["service"], &token["key_reference"]),
        (&json!("key-usage"), &made["private_key"]["key-reference"])
    );
    desk.sign("use", "alice", "crypto-user");
    desk.sign("use", "bob", "crypto-user");
    let signature = session.done(&format!("{sign} --approval use"))["signature"].as_str().unwrap().to_owned();
    assert_eq!(session.done("quorum token-sign list")["tokens"], json!([]), "no HSM has a token left");
    let verify = "crypto verify rsa-pkcs --hash-function sha256 --data aGVsbG8=";
    session
        .done(&format!("{verify} --signature {signature} --key-filter attr.label=q attr.class=public-key"));
}

/// The example of AWS's guide, with one user fewer.
#[test]
fn a_key_has_one_quorum_value_for_management_and_one_for_use() {
    const CARL: (&str, &str, &str) = ("crypto-user", "carl", "crypto123");
    let desk = Desk::new(2);
    desk.done(
        ADMIN,
        &["user", "create", "--username", "carl", "--role", "crypto-user", "--password", CARL.2],
    );
    let mut session = desk.session();
    for user in [CARL, BOB, ALICE] {
        register(&desk, &mut session, user);
    }
    for (manage, usage) in [(3, 2), (2, 3)] {
        let values = |usage| {
            format!("--manage-private-key-quorum-value {manage} --use-private-key-quorum-value {usage}")
        };
        let pair = format!(
            "key generate-asymmetric-pair ec --curve secp224r1 --public-label p --private-label q{manage} \
            --private-attributes sign=true --share-crypto-users bob carl"
        );
        assert!(session.refused(&format!("{pair} {}", values(4))).starts_with("The quorum value 4 is more"));
        let made = session.done(&format!("{pair} {}", values(usage)));
        let shown = json!({ "manage-key-quorum-value": manage, "use-key-quorum-value": usage });
        assert_eq!(made["private_key"]["key-info"]["key-quorum-values"], shown);
        assert_eq!(made["private_key"]["attributes"]["curve"], "secp224r1");
        assert_eq!(
            ["public_key", "private_key"].map(|half| &made[half]["attributes"]["key-length-bytes"]),
            [57, 122]
        );

        let filter = format!("attr.label=q{manage}");
        let sign = format!("crypto sign ecdsa --hash-function sha224 --data aGVsbG8= --key-filter {filter}");
        let change = format!("key set-attribute --filter {filter} --name derive --value true");
        for (service, command, needed) in [("key-usage", sign, usage), ("key-management", change, manage)] {
            session.done(&format!(
                "quorum token-sign generate --service {service} --token token --filter {filter}"
            ));
            for (count, name) in (1..=needed).zip(["alice", "bob", "carl"]) {
                desk.sign("token", name, "crypto-user");
                if count < needed {
                    let few = format!("currently {count} approvals, but {needed} approvals required");
                    assert!(session.refused(&format!("{command} --approval token")).ends_with(&few));
                }
            }
            session.done(&format!("{command} --approval token"));
        }
    }
}

#[test]
fn one_public_key_serves_an_admin_and_a_crypto_user_but_not_two_of_one_role() {
    let desk = Desk::new(1);
    let mut session = desk.session();
    register(&desk, &mut session, ADMIN);
    let register =
        "user change-quorum token-sign register --signed-token registration --public-key admin.pub";
    for user in [ALICE, BOB] {
        session.log_in(user);
        session.done("quorum token-sign generate --service registration --token registration");
        desk.sign("registration", "admin", "admin");
        if user == ALICE {
            session.done(register);
        } else {
            assert!(session.refused(register).contains("registered for another user"));
        }
    }
}

#[test]
fn a_second_factor_is_signed_in_a_file() {
    let desk = Desk::new(2);
    desk.equip("admin");
    let mut session = desk.session();
    session.log_in(ADMIN);
    // The session asks for nothing that standard output would show; the file is there once it waits.
    let sign_when_written = |file: &str, name: &str, role: &str| {
        let path = desk.home.path().join(file);
        wait_until(|| fs::read(&path).is_ok_and(|text| text.ends_with(b"}\n")));
        desk.sign(file, name, role);
    };
    session.0.send(
        "user change-mfa token-sign --username admin --role admin --token mfa\nofficer456\nofficer456\n",
    );
    sign_when_written("mfa", "admin", "admin");
    assert_eq!(session.done("\nadmin.pub"), json!({ "username": "admin", "role": "admin" }));
    let users = session.done("user list");
    assert_eq!(users["users"][0]["mfa"], json!([{ "strategy": "token-sign", "status": "enabled" }]));

    let by_password = "login --username admin --role admin --password officer456";
    assert!(session.refused(by_password).contains("mfa-token-sign"));
    session.0.send(&format!("{by_password} mfa-token-sign --token digests\n"));
    sign_when_written("digests", "admin", "admin");
    assert_eq!(session.done(""), json!({ "username": "admin", "role": "admin" }));
    // The console takes the same key.
    let mut console = desk.cluster.at_prompt();
    let authdata = desk.home.path().join("authdata");
    console.send(&format!("loginHSM CO admin officer456 -2fa {}\n", authdata.display()));
    console.wait_for("Enter filename:");
    let key = desk.home.path().join("admin.key");
    run(&mut program(&["sign", "--key", utf8(&key), utf8(&authdata)]), "").with_code(0);
    assert!(console.command("").contains("loginHSM success on server 1"));
    console.command("logoutHSM");
    let change = "user change-password --username admin --role admin --password officer789";
    assert!(session.refused(change).contains("--deregister-mfa"));
    session.done(&format!("{change} --deregister-mfa true"));
    session.log_in(("admin", "admin", "officer789"));

    desk.equip("alice");
    session.log_in(ALICE);
    let change = "user change-mfa token-sign --username alice --role crypto-user --change-password crypto456";
    session.0.send(&format!("{change} --token of_alice\n"));
    sign_when_written("of_alice", "alice", "crypto-user");
    session.done("\nalice.pub");
    let by_password = "login --username alice --role crypto-user --password crypto456";
    assert!(session.refused(by_password).contains("mfa-token-sign"));
    session.0.send(&format!("{by_password} mfa-token-sign --token login_of_alice\n"));
    sign_when_written("login_of_alice", "alice", "crypto-user");
    assert_eq!(session.done(""), json!({ "username": "alice", "role": "crypto-user" }));
}
