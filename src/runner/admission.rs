//! Decides whether a cluster allows a directive, and whether a script can go on without a directive that has failed.

use std::rc::Rc;

use super::directive::{Role, role_of};
use super::{
    Action, Directive, DirectiveError, Impact, Needs, OnError, Runner, RunnerError, code, directive, help,
    setup, sign,
};
use crate::hsms::{ClustersError, Lifetime, Site};
use crate::tools::Tool;
use crate::ui::{self, DirectiveSupport, Preview};
use hsmd::faults::FaultSpec;

impl Runner {
    /// Fails unless the directive is allowed on this cluster.
    pub(super) fn admit(&self, directive: &Directive<'_>) -> Result<(), RunnerError> {
        let cluster = self.clusters.kind;
        match (directive.needs, &directive.action) {
            (needs, Action::Fault(fault)) if needs.are_met_by(cluster) => self.refuse_lasting_loss(fault),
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

    /// Fails for a fault that would remove a key or a user from the directory of `--dev-dir`, which may be that of any
    /// stopped cluster. A clone's data ends with the run, and a set-up is meant to leave its mark in the directory.
    pub(super) fn refuse_lasting_loss(&self, fault: &FaultSpec) -> Result<(), RunnerError> {
        let is_on_clone = fault.server.is_some_and(|server| self.clusters.site_of(server) == Site::Clone);
        let is_kept = self.clusters.kind.lifetime == Lifetime::DevDir && !is_on_clone;
        let is_in_setup = matches!(self.setup_file.get(), setup::FileState::Running);
        if fault.what.removes_data() && is_kept && !is_in_setup {
            return Err(RunnerError::LastingLoss);
        }
        Ok(())
    }

    /// Returns the error with which a line that begins with `#!` is certain to end its script, without running it.
    pub(crate) fn certain_failure(&self, line: &str, on_error: Option<OnError>) -> Option<DirectiveError> {
        let text = directive(line)?;
        let checked = Directive::parse(text).and_then(|directive| {
            self.admit(&directive)?;
            match directive.action {
                Action::Setup(command) => setup::validate(command).map(drop),
                Action::Sign(line) => sign::validate(line),
                _ => Ok(()),
            }
        });
        checked
            .err()
            .filter(|error| !self.passes_over(text, error, on_error))
            .map(|error| DirectiveError::new(line, error))
    }

    /// Acts on the directives that cannot wait for their turn. `script` returns the sources of the tool's commands.
    ///
    /// If the script demands a rehearsal in any of its lines, but this run would be real, this function reports that,
    /// and returns the exit code. No line may run then, not even those above the demand.
    pub(crate) fn look_ahead(&self, tool: Tool, script: impl FnOnce() -> Vec<Preview>) -> Option<u8> {
        if files::rehearsal::is_active() {
            // The copy of a stopped member starts as down, and no tool starts while a server is down.
            let first = script().into_iter().next().unwrap_or_default();
            let early = first.opening_directives().take_while(|line| Directive::may_precede_start(line));
            // Each directive runs again in its turn, and its error is reported then.
            early.filter_map(directive).for_each(|text| drop(self.run_directive(text)));
            return None;
        }
        if Needs::Rehearsal.are_met_by(self.clusters.kind) {
            return None;
        }
        let (name, (number, line)) =
            script().into_iter().find_map(|Preview { name, directives, .. }| {
                Some((name, directives.into_iter().find(|(_, line)| Directive::is_demand(line))?))
            })?;
        ui::report(&format!("{name}:{number}: {}", DirectiveError::new(&line, RunnerError::NoRehearsal)));
        ui::report(&format!("{}: nothing was run", tool.name()));
        Some(code::WRONG)
    }

    /// Returns what a source of lines needs to know about the directives that this cluster allows. `servers` counts the
    /// servers for Tab completion.
    pub(crate) fn directive_support(&self, servers: impl Fn() -> usize + 'static) -> DirectiveSupport {
        DirectiveSupport {
            summary: help::summary(),
            complete: Rc::new(move |text| help::complete(text, servers())),
            accepts_all: self.clusters.kind.is_for_tests(),
            is_session_start: Directive::is_session_start,
        }
    }

    /// Returns whether a script goes on, with a warning, after the directive with this text has failed.
    pub(super) fn passes_over(&self, text: &str, error: &RunnerError, on_error: Option<OnError>) -> bool {
        let cluster = self.clusters.kind;
        let is_inapplicable = matches!(
            error,
            RunnerError::Malformed(_)
                | RunnerError::NoFaults(_)
                | RunnerError::Clusters(ClustersError::NotDevelopment)
        );
        if !is_inapplicable || cluster.accepts_directives {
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
