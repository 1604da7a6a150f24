//! The three formats of configuration files. They lie in one folder under similar names, so people mix them up.

use serde_json::Value;

use super::lenient::Lenient;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Console,
    Client,
    Pkcs11,
}

/// Adds to a parser's `reason` which file is needed, if the text has a format that is not `accepted`.
pub(super) fn explain(text: &str, accepted: &[Format], reason: String) -> String {
    // The accepted ones come first: a file may have keys that its format does not know.
    let mut formats = accepted.iter().chain(&[Format::Console, Format::Client, Format::Pkcs11]);
    match formats.find(|format| format.matches(text)) {
        Some(found) if !accepted.contains(found) => {
            let needed: Vec<_> = accepted.iter().map(|format| format.usual_files()).collect();
            format!("{reason}: this file configures {}; use a {}", found.readers(), needed.join(" or "))
        }
        Some(_) | None => reason,
    }
}

impl Format {
    /// Whether the text is JSON with the key that only this format has.
    pub(super) fn matches(self, text: &str) -> bool {
        let key = match self {
            Self::Console => "servers",
            Self::Client => "client",
            Self::Pkcs11 => "clusters",
        };
        serde_json::from_str::<Value>(Lenient::read(text).json()).is_ok_and(|json| json.get(key).is_some())
    }

    fn readers(self) -> &'static str {
        match self {
            Self::Console => "cloudhsm_mgmt_util",
            Self::Client => "cloudhsm_client and key_mgmt_util",
            Self::Pkcs11 => "cloudhsm-cli or the PKCS #11 library",
        }
    }

    fn usual_files(self) -> &'static str {
        match self {
            Self::Console => "cloudhsm_mgmt_util.cfg",
            Self::Client => "cloudhsm_client.cfg",
            Self::Pkcs11 => "cloudhsm-cli.cfg or cloudhsm-pkcs11.cfg",
        }
    }
}
