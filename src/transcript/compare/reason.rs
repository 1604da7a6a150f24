//! Explains why a command has failed, and what the file may lack for the command to succeed, such as a directive that
//! logs in or creates a key.

use super::failure_words::shows_failure;
use crate::tools::Tool;
use crate::tools::advice::misplaced::program_named;
use crate::tools::outcome::ErrorKind;
use crate::transcript::finding::{Finding, FindingKind, NO_PASSWORD};
use crate::transcript::form::Form;
use crate::transcript::journal::{Command, Log};
use crate::transcript::line::{named_tool, prompt_of};
use crate::transcript::parsed::Source;

/// The directive that activates a test cluster, as a transcript has it.
const ACTIVATION: &str = "#! setup loginHSM CO admin password1";
/// [`ACTIVATION`] as a Markdown page has it, in a comment.
const HIDDEN_ACTIVATION: &str = "<!-- #! setup loginHSM CO admin password1 -->";

/// Returns why a command has failed.
pub(super) fn reason(command: &Command, printed: &str, form: Form) -> String {
    // The confirmations that a page omits are answered, so only a password can be missing.
    if command.missing_answer.is_some() && form.may_omit_answers() {
        return NO_PASSWORD.to_owned();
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

    // The console could not parse the line, but `cloudhsm-cli` can. Their prompts differ only by a blank.
    if matches!(command.typed, Some((Tool::Cmu, _)))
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

/// Returns whether a command's saved output has the cause that a [`reason`] names. A reason such as `imSymKey failed:
/// a.key: No such file` is a summary, so only those parts between its colons count that the command has printed. If it
/// has printed none of them, the cause counts as new.
pub(super) fn shows_cause(expected: &str, printed: &str, reason: &str) -> bool {
    let quoted: Vec<&str> = reason.split(": ").filter(|part| printed.contains(part)).collect();
    !quoted.is_empty() && quoted.iter().all(|part| expected.contains(part))
}

/// Returns the explanation for a failure that a directive would prevent on a test cluster.
///
/// A command's result does not keep the HSMs' refusals, so this searches for their messages.
pub(super) fn remedy(command: &Command, printed: &str) -> Option<FindingKind> {
    if printed.contains("Invalid object handle") {
        return Some(FindingKind::NeedsKey);
    }
    if command.has_wrong_user_id && printed.contains("Invalid input data") {
        return Some(FindingKind::NeedsUser);
    }
    let (tool, _) = command.typed.as_ref()?;
    let login = match tool {
        Tool::Cmu => "loginHSM TYPE NAME PASSWORD",
        Tool::Kmu => "loginHSM -u CU -s NAME -p PASSWORD",
        Tool::Cli => "login --username NAME --role ROLE --password PASSWORD",
    };
    let lacks_login = printed.contains("No user is logged in") || printed.contains("Nobody is logged in");
    lacks_login.then_some(FindingKind::NeedsLogin(login))
}

/// Returns an explanation if a line below `#! run` was taken for an abbreviated command, which the tool then could not
/// parse. The line may be meant for a shell, as `find .` is.
pub(super) fn shell_explanation(command: &Command) -> Option<Finding> {
    let is_misread = command.result.error.as_ref()?.kind != ErrorKind::Execution;
    (is_misread && command.source == Source::RunBlock && named_tool(command.line()).is_none())
        .then(|| FindingKind::MayBeShell("an abbreviated command").at(command.number))
}

/// Returns the explanation for the first login that has failed because the cluster is not activated.
pub(crate) fn activation_explanation(log: &Log, form: Form) -> Option<Finding> {
    let login = log.login_before_activation?;
    // The file's own activation may have failed, for example because the variable of `-env` is not set. That failure is
    // reported, and a second activation would not mend the file.
    if log.commands.iter().take_while(|command| command.number < login).any(is_activation) {
        return None;
    }

    let directive = if form.hides_directives() { HIDDEN_ACTIVATION } else { ACTIVATION };
    Some(FindingKind::NotActivated(directive).at(login))
}

/// Returns whether a command on a cluster that is not activated is an attempt to activate it. Only PRECO can be logged
/// in there, so every `changePswd` counts.
fn is_activation(command: &Command) -> bool {
    match command.typed {
        Some((Tool::Cli, _)) => command.line().split_whitespace().any(|word| word == "activate"),
        Some((Tool::Cmu | Tool::Kmu, _)) | None => command.name() == Some("changePswd"),
    }
}
