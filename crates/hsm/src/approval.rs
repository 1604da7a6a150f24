//! Whether a request has the approvals that it needs.

use super::Case;
use super::permission::is_about;
use protocol::creation::{CreateKeys, KeySource};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::{Access, Refusal, Request};

/// The approval that a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Needed {
    pub(super) service: Service,
    /// 0 if it is not about a key.
    pub(super) key: KeyHandle,
    /// Always more than 1.
    pub(super) m: u8,
}

impl Case<'_> {
    /// The tokens by which a request is approved: one for each approval that it needs.
    pub(super) fn approvals(&self, request: &Request) -> Result<Vec<u32>, Refusal> {
        let approved = |needed: Needed| {
            if wrapping_key(request) != Some(needed.key) {
                return self.approved_token(needed).ok_or(Refusal::MxnAuthFailed);
            }
            // AWS counts wrapping as management of both keys. A token to use the wrapping key does, too, if it has enough
            // approvals for both.
            let token = |service| {
                let m =
                    self.hsm.m_of(service, needed.key).max(self.hsm.m_of(Service::ManageKey, needed.key))?;
                self.approved_token(Needed { service, m, ..needed })
            };
            token(Service::ManageKey).or_else(|| token(Service::UseKey)).ok_or(Refusal::MxnAuthFailed)
        };
        self.needed(request).into_iter().map(approved).collect()
    }

    pub(super) fn needed(&self, request: &Request) -> Vec<Needed> {
        let Some(service) = request.service() else { return Vec::new() };
        // Nobody has to ask others for a new password of their own.
        let is_own = self.user().is_ok_and(|(_, user)| is_about(request, user));
        if is_own && request.access() == Access::OfficerOrSelf {
            return Vec::new();
        }
        let keys = match service {
            Service::UseKey | Service::ManageKey => [request.key(), request.other_key()],
            Service::BackupByCu
            | Service::BackupByCo
            | Service::Cloning
            | Service::UserManagement
            | Service::MiscCo
            | Service::Cluster => [Some(KeyHandle(0)), None],
        };
        if keys == [None, None] {
            // An operation on a key that does not say which cannot be approved.
            return vec![Needed { service, key: KeyHandle(0), m: u8::MAX }];
        }
        let needed = |key| self.hsm.m_of(service, key).map(|m| Needed { service, key, m });
        keys.into_iter().flatten().filter_map(needed).collect()
    }
}

/// The key that wraps or unwraps another.
fn wrapping_key(request: &Request) -> Option<KeyHandle> {
    match request {
        Request::WrapKey(wrap) => Some(wrap.wrapping),
        Request::UnwrapKey(_)
        | Request::UnwrapByTemplate(_)
        | Request::CreateKeys(CreateKeys { source: KeySource::Unwrap(_), .. }) => request.key(),
        _ => None,
    }
}
