//! Finds *stray* steps: commands and directives that a reader would see, but that `check` would not run. They stand
//! outside code, behind other text, or after a misspelt prompt.
//!
//! This is guesswork, so it only ever leads to an error or a warning.

use super::html::{Context, Renderer};
use super::placeholders::accepts_with_samples;
use crate::runner::Directive;
use crate::tools::{Tool, cmu};
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{command, named_tool, prompt_of, tool_of};
use crate::ui::sanitize::is_unsafe;

/// A word that differs from a prompt by at most this many typing errors is taken for that prompt, misspelt.
const MAX_EDITS: usize = 2;

/// Where a line stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Prose,
    Code,
    /// Front matter or a `yaml` block, where `Command:` is a key.
    Yaml,
    /// Among a command's output, where a key's label may look like anything.
    Output,
}

/// Returns the error for a rendered line of Markdown or HTML that shows a step.
pub(super) fn in_prose(line: &str) -> Option<FindingKind> {
    let line = without_markers(line);
    // A table describes commands.
    if line.starts_with('|') {
        return None;
    }
    if Directive::in_line(line).is_some() {
        return Some(FindingKind::OutsideCode);
    }
    // A heading is judged as strictly as output: a command's name must follow the prompt.
    if let Some(title) = line.strip_prefix('#') {
        let is_step = step_at_start(title.trim_start_matches(['#', ' ']), Place::Output).is_some();
        return is_step.then_some(FindingKind::OutsideCode);
    }
    let Some((span, rest)) = leading_code(line) else { return step_at_start(line, Place::Prose) };
    // The line begins with inline code. That code may be a step if nothing follows it, or only a remark in parentheses.
    // If a sentence goes on, as in "`aws-cloudhsm>quit` ends the session", the code is only mentioned. The exception is
    // a prompt in code with its command outside: "`aws-cloudhsm>` listUsers".
    let rest = rest.trim_start_matches(['`', ' ', '.', ',', ';', ':']);
    if rest.is_empty() || rest.starts_with('(') {
        return step_at_start(span, Place::Prose);
    }
    (is_bare_prompt(span) && resembles_command(&rest.replace('`', ""))).then_some(FindingKind::OutsideCode)
}

fn is_bare_prompt(text: &str) -> bool {
    command(text).is_some_and(|(_, typed)| typed.trim().is_empty())
}

/// Judges a line of prose that has this error. Sentences and menus can begin like a prompt, so the error stays only if
/// a whole valid command follows. `Command:` is so common in prose that it never gets the error.
///
/// Any other line gets a warning if it has a directive, or if a command follows its prompt. It gets none if
/// inline code holds both, so that an author can mark it as prose.
pub(super) fn softened_unless_certain(line: &str, error: FindingKind) -> Option<FindingKind> {
    let line = without_markers(line);
    let is_whole = |text: &str| {
        let text = text.split(" #").next().unwrap_or_default();
        let Some((prompt, typed)) = command(text.trim_end().trim_end_matches('.')) else { return false };
        match tool_of(prompt) {
            Tool::Kmu => false,
            // Pages also write the console's prompt with a blank, which makes it that of `cloudhsm-cli`.
            tool => [tool, Tool::Cmu].into_iter().any(|tool| accepts_with_samples(tool, typed)),
        }
    };
    let plain = line.replace('`', "");
    if is_whole(&plain) || leading_code(line).is_some_and(|(span, _)| is_whole(span)) {
        return Some(error);
    }

    let typed = if let FindingKind::MisspeltPrompt { written, .. } = &error {
        plain.strip_prefix(written)
    } else {
        command(&plain).map(|(_, typed)| typed)
    };
    // A line without a prompt has its error because it is a directive.
    let is_like_step = typed.is_none_or(|typed| resembles_command(typed.trim_start_matches(['>', ' '])))
        || command(&plain)
            .is_some_and(|(prompt, typed)| tool_of(prompt) != Tool::Kmu && names_command(typed));
    let is_marked = leading_code(line).is_some_and(|(span, _)| !is_bare_prompt(span));
    (is_like_step && !is_marked).then_some(FindingKind::LikeStep)
}

/// Returns whether a text begins with a command's name, in any letter case. After an exact prompt such as
/// `aws-cloudhsm>`, that makes a step, however wrong the rest is.
fn names_command(typed: &str) -> bool {
    let word = typed.split_whitespace().next().unwrap_or_default();
    named_tool(typed).is_some() || cmu::COMMANDS.iter().any(|command| command.name.eq_ignore_ascii_case(word))
}

/// Splits a line into the inline code with which it begins, and the rest.
fn leading_code(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix('`')?.trim_start_matches('`').split_once('`')
}

/// Returns the error for a line that shows a step, but does not run.
pub(super) fn find(line: &str, place: Place) -> Option<FindingKind> {
    if place == Place::Output {
        return step_at_start(without_markers(line), place);
    }
    // Even code may have markup around a prompt: Markdown takes indented HTML for code, and a page that was exported
    // from another format may have tags left in its blocks. So the line is rendered first.
    Renderer::default()
        .render(line, Context::Text)
        .iter()
        .find_map(|(line, _)| step_at_start(without_markers(line), place))
}

/// Returns whether a text is a command, perhaps an incomplete one. Some commands are named by ordinary words, so these
/// count only if they are valid, or have an option or a placeholder. Accepts `deleteU CU` and `user delete --role`;
/// rejects `server is down` and `Help`.
fn resembles_command(text: &str) -> bool {
    let mut words = text.split_whitespace();
    let is_unusual = words.next().is_some_and(|name| name.chars().skip(1).any(char::is_uppercase));
    let is_argument = |word: &str| word.starts_with(['-', '<']) && word.contains(char::is_alphabetic);
    if is_unusual {
        return Tool::intended(text).is_some();
    }
    let without_remark = text.split(" (").next().unwrap_or_default().trim_end().trim_end_matches('.');
    named_tool(text).is_some_and(|tool| tool.accepts(without_remark) || words.any(is_argument))
}

/// Returns the error for a line that begins with a prompt, perhaps misspelt, and goes on like a command. After
/// `Command:`, and in output, the full name of a command must follow. In all other cases, any text may follow a correct
/// prompt. In YAML, `Command:` is a key, and never counts.
fn step_at_start(line: &str, place: Place) -> Option<FindingKind> {
    let Some((prompt, typed)) = command(line) else { return misspelt(line, place) };
    let is_step = match (tool_of(prompt), place) {
        (Tool::Kmu, Place::Yaml) => false,
        (Tool::Kmu, _) | (_, Place::Output) => named_tool(typed).is_some(),
        (_, Place::Prose | Place::Code | Place::Yaml) => !typed.trim().is_empty(),
    };
    is_step.then_some(if place == Place::Prose { FindingKind::OutsideCode } else { FindingKind::BehindText })
}

/// Returns the error for a line that begins with a misspelt prompt of the console, such as `aws_cloudhsm> listUsers`.
fn misspelt(line: &str, place: Place) -> Option<FindingKind> {
    if !line.starts_with(char::is_alphabetic) {
        return None;
    }
    if let Some((written, typed)) = line.find('>').map(|end| line.split_at(end + 1))
        && let Some(meant) = nearest_prompt(written)
    {
        // Any word may follow a misspelt `aws-cloudhsm>` that still begins with `a`, or a prompt with a server's
        // number. After other prompts, a command's name must follow, because diagrams and menus have arrows after the
        // word `server`. In output, a command's name must always follow, because a key's label may be anything.
        let is_unmistakable =
            place != Place::Output && (written.starts_with(['a', 'A']) || is_numbered(written));
        let typed = typed.trim_start_matches(['>', ' ']);
        let is_step =
            named_tool(typed).is_some() || (is_unmistakable && typed.starts_with(char::is_alphabetic));
        return is_step.then(|| FindingKind::MisspeltPrompt { written: written.to_owned(), meant });
    }
    // Without its `>`, a prompt is too like an ordinary word, unless a command follows.
    let (written, typed) = line.split_once(char::is_whitespace)?;
    let meant = nearest_prompt(written)?;
    let is_step =
        (written.starts_with(['a', 'A']) || written.contains(char::is_numeric)) && resembles_command(typed);
    is_step.then(|| FindingKind::MisspeltPrompt { written: written.to_owned(), meant })
}

/// Returns whether a prompt ends with a number, as that of server mode does.
fn is_numbered(prompt: &str) -> bool {
    prompt.trim_end_matches(['>', ' ']).ends_with(char::is_numeric)
}

/// Returns the console's prompt that a text resembles: `aws-cloudhsm>`, or that of server mode, such as `server1>`.
fn nearest_prompt(written: &str) -> Option<String> {
    if written.len() > 2 * prompt_of(Tool::Cmu).len() {
        return None;
    }
    let number: String = written.chars().filter(char::is_ascii_digit).collect();
    let server = format!("server{}>", if number.is_empty() { "0" } else { &number });
    let is_near = |prompt: &String| strsim::damerau_levenshtein(&written.to_lowercase(), prompt) <= MAX_EDITS;
    [prompt_of(Tool::Cmu).to_owned(), server].into_iter().find(is_near)
}

/// Removes the indentation, and the marks of quotations, lists, tasks, definitions, footnotes and a shell's prompt.
pub(super) fn without_markers(mut line: &str) -> &str {
    loop {
        line = line.trim_start_matches(|it: char| it.is_whitespace() || it == '>' || is_unsafe(it));
        let line_after_box = line.strip_prefix("[ ]");
        let (word, rest) = line.split_once(char::is_whitespace).unwrap_or_default();
        // An item of a list may have a number or a single letter, as in `12.` and `a)`.
        let is_number = word
            .strip_suffix(['.', ')'])
            .is_some_and(|number| number.parse::<u32>().is_ok() || number.len() == 1);
        let is_marker = is_number
            || matches!(word, "-" | "*" | "+" | ":" | "$" | "[x]" | "[X]")
            || (word.starts_with("[^") && word.ends_with("]:"));
        match line_after_box {
            Some(rest) => line = rest,
            None if is_marker => line = rest,
            None => return line,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Context, FindingKind, Place, Renderer, find};

    fn in_prose(line: &str) -> Option<FindingKind> {
        Renderer::default().render(line, Context::Text).iter().find_map(|(line, _)| super::in_prose(line))
    }

    #[test]
    fn steps_are_told_from_mentions() {
        for line in [
            "<pre><code>aws-cloudhsm&gt; <b>listUsers</b>",
            "Then:<br>server0>exit",
            "> 1. **aws\\-cloudhsm>** listUsers",
            "- [ ] `aws-cloudhsm > key list`.",
            "Command: findKey",
            "server 0> listUsers",
            "AWS_CloudHSM> listUsers",
            "aws-cloudhsm: listUsers",
            "a. aws-cloudhsm deleteUser CU <user name>",
            "<summary>Remove</summary><code>aws-cloudhsm> deleteUser CU bob</code>",
            "`aws-cloudhsm>` deleteUser CU bob",
            "`aws-cloudhsm> listUsers` (as anyone)",
            "#! server 1 is down",
            "## aws-cloudhsm> listUsers",
        ] {
            assert!(in_prose(line).is_some(), "{line}");
        }

        for line in [
            "`aws-cloudhsm>quit` ends it, and so does `^D`",
            "The prompt is aws-cloudhsm> here.",
            "aws-cloudhsm>",
            "Command: whatever you like",
            "aws cloudhsm list-hsms",
            "server 0",
            "servers quit at night",
            "| aws-cloudhsm> listUsers |",
            "`aws-cloudhsm>` is the prompt",
            "Server->>HSM: login",
            "Server > Settings > Users",
            "server0 -> server1",
            "servers: help",
        ] {
            assert_eq!(in_prose(line), None, "{line}");
        }

        assert_eq!(find("<server>name</server>", Place::Code), None);
        assert_eq!(find("  - Command: listUsers", Place::Yaml), None);
    }
}
