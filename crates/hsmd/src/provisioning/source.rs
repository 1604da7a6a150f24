//! Chooses the *source*: the member of a cluster that a backup, a clone or a joining member copies.
//!
//! What the source has missed is missing from the copy for good: a clone never replicates with its original, and users
//! do not replicate at all. So all members are compared, running or stopped.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use bytes::Bytes;

use super::backup::{Backup, BackupDefect, BackupError, PackedHsm, read_hsm};
use crate::serving::socket::is_served;
use crate::storage::directory::{CSR, DirectoryError, read_cluster_name};
use hsm::{Hsm, UserDrift};

/// The backup of one member, in memory.
#[expect(missing_docs, reason = "the types say it")]
pub struct Candidate {
    pub directory: PathBuf,
    pub backup: Backup<PackedHsm>,
    pub defect: Option<BackupDefect>,
    is_running: bool,
}

/// The best source.
pub struct Choice {
    /// The member to copy. If the members' users differ, this one has the newest users, or else those changed last.
    pub source: Candidate,
    /// All other members.
    pub others: Vec<Candidate>,
    /// What keeps the source from being whole, if anything.
    pub gaps: Option<Gaps>,
}

/// Lines that say what the source lacks, or in what it differs from other members.
#[derive(Debug)]
pub struct Gaps(Vec<String>);

/// An error from choosing a member to copy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum SourceError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("{}: this HSM belongs to another cluster", .0.display())]
    OtherCluster(PathBuf),
    #[error("{error}\nThat member may have what the others lack. To copy another member as it is, {naming}")]
    Unreadable { error: Box<BackupError>, naming: &'static str },
    #[error("{gaps}\n{REPAIR}\nTo copy one member as it is, {naming}")]
    NotWhole { gaps: Gaps, naming: &'static str },
}

/// The way to close [`Gaps`].
pub const REPAIR: &str =
    "Start all members, and repair what compareHSM shows; keys and certificates replicate by themselves.";

/// How the commands for members let the operator name the source.
pub(super) const NAME_MEMBER: &str = "name its directory with --member";

/// The pauses after which running members are read again, in case a client was in the middle of a change.
const PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(500)];

/// The number of users or keys that a line of [`Gaps`] names.
const MAX_NAMED: usize = 8;

impl Candidate {
    /// Describes the backup of the member in `directory`.
    ///
    /// # Errors
    ///
    /// Fails if the HSM cannot be encoded.
    pub fn new(directory: &Path, backup: Backup) -> Result<Self, BackupError> {
        Self::with_snapshot(directory, backup, None)
    }

    /// Reads members. Those that run are all asked at the same time, so that few changes fall between their snapshots.
    /// To save memory, the members are then decoded one after the other.
    #[must_use]
    pub fn read_all(directories: &[PathBuf]) -> Vec<Result<Self, BackupError>> {
        let snapshots: Vec<_> = thread::scope(|scope| {
            let readers =
                Vec::from_iter(directories.iter().map(|it| scope.spawn(|| Backup::snapshot_of(it))));
            let results = readers.into_iter().map(thread::ScopedJoinHandle::join);
            results.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
        });
        let decode = |directory: &Path, snapshot: Option<Bytes>| {
            Self::with_snapshot(directory, Backup::of_snapshot(directory, snapshot.as_ref())?, snapshot)
        };
        directories.iter().zip(snapshots).map(|(directory, snapshot)| decode(directory, snapshot?)).collect()
    }

    fn with_snapshot(directory: &Path, backup: Backup, snapshot: Option<Bytes>) -> Result<Self, BackupError> {
        let is_running = is_served(directory).unwrap_or_default();
        let defect = backup.verify().err();
        Ok(Self { directory: directory.to_owned(), defect, backup: backup.pack(snapshot)?, is_running })
    }

    fn without_keys(&self) -> &Hsm {
        &self.backup.hsm.without_keys
    }

    fn is_restorable(&self) -> bool {
        matches!(self.defect, None | Some(BackupDefect::InvalidCertificateFile(_)))
    }

    /// Returns the lines about the keys and certificates that this member has missed.
    fn missed(&self, members: &[(PathBuf, PackedHsm)]) -> Vec<String> {
        let own = self.directory.display();
        let mut lines = Vec::new();
        for (directory, other) in members.iter().filter(|(directory, _)| *directory != self.directory) {
            let other_name = directory.display();
            match self.backup.hsm.keys_behind(other) {
                Ok(keys) if keys.is_empty() => {}
                Ok(keys) => {
                    let noun = if keys.len() == 1 { "key" } else { "keys" };
                    lines.push(format!("{own} has missed what {other_name} did to {noun} {}", named(keys)));
                }
                Err(error) => lines.push(format!("{own} cannot be compared with {other_name}: {error}")),
            }
            if self.without_keys().is_behind_in_certificates(&other.without_keys) {
                lines.push(format!("{own} has missed a change of certificates on {other_name}"));
            }
        }
        lines
    }
}

/// Chooses a member that lacks no key and no certificate, or else the one that comes closest. Returns `None` if there
/// is no candidate.
#[must_use]
pub fn choose(mut candidates: Vec<Candidate>) -> Option<Choice> {
    // The source must have what any member had at this first reading. The changes that follow cannot be waited for,
    // because on a busy cluster they never end.
    let due = Vec::from_iter(candidates.iter().map(|it| (it.directory.clone(), it.backup.hsm.clone())));
    let (mut index, mut lines) = best(&candidates, &due)?;
    for pause in PAUSES {
        if lines.is_empty() || !candidates.iter().any(|candidate| candidate.is_running) {
            break;
        }
        thread::sleep(pause);
        for candidate in candidates.iter_mut().filter(|candidate| candidate.is_running) {
            if let Ok(hsm) = read_hsm(&candidate.directory).and_then(|hsm| PackedHsm::new(&hsm, None)) {
                candidate.backup.hsm = hsm;
            }
        }
        (index, lines) = best(&candidates, &due)?;
    }
    let source = candidates.remove(index);
    Some(Choice { source, others: candidates, gaps: (!lines.is_empty()).then_some(Gaps(lines)) })
}

/// Returns the position of the best candidate, and the lines of its gaps.
fn best(candidates: &[Candidate], due: &[(PathBuf, PackedHsm)]) -> Option<(usize, Vec<String>)> {
    let latest =
        candidates.iter().min_by_key(|it| Reverse((it.without_keys().accounts_changed(), it.is_running)))?;
    let newest = with_newest_users(candidates);
    let gravest_drawbacks = |(index, it): &(usize, &Candidate)| {
        let differs_from_latest = !it.without_keys().differing_accounts(latest.without_keys()).is_empty();
        [!it.is_restorable(), !newest.contains(index), differs_from_latest]
    };
    let least = candidates.iter().enumerate().map(|it| gravest_drawbacks(&it)).min()?;
    let mut eligible =
        Vec::from_iter(candidates.iter().enumerate().filter(|it| gravest_drawbacks(it) == least));
    eligible.sort_by_key(|(_, it)| (it.defect.is_some(), !it.is_running));

    // Comparing keys takes time, so the search ends at the first member that has missed nothing.
    let mut compared = Vec::new();
    for (index, candidate) in eligible {
        let missed = candidate.missed(due);
        let is_whole = missed.is_empty();
        compared.push((index, candidate, missed));
        if is_whole {
            break;
        }
    }
    let (index, source, mut lines) = compared.into_iter().min_by_key(|(.., missed)| missed.len())?;

    let differing = if newest.contains(&index) { Hsm::differing_settings } else { Hsm::differing_accounts };
    for other in candidates {
        let accounts = differing(source.without_keys(), other.without_keys());
        if !accounts.is_empty() {
            let [one, other] = [source, other].map(|it| it.directory.display());
            lines.push(format!("{one} and {other} differ in {}", named(accounts)));
        }
    }
    Some((index, lines))
}

/// Returns the positions of the candidates whose users are, by their stamps, at least as new as every other's. No member
/// is right about users merely by having more of them: an extra user may be a missed deletion.
fn with_newest_users(candidates: &[Candidate]) -> Vec<usize> {
    let hsms = || candidates.iter().map(Candidate::without_keys);
    let are_equal = hsms().map(Hsm::users_hash).collect::<BTreeSet<_>>().len() < 2;
    let drift = (!are_equal).then(|| UserDrift::of(hsms().map(Hsm::accounts)));
    (0..candidates.len()).filter(|index| drift.as_ref().is_none_or(|drift| drift.is_newest(*index))).collect()
}

/// Backs up the member that the operator named, which must be in the same cluster as the HSM in the directory `own`.
pub(super) fn named_member(member: &Path, own: &Path) -> Result<Backup, SourceError> {
    let backup = Backup::of(member)?;
    if read_cluster_name(member)? != read_cluster_name(own)? {
        return Err(SourceError::OtherCluster(member.to_owned()));
    }
    Ok(backup)
}

/// Returns the backup of a whole member among these directories, with its defect, or `None` if no member is
/// initialized. `naming` tells the operator how to name a member instead.
pub(super) fn whole(
    members: &[PathBuf],
    naming: &'static str,
) -> Result<Option<(Backup, Option<BackupDefect>)>, SourceError> {
    // An HSM has a CSR only until it is initialized.
    let initialized = Vec::from_iter(members.iter().filter(|member| !member.join(CSR).exists()).cloned());
    let candidates = match Candidate::read_all(&initialized).into_iter().collect() {
        Ok(candidates) => candidates,
        Err(error) if initialized.len() == 1 => return Err(SourceError::Backup(error)),
        Err(error) => return Err(SourceError::Unreadable { error: Box::new(error), naming }),
    };
    match choose(candidates) {
        Some(Choice { gaps: Some(gaps), .. }) => Err(SourceError::NotWhole { gaps, naming }),
        Some(Choice { source, .. }) => Ok(Some((source.backup.unpack()?, source.defect))),
        None => Ok(None),
    }
}

impl Display for Gaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no intact member has all users, keys and certificates:\n  {}", self.0.join("\n  "))
    }
}

/// Lists the first items, as in `7, 9 and 20 more`.
pub fn named(items: impl IntoIterator<Item: Display>) -> String {
    let mut items = items.into_iter();
    let first = Vec::from_iter(items.by_ref().take(MAX_NAMED).map(|item| item.to_string())).join(", ");
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
