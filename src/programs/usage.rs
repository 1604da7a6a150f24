//! Corrects clap's errors about a program's arguments, which may quote a password or give a misleading tip.

use std::ffi::OsString;

use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::tools::{Tool, redact_for_any_tool};
use crate::ui::{LineRules, is_password_flag, redact_complete_line};
use protocol::user::PASSWORD_LENGTHS;

/// The tip for a program that takes its configuration file as a plain argument. People try `--config` there, because
/// `cloudhsm-cli` has that option.
pub(super) const DROP_CONFIG_OPTION: &str = "drop --config, and give only the path of the configuration file";

/// The largest edit distance at which a word counts as a misspelling of a name that clap suggests.
const MAX_TYPOS: usize = 2;

/// Parses a tool's arguments. The error quotes no word that may be a password.
pub(super) fn parse<A: Parser>(tool: Tool, words: &[OsString]) -> Result<A, clap::Error> {
    A::try_parse_from(words).map_err(|mut error| {
        // The part of the error that quotes the offending word.
        let place = match error.kind() {
            ErrorKind::UnknownArgument => ContextKind::InvalidArg,
            ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
            _ => ContextKind::InvalidValue,
        };
        let Some(word) = error.get(place).map(ToString::to_string) else { return error };

        let similar =
            [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand, ContextKind::SuggestedValue];
        let mut similar = similar.into_iter().filter_map(|kind| error.get(kind)).map(ToString::to_string);
        // A misspelt option or subcommand is shown, because the error would be useless without it.
        let is_typo =
            similar.any(|names| names.split(", ").any(|it| strsim::osa_distance(it, &word) <= MAX_TYPOS));
        let before = before(words, &word);
        let follows_password_flag = before.last().is_some_and(|last| is_password_flag(last));
        // An option's invalid value is shown, too, if it is too short to be a password. `shown` then does not get the
        // preceding words, which could make the value look like a password.
        let is_short_value = place == ContextKind::InvalidValue
            && !follows_password_flag
            && word.len() < *PASSWORD_LENGTHS.start();

        let shown = shown(tool, if is_short_value { &[] } else { &before }, &word);
        if shown != word && (!is_typo || follows_password_flag) {
            error.insert(place, ContextValue::String(shown));
            // clap's tip may quote the word as well.
            error.remove(ContextKind::Suggested);
        }
        error
    })
}

/// Shows this tip in place of clap's guesses.
pub(super) fn replace_tip(error: &mut clap::Error, tip: &'static str) {
    // The usage line has the option that clap has guessed, too.
    error.remove(ContextKind::Usage);
    error.remove(ContextKind::SuggestedArg);
    error.remove(ContextKind::SuggestedSubcommand);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

/// Removes clap's tip to put `--` before an unknown option, which would turn it into the name of a missing file.
pub(super) fn remove_value_tip(error: &mut clap::Error) {
    let Some(option) = error.get(ContextKind::InvalidArg).map(ToString::to_string) else { return };
    let Some(ContextValue::StyledStrs(mut tips)) = error.remove(ContextKind::Suggested) else { return };
    tips.retain(|tip| !tip.to_string().contains(&format!("-- {option}")));
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
}

/// Returns the arguments that precede the one that an error quotes as `text`, without the program's name.
///
/// The quoted argument is taken to be the last one that begins with `text` or ends with `=text`. If there is none, all
/// arguments are returned.
pub(super) fn before(words: &[OsString], text: &str) -> Vec<String> {
    let mut words: Vec<String> = words.iter().skip(1).map(|word| word.to_string_lossy().into()).collect();
    let is_quoted = |word: &String| word.starts_with(text) || word.ends_with(&format!("={text}"));
    words.truncate(words.iter().rposition(is_quoted).unwrap_or(words.len()));
    words
}

/// Returns an invalid argument as an error may quote it. `before` has the arguments that precede `word`.
///
/// If those arguments suggest that the word is a password, the result is `********`. Otherwise the word may still be a
/// whole command with a password, which is then redacted.
pub(super) fn shown(tool: Tool, before: &[String], word: &str) -> String {
    let is_name = |word: &str| word.chars().all(|it| it.is_ascii_alphabetic() || it == '-');
    let follows_password_command = before.iter().any(|word| is_name(word) && tool.lacks_password(word));
    // A new password is given twice, so a word that repeats the last one may be a password too.
    let precedes_password =
        |last: &String| is_password_flag(last) || Tool::may_precede_password(last) || last == word;
    // Each `-c` gives one line, so the password for a command comes after another `-c`.
    let last = before.iter().rfind(|word| !["-c", "--command"].contains(&word.as_str()));
    let is_option = word.starts_with("--") && is_name(word) && word == word.to_lowercase();
    // A word that looks like an option is no password, unless it follows a password flag or a whole command.
    let is_harmless = word.is_empty()
        || is_password_flag(word)
        || (is_option && !last.is_some_and(|last| is_password_flag(last) || last.contains(' ')));
    if !is_harmless && (follows_password_command || last.is_some_and(precedes_password)) {
        return "********".to_owned();
    }
    let redacted = match Tool::intended(word) {
        Some(intended) => redact_complete_line(intended.redact(), word),
        None => word.to_owned(),
    };
    redact_for_any_tool(&redacted)
}
