//! Times signatures through the OpenSSL engine against libp11's engine over SoftHSM.

use std::process::Command;

use super::hsms::directory;
use super::process::run;
use super::program::Program;
use super::rounds::{Comparison, Row};
use super::soft_hsm::{PIN, SoftHsm};
use super::subject;

const WHAT: &str = "an RSA-2048 signature through an OpenSSL engine";

/// Generates the key, and then becomes the program that signs with it.
const GENERATE_AND_SIGN: &str = r#"openssl genrsa -engine "$1" -out "$2" 2048 && exec "$0" "$1" "$2""#;

pub(crate) fn compare() -> Vec<Row> {
    let directory = directory();
    let program = directory.path().join("openssl_sign");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/speed/openssl_sign.c");
    let has_tools = succeeds(Command::new("openssl").args(["engine", "pkcs11"]))
        && succeeds(Command::new("cc").args(["-O2", source, "-lcrypto", "-o"]).arg(&program));
    let Some(soft_hsm) = SoftHsm::with_keys(1).filter(|_| has_tools) else {
        return vec![Row::Skipped {
            what: WHAT,
            missing: "SoftHSM, pkcs11-tool, libp11 and OpenSSL's headers",
        }];
    };

    let engine = subject::library("libcloudhsm_openssl_engine.so");
    let mut ours = subject::program("hsmd");
    ours.args(["exec", "--", "sh", "-c", GENERATE_AND_SIGN]).args([
        &program,
        &engine,
        &directory.path().join("key"),
    ]);
    let mut ours = Program::spawn(&mut ours);

    run(soft_hsm.tool().args(["--keypairgen", "--key-type", "rsa:2048", "--label", "rsa"]));
    let key = format!("pkcs11:token=speed;object=rsa;type=private;pin-value={PIN}");
    let mut theirs = soft_hsm.with_config(program.to_str().unwrap());
    let mut theirs = Program::spawn(theirs.env("PKCS11_MODULE_PATH", soft_hsm.module).args(["pkcs11", &key]));

    let comparison = Comparison { what: WHAT, peer: "libp11 over SoftHSM", budget: Some(1.0), rounds: 9 };
    vec![comparison.run(|| ours.work(200), || theirs.work(200))]
}

fn succeeds(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
