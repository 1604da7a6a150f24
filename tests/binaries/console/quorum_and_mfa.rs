//! Quorum and two-factor authentication with keys, tokens and signatures from openssl. `sign` must produce the same
//! bytes.

use std::fs;
use std::path::PathBuf;

use data_encoding::BASE64;
use serde_json::Value;
use tempfile::TempDir;
use testutils::process::{Exited, PROMPT, Process, assert_installed, console, run, utf8};
use testutils::test_keys::{pem_key, rsa_key};

use crate::daemon::certificates::openssl;

/// A console with a development cluster, in its own working directory.
struct Fixture {
    home: TempDir,
    console: Process,
}

impl Fixture {
    fn new(nodes: &str) -> Self {
        assert_installed("openssl");
        let home = tempfile::tempdir().unwrap();
        let mut console = Process::start(console(&["--dev", nodes]).current_dir(home.path()));
        console.wait_for(PROMPT);
        let mut fixture = Self { home, console };
        fixture.command("loginHSM PRECO admin password");
        fixture.change("changePswd PRECO admin officer123");
        fixture
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn command(&mut self, line: &str) -> String {
        self.console.command(line)
    }

    /// Runs and confirms a change, and asserts that it succeeds.
    fn change(&mut self, line: &str) {
        let output = self.command(&format!("{line}\ny"));
        assert!(output.contains("success on server 0"), "{output}");
    }

    /// Starts a command with `-2fa authdata`, and waits for its file name prompt.
    fn start_2fa(&mut self, lines: &str) {
        self.console.send(&format!("{lines}\n"));
        self.console.wait_for("Enter filename:");
    }

    /// Creates a user's 2048-bit key, its public key, a registration token and the token's signature.
    fn create_keys(&self, name: &str) {
        let file = |end: &str| format!("{name}.{end}");
        fs::write(self.path(&file("key")), rsa_key(name)).unwrap();
        self.openssl(&["rsa", "-in", &file("key"), "-outform", "PEM", "-pubout", "-out", &file("pub")]);
        self.openssl(&["rand", "-out", &file("reg"), "245"]);
        self.sign(name, &file("reg"), &file("reg.sig"));
    }

    /// Signs a file as AWS's guide does.
    fn sign(&self, name: &str, file: &str, signature: &str) {
        self.openssl(&["dgst", "-sha256", "-sign", &format!("{name}.key"), "-out", signature, file]);
    }

    fn openssl(&self, arguments: &[&str]) -> String {
        openssl(self.home.path(), arguments)
    }

    /// Signs the digests as AWS's guide does, and pastes the Base64 signatures into the file.
    fn sign_authdata(&self, name: &str) {
        let path = self.path("authdata");
        let mut authdata: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        for entry in authdata["Data"].as_array_mut().unwrap() {
            fs::write(
                self.path("digest.bin"),
                BASE64.decode(entry["Digest"].as_str().unwrap().as_bytes()).unwrap(),
            )
            .unwrap();
            let key = format!("{name}.key");
            let hash = ["-pkeyopt", "digest:sha256", "-out", "digest.sig"];
            self.openssl(&[&["pkeyutl", "-sign", "-in", "digest.bin", "-inkey", &key], &hash[..]].concat());
            entry["Signature"] = self.openssl(&["base64", "-in", "digest.sig"]).into();
        }
        authdata["PublicKey"] = fs::read_to_string(self.path(&format!("{name}.pub"))).unwrap().into();
        fs::write(&path, authdata.to_string()).unwrap();
    }

    /// Runs `cloudhsm_mgmt_util sign` in this directory, with the passphrase as its input.
    fn run_sign(&self, arguments: &[&str], pass_phrase: &str) -> Exited {
        let arguments = [&["sign"], arguments].concat();
        run(console(&arguments).current_dir(self.home.path()), pass_phrase)
    }
}

/// The approval file from AWS's guide, with its comments.
const APPROVAL: &str = "\
# For \"Multi Token File Path\", type the path to the file that contains
# the token.
Multi Token File Path = officer1.token;
Token File Path = ;

# Total number of approvals
Number of Approvals = 2;

# Approver 1
Approver Type = 2; # 2 for CO, 1 for CU
Approver Name = officer1;
Approval File = officer1.token.sig1;

# Approver 2
Approver Type = 2; # 2 for CO, 1 for CU
Approver Name = officer2;
Approval File = officer1.token.sig2;
";

#[test]
fn officers_approve_with_openssl_and_with_sign() {
    let mut fixture = Fixture::new("2");
    for name in ["officer1", "officer2"] {
        fixture.create_keys(name);
        fixture.change(&format!("createUser CO {name} password_{name}"));
    }
    for name in ["officer1", "officer2"] {
        fixture.command(&format!("loginHSM CO {name} password_{name}"));
        fixture.change(&format!("registerQuorumPubKey CO {name} {name}.reg {name}.reg.sig {name}.pub"));
    }
    fixture.change("setMValue 3 2");
    fixture.command("getToken 3 officer2 officer1.token");
    fixture.sign("officer1", "officer1.token", "officer1.token.sig1");
    fixture.sign("officer2", "officer1.token", "officer1.token.sig2");
    fs::write(fixture.path("approval.txt"), APPROVAL).unwrap();
    let approved = fixture.command("approveToken approval.txt");
    assert_eq!(approved.matches("approveToken success").count(), 2, "{approved}");
    fixture.change("createUser CU user1 password1");

    fixture.command("getToken 3 officer2 officer1.token");
    let approval = ["--approval", "new.txt", "--approver", "officer1"];
    let message =
        fixture.run_sign(&[&["--key", "officer1.key"], &approval[..], &["officer1.token"]].concat(), "");
    let message = message.with_code(0).stdout;
    assert_eq!(message.matches(" for officer2: service 3[USER_MGMT]\n").count(), 2, "{message}");
    // The other officer has only openssl.
    fixture.sign("officer2", "officer1.token", "officer1.token.sig2");
    let entry = "Approver Type = 2;\nApprover Name = officer2;\nApproval File = officer1.token.sig2;\n";
    let file = fs::read_to_string(fixture.path("new.txt")).unwrap().replace("Approvals = 1", "Approvals = 2");
    fs::write(fixture.path("new.txt"), file + entry).unwrap();
    let approved = fixture.command("approveToken new.txt");
    assert_eq!(approved.matches("approveToken success").count(), 2, "{approved}");
    let deleted = fixture.command("deleteUser CU user1");
    assert_eq!(deleted.matches("deleteUser success").count(), 2, "{deleted}");
    let signature = ["-signature", "officer1.token.officer1.sig", "officer1.token"];
    fixture.openssl(&[&["dgst", "-sha256", "-verify", "officer1.pub"], &signature[..]].concat());
    fixture.sign("officer1", "officer1.token", "expected.sig");
    let read = |name: &str| fs::read(fixture.path(name)).unwrap();
    assert_eq!(read("officer1.token.officer1.sig"), read("expected.sig"));
}

#[test]
fn an_officer_logs_in_with_digests_that_openssl_and_sign_have_signed() {
    let mut fixture = Fixture::new("2");
    fixture.create_keys("admin");
    fixture.command("loginHSM CO admin officer123");
    fixture.start_2fa("changePswd CO admin officer456 -2fa authdata\ny");
    fixture.sign_authdata("admin");
    let changed = fixture.command("");
    assert_eq!(changed.matches("changePswd success").count(), 2, "{changed}");
    let users = fixture.command("listUsers");
    assert_eq!(users.matches("YES               0\t\t YES").count(), 2, "{users}");

    let error = fixture.command("loginHSM CO admin officer456");
    assert!(error.contains("second factor, use -2fa"), "{error}");
    fixture.start_2fa("loginHSM CO admin officer456 -2fa authdata");
    fixture.sign_authdata("admin");
    let logged_in = fixture.command("authdata");
    assert_eq!(logged_in.matches("loginHSM success").count(), 2, "{logged_in}");

    fixture.start_2fa("loginHSM CO admin officer456 -2fa authdata");
    let message = fixture.run_sign(&["--key", "admin.key", "authdata"], "").with_code(0).stdout;
    assert_eq!(message.matches("Digest of hsm-").count(), 2, "{message}");
    assert!(message.ends_with("Signed 2 digests, in authdata\n"), "{message}");
    let logged_in = fixture.command("");
    assert_eq!(logged_in.matches("loginHSM success").count(), 2, "{logged_in}");
    let signed: Value = serde_json::from_slice(&fs::read(fixture.path("authdata")).unwrap()).unwrap();
    fixture.sign_authdata("admin");
    let expected: Value = serde_json::from_slice(&fs::read(fixture.path("authdata")).unwrap()).unwrap();
    assert_eq!(signed["PublicKey"], expected["PublicKey"]);
    let pasted = |text: &Value| text.as_str().unwrap().replace('\n', "");
    for at in 0..2 {
        let signature = |authdata: &Value| pasted(&authdata["Data"][at]["Signature"]);
        assert_eq!(signature(&signed), signature(&expected));
    }
}

#[test]
fn sign_opens_keys_that_openssl_has_encrypted() {
    let fixture = Fixture::new("1");
    fixture.create_keys("officer");
    fs::write(fixture.path("officer.reg"), "anything").unwrap();
    fixture.sign("officer", "officer.reg", "expected.sig");
    let expected = fs::read(fixture.path("expected.sig")).unwrap();
    let convert = |arguments: &[&str]| {
        let common = ["-in", "officer.key", "-out", "other.key", "-passout", "pass:s3cret phrase"];
        fixture.openssl(&[arguments, &common].concat());
    };
    for arguments in [
        &["rsa", "-aes256"][..],
        &["rsa", "-traditional"],
        &["rsa", "-traditional", "-aes256"],
        &["rsa", "-traditional", "-aes128"],
        &["rsa", "-traditional", "-des3"],
        &["pkcs8", "-topk8", "-v2", "aes-256-cbc", "-v2prf", "hmacWithSHA1"],
        &["pkcs8", "-topk8", "-v2", "des3"],
        &["pkcs8", "-topk8", "-scrypt"],
        &["pkcs8", "-topk8", "-nocrypt"],
    ] {
        convert(arguments);
        let arguments_of_sign = ["--key", "other.key", "--public-key", "other.pub", "officer.reg"];
        fixture.run_sign(&arguments_of_sign, "s3cret phrase\n").with_code(0);
        assert_eq!(fs::read(fixture.path("officer.reg.sig")).unwrap(), expected, "{arguments:?}");
        let read = |name: &str| fs::read_to_string(fixture.path(name)).unwrap();
        assert_eq!(read("other.pub"), read("officer.pub"), "{arguments:?}");
        if !fs::read_to_string(fixture.path("other.key")).unwrap().contains("ENCRYPTED") {
            continue;
        }
        let wrong = fixture.run_sign(&arguments_of_sign, "another phrase\n").with_code(1).stderr;
        assert!(wrong.contains("other.key: cannot decrypt the key: the pass phrase is wrong"), "{wrong}");
        let none = fixture.run_sign(&arguments_of_sign, "").with_code(1).stderr;
        assert!(none.contains("other.key: no pass phrase"), "{none}");
    }
}

/// `base64` wraps its output, and users paste it as it is.
#[test]
fn a_pasted_signature_may_have_its_line_ends() {
    let mut fixture = Fixture::new("1");
    fixture.create_keys("admin");
    fixture.command("loginHSM CO admin officer123");
    fixture.start_2fa("changePswd CO admin officer456 -2fa authdata\ny");
    fixture.sign_authdata("admin");
    let pasted = fs::read_to_string(fixture.path("authdata")).unwrap().replace("\\n", "\r\n");
    assert!(pasted.matches('\n').count() > 10, "{pasted}");
    fs::write(fixture.path("authdata"), format!("\u{feff}{pasted}")).unwrap();
    let changed = fixture.command("");
    assert_eq!(changed.matches("changePswd success").count(), 1, "{changed}");
    // A file that was corrupted by hand does not block the next login.
    fs::write(fixture.path("authdata"), format!("{pasted},")).unwrap();
    fixture.start_2fa("loginHSM CO admin officer456 -2fa authdata");
}

#[test]
fn a_registration_token_may_be_anything_that_is_not_another_kind_of_file() {
    let fixture = Fixture::new("1");
    fixture.create_keys("officer");
    for (content, code) in [("{7", 0), ("\"", 0), ("CHSMTOK1", 1), ("{\"a\": 1}", 1)] {
        fs::write(fixture.path("officer.reg"), content).unwrap();
        fixture.run_sign(&["--key", "officer.key", "officer.reg"], "").with_code(code);
    }
}

#[test]
fn sign_overwrites_no_unrelated_file() {
    let fixture = Fixture::new("1");
    fixture.create_keys("officer");
    let original = fs::read(fixture.path("officer.key")).unwrap();
    let key = ["--key", "officer.key"];
    for (arguments, expected) in [
        (&["--public-key", "officer.key", "officer.reg"], "officer.key: exists and is not a public key"),
        (&["--public-key", "none/x", "officer.reg"], "none/x: No such file or directory"),
        (&["--out", "none/x", "officer.reg"], "none/x: No such file or directory"),
    ] {
        let error = fixture.run_sign(&[&key[..], arguments].concat(), "").with_code(1).stderr;
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(fs::read(fixture.path("officer.key")).unwrap(), original);
}

#[test]
fn sign_refuses_unsuitable_files_and_keys() {
    let fixture = Fixture::new("1");
    fixture.create_keys("officer");
    fs::write(fixture.path("long"), [b'x'; 246]).unwrap();
    fs::write(fixture.path("empty"), "").unwrap();
    fs::write(fixture.path("json"), "{\"Version\": \"1.0\"}").unwrap();
    fs::write(fixture.path("officer.sig"), "precious").unwrap();
    fixture.openssl(&["ecparam", "-name", "prime256v1", "-genkey", "-out", "ec.key"]);
    fs::write(fixture.path("long.key"), pem_key("rsa-3072")).unwrap();
    let dir = utf8(fixture.home.path()).to_owned();
    let key = ["--key", "officer.key"];
    for (arguments, expected) in [
        ([&key[..], &["long"]].concat(), "long: neither a registration token (1 to 245 bytes), nor a token"),
        ([&key[..], &["empty"]].concat(), "empty: neither a registration token"),
        ([&key[..], &["json"]].concat(), "json: not authentication data: missing field `PublicKey`"),
        ([&key[..], &["none"]].concat(), "none: No such file or directory"),
        ([&key[..], &[&dir]].concat(), ": not a file"),
        (
            [&key[..], &["--out", "officer.sig", "officer.reg"]].concat(),
            "officer.sig: exists and would be lost",
        ),
        (
            [&key[..], &["--out", "officer.key", "officer.reg"]].concat(),
            "officer.key: exists and would be lost",
        ),
        (
            [&key[..], &["--approval", "a.txt", "--approver", "officer", "officer.reg"]].concat(),
            "officer.reg: only tokens of getToken can be approved",
        ),
        (vec!["--key", "officer.pub", "officer.reg"], "officer.pub: not a private key in PEM"),
        (vec!["--key", "none.key", "officer.reg"], "none.key: No such file or directory"),
        (vec!["--key", "ec.key", "officer.reg"], "ec.key: not an RSA key of 2048 bits"),
        (vec!["--key", "long.key", "officer.reg"], "long.key: not an RSA key of 2048 bits"),
        (vec!["officer.reg"], "--key <FILE>"),
    ] {
        let code = if expected.starts_with("--") { 2 } else { 1 };
        let error = fixture.run_sign(&arguments, "").with_code(code).stderr;
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(fs::read_to_string(fixture.path("officer.sig")).unwrap(), "precious");
}
