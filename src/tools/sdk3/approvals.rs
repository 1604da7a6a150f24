//! Describes the progress of the quorum approvals that an operation still needs.
//!
//! To get approvals, a user obtains a *token* from the HSM, and other users sign the token's file. A token is for one
//! *service*, which is a class of operations such as user management.

use protocol::key::KeyHandle;
use protocol::quorum::{Service, TokenInfo, TokenRow};

/// A token that this session has obtained, and the file to sign.
pub(crate) type IssuedToken = (TokenInfo, String);

/// The approval status of an operation that was rejected for lack of approvals.
pub(crate) struct ApprovalStatus<'a> {
    /// The number of approvals so far.
    count: usize,
    required: u8,
    /// The file that the approvers have to sign, or `None` if there is no token yet.
    file: Option<&'a str>,
}

impl<'a> ApprovalStatus<'a> {
    /// Returns the status of this session's token for a service and key. `tokens` are all tokens on the HSM; those of
    /// other sessions do not count, even if they belong to the same user.
    pub(crate) fn of_token(
        tokens: &[TokenRow],
        issued: &'a [IssuedToken],
        (service, key): (Service, KeyHandle),
    ) -> Option<Self> {
        let mut unexpired = tokens.iter().filter(|token| token.validity > 0);
        unexpired.find_map(|token| {
            let (_, file) = issued.iter().rev().find(|(about, _)| *about == token.about)?;
            let is_for_operation = (token.about.service, token.about.key) == (service, key);
            let count = token.approvers.len();
            let required = token.required;
            is_for_operation.then_some(Self { count, required, file: Some(file) })
        })
    }

    /// Returns the status of an operation that has no token yet.
    pub(crate) fn none_of(required: u8) -> Self {
        Self { count: 0, required, file: None }
    }

    /// Returns whether more approvals are needed.
    pub(crate) fn are_missing(&self) -> bool {
        self.count < usize::from(self.required)
    }

    /// Describes the status and the next step, given the tool's commands for getting a token and submitting signatures.
    pub(crate) fn advice(&self, get_token: &str, approve_token: &str) -> String {
        let Self { count, required, file } = self;
        let next = match file {
            None => get_token.to_owned(),
            Some(file) => {
                format!("others sign {file} (cloudhsm_mgmt_util sign --help), then {approve_token}")
            }
        };
        format!("{count} of {required} approvals; next: {next}")
    }
}

#[cfg(test)]
mod tests {
    use super::{ApprovalStatus, KeyHandle, Service, TokenInfo, TokenRow};

    fn token(id: u32, service: Service, validity: u32) -> TokenRow {
        let about = TokenInfo { id, service, node: 0, key: KeyHandle(0), user: "ann".to_owned() };
        TokenRow { about, validity, required: 3, approvers: vec!["ann".to_owned()] }
    }

    #[test]
    fn only_a_valid_matching_token_of_this_session_counts() {
        let wanted = Service::UserManagement;
        let other = Service::MiscCo;
        let hsm = [token(1, other, 9), token(2, wanted, 0), token(3, wanted, 9), token(4, wanted, 9)];
        let issued = |ids: &[u32]| -> Vec<_> {
            let own = hsm.iter().filter(|token| ids.contains(&token.about.id));
            own.map(|token| (token.about.clone(), format!("{}.token", token.about.id))).collect()
        };
        let advice = |ids: &[u32]| {
            let issued = issued(ids);
            Some(
                ApprovalStatus::of_token(&hsm, &issued, (wanted, KeyHandle(0)))?
                    .advice("getToken", "approveToken"),
            )
        };
        assert_eq!(advice(&[1, 2]), None);
        let signed =
            "1 of 3 approvals; next: others sign 4.token (cloudhsm_mgmt_util sign --help), then approveToken";
        assert_eq!(advice(&[1, 2, 4]).as_deref(), Some(signed));
        let none = ApprovalStatus::none_of(2).advice("getToken", "approveToken");
        assert_eq!(none, "0 of 2 approvals; next: getToken");
    }
}
