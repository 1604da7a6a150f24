//! The forms of files that the script reads, and those that it refuses.

use serde_json::{Value, json};
use testutils::needs;

use super::{ALICE, QUORUM, USERS, stand_in};

/// Returns the page of alice's four keys that has those from `start` to `end`.
fn page(start: usize, end: usize) -> String {
    let all: Value = serde_json::from_str(ALICE).unwrap();
    let keys = &all["data"]["matched_keys"].as_array().unwrap()[start..end];
    let mut data = json!({ "matched_keys": keys, "total_key_count": 4, "returned_key_count": keys.len() });
    if end < 4 {
        data["next_token"] = end.to_string().into();
    }
    json!({ "data": data, "error_code": 0 }).to_string()
}

#[test]
fn files_as_windows_and_terminals_save_them_give_the_same_setup() {
    needs!("python3");
    let expected = stand_in(&[USERS, QUORUM, ALICE]).with_code(0).stdout;
    let login = r#"{ "error_code": 0, "data": { "username": "alice", "role": "crypto-user" } }"#;
    let responses = [QUORUM, login, &page(0, 1), &page(0, 3), &page(3, 4), USERS];
    let session = responses.map(|it| format!("\u{1b}[1m${{PWD}} aws-cloudhsm > list\n{it}\n")).concat();
    let windows = format!("\u{feff}{}", session.replace('\n', "\r\n"));
    let utf16 = |unit: fn(u16) -> [u8; 2]| windows.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
    for file in [session.as_bytes(), windows.as_bytes(), &utf16(u16::to_le_bytes), &utf16(u16::to_be_bytes)] {
        assert_eq!(stand_in(&[file]).with_code(0).stdout, expected);
    }
    assert_eq!(stand_in(&[&page(0, 2), &page(2, 4), USERS, QUORUM]).with_code(0).stdout, expected);
    let merged = ALICE.replace(r#""returned_key_count": 4"#, r#""returned_key_count": 2, "next_token": "2""#);
    assert_eq!(stand_in(&[ALICE, &merged, QUORUM, USERS]).with_code(0).stdout, expected);
}

#[test]
fn a_listing_with_fewer_keys_than_its_total_is_named() {
    needs!("python3");
    let setup = stand_in(&[USERS, ALICE, &page(0, 2)]).with_code(0);
    assert!(setup.stderr.contains("fewer keys than their total (use --max-items): 1\n"), "{}", setup.stderr);
    assert!(setup.stdout.contains("#   2.json (2 of 4)\n"), "{}", setup.stdout);
}

#[test]
fn an_unusable_file_is_refused_by_name_without_output() {
    needs!("python3");
    let brief = r#"{"error_code":0,"data":{"matched_keys":[{"key-reference":"0x06","attributes":{}}]}}"#;
    for (file, reason) in [
        ("", "has no response"),
        ("aws-cloudhsm > user list\n", "has no response"),
        (r#"{"error_code": 0, "data": {"username": "alice"}}"#, "has no response"),
        (&ALICE[..900], "invalid JSON"),
        (&format!("{USERS}{{"), "invalid JSON"),
        (&ALICE[200..], r#""error_code" is missing"#),
        (&format!("{USERS}{{\0\n\0"), "UTF-16"),
        (&format!(r#"{USERS}{{"error_code": 1, "data": "No login"}}"#), r#"a command failed: "No login""#),
        (brief, "no key-info"),
        (&ALICE.replace(r#""check-value": "0x"#, r#""check-value": "0x00"#), "another check value or type"),
        (&ALICE.replace(r#""aes""#, r#""generic-secret""#), "another check value or type"),
        (&ALICE.replace(r#""orders""#, "7"), r#""label" is missing or has the wrong type"#),
        (&ALICE.replace(r#""sign": true"#, r#""sign": "true --session""#), r#""sign" is missing or"#),
        (&ALICE.replace("0x0000000000040007", "7 8"), "not a hexadecimal number"),
    ] {
        let refused = stand_in(&[ALICE, file]).with_code(1);
        assert_eq!(refused.stdout, "");
        let is_named = refused.stderr.starts_with("stand_in.py: 1.json: ");
        assert!(is_named && refused.stderr.contains(reason), "{reason}: {}", refused.stderr);
    }
}
