//! Maps the commands of `cloudhsm_mgmt_util` and `key_mgmt_util` to their equivalents in `cloudhsm-cli`.

/// The `cloudhsm-cli` equivalent of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Successor {
    /// The equivalent command, with the old command's argument names in angle brackets.
    Is(&'static str),
    /// There is no equivalent. The text says what to do instead.
    Gone(&'static str),
}

use Successor::{Gone, Is};

const NO_SINGLE_SERVER: Successor = Gone("commands always address the whole cluster");
const CERTIFICATES: Successor = Gone("get the certificates from `aws cloudhsmv2 describe-clusters`");
const NO_MANUAL_COPY: Successor = Gone(
    "within a cluster, rerun the failed command; between clones, use `user replicate` or `key replicate`",
);
const NO_PLAINTEXT_EXPORT: Successor =
    Gone("keys are not exported in plaintext; use `key wrap` with an RSA public key");
const NO_PLAINTEXT_IMPORT: Successor =
    Gone("keys are not imported in plaintext; encrypt the key with an RSA public key, then use `key unwrap`");
const LIST_ONE_KEY: Successor = Is("key list --verbose --filter key-reference=<handle>");

/// The commands of both old tools. A name that they share has the same successor.
const SUCCESSORS: &[(&str, Successor)] = &[
    ("Error2String", Gone("errors are reported as text, not as codes")),
    (
        "IsValidKeyHandlefile",
        Gone("key reference files cannot be inspected; `key generate-file` creates them"),
    ),
    ("aesWrapUnwrap", Gone("files cannot be encrypted; use the PKCS #11 library")),
    ("approveToken", Gone("pass the signed token file to the command that needs it, with `--approval`")),
    ("changePswd", Is("user change-password --username <user-name> --role <role>")),
    ("closeSessions", Gone("the sessions of other users cannot be closed")),
    ("compareHSM", Gone("`user list` and `key list --verbose` report differences as inconsistent")),
    ("createUser", Is("user create --username <user-name> --role <role>")),
    ("delToken", Is("quorum token-sign delete --scope user")),
    ("deleteKey", Is("key delete --filter key-reference=<handle>")),
    ("deleteUser", Is("user delete --username <user-name> --role <role>")),
    ("enable_e2e", Gone("connections are always encrypted")),
    ("exSymKey", NO_PLAINTEXT_EXPORT),
    ("exit", Is("quit")),
    ("exportPrivateKey", NO_PLAINTEXT_EXPORT),
    (
        "exportPubKey",
        Is("key generate-file --encoding pem --path <key-file> --filter key-reference=<handle>"),
    ),
    ("extractMaskedObject", NO_MANUAL_COPY),
    ("findAllKeys", Is("key list")),
    ("findKey", Is("key list --filter attr.<name>=<value>")),
    ("findSingleKey", LIST_ONE_KEY),
    ("genDSAKeyPair", Gone("DSA keys are not supported")),
    ("genECCKeyPair", Is("key generate-asymmetric-pair ec --curve <curve>")),
    ("genPBEKey", Gone("PBE keys are not supported")),
    ("genRSAKeyPair", Is("key generate-asymmetric-pair rsa --modulus-size-bits <modulus length>")),
    ("genSymKey", Is("key generate-symmetric aes --key-length-bytes <key-size>")),
    ("getAttribute", LIST_ONE_KEY),
    (
        "getCaviumPrivKey",
        Is("key generate-file --encoding reference-pem --path <file> --filter key-reference=<handle>"),
    ),
    ("getCert", CERTIFICATES),
    ("getClusterInfo", NO_SINGLE_SERVER),
    ("getHSMInfo", Is("cluster hsm-info")),
    ("getKeyInfo", LIST_ONE_KEY),
    ("getLoginFailureCount", Is("user list")),
    ("getMValue", Is("quorum token-sign list-quorum-values")),
    ("getPartitionInfo", NO_SINGLE_SERVER),
    ("getToken", Is("quorum token-sign generate --service <service> --token <token-file>")),
    ("help", Is("help")),
    ("imSymKey", NO_PLAINTEXT_IMPORT),
    ("importPrivateKey", NO_PLAINTEXT_IMPORT),
    ("importPubKey", Is("key import pem --path <key-file> --label <label> --key-type-class <class>")),
    ("info", NO_SINGLE_SERVER),
    ("insertMaskedObject", NO_MANUAL_COPY),
    ("listAttributes", Gone("`key list --verbose` shows attributes by name")),
    ("listECCCurveIds", Gone("curves are selected by name; see `key generate-asymmetric-pair ec --help`")),
    ("listKeys", Is("key list")),
    ("listTokens", Is("quorum token-sign list")),
    ("listUsers", Is("user list")),
    ("loginHSM", Is("login --username <user-name> --role <role>")),
    ("loginStatus", Gone("with several clusters, the prompt shows the logged-in user")),
    ("logoutHSM", Is("logout")),
    ("quit", Is("quit")),
    (
        "registerQuorumPubKey",
        Is("user change-quorum token-sign register --public-key <public-key> --signed-token <token>"),
    ),
    ("server", NO_SINGLE_SERVER),
    ("setAttribute", Is("key set-attribute --filter key-reference=<handle> --name <name> --value <value>")),
    ("setMValue", Is("quorum token-sign set-quorum-value --service <service> --value <m>")),
    ("shareKey", Is("key share --filter key-reference=<handle> --username <user-name> --role crypto-user")),
    ("sign", Is("crypto sign <mechanism> --key-filter key-reference=<handle> --data-path <message file>")),
    ("syncHSM", NO_MANUAL_COPY),
    ("syncKey", NO_MANUAL_COPY),
    ("syncUser", NO_MANUAL_COPY),
    ("unWrapKey", Is("key unwrap <mechanism> --filter key-reference=<handle> --data-path <key-file>")),
    (
        "verify",
        Is("crypto verify <mechanism> --key-filter key-reference=<handle> --data-path <message-file>"),
    ),
    (
        "wrapKey",
        Is(
            "key wrap <mechanism> --payload-filter key-reference=<handle> --wrapping-filter key-reference=<handle>",
        ),
    ),
];

/// Looks up the successor of a command of either tool.
#[must_use]
pub(crate) fn successor(name: &str) -> Option<Successor> {
    SUCCESSORS.iter().find(|(old, _)| *old == name).map(|(_, successor)| *successor)
}

/// Returns the old commands that a `cloudhsm-cli` line replaces, each with the name of the new command. For
/// `user create --username bob`, that is `createUser` with `user create`.
pub(crate) fn predecessors(line: &str) -> impl Iterator<Item = (&'static str, String)> {
    SUCCESSORS.iter().filter_map(move |(old, successor)| {
        let Is(new) = successor else { return None };
        // The command's name is the words before its first option or placeholder.
        let name: Vec<_> = new.split(' ').take_while(|word| !word.starts_with(['-', '<'])).collect();
        line.split_whitespace().take(name.len()).eq(name.iter().copied()).then(|| (*old, name.join(" ")))
    })
}

#[cfg(test)]
mod tests {
    use super::{SUCCESSORS, successor};
    use crate::tools::{cmu, kmu};

    #[test]
    fn every_old_command_has_its_line_and_no_other() {
        let console = cmu::COMMANDS.iter().map(|command| command.name);
        let old: Vec<_> = console.chain(kmu::COMMANDS.iter().map(|command| command.name)).collect();
        for name in &old {
            assert!(successor(name).is_some(), "add {name} to SUCCESSORS in src/tools/advice/successor.rs");
        }
        assert!(SUCCESSORS.iter().all(|(name, _)| old.contains(name)));
    }
}
