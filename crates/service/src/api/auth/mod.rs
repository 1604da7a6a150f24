//! Authenticates API calls, and determines their region. The only place where a request names its region is the
//! credential scope of its signature, as in `Credential=<key>/<date>/<region>/cloudhsm/aws4_request`.

mod authorization;
pub mod caller;
pub mod credentials;
mod signature;
mod socket_owner;

use std::net::{IpAddr, SocketAddr};
use std::time::SystemTime;

use hyper::header::{AUTHORIZATION, HOST};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use tokio::task::spawn_blocking;

use super::http_error::HttpError;
use crate::model::names::Region;
use authorization::Authorization;
use caller::Caller;
use credentials::Credentials;

/// Checks the signatures of requests.
pub struct Authenticator {
    policy: AccessPolicy,
    /// The region of unsigned requests.
    default_region: Region,
}

/// The callers that the service accepts.
pub enum AccessPolicy {
    /// Any caller. Signatures are optional and are not verified.
    Everybody,
    /// Only the user of this machine who runs the service, and root. Signatures are optional and are not verified.
    ServiceUser,
    /// Only callers who sign with one of these credentials.
    Owners(Credentials),
}

impl Authenticator {
    /// Creates an authenticator that assigns unsigned requests to `default_region`.
    #[must_use]
    pub const fn new(policy: AccessPolicy, default_region: Region) -> Self {
        Self { policy, default_region }
    }

    /// Identifies the caller of a new connection, if the policy depends on that.
    pub(super) async fn identify(&self, client: SocketAddr, server: SocketAddr) -> Caller {
        match self.policy {
            AccessPolicy::ServiceUser => {
                spawn_blocking(move || Caller::of(client, server)).await.unwrap_or(Caller::Other)
            }
            AccessPolicy::Everybody | AccessPolicy::Owners(_) => Caller::Other,
        }
    }

    /// Authenticates a request and returns its region.
    pub(super) fn authenticate(
        &self,
        caller: Caller,
        request: &Parts,
        body: &[u8],
        now: SystemTime,
    ) -> Result<Region, HttpError> {
        let header = request.headers.get(AUTHORIZATION).map(|value| value.to_str().unwrap_or_default());
        match (header, &self.policy) {
            (_, AccessPolicy::ServiceUser) if caller != Caller::ServiceUser => Err(HttpError::OtherUser),
            (None, AccessPolicy::Everybody | AccessPolicy::ServiceUser) => {
                check_host(request)?;
                Ok(self.default_region.clone())
            }
            (None, AccessPolicy::Owners(_)) => Err(HttpError::MissingAuthenticationToken),
            (Some(header), policy) => {
                let signed = Authorization::parse(header)?;
                match policy {
                    AccessPolicy::Owners(known) => signature::verify(request, body, &signed, known, now)?,
                    AccessPolicy::Everybody | AccessPolicy::ServiceUser => check_host(request)?,
                }
                parse_region(signed.scope.region)
            }
        }
    }
}

/// Prevents DNS rebinding. If the service requires no credentials, a local program may call it, but a web page must
/// not. A page could do so by making its own host name resolve to this machine. The `Host` header would then have that
/// name, so only `localhost`, its subdomains and IP addresses are accepted.
fn check_host(request: &Parts) -> Result<(), HttpError> {
    let Some(host) = request.headers.get(HOST) else { return Ok(()) };
    let authority: Option<Authority> = host.to_str().ok().and_then(|host| host.parse().ok());
    let name = authority.as_ref().map(Authority::host).unwrap_or_default();
    let address = name.trim_matches(['[', ']']);
    if name == "localhost" || name.ends_with(".localhost") || address.parse::<IpAddr>().is_ok() {
        return Ok(());
    }
    Err(HttpError::OtherHost)
}

fn parse_region(name: &str) -> Result<Region, HttpError> {
    Region::parse(name).map_err(|_| {
        let sentence = format!("Credential should be scoped to a valid region, not '{name}'.");
        HttpError::InvalidSignature(sentence)
    })
}
