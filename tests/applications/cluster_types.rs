//! Each HSM type and mode rejects what AWS's does, and the default only reports it.

use protocol::ClusterType;
use protocol::restriction::{RESTRICTIONS, Rule};
use testutils::needs;

use crate::shell::{exec, shell};

const ATTEMPTS: &str = r#"python3 -B "$PROJECT/tests/applications/restrictions.py""#;

/// Returns how each violation of a rule ends on a type that has it. Quotas take too many keys or users for this test, and are in
/// `tests/properties/quotas.rs`.
fn outcomes(rule: Rule) -> &'static [&'static str] {
    match rule {
        Rule::AsymmetricKeyQuota | Rule::SharingQuota | Rule::Hsm1KeyQuota | Rule::Hsm1UserQuota => &[],
        Rule::TripleDesGeneration | Rule::TripleDesEncryption | Rule::MlDsa | Rule::CertificateStorage => {
            &["0x6"]
        }
        Rule::RsaPkcs1Encryption => &["0x40"; 4],
        Rule::Ed25519 | Rule::GenericSecretSize | Rule::DuplicateKeyId => &["0x13"],
        Rule::GcmDataSize | Rule::CbcDataSize | Rule::HmacDataSize => &["0x21"],
        Rule::MutualTls | Rule::FixedAttribute | Rule::TrustAnchorSize => &["failed"],
        Rule::WeakEcdsaHash => &["0x6", "failed"],
        Rule::LabelLength => &["failed"; 2],
        Rule::SinglePartAfterUpdate => &["0x90"],
        Rule::RedundantParameter => &["0x71"],
        Rule::KdfFieldWidth => &["0x71"; 4],
        Rule::FlagOfOtherClass => &["0xd1"; 5],
        Rule::CipherUsageOfImportedEcKey => &["0xd1"],
        Rule::UnlistedAttribute => &["0x12"],
    }
}

/// Makes the attempts, checks that the type rejects exactly its rules, and returns standard error.
fn attempt(options: &str, cluster_type: ClusterType) -> String {
    let output = exec(options, ATTEMPTS);
    for row in RESTRICTIONS {
        let prefix = format!("{} ", row.rule.name());
        let found: Vec<_> = output.stdout.lines().filter_map(|line| line.strip_prefix(&prefix)).collect();
        let mut expected = outcomes(row.rule).to_vec();
        if !row.types.contains(&cluster_type) {
            expected.fill("allowed");
        }
        assert_eq!(found, expected, "{prefix}on {cluster_type}");
    }
    output.stderr
}

#[test]
fn each_type_rejects_exactly_its_rows() {
    needs!("python");
    for (options, cluster_type) in [
        ("--hsm-type hsm1.medium", ClusterType::Hsm1),
        ("--hsm-type hsm2m.medium --mode FIPS", ClusterType::Hsm2mFips),
        ("--hsm-type hsm2m.medium --mode NON_FIPS", ClusterType::Hsm2mNonFips),
    ] {
        let log = attempt(options, cluster_type);
        assert!(!log.contains("would have rejected"), "{log}");
        assert_eq!(
            log.contains("Ed25519 key generation not available"),
            cluster_type.fips_mode() != 0,
            "{log}"
        );
    }
}

#[test]
fn the_default_rejects_nothing_and_reports_each_violation_once() {
    needs!("python");
    for (options, has_hsm1) in [("--nodes 3 --report all", true), ("", false)] {
        let report = attempt(options, ClusterType::Unrestricted);
        for row in RESTRICTIONS {
            // Two anchors are registered and deregistered.
            let count = if row.rule == Rule::MutualTls { 4 } else { outcomes(row.rule).len() };
            if count > 0 && (has_hsm1 || !row.is_hsm1_only()) {
                let line = format!("  {}: {count} request", row.operation);
                assert!(report.contains(&line) && report.contains(row.remedy), "{line}\n{report}");
            } else {
                assert!(!report.contains(row.operation), "{}\n{report}", row.operation);
            }
        }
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
    let output = exec(
        "--hsm-type hsm2m.medium --mode FIPS",
        &format!("{allow}; CLOUDHSM_CONFIG_FILENAME=weak.cfg {ATTEMPTS}"),
    );
    assert_eq!(output.stdout.matches("WeakEcdsaHash allowed").count(), 2, "{}", output.stdout);
}

/// The restriction applies only to Client SDK 5.
#[test]
fn key_mgmt_util_signs_weak_hashes_unreported() {
    for options in ["--hsm-type hsm1.medium", "--report all"] {
        let output = exec(
            options,
            r#"kmu() { key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 "$@"; }
            kmu genECCKeyPair -i 14 -l ec
            echo data >data
            kmu sign -f data -k 7 -m 15 -out signature"#,
        );
        assert!(!output.stderr.contains("rejected"), "{}", output.stderr);
    }
}

#[test]
fn the_type_is_shown_by_every_tool_and_survives_backup_and_restart() {
    let output = shell(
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
        key_mgmt_util --dev 1 --hsm-type hsm1.medium singlecmd getPartitionInfo | grep 3300",
    );
    assert_eq!(output.stdout.matches("0 [non-FIPS mode with single factor authentication]").count(), 3);
    assert_eq!(output.stdout.matches("LS2").count(), 3);
    assert!(output.stdout.contains("Current FIPS mode is: 00000000\n"));
    for reason in [
        "cannot be restored to hsm2m.medium FIPS",
        "is hsm2m.medium NON_FIPS, not hsm1",
        "FIPS mode only",
        "--mode <MODE>",
    ] {
        assert!(output.stderr.contains(reason), "{reason}: {}", output.stderr);
    }
}

#[test]
fn key_mgmt_util_is_subject_to_the_same_policy() {
    let output = exec(
        "--hsm-type hsm2m.medium --mode FIPS",
        r#"kmu() { key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 "$@"; }
        kmu genSymKey -t 31 -s 32 -l aes
        fails kmu genSymKey -t 21 -s 24 -l des"#,
    );
    assert!(output.stdout.contains("FIPS mode does not allow"), "{}", output.stdout);
}
