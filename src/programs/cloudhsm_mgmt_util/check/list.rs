//! `check --list`: prints the files that the same command would check, without running or validating them.

use files::AccessError;

use super::report_lines;
use crate::programs::cloudhsm_mgmt_util::print as print_output;
use crate::transcript::check::case::{self, Case};
use crate::transcript::check::search::Found;
use crate::transcript::check::verdict::Verdict;

/// Prints one line for each file to check, reports the other files as a check does, and returns the exit code.
pub(super) fn print(found: &[Found]) -> u8 {
    let mut cases = Vec::new();
    for file in found {
        let mut case = Case::new(&file.path, Verdict::Passed);
        match (&file.verdict, file.path.metadata()) {
            (Some((verdict, finding)), _) => case.end_command(*verdict, vec![finding.clone()]),
            (None, Err(error)) => case.end_command(Verdict::Invalid, vec![AccessError::from(error).into()]),
            (None, Ok(_)) => print_output(&format!("{}\n", case.name)),
        }
        report_lines(&case.messages());
        cases.push(case);
    }
    case::exit_code(&cases)
}
