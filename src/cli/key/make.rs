//! New keys: who may use them, and how many approve that.

use clap::Args;

use super::attributes::{Setting, are_unmodifiable};
use super::view::{Key, Names, view};
use crate::cli::answer::Failure;
use crate::cli::session::Session;
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::Lifetime;
use protocol::restriction::Rule;

/// Who may use a new key, and for how long.
#[derive(Default, Args)]
pub(super) struct Users {
    /// Create a session key, which is deleted when the session ends
    #[arg(long)]
    session: bool,
    /// Crypto users to share the secret or private key with
    #[arg(long, num_args = 0..)]
    share_crypto_users: Vec<String>,
}

impl Users {
    pub(super) fn lifetime(&self) -> Lifetime {
        if self.session { Lifetime::Session } else { Lifetime::Token }
    }
}

/// How many users have to approve what is done with a key.
#[derive(Args)]
pub(super) struct Quorum {
    /// Approvals required to manage the key, 2 to 8
    #[arg(long)]
    manage_key_quorum_value: Option<u8>,
    /// Approvals required to use the key, 2 to 8
    #[arg(long)]
    use_key_quorum_value: Option<u8>,
}

/// The same for a pair.
#[derive(Args)]
pub(super) struct PrivateQuorum {
    /// Approvals required to manage the private key, 2 to 8
    #[arg(long)]
    manage_private_key_quorum_value: Option<u8>,
    /// Approvals required to use the private key, 2 to 8
    #[arg(long)]
    use_private_key_quorum_value: Option<u8>,
}

/// How many users approve the management of a key, and how many its use.
#[derive(Clone, Copy)]
pub(super) struct QuorumValues {
    manage: u8,
    usage: u8,
}

impl Quorum {
    pub(super) fn m(&self) -> Result<Option<QuorumValues>, Failure> {
        QuorumValues::parse(self.manage_key_quorum_value, self.use_key_quorum_value)
    }
}

impl PrivateQuorum {
    pub(super) fn m(&self) -> Result<Option<QuorumValues>, Failure> {
        QuorumValues::parse(self.manage_private_key_quorum_value, self.use_private_key_quorum_value)
    }
}

impl QuorumValues {
    fn parse(manage: Option<u8>, usage: Option<u8>) -> Result<Option<Self>, Failure> {
        match (manage, usage) {
            (None, None) => Ok(None),
            (Some(manage @ 2..), Some(usage @ 2..)) => Ok(Some(Self { manage, usage })),
            _ => Err(Failure::new(
                "The manage key and use key quorum values must be set to a value greater than 1",
            )),
        }
    }

    /// Equal values are one property, which HSMs of earlier releases know.
    fn properties(self) -> impl Iterator<Item = Property> {
        let usage = (self.usage != self.manage).then_some(Property::UseQuorum(self.usage));
        [Property::Quorum(self.manage)].into_iter().chain(usage)
    }
}

/// Refuses a label that is too long for the cluster's type.
pub(super) fn check_label(session: &Session<'_>, label: &str) -> Result<(), Failure> {
    if label.chars().count() > 127 { session.enforce(Rule::LabelLength) } else { Ok(()) }
}

/// Creates a key or a pair, the public half first, each with its settings. `from` is the key that unwraps it.
pub(super) fn make(
    session: &mut Session<'_>,
    from: &[&client::Key],
    (source, settings): (KeySource, &[&[Setting]]),
    (users, m): (&Users, Option<QuorumValues>),
) -> Result<Vec<Key>, Failure> {
    let (names, sharers) = (Names::of(session)?, &users.share_crypto_users);
    source.templates().iter().try_for_each(|template| check_label(session, &template.label))?;
    let sharing = (!sharers.is_empty()).then(|| Property::SharedWith(sharers.clone()));
    let of_key =
        |settings: &&[Setting]| Vec::from_iter(are_unmodifiable(settings).then_some(Property::Unmodifiable));
    let mut properties: Vec<_> = settings.iter().map(of_key).collect();
    if let Some(last) = properties.last_mut() {
        last.extend(sharing.into_iter().chain(m.into_iter().flat_map(QuorumValues::properties)));
    }
    let unknown =
        sharers.iter().find(|name| !names.has(name)).cloned().unwrap_or_else(|| sharers.join(" or "));
    let unknown = format!("User does not exist: crypto-user {unknown}");
    let too_high = format!(
        "The quorum value {} is more than the users of the key, or more than 8",
        m.map_or(0, |m| m.manage.max(m.usage))
    );
    let words = [(Refusal::NoSuchUser, unknown.as_str()), (Refusal::MValueInvalid, &too_high)];
    let keys = session.run_wording(&words, async |cluster| {
        cluster.create(from, &CreateKeys { source, properties }).await
    })?;
    for number in keys.first().map(|key| session.cluster().lacking(key)).unwrap_or_default() {
        let server = session.cluster().name(number);
        session.console.advise(&format!("{server} lacks the new key until it replicates it"));
    }
    keys.iter()
        .map(|key| view(session, &names, key)?.ok_or_else(|| Failure::new("No HSM has the key any more")))
        .collect()
}
