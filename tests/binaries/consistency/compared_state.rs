//! `compareHSM` notices each operation that changes only one of two HSMs, and confirms the repair of a quorum.

use std::collections::BTreeSet;
use std::{env, fs};

use testutils::needs;
use testutils::process::{Exited, hsmd, program_path, run};

use Row::{Case, CoveredBy, Exempt};

enum Row {
    /// Shell commands that change the first HSM, and the beginning of the line that reports the difference.
    Case(&'static str, &'static str),
    /// This other operation changes the same state.
    CoveredBy(&'static str),
    Exempt(#[expect(dead_code, reason = "the reason is for the reader")] &'static str),
}

const ONE: &str = "compareHSM: 1 user or key differs";

const TABLE: &[(&str, Row)] = &[
    ("CreateUser", Case("co 'server 0' 'createUser CU eve password1'", ONE)),
    ("DeleteUser", Case("co 'server 0' 'deleteUser CU bob'", ONE)),
    ("ForceDeleteUser", CoveredBy("DeleteUser")),
    ("RepeatUserDeletion", CoveredBy("DeleteUser")),
    ("RepeatKeyDeletions", CoveredBy("DeleteKey")),
    ("ChangePassword", Case("co 'server 0' 'changePswd CU bob password2'", ONE)),
    ("ResetCredentials", CoveredBy("ChangePassword")),
    ("RegisterQuorumKey", Case("register admin 'server 0'", ONE)),
    (
        "SetMValue",
        Case("co 'server 0' 'setMValue 3 2'", "M value of service 3: 2 on server 0; 1 on server 1"),
    ),
    (
        "SetMValue",
        Case("co 'server 1' 'setMValue 4 2'", "M value of service 4: 1 on server 0; 2 on server 1"),
    ),
    (
        "SetMValue",
        Case(
            "admin quorum token-sign set-quorum-value --service cluster --value 2",
            "Cluster quorum: 2 on server 0",
        ),
    ),
    ("CreateKeys", Case("cli key generate-symmetric aes --label new --key-length-bytes 16", ONE)),
    ("DeleteKey", Case("cli key delete --filter attr.label=key", ONE)),
    ("SetAttribute", Case("cu 'server 0' 'setAttribute 6 3 other'", ONE)),
    ("ShareKey", Case("cu 'server 0' 'shareKey 6 bob 1'", ONE)),
    ("StoreCertificate", Case("store_certificate", "Certificate \"ca\": ")),
    (
        "RegisterTrustAnchor",
        Case("admin cluster mtls register-trust-anchor --path \"$ca\"", "Trust anchor 0x01: "),
    ),
    ("InsertUser", CoveredBy("CreateUser")),
    ("GenerateKey", CoveredBy("CreateKeys")),
    ("GenerateByTemplate", CoveredBy("CreateKeys")),
    ("UnwrapKey", CoveredBy("CreateKeys")),
    ("UnwrapByTemplate", CoveredBy("CreateKeys")),
    ("CreatePublicKey", CoveredBy("CreateKeys")),
    ("CreatePublicByTemplate", CoveredBy("CreateKeys")),
    ("DeriveKey", CoveredBy("CreateKeys")),
    ("InsertKey", CoveredBy("CreateKeys")),
    ("InsertKeys", CoveredBy("CreateKeys")),
    ("AmendKey", CoveredBy("SetAttribute")),
    ("RemoveCertificate", CoveredBy("StoreCertificate")),
    ("CopyCertificate", CoveredBy("StoreCertificate")),
    ("RepeatCertificateRemoval", CoveredBy("StoreCertificate")),
    ("DeregisterTrustAnchor", CoveredBy("RegisterTrustAnchor")),
    ("SetMutualTls", Case("enforce_mutual_tls", "mTLS enforcement: cluster on server 0; none on server 1")),
    ("SetKeyQuorum", Exempt("every HSM refuses it")),
    ("SetKeyTemplates", Exempt("as SetKeyQuorum")),
    ("EndSessions", Exempt("sessions belong to one HSM")),
];

const SETUP: &str = "createUser CO carol password1\ncreateUser CU app password1\ncreateUser CU bob password1\n\
    loginHSM CU app password1\ngenSymKey -t 31 -s 32 -l key\n";

/// Shell functions. Those that use `cloudhsm-cli` are for a cluster with a clone, and reach only the original.
const PRELUDE: &str = r##"ca=$CLOUDHSM_CLUSTER_DIR/customerCA.crt
console() { printf '%s\n' "$@" | cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" --yes; }
co() { console 'loginHSM CO admin password1' "$@"; }
cu() { console 'loginHSM CU app password1' "$@"; }
cli() { cloudhsm-cli --cluster-id original "$@"; }
admin() { CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cli "$@"; }
register() {
    console "loginHSM CO $1 password1" "$2" "#! sign --officer $1 --public-key $1.pub $1.token" \
        "registerQuorumPubKey CO $1 $1.token $1.token.sig $1.pub"
}
enforce_mutual_tls() {
    cp "$KEYS"/ca.crt "$KEYS"/direct.crt "$KEYS"/client.key .
    admin cluster mtls register-trust-anchor --path ca.crt
    jq '.clusters[].cluster += {client_cert_path: "direct.crt", client_key_path: "client.key"}' \
        "$CLOUDHSM_CONFIG_FILENAME" >cli.cfg
    jq '.servers[] += {certificate: "direct.crt", pkey: "client.key"}' "$CLOUDHSM_CONSOLE_CONFIG" >console.cfg
    CLOUDHSM_CONSOLE_CONFIG=console.cfg
    admin --config cli.cfg cluster mtls set-enforcement --level cluster
}
store_certificate() {
    openssl x509 -in "$ca" -outform DER -out ca.der
    pkcs11-tool --module "$LIBRARY" --login --pin "$CLOUDHSM_PIN" --write-object ca.der --type cert --label ca
}
"##;

#[test]
fn each_changing_operation_has_a_row() {
    let rows = include_str!("../../../crates/protocol/src/operation.rs")
        .lines()
        .filter(|row| row.contains(" Change,") && row.contains("->"));
    let changing: BTreeSet<_> = rows.map(|row| row.split_whitespace().next().unwrap()).collect();
    assert_eq!(changing, TABLE.iter().map(|(name, _)| *name).collect());

    for (name, row) in TABLE {
        if let CoveredBy(other) = row {
            assert!(TABLE.iter().any(|(name, row)| name == other && matches!(row, Case(..))), "{name}");
        }
    }
}

#[test]
fn a_change_of_one_hsm_is_a_difference() {
    needs!("jq", "pkcs11-tool");
    for (name, row) in TABLE {
        let Case(change, report) = row else { continue };
        let is_quorum = *name == "SetMValue";

        // A CU's comparison leaves quorums out.
        let (before, after) =
            if is_quorum { ("register admin; register carol", "cu compareHSM") } else { ("", "") };
        let script = format!("{before}\nco compareHSM\n{change}\n{after}\necho changed.\nco compareHSM");
        let output = run_script(&["--nodes", "1", "--clone", "1"], &script).with_code(4).stdout;

        let (_, compared) = output.split_once("\nchanged.\n").unwrap();
        assert!(compared.lines().any(|line| line.starts_with(report)), "{name}: {compared}");
        assert_eq!(compared.contains("compareHSM: quorum values differ\n"), is_quorum, "{name}");
    }
}

/// The steps are those of docs/quorum.md.
#[test]
fn the_manuals_repair_makes_the_quorums_equal() {
    let script = r"
        cluster_quorum() {
            CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cloudhsm-cli $1 \
                quorum token-sign set-quorum-value --service cluster --value 2
        }
        register admin 'server 0'
        register carol 'server 0'
        hsmd fault server 1 is down
        cluster_quorum --allow-unreachable || [ $? -eq 1 ]
        hsmd fault server 1 is back
        co 'server 0' 'setMValue 3 2' 'setMValue 4 2'
        co compareHSM || [ $? -eq 4 ]

        co 'server 0' 'syncUser carol 1'
        console 'loginHSM CO carol password1' 'server 0' 'syncUser admin 1'
        co 'server 1' 'setMValue 3 2'
        cluster_quorum
        co 'server 1' 'setMValue 4 2' exit compareHSM";

    let output = run_script(&["--nodes", "2"], script).with_code(0).stdout;
    assert_eq!(output.matches(": 2 on server 0; 1 on server 1").count(), 3, "{output}");
}

/// Runs a shell script after [`PRELUDE`], on a test cluster with these options.
fn run_script(cluster_options: &[&str], script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup"), SETUP).unwrap();

    let mut exec = hsmd(&["exec", "--setup", "setup"]);
    exec.args(cluster_options).args(["--", "sh", "-ec", &format!("{PRELUDE}{script}")]);
    let programs = program_path("hsmd").with_file_name("");
    exec.env("PATH", format!("{}:{}", programs.display(), env::var("PATH").unwrap()));
    exec.env("KEYS", fs::canonicalize("tests/keys/version_1").unwrap());
    exec.env("LIBRARY", testutils::built::pkcs11_library());
    run(exec.current_dir(&home), "")
}
