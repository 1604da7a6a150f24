//! `#! sign` and throw-away keys, with every kind of file, and `sign` with the files of `cloudhsm-cli`.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, cli, console, kmu, run, utf8};
use testutils::test_keys::rsa_key;

const CONSOLE_QUORUM: &str = "\
#! setup createUser CO carol officer123
#! sign --officer admin --public-key admin.pub admin.reg
#! setup registerQuorumPubKey CO admin admin.reg admin.reg.sig admin.pub
loginHSM CO carol officer123
#! sign --key own.key --public-key carol.pub --out carol.sig admin.reg
registerQuorumPubKey CO carol admin.reg carol.sig carol.pub
y
setMValue 3 2
y
getToken 3 carol a.token
#! sign --officer ADMIN --approval 'our approval.txt' a.token
#! sign --key own.key --approver carol --approval 'our approval.txt' ./a.token
#! sign --officer admin --approval approval.txt a.token
#! sign --key own.key --approver carol --approval approval.txt ./a.token
approveToken approval.txt
createUser CU dave crypto123
y
";

const CONSOLE_MFA: &str = "\
#! setup loginHSM CO admin password1
loginHSM CO admin password1
createUser CO carol officer123 -2fa authdata
y
#! sign --officer carol authdata

logoutHSM
loginHSM CO carol officer123 -2fa authdata
#! sign --officer carol authdata
authdata
";

const KEY_QUORUM: &str = "\
#! setup createUser CU alice crypto123
#! setup createUser CU bob crypto123
#! sign --officer bob --public-key bob.pub bob.reg
#! setup loginHSM CU bob crypto123
#! setup registerQuorumPubKey CU bob bob.reg bob.reg.sig bob.pub
#! sign --officer alice --public-key alice.pub alice.reg
#! setup loginHSM CU alice crypto123
#! setup registerQuorumPubKey CU alice alice.reg alice.reg.sig alice.pub
loginHSM -u CU -s alice -p crypto123
genECCKeyPair -i 2 -l shared -u 4 -m_value 2
getToken -s 5 -k 7 -f a.token
#! sign --officer alice --type CU --approval approval.txt a.token
#! sign --officer bob --type CU --approval approval.txt a.token
approveToken -f approval.txt
sign -f own.key -k 7 -m 17 -out signature
";

const CLI_QUORUM: &str = "\
#! setup createUser CO carol officer123
login --username carol --role admin --password officer123
quorum token-sign generate --service registration --token carol.json
#! sign --key own.key --public-key carol.pub --out carol.signed.json carol.json
user change-quorum token-sign register --public-key carol.pub --signed-token carol.signed.json
login --username admin --role admin --password password1
quorum token-sign generate --service registration --token admin.json
#! sign --officer admin --public-key admin.pub admin.json
user change-quorum token-sign register --public-key admin.pub --signed-token admin.json
quorum token-sign set-quorum-value --service user --value 2
quorum token-sign generate --service user --token token.json
#! sign --officer admin token.json
#! sign --officer admin token.json
#! sign --key own.key --approver carol token.json
user create --username dave --role crypto-user --password crypto123 --approval token.json
quorum token-sign generate --service user --token token.json
#! sign --officer admin --out signed.json token.json
#! sign --key own.key --approver carol --approval signed.json token.json
user delete --username dave --role crypto-user --approval signed.json
";

const CLI_MFA: &str = "\
#! setup loginHSM CO admin password1
login --username admin --role admin --password password1
user change-mfa token-sign --username admin --role admin --change-password officer123 --token mfa.json
# A comment is not a path.
#! sign --officer admin --public-key admin.pub mfa.json

admin.pub
login --username admin --role admin --password officer123 mfa-token-sign --token mfa.json
#! sign --officer admin --out signed.json mfa.json
signed.json
";

/// Returns an empty directory, but for a private key.
fn home() -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("own.key"), rsa_key("own")).unwrap();
    home
}

fn run_in(home: &Path, mut program: Command, input: &str) -> Exited {
    run(program.current_dir(home), input)
}

#[test]
fn every_kind_of_file_is_signed_in_a_pipe_in_record_and_in_check() {
    for (program, script, last_output) in [
        (console(&["--dev", "2"]), CONSOLE_QUORUM, "createUser success on server 1"),
        (console(&["--dev", "2"]), CONSOLE_MFA, "loginHSM success on server 1"),
        (kmu(&["--dev", "2"]), KEY_QUORUM, "Cfm3Sign returned: 0x00"),
        (cli(&["--dev", "2", "interactive"]), CLI_QUORUM, "\"username\": \"dave\""),
        (cli(&["--dev", "2", "interactive"]), CLI_MFA, "\"username\": \"admin\""),
    ] {
        let piped = run_in(home().path(), program, script).with_code(0);
        assert!(piped.stdout.contains(last_output), "{}", piped.stdout);
        let home = home();
        let recorded = run_in(home.path(), console(&["record", "--dev", "2", "-"]), script).with_code(0);
        assert!(!recorded.stderr.contains("failed"), "{}{}", recorded.stdout, recorded.stderr);
        fs::write(home.path().join("t"), recorded.stdout).unwrap();
        run_in(home.path(), console(&["check", "t", "t"]), "").with_code(0);
        assert_eq!(fs::read_dir(home.path()).unwrap().count(), 2, "only the key and the transcript");
    }
}

const REGISTER: &str = "\
#! sign --officer admin --public-key admin.pub admin.reg
registerQuorumPubKey CO admin admin.reg admin.reg.sig admin.pub
y
";

#[test]
fn the_files_of_a_test_run_register_no_key_on_another_cluster() {
    let home = home();
    let test_run = format!("#! setup listUsers\nloginHSM CO admin password1\n{REGISTER}");
    run_in(home.path(), console(&["--dev", "1"]), &test_run).with_code(0);
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.path("cloudhsm_mgmt_util.cfg");
    let script = format!("loginHSM CO admin {CO_PASSWORD}\n{REGISTER}");
    let Exited { stderr, .. } = run_in(home.path(), console(&[utf8(&config)]), &script).with_code(2);
    assert!(stderr.contains("needs a test cluster"), "{stderr}");
    let script = script.replace("#! sign", "# sign");
    let Exited { stdout, .. } = run_in(home.path(), console(&[utf8(&config)]), &script).with_code(1);
    assert!(stdout.contains("admin.pub: a throw-away key of another run"), "{stdout}");
    run_in(home.path(), console(&["sign", "--officer", "admin", "admin.reg"]), "").with_code(2);
    // The officer's own key replaces the files.
    let own = ["sign", "--key", "own.key", "--public-key", "admin.pub", "admin.reg"];
    run_in(home.path(), console(&own), "").with_code(0);
    run_in(home.path(), console(&[utf8(&config)]), &script).with_code(0);
}

#[test]
fn a_kept_cluster_keeps_its_officers_keys() {
    let home = home();
    let kept =
        |script| run_in(home.path(), console(&["--dev", "1", "--dev-dir", "kept"]), script).with_code(0);
    kept(CONSOLE_MFA);
    kept("loginHSM CO carol officer123 -2fa authdata\n#! sign --officer Carol authdata\n\n");
}

#[test]
fn a_directive_that_cannot_sign_ends_the_script() {
    for (options, reason) in [
        ("--officer admin none", "none: No such file or directory"),
        ("--officer ../admin own.key", "not a user name"),
        ("--officer admin --key own.key t", "cannot be used with"),
        ("--approver admin t", "--key <FILE>; the form is"),
        ("--key own.key --approval a t", "--approver <NAME>"),
        ("--key own.key --public-key p none", "none: No such file or directory"),
        ("--officer admin --public-key own.key t", "own.key: exists"),
        ("--officer admin --public-key p --out ./p t", "that is the file for the signature"),
        ("--officer 'admin t", "a quotation mark is missing"),
    ] {
        let script = format!("#! sign {options}\nlistUsers\n");
        let output = run_in(home().path(), console(&["--dev", "1"]), &script).with_code(2);
        assert!(output.stderr.contains(reason), "{options}: {}", output.stderr);
        assert!(!output.stdout.contains("Users on server"), "{options}: {}", output.stdout);
    }
}

#[test]
fn sign_shows_what_a_file_of_cloudhsm_cli_approves_and_refuses_a_misleading_one() {
    let home = home();
    run_in(home.path(), cli(&["--dev", "2", "interactive"]), CLI_QUORUM).with_code(0);
    let read = |name| serde_json::from_slice::<Value>(&fs::read(home.path().join(name)).unwrap()).unwrap();
    let sign = |file: &Value, options: &[&str], code| {
        fs::write(home.path().join("file"), file.to_string()).unwrap();
        let arguments = [&["sign", "--key", "own.key", "file"], options].concat();
        let output = run_in(home.path(), console(&arguments), "").with_code(code);
        output.stdout + &output.stderr
    };
    let token = read("token.json");
    let registration = read("admin.json");
    let approver = ["--approver", "bob", "--type", "CU"];
    assert!(sign(&token, &approver, 0).contains("for admin: service 3[USER_MGMT]"));
    assert_eq!(read("file")["signatures"][0]["role"], "crypto-user");
    let mut altered = token.clone();
    altered["token"] = registration["tokens"][0]["unsigned"].clone();
    let value = json!({"approval_data": token["approval_data"], "unsigned": token["token"], "signed": ""});
    let disguised = json!({"version": "2.0", "tokens": [value]});
    fs::write(home.path().join("package.json"), r#"{"version": "2.0"}"#).unwrap();
    for (file, options, code, reason) in [
        (&token, &[][..], 2, "needs --approver"),
        (&altered, &approver, 1, "token is not the digest of approval_data"),
        (&disguised, &[], 1, "not a registration token"),
        (&registration, &approver, 1, "not a quorum token"),
        (&registration, &["--out", "package.json"], 1, "exists and is not a token file"),
    ] {
        let printed = sign(file, options, code);
        assert!(printed.contains(reason), "{printed}");
        assert_eq!(&read("file"), file);
    }
}

#[test]
fn an_approval_file_replaces_neither_the_token_nor_the_signature() {
    let home = home();
    run_in(home.path(), console(&["--dev", "1"]), CONSOLE_QUORUM).with_code(0);

    for approval in ["./a.token", "./new.sig"] {
        let mut sign = console(&["sign", "--key", "own.key", "--approver", "carol", "--out", "new.sig"]);
        sign.args(["--approval", approval, "a.token"]);
        let log = run_in(home.path(), sign, "").with_code(1).stderr;
        assert!(log.contains(&format!("{approval}: exists and would be lost")), "{log}");
    }
}
