//! A client for the `DescribeClusters` operation of `hsmd service`. The configure tools, which write the clients'
//! configuration files, use it to find the addresses of a cluster's HSMs from the cluster's ID.

use std::io;
use std::time::SystemTime;

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use hyper::Request;
use serde_json::{Value, json};

use crate::http::exchange;
use crate::model::names::{ClusterId, Region};
use crate::profile::{ProfileError, configured_region, variable};
use files::os_error_text;

/// The service and region in which to look up a cluster.
pub struct ClusterLookup {
    /// The service's URL. The default is the one in the environment, or else `http://127.0.0.1:4225`.
    pub endpoint: Option<String>,
    /// The region. The default is the one in the environment or the AWS profile, or else us-east-1.
    pub region: Option<Region>,
}

/// An error looking up a cluster's addresses.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum DescribeError {
    #[error(
        "{0}: not the address of an `hsmd service`, such as {DEFAULT_ENDPOINT}; AWS is not contacted, because its HSMs use another protocol"
    )]
    Endpoint(String),
    #[error("{0}: {error}; does `hsmd service` run there?", error = os_error_text(.1))]
    Unreachable(String, io::Error),
    #[error("the credentials of the environment cannot sign a request")]
    Credentials,
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error("{0}, from the environment or the AWS profile, is not the name of a region")]
    Region(String),
    #[error("{0}: {1}")]
    Refused(String, String),
    #[error("{0} has no HSM in {1}; `aws cloudhsmv2 create-hsm` creates one")]
    NoHsm(ClusterId, Region),
}

const DEFAULT_ENDPOINT: &str = "http://127.0.0.1:4225";

/// The region of a signed request, if neither the caller nor the environment nor the AWS profile names one.
const DEFAULT_REGION: &str = "us-east-1";

impl ClusterLookup {
    /// Returns the addresses of a cluster's HSMs in creation order.
    ///
    /// # Errors
    ///
    /// Fails if the service is unreachable or refuses, or the cluster has no HSM.
    pub fn addresses(&self, cluster: &ClusterId) -> Result<Vec<String>, DescribeError> {
        let endpoint = self.endpoint.clone();
        let endpoint = endpoint.or_else(|| variable(&["AWS_ENDPOINT_URL_CLOUDHSM_V2", "AWS_ENDPOINT_URL"]));
        let endpoint = endpoint.unwrap_or_else(|| DEFAULT_ENDPOINT.to_owned());
        let named_region = match &self.region {
            Some(region) => Some(region.as_str().to_owned()),
            None => configured_region()?,
        };
        let region = named_region.as_deref().unwrap_or(DEFAULT_REGION);
        let region = Region::parse(region).map_err(|_| DescribeError::Region(region.to_owned()))?;

        // Without credentials, the request is unsigned and names no region. The service then looks for the cluster in
        // its default region, which `hsmd service --region` sets.
        let credentials = environment_credentials();
        let is_unsigned = credentials.is_none();
        let mut description = describe(&endpoint, cluster, &region, credentials)?;

        // If the unsigned request found nothing, the cluster may be in the region that the user has named. A request
        // can name a region only in its signature, so ask again with a signed request. Made-up keys will do, because a
        // service that has answered an unsigned request verifies no signatures.
        if description.is_none() && is_unsigned && named_region.is_some() {
            let placeholder = Credentials::new("placeholder", "placeholder", None, None, "placeholder");
            description = describe(&endpoint, cluster, &region, Some(placeholder))?;
        }

        let description = description.unwrap_or_default();
        let hsms = description.get("Hsms").and_then(Value::as_array).into_iter().flatten();
        let addresses: Vec<_> =
            hsms.filter_map(|hsm| hsm.get("EniIp")?.as_str().map(str::to_owned)).collect();
        if addresses.is_empty() { Err(DescribeError::NoHsm(cluster.clone(), region)) } else { Ok(addresses) }
    }
}

/// Returns the credentials in the environment. An empty variable counts as unset.
fn environment_credentials() -> Option<Credentials> {
    let key = variable(&["AWS_ACCESS_KEY_ID"])?;
    let secret = variable(&["AWS_SECRET_ACCESS_KEY"])?;
    Some(Credentials::new(key, secret, variable(&["AWS_SESSION_TOKEN"]), None, "environment"))
}

/// Sends one request, and returns the cluster's description, or `None` if the response has no such cluster.
fn describe(
    endpoint: &str,
    cluster: &ClusterId,
    region: &Region,
    credentials: Option<Credentials>,
) -> Result<Option<Value>, DescribeError> {
    // The endpoint must have the form `http://HOST:PORT`, with nothing but slashes after it.
    let host = endpoint.strip_prefix("http://").map(|rest| rest.trim_end_matches('/'));
    let host = host.filter(|host| host.contains(':') && !host.contains('/'));
    let host = host.ok_or_else(|| DescribeError::Endpoint(endpoint.to_owned()))?;

    let body = json!({ "Filters": { "clusterIds": [cluster] } }).to_string();
    let request = request(host, body, region, credentials)?;
    let response =
        exchange(host, request).map_err(|error| DescribeError::Unreachable(endpoint.to_owned(), error))?;

    let document: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    if !response.status().is_success() {
        let message = document.get("Message").or_else(|| document.get("message")).and_then(Value::as_str);
        let message = message.unwrap_or("the request was refused");
        return Err(DescribeError::Refused(endpoint.to_owned(), message.to_owned()));
    }
    // Another program may listen there, and its response says nothing about the cluster.
    let clusters = document.get("Clusters").ok_or_else(|| DescribeError::Endpoint(endpoint.to_owned()))?;
    Ok(clusters.get(0).cloned())
}

/// Builds the request, and signs it for the region if there are credentials. An unsigned request names no region.
fn request(
    host: &str,
    body: String,
    region: &Region,
    credentials: Option<Credentials>,
) -> Result<Request<String>, DescribeError> {
    let headers = [
        ("host", host),
        ("content-type", "application/x-amz-json-1.1"),
        // `BaldrApiService` is the name of the CloudHSM API in AWS's protocol.
        ("x-amz-target", "BaldrApiService.DescribeClusters"),
    ];
    let mut request = Request::post("/");
    for (name, value) in headers {
        request = request.header(name, value);
    }

    if let Some(credentials) = credentials {
        let identity = credentials.into();
        let signing_instructions = SigningParams::builder()
            .identity(&identity)
            .region(region.as_str())
            .name("cloudhsm")
            .time(SystemTime::now())
            .settings(SigningSettings::default())
            .build()
            .ok()
            .and_then(|parameters| {
                let url = format!("http://{host}/");
                let body = SignableBody::Bytes(body.as_bytes());
                let request = SignableRequest::new("POST", &url, headers.into_iter(), body).ok()?;
                Some(sign(request, &parameters.into()).ok()?.into_parts().0)
            });
        for (name, value) in signing_instructions.ok_or(DescribeError::Credentials)?.headers() {
            request = request.header(name, value);
        }
    }

    request.body(body).map_err(|_| DescribeError::Endpoint(format!("http://{host}")))
}
