//! Keys from openssl can be imported, used and exported unchanged, and openssl reads the keys that the HSM generates.

use std::fs;
use std::path::Path;

use testutils::process::{assert_installed, kmu, run, utf8};
use testutils::test_keys::pem_key;

use crate::daemon::certificates::openssl;
use crate::key_tool::keys::DevCluster;

/// Runs a `key_mgmt_util` session, whose handles start at 6. `{}` in a command stands for the working directory.
fn play<T: AsRef<str>>(dev: &DevCluster, commands: &[T]) -> String {
    let dir = dev.path("");
    let mut lines = "loginHSM -u CU -s alice -p crypto12\n".to_owned();
    for command in commands {
        lines.push_str(&command.as_ref().replace("{}", &dir));
        lines.push('\n');
    }
    run(&mut kmu(&["--dev-dir", &dev.dir()]), &lines).with_code(0).stdout
}

/// The openssl parameters of a private key, and the mechanism and hash that it signs with.
struct Sample {
    name: &'static str,
    algorithm: &'static str,
    option: &'static str,
    mechanism: u32,
    hash: &'static str,
}

const fn rsa(name: &'static str, option: &'static str) -> Sample {
    Sample { name, algorithm: "RSA", option, mechanism: 1, hash: "-sha256" }
}

const fn ec(name: &'static str, option: &'static str, mechanism: u32, hash: &'static str) -> Sample {
    Sample { name, algorithm: "EC", option, mechanism, hash }
}

const SAMPLES: [Sample; 7] = [
    rsa("rsa2048", "rsa_keygen_bits:2048"),
    rsa("rsa3072", "rsa_keygen_bits:3072"),
    rsa("rsa4096", "rsa_keygen_bits:4096"),
    ec("p256", "ec_paramgen_curve:P-256", 17, "-sha256"),
    ec("p384", "ec_paramgen_curve:P-384", 18, "-sha384"),
    ec("p521", "ec_paramgen_curve:P-521", 19, "-sha512"),
    ec("secp256k1", "ec_paramgen_curve:secp256k1", 17, "-sha256"),
];

impl Sample {
    /// Generates the key with openssl, in PKCS #8 and in the traditional encoding.
    fn generate(&self, dir: &Path) {
        let file = |end: &str| format!("{}{end}", self.name);
        let key = file(".pem");
        let old = file(".old.pem");
        let public = file(".pub.pem");
        let old_public = file(".old.pub.pem");
        if let Some(bits) = self.option.strip_prefix("rsa_keygen_bits:") {
            fs::write(dir.join(&key), pem_key(&format!("rsa-{bits}"))).unwrap();
        } else {
            openssl(dir, &["genpkey", "-algorithm", "EC", "-pkeyopt", self.option, "-out", &key]);
        }
        openssl(dir, &["pkey", "-in", &key, "-traditional", "-out", &old]);
        openssl(dir, &["pkey", "-in", &key, "-pubout", "-out", &public]);
        match self.algorithm {
            "RSA" => openssl(dir, &["rsa", "-in", &key, "-RSAPublicKey_out", "-out", &old_public]),
            _ => openssl(dir, &["pkey", "-in", &key, "-pubout", "-out", &old_public]),
        };
        let content = |file: &str| fs::read(dir.join(file)).unwrap();
        assert_ne!(content(&key), content(&old));
    }

    /// Returns commands that import and export the key in each encoding, and sign with the traditional one.
    fn commands(&self, first: u32) -> [String; 9] {
        let name = self.name;
        let mechanism = self.mechanism;
        let old = first + 1;
        let public = first + 2;
        [
            format!("importPrivateKey -f {{}}/{name}.pem -l {name} -w 6"),
            format!("importPrivateKey -f {{}}/{name}.old.pem -l {name} -w 6"),
            format!("importPubKey -f {{}}/{name}.old.pub.pem -l {name}"),
            format!("sign -f {{}}/message -k {old} -m {mechanism} -out {{}}/{name}.sig"),
            format!("exportPrivateKey -k {first} -w 6 -out {{}}/{name}.out.pem"),
            format!("exportPrivateKey -k {old} -w 6 -out {{}}/{name}.old.out.pem"),
            format!("exportPubKey -k {public} -out {{}}/{name}.pub.out.pem"),
            format!("getCaviumPrivKey -k {first} -out {{}}/{name}.fake.pem"),
            format!("IsValidKeyHandlefile -f {{}}/{name}.fake.pem"),
        ]
    }

    fn check(&self, dir: &Path) {
        let name = self.name;
        let der = |end: &str| {
            openssl(dir, &["pkey", "-in", &format!("{name}{end}"), "-outform", "DER", "-out", "der"]);
            fs::read(dir.join("der")).unwrap()
        };
        assert!(der(".pem") == der(".out.pem") && der(".pem") == der(".old.out.pem"), "{name}");
        let content = |end: &str| fs::read(dir.join(format!("{name}{end}"))).unwrap();
        assert_eq!(content(".pub.pem"), content(".pub.out.pem"), "{name}");
        let public = format!("{name}.pub.pem");
        let signature = format!("{name}.sig");
        let verified =
            openssl(dir, &["dgst", self.hash, "-verify", &public, "-signature", &signature, "message"]);
        assert_eq!(verified, "Verified OK\n", "{name}");
        self.check_fake(dir);
    }

    /// Checks that the fake PEM has the key's public numbers.
    fn check_fake(&self, dir: &Path) {
        let real = format!("{}.pem", self.name);
        let fake = format!("{}.fake.pem", self.name);
        if self.algorithm == "RSA" {
            let modulus = |file: &str| openssl(dir, &["rsa", "-in", file, "-noout", "-modulus"]);
            assert_eq!(modulus(&real), modulus(&fake));
        } else {
            let listing = openssl(dir, &["asn1parse", "-in", &fake]);
            assert!(listing.contains("OBJECT"), "{listing}");
        }
    }
}

#[test]
fn private_keys_from_openssl_sign_and_round_trip() {
    assert_installed("openssl");
    let dev = DevCluster::new("1");
    let dir = dev.path("");
    let dir = Path::new(&dir);
    fs::write(dir.join("message"), "signed inside").unwrap();
    let mut commands = vec!["genSymKey -t 31 -s 32 -l wrapping".to_owned()];
    for (sample, number) in SAMPLES.iter().zip(0..) {
        sample.generate(dir);
        commands.extend(sample.commands(7 + 3 * number));
    }
    let printed = play(&dev, &commands);
    for (sample, number) in SAMPLES.iter().zip(0..) {
        sample.check(dir);
        assert!(printed.contains(&format!("Input file has key handle: {}\n", 7 + 3 * number)), "{printed}");
    }
}

#[test]
fn symmetric_keys_from_openssl_round_trip_with_the_right_check_value() {
    assert_installed("openssl");
    let dev = DevCluster::new("1");
    let dir = dev.path("");
    let dir = Path::new(&dir);
    let created =
        [("aes128", 31, 16), ("aes192", 31, 24), ("aes256", 31, 32), ("des3", 21, 24), ("generic", 16, 5)];
    let mut commands = vec!["genSymKey -t 31 -s 24 -l wrapping".to_owned()];
    for ((name, number, bytes), handle) in created.iter().zip(7..) {
        let path = |end: &str| utf8(&dir.join(format!("{name}{end}"))).to_owned();
        openssl(dir, &["rand", "-out", &path(""), &bytes.to_string()]);
        commands.push(format!("imSymKey -f {} -w 6 -t {number} -l {name}", path("")));
        commands.push(format!("exSymKey -k {handle} -w 6 -out {}", path(".out")));
        // A generic secret has no check value.
        if *number != 16 {
            commands.push(format!("getAttribute -o {handle} -a 371 -out {}", path(".kcv")));
        }
    }
    let printed = play(&dev, &commands);
    for (name, number, _) in created {
        let bytes = |end: &str| fs::read(dir.join(format!("{name}{end}"))).unwrap();
        assert_eq!(bytes(""), bytes(".out"), "{name}: {printed}");
        let cipher = match (number, bytes("").len()) {
            (31, length) => format!("-aes-{}-ecb", 8 * length),
            (21, _) => "-des-ede3".to_owned(),
            _ => continue,
        };
        // The check value is the start of an encrypted block of zeros.
        fs::write(dir.join("zeros"), [0; 16]).unwrap();
        let hex: String = bytes("").iter().map(|byte| format!("{byte:02x}")).collect();
        openssl(dir, &["enc", &cipher, "-K", &hex, "-in", "zeros", "-nopad", "-out", "encrypted"]);
        let encrypted = fs::read(dir.join("encrypted")).unwrap();
        let kcv: String = encrypted[..3].iter().map(|byte| format!("{byte:02x}")).collect();
        let listing = fs::read_to_string(dir.join(format!("{name}.kcv"))).unwrap();
        assert!(listing.to_lowercase().contains(&kcv), "{name}: {kcv}, {listing}");
    }
}

#[test]
fn openssl_reads_generated_keys() {
    assert_installed("openssl");
    let dev = DevCluster::new("1");
    let dir = dev.path("");
    let printed = play(
        &dev,
        &[
            "genSymKey -t 31 -s 32 -l wrapping",
            "genRSAKeyPair -m 2048 -e 65537 -l rsa",
            "genECCKeyPair -i 16 -l ec",
            "exportPubKey -k 7 -out {}/rsa.pub",
            "exportPrivateKey -k 8 -w 6 -out {}/rsa.pem",
            "exportPubKey -k 9 -out {}/ec.pub",
            "exportPrivateKey -k 10 -w 6 -out {}/ec.pem",
        ],
    );
    let dir = Path::new(&dir);
    for name in ["rsa", "ec"] {
        let public = openssl(dir, &["pkey", "-in", &format!("{name}.pem"), "-pubout"]);
        assert_eq!(public, fs::read_to_string(dir.join(format!("{name}.pub"))).unwrap(), "{printed}");
        assert!(
            openssl(dir, &["pkey", "-in", &format!("{name}.pem"), "-noout", "-check"])
                .contains("Key is valid")
        );
    }
}

#[test]
fn local_wrapping_is_rfc_3394_with_pkcs_5_padding() {
    assert_installed("openssl");
    let dir = tempfile::tempdir().unwrap();
    for bytes in [16, 24, 32] {
        let key: Vec<u8> = (0..bytes).collect();
        let hex: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
        let value = b"a value of 29 bytes, not of 8";
        let wrapped = crypto::key_wrap::wrap_pkcs5(&key, value).unwrap();
        fs::write(dir.path().join("wrapped"), wrapped).unwrap();
        let cipher = format!("-id-aes{}-wrap", 8 * u32::from(bytes));
        let iv = "a6a6a6a6a6a6a6a6";
        openssl(
            dir.path(),
            &["enc", "-d", &cipher, "-K", &hex, "-iv", iv, "-in", "wrapped", "-out", "padded", "-nopad"],
        );
        assert_eq!(fs::read(dir.path().join("padded")).unwrap(), [value.as_slice(), &[3; 3]].concat());
    }
}
