//! Decides whether a cluster allows a directive, and whether a script can go on without a directive that has failed.

use super::directive::{Role, role_of};
use super::{Action, Directive, Impact, Needs, OnError, Runner, RunnerError};
use crate::hsms::ClustersError;

impl Runner {
    /// Fails unless the directive is allowed on this cluster.
    pub(super) fn admit(&self, directive: &Directive<'_>) -> Result<(), RunnerError> {
        let cluster = self.clusters.kind;
        match (directive.needs, &directive.action) {
            (needs, _) if needs.are_met_by(cluster) => Ok(()),
            (Needs::Rehearsal, _) => Err(RunnerError::NoRehearsal),
            (_, Action::Fault(_)) if directive.impact == Impact::Deletes => {
                Err(RunnerError::NoFaults(String::new()))
            }
            (_, Action::Fault(fault)) => Err(RunnerError::NoFaults(format!(
                "\nOn a lasting cluster, run `hsmd fault DIR {fault}` in a shell"
            ))),
            (Needs::Nothing | Needs::TestCluster | Needs::Faults, _) => {
                Err(ClustersError::NotDevelopment.into())
            }
        }
    }

    /// Returns whether a script goes on, with a warning, after the directive with this text has failed.
    pub(super) fn passes_over(&self, text: &str, error: &RunnerError, on_error: Option<OnError>) -> bool {
        let cluster = self.clusters.kind;
        let is_unfit = matches!(
            error,
            RunnerError::Malformed(_)
                | RunnerError::NoFaults(_)
                | RunnerError::Clusters(ClustersError::NotDevelopment)
        );
        if !is_unfit || cluster.accepts_directives {
            return matches!(error, RunnerError::NoDirective);
        }
        match role_of(text) {
            _ if !cluster.lifetime.outlives_run() => true,
            None | Some(Role::Fixture) => true,
            Some(Role::Fault) => on_error == Some(OnError::Continue),
            Some(Role::Step | Role::Session) => false,
        }
    }
}
