//! Key files for import.

use key_file::{PrivateKeyFile, encode, parse_private_key, parse_public_key};

/// Checks that a parsed key round-trips, and that a public key is never accepted as a private one.
pub(crate) fn run(bytes: &[u8]) {
    if let Ok(PrivateKeyFile::Real(key)) = parse_private_key(bytes) {
        let again = parse_private_key(encode("PRIVATE KEY", &key.pkcs8).as_bytes());
        let Ok(PrivateKeyFile::Real(again)) = again else { panic!("a key became none") };
        assert!(again.pkcs8 == key.pkcs8 && again.key_type == key.key_type);
    }
    if let Ok(key) = parse_public_key(bytes) {
        assert_eq!(parse_public_key(encode("PUBLIC KEY", &key).as_bytes()).unwrap(), key);
        assert!(parse_private_key(encode("PUBLIC KEY", &key).as_bytes()).is_err());
    }
}
