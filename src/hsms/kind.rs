//! The kind of a cluster: how long its users and keys live, and whether directives may change it.

/// The two properties are independent. A cluster that accepts directives may still have something to lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterKind {
    pub(crate) lifetime: Lifetime,
    /// Whether directives may set the cluster up, and inject faults. That holds for a test cluster, and for a lasting
    /// cluster that `CLOUDHSM_CLUSTER_DIR` names.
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

    pub(crate) fn is_lasting(self) -> bool {
        self.lifetime == Lifetime::Lasting
    }
}
