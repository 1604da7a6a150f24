//! The trust anchors that AWS's guide allows: every key and signature, and chains through intermediate CAs.

use std::path::Path;
use std::{env, fs};

use testutils::environment::clean_command;
use testutils::needs;
use testutils::openssl::{expired_dates, sign_as_version_1};
use testutils::process::run;
use testutils::test_keys::{pem_key, rsa_key};
use time::OffsetDateTime;
use wire::anchor::Anchor;
use wire::certificate::TrustError;
use wire::pem_file::load_only;

use crate::fixture::Fixture;
use crate::{ACTIVATE, CONFIG};

const CA: &str = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign\n";

fn ec_key(fixture: &Fixture, curve: &str) -> String {
    fixture.openssl(&format!("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{curve}"))
}

/// Creates `NAME.crt` for the key in `NAME.key`, which is generated if it is missing. A CA that is its own issuer is a
/// root. Without extensions, the certificate is X.509 version 1.
fn certify(fixture: &Fixture, name: &str, issuer: &str, extensions: &str, options: &str) {
    if !fixture.path(&format!("{name}.key")).exists() {
        fixture.write(&format!("{name}.key"), &ec_key(fixture, "P-256"));
    }
    fixture.write("extensions", extensions);
    fixture.openssl(&format!("req -new -key {name}.key -subj /CN={name} -out ca.csr"));
    let signer = if name == issuer { "-key".to_owned() } else { format!("-CA {issuer}.crt -CAkey") };
    let command = if extensions.is_empty() { sign_as_version_1() } else { "x509 -req -extfile extensions" };
    fixture.openssl(&format!("{command} -in ca.csr {signer} {issuer}.key -days 9 {options} -out {name}.crt"));
}

/// Signs the cluster's CSR into `cluster.crt`.
fn sign(fixture: &Fixture, issuer: &str, options: &str) {
    let csr = fixture.owner_file("ClusterCsr.csr");
    fixture.openssl(&format!(
        "x509 -req -in {csr} -CA {issuer}.crt -CAkey {issuer}.key -days 9 {options} -out cluster.crt"
    ));
}

/// Concatenates certificates into `chain.crt`.
fn join(fixture: &Fixture, names: &str) {
    let read = |name| fs::read_to_string(fixture.path(&format!("{name}.crt"))).unwrap();
    fixture.write("chain.crt", &names.split(' ').map(read).collect::<String>());
}

fn now() -> i64 {
    OffsetDateTime::now_utc().unix_timestamp()
}

#[test]
fn every_key_and_signature_of_the_guide_is_verified() {
    let fixture = Fixture::with_csr(1);
    let pss = "-sigopt rsa_padding_mode:pss";
    let pss_with_digest_salt = format!("{pss} -sigopt rsa_pss_saltlen:digest");
    let default_padding = "";
    let rsa_keys = ["rsa-2048", "rsa-3072", "rsa-4096"]
        .map(|name| (pem_key(name), vec![default_padding, pss, &pss_with_digest_salt]));
    let ec_keys = ["P-256", "P-384", "P-521"].map(|curve| (ec_key(&fixture, curve), vec![default_padding]));
    copy_directory(&fixture, "D", "new");

    for (key, paddings) in rsa_keys.into_iter().chain(ec_keys).chain([(pem_key("rsa-pss-2048"), vec![pss])]) {
        fixture.write("root.key", &key);
        for (padding, hash) in paddings.iter().flat_map(|it| [224, 256, 384, 512].map(|bits| (it, bits))) {
            let options = format!("-sha{hash} {padding}");
            certify(&fixture, "root", "root", CA, &options);
            sign(&fixture, "root", &options);
            let anchor =
                Anchor::load(&fixture.path("root.crt")).unwrap_or_else(|error| panic!("{options}: {error}"));
            let mut certificate = load_only(&fixture.path("cluster.crt")).unwrap().to_vec();
            assert_eq!(anchor.check(&certificate, now()), Ok(()), "{options}");
            let serial_number_offset = 16;
            certificate[serial_number_offset] ^= 1;
            assert_eq!(anchor.check(&certificate, now()), Err(TrustError::Signature), "{options}");
        }
        assert_eq!(fixture.initialize("cluster.crt", "root.crt"), Ok(()));
        let daemon = fixture.run("D");
        assert!(fixture.console(CONFIG, "").1.contains("E2E enabled"));
        drop(daemon);
        copy_directory(&fixture, "new", "D");
    }
}

fn copy_directory(fixture: &Fixture, from: &str, to: &str) {
    fixture.program("rm", &format!("-rf {to}"));
    fixture.program("cp", &format!("-a {from} {to}"));
}

#[test]
fn every_client_trusts_a_chain_or_its_root() {
    let fixture = Fixture::with_csr(2);
    fixture.write("root.key", &rsa_key("root"));
    certify(&fixture, "root", "root", "", "-sigopt rsa_padding_mode:pss");
    certify(
        &fixture,
        "policy",
        "root",
        &format!("{CA}nameConstraints=critical,permitted;DNS:example.com"),
        "-sha224",
    );
    certify(&fixture, "division", "policy", &format!("{CA}certificatePolicies=critical,1.2.3"), "-sha512");
    certify(&fixture, "issuing", "division", "basicConstraints=CA:TRUE,pathlen:0", "");
    sign(&fixture, "issuing", "");
    join(&fixture, "issuing division policy root");
    assert_eq!(fixture.initialize("cluster.crt", "chain.crt"), Ok(()));
    assert_eq!(
        fs::read(fixture.path("D/customerCA.crt")).unwrap(),
        fs::read(fixture.path("chain.crt")).unwrap()
    );
    fixture.program(env!("CARGO_BIN_EXE_hsmd"), "backup D/hsm0 --out backup");
    let port = fixture.port;
    fixture.program(
        env!("CARGO_BIN_EXE_hsmd"),
        &format!("cluster init --dir C --from-backup backup --nodes 1 --net 127.0.2.0 --port {port}"),
    );
    let _daemon = fixture.run("D");
    let _clone = fixture.run("C");
    assert!(fixture.console("C/cloudhsm_mgmt_util.cfg", "").1.contains("E2E enabled"));
    fixture.console(CONFIG, &format!("{ACTIVATE}createUser CU app password1\ny\n"));
    for trusted in ["chain.crt", "root.crt"] {
        fs::copy(fixture.path(trusted), fixture.path("D/customerCA.crt")).unwrap();
        assert_eq!(fixture.console(CONFIG, "").1.matches("E2E enabled").count(), 2, "{trusted}");
        let generate = "singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 16 -l a -attest";
        fixture.program(env!("CARGO_BIN_EXE_key_mgmt_util"), &format!("{CONFIG} {generate}"));
        let users =
            fixture.program(env!("CARGO_BIN_EXE_cloudhsm-cli"), "--config D/cloudhsm-pkcs11.cfg user list");
        assert!(users.contains("\"full\""), "{users}");
    }
    let openssl = fixture.openssl(&format!("s_client -connect 127.0.1.1:{port} -showcerts"));
    assert_eq!(openssl.matches("BEGIN CERTIFICATE").count(), 5);
    // A client that trusts an intermediate CA does not trust its siblings.
    certify(&fixture, "sibling", "root", CA, "");
    join(&fixture, "sibling root");
    fs::copy(fixture.path("chain.crt"), fixture.path("D/customerCA.crt")).unwrap();
    assert!(
        fixture.console(CONFIG, "").1.contains("Certificate ERROR: [unable to get local issuer certificate]")
    );
}

#[test]
fn the_pkcs11_library_signs_on_a_cluster_below_an_intermediate_ca() {
    needs!("pkcs11-tool");
    let fixture = Fixture::with_csr(2);
    certify(&fixture, "root", "root", CA, "");
    certify(&fixture, "issuing", "root", CA, "");
    certify(&fixture, "sibling", "root", CA, "");
    sign(&fixture, "issuing", "");
    join(&fixture, "issuing root");
    assert_eq!(fixture.initialize("cluster.crt", "chain.crt"), Ok(()));
    let _daemon = fixture.run("D");
    fixture.console(CONFIG, &format!("{ACTIVATE}createUser CU app password1\ny\n"));
    fixture.write("data", "to be signed");
    let pkcs11_tool = |words: &str| {
        let mut command = clean_command("pkcs11-tool");
        command.arg("--module").arg(testutils::built::pkcs11_library());
        command.args(["--login", "--pin", "app:password1", "--id", "01"]).args(words.split(' '));
        command
            .env("CLOUDHSM_CONFIG_FILENAME", fixture.path("D/cloudhsm-pkcs11.cfg"))
            .current_dir(fixture.path("."));
        run(&mut command, "")
    };
    let trust = |names| {
        join(&fixture, names);
        fs::copy(fixture.path("chain.crt"), fixture.path("D/customerCA.crt")).unwrap();
    };
    pkcs11_tool("--keypairgen --key-type EC:prime256v1 --private --usage-sign").with_code(0);
    let sign = "--sign --mechanism ECDSA-SHA256 --input-file data --output-file signature";
    for trusted in ["issuing root", "root"] {
        trust(trusted);
        pkcs11_tool(sign).with_code(0);
        let verified =
            pkcs11_tool("--verify --mechanism ECDSA-SHA256 --input-file data --signature-file signature");
        assert!(verified.stdout.contains("Signature is valid"), "{trusted}: {}", verified.stdout);
    }
    trust("sibling root");
    let refused = pkcs11_tool(sign).with_code(1).stderr;
    assert!(refused.contains("unable to get local issuer certificate"), "{refused}");
}

/// Invalid intermediate CAs: the issuer, the extensions, openssl's options, and the expected error.
const INTERMEDIATES: [(&str, &str, &str, &str); 9] = [
    ("root", CA, "-sha1", "unsupported signature algorithm"),
    ("root", "", "", "invalid CA certificate"),
    ("root", "basicConstraints=CA:FALSE", "", "invalid CA certificate"),
    ("root", "keyUsage=keyCertSign", "", "invalid CA certificate"),
    ("root", "basicConstraints=CA:TRUE\nkeyUsage=digitalSignature", "", "invalid CA certificate"),
    ("root", "basicConstraints=CA:TRUE\n1.2.3=critical,ASN1:NULL", "", "unsupported extension 1.2.3"),
    (
        "root",
        "basicConstraints=CA:TRUE\nnameConstraints=permitted;dirName:d\n[d]\nO=x",
        "",
        "unsupported extension",
    ),
    ("last", CA, "", "path length constraint exceeded"),
    ("forged", CA, "", "Certificate signature failure"),
];

#[test]
fn a_wrong_expired_or_non_ca_issuer_is_refused_by_the_hsm_and_by_clients() {
    let fixture = Fixture::with_csr(1);
    certify(&fixture, "root", "root", CA, "");
    for extension in ["key", "crt"] {
        fs::rename(fixture.path(&format!("root.{extension}")), fixture.path(&format!("forged.{extension}")))
            .unwrap();
    }
    certify(&fixture, "root", "root", CA, "");
    certify(&fixture, "last", "root", "basicConstraints=CA:TRUE,pathlen:0", "");
    let der = |name: &str| load_only(&fixture.path(&format!("{name}.crt"))).unwrap();
    let root = Anchor::from_der(&der("root"), Path::new("root")).unwrap();
    let expired = ("root", CA, expired_dates(), "certificate has expired");
    for (issuer, extensions, options, reason) in INTERMEDIATES.into_iter().chain([expired]) {
        certify(&fixture, "issuing", issuer, extensions, options);
        sign(&fixture, "issuing", "");
        let chain = if issuer == "last" { "issuing last root" } else { "issuing root" };
        join(&fixture, chain);
        let refusal = fixture.initialize("cluster.crt", "chain.crt").unwrap_err();
        assert!(refusal.contains(reason), "{extensions} {options}: {refusal}");
        let presented: Vec<_> = chain.split(' ').map(der).collect();
        let error = root.check_through(&der("cluster"), &presented, now()).unwrap_err().to_string();
        assert!(error.contains(reason), "{extensions} {options}: {error}");
    }
    certify(&fixture, "issuing", "root", CA, "");
    certify(&fixture, "bare", "bare", "keyUsage=keyCertSign", "");
    let names: Vec<String> = (0..900).map(|number| format!("DNS:{number}.example.com")).collect();
    certify(&fixture, "large", "large", &format!("{CA}subjectAltName={}", names.join(",")), "");
    for (chain, reason) in [
        ("root issuing", "not a chain"),
        ("issuing last", "not a chain"),
        ("issuing last root", "not a chain"),
        ("last root", "unable to get local issuer"),
        ("root", "unable to get local issuer"),
        ("issuing root root root root", "at most 4"),
        ("bare", "not a CA certificate"),
        ("large", "larger than 16384 bytes"),
    ] {
        join(&fixture, chain);
        let refusal = fixture.initialize("cluster.crt", "chain.crt").unwrap_err();
        assert!(refusal.contains(reason), "{chain}: {refusal}");
    }
    join(&fixture, "issuing root");
    assert_eq!(fixture.initialize("cluster.crt", "chain.crt"), Ok(()));
}
