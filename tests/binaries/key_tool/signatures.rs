//! `key_mgmt_util` and openssl verify each other's signatures, with every mechanism.

use std::fs;
use std::path::PathBuf;

use testutils::process::{assert_installed, kmu, run};

use crate::daemon::certificates::openssl;
use crate::key_tool::keys::DevCluster;

/// A development cluster, and a directory for openssl's keys.
struct Fixture {
    dev: DevCluster,
    dir: PathBuf,
}

/// A mechanism's number, its key's name, and openssl's options for it.
type Mechanism = (u32, &'static str, &'static [&'static str]);

const PSS: [&str; 4] = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"];

const MECHANISMS: [Mechanism; 15] = [
    (0, "rsa", &["-sha1"]),
    (1, "rsa", &["-sha256"]),
    (2, "rsa", &["-sha384"]),
    (3, "rsa", &["-sha512"]),
    (4, "rsa", &["-sha224"]),
    (5, "rsa", &["-sha1", PSS[0], PSS[1], PSS[2], PSS[3]]),
    (6, "rsa", &["-sha256", PSS[0], PSS[1], PSS[2], PSS[3]]),
    (7, "rsa", &["-sha384", PSS[0], PSS[1], PSS[2], PSS[3]]),
    (8, "rsa", &["-sha512", PSS[0], PSS[1], PSS[2], PSS[3]]),
    (9, "rsa", &["-sha224", PSS[0], PSS[1], PSS[2], PSS[3]]),
    (15, "p256", &["-sha1"]),
    (16, "p256", &["-sha224"]),
    (17, "secp256k1", &["-sha256"]),
    (18, "p384", &["-sha384"]),
    (19, "p384", &["-sha512"]),
];

/// Returns the handles of the public and the private key.
fn handles(key: &str) -> (u32, u32) {
    match key {
        "rsa" => (7, 8),
        "p256" => (9, 10),
        "p384" => (11, 12),
        _ => (13, 14),
    }
}

impl Fixture {
    fn new() -> Self {
        assert_installed("openssl");
        let dev = DevCluster::new("1");
        let dir = PathBuf::from(dev.path(""));
        fs::write(dir.join("message"), "signed on either side").unwrap();
        fs::write(dir.join("other"), "signed on neither side").unwrap();
        Self { dev, dir }
    }

    /// Runs KMU commands. `{}` in a command stands for the directory.
    fn play(&self, commands: &[String], code: i32) -> String {
        let mut lines = "loginHSM -u CU -s alice -p crypto12\n".to_owned();
        for command in commands {
            lines.push_str(&command.replace("{}", &self.dir.display().to_string()));
            lines.push('\n');
        }
        // On a busy machine, an unoptimised search for primes can take longer than the default timeout.
        run(&mut kmu(&["--dev-dir", &self.dev.dir(), "--timeout", "300"]), &lines).with_code(code).stdout
    }

    fn openssl(&self, arguments: &[&str]) -> String {
        openssl(&self.dir, arguments)
    }

    /// Generates keys with openssl, and imports them.
    fn import_keys(&self) {
        let mut commands = vec!["genSymKey -t 31 -s 32 -l wrapping".to_owned()];
        for (name, option) in [
            ("rsa", "rsa_keygen_bits:2048"),
            ("p256", "ec_paramgen_curve:P-256"),
            ("p384", "ec_paramgen_curve:P-384"),
            ("secp256k1", "ec_paramgen_curve:secp256k1"),
        ] {
            let private = format!("{name}.pem");
            let public = format!("{name}.pub");
            let algorithm = if name == "rsa" { "RSA" } else { "EC" };
            self.openssl(&["genpkey", "-algorithm", algorithm, "-pkeyopt", option, "-out", &private]);
            self.openssl(&["pkey", "-in", &private, "-pubout", "-out", &public]);
            commands.push(format!("importPubKey -f {{}}/{public} -l {name}"));
            commands.push(format!("importPrivateKey -f {{}}/{private} -l {name} -w 6"));
        }
        self.play(&commands, 0);
    }
}

#[test]
fn every_mechanism_matches_openssl() {
    let fixture = Fixture::new();
    fixture.import_keys();
    let mut signing = Vec::new();
    let mut verifying = Vec::new();
    let mut failing = Vec::new();
    for (number, key, names) in MECHANISMS {
        let (public, private) = handles(key);
        signing.push(format!("sign -f {{}}/message -k {private} -m {number} -out {{}}/ours{number}"));
        let theirs = format!("theirs{number}");
        let file = format!("{key}.pem");
        fixture.openssl(&[&["dgst"], names, &["-sign", &file, "-out", &theirs, "message"]].concat());
        verifying.push(format!("verify -f {{}}/message -s {{}}/{theirs} -k {public} -m {number}"));
        failing.push(format!("verify -f {{}}/other -s {{}}/{theirs} -k {public} -m {number}"));
        let mut altered = fs::read(fixture.dir.join(&theirs)).unwrap();
        *altered.last_mut().unwrap() ^= 1;
        fs::write(fixture.dir.join(format!("altered{number}")), altered).unwrap();
        failing.push(format!("verify -f {{}}/message -s {{}}/altered{number} -k {public} -m {number}"));
    }
    fixture.play(&signing, 0);
    for (number, key, names) in MECHANISMS {
        let ours = format!("ours{number}");
        let file = format!("{key}.pub");
        let verify = [&["dgst"], names, &["-verify", &file, "-signature", &ours, "message"]].concat();
        assert_eq!(fixture.openssl(&verify), "Verified OK\n", "{number}");
    }
    let verified = fixture.play(&verifying, 0);
    assert_eq!(verified.matches("Signature verification successful").count(), MECHANISMS.len(), "{verified}");
    let failed = fixture.play(&failing, 1);
    assert_eq!(failed.matches("CSP Error: ERR_BAD_PKCS_DATA").count(), failing.len(), "{failed}");
    assert!(!failed.contains("successful"), "{failed}");
}

/// By default, openssl uses the longest possible salt.
#[test]
fn salts_may_have_any_length() {
    let fixture = Fixture::new();
    fixture.import_keys();
    let pss = ["-sigopt", "rsa_padding_mode:pss"];
    let mut verifying = Vec::new();
    for (number, hash) in [(5, "-sha1"), (6, "-sha256"), (7, "-sha384"), (8, "-sha512"), (9, "-sha224")] {
        for length in ["", "rsa_pss_saltlen:0", "rsa_pss_saltlen:20", "rsa_pss_saltlen:max"] {
            let salt: &[&str] = if length.is_empty() { &[] } else { &["-sigopt", length] };
            let file = format!("salted{}", verifying.len());
            let sign = ["-sign", "rsa.pem", "-out", &file, "message"];
            fixture.openssl(&[&["dgst", hash], pss.as_slice(), salt, &sign].concat());
            verifying.push(format!("verify -f {{}}/message -s {{}}/{file} -k 7 -m {number}"));
        }
    }
    let verified = fixture.play(&verifying, 0);
    assert_eq!(verified.matches("Signature verification successful").count(), 20, "{verified}");
}

#[test]
fn dsa_pairs_round_trip() {
    let fixture = Fixture::new();
    fixture.openssl(&["dsaparam", "-genkey", "-out", "theirs.pem", "2048"]);
    fixture.openssl(&["pkey", "-in", "theirs.pem", "-pubout", "-out", "theirs.pub"]);
    let printed = fixture.play(
        &[
            "genSymKey -t 31 -s 32 -l wrapping",
            "genDSAKeyPair -m 2048 -l dsa",
            "exportPubKey -k 7 -out {}/ours.pub",
            "exportPrivateKey -k 8 -w 6 -out {}/ours.pem",
            "importPrivateKey -f {}/theirs.pem -l theirs -w 6",
            "importPubKey -f {}/theirs.pub -l theirs",
            "exportPrivateKey -k 9 -w 6 -out {}/back.pem",
            "exportPubKey -k 10 -out {}/back.pub",
        ]
        .map(str::to_owned),
        0,
    );
    let public = |file: &str| fixture.openssl(&["pkey", "-in", file, "-pubout"]);
    let content = |file: &str| fs::read_to_string(fixture.dir.join(file)).unwrap();
    assert_eq!(public("ours.pem"), content("ours.pub"), "{printed}");
    assert_eq!(content("back.pub"), content("theirs.pub"));
    let der = |file: &str| {
        fixture.openssl(&["pkey", "-in", file, "-outform", "DER", "-out", "der"]);
        fs::read(fixture.dir.join("der")).unwrap()
    };
    assert_eq!(der("back.pem"), der("theirs.pem"));
}

#[test]
fn pairs_with_unusual_exponents_and_sizes_are_read_by_openssl() {
    let fixture = Fixture::new();
    let exponents = [65539, 65541, 195_193, 2_147_483_647];
    let mut commands: Vec<_> =
        exponents.iter().map(|exponent| format!("genRSAKeyPair -m 2048 -e {exponent} -l rsa")).collect();
    commands.push("genRSAKeyPair -m 2304 -e 65537 -l rsa".to_owned());
    commands.extend((0..5).map(|pair| format!("exportPubKey -k {} -out {{}}/{pair}.pub", 6 + 2 * pair)));
    fixture.play(&commands, 0);
    let listing =
        |pair: usize| fixture.openssl(&["pkey", "-pubin", "-in", &format!("{pair}.pub"), "-noout", "-text"]);
    for (pair, exponent) in exponents.iter().enumerate() {
        assert!(listing(pair).contains(&format!("Exponent: {exponent} ")), "{}", listing(pair));
    }
    assert!(listing(4).contains("(2304 bit)"), "{}", listing(4));
}

#[test]
fn pairs_of_unusual_sizes_round_trip() {
    let fixture = Fixture::new();
    let printed = fixture.play(
        &[
            "genSymKey -t 31 -s 32 -l wrapping",
            "genRSAKeyPair -m 2304 -e 65541 -l rsa",
            "exportPrivateKey -k 8 -w 6 -out {}/rsa.pem",
            "importPrivateKey -f {}/rsa.pem -l again -w 6",
            "sign -f {}/message -k 9 -m 5 -out {}/signature",
            "verify -f {}/message -s {}/signature -k 7 -m 5",
            "getCaviumPrivKey -k 8 -out {}/fake.pem",
            "IsValidKeyHandlefile -f {}/fake.pem",
        ]
        .map(str::to_owned),
        0,
    );
    assert!(printed.contains("Input file has key handle: 8\n"), "{printed}");
    assert!(fixture.openssl(&["pkey", "-in", "rsa.pem", "-noout", "-check"]).contains("Key is valid"));
}
