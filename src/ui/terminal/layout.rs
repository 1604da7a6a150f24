//! Lays out advice for a screen: prose is wrapped at words, and each command gets a line of its own, ready to paste.
//!
//! Advice is written as unwrapped lines of prose, which is the form that scripts get. A line may end in steps, as in
//! `Next: server 1, then exit`. On a screen, that becomes:
//!
//! ```text
//! Next:
//!   server 1
//!   exit
//! ```

use unicode_width::UnicodeWidthStr;

use crate::ui::fold::fold;
use crate::ui::{Completion, Language};

/// The text between two steps.
const THEN: &str = ", then ";

/// The beginnings of the commands that advice suggests for a shell.
const PROGRAMS: [&str; 3] = ["cloudhsm_mgmt_util ", "hsmd ", "openssl "];

/// Returns the lines of the advice on a screen of this width. Only the line breaks in its prose depend on the width.
pub(super) fn lay_out(advice: &str, language: &Language, columns: usize) -> String {
    let mut text = String::new();
    for sentence in advice.lines() {
        let (prose, commands) = split_commands(sentence, |step| is_command(step, language));
        text.push_str(&wrap(prose, columns));
        text.push('\n');
        for command in commands {
            text.push_str(&format!("  {command}\n"));
        }
    }
    text
}

/// Splits a sentence into its prose and the commands at its end.
///
/// The steps are examined from the last one backwards, up to a colon or to a step that is not a command. For example,
/// `Abort: A, then server 1` has the prose `Abort: A, then` and the command `server 1`.
fn split_commands(sentence: &str, is_command: impl Fn(&str) -> bool) -> (&str, Vec<&str>) {
    let mut prose = sentence;
    let mut commands = Vec::new();
    let mut rest = sentence;
    while let Some((before, separator, step)) = last_step(rest)
        && is_command(step)
    {
        commands.push(step);
        // The prose keeps the separator, without its final space.
        let prose_end = before.len().saturating_add(separator.trim_end().len());
        (prose, _) = sentence.split_at(prose_end);
        if separator != THEN {
            break;
        }
        rest = before;
    }
    commands.reverse();
    (prose, commands)
}

/// Splits the text at its last `: ` or `, then `. Returns the text before that separator, the separator, and the last
/// step.
fn last_step(text: &str) -> Option<(&str, &'static str, &str)> {
    let split = |separator| text.rsplit_once(separator).map(|(before, step)| (before, separator, step));
    [": ", THEN].into_iter().filter_map(split).max_by_key(|(before, ..)| before.len())
}

/// Returns whether a step can be entered at this tool's prompt, once its placeholders are filled in.
fn is_command(step: &str, language: &Language) -> bool {
    // A single word may only mention a command that needs arguments, as in `The owner can: shareKey`. So it counts only
    // if it is a valid command line by itself, which `is_kept` tests.
    let Some((name, _)) = step.split_once(' ') else { return (language.is_kept)(step) };
    // The completions of an empty line are the names of all commands.
    let Completion::Words(commands) = (language.complete)("") else { return false };
    // A list, such as `server 0; server 1`, is not a command. Nor is text with a quotation mark: advice quotes key
    // labels, and a label such as `"a: shareKey 6 eve 1"` must not be offered as a command.
    let is_prose = ["; ", ", ", "\""].iter().any(|punctuation| step.contains(punctuation));
    !is_prose && commands.iter().any(|command| command.word == name)
}

/// Wraps prose at words. If the prose ends in a command for a shell, that command is not wrapped, because whoever
/// copies it would also copy the line break.
fn wrap(prose: &str, columns: usize) -> String {
    let is_for_shell = |(_, step): &(&str, &str)| PROGRAMS.iter().any(|program| step.starts_with(program));
    let Some((purpose, command)) = prose.split_once(": ").filter(is_for_shell) else {
        return fold(prose, columns, 0);
    };
    let purpose = fold(&format!("{purpose}:"), columns, 0);
    let last_row_width = purpose.lines().next_back().unwrap_or_default().width();
    let gap = if last_row_width.saturating_add(command.width()) < columns { ' ' } else { '\n' };
    format!("{purpose}{gap}{command}")
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::{Language, lay_out};

    fn on_screen(advice: &str, columns: usize) -> String {
        let language = Language {
            redact: str::to_owned,
            is_answer: |_| false,
            recall: str::to_owned,
            is_pasted_command: |_| false,
            is_kept: |line| line == "exit",
            complete: Rc::new(|_| ["server", "exit", "share"].map(str::to_owned).into_iter().collect()),
            hint: |_| None,
        };
        lay_out(advice, &language, columns)
    }

    #[test]
    fn the_last_steps_get_lines_of_their_own_if_they_are_commands() {
        for (advice, shown) in [
            ("Next: server 1, then share 6, then exit", "Next:\n  server 1\n  share 6\n  exit\n"),
            ("Abort: A, then server 1", "Abort: A, then\n  server 1\n"),
            ("Down: server 1: server 0", "Down: server 1:\n  server 0\n"),
            ("First\nNext: exit", "First\nNext:\n  exit\n"),
        ] {
            assert_eq!(on_screen(advice, 80), shown);
        }
    }

    #[test]
    fn other_steps_stay_in_the_prose() {
        for advice in [
            "The owner can: share",
            "Elsewhere: server 1, then deleteKey -k 7",
            "There are 2 clusters: server 0; server 1",
            "1 try is left, then CU bob is locked out",
            "Key 7 \"a: share 6 eve\" is left",
        ] {
            assert_eq!(on_screen(advice, 80), format!("{advice}\n"));
        }
    }

    #[test]
    fn only_prose_is_wrapped() {
        assert_eq!(on_screen("To share it all: share 6 bob 1", 10), "To share\nit all:\n  share 6 bob 1\n");
        assert_eq!(on_screen("In a shell: hsmd run 'a: b'", 10), "In a\nshell:\nhsmd run 'a: b'\n");
        assert_eq!(on_screen("In a shell: hsmd run a", 22), "In a shell: hsmd run a\n");
    }
}
