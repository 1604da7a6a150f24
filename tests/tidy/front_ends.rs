//! Front ends translate to the client's key operations, and build none of their requests themselves.

use std::path::Path;

use crate::files;
use crate::paths::paths;

/// The requests that `client::ops` builds, and the code that prepares their data or opens their responses.
const OWNED_BY_CLIENT: &str = "Sign Verify Authenticate VerifyCode Encrypt Decrypt WrapKey UnwrapKey UnwrapByTemplate \
    WrapHost UnwrapHost DeriveKey CreateKeys KeySource GenerateKey GenerateByTemplate CreatePublicKey \
    CreatePublicByTemplate GenerateRandom ReadAttributes InspectKey ReadPublicKey ReadKeyTemplates ecdsa sealing";

const FRONT_ENDS: [&str; 4] = ["src/tools/cli", "crates/jce/src", "crates/openssl/src", "crates/pkcs11/src"];

#[test]
fn front_ends_build_no_request_for_a_key_operation() {
    assert!(FRONT_ENDS.iter().all(|directory| !files(Path::new(directory), "rs").is_empty()));
    assert!(!uses("crates/client/src/ops").is_empty(), "the check finds nothing");
    assert_eq!(FRONT_ENDS.into_iter().flat_map(uses).collect::<Vec<_>>(), Vec::<String>::new());
}

/// Keeps the list from going stale when an item is renamed.
#[test]
fn the_listed_items_exist() {
    let sources =
        ["crates/protocol/src", "crates/crypto/src"].map(|directory| files(Path::new(directory), "rs"));
    let text: String = sources.into_iter().flatten().map(|(_, text)| text).collect();
    for name in OWNED_BY_CLIENT.split_whitespace() {
        let definitions =
            [format!("pub struct {name} "), format!("pub enum {name} "), format!("pub mod {name};")];
        assert!(definitions.iter().any(|definition| text.contains(definition)), "{name}");
    }
}

/// Returns each use of one of these items in a directory.
fn uses(directory: &str) -> Vec<String> {
    let is_owned = |path: &String| match path.split("::").collect::<Vec<_>>().as_slice() {
        // Importing a whole module of requests would hide the use.
        ["protocol", "key" | "cipher" | "wrap" | "creation" | "derivation" | "random"] => true,
        ["protocol" | "crypto", names @ ..] => {
            OWNED_BY_CLIENT.split_whitespace().any(|owned| names.contains(&owned))
        }
        _ => false,
    };
    let mut found = Vec::new();
    for (file, text) in files(Path::new(directory), "rs") {
        found.extend(
            paths(&file, &text)
                .into_iter()
                .filter(is_owned)
                .map(|path| format!("{}: {path}", file.display())),
        );
    }
    found
}
