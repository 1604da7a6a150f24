//! The files that wrapKey writes, which anyone may have altered.

use protocol::wrapped_file::WrappedFile;

/// Checks that a decoded file round-trips.
pub(crate) fn run(bytes: &[u8]) {
    if let Ok(file) = WrappedFile::decode(bytes) {
        let again = file.encode().unwrap();
        assert_eq!(WrappedFile::decode(&again).unwrap(), file);
        assert!(again.ends_with(&file.wrapped));
    }
}
