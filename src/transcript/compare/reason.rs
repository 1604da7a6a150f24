//! Why a command has failed, and what a page may lack for it to succeed.

use super::failure_words::shows_failure;
use crate::outcome::ErrorKind;
use crate::shell::{Tool, program_named};
use crate::transcript::finding::FindingKind;
use crate::transcript::journal::Command;
use crate::transcript::line::prompt_of;

/// Returns why a command has failed.
pub(super) fn reason(command: &Command, printed: &str) -> String {
    if let Some(problem) = command.unanswered {
        return problem.to_owned();
    }
    let Some(error) = &command.result.error else {
        let line = printed.lines().find(|line| shows_failure(line, command.line()));
        return line.map_or("the command failed", str::trim).to_owned();
    };
    if let Some((tool, line)) = &command.typed
        && error.kind == ErrorKind::UnknownCommand
        && let Some(word) = line.expose().split_whitespace().next()
        && (word.starts_with(['/', '~'])
            || word.starts_with("./")
            || word.contains(":\\")
            || program_named(word).is_some())
    {
        return format!(
            "this is a shell command, which {} does not run; write `$ ` in place of the prompt",
            tool.name()
        );
    }
    if matches!(command.typed, Some((Tool::Console, _)))
        && error.kind != ErrorKind::Execution
        && Tool::Cli.accepts(command.line())
    {
        return format!(
            "this is a command of cloudhsm-cli, whose prompt has a blank: `{}`",
            prompt_of(Tool::Cli)
        );
    }
    error.to_string()
}

/// Returns the hint for a failure that a directive would prevent on a test cluster.
pub(super) fn remedy(command: &Command, printed: &str) -> Option<FindingKind> {
    if printed.contains("Invalid object handle") {
        return Some(FindingKind::NeedsKey);
    }
    let login = match command.typed.as_ref()?.0 {
        Tool::Console => "loginHSM TYPE NAME PASSWORD",
        Tool::Keys => "loginHSM -u CU -s NAME -p PASSWORD",
        Tool::Cli => "login --username NAME --role ROLE --password PASSWORD",
    };
    let lacks_login = printed.contains("No user is logged in") || printed.contains("Nobody is logged in");
    lacks_login.then_some(FindingKind::NeedsLogin(login))
}
