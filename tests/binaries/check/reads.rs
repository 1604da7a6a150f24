//! A command that is declared as a read stores nothing on the HSMs, apart from audit records.

use ciborium::Value;
use clap::CommandFactory;
use cloudhsm::internal::{cli, cmu, kmu};
use hsmd::provisioning::backup::Backup;

use crate::console::lasting::{FILE, Lasting, OFFICER, assert_logged};

const KMU: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\n";
const CLI: &str = "#! tool cloudhsm-cli\nlogin --username alice --role crypto-user --password password1\n";

/// Makes the AES keys 7 and 8, the RSA pair 9 and 10, and the EC pair 11 and 12. Only key 8 encrypts data.
const KEYS: &str = "genSymKey -t 31 -s 32 -l kek
genSymKey -t 31 -s 32 -l data
genRSAKeyPair -m 2048 -e 65537 -l rsa
genECCKeyPair -i 2 -l ec
aesWrapUnwrap -m 1 -w 8 -f message -out encrypted
";

const CONSOLE_READS: &str = "help
compareHSM
enable_e2e
loginHSM CO admin -env PW
findAllKeys 3 1
getClusterInfo
getHSMInfo
getMValue 3
info server 0
listAttributes
listKeys
listTokens
listUsers
server 0
getCert certificate 4
exit
logoutHSM
loginHSM CU alice -env PW
getAttribute 6 512
getKeyInfo -k 6
quit
";

const KEY_TOOL_READS: &str = "help
Error2String -r 0xdb
aesWrapUnwrap -m 0 -w 8 -f encrypted -out decrypted
exSymKey -k 6 -w 7 -out exported
exportPrivateKey -k 10 -w 7 -out private.pem
exportPubKey -k 9 -out public.pem
extractMaskedObject -o 6 -out masked
findKey
findSingleKey -k 6
getAttribute -o 6 -a 512 -out attributes
getCaviumPrivKey -k 10 -out reference.pem
IsValidKeyHandlefile -f reference.pem
getCert -f certificate -s 4
getHSMInfo
getKeyInfo -k 6
getLoginFailureCount -u CU -s alice
getPartitionInfo
listAttributes
listECCCurveIds
listTokens
listUsers
loginStatus
sign -f message -k 10 -m 1 -out signature
verify -f message -s signature -k 9 -m 1
wrapKey -k 6 -w 7 -out wrapped -m 4
wrapKey -k 6 -w 7 -out wrapped -m 10 -tag_size 16
wrapKey -k 6 -w 9 -out wrapped -m 8 -t 3
logoutHSM
genPBEKey -c 1000 -p password1 -s 12345678 -l pbe
exit
";

/// All mechanisms of `key wrap`, `crypto sign` and `crypto verify` send the same operations, so one stands for the others.
const CLI_READS: &str = "cluster hsm-info
cluster mtls list-trust-anchors
cluster mtls get-enforcement
user list
quorum token-sign list
quorum token-sign list-quorum-values
key list --verbose
key generate-file --encoding pem --filter key-reference=0xb --path ec.pem
key wrap aes-no-pad --payload-filter attr.label=first --wrapping-filter attr.label=kek
crypto sign ecdsa --key-filter key-reference=0xc --hash-function sha256 --data YQ==
crypto verify rsa-pkcs --key-filter key-reference=0x9 --hash-function sha256 --data-path message --signature-path signature
logout
quit
";

/// The beginnings of all other commands of `cloudhsm-cli`.
const CLI_OTHERS: &str = "login, cluster activate, cluster mtls register, cluster mtls deregister, cluster mtls set, \
    user create, user delete, user change, user replicate, quorum token-sign generate, quorum token-sign delete, \
    quorum token-sign set, key delete, key generate-asymmetric, key generate-symmetric, key import, key replicate, \
    key set-attribute, key share, key unshare, key unwrap, key wrap, crypto sign, crypto verify";

fn with_keys() -> Lasting {
    let lasting = Lasting::new();
    lasting.write("message", "sixteen letters!");
    lasting.play(FILE, &format!("{KMU}{KEYS}")).with_code(0);
    lasting
}

/// Returns all that each HSM stores, except for the head of its audit log.
fn stored(lasting: &Lasting) -> [Value; 2] {
    ["hsm0", "hsm1"].map(|name| {
        let mut snapshot =
            Value::serialized(&Backup::of(&lasting.0.path(name)).unwrap().hsm.snapshot()).unwrap();
        let fields = snapshot.as_array_mut().unwrap()[0].as_map_mut().unwrap();
        fields.remove(fields.iter().position(|(name, _)| name.as_text() == Some("audit")).unwrap());
        snapshot
    })
}

#[test]
fn no_read_of_any_tool_changes_what_an_hsm_stores() {
    let lasting = with_keys();
    let before = stored(&lasting);

    // The script runs for real, where no HSM holds a read back. Only `genPBEKey` never succeeds.
    for (start, reads, failures) in [("", CONSOLE_READS, 0), (KMU, KEY_TOOL_READS, 1), (CLI, CLI_READS, 0)] {
        let script = format!("{}{start}{reads}", if start.is_empty() { OFFICER } else { "" });
        let log = lasting.play(&format!("{FILE} --on-error continue"), &script).stderr;
        assert_eq!(
            log.lines().filter(|line| line.starts_with("script:") && line.contains("failed")).count(),
            failures,
            "{log}"
        );
        assert!(stored(&lasting) == before, "{reads}");
    }
}

#[test]
fn every_command_is_tried_as_a_read_or_refused_as_a_change() {
    let lasting = Lasting::new();
    let is_among = |reads: &str, name: &str| {
        reads.lines().any(|line| format!("{line} ").starts_with(&format!("{name} ")))
    };
    let console = cmu::COMMANDS.iter().map(|it| ("", CONSOLE_READS, it.name, it.example));
    let key_tool = kmu::COMMANDS.iter().map(|it| (KMU, KEY_TOOL_READS, it.name, it.example));
    for (start, reads, name, example) in console.chain(key_tool) {
        if !is_among(&format!("{start}{reads}"), name) {
            let script = format!("{start}{}\n", example.replace("-hpswd", "-env PW"));
            let refused = lasting.play("cloudhsm_mgmt_util record --config cluster script", &script);
            assert_logged(&refused, "this command makes a change");
        }
    }

    let mut open = vec![(String::new(), cli::Line::command())];
    while let Some((path, command)) = open.pop() {
        let name = path.trim();
        let is_known =
            is_among(CLI_READS, name) || CLI_OTHERS.split(", ").any(|other| name.starts_with(other));
        assert!(is_known || command.has_subcommands(), "{name}");
        open.extend(command.get_subcommands().map(|it| (format!("{path} {}", it.get_name()), it.clone())));
    }
}

#[test]
fn record_encrypts_nothing_on_a_lasting_cluster_but_decrypts_and_encrypts_elsewhere() {
    let lasting = with_keys();
    let before = stored(&lasting);
    let record = |options: &str, command: &str| {
        let line = format!("cloudhsm_mgmt_util record --config cluster {options} script");
        lasting.play(&line, &format!("{KMU}aesWrapUnwrap {command}\n"))
    };

    for mode in ["1", "01", "0x1"] {
        assert_logged(&record("", &format!("-w 7 -m {mode} -f message")).with_code(2), "makes a change");
    }
    for _ in 0..2 {
        record("", "-w 8 -m 0 -f encrypted").with_code(0);
        record("--rehearse", "-w 7 -m 1 -f message").with_code(0);
    }
    assert!(stored(&lasting) == before);

    record("--disposable", "-w 7 -m 1 -f message").with_code(0);
    assert!(stored(&lasting) != before);
}

/// A key that a trusted pair has unwrapped by plain OAEP may protect other keys. Its first wrapping marks its value.
#[test]
fn a_wrapping_that_would_mark_a_key_is_refused_until_it_has_been_done_for_real() {
    let lasting = with_keys();
    lasting.play(FILE, &format!("{OFFICER}setAttribute 7 134 1\nsetAttribute 9 134 1\n")).with_code(0);
    let transfer = "genSymKey -t 31 -s 32 -l moved
        wrapKey -k 13 -w 9 -out moved -m 8 -t 3
        deleteKey -k 13
        unWrapKey -f moved -w 10 -m 8 -t 3\n";
    lasting.play(FILE, &format!("{KMU}{transfer}")).with_code(0);
    let before = stored(&lasting);
    let record =
        "CLOUDHSM_PIN=alice:$PW CLOUDHSM_ROLE=crypto-user cloudhsm_mgmt_util record --config cluster script";
    let by_key_tool = format!("{KMU}wrapKey -k moved -w 7 -out wrapped -m 4\n");
    let by_cli = "#! tool cloudhsm-cli
        key wrap aes-pkcs5-pad --payload-filter attr.label=moved --wrapping-filter attr.label=kek\n";

    for script in [&by_key_tool, by_cli] {
        assert_logged(&lasting.play(record, script).with_code(1), "this run only reads; pass --rehearse");
        lasting.play(&format!("{record} --rehearse"), script).with_code(0);
    }
    lasting.play(record, &format!("{KMU}wrapKey -k 6 -w 7 -out wrapped -m 4\n")).with_code(0);
    assert!(stored(&lasting) == before);

    lasting.play(FILE, &by_key_tool).with_code(0);
    assert!(stored(&lasting) != before);
    lasting.play(record, &by_key_tool).with_code(0);
}
