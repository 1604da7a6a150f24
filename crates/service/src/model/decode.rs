//! Decodes the input of an operation, and reports invalid members (fields) in AWS's wording.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use serde_path_to_error::{Path, Segment};

use crate::error::ApiError;

/// An invalid input, or the error of the operation that received it. `Type` means that a member has the wrong JSON
/// type. `Value` is every other error, including those of the operation itself.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum DecodeError {
    #[error("{reason} at '{place}'")]
    Type { place: String, reason: String },
    #[error(transparent)]
    Value(#[from] ApiError),
}

/// Decodes an input that must have the `required` members. Whether a request is in JSON or in CBOR, its `body` has been
/// read as a JSON value. That loses nothing, because no input has a timestamp or a blob.
///
/// # Errors
///
/// Returns [`DecodeError::Type`] for the first member of the wrong type, and [`ApiError::InvalidRequest`] for the first
/// one that is missing or violates a constraint.
pub fn decode<T: DeserializeOwned>(required: &[&str], body: &Value) -> Result<T, DecodeError> {
    let Value::Object(members) = body else {
        return Err(ApiError::invalid("the input is not a structure").into());
    };
    // A member that is null counts as absent.
    let given: Map<_, _> = members.clone().into_iter().filter(|(_, value)| !value.is_null()).collect();
    if let Some(missing) = required.iter().find(|name| !given.contains_key(**name)) {
        return Err(validation_error("null", &lower_first(missing), "Member must not be null").into());
    }
    let given = Value::Object(given);
    serde_path_to_error::deserialize(&given).map_err(|error| {
        let place = place(error.path());
        let reason = error.inner().to_string();
        // serde exposes the kind of error only through its message.
        if reason.starts_with("invalid type") {
            return DecodeError::Type { place, reason };
        }
        let wrong_value = value_at(&given, error.path()).map(quote).unwrap_or_default();
        let constraint = enum_constraint(&reason).unwrap_or(reason);
        validation_error(&wrong_value, &place, &constraint).into()
    })
}

/// Rewrites serde's message about an unknown variant in AWS's wording. Returns `None` for any other message.
///
/// ```text
/// serde: unknown variant `x`, expected `FIPS` or `NON_FIPS`
/// AWS:   Member must satisfy enum value set: [FIPS, NON_FIPS]
/// ```
fn enum_constraint(reason: &str) -> Option<String> {
    let (_, expected) = reason.strip_prefix("unknown variant")?.split_once(", expected ")?;
    // The variants are between backticks, so they are every second piece.
    let values: Vec<_> = expected.split('`').skip(1).step_by(2).collect();
    Some(format!("Member must satisfy enum value set: [{}]", values.join(", ")))
}

fn validation_error(value: &str, place: &str, constraint: &str) -> ApiError {
    ApiError::invalid(format!(
        "1 validation error detected: Value {value} at '{place}' failed to satisfy constraint: {constraint}"
    ))
}

/// Returns the value at a path.
fn value_at<'a>(mut value: &'a Value, path: &Path) -> Option<&'a Value> {
    for segment in path {
        value = match segment {
            Segment::Seq { index } => value.get(index)?,
            Segment::Map { key } => value.get(key)?,
            Segment::Enum { .. } | Segment::Unknown => return None,
        };
    }
    Some(value)
}

/// Quotes a value for a message, truncating long ones such as certificates.
fn quote(value: &Value) -> String {
    const MAX_CHARACTERS: usize = 100;
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match text.char_indices().nth(MAX_CHARACTERS) {
        Some((end, _)) => format!("'{}...'", text.get(..end).unwrap_or_default()),
        None => format!("'{text}'"),
    }
}

/// Formats a path as AWS does: `tagList.1.member.key` is the key of the first tag.
fn place(path: &Path) -> String {
    let segments = path.iter().map(|segment| match segment {
        Segment::Seq { index } => format!("{}.member", index.saturating_add(1)),
        Segment::Map { key } => lower_first(key),
        Segment::Enum { variant } => variant.clone(),
        Segment::Unknown => "?".to_owned(),
    });
    segments.collect::<Vec<_>>().join(".")
}

fn lower_first(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::{DecodeError, decode};
    use crate::model::cluster::CreateCluster;
    use crate::model::timestamp::Timestamp;

    fn validation_error(body: &serde_json::Value) -> String {
        decode::<CreateCluster>(&["HsmType", "SubnetIds"], body).unwrap_err().to_string()
    }

    #[test]
    fn a_wrong_member_is_named_as_aws_names_it() {
        let subnets = json!(["subnet-0e358c43"]);
        let error = validation_error(&json!({"HsmType": null, "SubnetIds": subnets}));
        assert_eq!(
            error,
            "1 validation error detected: Value null at 'hsmType' failed to satisfy constraint: Member must not be null"
        );

        let error =
            validation_error(&json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43", "x"]}));
        assert_eq!(
            error,
            "1 validation error detected: Value 'x' at 'subnetIds.2.member' failed to satisfy constraint: Member must \
             satisfy regular expression pattern: subnet-[0-9a-fA-F]{8,17}"
        );

        let error = validation_error(&json!({"HsmType": "hsm1.medium", "SubnetIds": []}));
        assert!(
            error.ends_with(
                "'subnetIds' failed to satisfy constraint: Member must have length greater than or equal to 1"
            ),
            "{error}"
        );

        for (member, values) in [("Mode", "FIPS, NON_FIPS"), ("NetworkType", "IPV4, DUALSTACK")] {
            let error =
                validation_error(&json!({"HsmType": "hsm1.medium", "SubnetIds": subnets, member: "x"}));
            let constraint = format!("constraint: Member must satisfy enum value set: [{values}]");
            assert!(error.ends_with(&constraint), "{error}");
        }

        let tag = json!({"Key": "a\u{e9}b", "Value": "<"});
        let error =
            validation_error(&json!({"HsmType": "hsm1.medium", "SubnetIds": subnets, "TagList": [tag]}));
        assert!(error.contains("Value '<' at 'tagList.1.member.value'"), "{error}");
    }

    #[test]
    fn a_wrong_type_is_a_distinct_error() {
        let wrong = [
            (
                json!({"HsmType": 3, "SubnetIds": []}),
                "invalid type: integer `3`, expected a string at 'hsmType'",
            ),
            (
                json!({"HsmType": "hsm1.medium", "SubnetIds": {}}),
                "invalid type: map, expected a sequence at 'subnetIds'",
            ),
        ];
        for (body, reason) in wrong {
            let error = decode::<CreateCluster>(&["HsmType", "SubnetIds"], &body).unwrap_err();
            assert_matches!(error, DecodeError::Type { .. });
            assert_eq!(error.to_string(), reason);
        }
    }

    #[test]
    fn a_timestamp_is_a_number_in_json_and_has_a_tag_in_cbor() {
        let timestamp = Timestamp(1_510_947_127_343_000);
        assert_eq!(serde_json::to_string(&timestamp).unwrap(), "1510947127.343");
        let mut cbor = Vec::new();
        ciborium::into_writer(&timestamp, &mut cbor).unwrap();
        assert_eq!(cbor[..2], [0xc1, 0xfb]);
    }
}
