//! Names the running members of a cluster that have missed a change of users, for `hsmd run`, `hsmd start` and
//! `hsmd status`.
//!
//! Users do not replicate. A member that was down during a change comes back without it, and may then refuse an
//! application's password, or accept that of a deleted user.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use files::config::Config;
use files::shell_argument;
use hsm::{Accounts, Standing, UserDrift};
use hsmd::provisioning::member_list::{ListedMember, list_members};
use hsmd::provisioning::source::named;
use hsmd::serving::control::{ControlRequest, ailment, request, speaks_other_protocol};
use hsmd::serving::health::Ailment;
use hsmd::storage::directory::present_hsm_directories;
use protocol::direction::Account;
use protocol::user::UserType;

use super::address::address;
use super::running::in_parallel;
use crate::programs::config_argument;

/// What a member has told about itself.
pub(super) struct Probe {
    pub(super) ailment: Option<Ailment>,
    /// The hash of its users, if it is running and healthy.
    users_hash: Option<u128>,
}

/// What a comparison of the members' users has found.
#[derive(Default)]
pub(super) struct Drift {
    /// The positions of the members that have missed a change.
    pub(super) behind: BTreeSet<usize>,
    pub(super) warnings: Vec<String>,
}

/// The changes of users that one member has missed, and that another has.
struct Missed<'a> {
    /// The position of the member that has missed them.
    member: usize,
    source: usize,
    users: Vec<&'a Account>,
    has_deletion: bool,
    /// Whether the member has a CO with outdated credentials.
    has_outdated_officer: bool,
}

/// Returns the warnings about the running members of the cluster in this directory.
pub(super) fn warnings(cluster: &Path) -> Vec<String> {
    let members = list_members(cluster).unwrap_or_default();
    if members.len() < 2 {
        return Vec::new();
    }
    compare(cluster, &members, &probe(&members)).warnings
}

/// Returns the directory of the cluster to which `dir` belongs. That is `dir` itself, unless it is a member's directory.
pub(super) fn cluster_of(dir: &Path) -> PathBuf {
    let member = dir.canonicalize().unwrap_or_default();
    let parent = member.parent().filter(|parent| present_hsm_directories(parent).contains(&member));
    parent.unwrap_or(dir).to_owned()
}

/// Asks all members at once, because it takes seconds to find out that one hangs.
pub(super) fn probe(members: &[ListedMember]) -> Vec<Probe> {
    in_parallel(members, |member| {
        let directory = &member.directory;
        let ailment =
            ailment(directory).or_else(|| speaks_other_protocol(directory).then_some(Ailment::OtherRelease));
        if ailment.is_some() || member.settings.is_err() {
            return Probe { ailment, users_hash: None };
        }
        Probe { ailment: None, users_hash: request(directory, &ControlRequest::UsersHash).ok().flatten() }
    })
}

/// Compares the users of the running members of the cluster in the directory `cluster`. `probes` has the result of
/// [`probe`] for `members`.
pub(super) fn compare(cluster: &Path, members: &[ListedMember], probes: &[Probe]) -> Drift {
    if probes.iter().filter_map(|probe| probe.users_hash).collect::<BTreeSet<_>>().len() < 2 {
        return Drift::default();
    }
    let read = |(position, (member, probe)): (usize, (&ListedMember, &Probe))| {
        probe.users_hash?;
        Some((position, request::<Accounts>(&member.directory, &ControlRequest::Accounts).ok()??))
    };
    let responses = in_parallel(members.iter().zip(probes).enumerate(), read);
    let (compared, accounts): (Vec<_>, Vec<_>) = responses.into_iter().flatten().unzip();
    let users = UserDrift::of(accounts);
    let (missed, unknown) = differences(&users, &compared);

    let console = format!("`cloudhsm_mgmt_util {}`", shell_argument(cluster));
    // A member that was not compared may have a later change than all others, such as the deletion of a user whom a
    // repair would spread. So no repair is advised then.
    let servers = server_numbers(cluster, members).filter(|_| compared.len() == members.len());
    let mut drift = Drift::default();
    for missed in &missed {
        let Some(member) = members.get(missed.member) else { continue };
        let fact = format!(
            "{} has missed a change of {}, and users do not replicate",
            member.directory.display(),
            format_users(missed.users.iter().copied())
        );
        drift.behind.insert(missed.member);
        match &servers {
            Some(servers) => drift.warnings.extend(missed.with_repair(&fact, servers, &console)),
            None => drift.warnings.push(format!(
                "{fact}. Once {console} reaches every member, its compareHSM shows the repair"
            )),
        }
    }
    if !unknown.is_empty() {
        let users = format_users(unknown.into_iter());
        drift.warnings.push(format!("the members differ in {users}; compareHSM in {console} shows how"));
    }
    drift
}

/// Returns what each member has missed, and the users in whom members differ in an unknown direction. `compared` has
/// the position in the cluster of each member of `users`.
fn differences<'u>(users: &'u UserDrift, compared: &[usize]) -> (Vec<Missed<'u>>, BTreeSet<&'u Account>) {
    // Each user is repaired from one other member, if possible from one that has missed nothing.
    let mut others = Vec::from_iter(compared.iter().copied().enumerate());
    others.sort_by_cached_key(|(other, _)| !users.is_newest(*other));
    let mut all_missed = Vec::new();
    let mut unknown = BTreeSet::new();
    for (own, member) in compared.iter().copied().enumerate() {
        let mut missed = BTreeMap::new();
        for (other, source) in others.iter().filter(|(other, _)| *other != own) {
            for (account, standing) in users.between(own, *other) {
                match standing {
                    Standing::Ahead => {}
                    Standing::Unknown => drop(unknown.insert(account)),
                    Standing::MissedChange | Standing::MissedDeletion => {
                        missed.entry(account).or_insert((*source, standing));
                    }
                }
            }
        }
        for source in missed.values().map(|(source, _)| *source).collect::<BTreeSet<_>>() {
            let from_source = || missed.iter().filter(|(_, (ahead, _))| *ahead == source);
            all_missed.push(Missed {
                member,
                source,
                users: from_source().map(|(account, _)| *account).collect(),
                has_deletion: from_source().any(|(_, (_, standing))| *standing == Standing::MissedDeletion),
                has_outdated_officer: from_source().any(|(account, (_, standing))| {
                    account.user_type == UserType::Co
                        && *standing == Standing::MissedChange
                        && users.has(own, account)
                }),
            });
        }
    }
    unknown.retain(|account| !all_missed.iter().any(|missed| missed.users.contains(account)));
    (all_missed, unknown)
}

/// Returns each member's number in the console, or `None` if the cluster's configuration has no enabled entry with the
/// address of some member.
fn server_numbers(cluster: &Path, members: &[ListedMember]) -> Option<Vec<usize>> {
    let config = Config::load(&config_argument::for_console(cluster)).ok()?;
    let listed =
        Vec::from_iter(config.servers().map(|server| format!("{}:{}", server.hostname, server.port)));
    let number = |member: &ListedMember| {
        let own = address(member, member.entry.as_ref()?);
        listed.iter().position(|address| *address == own)
    };
    members.iter().map(number).collect()
}

impl Missed<'_> {
    /// Returns the warnings that state `fact`, and give the repair. Each is one line.
    fn with_repair(&self, fact: &str, servers: &[usize], console: &str) -> Vec<String> {
        let (Some(server), Some(source)) = (servers.get(self.member), servers.get(self.source)) else {
            return Vec::new();
        };
        let mut warnings = vec![format!(
            "{fact}. To repair it, log in as a CO in {console}, and enter: server {source}, then syncHSM {server} \
             users{}",
            if self.has_deletion { " -delete" } else { "" }
        )];
        // No CO is replaced while logged in, and the new password would not get that CO in anyway.
        if self.has_outdated_officer {
            warnings.push(format!(
                "for your own password, enter instead: server {server}, then loginHSM with the earlier password, then \
                 changePswd"
            ));
        }
        warnings
    }
}

fn format_users<'a>(accounts: impl Iterator<Item = &'a Account>) -> String {
    named(accounts.map(|Account { user_type, name }| format!("{name}({user_type})")))
}
