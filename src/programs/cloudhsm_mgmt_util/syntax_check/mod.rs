//! `--syntax-check`, which checks every script of the command line, and runs nothing.
//!
//! The option takes scripts in place of the configuration files. But it can also be added to the command line of a real
//! run, so each positional argument may be either a script or a configuration.

pub(super) mod before_run;
mod script;

use std::io::Cursor;
use std::path::Path;

use files::{AccessError, limit};

use super::PROGRAM;
use super::arguments::{Arguments, has_commands};
use crate::programs::error::ProgramError;
use crate::runner::code;
use crate::tools::Tool;
use crate::tools::grammar::CompletionData;
use crate::ui::plural::counted;
use crate::ui::sanitize::shown;
use crate::ui::{self, Language, Lines};

const CONFIG_SUFFIXES: [&str; 3] = [".cfg", ".conf", ".json"];

/// Reports every faulty line and every script that cannot be read, and returns the highest exit code.
pub(super) fn run(arguments: &Arguments) -> u8 {
    let language = Tool::Cmu.language(&CompletionData::default());
    let mut verdicts = Vec::new();
    if arguments.has_script() {
        verdicts.push(check_session_input(arguments, &language));
    }

    let mut has_named_script = false;
    let mut unread = Vec::new();
    for path in &arguments.config {
        match read_if_script(path) {
            Ok(Some(lines)) => {
                has_named_script = true;
                verdicts.push(script::check(lines.into_script(&language), arguments.session));
            }
            Ok(None) => {}
            Err(cause) => unread.push((path.as_path(), cause)),
        }
    }

    // If no script was found, standard input is checked. The exception is a terminal together with a file that cannot
    // be read: that file was presumably the script, so only its error is reported.
    let has_unread_script = !unread.is_empty() && arguments.is_typed();
    let reads_stdin = verdicts.is_empty() && !has_unread_script;
    if reads_stdin {
        verdicts.push(check_session_input(arguments, &language));
    }

    let has_command = verdicts.iter().any(|verdict| verdict.has_command);
    // If all commands come from `-f`, `-c` or a pipe, this is the command line of a real run, whose configuration need
    // not exist on this machine.
    let is_like_real_run = has_command && !has_named_script;
    let unread_code = report_unread(arguments, &unread, |path| is_like_real_run && !path.is_dir());
    let exit_code = verdicts.iter().map(|verdict| verdict.exit_code).fold(unread_code, u8::max);

    let names_only_configs = reads_stdin && !arguments.config.is_empty();
    let passes_unchecked = !has_command && exit_code == 0;
    if names_only_configs && passes_unchecked {
        ui::warn(PROGRAM, &["warning: standard input has no command; name a script with -f"]);
    }
    exit_code
}

/// Checks the lines that a real run would read: those of `-c`, `-f` or standard input.
fn check_session_input(arguments: &Arguments, language: &Language) -> script::Verdict {
    let opened =
        if arguments.is_typed() { Err(ProgramError::NoScriptToCheck) } else { arguments.script(language) };
    match opened {
        Ok(script) => script::check(script, arguments.session),
        Err(error) => {
            ui::report(&format!("{PROGRAM}: {error}"));
            script::Verdict { exit_code: code::WRONG, has_command: false }
        }
    }
}

/// Returns the lines of a named script, or `None` for a configuration.
fn read_if_script(path: &Path) -> Result<Option<Lines>, AccessError> {
    let name = path.display().to_string();
    if name == "-" {
        return Ok(Some(Lines::Stdin));
    }
    if CONFIG_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) && !has_commands(path) {
        return Ok(None);
    }

    // A pipe can be read only once, so the content is kept for the check.
    let content = files::read_or_pipe(path, limit::SCRIPT)?;
    if begins_like_config(&content) {
        return Ok(None);
    }
    Ok(Some(Lines::Named { name, lines: Box::new(Cursor::new(content)) }))
}

/// Returns whether the text begins with `{"`, apart from white space and comments. Later lines need not be valid text.
fn begins_like_config(content: &[u8]) -> bool {
    let text = files::config::blanked(&files::decode_lossily(content));
    text.chars().filter(|it| !it.is_whitespace()).take(2).eq(['{', '"'])
}

/// Reports the files that could not be read, and returns the exit code for them. A file for which `may_be_config` is
/// true gets only a warning.
fn report_unread(
    arguments: &Arguments,
    unread: &[(&Path, AccessError)],
    may_be_config: impl Fn(&Path) -> bool,
) -> u8 {
    // Of the missing names, only the first is shown: the others may be the rest of a command, with its password.
    let (existing, missing): (Vec<_>, Vec<_>) = unread.iter().partition(|(path, _)| path.exists());

    let mut exit_code = 0;
    for (path, cause) in existing.iter().chain(missing.first()) {
        let name = path.display().to_string();
        let name = if path.exists() { name } else { arguments.masked(&name) };
        let name = shown(&name);
        if may_be_config(path) {
            ui::report(&format!(
                "{PROGRAM}: warning: {name}: {cause}; if it is a script, it was not checked"
            ));
        } else {
            ui::report(&format!("{PROGRAM}: {name}: {cause}"));
            exit_code = code::WRONG;
        }
    }

    if let [_, others @ ..] = missing.as_slice()
        && !others.is_empty()
    {
        ui::report(&format!("{PROGRAM}: note: {} not found either", counted(others.len(), "later name")));
    }
    exit_code
}
