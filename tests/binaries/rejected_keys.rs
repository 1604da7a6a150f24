//! Keys of openssl that no HSM takes: what people see names the cause, and what to do.

use std::path::Path;

use testutils::process::{Exited, assert_installed, console, run};

use crate::certificates::openssl;
use crate::keys::Kept;

/// A cluster with an AES key 6, and the folder for openssl's files.
fn desk() -> (Kept, String) {
    assert_installed("openssl");
    let kept = Kept::new("1");
    kept.single("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    let folder = kept.path("");
    (kept, folder)
}

/// Makes a private key, and its public half beside it.
fn make(folder: &str, name: &str, algorithm: &str, options: &[&str]) {
    let (private, public) = (format!("{name}.pem"), format!("{name}.pub"));
    let mut arguments = vec!["genpkey", "-algorithm", algorithm, "-out", &private];
    arguments.extend(options.iter().flat_map(|option| ["-pkeyopt", option]));
    openssl(Path::new(folder), &arguments);
    openssl(Path::new(folder), &["pkey", "-in", &private, "-pubout", "-out", &public]);
}

#[test]
fn the_cause_is_named_for_private_and_public_keys() {
    let (kept, folder) = desk();
    let explicit = ["ec_paramgen_curve:P-256", "ec_param_enc:explicit"];
    make(&folder, "explicit", "EC", &explicit);
    make(&folder, "small", "RSA", &["rsa_keygen_bits:1024"]);
    make(&folder, "three", "RSA", &["rsa_keygen_bits:2048", "rsa_keygen_pubexp:3"]);
    make(&folder, "brainpool", "EC", &["ec_paramgen_curve:brainpoolP256r1"]);
    make(&folder, "edwards", "ED25519", &[]);
    for (name, cause) in [
        ("explicit", "an EC key whose curve has no name; openssl ec -in KEY -param_enc named_curve -out NEW"),
        ("small", "an RSA key of 1024 bits; HSMs take 2048 to 4096"),
        ("three", "an RSA key whose public exponent HSMs do not take"),
        ("brainpool", "an EC key on another curve than P-224, P-256, P-384, P-521 and secp256k1"),
        ("edwards", "not an RSA, EC or DSA key"),
    ] {
        let private = kept.single(&format!("importPrivateKey -f {folder}{name}.pem -l x -w 6"));
        assert!(private.stdout.contains(cause), "{}", private.stdout);
        refused_as_before(&kept.single(&format!("importPubKey -f {folder}{name}.pub -l x")), cause);
    }
}

/// The HSM's words are the original's; the cause stands beside them.
fn refused_as_before(ended: &Exited, cause: &str) {
    assert!(ended.stdout.contains("Cfm3CreatePublicKey returned: 0x10002"), "{}", ended.stdout);
    assert!(!ended.stdout.contains(cause) && ended.stderr.contains(cause), "{}", ended.stderr);
}

#[test]
fn the_advice_makes_keys_that_are_taken() {
    let (kept, folder) = desk();
    let openssl = |arguments: &[&str]| openssl(Path::new(&folder), arguments);
    make(&folder, "ec", "EC", &["ec_paramgen_curve:P-256"]);
    openssl(&["ec", "-in", "ec.pem", "-param_enc", "explicit", "-out", "explicit.pem"]);
    openssl(&["ec", "-in", "ec.pem", "-pubout", "-conv_form", "compressed", "-out", "compressed.pub"]);
    let old = kept.single(&format!("importPrivateKey -f {folder}explicit.pem -l x -w 6"));
    assert!(old.stdout.contains("an EC key whose curve has no name"), "{}", old.stdout);
    let advice = "openssl ec -pubin -in KEY -conv_form uncompressed -out NEW";
    refused_as_before(&kept.single(&format!("importPubKey -f {folder}compressed.pub -l x")), advice);
    openssl(&["ec", "-in", "explicit.pem", "-param_enc", "named_curve", "-out", "named.pem"]);
    openssl(&["ec", "-pubin", "-in", "compressed.pub", "-conv_form", "uncompressed", "-out", "full.pub"]);
    kept.single(&format!("importPrivateKey -f {folder}named.pem -l x -w 6")).with_code(0);
    kept.single(&format!("importPubKey -f {folder}full.pub -l x")).with_code(0);
}

#[test]
fn a_label_that_is_too_long_is_named() {
    let (kept, _) = desk();
    kept.single(&format!("genSymKey -t 31 -s 32 -l {}", "x".repeat(128))).with_code(0);
    let refused = kept.single(&format!("genSymKey -t 31 -s 32 -l {}", "x".repeat(129)));
    assert!(refused.stdout.contains("returned: 0x10002"), "{}", refused.stdout);
    let cause = "The label or ID of a key has at most 128 bytes, not 129.\n";
    assert!(refused.stderr.contains(cause), "{}", refused.stderr);
    let change = format!("loginHSM CU alice crypto12\nsetAttribute 6 3 {}\ny\n", "x".repeat(129));
    let refused = run(&mut console(&["--dev", "--dev-dir", &kept.dir()]), &change).with_code(1);
    assert!(refused.stderr.contains(cause), "{}", refused.stderr);
}

#[test]
fn a_modulus_is_found_as_openssl_prints_it() {
    let (kept, folder) = desk();
    make(&folder, "rsa", "RSA", &["rsa_keygen_bits:2048"]);
    kept.single(&format!("importPubKey -f {folder}rsa.pub -l x")).with_code(0);
    let printed = openssl(Path::new(&folder), &["rsa", "-in", "rsa.pem", "-noout", "-modulus"]);
    let digits = printed.strip_prefix("Modulus=").unwrap();
    for content in [&printed, digits, &format!("0x{digits}")] {
        std::fs::write(format!("{folder}modulus"), content).unwrap();
        let found = kept.single(&format!("findKey -m {folder}modulus")).with_code(0);
        assert!(found.stdout.contains("Total number of keys present 1\n"), "{}", found.stdout);
    }
}
