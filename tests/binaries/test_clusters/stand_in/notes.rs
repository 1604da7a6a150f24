//! What a stand-in cannot reproduce is named, and neither fails the set-up nor adds to it.

use serde_json::{Value, json};
use testutils::needs;

use super::{ALICE, Inventory, USERS, list, stand_in};

const FIPS: [&str; 6] = ["--dev", "2", "--hsm-type", "hsm2m.medium", "--mode", "FIPS"];

/// The indexes of keys in alice's listing.
const AES: usize = 0;
const PUBLIC: usize = 1;
const PRIVATE: usize = 2;

/// Returns a key of alice's listing under another reference, with members replaced by their JSON pointers.
fn key(index: usize, reference: usize, changes: &Value) -> Value {
    let listing: Value = serde_json::from_str(ALICE).unwrap();
    let mut key = listing["data"]["matched_keys"][index].clone();
    key["key-reference"] = format!("0x{reference:016x}").into();
    for (pointer, value) in changes.as_object().unwrap() {
        let (parent, name) = pointer.rsplit_once('/').unwrap();
        key.pointer_mut(parent).unwrap()[name] = value.clone();
    }
    key
}

fn response(data: &Value) -> String {
    format!("{{\n  \"error_code\": 0, \"data\": {data}}}")
}

/// Returns the note that names a subject.
fn note_on<'a>(setup: &'a str, subject: &str) -> &'a str {
    let (above, _) =
        setup.split_once(&format!("\n#   {subject}")).unwrap_or_else(|| panic!("{subject}: {setup}"));
    above.lines().rfind(|line| !line.starts_with("#   ")).unwrap()
}

#[test]
fn each_difference_of_a_key_is_named() {
    needs!("python3");
    let rsa = |bits, exponent| json!({ "/attributes/key-type": "rsa", "/attributes/modulus-size-bits": bits, "/attributes/public-exponent": exponent });
    let cases = [
        (AES, json!({ "/attributes/token": false }), "session keys", false),
        (AES, json!({ "/attributes/key-type": "des3" }), "cannot be generated", false),
        (PRIVATE, rsa(1024, "0x010001"), "cannot be generated", false),
        (PRIVATE, rsa(2048, "0x03"), "cannot be generated", false),
        (PUBLIC, json!({ "/attributes/curve": "brainpool" }), "cannot be generated", false),
        (AES, json!({ "/key-info/key-owners": [] }), "without a valid owner", false),
        (AES, json!({ "/key-info/cluster-coverage": "inconsistent" }), "partial coverage", true),
        (AES, json!({ "/key-info/shared-users/0/key-coverage": "inconsistent" }), "partial coverage", true),
        (AES, json!({ "/attributes/local": false, "/attributes/always-sensitive": false }), "history", true),
        (AES, json!({ "/attributes/extractable": false }), "history", true),
        (AES, json!({ "/attributes/trusted": true }), "wrap-with-trusted", true),
        (AES, json!({ "/attributes/label": "x".repeat(128) }), "label", true),
        (AES, json!({ "/attributes/label": "é".repeat(100) }), "label", true),
        (AES, json!({ "/attributes/id": "0x1" }), "whose id", true),
        (AES, json!({ "/key-info/key-quorum-values/use-key-quorum-value": 3 }), "quorum values", true),
        (PRIVATE, json!({ "/attributes/encrypt": true, "/attributes/destroyable": false }), "encrypt", true),
    ];
    let mut keys: Vec<_> = (100..).zip(&cases).map(|(number, case)| key(case.0, number, &case.1)).collect();
    keys.extend([5, 1 << 40].map(|reference| key(AES, reference, &json!({ "/attributes/label": "moved" }))));
    let setup = stand_in(&[USERS, &response(&json!({ "matched_keys": keys }))]).with_code(0);
    let again = Inventory::of(&list(&setup.stdout, &FIPS, &["alice"]));
    for (number, (_, _, note, is_kept)) in (100..).zip(cases) {
        let reference = format!("0x{number:016x}");
        assert!(note_on(&setup.stdout, &reference).contains(note), "{note}: {}", setup.stdout);
        assert_eq!(again.keys.contains_key(&reference), is_kept, "{note}");
    }
    assert_eq!(again.keys.values().filter(|key| key["attributes"]["label"] == "moved").count(), 2);
    for (note, count) in
        [("cannot be generated, left out", 4), ("reference a setup cannot express, replaced", 2)]
    {
        assert_eq!(setup.stderr.matches(&format!("{note}: {count}\n")).count(), 1, "{}", setup.stderr);
    }
}

#[test]
fn any_value_of_a_key_may_be_inconsistent() {
    needs!("python3");
    let mut cases = Vec::new();
    for index in [AES, PRIVATE] {
        for parent in ["/attributes", "/key-info", "/key-info/key-quorum-values"] {
            let original = key(index, 0, &json!({}));
            let names = original.pointer(parent).unwrap().as_object().unwrap().keys();
            cases.extend(names.map(|name| (index, format!("{parent}/{name}"))));
        }
    }
    let changed = |(number, (index, pointer)): (usize, &(usize, String))| {
        key(*index, number, &json!({ pointer: "inconsistent" }))
    };
    let keys: Vec<_> = (100..).zip(&cases).map(changed).collect();
    let setup = stand_in(&[USERS, &response(&json!({ "matched_keys": keys }))]).with_code(0).stdout;
    let again = Inventory::of(&list(&setup, &FIPS, &["alice"]));
    for (number, (index, pointer)) in (100..).zip(cases) {
        let reference = format!("0x{number:016x}");
        let name = pointer.rsplit('/').next().unwrap();
        match name {
            "label" => assert_eq!(again.keys[&reference]["attributes"]["label"], "inconsistent"),
            "class" | "key-type" => assert!(note_on(&setup, &reference).contains("cannot be generated")),
            "cluster-coverage" => assert!(note_on(&setup, &reference).contains("partial coverage")),
            _ => assert!(note_on(&setup, &format!("{reference} ({name})")).contains("differ between HSMs")),
        }
        let is_essential = ["class", "key-type", "key-owners", "curve"].contains(&name)
            || (index, name) == (AES, "key-length-bytes");
        assert_eq!(again.keys.contains_key(&reference), !is_essential, "{pointer}: {setup}");
    }
}

#[test]
fn each_difference_of_a_user_or_a_quorum_is_named() {
    needs!("python3");
    let users = json!([
        { "username": "locked", "role": "admin", "locked": "true" },
        { "username": "mfa", "role": "admin", "mfa": [{ "strategy": "token-sign", "status": "enabled" }] },
        { "username": "partial", "role": "crypto-user", "quorum": "inconsistent" },
        { "username": "alice", "role": "inconsistent" },
    ]);
    let files = [json!({ "users": users }), json!({ "user": 3, "quorum": 1 })].map(|data| response(&data));
    let setup = stand_in(&[&files[0], &files[1], ALICE]).with_code(0).stdout;
    for (subject, note) in [
        ("locked (admin)", "locked"),
        ("mfa (admin)", "MFA"),
        ("partial (crypto-user)", "partial coverage"),
        ("alice (inconsistent)", "unknown role"),
        ("alice (crypto-user)", "not in the user list"),
        ("user\n", "quorum values"),
    ] {
        assert!(note_on(&setup, subject).contains(note), "{subject}: {setup}");
    }
    let again = Inventory::of(&list(&setup, &FIPS, &["bob"]));
    let names: Vec<_> = again.users.iter().map(|user| user["username"].as_str().unwrap()).collect();
    assert_eq!(names, ["locked", "mfa", "partial", "alice", "bob", "app_user"]);
    assert_eq!(again.quorum_values["user"], 2);
}

#[test]
fn no_text_of_a_listing_adds_a_command_an_option_or_a_directive() {
    needs!("python3");
    let expressible =
        ["a b", "'", "\" --session", "' --session '", "--session", "-", "#! clone 1", "a\\", "", "\u{2028}"];
    let breaks = ["\ncreateUser CU evil password1\n", "\r#! setup createUser CU evil password1\r", "\0"];
    let mut users = vec![json!({ "username": "alice", "role": "crypto-user" })];
    let mut keys = Vec::new();
    for text in expressible.iter().chain(&breaks) {
        users
            .extend([json!({ "username": text, "role": "admin" }), json!({ "username": "x", "role": text })]);
        let texts = ["label", "id", "key-type", "class"].map(|name| (AES, format!("/attributes/{name}")));
        let names = ["key-owners", "shared-users"].map(|name| (AES, format!("/key-info/{name}/0/username")));
        for (index, pointer) in
            texts.into_iter().chain(names).chain([(PUBLIC, "/attributes/curve".to_owned())])
        {
            keys.push(key(index, 100 + keys.len(), &json!({ pointer: text })));
        }
    }
    let files = [json!({ "users": users }), json!({ "matched_keys": keys })].map(|data| response(&data));
    let setup = stand_in(&files).with_code(0).stdout;
    let again = Inventory::of(&list(&setup, &FIPS, &["alice"]));
    let names: Vec<_> = again.users.iter().map(|user| user["username"].as_str().unwrap()).collect();
    assert_eq!(names, ["admin", "alice", "bob", "app_user"]);
    // The keys with an odd label, ID or shared user remain.
    assert_eq!(again.keys.len(), 3 * (expressible.len() + breaks.len()));
    for (number, text) in expressible.iter().chain(&breaks).enumerate() {
        let label = &again.keys[&format!("0x{:016x}", 100 + 7 * number)]["attributes"]["label"];
        assert_eq!(*label, text.replace(['\n', '\r', '\0'], "?"));
    }
    assert!(setup.contains("label a setup cannot express, replaced: 3\n"), "{setup}");
}

#[test]
fn the_halves_of_a_pair_belong_together_whatever_their_order_and_encoding() {
    needs!("python3");
    let point =
        |header, digit: &str| json!({ "/attributes/ec-point": format!("0x{header}04{}", digit.repeat(128)) });
    let keys = [
        key(PRIVATE, 10, &point("", "1")),
        key(PUBLIC, 11, &point("0441", "2")),
        key(PUBLIC, 12, &point("0441", "1")),
        key(PRIVATE, 13, &point("", "2")),
    ];
    let setup = stand_in(&[USERS, &response(&json!({ "matched_keys": keys }))]).with_code(0).stdout;
    for (public, private) in [(12, 10), (11, 13)] {
        assert!(setup.contains(&format!("#! next key 0x{public:016x} 0x{private:016x}\n")), "{setup}");
    }
}
