//! Translation rules for the commands of `key_mgmt_util`.
//!
//! Each rule returns the `cloudhsm-cli` lines that replace an old command. If there is no exact replacement, the rule
//! records a *gap*: the reason, which becomes a TODO in the new script. An argument that a rule does not read from its
//! [`Words`] becomes a gap, too.
//!
//! `key_mgmt_util` takes key types, classes, curves and mechanisms as numbers, whereas `cloudhsm-cli` takes their
//! names.

use super::console::{ALL_KEYS, get_token, log_in};
use super::key_word::{IfUnknown, KeyWord};
use super::line::Line;
use super::source::Command;
use super::state::{PasswordUse, State};
use super::words::Words;
use super::{Rewrite, no_translation_reason};
use crate::tools::cli::class_name;
use crate::ui::hex;
use key_file::{public_key, type_of_public};
use protocol::key::KeyClass::{self, Private, Public, Secret};
use protocol::key::KeyType;
use protocol::key_id;
use protocol::user::UserType;

// The numbers that `key_mgmt_util` has for the classes of keys.
const PUBLIC_NUMBER: &str = "2";
const PRIVATE_NUMBER: &str = "3";
const SECRET_NUMBER: &str = "4";

/// Translates one command of `key_mgmt_util`.
pub(super) fn rule(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Rewrite {
    let without_arguments = |line: &str| {
        words.ignore_rest();
        vec![Line::new(line)]
    };
    let mut for_key = |line: Line, key| vec![state.with_key_filter(line, "--filter", key)];

    Rewrite::Same(match name {
        "help" | "listAttributes" | "listECCCurveIds" | "loginStatus" => {
            words.ignore_rest();
            return Rewrite::Needless("it only described the old tool");
        }
        "exit" => without_arguments("quit"),
        "logoutHSM" => without_arguments("logout"),
        "listUsers" | "getLoginFailureCount" => without_arguments("user list"),
        "getHSMInfo" => without_arguments("cluster hsm-info"),
        "listTokens" => without_arguments("quorum token-sign list"),
        "findSingleKey" | "getKeyInfo" => {
            for_key(Line::new("key list --verbose"), words.key("-k").or_else(IfUnknown::ListAll))
        }
        "getAttribute" => {
            words.ignore_rest();
            for_key(Line::new("key list --verbose"), words.key("-o").or_else(IfUnknown::ListAll))
        }
        "exportPubKey" | "getCaviumPrivKey" => {
            let encoding = if name == "exportPubKey" { "pem" } else { "reference-pem" };
            for_key(
                Line::new("key generate-file")
                    .with("--encoding", encoding)
                    .with("--path", words.text("-out")),
                words.key("-k").or_else(IfUnknown::NameClass),
            )
        }
        // Attribute 1 is `OBJ_ATTR_TOKEN`, and its new value is typed at a prompt. The value 1 turns a session key into
        // a token key.
        "setAttribute" if words.required("-a") == "1" && command.inputs == ["1"] => for_key(
            Line::new("key set-attribute --name token --value true"),
            words.key("-o").or_else(IfUnknown::Gap),
        ),
        "deleteKey" => {
            let lines = for_key(Line::new("key delete"), words.key("-k"));
            if let Some(key) = state.created_key(words.key("-k")) {
                key.is_deleted = true;
            }
            lines
        }
        _ => other_command(name, words, command, state),
    })
}

/// Translates the commands that `rule` does not handle itself, and records the keys that they create.
fn other_command(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let (created_classes, lines): (&[_], _) = match name {
        "loginHSM" if UserType::parse(words.required("-u")) == UserType::Cu => {
            let user = (UserType::Cu, words.text("-s").to_owned());
            let password = state.password(&user, PasswordUse::Login, words, command);
            return log_in(user, &password, state);
        }
        "getToken" => return get_token(words, ["-s", "-f", "-k"], state),
        "findKey" => return find_key(words, state),
        "wrapKey" => return wrap_key(words, state),
        "sign" | "verify" => return sign_or_verify(name, words, state),
        "genSymKey" => (&[Secret], generate_symmetric(words, state)),
        "genRSAKeyPair" => {
            let line = Line::new("key generate-asymmetric-pair rsa")
                .with("--modulus-size-bits", words.required("-m"));
            let line = line.with("--public-exponent", words.required("-e"));
            (
                &[Public, Private],
                generate_pair(
                    line,
                    [&["encrypt", "verify", "wrap"], &["decrypt", "sign", "unwrap"]],
                    words,
                    state,
                ),
            )
        }
        "genECCKeyPair" => match curve(words.required("-i")) {
            Some(curve) => {
                let line = Line::new("key generate-asymmetric-pair ec").with("--curve", curve);
                (&[Public, Private], generate_pair(line, [&["verify"], &["sign"]], words, state))
            }
            None => (&[Public, Private], state.record_gap("cloudhsm-cli has no keys on this curve")),
        },
        "importPubKey" => (&[Public], import_public_key(words, state)),
        "unWrapKey" => {
            let is_private_key = words.value("-kc") == Some(PRIVATE_NUMBER);
            (if is_private_key { &[Private] } else { &[Secret] }, unwrap_key(words, state))
        }
        _ => return state.record_gap(no_translation_reason(name)),
    };

    state.record_new_keys(created_classes, words.text("-l"), command);
    lines
}

/// Appends the options for session keys, sharing and quorum to a line that creates a key.
fn with_key_options(
    mut line: Line,
    words: &Words<'_>,
    state: &mut State,
    quorum_options: [&str; 2],
) -> Vec<Line> {
    if words.has("-sess") {
        line = line.and(["--session"]);
    }
    if let Some(ids) = words.value("-u") {
        line = line.and(["--share-crypto-users"]).and(state.shared_user_names(ids));
    }
    // The M value is the number of approvals that the key needs. Values below 2 mean that it needs none.
    if let Some(m) = words.value("-m_value").filter(|m| !matches!(*m, "0" | "1")) {
        for option in quorum_options {
            line = line.with(option, m);
        }
    }
    vec![line]
}

/// The options that together replace `-m_value`. `cloudhsm-cli` has one value for managing a key, and one for using it.
const QUORUM: [&str; 2] = ["--manage-key-quorum-value", "--use-key-quorum-value"];

/// The options that replace `-m_value` for the private key of a new pair.
const PRIVATE_QUORUM: [&str; 2] = ["--manage-private-key-quorum-value", "--use-private-key-quorum-value"];

/// Returns the attributes of a new key, with each of the `uses` set to true. The uses are spelled out because the old
/// tool allows them by default, and `cloudhsm-cli` does not.
fn attributes(uses: &[&str], class: KeyClass, words: &Words<'_>, state: &mut State) -> Vec<String> {
    let mut attributes: Vec<String> = uses.iter().map(|name| format!("{name}=true")).collect();
    if let Some(id) = words.value("-id") {
        attributes.push(id_attribute(id));
        state.note =
            Some("cloudhsm-cli accepts an id that is in use, so a second run creates a duplicate key");
    }
    if class != Public && words.has("-nex") {
        attributes.push("extractable=false".to_owned());
    }
    // The old tool's secret keys cannot sign or verify, whereas those of `cloudhsm-cli` can by default.
    if class == Secret {
        attributes.extend(["sign=false", "verify=false"].map(str::to_owned));
    }
    attributes
}

fn id_attribute(word: &str) -> String {
    format!("id={}", hex::format_bytes(&key_id::bytes(word)))
}

fn generate_symmetric(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let (kind, uses): (_, &[_]) = match words.required("-t") {
        "31" => ("aes", &["encrypt", "decrypt", "wrap", "unwrap"]),
        "16" => ("generic-secret", &[]),
        _ => return state.record_gap("cloudhsm-cli generates only AES keys and generic secrets"),
    };
    let line = Line::new("key generate-symmetric").and([kind]).with("--label", words.text("-l"));
    let line = line.with("--key-length-bytes", words.required("-s")).and(["--attributes"]);
    with_key_options(line.and(attributes(uses, Secret, words, state)), words, state, QUORUM)
}

/// Completes a line that generates a key pair, with the labels, attributes and options of both keys.
fn generate_pair(
    line: Line,
    [public_uses, private_uses]: [&[&str]; 2],
    words: &Words<'_>,
    state: &mut State,
) -> Vec<Line> {
    let line = line.with("--public-label", words.text("-l")).with("--private-label", words.text("-l"));
    let line = line.and(["--public-attributes"]).and(attributes(public_uses, Public, words, state));
    with_key_options(
        line.and(["--private-attributes"]).and(attributes(private_uses, Private, words, state)),
        words,
        state,
        PRIVATE_QUORUM,
    )
}

fn curve(number: &str) -> Option<&'static str> {
    lookup(number, &[("2", "prime256v1"), ("14", "secp384r1"), ("15", "secp521r1"), ("16", "secp256k1")])
}

fn lookup(number: &str, names: &[(&str, &'static str)]) -> Option<&'static str> {
    names.iter().find(|(known, _)| *known == number).map(|(_, name)| *name)
}

fn find_key(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let classes = [(PUBLIC_NUMBER, Public), (PRIVATE_NUMBER, Private), (SECRET_NUMBER, Secret)]
        .map(|(number, class)| (number, class_name(class)));
    let types =
        [("0", "rsa"), ("1", "dsa"), ("3", "ec"), ("16", "generic-secret"), ("21", "des3"), ("31", "aes")];
    let mut conditions = Vec::new();
    for (flag, attribute, names) in [
        ("-c", "class", &classes[..]),
        ("-t", "key-type", &types),
        // `-sess 0` finds token keys, and `-sess 1` finds session keys.
        ("-sess", "token", &[("0", "true"), ("1", "false")]),
    ] {
        let Some(number) = words.value(flag) else { continue };
        let Some(name) = lookup(number, names) else {
            return state.record_gap(format!("no filter has this value of {flag}"));
        };
        conditions.push(format!("attr.{attribute}={name}"));
    }
    conditions.extend(words.has("-l").then(|| format!("attr.label={}", words.text("-l"))));
    conditions.extend(words.value("-id").map(|word| format!("attr.{}", id_attribute(word))));
    conditions.extend(
        words.value("-kcv").map(|kcv| format!("attr.check-value=0x{}", kcv.trim_start_matches("0x"))),
    );
    let line = Line::new("key list").with("--max-items", ALL_KEYS);
    vec![if conditions.is_empty() { line } else { line.and(["--filter"]).and(conditions) }]
}

fn import_public_key(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let file = words.required("-f");
    let (class, uses): (_, &[_]) = match public_key(file).ok().and_then(|spki| type_of_public(&spki)) {
        Some(KeyType::Rsa) => ("rsa-public", &["encrypt", "verify", "wrap"]),
        Some(KeyType::Ec) => ("ec-public", &["verify"]),
        _ => {
            // The file may not exist yet, because an earlier command of the script writes it. So ask for a trial run of
            // the old script, after which the translation is repeated.
            state.needs_trial_run = true;
            return state.record_gap(
                "the file is not an RSA or EC public key here, and --key-type-class must say which it is",
            );
        }
    };
    let line = Line::new("key import pem").with("--path", file).with("--label", words.text("-l"));
    vec![
        line.with("--key-type-class", class)
            .and(["--attributes"])
            .and(attributes(uses, Public, words, state)),
    ]
}

/// Starts a wrap or unwrap line with the mechanism and its options. Also returns the wrapping key.
fn with_mechanism<'w>(command: &str, words: &Words<'w>, state: &mut State) -> Option<(Line, KeyWord<'w>)> {
    if !words.has("-noheader") {
        state.record_gap(
            "cloudhsm-cli neither writes nor reads a header with the key's attributes, as with -noheader",
        );
    }

    let names = [
        ("4", "aes-pkcs5-pad"),
        ("5", "aes-no-pad"),
        ("6", "aes-zero-pad"),
        ("7", "rsa-aes"),
        ("8", "rsa-oaep"),
        ("11", "cloudhsm-aes-gcm"),
        ("12", "rsa-pkcs"),
    ];
    // Here and below, a missing option gets the old tool's default.
    let Some(name) = lookup(words.value("-m").unwrap_or("4"), &names) else {
        state.record_gap("this mechanism has no equivalent with the same files");
        return None;
    };

    let line = Line::new(command).and([name]);
    let key = words.key("-w");
    let rsa_key = key.or_else(IfUnknown::NameClass);
    // The label of a pair suits no AES mechanism, in the old tool or in the new one.
    let aes_key = KeyWord { class_in_pair: None, ..key };
    Some(match name {
        "rsa-aes" | "rsa-oaep" => {
            let hashes = [("3", "sha256"), ("4", "sha384"), ("5", "sha512"), ("6", "sha224")];
            let hash = words.value("-t").and_then(|number| lookup(number, &hashes)).unwrap_or("sha1");
            (line.with("--hash-function", hash).with("--mgf", &format!("mgf1-{hash}")), rsa_key)
        }
        "rsa-pkcs" => (line, rsa_key),
        "cloudhsm-aes-gcm" => {
            let bytes = words.value("-tag_size").and_then(|bytes| bytes.parse::<u32>().ok()).unwrap_or(16);
            (line.with("--tag-length-bits", &bytes.saturating_mul(8).to_string()), aes_key)
        }
        _ => (line, aes_key),
    })
}

fn wrap_key(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let Some((line, wrapping_key)) = with_mechanism("key wrap", words, state) else { return Vec::new() };
    let line = state.with_key_filter(line, "--payload-filter", words.key("-k"));
    vec![state.with_key_filter(line, "--wrapping-filter", wrapping_key).with("--path", words.text("-out"))]
}

fn unwrap_key(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let Some((line, wrapping_key)) = with_mechanism("key unwrap", words, state) else { return Vec::new() };
    // `-kt` is the key's type, and `-kc` is its class.
    let (kind, class, uses): (_, _, &[_]) = match (words.value("-kt"), words.value("-kc")) {
        (Some("0"), Some(PRIVATE_NUMBER)) => ("rsa-private", Private, &["decrypt", "sign", "unwrap"]),
        (Some("3"), Some(PRIVATE_NUMBER)) => ("ec-private", Private, &["sign"]),
        (Some("16"), Some(SECRET_NUMBER)) => ("generic-secret", Secret, &[]),
        (Some("21"), Some(SECRET_NUMBER)) => ("des3", Secret, &["encrypt", "decrypt"]),
        (Some("31"), Some(SECRET_NUMBER)) => ("aes", Secret, &["encrypt", "decrypt", "wrap", "unwrap"]),
        _ => return state.record_gap("--key-type-class must name the type of the key"),
    };
    let line = state.with_key_filter(line, "--filter", wrapping_key).with("--data-path", words.text("-f"));
    let line = line.with("--label", words.text("-l")).with("--key-type-class", kind).and(["--attributes"]);
    with_key_options(line.and(attributes(uses, class, words, state)), words, state, QUORUM)
}

/// Translates `sign` or `verify`, whose `-m` selects both the scheme and the hash function. Each scheme has five
/// numbers, one for each hash function: 0 to 4 for PKCS #1 v1.5, 5 to 9 for PSS, and 15 to 19 for ECDSA.
fn sign_or_verify(name: &str, words: &Words<'_>, state: &mut State) -> Vec<Line> {
    // Each hash function with the length of its digest in bytes, which is also the length of the salt for PSS.
    let rsa_hashes = [("sha1", "20"), ("sha256", "32"), ("sha384", "48"), ("sha512", "64"), ("sha224", "28")];
    // The mechanisms for ECDSA have the hash functions in a different order.
    let [sha1, sha256, sha384, sha512, sha224] = rsa_hashes;
    let ecdsa_hashes = [sha1, sha224, sha256, sha384, sha512];

    let mechanism: usize = words.required("-m").parse().unwrap_or(usize::MAX);
    let (kind, hash) = match mechanism {
        0..5 => ("rsa-pkcs", rsa_hashes.get(mechanism)),
        5..10 => ("rsa-pkcs-pss", rsa_hashes.get(mechanism.saturating_sub(5))),
        _ => ("ecdsa", mechanism.checked_sub(15).and_then(|index| ecdsa_hashes.get(index))),
    };
    let Some((hash, salt_length)) = hash else { return state.record_gap(no_translation_reason(name)) };
    let line = state.with_key_filter(
        Line::new("crypto").and([name, kind]),
        "--key-filter",
        words.key("-k").or_else(IfUnknown::NameClass),
    );
    let mut line = line.with("--hash-function", hash).with("--data-path", words.text("-f"));
    if kind == "rsa-pkcs-pss" {
        line = line.with("--mgf", &format!("mgf1-{hash}")).with("--salt-length", salt_length);
    }
    match (name, kind) {
        // `crypto sign` prints the signature instead of writing a file. So `-out` is left unread, and becomes a gap.
        ("sign", _) => vec![line],
        (_, "ecdsa") => {
            state.record_gap("the old tool's ECDSA signatures are in DER, which cloudhsm-cli does not read")
        }
        _ => vec![line.with("--signature-path", words.text("-s"))],
    }
}
