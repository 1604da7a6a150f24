//! The error for an unsupported key names the cause and the remedy.

use std::path::Path;

use testutils::process::{Exited, assert_installed, console, run};

use crate::daemon::certificates::openssl;
use crate::key_tool::keys::DevCluster;

/// Returns a cluster with AES key 6, and the directory for openssl's files.
fn set_up() -> (DevCluster, String) {
    assert_installed("openssl");
    let dev = DevCluster::new("1");
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    let dir = dev.path("");
    (dev, dir)
}

/// Generates a private key and its public key.
fn generate(dir: &str, name: &str, algorithm: &str, options: &[&str]) {
    let private = format!("{name}.pem");
    let public = format!("{name}.pub");
    let mut arguments = vec!["genpkey", "-algorithm", algorithm, "-out", &private];
    arguments.extend(options.iter().flat_map(|option| ["-pkeyopt", option]));
    openssl(Path::new(dir), &arguments);
    openssl(Path::new(dir), &["pkey", "-in", &private, "-pubout", "-out", &public]);
}

#[test]
fn the_cause_is_named_for_private_and_public_keys() {
    let (dev, dir) = set_up();
    let explicit = ["ec_paramgen_curve:P-256", "ec_param_enc:explicit"];
    generate(&dir, "explicit", "EC", &explicit);
    generate(&dir, "small", "RSA", &["rsa_keygen_bits:1024"]);
    generate(&dir, "three", "RSA", &["rsa_keygen_bits:2048", "rsa_keygen_pubexp:3"]);
    generate(&dir, "brainpool", "EC", &["ec_paramgen_curve:brainpoolP256r1"]);
    generate(&dir, "edwards", "ED25519", &[]);
    for (name, cause) in [
        ("explicit", "an EC key whose curve has no name; openssl ec -in KEY -param_enc named_curve -out NEW"),
        ("small", "an RSA key of 1024 bits; HSMs take 2048 to 4096"),
        ("three", "an RSA key whose public exponent HSMs do not take"),
        ("brainpool", "an EC key on another curve than P-224, P-256, P-384, P-521 and secp256k1"),
        ("edwards", "not an RSA, EC or DSA key"),
    ] {
        let private = dev.singlecmd(&format!("importPrivateKey -f {dir}{name}.pem -l x -w 6"));
        assert!(private.stdout.contains(cause), "{}", private.stdout);
        assert_refused(&dev.singlecmd(&format!("importPubKey -f {dir}{name}.pub -l x")), cause);
    }
}

/// Asserts that standard output has AWS's message, and that standard error has the cause.
fn assert_refused(output: &Exited, cause: &str) {
    assert!(output.stdout.contains("Cfm3CreatePublicKey returned: 0x10002"), "{}", output.stdout);
    assert!(!output.stdout.contains(cause) && output.stderr.contains(cause), "{}", output.stderr);
}

#[test]
fn the_suggested_commands_produce_acceptable_keys() {
    let (dev, dir) = set_up();
    let openssl = |arguments: &[&str]| openssl(Path::new(&dir), arguments);
    generate(&dir, "ec", "EC", &["ec_paramgen_curve:P-256"]);
    openssl(&["ec", "-in", "ec.pem", "-param_enc", "explicit", "-out", "explicit.pem"]);
    openssl(&["ec", "-in", "ec.pem", "-pubout", "-conv_form", "compressed", "-out", "compressed.pub"]);
    let old = dev.singlecmd(&format!("importPrivateKey -f {dir}explicit.pem -l x -w 6"));
    assert!(old.stdout.contains("an EC key whose curve has no name"), "{}", old.stdout);
    let advice = "openssl ec -pubin -in KEY -conv_form uncompressed -out NEW";
    assert_refused(&dev.singlecmd(&format!("importPubKey -f {dir}compressed.pub -l x")), advice);
    openssl(&["ec", "-in", "explicit.pem", "-param_enc", "named_curve", "-out", "named.pem"]);
    openssl(&["ec", "-pubin", "-in", "compressed.pub", "-conv_form", "uncompressed", "-out", "full.pub"]);
    dev.singlecmd(&format!("importPrivateKey -f {dir}named.pem -l x -w 6")).with_code(0);
    dev.singlecmd(&format!("importPubKey -f {dir}full.pub -l x")).with_code(0);
}

#[test]
fn a_label_that_is_too_long_is_named() {
    let (dev, _) = set_up();
    dev.singlecmd(&format!("genSymKey -t 31 -s 32 -l {}", "x".repeat(128))).with_code(0);
    let error = dev.singlecmd(&format!("genSymKey -t 31 -s 32 -l {}", "x".repeat(129)));
    assert!(error.stdout.contains("returned: 0x10002"), "{}", error.stdout);
    let cause = "The label or ID of a key has at most 128 bytes, not 129.\n";
    assert!(error.stderr.contains(cause), "{}", error.stderr);
    let change = format!("loginHSM CU alice crypto12\nsetAttribute 6 3 {}\ny\n", "x".repeat(129));
    let error = run(&mut console(&["--dev", "--dev-dir", &dev.dir()]), &change).with_code(1);
    assert!(error.stderr.contains(cause), "{}", error.stderr);
}

#[test]
fn a_modulus_is_found_as_openssl_prints_it() {
    let (dev, dir) = set_up();
    generate(&dir, "rsa", "RSA", &["rsa_keygen_bits:2048"]);
    dev.singlecmd(&format!("importPubKey -f {dir}rsa.pub -l x")).with_code(0);
    let printed = openssl(Path::new(&dir), &["rsa", "-in", "rsa.pem", "-noout", "-modulus"]);
    let digits = printed.strip_prefix("Modulus=").unwrap();
    for content in [&printed, digits, &format!("0x{digits}")] {
        std::fs::write(format!("{dir}modulus"), content).unwrap();
        let found = dev.singlecmd(&format!("findKey -m {dir}modulus")).with_code(0);
        assert!(found.stdout.contains("Total number of keys present 1\n"), "{}", found.stdout);
    }
}
