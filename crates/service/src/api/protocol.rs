//! The two protocols that AWS defines for the CloudHSM API: AWS JSON 1.1, which the CLI and most SDKs speak, and Smithy
//! RPC v2 CBOR.

use bytes::Bytes;
use serde::Serialize;
use serde_json::{Map, Value};

use super::cbor;
use super::http_error::HttpError;
use crate::account::operation::Encode;

/// The encoding of a request and its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    Json,
    Cbor,
}

impl Protocol {
    pub(super) const fn content_type(self) -> &'static str {
        match self {
            Self::Json => "application/x-amz-json-1.1",
            Self::Cbor => "application/cbor",
        }
    }

    /// Decodes a request body. An empty body is an empty structure.
    pub(super) fn read(self, body: &[u8]) -> Result<Value, HttpError> {
        if body.is_empty() {
            return Ok(Value::Object(Map::new()));
        }
        let value: Value = match self {
            Self::Json => serde_json::from_slice(body).map_err(malformed)?,
            Self::Cbor => cbor::read(body).map_err(malformed)?,
        };
        if value.is_object() { Ok(value) } else { Err(malformed("it is not a structure")) }
    }
}

impl Encode for Protocol {
    fn encode<T: Serialize>(&self, output: &T) -> Option<Bytes> {
        let mut body = Vec::new();
        match self {
            Self::Json => serde_json::to_writer(&mut body, output).ok()?,
            Self::Cbor => ciborium::into_writer(output, &mut body).ok()?,
        }
        Some(body.into())
    }
}

fn malformed(reason: impl std::fmt::Display) -> HttpError {
    HttpError::Serialization(format!("The body cannot be read: {reason}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn both_protocols_read_what_they_write() {
        let value = json!({"ClusterId": "cluster-a", "MaxResults": 3, "TagList": [{"Key": "a", "Value": "ü"}], "No": null});
        for protocol in [Protocol::Json, Protocol::Cbor] {
            let body = protocol.encode(&value).unwrap();
            assert_eq!(protocol.read(&body).unwrap(), value, "{protocol:?}");
            assert_eq!(protocol.read(b"").unwrap(), json!({}), "{protocol:?}");
        }
    }

    #[test]
    fn what_is_not_a_structure_is_refused() {
        let bodies: [(Protocol, &[u8]); 8] = [
            (Protocol::Json, b"{"),
            (Protocol::Json, b"[]"),
            (Protocol::Json, b"{} {}"),
            (Protocol::Json, b"\xff"),
            (Protocol::Cbor, b"\xa1"),
            (Protocol::Cbor, b"\x80"),
            (Protocol::Cbor, b"\xa0\xa0"),
            (Protocol::Cbor, b"\xa1\x01\x02"),
        ];
        for (protocol, body) in bodies {
            let error = protocol.read(body).unwrap_err();
            assert_eq!(error.name(), "SerializationException", "{protocol:?} {body:x?}");
        }
        let deep = [b"{\"a\":".repeat(100_000), b"{\"a\":".to_vec()].concat();
        assert!(Protocol::Json.read(&deep).is_err());
        assert!(Protocol::Cbor.read(&b"\xa1\x61a".repeat(100_000)).is_err());
    }

    #[test]
    fn a_string_of_any_claimed_length_takes_no_memory() {
        assert!(Protocol::Cbor.read(b"\x7b\x7f\xff\xff\xff\xff\xff\xff\xff").is_err());
        assert!(Protocol::Cbor.read(b"\xbb\x7f\xff\xff\xff\xff\xff\xff\xff").is_err());
        assert!(Protocol::Cbor.read(b"\xa1\x61a\x9b\x7f\xff\xff\xff\xff\xff\xff\xff").is_err());
    }
}
