//! `crypto sign` and `crypto verify` with `--data-type digest`.

use data_encoding::{BASE64, HEXLOWER};

use super::{ALICE, Fixture};

#[test]
fn rsa_pkcs_warns_of_a_digest_without_its_digest_info() {
    let fixture = Fixture::new(1);
    let generate = "key generate-asymmetric-pair rsa --modulus-size-bits 2048 --public-exponent 65537 \
        --public-label public --private-label private --public-attributes verify=true --private-attributes sign=true";
    fixture.expect_ok(ALICE, &Vec::from_iter(generate.split(' ')));
    let digest = vec![7; 32];
    let sha256_prefix = HEXLOWER.decode(b"3031300d060960864801650304020105000420").unwrap();
    let digest_info = [sha256_prefix, digest.clone()].concat();

    for (data_type, data, warnings) in
        [("digest", &digest, 2), ("digest", &digest_info, 0), ("raw", &digest, 0)]
    {
        let data = BASE64.encode(data);
        let options =
            format!("rsa-pkcs --hash-function sha256 --data-type {data_type} --data {data} --key-filter");
        let mut session = fixture.session();
        session.log_in(ALICE);
        let signed = session.expect_ok(&format!("crypto sign {options} attr.label=private"));
        session.expect_ok(&format!(
            "crypto verify {options} attr.label=public --signature {}",
            signed["signature"]
        ));

        let stderr = session.0.end().with_code(0).stderr;
        assert_eq!(stderr.matches("bare digest").count(), warnings, "{options}: {stderr}");
    }
}
