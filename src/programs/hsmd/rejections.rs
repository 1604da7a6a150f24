//! The report of `hsmd exec` on what AWS CloudHSM would have rejected.
//!
//! A test cluster without `--hsm-type` accepts requests that break the rules of AWS's HSM types. Such a request is
//! called a violation, and is counted for this report.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use files::layout::REPORT_FILE;
use hsmd::engine::Violations;

use crate::ui::plural::counted;
use crate::ui::report;

/// The rules that a report covers.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Scope {
    /// The rules of hsm2m.medium, the type of all new clusters
    Current,
    /// Also the rules that only hsm1.medium has
    All,
}

/// The file to which clients append the violations that only they can see.
pub(super) struct ClientReport(File);

impl ClientReport {
    /// Creates the file in a cluster's directory. The file is kept open, so that it stays readable after the directory
    /// is deleted.
    pub(super) fn create(directory: &Path) -> io::Result<Self> {
        File::create_new(directory.join(REPORT_FILE)).map(Self)
    }

    /// Prints the violations that clients reported, together with those that the HSMs counted.
    pub(super) fn print(mut self, violations: &Violations, scope: Scope) {
        let mut lines = String::new();
        if let Err(error) = self.0.read_to_string(&mut lines) {
            report(&format!("hsmd: warning: cannot read the violations that clients reported: {error}"));
        }
        violations.count_reported(&lines);
        let mut counts = violations.counts();
        counts.retain(|(restriction, _)| scope == Scope::All || !restriction.is_hsm1_only());
        if counts.is_empty() {
            return;
        }
        report(
            "hsmd: AWS CloudHSM would have rejected these requests (--hsm-type and --mode reject them here too):",
        );
        for (restriction, count) in counts {
            let types: Vec<_> = restriction.types.iter().map(ToString::to_string).collect();
            let requests = counted(usize::try_from(count).unwrap_or(usize::MAX), "request");
            report(&format!(
                "  {}: {requests}\n    rejected by: {}\n    instead: {}",
                restriction.operation,
                types.join(", "),
                restriction.remedy
            ));
        }
    }
}
