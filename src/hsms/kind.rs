//! The kind of a cluster: how long its users and keys live, and whether directives may change it.

/// A cluster that accepts directives may still have something to lose, as that of `--dev-dir` has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterKind {
    pub(crate) lifetime: Lifetime,
    /// Whether directives may set the cluster up, and inject faults. That holds only for a test cluster.
    pub(crate) accepts_directives: bool,
}

/// How long a cluster's users and keys live.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Lifetime {
    /// As long as this program, or one file of `check`.
    #[default]
    Program,
    /// As long as `hsmd exec`.
    Exec,
    /// Unknown, but a test may change them: `--disposable` has declared that there is nothing to lose, or `check` or
    /// `record` works on the copies of a rehearsal.
    Disposable,
    /// As long as the directory of `--dev-dir`.
    DevDir,
    /// For good, so they may be real.
    Lasting,
}

impl Lifetime {
    /// Returns whether the users and keys outlive the run, so that there is something to lose.
    pub(crate) fn outlives_run(self) -> bool {
        matches!(self, Self::DevDir | Self::Lasting)
    }
}

impl ClusterKind {
    /// The cluster of `--dev`.
    pub(crate) const THROW_AWAY: Self = Self { lifetime: Lifetime::Program, accepts_directives: true };
    /// The cluster of `--disposable`, which has its own users and keys.
    pub(crate) const DISPOSABLE: Self = Self { lifetime: Lifetime::Disposable, accepts_directives: false };

    /// Returns whether the cluster is meant for tests, so that a script needs no protection from its own lines.
    pub(crate) fn is_for_tests(self) -> bool {
        self.accepts_directives || self == Self::DISPOSABLE
    }

    pub(crate) fn is_lasting(self) -> bool {
        self.lifetime == Lifetime::Lasting
    }
}
