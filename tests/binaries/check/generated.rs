//! Whatever `record` writes, `check` accepts twice: generated sessions of all three tools, with keys.

use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, prop_oneof};
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{console, run};

use super::{Kept, check};

/// The handles are 6 (`kek`), 7 (`aes`), and 8 and 9 (`ec`).
const SETUP: &str = "\
#! setup createUser CU alice crypto123
#! setup createUser CU bob crypto456
#! setup loginHSM CU alice crypto123
#! setup genSymKey -t 31 -s 32 -l kek
#! setup genSymKey -t 31 -s 16 -l aes
#! setup genECCKeyPair -i 2 -l ec
";

/// A tool, its login, and its steps. A step may fail, for example because an earlier one has deleted its key.
struct Tool {
    name: &'static str,
    login: &'static str,
    steps: &'static [&'static str],
}

const OFFICER: Tool = Tool {
    name: "cloudhsm_mgmt_util",
    login: "loginHSM CO admin password1",
    steps: &[
        "findAllKeys 3 1",
        "findAllKeys 0 1 keys.txt\n#! file keys.txt",
        "createUser CU carol crypto789\ny",
        "getHSMInfo",
        "compareHSM",
        "listTokens",
        "server 0\ngetCert hsm.crt 4\nexit\n#! file hsm.crt",
    ],
};

const USER: Tool = Tool {
    name: "cloudhsm_mgmt_util",
    login: "loginHSM CU alice crypto123",
    steps: &[
        "getAttribute 6 512",
        "getAttribute 9 512",
        "getAttribute 10 512",
        "getAttribute 7 371 kcv.txt\n#! file kcv.txt",
        "shareKey 7 4 1\ny",
        "setAttribute 6 3 #1\ny\ngetAttribute 6 3",
        "setAttribute 6 3 [=x][..]\ny\ngetAttribute 6 3",
        "setAttribute 6 3 [caution]\ny\ngetAttribute 6 3",
        "setAttribute 6 3 aws-cloudhsm>quit\ny\ngetAttribute 6 3",
        "listKeys",
    ],
};

const KEYS: Tool = Tool {
    name: "key_mgmt_util",
    login: "loginHSM -u CU -s alice -p crypto123",
    steps: &[
        "genRSAKeyPair -m 2048 -e 65537 -l rsa\nwrapKey -k 11 -w 6 -out rsa.key\ngetAttribute -o 11 -a 512 -out a\n#! file a",
        "exportPrivateKey -k 11 -w 6 -out rsa.pem\naesWrapUnwrap -f rsa.pem -w 6 -m 1 -out long",
        "genSymKey -t 21 -s 24 -l des -attest",
        "genSymKey -t 16 -s 20 -l brief -sess",
        "exSymKey -k 7 -w 6 -out raw\n#! file raw\naesWrapUnwrap -f raw -w 6 -m 1 -out wrapped\n#! file wrapped",
        "exportPrivateKey -k 9 -w 6 -out ec.pem\n#! file ec.pem\nimportPrivateKey -f ec.pem -l copy -w 6",
        "exportPubKey -k 8 -out ec.pub\nsign -f ec.pub -k 9 -m 17 -out signature\n#! file signature",
        "extractMaskedObject -o 7 -out masked\ndeleteKey -k 7\ninsertMaskedObject -f masked",
        "findKey",
        "getPartitionInfo",
        "getHSMInfo",
    ],
};

const CLI: Tool = Tool {
    name: "cloudhsm-cli",
    login: "login --username alice --role crypto-user --password crypto123",
    steps: &[
        "cluster hsm-info",
        "key generate-symmetric aes --label w --key-length-bytes 32 --attributes wrap=true",
        "key generate-symmetric generic-secret --label g --key-length-bytes 32 --session",
        "key generate-asymmetric-pair ec --curve secp384r1 --public-label p --private-label s \\\n\
         --private-attributes sign=true",
        "crypto sign ecdsa --key-filter attr.key-reference=0x9 --hash-function sha256 --data YQ==",
        "key wrap aes-gcm --payload-filter attr.label=aes --wrapping-filter attr.key-reference=0x6 --tag-length-bits 128",
        "key generate-file --encoding pem --path ec.pub --filter attr.key-reference=0x8\n#! file ec.pub",
        "key list --verbose --max-items 50",
        "key nonsense",
    ],
};

impl Tool {
    fn session(&self, steps: &[&str]) -> String {
        format!("#! tool {}\n{}\n{}\n", self.name, self.login, steps.join("\n"))
    }

    fn sessions(&'static self) -> impl Strategy<Value = String> {
        vec(select(self.steps), 1..5).prop_map(|steps| self.session(&steps))
    }
}

/// Records a script, checks the transcript twice, and returns it.
fn assert_stable(cluster: &str, sessions: &[String]) -> String {
    let script = format!("#! cluster {cluster}\n{SETUP}{}", sessions.concat());
    let transcript = run(&mut console(&["record", "--accept-failures", "-"]), &script).with_code(0).stdout;
    let file = Kept::new(&transcript);
    for arguments in [&[file.path()][..], &["--update", file.path()]] {
        assert_eq!(check(arguments).with_code(0).stdout, "1 transcript passed\n");
    }
    transcript
}

proptest::proptest! {
    #![proptest_config(Config { cases: 8, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn check_accepts_twice_what_record_wrote(
        cluster in prop_oneof![Just("1"), Just("3"), Just("2 hsm2m.medium NON_FIPS")],
        sessions in vec(prop_oneof![OFFICER.sessions(), USER.sessions(), KEYS.sessions(), CLI.sessions()], 1..6),
    ) {
        assert_stable(cluster, &sessions);
    }
}

#[test]
fn every_step_is_stable_and_the_release_number_is_not_compared() {
    let transcript = assert_stable("2", &[KEYS, CLI, USER, OFFICER].map(|tool| tool.session(tool.steps)));
    for name in ["hash", "kcv", "modulus", "point", "data", "content", "signature", "wrapped", "iv"] {
        assert!(transcript.contains(&format!("[={name}-")), "{name}: {transcript}");
    }
    // These depend on the length of an RSA key's numbers, so two runs rarely differ.
    assert!(transcript.contains("\"rsa.key\" length [..]\n"), "{transcript}");
    assert!(transcript.contains("result data:\n[=data-1] \n\n"), "{transcript}");
    assert!(!transcript.contains(env!("CARGO_PKG_VERSION")), "{transcript}");
    let pin_release = |line: &str| {
        if line.to_lowercase().contains("firmware") { line.replace("[..]", "9") } else { line.to_owned() }
    };
    let of_another_release: String = transcript.split_inclusive('\n').map(pin_release).collect();
    assert_ne!(of_another_release, transcript);
    check(&[Kept::new(&of_another_release).path()]).with_code(0);
}
