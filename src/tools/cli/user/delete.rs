//! `user delete`, which names all obstacles if the HSMs refuse the deletion.

use clap::Args;

use super::{UserOptions, hsms_where};
use crate::tools::advice::{KeyQuorums, ObstacleWording, may_hide_obstacles, reset_credentials};
use crate::tools::cli::approval::ApprovalOption;
use crate::tools::cli::key::reference;
use crate::tools::cli::response::{CliResult, success};
use crate::tools::cli::session::Session;
use crate::ui::sanitize::shown;
use client::Error;
use protocol::Refusal;
use protocol::obstacles::ListObstacles;
use protocol::user::{DeleteUser, ForceDeleteUser};

#[derive(Args)]
pub(in crate::tools::cli) struct Delete {
    #[command(flatten)]
    user: UserOptions,
    /// Delete the user even if too few users remain for a key's quorum; nobody can approve for that key again
    #[arg(long)]
    abandon_keys: bool,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

impl Delete {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        self.approval_option.submit(session)?;
        let found = self.user.look_up(session)?;
        let hsms_without_user = hsms_where(&found, Option::is_none);
        if hsms_without_user == session.cluster().members() {
            return Err(Refusal::NoSuchUser.into());
        }

        let delete = DeleteUser { user_type: self.user.role.user_type(), name: self.user.username.clone() };
        let coverage = session.coverage;
        let deleted = session.wait(async |cluster| {
            if self.abandon_keys {
                cluster.change(&hsms_without_user, ForceDeleteUser(delete), coverage).await
            } else {
                cluster.change(&hsms_without_user, delete, coverage).await
            }
        });
        if matches!(deleted, Err(Error::Refused(refusal)) if may_hide_obstacles(refusal)) {
            let take_over = reset_credentials(&self.user.username, found.values().flatten());
            self.hint_at_obstacles(session, take_over + &session.cluster_option());
        }
        deleted.map_err(|error| session.describe(error, &[]))?;
        success(self.user.shown())
    }

    fn hint_at_obstacles(&self, session: &mut Session<'_>, take_over: String) {
        let name = &self.user.username;
        let user_type = self.user.role.user_type();
        let list = ListObstacles { user_type, name: name.clone() };
        let replies = session.wait(async |cluster| cluster.read_uncounted(list).await);

        let is_own_account = session
            .account()
            .is_some_and(|account| account.user_type == user_type && account.name.eq_ignore_ascii_case(name));
        let log_out = if is_own_account {
            "Another admin has to delete this account".to_owned()
        } else {
            format!(
                "An admin ends those logins in cloudhsm_mgmt_util: closeSessions {user_type} {}",
                shown(name)
            )
        };
        let wording = ObstacleWording {
            name,
            format_handle: reference,
            // This tool treats the cluster as one HSM.
            format_location: &|_| String::new(),
            log_out: Some(log_out),
            add_approver: "Another admin has to register a key first: user change-quorum token-sign register",
            take_over,
            keep_quorum:
                "Each owner first shares the key with another crypto-user; --abandon-keys gives up those \
                          approvals for good instead"
                    .to_owned(),
            delete_keys: "Delete those keys last, as their owner, with key delete".to_owned(),
        };
        let quorums = if self.abandon_keys { KeyQuorums::Abandoned } else { KeyQuorums::Kept };
        let lines = wording.lines(&replies, quorums);
        if !lines.is_empty() {
            session.console.hint(&lines.join("\n"));
        }
    }
}
