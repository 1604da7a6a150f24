//! AWS JSON 1.1, as the CLI and boto3 speak it.

use serde_json::json;

use crate::client::{Connection, Response, get, post, round_trip};
use crate::service::Service;

pub(crate) const JSON: (&str, &str) = ("Content-Type", "application/x-amz-json-1.1");

pub(crate) fn request(operation: &str, body: &str) -> Vec<u8> {
    let target = format!("BaldrApiService.{operation}");
    post("/", &[JSON, ("X-Amz-Target", &target)], body.as_bytes())
}

fn call(service: &Service, operation: &str, body: &str) -> Response {
    round_trip(service.address, &request(operation, body))
}

#[test]
fn a_response_uses_the_protocol_of_its_request() {
    let service = Service::open();
    for body in ["{}", "", "{\"MaxResults\":25,\"NextToken\":null,\"Unknown\":[{}]}"] {
        let response = call(&service, "DescribeClusters", body);
        assert_eq!((response.status, response.json()), (200, json!({"Clusters": []})), "{body}");
        assert_eq!(response.header("content-type"), JSON.1);
        assert_eq!(response.header("x-amzn-requestid").len(), 36);
    }
}

#[test]
fn a_connection_serves_several_calls() {
    let service = Service::open();
    let mut connection = Connection::to(service.address);
    let mut round_trip = |bytes: &[u8]| connection.round_trip(bytes).unwrap();
    let first = round_trip(&request("DescribeClusters", "{}"));
    let second = round_trip(&request("DescribeBackups", "{}"));
    assert_eq!((first.json(), second.json()), (json!({"Clusters": []}), json!({"Backups": []})));
    assert_ne!(first.header("x-amzn-requestid"), second.header("x-amzn-requestid"));
    assert_eq!(round_trip(&get("/health")).text(), "ok\n");
}

#[test]
fn account_errors_are_the_models_exceptions() {
    let service = Service::open();
    let response = call(&service, "DeleteCluster", "{\"ClusterId\":\"cluster-aaaaaaaaaaa\"}");
    assert_eq!(response.exception(), (400, "CloudHsmResourceNotFoundException".to_owned()));
    assert!(response.json()["Message"].as_str().unwrap().contains("cluster-aaaaaaaaaaa"));
    let response = call(&service, "DeleteCluster", "{}");
    let message = "1 validation error detected: Value null at 'clusterId' failed to satisfy constraint: Member must not \
        be null";
    let expected = json!({"__type": "CloudHsmInvalidRequestException", "Message": message});
    assert_eq!((response.status, response.json()), (400, expected));
}

#[test]
fn protocol_errors_are_the_common_exceptions() {
    let service = Service::open();
    let exception = |request: &[u8]| {
        let response = round_trip(service.address, request);
        assert_eq!(response.header("x-amzn-requestid").len(), 36);
        assert!(response.json()["message"].is_string());
        response.exception()
    };
    let unknown = (404, "UnknownOperationException".to_owned());
    assert_eq!(exception(&request("Describe", "{}")), unknown);
    assert_eq!(exception(&request("describeClusters", "{}")), unknown);
    assert_eq!(exception(&post("/", &[JSON], b"{}")), unknown);
    assert_eq!(exception(&get("/")), unknown);
    assert_eq!(exception(&get("/other")), unknown);
    let target = ("X-Amz-Target", "BaldrApiService.DescribeClusters");
    let unsupported = (415, "UnsupportedMediaTypeException".to_owned());
    assert_eq!(exception(&post("/", &[target], b"{}")), unsupported);
    assert_eq!(exception(&post("/", &[target, ("Content-Type", "application/json")], b"{}")), unsupported);
    let malformed = (400, "SerializationException".to_owned());
    for body in [
        "{",
        "[]",
        "\"\"",
        "null",
        "{}{}",
        "{\"MaxResults\":\"2\"}",
        "{\"Filters\":[]}",
        "{\"MaxResults\":2.5}",
    ] {
        assert_eq!(exception(&request("DescribeClusters", body)), malformed, "{body}");
    }
}

#[test]
fn the_metrics_count_calls() {
    let service = Service::open();
    call(&service, "DescribeClusters", "{}");
    call(&service, "DescribeClusters", "{}");
    call(&service, "DescribeClusters", "{");
    let response = round_trip(service.address, &get("/metrics"));
    assert_eq!(response.header("content-type"), "application/openmetrics-text; version=1.0.0; charset=utf-8");
    let page = response.text();
    let row = |operation: &str, outcome: &str| {
        let labels = format!("operation=\"{operation}\",outcome=\"{outcome}\"");
        let row = format!("hsmd_service_calls_total{{{labels}}} ");
        page.lines().find_map(|line| line.strip_prefix(&row)).map(str::to_owned)
    };
    assert_eq!(row("DescribeClusters", "ok").unwrap(), "2", "{page}");
    assert_eq!(row("DescribeClusters", "refused").unwrap(), "1", "{page}");
    assert_eq!(row("DeleteResourcePolicy", "failed").unwrap(), "0", "{page}");
    assert!(page.contains("hsmd_service_hsms{state=\"DEGRADED\"} 0\n"), "{page}");
    assert_eq!(page.matches("# EOF").count(), 1, "{page}");
    assert!(page.ends_with("# EOF\n"), "{page}");
}

#[test]
fn shutdown_does_not_wait_for_idle_connections() {
    let mut service = Service::open();
    let mut idle = Connection::to(service.address);
    idle.round_trip(&request("DescribeClusters", "{}")).unwrap();
    let mut silent = Connection::to(service.address);
    service.stop();
    assert!(idle.is_closed());
    assert!(silent.is_closed());
}
