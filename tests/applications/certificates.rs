//! Certificates beside the keys: Java has a key only with its certificate.

use std::fs;

use testutils::needs;
use testutils::process::utf8;

use crate::PIN;
use crate::programs::Desk;

#[test]
fn keytool_and_jarsigner_use_a_key_whose_certificate_the_hsms_have() {
    needs!("engine", "java", "pkcs11-tool");
    let desk = Desk::with_key();
    desk.certify();
    desk.call("openssl", &["x509", "-in", "web.crt", "-outform", "DER", "-out", "web.der"]);
    let store = ["--write-object", "web.der", "--type", "cert", "--id", "01", "--label", "web"];
    desk.pkcs11_tool(&store);
    desk.pkcs11_tool(&["--read-object", "--type", "cert", "--id", "01", "--output-file", "again.der"]);
    assert_eq!(fs::read(desk.path("again.der")).unwrap(), fs::read(desk.path("web.der")).unwrap());

    let config = format!("name = CloudHSM\nlibrary = {}\nslotListIndex = 0\n", utf8(&desk.module));
    fs::write(desk.path("java.cfg"), config).unwrap();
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
    let listed = desk.call("keytool", &[&["-list"], &hsms[..]].concat()).stdout;
    assert!(listed.contains("web, PrivateKeyEntry"), "{listed}");
    desk.call("jar", &["--create", "--file", "app.jar", "data"]);
    desk.call("jarsigner", &[&hsms[..], &["app.jar", "web"]].concat());
    let verified = desk.call("jarsigner", &["-verify", "app.jar"]).stdout;
    assert!(verified.contains("jar verified"), "{verified}");

    desk.pkcs11_tool(&["--delete-object", "--type", "cert", "--id", "01"]);
    let listed = desk.call("keytool", &[&["-list"], &hsms[..]].concat()).stdout;
    assert!(listed.contains("0 entries"), "{listed}");
}
