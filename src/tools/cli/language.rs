//! The terminal's support for this tool's lines: password redaction, history and completion.

use std::rc::Rc;

use clap::{CommandFactory, ValueHint};

use super::grammar::{accepts, has_password};
use super::line::Line;
use super::redact::{Word, redact, without_secrets, words};
use crate::ui::{Completion, Language};

/// Returns the terminal's hooks for this tool.
#[must_use]
pub(crate) fn language(is_pasted_command: fn(&str) -> bool) -> Language {
    Language {
        redact,
        is_answer: |_| false,
        recall: without_secrets,
        is_kept: |line| {
            accepts(line) && !has_password(line) && redact(line) == line && !line.contains(char::is_control)
        },
        is_pasted_command,
        complete: Rc::new(complete),
        hint: |_| None,
    }
}

/// Returns what Tab offers at the end of `line`, from clap's definition of the commands.
fn complete(line: &str) -> Completion {
    let typed = words(line);
    let is_partial_word = typed.last().is_some_and(|word| word.blanks.is_empty());
    let finished_words =
        typed.get(..typed.len().saturating_sub(usize::from(is_partial_word))).unwrap_or_default();

    // Descend to the innermost subcommand that the line names, and note the last word after that name.
    let mut command = Line::command();
    command.build();
    let mut last_argument = None;
    for Word { text, .. } in finished_words {
        match command.find_subcommand(text).cloned() {
            Some(next) => (command, last_argument) = (next, None),
            None => last_argument = Some(*text),
        }
    }

    // After an option that takes a value, offer its values.
    let option = last_argument.and_then(|word| word.strip_prefix("--"));
    let option =
        option.and_then(|name| command.get_arguments().find(|argument| argument.get_long() == Some(name)));
    if let Some(option) = option.filter(|option| option.get_action().takes_values()) {
        if option.get_value_hint() == ValueHint::FilePath {
            return Completion::Path;
        }
        let values = option.get_possible_values();
        let needs_value = option.get_num_args().is_none_or(|count| count.min_values() > 0);
        if !values.is_empty() || needs_value {
            return values.iter().map(|value| value.get_name().to_owned()).collect();
        }
    }

    let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
    let options = command.get_arguments().filter_map(|argument| Some(format!("--{}", argument.get_long()?)));
    commands.map(|command| command.get_name().to_owned()).chain(options).collect()
}

#[cfg(test)]
mod tests {
    use super::complete;

    #[test]
    fn tab_offers_what_may_follow() {
        let words = |line| complete(line).words().unwrap_or_else(|| vec!["a path".to_owned()]);
        assert!(["user", "key", "quit"].iter().all(|word| words("").contains(&(*word).to_owned())));
        assert!(words("user cr").contains(&"create".to_owned()));
        assert!(words("user create --username x ").contains(&"--role".to_owned()));
        assert_eq!(words("user create --role "), ["crypto-user", "admin"]);
        assert_eq!(words("key wrap aes-no-pad --path "), ["a path"]);
        assert!(words("user create --password ").is_empty());
    }
}
