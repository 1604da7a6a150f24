//! The `Authorization` header of Signature Version 4:
//! `AWS4-HMAC-SHA256 Credential=<key>/<date>/<region>/<service>/aws4_request, SignedHeaders=<a;b>, Signature=<hex>`.

use crate::api::http_error::HttpError;

/// A parsed `Authorization` header, not yet verified.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Authorization<'a> {
    pub(super) access_key: &'a str,
    pub(super) scope: Scope<'a>,
    /// The names of the signed headers, in lower case.
    pub(super) signed_headers: Vec<String>,
    /// The signature, in hexadecimal.
    pub(super) signature: &'a str,
}

/// The scope of a signing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Scope<'a> {
    /// A date such as `20150830`.
    pub(super) date: &'a str,
    pub(super) region: &'a str,
    pub(super) service: &'a str,
}

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

impl<'a> Authorization<'a> {
    pub(super) fn parse(header: &'a str) -> Result<Self, HttpError> {
        let parameters = header.trim().strip_prefix(ALGORITHM).filter(|rest| rest.starts_with([' ', ',']));
        let parameters = parameters.ok_or_else(|| {
            HttpError::IncompleteSignature(format!("Authorization header requires algorithm '{ALGORITHM}'."))
        })?;
        // Returns a parameter's first non-empty value.
        let value_of = |name: &str| {
            let pairs = parameters.split(',').filter_map(|parameter| parameter.trim().split_once('='));
            pairs.filter(|(key, _)| *key == name).map(|(_, value)| value).find(|value| !value.is_empty())
        };
        let credential = value_of("Credential");
        let signed_headers = value_of("SignedHeaders");
        let signature = value_of("Signature");
        let (Some(credential), Some(signed_headers), Some(signature)) =
            (credential, signed_headers, signature)
        else {
            let given =
                [("Credential", credential), ("SignedHeaders", signed_headers), ("Signature", signature)];
            return Err(missing_parameters_error(&given));
        };
        let (access_key, scope) = split_credential(credential)?;
        let signed_headers = signed_headers.split(';').map(str::to_ascii_lowercase).collect();
        Ok(Self { access_key, scope, signed_headers, signature })
    }

    /// Returns whether the signature covers a header. The header's name must be in lower case.
    pub(super) fn signs(&self, header: &str) -> bool {
        self.signed_headers.iter().any(|signed| signed == header)
    }
}

fn missing_parameters_error(parameters: &[(&str, Option<&str>)]) -> HttpError {
    let missing = parameters.iter().filter(|(_, value)| value.is_none());
    let sentences = missing.map(|(name, _)| format!("Authorization header requires '{name}' parameter."));
    HttpError::IncompleteSignature(sentences.collect::<Vec<_>>().join(" "))
}

/// Splits `<key>/<date>/<region>/<service>/aws4_request` into the access key and the scope. The parts are taken from
/// the end, because the key may contain a slash.
fn split_credential(credential: &str) -> Result<(&str, Scope<'_>), HttpError> {
    let parts: Vec<&str> = credential.rsplitn(5, '/').collect();
    match parts[..] {
        ["aws4_request", service, region, date, access_key] if !access_key.is_empty() => {
            Ok((access_key, Scope { date, region, service }))
        }
        _ => Err(HttpError::IncompleteSignature(
            "Credential must have exactly 5 slash-delimited elements, e.g. \
             keyid/date/region/service/aws4_request."
                .to_owned(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCOPE: Scope<'_> = Scope { date: "20150830", region: "us-east-1", service: "cloudhsm" };

    #[test]
    fn a_header_is_parsed_with_and_without_spaces() {
        for comma in [", ", ",", " , "] {
            let header = [
                "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/cloudhsm/aws4_request",
                "SignedHeaders=Host;x-amz-date",
                "Signature=5d67",
            ];
            let header = header.join(comma);
            let read = Authorization::parse(&header).unwrap();
            assert_eq!((read.access_key, read.scope, read.signature), ("AKIDEXAMPLE", SCOPE, "5d67"));
            assert_eq!(read.signed_headers, ["host", "x-amz-date"]);
        }
    }

    #[test]
    fn an_access_key_may_contain_slashes() {
        assert_eq!(split_credential("a/b/20150830/us-east-1/cloudhsm/aws4_request").unwrap(), ("a/b", SCOPE));
    }

    #[test]
    fn missing_parameters_are_named() {
        let error = |header: &str| Authorization::parse(header).unwrap_err().to_string();
        assert_eq!(
            error("AWS4-HMAC-SHA256 Credential=a, Signature="),
            "Authorization header requires 'SignedHeaders' parameter. Authorization header requires 'Signature' \
             parameter."
        );
        let other = "Authorization header requires algorithm 'AWS4-HMAC-SHA256'.";
        for header in ["", "Bearer token", "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA256X Credential=a"] {
            assert_eq!(error(header), other, "{header}");
        }
        for credential in ["a", "a/b/c/d", "/20150830/us-east-1/cloudhsm/aws4_request", "a/b/c/d/e"] {
            let header = format!("AWS4-HMAC-SHA256 Credential={credential},SignedHeaders=host,Signature=0");
            assert!(error(&header).starts_with("Credential must have exactly 5"), "{credential}");
        }
    }
}
