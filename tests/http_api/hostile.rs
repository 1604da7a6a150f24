//! Oversized, slow and malformed requests get an error or a closed connection, and do not affect other clients.

use std::time::Duration;

use proptest::collection::vec;
use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop_oneof};
use proptest::sample::Index;
use proptest::test_runner::TestRunner;
use service::api::auth::AccessPolicy;
use service::api::limits::Limits;

use crate::cbor;
use crate::client::{Connection, get, post, round_trip};
use crate::json::request;
use crate::service::{SHORT_LIMITS, Service};

fn assert_healthy(service: &Service) {
    assert_eq!(connect_and_send(service, &get("/health")).response().unwrap().status, 200);
}

/// Opens a connection whose first bytes arrive within any timeout of the service.
fn connect_and_send(service: &Service, bytes: &[u8]) -> Connection {
    service.while_paused(|| {
        let mut connection = Connection::to(service.address);
        connection.send(bytes);
        connection
    })
}

#[test]
fn a_huge_body_is_refused() {
    let service = Service::open();
    let head = "POST / HTTP/1.1\r\nHost: a\r\nX-Amz-Target: BaldrApiService.CreateHsm\r\n\
        Content-Type: application/x-amz-json-1.1\r\n";
    let claimed = format!("{head}Content-Length: 1000000000000\r\n\r\n");
    let chunked = format!("{head}Transfer-Encoding: chunked\r\n\r\n");
    let chunk = format!("10000\r\n{}\r\n", "x".repeat(0x10000));
    for (head, piece) in [(claimed, "x".repeat(0x10000)), (chunked, chunk)] {
        let mut connection = Connection::to(service.address);
        connection.send(head.as_bytes());
        // Send at most 64 MiB. The service disconnects long before that.
        let sent = (0..1024).take_while(|_| connection.send(piece.as_bytes()).is_some()).count();
        assert!(sent < 1024);
        if let Some(response) = connection.response() {
            assert_eq!(response.exception(), (413, "RequestEntityTooLargeException".to_owned()));
        }
    }
    assert_healthy(&service);
}

#[test]
fn a_huge_head_is_refused() {
    let service = Service::open();
    let header = format!("x-long: {}\r\n", "x".repeat(1000));
    let mut connection = Connection::to(service.address);
    connection.send(b"GET / HTTP/1.1\r\n");
    let sent = (0..10_000).take_while(|_| connection.send(header.as_bytes()).is_some()).count();
    assert!(sent < 10_000);
    if let Some(response) = connection.response() {
        assert_eq!(response.status, 431);
    }
    assert_healthy(&service);
}

#[test]
fn a_head_may_have_64_kib() {
    let service = Service::open();
    let get = |bytes: usize| {
        format!("GET /health HTTP/1.1\r\nHost: localhost\r\nx-long: {}\r\n\r\n", "x".repeat(bytes))
    };
    assert_eq!(round_trip(service.address, get(65_000).as_bytes()).status, 200);
    for bytes in [66_000, 100_000] {
        let refusal = (431, "RequestHeaderFieldsTooLargeException".to_owned());
        assert_eq!(round_trip(service.address, get(bytes).as_bytes()).exception(), refusal);
    }
}

#[test]
fn slow_clients_are_disconnected() {
    let service = Service::start(AccessPolicy::Everybody, SHORT_LIMITS);
    let whole = request("DescribeClusters", "{}");
    let without_end = &whole[..whole.len() - 1];
    let beginnings: [&[u8]; 6] =
        [b"", b"P", b"POST / HTTP/1.1\r\n", b"GET /health HTTP/1.1\r\na: b", without_end, b""];
    // These exceed the connection limit, so the last ones are served only after the first have timed out.
    let mut slow = beginnings.map(|bytes| connect_and_send(&service, bytes));
    assert!(slow[..4].iter_mut().all(Connection::is_closed));
    assert_eq!(slow[4].response().unwrap().exception(), (408, "RequestTimeoutException".to_owned()));
    assert!(slow[5].is_closed());
    assert_healthy(&service);
}

#[test]
fn other_protocols_are_refused() {
    let service = Service::open();
    let tls = b"\x16\x03\x01\x00\xa5\x01\x00\x00\xa1\x03\x03";
    let smuggled = b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /health";
    for bytes in [
        &tls[..],
        b"\r\n\r\n\r\n",
        b"GET\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        smuggled,
    ] {
        let mut connection = Connection::to(service.address);
        connection.send(bytes);
        connection.send(b"\r\n\r\n");
        if let Some(response) = connection.response() {
            assert!((400..500).contains(&response.status), "{bytes:?}: {response:?}");
        }
    }
    assert_healthy(&service);
}

#[test]
fn a_foreign_host_header_is_refused_to_prevent_dns_rebinding() {
    let service = Service::open();
    let with_host = |host: &str| {
        let request = String::from_utf8(request("DescribeClusters", "{}")).unwrap();
        round_trip(service.address, request.replace("Host: localhost", &format!("Host: {host}")).as_bytes())
    };
    for host in ["localhost", "127.0.0.1:4225", "[::1]:4225", "aws.localhost:1", "10.0.0.1"] {
        assert_eq!(with_host(host).status, 200, "{host}");
    }
    for host in [
        "attacker.example",
        "attacker.example:4225",
        "localhost.attacker.example",
        "127.0.0.1.example",
        "",
        "a b",
    ] {
        assert_eq!(with_host(host).exception(), (403, "AccessDeniedException".to_owned()), "{host}");
    }
}

#[test]
fn arbitrary_bytes_get_a_response_or_a_closed_connection() {
    let limits =
        Limits { head: Duration::from_millis(200), body: Duration::from_millis(200), ..SHORT_LIMITS };
    let service = Service::start(AccessPolicy::Everybody, limits);
    let config = ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(300) };
    let bytes = prop_oneof![
        vec(any::<u8>(), 0..200),
        (operation(), vec(any::<u8>(), 0..100)).prop_map(|(name, body)| json(&name, &body)),
        (operation(), vec(any::<u8>(), 0..100)).prop_map(|(name, body)| smithy(&name, &body)),
        (operation(), authorization()).prop_map(|(name, header)| signed(&name, &header)),
        altered(),
    ];
    let outcome = TestRunner::new(config).run(&bytes, |bytes| {
        if let Some(response) = connect_and_send(&service, &bytes).response() {
            assert!((200..505).contains(&response.status));
        }
        Ok(())
    });
    outcome.unwrap();
    assert_healthy(&service);
}

fn operation() -> impl Strategy<Value = String> {
    prop_oneof![Just("DescribeClusters".to_owned()), Just("TagResource".to_owned()), "[A-Za-z]{0,12}"]
}

fn authorization() -> impl Strategy<Value = String> {
    let part = "[ -~]{0,20}";
    (part, part, part).prop_map(|(credential, headers, signature)| {
        format!("AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={headers}, Signature={signature}")
    })
}

fn json(name: &str, body: &[u8]) -> Vec<u8> {
    request(name, &String::from_utf8_lossy(body))
}

fn smithy(name: &str, body: &[u8]) -> Vec<u8> {
    let headers = [("smithy-protocol", "rpc-v2-cbor"), ("Content-Type", "application/cbor")];
    post(&cbor::path(name), &headers, body)
}

fn signed(name: &str, authorization: &str) -> Vec<u8> {
    let target = format!("BaldrApiService.{name}");
    post("/", &[crate::json::JSON, ("X-Amz-Target", &target), ("Authorization", authorization)], b"{}")
}

/// Generates a valid request with one byte changed.
fn altered() -> impl Strategy<Value = Vec<u8>> {
    (any::<Index>(), any::<u8>()).prop_map(|(at, byte)| {
        let mut bytes =
            request("DescribeClusters", "{\"MaxResults\": 2, \"Filters\": {\"states\": [\"ACTIVE\"]}}");
        let at = at.index(bytes.len());
        bytes[at] = byte;
        bytes
    })
}
