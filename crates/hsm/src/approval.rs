//! Checks that a request has the quorum approvals that it needs.
//!
//! A *service* is a class of operations that can require approvals, such as user management or the use of a key. A
//! session collects the approvals for one service and one key in a *token*.

use super::Context;
use super::permission::names_user;
use protocol::creation::{CreateKeys, KeySource};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::{Access, Refusal, Request};

/// One approval that a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RequiredApproval {
    pub(super) service: Service,
    /// The key, or 0 if the approval is not about a key.
    pub(super) key: KeyHandle,
    /// The number of approvers, which is always more than 1.
    pub(super) m: u8,
}

impl Context<'_> {
    /// Returns the IDs of the tokens that approve a request, one for each approval that the request needs.
    pub(super) fn approvals(&self, request: &Request) -> Result<Vec<u32>, Refusal> {
        let find_token = |required: RequiredApproval| {
            if wrapping_key(request) != Some(required.key) {
                return self.approved_token(required).ok_or(Refusal::MxnAuthFailed);
            }
            // AWS counts wrapping as management of both the wrapped key and the wrapping key. So a wrapping or
            // unwrapping key takes a token for management. A token for using the key is accepted too, if it has enough
            // approvals for both use and management.
            let token_for = |service| {
                let service_m = self.hsm.required_m(service, required.key);
                let management_m = self.hsm.required_m(Service::ManageKey, required.key);
                let m = service_m.max(management_m)?;
                self.approved_token(RequiredApproval { service, m, ..required })
            };
            token_for(Service::ManageKey).or_else(|| token_for(Service::UseKey)).ok_or(Refusal::MxnAuthFailed)
        };
        self.required_approvals(request).into_iter().map(find_token).collect()
    }

    pub(super) fn required_approvals(&self, request: &Request) -> Vec<RequiredApproval> {
        let Some(service) = request.service() else { return Vec::new() };
        // Changing one's own password needs no approval.
        let is_about_caller = self.user().is_ok_and(|(_, user)| names_user(request, user));
        if is_about_caller && request.access() == Access::OfficerOrSelf {
            return Vec::new();
        }
        let keys = if service.is_of_key() {
            [request.key(), request.other_key()]
        } else {
            [Some(KeyHandle(0)), None]
        };
        if keys == [None, None] {
            // A key operation that names no key must be refused, so it gets a requirement that no token can meet.
            return vec![RequiredApproval { service, key: KeyHandle(0), m: u8::MAX }];
        }
        let required = |key| self.hsm.required_m(service, key).map(|m| RequiredApproval { service, key, m });
        keys.into_iter().flatten().filter_map(required).collect()
    }
}

/// Returns the wrapping or unwrapping key of a request.
fn wrapping_key(request: &Request) -> Option<KeyHandle> {
    match request {
        Request::WrapKey(wrap) => Some(wrap.wrapping),
        Request::UnwrapKey(_)
        | Request::UnwrapByTemplate(_)
        | Request::CreateKeys(CreateKeys { source: KeySource::Unwrap(_), .. }) => request.key(),
        _ => None,
    }
}
