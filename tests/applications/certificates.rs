//! Certificate objects, which Java needs in order to use a key.

use std::fs;

use testutils::needs;
use testutils::process::utf8;

use crate::PIN;
use crate::programs::Fixture;

#[test]
fn keytool_and_jarsigner_use_a_key_with_a_stored_certificate() {
    needs!("engine", "java", "pkcs11-tool");
    let fixture = Fixture::with_key();
    fixture.certify();
    fixture.call("openssl", &["x509", "-in", "web.crt", "-outform", "DER", "-out", "web.der"]);
    let store = ["--write-object", "web.der", "--type", "cert", "--id", "01", "--label", "web"];
    fixture.pkcs11_tool(&store);
    fixture.pkcs11_tool(&["--read-object", "--type", "cert", "--id", "01", "--output-file", "again.der"]);
    assert_eq!(fs::read(fixture.path("again.der")).unwrap(), fs::read(fixture.path("web.der")).unwrap());

    let config = format!("name = CloudHSM\nlibrary = {}\nslotListIndex = 0\n", utf8(&fixture.module));
    fs::write(fixture.path("java.cfg"), config).unwrap();
    let hsms = [
        "-keystore",
        "NONE",
        "-storetype",
        "PKCS11",
        "-addprovider",
        "SunPKCS11",
        "-providerArg",
        "java.cfg",
        "-storepass",
        PIN,
    ];
    let listed = fixture.call("keytool", &[&["-list"], &hsms[..]].concat()).stdout;
    assert!(listed.contains("web, PrivateKeyEntry"), "{listed}");
    fixture.call("jar", &["--create", "--file", "app.jar", "data"]);
    fixture.call("jarsigner", &[&hsms[..], &["app.jar", "web"]].concat());
    let verified = fixture.call("jarsigner", &["-verify", "app.jar"]).stdout;
    assert!(verified.contains("jar verified"), "{verified}");

    fixture.pkcs11_tool(&["--delete-object", "--type", "cert", "--id", "01"]);
    let listed = fixture.call("keytool", &[&["-list"], &hsms[..]].concat()).stdout;
    assert!(listed.contains("0 entries"), "{listed}");
}
