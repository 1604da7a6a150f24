//! A minimal API client, and a snapshot of the account as that client sees it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};

use crate::model::{Backup, Call, Cluster, Id, REGIONS, Snapshot, State};

/// Returns the status and body, or `None` if the service exits before it responds.
pub(crate) fn call(address: &str, region: usize, operation: &str, input: &Value) -> Option<(u16, Value)> {
    let body = input.to_string();
    let region = REGIONS[region];
    let scope = format!("Credential=any/20260101/{region}/cloudhsm/aws4_request");
    let mut tcp = TcpStream::connect(address).ok()?;
    tcp.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let request = format!(
        "POST / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/x-amz-json-1.1\r\n\
         X-Amz-Target: BaldrApiService.{operation}\r\n\
         Authorization: AWS4-HMAC-SHA256 {scope}, SignedHeaders=host, Signature=0\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    tcp.write_all(request.as_bytes()).ok()?;
    let mut response = Vec::new();
    tcp.read_to_end(&mut response).ok()?;
    let response = String::from_utf8(response).ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, serde_json::from_str(body).ok()?))
}

/// Returns success or the exception's name, or `None` if the service exits before it responds.
pub(crate) fn send(
    address: &str,
    region: usize,
    api_call: &Call,
    anchor: &str,
) -> Option<Result<(), String>> {
    let (operation, input) = request(api_call, region, anchor);
    let (status, response) = call(address, region, operation, &input)?;
    Some(if status == 200 { Ok(()) } else { Err(response["__type"].as_str().unwrap().to_owned()) })
}

fn request(call: &Call, region: usize, anchor: &str) -> (&'static str, Value) {
    match call {
        Call::CreateCluster { source, .. } => {
            let mut input =
                json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43", "subnet-1e358c44"]});
            if let Some(source) = source {
                input["SourceBackupId"] = json!(source);
            }
            ("CreateCluster", input)
        }
        Call::ModifyCluster { cluster, days } => {
            let policy = json!({"Type": "DAYS", "Value": days});
            ("ModifyCluster", json!({"ClusterId": cluster, "BackupRetentionPolicy": policy}))
        }
        Call::DeleteCluster { cluster } => ("DeleteCluster", json!({"ClusterId": cluster})),
        Call::InitializeCluster { cluster, certificate, .. } => (
            "InitializeCluster",
            json!({"ClusterId": cluster, "SignedCert": certificate, "TrustAnchor": anchor}),
        ),
        Call::CreateHsm { cluster, zone } => {
            let zone = format!("{}{zone}", REGIONS[region]);
            ("CreateHsm", json!({"ClusterId": cluster, "AvailabilityZone": zone}))
        }
        Call::DeleteHsm { cluster, hsm } => ("DeleteHsm", json!({"ClusterId": cluster, "HsmId": hsm})),
        Call::CopyBackup { backup } => {
            ("CopyBackupToRegion", json!({"BackupId": backup, "DestinationRegion": REGIONS[1 - region]}))
        }
        Call::DeleteBackup { backup } => ("DeleteBackup", json!({"BackupId": backup})),
        Call::RestoreBackup { backup } => ("RestoreBackup", json!({"BackupId": backup})),
        Call::KeepBackup { backup, never_expires } => {
            ("ModifyBackupAttributes", json!({"BackupId": backup, "NeverExpires": never_expires}))
        }
        Call::Tag { resource, key, value } => {
            ("TagResource", json!({"ResourceId": resource, "TagList": [{"Key": key, "Value": value}]}))
        }
        Call::Untag { resource, key } => {
            ("UntagResource", json!({"ResourceId": resource, "TagKeyList": [key]}))
        }
    }
}

/// Returns the descriptions of a region's clusters, from all pages.
pub(crate) fn clusters(address: &str, region: usize) -> Vec<Value> {
    all(address, region, "DescribeClusters", "Clusters")
}

fn all(address: &str, region: usize, operation: &str, list: &str) -> Vec<Value> {
    let mut found = Vec::new();
    let mut input = json!({});
    loop {
        let (status, response) = call(address, region, operation, &input).unwrap();
        assert_eq!(status, 200, "{operation}: {response}");
        found.extend(response[list].as_array().unwrap().iter().cloned());
        match response.get("NextToken") {
            Some(token) => input["NextToken"] = token.clone(),
            None => return found,
        }
    }
}

/// Returns a snapshot of the account, or the first resource that is still in a transitional state.
pub(crate) fn snapshot(address: &str) -> Result<Snapshot, String> {
    let mut state = Snapshot::default();
    for region in 0..REGIONS.len() {
        for description in clusters(address, region) {
            if let Some(hsm) =
                description["Hsms"].as_array().unwrap().iter().find(|hsm| hsm["State"] != "ACTIVE")
            {
                return Err(hsm.to_string());
            }
            state.clusters.insert(text(&description["ClusterId"]), cluster(region, &description)?);
        }
        for description in all(address, region, "DescribeBackups", "Backups") {
            state.backups.insert(text(&description["BackupId"]), backup(region, &description)?);
        }
    }
    Ok(state)
}

fn cluster(region: usize, description: &Value) -> Result<Cluster, String> {
    let state = match description["State"].as_str().unwrap() {
        "UNINITIALIZED" => State::Uninitialized,
        "INITIALIZED" => State::Initialized,
        "ACTIVE" => State::Active,
        "DELETED" => State::Deleted,
        _ => return Err(description.to_string()),
    };
    let place = |hsm: &Value| (text(&hsm["AvailabilityZone"]), text(&hsm["EniIp"]));
    let hsms = description["Hsms"].as_array().unwrap().iter().map(|hsm| (text(&hsm["HsmId"]), place(hsm)));
    let source = description.get("SourceBackupId").map(text);
    let days = text(&description["BackupRetentionPolicy"]["Value"]);
    Ok(Cluster { region, state, source, days, tags: tags(description), hsms: hsms.collect() })
}

fn backup(region: usize, description: &Value) -> Result<Backup, String> {
    let is_deleted = match description["BackupState"].as_str().unwrap() {
        "READY" => false,
        "PENDING_DELETION" => true,
        _ => return Err(description.to_string()),
    };
    let never_expires = description["NeverExpires"].as_bool().unwrap();
    let cluster = text(&description["ClusterId"]);
    let copy_of = description.get("SourceBackup").map(text);
    Ok(Backup { region, cluster, copy_of, is_deleted, never_expires, tags: tags(description) })
}

fn tags(description: &Value) -> std::collections::BTreeMap<String, String> {
    let all = description["TagList"].as_array().unwrap().iter();
    all.map(|tag| (text(&tag["Key"]), text(&tag["Value"]))).collect()
}

fn text(value: &Value) -> Id {
    value.as_str().unwrap().to_owned()
}
