//! The options and steps that are shared by the commands that generate, import or unwrap keys.

use clap::Args;

use super::view::{KeyView, UserNames, view};
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use crate::tools::cli::user_name::NameParser;
use crate::tools::outcome::Effect;
use client::ops::{NewKey, Usage};
use client::{Connection, Error};
use protocol::Refusal;
use protocol::creation::Property;
use protocol::key::{KeyClass, Lifetime};
use protocol::restriction::Rule;

/// The lifetime and the shared users of a new key.
#[derive(Default, Args)]
pub(super) struct CreationOptions {
    /// Create a session key, which is deleted when the session ends
    #[arg(long)]
    session: bool,
    /// Crypto users to share the secret or private key with
    #[arg(long, num_args = 0.., value_parser = NameParser)]
    share_crypto_users: Vec<String>,
}

impl CreationOptions {
    pub(super) fn lifetime(&self) -> Lifetime {
        if self.session { Lifetime::Session } else { Lifetime::Token }
    }
}

/// The quorum values of a new secret or unwrapped key.
#[derive(Args)]
pub(super) struct Quorum {
    /// Approvals required to manage the key, 2 to 8
    #[arg(long)]
    manage_key_quorum_value: Option<u8>,
    /// Approvals required to use the key, 2 to 8
    #[arg(long)]
    use_key_quorum_value: Option<u8>,
}

/// The quorum values of a new private key.
#[derive(Args)]
pub(super) struct PrivateQuorum {
    /// Approvals required to manage the private key, 2 to 8
    #[arg(long)]
    manage_private_key_quorum_value: Option<u8>,
    /// Approvals required to use the private key, 2 to 8
    #[arg(long)]
    use_private_key_quorum_value: Option<u8>,
}

/// The numbers of users who must approve the management and the use of a key.
#[derive(Clone, Copy)]
pub(super) struct QuorumValues {
    manage: u8,
    usage: u8,
}

impl Quorum {
    pub(super) fn values(&self) -> Result<Option<QuorumValues>, CliError> {
        QuorumValues::parse(self.manage_key_quorum_value, self.use_key_quorum_value)
    }
}

impl PrivateQuorum {
    pub(super) fn values(&self) -> Result<Option<QuorumValues>, CliError> {
        QuorumValues::parse(self.manage_private_key_quorum_value, self.use_private_key_quorum_value)
    }
}

impl QuorumValues {
    fn parse(manage: Option<u8>, usage: Option<u8>) -> Result<Option<Self>, CliError> {
        match (manage, usage) {
            (None, None) => Ok(None),
            (Some(manage @ 2..), Some(usage @ 2..)) => Ok(Some(Self { manage, usage })),
            _ => Err(CliError::new(
                "The manage key and use key quorum values must be set to a value greater than 1",
            )),
        }
    }

    /// Returns the values as properties of the new key. `Quorum` alone sets both values. So
    /// `UseQuorum` is added only if the values differ.
    fn properties(self) -> impl Iterator<Item = Property> {
        let usage = (self.usage != self.manage).then_some(Property::UseQuorum(self.usage));
        [Property::Quorum(self.manage)].into_iter().chain(usage)
    }
}

/// The longest label that [`Rule::LabelLength`] allows.
const MAX_LABEL_CHARS: usize = 127;

/// Refuses a label that is too long for the cluster's type.
pub(super) fn check_label(session: &Session<'_>, label: &str) -> Result<(), CliError> {
    if label.chars().count() > MAX_LABEL_CHARS { session.enforce(Rule::LabelLength) } else { Ok(()) }
}

/// Creates keys by calling `create`, and returns their descriptions.
///
/// `new_keys` is one key, or a pair with the public key first. The shared users and the quorum values apply only to the
/// last key, which in a pair is the private key.
pub(super) fn create_keys<const N: usize>(
    session: &mut Session<'_>,
    mut new_keys: [(KeyClass, NewKey); N],
    creation: &CreationOptions,
    quorum: Option<QuorumValues>,
    create: impl AsyncFnOnce(&mut Connection, [NewKey; N]) -> Result<[client::Key; N], Error>,
) -> Result<Vec<KeyView>, CliError> {
    let names = UserNames::of(session)?;
    let shared_with = &creation.share_crypto_users;
    for (class, NewKey { template, .. }) in &mut new_keys {
        check_label(session, &template.label)?;
        let has_use_of_other_class =
            Usage::ALL.into_iter().any(|usage| *usage.flag(&mut template.flags) && !usage.fits_class(*class));
        if has_use_of_other_class {
            session.enforce(Rule::FlagOfOtherClass)?;
        }
    }

    let mut new_keys = new_keys.map(|(_, new)| new);
    if let Some(NewKey { properties, .. }) = new_keys.last_mut() {
        properties.extend((!shared_with.is_empty()).then(|| Property::SharedWith(shared_with.clone())));
        properties.extend(quorum.into_iter().flat_map(QuorumValues::properties));
    }

    // An HSM's refusal does not say which user is unknown. The message names the first who is on no HSM, or else all.
    let unknown_user =
        shared_with.iter().find(|name| !names.has(name)).cloned().unwrap_or_else(|| shared_with.join(" or "));
    let no_such_user = format!("User does not exist: crypto-user {unknown_user}");
    let too_high = format!(
        "The quorum value {} is more than the users of the key, or more than 8",
        quorum.map_or(0, |values| values.manage.max(values.usage))
    );
    let messages = [(Refusal::NoSuchUser, no_such_user.as_str()), (Refusal::MValueInvalid, &too_high)];
    let keys = session.run_with_messages(&messages, async |cluster| create(cluster, new_keys).await)?;

    for number in keys.first().map(|key| session.cluster().lacking(key)).unwrap_or_default() {
        let server = session.cluster().name(number);
        session.console.advise(&format!("{server} lacks the new key until it replicates it"));
    }
    session.result.effects.extend(keys.iter().map(|key| Effect::KeyCreated(key.handle)));
    keys.iter()
        .map(|key| view(session, &names, key)?.ok_or_else(|| CliError::new("No HSM has the key any more")))
        .collect()
}
