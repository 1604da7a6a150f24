//! Each HSM type and mode rejects what AWS's does, and the default only reports it.

use crate::shell::{exec, shell};

const ATTEMPTS: &str = r#"python3 "$PROJECT/tests/applications/restrictions.py""#;

const FIPS: &str = "3des-generate:FunctionFailed 3des-encrypt:FunctionFailed pkcs1-encrypt:EncryptedDataInvalid \
    pkcs1-wrap:EncryptedDataInvalid pkcs1-decrypt:EncryptedDataInvalid pkcs1-unwrap:EncryptedDataInvalid \
    weak-ecdsa:FunctionFailed weak-ecdsa-cli ed25519";
const SIZES: &str =
    "secret-801:AttributeValueInvalid gcm-16225:DataLenRange cbc-16288:DataLenRange hmac-16289:DataLenRange";
const HSM1: &str = "ml-dsa same-id:AttributeValueInvalid derive mtls certificate:FunctionFailed";

#[test]
fn each_type_rejects_exactly_its_rows() {
    needs!("python");
    for (options, rejected) in [
        ("--hsm-type hsm1.medium", [FIPS, SIZES, HSM1].join(" ")),
        ("--hsm-type hsm2m.medium --mode FIPS", [FIPS, SIZES].join(" ")),
        ("--hsm-type hsm2m.medium --mode NON_FIPS", SIZES.to_owned()),
    ] {
        let ended = exec(options, ATTEMPTS);
        assert_eq!(ended.stdout.trim().replace('\n', " "), rejected, "{options}");
        assert!(!ended.stderr.contains("would have rejected"), "{}", ended.stderr);
    }
}

#[test]
fn the_default_rejects_nothing_and_counts_each_request_once() {
    needs!("python");
    let ended = exec("--nodes 3", ATTEMPTS);
    assert_eq!(ended.stdout, "");
    for row in hsm::RESTRICTIONS.iter().filter(|row| !row.operation.starts_with("More than")) {
        let count = match row.refusal {
            // C_WrapKey asks an HSM for the length, too.
            protocol::Refusal::RsaPkcs1InFipsMode => "5 requests",
            protocol::Refusal::WeakHash => "2 requests",
            _ => "1 request",
        };
        let line = format!("  {}: {count}\n", row.operation);
        assert!(ended.stderr.contains(&line) && ended.stderr.contains(row.remedy), "{line}{}", ended.stderr);
    }
    assert_eq!(
        exec("", "cloudhsm-cli key generate-symmetric aes --key-length-bytes 32 --label a").stderr,
        ""
    );
}

#[test]
fn an_option_allows_weak_ecdsa_hashes() {
    needs!("jq", "python");
    let allow = r#"jq '.clusters[0].cluster.options.enable_ecdsa_with_weak_hash_function = true' "$CLOUDHSM_CONFIG_FILENAME" >weak.cfg"#;
    let ended = exec(
        "--hsm-type hsm2m.medium --mode FIPS",
        &format!("{allow}; CLOUDHSM_CONFIG_FILENAME=weak.cfg {ATTEMPTS}"),
    );
    assert!(ended.stdout.contains("ed25519") && !ended.stdout.contains("ecdsa"), "{}", ended.stdout);
}

#[test]
fn the_type_is_shown_by_every_tool_and_survives_backup_and_restart() {
    let ended = shell(
        "hsmd cluster init --dir a --nodes 1 --hsm-type hsm2m.medium --mode NON_FIPS
        hsmd backup a/hsm0 --out backup
        fails hsmd cluster init --dir b --from-backup backup --hsm-type hsm2m.medium --mode FIPS
        hsmd cluster init --dir b --nodes 1 --from-backup backup
        cloudhsm_mgmt_util --dev-dir b -c getHSMInfo
        key_mgmt_util --dev-dir b singlecmd getHSMInfo
        cloudhsm-cli --dev-dir a cluster hsm-info
        fails cloudhsm-cli --dev-dir a --hsm-type hsm1.medium cluster hsm-info
        fails cloudhsm_mgmt_util --dev --hsm-type hsm1.medium --mode NON_FIPS
        fails hsmd exec --hsm-type hsm2m.medium true
        key_mgmt_util --dev 1 --hsm-type hsm1.medium singlecmd getPartitionInfo | grep -q 3300",
    );
    assert_eq!(ended.stdout.matches("0 [non-FIPS mode with single factor authentication]").count(), 3);
    assert_eq!(ended.stdout.matches("LS2").count(), 3);
    assert!(ended.stdout.contains("Current FIPS mode is: 00000000\n"));
    for reason in [
        "cannot be restored to hsm2m.medium FIPS",
        "is hsm2m.medium NON_FIPS, not hsm1",
        "FIPS mode only",
        "--mode <MODE>",
    ] {
        assert!(ended.stderr.contains(reason), "{reason}: {}", ended.stderr);
    }
}

#[test]
fn key_mgmt_util_meets_the_same_policy() {
    let ended = exec(
        "--hsm-type hsm2m.medium --mode FIPS",
        r#"kmu() { key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 "$@"; }
        kmu genSymKey -t 31 -s 32 -l aes
        fails kmu genSymKey -t 21 -s 24 -l des"#,
    );
    assert!(ended.stdout.contains("FIPS mode does not allow"), "{}", ended.stdout);
}
