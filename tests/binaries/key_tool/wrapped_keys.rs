//! `key_mgmt_util` and openssl unwrap each other's keys with every mechanism, and so do two clusters.

use std::fs;
use std::path::{Path, PathBuf};

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{assert_installed, kmu, run};
use testutils::test_keys::rsa_key;

use crate::daemon::certificates::openssl;
use crate::key_tool::keys::DevCluster;

/// The wrapping key, and the value that is wrapped.
const KEY: [u8; 32] = *b"a wrapping key of 32 bytes known";
const VALUE: [u8; 32] = *b"the value that is wrapped: known";

/// RFC 3394's IV, and RFC 5649's.
const IV: &str = "A6A6A6A6A6A6A6A6";
const PADDED_IV: &str = "A65959A6";

/// A cluster with the wrapping key as key 7, an RSA pair of openssl as keys 8 (public) and 9, and the value as key 10.
struct Fixture {
    dev: DevCluster,
    dir: PathBuf,
}

impl Fixture {
    fn new() -> Self {
        assert_installed("openssl");
        let dev = DevCluster::new("1");
        let dir = PathBuf::from(dev.path(""));
        fs::write(dir.join("key"), KEY).unwrap();
        fs::write(dir.join("value"), VALUE).unwrap();
        fs::write(dir.join("rsa.pem"), rsa_key("rsa")).unwrap();
        openssl(&dir, &["pkey", "-in", "rsa.pem", "-pubout", "-out", "rsa.pub"]);
        let fixture = Self { dev, dir };
        fixture.play(&[
            "genSymKey -t 31 -s 32 -l transport",
            "imSymKey -f {}/key -w 6 -t 31 -l wrapping",
            "importPubKey -f {}/rsa.pub -l rsa",
            "importPrivateKey -f {}/rsa.pem -l rsa -w 6",
            "imSymKey -f {}/value -w 6 -t 31 -l value",
        ]);
        fixture
    }

    /// Runs KMU commands. `{}` in a command stands for the directory.
    fn play(&self, commands: &[&str]) -> String {
        let mut lines = "loginHSM -u CU -s alice -p crypto12\n".to_owned();
        for command in commands {
            lines.push_str(&command.replace("{}", &self.dir.display().to_string()));
            lines.push('\n');
        }
        run(&mut kmu(&["--dev-dir", &self.dev.dir()]), &lines).with_code(0).stdout
    }

    fn openssl(&self, arguments: &[&str]) {
        openssl(&self.dir, arguments);
    }

    fn content(&self, file: &str) -> Vec<u8> {
        fs::read(self.dir.join(file)).unwrap()
    }

    /// Runs openssl's AES key wrap from one file to another.
    fn key_wrap(&self, direction: &str, cipher: &str, key: &[u8], iv: &str, files: [&str; 2]) {
        let key = hex(key);
        let [from, to] = files;
        self.openssl(&["enc", direction, cipher, "-K", &key, "-iv", iv, "-in", from, "-out", to, "-nopad"]);
    }

    fn oaep(&self, direction: &str, hash: &str, files: [&str; 2]) {
        let digest = format!("rsa_oaep_md:{hash}");
        let mask = format!("rsa_mgf1_md:{hash}");
        let [from, to] = files;
        let options = ["-pkeyopt", "rsa_padding_mode:oaep", "-pkeyopt", &digest, "-pkeyopt", &mask];
        self.openssl(
            &[&["pkeyutl", direction, "-inkey", "rsa.pem", "-in", from, "-out", to], &options[..]].concat(),
        );
    }

    /// Unwraps a file without a header, and asserts that the key has the expected value.
    fn assert_unwraps(&self, file: &str, options: &str) {
        let unwrap = format!("unWrapKey -f {{}}/{file} {options} -noheader -l {file} -kc 4 -kt 31");
        let handle = printed_handle(&self.play(&[&unwrap]));
        self.play(&[&format!("exSymKey -k {handle} -w 6 -out {{}}/out")]);
        assert_eq!(self.content("out"), VALUE, "{file}");
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn printed_handle(printed: &str) -> u32 {
    let (_, rest) = printed.split_once("Key Unwrapped. Key Handle: ").unwrap();
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

/// Uses Python, because openssl's command does not offer GCM.
fn aes_gcm(dir: &Path, direction: &str, files: [&str; 2], aad: &str) {
    const SCRIPT: &str = "
import sys
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
way, source, target, aad = sys.argv[1:]
gcm, data, iv = AESGCM(open('key', 'rb').read()), open(source, 'rb').read(), open('iv', 'rb').read()
call = gcm.encrypt if way == 'encrypt' else gcm.decrypt
open(target, 'wb').write(call(iv, data, aad.encode()))
";
    let output = clean_command("python3")
        .args(["-c", SCRIPT, direction, files[0], files[1], aad])
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn aes_key_wrap_matches_openssl() {
    let fixture = Fixture::new();
    fixture.play(&[
        "wrapKey -k 10 -w 7 -out {}/wrapped4 -m 4 -noheader",
        "wrapKey -k 10 -w 7 -out {}/wrapped5 -m 5 -noheader",
        "wrapKey -k 10 -w 7 -out {}/wrapped6 -m 6 -noheader",
        "aesWrapUnwrap -f {}/value -w 7 -m 1 -out {}/host",
    ]);
    let plain = "-id-aes256-wrap";
    let padded = "-id-aes256-wrap-pad";
    fixture.key_wrap("-d", plain, &KEY, IV, ["wrapped4", "out4"]);
    fixture.key_wrap("-d", plain, &KEY, IV, ["wrapped5", "out5"]);
    fixture.key_wrap("-d", padded, &KEY, PADDED_IV, ["wrapped6", "out6"]);
    let pkcs5 = [VALUE.as_slice(), &[8; 8]].concat();
    assert_eq!(fixture.content("out4"), pkcs5);
    assert_eq!((fixture.content("out5"), fixture.content("out6")), (VALUE.to_vec(), VALUE.to_vec()));
    assert_eq!(fixture.content("host"), fixture.content("wrapped4"));
    fs::write(fixture.dir.join("pkcs5"), pkcs5).unwrap();
    fixture.key_wrap("-e", plain, &KEY, IV, ["pkcs5", "in4"]);
    fixture.key_wrap("-e", plain, &KEY, IV, ["value", "in5"]);
    fixture.key_wrap("-e", padded, &KEY, PADDED_IV, ["value", "in6"]);
    for (file, options) in [("in4", "-w 7 -m 4"), ("in5", "-w 7 -m 5"), ("in6", "-w 7 -m 6")] {
        fixture.assert_unwraps(file, options);
    }
}

#[test]
fn rsa_wrapping_matches_openssl() {
    let fixture = Fixture::new();
    for (number, hash) in [(2, "sha1"), (3, "sha256"), (4, "sha384"), (5, "sha512"), (6, "sha224")] {
        let out = format!("oaep{number}");
        let into = format!("in{number}");
        fixture.play(&[
            &format!("wrapKey -k 10 -w 8 -out {{}}/{out} -m 8 -t {number} -noheader"),
            &format!("wrapKey -k 10 -w 8 -out {{}}/both -m 7 -t {number} -noheader"),
        ]);
        fixture.oaep("-decrypt", hash, [&out, "out"]);
        assert_eq!(fixture.content("out"), VALUE, "{hash}");
        let both = fixture.content("both");
        fs::write(fixture.dir.join("first"), &both[..256]).unwrap();
        fs::write(fixture.dir.join("second"), &both[256..]).unwrap();
        fixture.oaep("-decrypt", hash, ["first", "inner"]);
        let inner = fixture.content("inner");
        let cipher = format!("-id-aes{}-wrap-pad", 8 * inner.len());
        fixture.key_wrap("-d", &cipher, &inner, PADDED_IV, ["second", "out"]);
        assert_eq!(fixture.content("out"), VALUE, "{hash}");
        fixture.oaep("-encrypt", hash, ["value", &into]);
        fixture.assert_unwraps(&into, &format!("-w 9 -m 8 -t {number}"));
        fixture.oaep("-encrypt", hash, ["key", "first"]);
        fixture.key_wrap("-e", "-id-aes256-wrap-pad", &KEY, PADDED_IV, ["value", "second"]);
        let both = [fixture.content("first"), fixture.content("second")].concat();
        fs::write(fixture.dir.join("both"), both).unwrap();
        fixture.assert_unwraps("both", &format!("-w 9 -m 7 -t {number}"));
    }
    fixture.play(&["wrapKey -k 10 -w 8 -out {}/pkcs1 -m 12 -noheader"]);
    fixture.openssl(&["pkeyutl", "-decrypt", "-inkey", "rsa.pem", "-in", "pkcs1", "-out", "out"]);
    assert_eq!(fixture.content("out"), VALUE);
    fixture.openssl(&["pkeyutl", "-encrypt", "-inkey", "rsa.pem", "-in", "value", "-out", "in12"]);
    fixture.assert_unwraps("in12", "-w 9 -m 12");
}

#[test]
fn aes_gcm_matches_openssl() {
    needs!("python");
    let fixture = Fixture::new();
    fs::write(fixture.dir.join("aad"), "backup of May").unwrap();
    fixture.play(&["wrapKey -k 10 -w 7 -out {}/wrapped -m 10 -noheader -iv_file {}/iv -aad {}/aad"]);
    aes_gcm(&fixture.dir, "decrypt", ["wrapped", "out"], "backup of May");
    assert_eq!(fixture.content("out"), VALUE);
    fs::write(fixture.dir.join("iv"), [5; 12]).unwrap();
    aes_gcm(&fixture.dir, "encrypt", ["value", "in10"], "");
    fixture.assert_unwraps("in10", "-w 7 -m 10 -iv_file {}/iv");
    let with_iv = [&[5; 12], fixture.content("in10").as_slice()].concat();
    fs::write(fixture.dir.join("in11"), with_iv).unwrap();
    fixture.assert_unwraps("in11", "-w 7 -m 11");
    fixture.play(&["wrapKey -k 10 -w 7 -out {}/wrapped -m 11 -noheader"]);
    let wrapped = fixture.content("wrapped");
    fs::write(fixture.dir.join("iv"), &wrapped[..12]).unwrap();
    fs::write(fixture.dir.join("wrapped"), &wrapped[12..]).unwrap();
    aes_gcm(&fixture.dir, "decrypt", ["wrapped", "out"], "");
    assert_eq!(fixture.content("out"), VALUE);
}

#[test]
fn another_cluster_with_the_wrapping_key_unwraps_a_key() {
    let source = Fixture::new();
    let destination = Fixture::new();
    fs::copy(source.dir.join("rsa.pem"), destination.dir.join("other.pem")).unwrap();
    destination.play(&["importPrivateKey -f {}/other.pem -l other -w 6"]);
    let wrapped = source.dir.display().to_string();
    for (mechanism, wrapping, unwrapping) in
        [(4, 7, 7), (5, 7, 7), (6, 7, 7), (7, 8, 11), (8, 8, 11), (10, 7, 7), (11, 7, 7), (12, 8, 11)]
    {
        source.play(&[&format!("wrapKey -k 10 -w {wrapping} -out {{}}/wrapped -m {mechanism}")]);
        let printed = destination.play(&[&format!("unWrapKey -f {wrapped}/wrapped -w {unwrapping}")]);
        let (_, rest) = printed.split_once("Key Unwrapped.  Key Handle: ").unwrap();
        let handle = rest.split_whitespace().next().unwrap();
        destination.play(&[
            &format!("exSymKey -k {handle} -w 6 -out {{}}/out"),
            &format!("getAttribute -o {handle} -a 3 -out {{}}/label"),
        ]);
        assert_eq!(destination.content("out"), VALUE, "{mechanism}");
        let label = String::from_utf8(destination.content("label")).unwrap();
        assert!(label.contains("value"), "{label}");
    }
}
