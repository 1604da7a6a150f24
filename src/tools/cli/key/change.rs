//! `key delete`, `key set-attribute`, `key share` and `key unshare`

use clap::Args;

use super::create::check_label;
use super::{Condition, KeyFilter, attributes, reference};
use crate::tools::Bearing;
use crate::tools::cli::approval::ApprovalOption;
use crate::tools::cli::login::Role;
use crate::tools::cli::response::{CliError, CliResult, success_with};
use crate::tools::cli::session::Session;
use crate::tools::cli::user_name::NameParser;
use protocol::Refusal;
use protocol::attribute::Attribute;
use protocol::key::Sharing;

#[derive(Args)]
pub(super) struct Delete {
    #[command(flatten)]
    key_filter: KeyFilter,
}

#[derive(Args)]
pub(super) struct SetAttribute {
    #[command(flatten)]
    key_filter: KeyFilter,
    /// Name of the attribute to set
    #[arg(long)]
    name: String,
    /// New value: true, false, a label, or an id such as 0x01
    #[arg(long)]
    value: String,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Args)]
pub(super) struct Share {
    #[command(flatten)]
    key_filter: KeyFilter,
    /// Name of the user
    #[arg(long, value_parser = NameParser)]
    username: String,
    /// Role of the user
    #[arg(long)]
    role: Role,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

impl Delete {
    pub(super) fn run(&self, session: &mut Session<'_>) -> CliResult {
        Condition::require_any(&self.key_filter.filter)?;
        let key = Condition::single(session, &self.key_filter.filter)?;
        session.run(async |cluster| cluster.delete(&key).await)?;
        success_with("message", "Key deleted successfully")
    }
}

impl SetAttribute {
    pub(super) fn run(&self, session: &mut Session<'_>) -> CliResult {
        Condition::require_any(&self.key_filter.filter)?;
        if let Some(amendment) = attributes::amendment(&self.name, &self.value)? {
            let key = self.approved_key(session)?;
            session.run(async |cluster| cluster.amend(&key, amendment).await)?;
        } else {
            let (attribute, value) = attributes::change(&self.name, &self.value)?;
            let key = self.approved_key(session)?;
            if attribute == Attribute::Label {
                check_label(session, &self.value)?;
            }
            session.run(async |cluster| cluster.set_attribute(&key, attribute, value).await)?;
        }
        success_with("message", "Attribute set successfully")
    }

    /// Finds the key, and then submits the approvers' signatures if `--approval` is given.
    fn approved_key(&self, session: &mut Session<'_>) -> Result<client::Key, CliError> {
        let key = self.key_filter.find(session)?;
        self.approval_option.submit(session)?;
        Ok(key)
    }
}

impl Share {
    pub(super) fn run(&self, session: &mut Session<'_>, sharing: Sharing) -> CliResult {
        Condition::require_any(&self.key_filter.filter)?;
        if self.role != Role::CryptoUser {
            return Err(CliError::new("A key is shared with crypto-users only"));
        }
        // An unshare that finds no key, no user or no share has nothing to do, as in a script's second run.
        let bearing_if_needless =
            if sharing == Sharing::Share { Bearing::Deletions } else { Bearing::Nothing };
        let Some(key) = Condition::single_or_none(session, &self.key_filter.filter)? else {
            session.result.bearing = bearing_if_needless;
            return Err(CliError::no_key());
        };
        let key = Condition::if_available(session, key)?;
        self.approval_option.submit(session)?;
        let (message, invalid_input) = match sharing {
            Sharing::Share => (
                "Key shared successfully",
                "The key cannot be shared: it is public, a session's, the user's own, or shared with 7 users",
            ),
            Sharing::Unshare | Sharing::UnshareIfShared => {
                ("Key unshared successfully", "The key is not shared with this user")
            }
        };
        let no_such_user = format!("User does not exist: crypto-user {}", self.username);
        let needed = format!(
            "Without this user, too few users could approve for key {} of {}; first share it with another crypto-user",
            reference(key.handle),
            session.account().map(|owner| owner.name).unwrap_or_default()
        );
        let messages = [
            (Refusal::InvalidInput, invalid_input),
            (Refusal::NoSuchUser, &no_such_user),
            (Refusal::KeyQuorumNeedsUser, &needed),
        ];
        let shared = session.wait(async |cluster| cluster.share(&key, &self.username, sharing).await);
        let is_needless = match shared {
            Err(client::Error::Refused(Refusal::NoSuchUser)) => session.cluster().unreached().0.is_empty(),
            _ => matches!(shared, Err(client::Error::Refused(Refusal::InvalidInput))),
        };
        if is_needless {
            session.result.bearing = bearing_if_needless;
        }
        shared.map_err(|error| session.describe(error, &messages))?;
        success_with("message", message)
    }
}
