//! `key delete`, `key set-attribute`, `key share` and `key unshare`

use clap::Args;
use serde::Serialize;

use super::make::check_label;
use super::{Chosen, Condition, attributes};
use crate::cli::answer::{Answer, Failure, done};
use crate::cli::approval::Approved;
use crate::cli::login::Role;
use crate::cli::session::Session;
use protocol::Refusal;
use protocol::attribute::Attribute;
use protocol::key::Sharing;

#[derive(Args)]
pub(super) struct Delete {
    #[command(flatten)]
    chosen: Chosen,
}

#[derive(Args)]
pub(super) struct SetAttribute {
    #[command(flatten)]
    chosen: Chosen,
    /// Name of the attribute to set
    #[arg(long)]
    name: String,
    /// New value: true, false, a label, or an id such as 0x01
    #[arg(long)]
    value: String,
    #[command(flatten)]
    approved: Approved,
}

#[derive(Args)]
pub(super) struct Share {
    #[command(flatten)]
    chosen: Chosen,
    /// Name of the user
    #[arg(long)]
    username: String,
    /// Role of the user
    #[arg(long)]
    role: Role,
    #[command(flatten)]
    approved: Approved,
}

#[derive(Serialize)]
pub(super) struct Message {
    pub(super) message: &'static str,
}

impl Delete {
    pub(super) fn run(&self, session: &mut Session<'_>) -> Answer {
        let key = Condition::single(session, &self.chosen.filter)?;
        session.run(async |cluster| cluster.delete(&key).await)?;
        done(Message { message: "Key deleted successfully" })
    }
}

impl SetAttribute {
    pub(super) fn run(&self, session: &mut Session<'_>) -> Answer {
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
        done(Message { message: "Attribute set successfully" })
    }

    fn approved_key(&self, session: &mut Session<'_>) -> Result<client::Key, Failure> {
        let key = self.chosen.find(session)?;
        self.approved.hand_in(session).map(|_| key)
    }
}

impl Share {
    pub(super) fn run(&self, session: &mut Session<'_>, sharing: Sharing) -> Answer {
        if self.role != Role::CryptoUser {
            return Err(Failure::new("A key is shared with crypto-users only"));
        }
        let key = self.chosen.find(session)?;
        self.approved.hand_in(session)?;
        let (message, invalid) = match sharing {
            Sharing::Share => (
                "Key shared successfully",
                "The key cannot be shared: it is public, a session's, the user's own, or shared with 7 users",
            ),
            Sharing::Unshare => ("Key unshared successfully", "The key is not shared with this user"),
        };
        let unknown = format!("User does not exist: crypto-user {}", self.username);
        let words = [(Refusal::InvalidInput, invalid), (Refusal::NoSuchUser, &unknown)];
        session.run_wording(&words, async |cluster| cluster.share(&key, &self.username, sharing).await)?;
        done(Message { message })
    }
}
