//! `key` and `crypto`.

use std::fs;

use serde_json::{Value, json};
use testutils::process::{kmu, run, utf8};

use super::{ADMIN, ALICE, BOB, Fixture};
use crate::daemon::certificates::openssl;

#[test]
fn keys_are_generated_shared_changed_and_deleted() {
    let fixture = Fixture::new(2);
    let generate = ["key", "generate-symmetric", "aes", "--key-length-bytes", "24", "--label"];
    let key = fixture
        .expect_ok(ALICE, &[&generate[..], &["example-aes", "--attributes", "id=0x01"]].concat())["key"]
        .clone();
    let expected = json!({
        "key-reference": "0x0000000000000006",
        "key-info": {
            "key-owners": [{ "username": "alice", "key-coverage": "full" }],
            "shared-users": [],
            "key-quorum-values": { "manage-key-quorum-value": 0, "use-key-quorum-value": 0 },
            "cluster-coverage": "full",
        },
        "attributes": {
            "key-type": "aes", "label": "example-aes", "id": "0x01",
            "check-value": key["attributes"]["check-value"],
            "class": "secret-key", "encrypt": false, "decrypt": false, "token": true, "always-sensitive": true,
            "derive": false, "destroyable": true, "extractable": true, "local": true, "modifiable": true,
            "never-extractable": false, "private": true, "sensitive": true, "sign": true, "trusted": false,
            "unwrap": false, "verify": true, "wrap": false, "wrap-with-trusted": false, "key-length-bytes": 24,
        },
    });
    assert_eq!(key, expected);
    let one = ["--filter", "attr.label=example-aes"];
    let with = |words: &[&'static str]| [words, &one[..]].concat();
    let bob = ["--username", "bob", "--role", "crypto-user"];
    fixture.expect_ok(ALICE, &[&with(&["key", "share"])[..], &bob].concat());
    assert_eq!(fixture.expect_ok(BOB, &["key", "list"])["total_key_count"], 1);
    fixture.expect_ok(ALICE, &[&with(&["key", "unshare"])[..], &bob].concat());
    assert_eq!(fixture.expect_ok(BOB, &["key", "list"])["total_key_count"], 0);

    let reference = ["--filter", "key-reference=0x6"];
    let trust = [&["key", "set-attribute", "--name", "trusted", "--value", "true"], &reference[..]].concat();
    fixture.expect_ok(ADMIN, &trust);
    fixture.expect_error(ALICE, &trust);
    let extract = ["key", "set-attribute", "--name", "extractable", "--value", "true"];
    let reason = "Attribute extractable cannot be set to the value true by the user for this operation";
    assert_eq!(fixture.expect_error(ALICE, &with(&extract)), reason);

    for label in ["b", "b"] {
        fixture.expect_ok(ALICE, &[&generate[..], &[label]].concat());
    }
    let two = "Key selection criteria matched 2 keys. Refine selection criteria to select a single key.";
    assert_eq!(fixture.expect_error(ALICE, &["key", "delete", "--filter", "attr.label=b"]), two);
    let page = fixture.expect_ok(ALICE, &["key", "list", "--max-items", "2"]);
    assert_eq!((&page["total_key_count"], &page["next_token"]), (&json!(3), &json!("2")));
    let rest = fixture.expect_ok(ALICE, &["key", "list", "--max-items", "2", "--starting-token", "2"]);
    assert_eq!((&rest["returned_key_count"], &rest["next_token"]), (&json!(1), &Value::Null));
    assert_eq!(
        fixture.expect_ok(ALICE, &with(&["key", "delete"])),
        json!({ "message": "Key deleted successfully" })
    );
    let wrapping = ["key", "list", "--filter", "attr.wrap=true"];
    assert_eq!(fixture.expect_ok(ALICE, &wrapping)["total_key_count"], 0);
}

#[test]
fn control_characters_in_a_label_are_escaped() {
    let fixture = Fixture::new(1);
    let generate = ["key", "generate-symmetric", "aes", "--key-length-bytes", "24", "--label"];
    // The label can neither reverse the text nor end a line, and round-trips unchanged.
    let hostile = "\u{202e}\u{1b}[31m\"\n\\";
    let created =
        fixture.expect_ok(ALICE, &[&generate[..], &[hostile]].concat())["key"]["attributes"]["label"].clone();
    assert_eq!(created, hostile);
    let mut list = fixture.program(&["key", "list"]);
    list.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let listed = run(&mut list, "").stdout;
    assert!(!listed.contains(['\u{202e}', '\u{1b}']) && listed.contains("\\u202e"), "{listed}");
}

#[test]
fn signatures_are_those_that_openssl_verifies() {
    let fixture = Fixture::new(2);
    let pair = ["key", "generate-asymmetric-pair", "ec", "--curve", "secp384r1", "--public-label", "ec"];
    let uses =
        ["--private-label", "ec", "--public-attributes", "verify=true", "--private-attributes", "sign=true"];
    let created = fixture.expect_ok(ALICE, &[&pair[..], &uses].concat());
    assert_eq!(created["public_key"]["attributes"]["curve"], "secp384r1");
    assert_eq!(created["public_key"]["attributes"]["key-length-bytes"], 97);
    let public = ["attr.label=ec", "attr.class=public-key"];
    let file = ["key", "generate-file", "--encoding", "pem", "--path", "ec.pem", "--filter"];
    fixture.expect_ok(ALICE, &[&file[..], &public].concat());
    openssl(fixture.home.path(), &["pkey", "-pubin", "-in", "ec.pem", "-noout"]);
    fs::write(fixture.home.path().join("data"), "an order").unwrap();
    let data = ["--hash-function", "sha384", "--data-path", "data", "--key-filter"];
    let sign =
        [&["crypto", "sign", "ecdsa"], &data[..], &["attr.label=ec", "attr.class=private-key"]].concat();
    let signature = fixture.expect_ok(ALICE, &sign)["signature"].as_str().unwrap().to_owned();
    // The signature is r and s, concatenated.
    assert_eq!(data_encoding::BASE64.decode(signature.as_bytes()).unwrap().len(), 96);
    let verify = [&["crypto", "verify", "ecdsa"], &data[..], &public, &["--signature", &signature]].concat();
    assert_eq!(fixture.expect_ok(BOB, &verify), json!({ "message": "Signature verified successfully" }));
    fs::write(fixture.home.path().join("data"), "another order").unwrap();
    assert_eq!(fixture.expect_error(BOB, &verify), "Signature verification failed");
}

#[test]
fn keys_are_wrapped_and_unwrapped() {
    let fixture = Fixture::new(2);
    let generate = |label: &str, bytes: &str, uses: &[&str]| {
        let new = [
            "key",
            "generate-symmetric",
            "aes",
            "--label",
            label,
            "--key-length-bytes",
            bytes,
            "--attributes",
        ];
        fixture.expect_ok(ALICE, &[&new[..], &["sign=false"], uses].concat())["key"]["attributes"]["check-value"]
            .clone()
    };
    let value = generate("payload", "16", &[]);
    generate("kek", "32", &["wrap=true", "unwrap=true"]);
    // The lengths are the same as at AWS.
    for (mechanism, length, options) in [
        ("aes-no-pad", 24, &[][..]),
        ("aes-zero-pad", 24, &[]),
        ("aes-pkcs5-pad", 32, &[]),
        ("aes-gcm", 24, &["--tag-length-bits", "64"]),
        ("cloudhsm-aes-gcm", 36, &["--tag-length-bits", "64", "--aad", "0x0102"]),
    ] {
        let wrap = ["key", "wrap", mechanism, "--path", "wrapped", "--payload-filter", "attr.label=payload"];
        let wrapped = fixture
            .expect_ok(ALICE, &[&wrap[..], &["--wrapping-filter", "attr.label=kek"], options].concat());
        assert_eq!(fs::read(fixture.home.path().join("wrapped")).unwrap().len(), length, "{mechanism}");
        let iv = wrapped["iv"].as_str().map_or(Vec::new(), |iv| vec!["--iv", iv]);
        let unwrap = ["key", "unwrap", mechanism, "--filter", "attr.label=kek", "--data-path", "wrapped"];
        let new = ["--key-type-class", "aes", "--label", mechanism];
        let key = fixture.expect_ok(ALICE, &[&unwrap[..], &new, options, &iv].concat())["key"].clone();
        let attributes = &key["attributes"];
        assert_eq!(
            (&attributes["check-value"], &attributes["local"]),
            (&value, &json!(false)),
            "{mechanism}"
        );
    }
}

#[test]
fn too_few_hsms_are_named_as_the_reason() {
    let fixture = Fixture::new(1);
    let path = fixture.cluster.path("cloudhsm-pkcs11.cfg");
    let mut config: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    config["clusters"][0]["cluster"]["options"]["disable_key_availability_check"] = false.into();
    fs::write(utf8(&path), config.to_string()).unwrap();
    let expected = "Cannot perform the requested key operation as the key must be available on at least 2 HSMs. \
        Either increase the number of HSMs in the cluster, or disable the key availability check.";
    let generate = ["key", "generate-symmetric", "aes", "--key-length-bytes", "16", "--label", "a"];
    assert_eq!(fixture.expect_error(ALICE, &generate), expected);
    assert_eq!(fixture.expect_error(ALICE, &["key", "list"]), expected);
    let key = fixture.expect_ok(ALICE, &[&generate[..], &["--session"]].concat())["key"].clone();
    assert_eq!(
        (&key["attributes"]["token"], &key["key-info"]["cluster-coverage"]),
        (&json!(false), &json!("session"))
    );
}

#[test]
fn ed25519_and_ml_dsa_keys_sign_data_whole_or_hashed() {
    let fixture = Fixture::new(2);
    let uses = ["--public-attributes", "verify=true", "--private-attributes", "sign=true"];
    fs::write(fixture.home.path().join("data"), "an order").unwrap();
    let hashed = ["--hash-function", "sha512", "--data-type", "raw"];
    let raw = ["--hash-function", "shake256", "--data-type", "raw"];
    for (kind, option, name, mechanisms) in [
        ("ec", "--curve", "ed25519", &[("ed25519", &[][..]), ("ed25519ph", &hashed)][..]),
        ("ml-dsa", "--mldsa-algorithm", "ML-DSA-65", &[("ml-dsa", &raw)]),
    ] {
        let labels = ["--public-label", kind, "--private-label", kind];
        let pair = ["key", "generate-asymmetric-pair", kind, option, name];
        let created = fixture.expect_ok(ALICE, &[&pair[..], &labels, &uses].concat());
        let printed = if kind == "ec" { "curve" } else { "mldsa-algorithm" };
        assert_eq!(created["private_key"]["attributes"][printed], name);
        let label = format!("attr.label={kind}");
        for (mechanism, options) in mechanisms {
            let with = |what, class| {
                let data = ["crypto", what, mechanism, "--data-path", "data", "--key-filter", &label, class];
                [&data[..], options].concat()
            };
            let signature =
                fixture.expect_ok(ALICE, &with("sign", "attr.class=private-key"))["signature"].clone();
            let signature = ["--signature", signature.as_str().unwrap()];
            let verify = [&with("verify", "attr.class=public-key")[..], &signature].concat();
            assert_eq!(
                fixture.expect_ok(BOB, &verify),
                json!({ "message": "Signature verified successfully" })
            );
            fs::write(fixture.home.path().join("data"), "another order").unwrap();
            assert_eq!(fixture.expect_error(BOB, &verify), "Signature verification failed");
            fs::write(fixture.home.path().join("data"), "an order").unwrap();
        }
        let file = ["key", "generate-file", "--path", kind, "--filter", &label, "attr.class=private-key"];
        fixture.expect_error(ALICE, &[&file[..], &["--encoding", "reference-pem"]].concat());
        fixture.expect_ok(ALICE, &[&file[..], &["--encoding", "cloudhsm-reference-pem"]].concat());
        let reference = fs::read_to_string(fixture.home.path().join(kind)).unwrap();
        assert!(reference.starts_with("-----BEGIN CLOUDHSM KEY REFERENCE-----\n"), "{reference}");
    }
    fs::write(fixture.home.path().join("data"), vec![0; 16_001]).unwrap();
    let sign = ["crypto", "sign", "ed25519", "--data-path", "data", "--key-filter", "attr.curve=ed25519"];
    let too_long = "The data has 16001 bytes, and an HSM takes 16000; ed25519ph signs longer data";
    assert_eq!(fixture.expect_error(ALICE, &[&sign[..], &["attr.class=private-key"]].concat()), too_long);
}

#[test]
fn each_tool_lists_and_uses_the_keys_of_the_others() {
    let fixture = Fixture::new(2);
    let config = fixture.cluster.config();
    let run_kmu = |command: &str| {
        let mut tool =
            kmu(&[utf8(&config), "singlecmd", "loginHSM", "-u", "CU", "-s", "alice", "-p", ALICE.2]);
        run(tool.args(command.split(' ')).current_dir(fixture.home.path()), "").with_code(0).stdout
    };
    run_kmu("genRSAKeyPair -m 2048 -e 65537 -l old");
    assert_eq!(
        fixture.expect_ok(ALICE, &["key", "list", "--filter", "attr.label=old"])["total_key_count"],
        2
    );
    fs::write(fixture.home.path().join("data"), "an order").unwrap();
    run_kmu("sign -f data -k 7 -m 1 -out signature");
    let verify = ["crypto", "verify", "rsa-pkcs", "--hash-function", "sha256", "--data-path", "data"];
    let by = ["--signature-path", "signature", "--key-filter", "key-reference=6"];
    fixture.expect_ok(BOB, &[&verify[..], &by].concat());

    let generate = ["key", "generate-symmetric", "aes", "--key-length-bytes", "16", "--label", "new"];
    fixture.expect_ok(ALICE, &generate);
    assert!(
        run_kmu("findKey -l new").contains("Total number of keys present 1"),
        "{}",
        run_kmu("findKey -l new")
    );
    let mut console = fixture.cluster.at_prompt();
    console.command("loginHSM CU alice crypto123");
    // Bob's user ID is 4.
    assert_eq!(console.command("shareKey 8 4 1\ny").matches("shareKey success").count(), 2);
    assert_eq!(fixture.expect_ok(BOB, &["key", "list", "--filter", "attr.label=new"])["total_key_count"], 1);
    console.command("logoutHSM");
    console.command("loginHSM CO admin officer123");
    console.command("createUser CU dora crypto123\ny");
    assert_eq!(
        fixture.expect_ok(("crypto-user", "dora", "crypto123"), &["key", "list"])["total_key_count"],
        1
    );
}
