//! The Smithy RPC v2 CBOR protocol. No Python client speaks it, so these tests encode it themselves.

use ciborium::Value;

use crate::client::{Response, post, round_trip};
use crate::service::Service;

const HEADERS: [(&str, &str); 2] = [("smithy-protocol", "rpc-v2-cbor"), ("Content-Type", "application/cbor")];

pub(crate) fn path(operation: &str) -> String {
    format!("/service/BaldrApiService/operation/{operation}")
}

fn call(service: &Service, operation: &str, members: &[(&str, Value)]) -> (Response, Value) {
    let members = members.iter().map(|(name, value)| (Value::from(*name), value.clone()));
    let mut body = Vec::new();
    ciborium::into_writer(&Value::Map(members.collect()), &mut body).unwrap();
    call_with_body(service, operation, &body)
}

fn call_with_body(service: &Service, operation: &str, body: &[u8]) -> (Response, Value) {
    let response = round_trip(service.address, &post(&path(operation), &HEADERS, body));
    assert_eq!(response.header("content-type"), "application/cbor");
    assert_eq!(response.header("smithy-protocol"), "rpc-v2-cbor");
    assert_eq!(response.header("x-amzn-requestid").len(), 36);
    let value = ciborium::from_reader(response.body.as_slice()).unwrap();
    (response, value)
}

/// Returns the member at this path of nested structures.
fn member<'a>(value: &'a Value, names: &[&str]) -> &'a Value {
    names.iter().fold(value, |value, name| {
        let members = value.as_map().unwrap_or_else(|| panic!("{value:?}"));
        let found = members.iter().find(|(key, _)| key.as_text() == Some(name));
        found.map(|(_, value)| value).unwrap_or_else(|| panic!("no {name} in {value:?}"))
    })
}

fn exception(response: &(Response, Value)) -> (u16, &str) {
    (response.0.status, member(&response.1, &["__type"]).as_text().unwrap())
}

#[test]
fn a_response_uses_the_protocol_of_its_request() {
    let service = Service::open();
    let input = [("MaxResults", Value::from(2)), ("Unknown", Value::Null), ("NextToken", Value::Null)];
    let (response, value) = call(&service, "DescribeClusters", &input);
    assert_eq!(response.status, 200);
    assert_eq!(*member(&value, &["Clusters"]), Value::Array(vec![]));
    assert_eq!(call_with_body(&service, "DescribeClusters", b"").0.status, 200);
    // Clients may send maps and strings of indefinite length.
    let indefinite = b"\xbf\x6aMaxResults\x02\x7f\x64Next\x65Token\xff\xf6\xff";
    assert_eq!(call_with_body(&service, "DescribeClusters", indefinite).0.status, 200);
}

#[test]
fn timestamps_have_tag_1() {
    let service = Service::open();
    let subnets = Value::Array(vec!["subnet-0e358c43".into()]);
    let (response, value) =
        call(&service, "CreateCluster", &[("HsmType", "hsm1.medium".into()), ("SubnetIds", subnets)]);
    assert_eq!(response.status, 200, "{value:?}");
    let timestamp = member(&value, &["Cluster", "CreateTimestamp"]);
    let Value::Tag(1, seconds) = timestamp else { panic!("{timestamp:?}") };
    assert!(seconds.as_float().unwrap() > 1.7e9);
    let id = member(&value, &["Cluster", "ClusterId"]).as_text().unwrap();
    assert!(id.starts_with("cluster-"), "{id}");
}

#[test]
fn an_error_has_the_full_shape_name() {
    let service = Service::open();
    let missing = call(&service, "DeleteCluster", &[("ClusterId", "cluster-aaaaaaaaaaa".into())]);
    assert_eq!(exception(&missing), (400, "com.amazonaws.cloudhsmv2#CloudHsmResourceNotFoundException"));
    assert!(member(&missing.1, &["Message"]).as_text().unwrap().contains("cluster-aaaaaaaaaaa"));
    assert_eq!(
        exception(&call(&service, "Describe", &[])),
        (404, "com.amazonaws.cloudhsmv2#UnknownOperationException")
    );
    let malformed = (400, "com.amazonaws.cloudhsmv2#SerializationException");
    for body in [&b"\xa1"[..], b"\x80", b"\xa0\xa0", b"\xff", b"\xa1\x01\x01", b"{}"] {
        assert_eq!(exception(&call_with_body(&service, "DescribeClusters", body)), malformed, "{body:x?}");
    }
    let wrong_type = call(&service, "DeleteCluster", &[("ClusterId", Value::Bytes(vec![1]))]);
    assert_eq!(exception(&wrong_type), malformed);
}

/// A value of every RFC 8949 type that no input of the model uses.
const UNUSED_TYPES: [&[u8]; 14] = [
    b"\x42\x01\xff",
    b"\x5f\x41\x01\x40\xff",
    b"\xc1\x1a\x51\x4b\x67\xb0",
    b"\xc1\xfb\x41\xd4\x52\xd9\xec\x20\x00\x00",
    b"\xc3\x51\xff\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0",
    b"\xc4\x82\x21\x19\x6a\xb3",
    b"\xd8\x20\x61a",
    b"\x3b\xff\xff\xff\xff\xff\xff\xff\xff",
    b"\xf9\x7e\x00",
    b"\xf9\x3e\x00",
    b"\xf0",
    b"\xf8\xff",
    b"\xa1\x01\x41\x02",
    b"\x9f\xbf\x61a\x41\x00\xff\xf7\xff",
];

#[test]
fn an_unknown_member_is_skipped_whatever_its_type_and_a_known_one_is_not() {
    let service = Service::open();
    for value in UNUSED_TYPES {
        let with = |name: &[u8]| {
            call_with_body(
                &service,
                "DescribeClusters",
                &[b"\xbf", name, value, b"\x6aMaxResults\x02\xff"].concat(),
            )
        };
        assert_eq!(with(b"\x63New").0.status, 200, "{value:x?}");
        for known in [&b"\x69NextToken"[..], b"\x67Filters"] {
            let refused = (400, "com.amazonaws.cloudhsmv2#SerializationException");
            assert_eq!(exception(&with(known)), refused, "{value:x?}");
        }
    }
}

#[test]
fn values_of_indefinite_length_are_read() {
    let service = Service::open();
    let body = b"\xbf\x7f\x63Hsm\x60\x64Type\xff\x7f\x64hsm1\x67.medium\xff\
        \x69SubnetIds\x9f\x7f\x67subnet-\x680e358c43\xff\xff\xff";
    let (response, value) = call_with_body(&service, "CreateCluster", body);
    assert_eq!(response.status, 200, "{value:?}");
    assert_eq!(member(&value, &["Cluster", "HsmType"]).as_text(), Some("hsm1.medium"));
    for end in 1..body.len() {
        assert_eq!(call_with_body(&service, "CreateCluster", &body[..end]).0.status, 400, "{end}");
    }
}

#[test]
fn a_request_with_a_target_header_is_rejected() {
    let service = Service::open();
    for name in ["X-Amz-Target", "x-amzn-target"] {
        let headers = [HEADERS[0], HEADERS[1], (name, "BaldrApiService.DescribeClusters")];
        let response = round_trip(service.address, &post(&path("DescribeClusters"), &headers, b"\xa0"));
        assert_eq!((response.status, response.header("smithy-protocol")), (400, "rpc-v2-cbor"));
    }
}
