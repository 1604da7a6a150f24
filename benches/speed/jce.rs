//! Times signatures through the JCE provider against SunPKCS11 with SoftHSM.

use std::fs;
use std::process::Command;

use super::hsms::Hsms;
use super::process::is_installed;
use super::program::Program;
use super::rounds::{Comparison, Row};
use super::soft_hsm::{PIN, REQUIRED, SoftHsm};
use super::subject;

const PROGRAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/speed/Sign.java");

pub(crate) fn compare() -> Vec<Row> {
    let what = "an RSA-2048 signature in Java";
    if !is_installed("javac") {
        return vec![Row::Skipped { what, missing: "a JDK" }];
    }
    let Some(soft_hsm) = SoftHsm::with_keys(1) else {
        return vec![Row::Skipped { what, missing: REQUIRED }];
    };
    let hsms = Hsms::start(2, 96);
    let jar = subject::jar(hsms.path());
    let arguments = ["-cp", jar.to_str().unwrap(), PROGRAM];

    let mut java = Command::new("java");
    java.env("CLOUDHSM_CONFIG_FILENAME", hsms.path().join("cluster/cloudhsm-pkcs11.cfg"));
    let mut ours = Program::spawn(java.args(arguments).arg("alice:alicepw1"));

    let config = hsms.path().join("sunpkcs11.cfg");
    fs::write(&config, format!("name = SoftHSM\nlibrary = {}\nslotListIndex = 0\n", soft_hsm.module))
        .unwrap();
    let mut theirs = Program::spawn(soft_hsm.with_config("java").args(arguments).arg(PIN).arg(config));

    let comparison = Comparison { what, peer: "SunPKCS11 with SoftHSM", budget: Some(1.0), rounds: 9 };
    vec![comparison.run(|| ours.work(500), || theirs.work(500))]
}
