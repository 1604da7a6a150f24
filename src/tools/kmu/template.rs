//! The options that the commands for creating keys share. A [`Template`] holds their values, and creates the key.
//!
//! Not every such command declares every option. `ParsedArgs::takes` tells whether the command declares an option, and
//! `ParsedArgs::has` whether the user has given it.

use std::time::Duration;

use super::attest::{ATTEST, AsExpected};
use super::create::{Conditions, KeyReport, create};
use super::{COMMANDS, CommandOutput, Session};
use crate::tools::Step;
use crate::tools::advice::length_advice;
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError, split};
use crate::tools::outcome::Origin;
use client::dispatch::logged_in_first;
use client::keys::{Minimum, Placement};
use protocol::Operation;
use protocol::attribute::Attributes;
use protocol::key::{self, GenerateKey, KeyClass, KeyHandle, KeySpec, Lifetime};

pub(super) const LABEL: Argument = Argument::flag("-l", "label", Kind::Text, "Key label")
    .help("label of the key, or of both keys of a pair; at most 128 bytes");
pub(super) const ID: Argument = Argument::option("-id", "key ID", Kind::Text, "Key ID")
    .help("ID of the key, or of both keys of a pair; at most 128 bytes");
pub(super) const MINIMUM: Argument =
    Argument::option("-min_srv", "number of servers", Kind::Number, "Minimum servers")
        .help("the key is deleted again if it reaches fewer servers");
pub(super) const M_VALUE: Argument = Argument::option("-m_value", "0..8", Kind::Number, "m_value")
    .help("how many users must approve the use of the key");
pub(super) const NEX: Argument =
    Argument::switch("-nex").help("makes the secret or private key non-extractable");
pub(super) const SESSION: Argument = Argument::switch("-sess")
    .help("creates a session key on one HSM, which is deleted when the session ends");
pub(super) const TIMEOUT: Argument = Argument::option("-timeout", "seconds", Kind::Number, "Timeout")
    .help("with -min_srv: how long copying is retried before the key is deleted");
pub(super) const USERS: Argument = Argument::option("-u", "user-ids", Kind::UserIds, "User ids")
    .help("comma-separated IDs of the CUs to share the secret or private key with");

/// The most users whose approval a key can require.
const MAX_M_VALUE: u8 = 8;

/// The options for a new key of any type.
pub(super) struct Template {
    key: key::Template,
    minimum: MinimumOptions,
    is_attested: bool,
}

impl Template {
    pub(super) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let minimum = MinimumOptions::parse(args)?;
        let shared_with = declared_option(args, &USERS, ParsedArgs::users)?.unwrap_or_default();
        let lifetime = if args.has(&SESSION) { Lifetime::Session } else { Lifetime::Token };
        if lifetime == Lifetime::Session && !shared_with.is_empty() {
            return Err(UsageError::Wrong("sharing session keys is not allowed"));
        }
        let key = key::Template {
            label: args.optional_value(&LABEL, ParsedArgs::text)?.unwrap_or_default(),
            id: args.optional_value(&ID, ParsedArgs::text)?.unwrap_or_default(),
            extractable: !(args.takes(&NEX) && args.has(&NEX)),
            lifetime,
            shared_with,
            m_value: m_value(declared_option(args, &M_VALUE, ParsedArgs::number)?)?,
        };
        Ok(Self { key, minimum, is_attested: args.takes(&ATTEST) && args.has(&ATTEST) })
    }

    /// Sets the label and the ID, unless options have given them.
    pub(super) fn fill_defaults(&mut self, label: String, id: String) {
        if self.key.label.is_empty() {
            self.key.label = label;
        }
        if self.key.id.is_empty() {
            self.key.id = id;
        }
    }

    /// Generates a key or a key pair.
    pub(super) fn generate(
        self,
        session: &mut Session<'_>,
        spec: KeySpec,
        report: KeyReport,
    ) -> CommandOutput {
        session.result.record_origin(Origin::Randomness);
        let candidates = logged_in_first(&session.cluster);
        self.run(session, &candidates, |template| GenerateKey { spec, template }, Vec::clone, report)
    }

    /// Creates keys on one of the `candidates`, with the request that `operation` builds from this template. `handles`
    /// extracts the handles of the new keys from the reply.
    pub(super) fn run<O: Operation>(
        self,
        session: &mut Session<'_>,
        candidates: &[usize],
        operation: impl FnOnce(key::Template) -> O,
        handles: fn(&O::Reply) -> Vec<KeyHandle>,
        report: KeyReport,
    ) -> CommandOutput {
        let reach = match self.key.lifetime {
            Lifetime::Session => Placement::OneHsm,
            Lifetime::Token => Placement::AllHsms(self.minimum.on(session)),
        };

        let expected = self.key.clone();
        let as_expected = |attributes: &Attributes| matches_template(&expected, attributes);
        let attested: Option<AsExpected<'_>> = if self.is_attested { Some(&as_expected) } else { None };
        let conditions = Conditions { reach, attested };
        // If the label or the ID is too long, the HSMs only call the input invalid, so a hint gives the cause.
        let cause = length_advice(&expected.label).or_else(|| length_advice(&expected.id));

        let mut text = create(session, candidates, operation(self.key), handles, &conditions, report)
            .map_err(|stop| stop.with_cause(session, cause))?;
        // A `-min_srv` above the number of nodes was taken to mean all nodes, so say that all have the key.
        if self.minimum.exceeds_cluster(session) {
            let nodes = session.node_numbers().len();
            text.push_str(&format!(
                "\n Key generation succesful in all servers {nodes} present in the cluster\n"
            ));
        }
        Ok(text)
    }
}

/// Returns whether a line has a command that creates keys, and does not ask for session keys.
pub(crate) fn makes_token_keys(line: &str) -> bool {
    let (word, arguments) = split(line).unwrap_or_default();
    let Some(command) = COMMANDS.get(word).filter(|command| command.intent.step() == Step::Change) else {
        return false;
    };
    ParsedArgs::read(COMMANDS.layout, command.arguments, arguments)
        .is_ok_and(|args| args.takes(&SESSION) && !args.has(&SESSION))
}

/// Returns whether a new key matches its template. A public key is always extractable.
fn matches_template(wanted: &key::Template, actual: &Attributes) -> bool {
    actual.label == wanted.label
        && actual.id == wanted.id
        && actual.token == (wanted.lifetime == Lifetime::Token)
        && (actual.class == KeyClass::Public || actual.extractable == wanted.extractable)
}

/// Parses an option that only some commands declare.
fn declared_option<'a, T>(
    args: &ParsedArgs<'a>,
    option: &Argument,
    read: fn(&ParsedArgs<'a>, &Argument) -> Result<T, UsageError>,
) -> Result<Option<T>, UsageError> {
    if args.takes(option) { args.optional_value(option, read) } else { Ok(None) }
}

/// The values of [`MINIMUM`] and [`TIMEOUT`].
#[derive(Clone, Copy)]
pub(super) struct MinimumOptions {
    nodes: Option<usize>,
    timeout: Option<Duration>,
}

impl MinimumOptions {
    /// Parses both options. A timeout is valid only with a minimum.
    pub(super) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let nodes = args.optional_value(&MINIMUM, ParsedArgs::number::<u32>)?;
        let timeout = args.optional_value(&TIMEOUT, ParsedArgs::number::<u32>)?;
        if timeout.is_some() && nodes.is_none() {
            return Err(UsageError::Wrong("Minimum servers (-min_srv) option is missing"));
        }
        let nodes = nodes.and_then(|nodes| usize::try_from(nodes).ok());
        Ok(Self { nodes, timeout: timeout.map(|seconds| Duration::from_secs(seconds.into())) })
    }

    /// Returns how many of this session's nodes must hold a new key, and how long copying is retried. If `-min_srv` is
    /// above the number of nodes, this function prints a message and requires all nodes.
    pub(super) fn on(self, session: &mut Session<'_>) -> Minimum {
        let timeout = self.timeout;
        let nodes = match self.nodes {
            None => session.minimum_nodes,
            Some(wanted) if !self.exceeds_cluster(session) => wanted,
            Some(_) => {
                session.print(
                    "\n Not a valid min_srv count, please check the number of servers in cluster !!\n",
                );
                session.node_numbers().len()
            }
        };
        Minimum { hsms: nodes, timeout }
    }

    fn exceeds_cluster(self, session: &Session<'_>) -> bool {
        self.nodes.is_some_and(|wanted| wanted > session.node_numbers().len())
    }
}

/// Checks the value of [`M_VALUE`]. Without that option, the value is 0, and the key needs no approvals.
fn m_value(number: Option<u32>) -> Result<u8, UsageError> {
    let error = UsageError::Wrong("Invalid m_value.\n\tValid m_value range is 1 to 8");
    u8::try_from(number.unwrap_or_default()).ok().filter(|m_value| *m_value <= MAX_M_VALUE).ok_or(error)
}
