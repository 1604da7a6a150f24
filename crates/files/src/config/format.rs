//! Recognizes the three configuration formats. Their files share a directory and have similar names, so they are often
//! mixed up.

use serde_json::Value;

use super::lenient::Lenient;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    /// `cloudhsm_mgmt_util.cfg`
    Console,
    /// `cloudhsm_client.cfg`
    Client,
    /// `cloudhsm-pkcs11.cfg` and `cloudhsm-cli.cfg`
    Pkcs11,
}

/// Returns the error message for a text that a parser has rejected for `reason`. `accepted` lists the formats that the
/// program reads. If the text is in another format, the message also names the right file.
pub(super) fn explain(text: &str, accepted: &[Format], reason: String) -> String {
    // Try the accepted formats first, because a file may also contain keys of another format.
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
    /// Returns whether the text is JSON with the top-level key that identifies this format.
    pub(super) fn matches(self, text: &str) -> bool {
        let key = match self {
            Self::Console => "servers",
            Self::Client => "client",
            Self::Pkcs11 => "clusters",
        };
        serde_json::from_str::<Value>(Lenient::read(text).json()).is_ok_and(|json| json.get(key).is_some())
    }

    /// Returns the programs that read this format.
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
