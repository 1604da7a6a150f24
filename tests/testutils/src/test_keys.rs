//! RSA and DSA keys generated in advance by openssl. `tests/keys/make` lists the kinds.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Mutex;

/// Returns the first private key of a kind, such as `rsa-4096`, as PKCS #8 in PEM.
pub fn pem_key(kind: &str) -> String {
    nth_pem_key(kind, 0)
}

/// Returns a 2048-bit RSA key. Within a test program, each name gets a different key.
pub fn rsa_key(name: &str) -> String {
    static NUMBERS: Mutex<BTreeMap<String, usize>> = Mutex::new(BTreeMap::new());
    let number = {
        let mut numbers = NUMBERS.lock().unwrap();
        let next = numbers.len();
        *numbers.entry(name.to_owned()).or_insert(next)
    };
    nth_pem_key("rsa-2048", number)
}

/// Returns the key with this zero-based index, for a test that needs several keys of a kind.
pub fn nth_pem_key(kind: &str, number: usize) -> String {
    let path = format!("{}/../keys/{kind}.pem", env!("CARGO_MANIFEST_DIR"));
    let keys = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    let Some(key) = keys.split_inclusive("-----END PRIVATE KEY-----\n").nth(number) else {
        panic!("{path} has too few keys: remove it, raise its count in tests/keys/make, and run that");
    };
    key.to_owned()
}
