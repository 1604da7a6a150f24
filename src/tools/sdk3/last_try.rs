//! Applies the rule of [`last_try`] to the logins of the two old tools.

use super::SessionCore;
use crate::tools::last_try;
use crate::tools::outcome::ErrorKind;
use client::cluster::{ServerError, ServerResult};
use protocol::Refusal;
use protocol::user::{ListUsers, UserRow, UserType};

impl SessionCore<'_> {
    /// Call this before a login on the servers of `scope`. If the login must not be sent, this function records that as
    /// the command's result, and fails with the reason.
    pub(crate) fn spare_last_try(
        &mut self,
        scope: &[usize],
        user_type: UserType,
        name: &str,
    ) -> Result<(), String> {
        if !self.cluster.only_reads() {
            return Ok(());
        }
        last_try::spare(&self.user_lists(scope), user_type, name).inspect_err(|reason| {
            self.result.fail(ErrorKind::Withheld, &format!("loginHSM failed: {reason}"));
        })
    }

    /// Call this with the responses to a login.
    pub(crate) fn count_down_tries(
        &mut self,
        responses: &[(usize, ServerResult<()>)],
        user_type: UserType,
        name: &str,
    ) {
        let is_counted =
            |(_, response): &&(usize, _)| *response == Err(ServerError::Refused(Refusal::LoginFailure));
        let refusing = Vec::from_iter(responses.iter().filter(is_counted).map(|(number, _)| *number));
        if self.cluster.only_reads() && !refusing.is_empty() {
            last_try::report_countdown(&self.user_lists(&refusing), user_type, name);
        }
    }

    /// Returns the users of each server that responds. An injected fault does not count these requests, because the
    /// same login sends none outside `check` and `record`.
    fn user_lists(&mut self, scope: &[usize]) -> Vec<Vec<UserRow>> {
        let read = async |cluster: &mut client::cluster::Cluster| cluster.read(scope, ListUsers).await;
        let responses = self.watched(async |cluster| cluster.uncounted(read).await);
        responses.unwrap_or_default().into_iter().flatten().collect()
    }
}
