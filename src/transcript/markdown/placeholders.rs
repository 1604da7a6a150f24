//! Finds the placeholders in a page, such as `<admin password>`, and fills in their values. A value may be secret, so
//! reports and updates get the placeholder back in its place.
//!
//! Each placeholder has a *variable*, which is the name of its environment variable: `CLOUDHSM_VAR_ADMIN_PASSWORD` in
//! the example. Placeholders that differ only in case or punctuation have the same variable, and so the same value.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::env;
use std::ops::Range;

use protocol::Secret;
use protocol::user::FIRST_PASSWORD;

use crate::hsms::ClusterKind;
use crate::runner::{Action, Directive};
use crate::tools::Tool;
use crate::tools::cli::Quoting;
use crate::transcript::compare::pattern::{ANY, ESCAPE, literal, split_wildcard};
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::line::LineKind;
use crate::transcript::parsed::Assignment;
use crate::transcript::password::login_name;
use crate::transcript::read::layout::{Layout, Line};
use crate::ui::is_password_flag;

/// The beginning of the variables' names. Without a prefix, `<user>` and `<path>` would silently get the values of
/// `USER` and `PATH`.
const PREFIX: &str = "CLOUDHSM_VAR_";

/// The characters with which a page's own spelling of a placeholder may begin, as in `$USER`, `[user]` and `{user}`.
pub(super) const MARKS: [char; 3] = ['$', '[', '{'];

/// The maximum length of a placeholder's name.
const LONGEST_NAME: usize = 64;

/// A value of at least this length is hidden even inside a longer word. This is the length of the shortest password.
const UNMISTAKABLE_LENGTH: usize = 7;

/// If a value has several words, each word of at least this length is also hidden on its own.
const SHORTEST_HIDDEN_WORD: usize = 4;

/// The placeholder whose value answers the password prompts that a page leaves unanswered.
const PASSWORD: &str = "<password>";

/// The values that a page has used.
#[derive(Default)]
pub(crate) struct Values {
    /// The placeholders in the input, as they are written there.
    pub(crate) placeholders: HashSet<String>,
    /// The variable of each placeholder in the input.
    variables: HashSet<String>,
    /// What no report may show. The longest comes first.
    hidden: Vec<Hidden>,
    /// The passwords that no command line shows, but that reports must hide: the answers to password prompts, and those
    /// in login variables such as `CLOUDHSM_PIN`.
    pub(crate) passwords: Vec<Secret>,
    /// The lines of `#! run` that are no commands, and so may be passwords.
    pub(crate) inputs: Vec<Secret>,
}

/// A text that reports and updates replace: a value, or one of the value's longer words.
struct Hidden {
    text: String,
    /// The placeholder for a whole value. A single word gets `[..]`, because the placeholder would not match it.
    replacement: String,
    /// The indices of the lines at which the placeholder has this value.
    lines: Range<usize>,
}

/// Where the values come from.
struct Sources<'a> {
    /// The arguments of `--var`, by variable.
    from_arguments: HashMap<String, &'a str>,
    /// The page's own values from `#! var`, by variable, from top to bottom. Only a test cluster uses them.
    from_page: HashMap<String, Vec<&'a Assignment>>,
    cluster: ClusterKind,
}

impl Sources<'_> {
    /// Returns a placeholder's value in the line with this index, and the indices of all lines in which it has that
    /// value. A `#! var` holds until the next `#! var` for the same variable.
    fn value(&self, placeholder: &str, index: usize) -> Option<(String, Range<usize>)> {
        let variable = variable(placeholder);
        let from_arguments = self.from_arguments.get(&variable).map(|value| (*value).to_owned());
        if let Some(value) = from_arguments.or_else(|| env::var(&variable).ok())
            && !value.trim().is_empty()
        {
            return Some((value, 0..usize::MAX));
        }
        if !self.cluster.accepts_directives {
            return None;
        }
        let from_page = self.from_page.get(&variable)?;
        let next = from_page.partition_point(|it| it.index < index);
        let current = from_page.get(next.checked_sub(1)?)?;
        Some((
            current.value.clone(),
            current.index..from_page.get(next).map_or(usize::MAX, |next| next.index),
        ))
    }
}

impl Values {
    /// Puts the values into the input, and into the output that names the same placeholders. A value comes from the
    /// arguments of `--var`, or else from the environment, or else from the page's `#! var` lines.
    pub(crate) fn fill(
        layout: &mut Layout,
        from_page: &[Assignment],
        from_arguments: &[String],
        cluster: ClusterKind,
        errors: &mut Vec<Finding>,
    ) -> Self {
        let from_arguments = from_arguments.iter().filter_map(|argument| argument.split_once('='));
        let from_arguments = from_arguments.map(|(name, value)| (variable(name), value)).collect();
        let mut sources = Sources { from_arguments, from_page: HashMap::new(), cluster };
        for it in from_page {
            sources.from_page.entry(variable(&it.name)).or_default().push(it);
        }

        let mut values = Self::default();
        let mut typed = String::new();
        for (index, line) in
            layout.lines.iter_mut().enumerate().filter(|(_, line)| line.parsed.kind.is_step())
        {
            if line.parsed.kind != LineKind::Continuation {
                typed.clear();
            }
            // A directive that is passed over needs no values, but must still be valid.
            if line.parsed.kind == LineKind::Directive
                && let sample = with_sample_values(&line.parsed.text)
                && Directive::in_line(&sample).is_some_and(|it| it.is_passed_over_on(cluster))
            {
                line.parsed.text = sample;
            }
            values.fill_input(index, line, &mut typed, &sources, errors);
        }

        for (index, line) in
            layout.lines.iter_mut().enumerate().filter(|(_, it)| it.parsed.kind == LineKind::Output)
        {
            line.parsed.text = replaced(&line.parsed.text, |placeholder, _| {
                let is_used = values.variables.contains(&variable(placeholder))
                    || sources.from_page.contains_key(&variable(placeholder));
                let (value, _) = sources.value(placeholder, index)?;
                is_used.then(|| literal(&value))
            });
        }

        values.choose_passwords(layout, &sources, errors);
        // If a text is both a whole value and a word of another value, the whole value comes first, and so is kept.
        values.hidden.sort_by_key(|hidden| (Reverse(hidden.text.len()), hidden.replacement == ANY));
        let mut known = HashSet::new();
        values.hidden.retain(|hidden| known.insert((hidden.text.clone(), hidden.lines.clone())));
        values
    }

    /// Fills one line. `typed` has the lines above it that belong to the same command.
    fn fill_input(
        &mut self,
        index: usize,
        line: &mut Line,
        typed: &mut String,
        sources: &Sources<'_>,
        errors: &mut Vec<Finding>,
    ) {
        let is_cli = match (line.parsed.kind, line.parsed.directive().map(|it| it.action)) {
            (LineKind::Command(Tool::Cli) | LineKind::Continuation, _) => true,
            (LineKind::Directive, Some(Action::Setup(command))) => {
                Tool::intended(&with_sample_values(command)) == Some(Tool::Cli)
            }
            _ => false,
        };
        line.parsed.text =
            self.filled(index, &line.parsed.text, is_cli.then_some(typed.as_str()), sources, errors);
        typed.push_str(line.parsed.text.trim_start_matches('>').trim_end_matches('\\'));
        if line.parsed.kind.is_run_input() {
            self.inputs.push(Secret::new(line.parsed.text.clone()));
        }
        // Of the login variables, `CLOUDHSM_PIN` has the form `USER:PASSWORD`.
        for Assignment { index, value, .. } in &mut line.parsed.variables {
            *value = self.filled(*index, value, None, sources, errors);
            self.passwords
                .extend(value.split_once(':').map(|(_, password)| Secret::new(password.to_owned())));
        }
    }

    /// Returns a text with the values in place of its placeholders.
    ///
    /// `cloudhsm-cli` splits words as a shell does, so its values may need quoting, which depends on the text before
    /// them. For that tool, `earlier_cli_lines` has the command's earlier lines. For all other text it is `None`.
    fn filled(
        &mut self,
        index: usize,
        text: &str,
        earlier_cli_lines: Option<&str>,
        sources: &Sources<'_>,
        errors: &mut Vec<Finding>,
    ) -> String {
        // `<[\]name>` is no placeholder, and is to be typed as `<name>`. A NUL, which no page contains, stands in for
        // each such escape until the values are filled in. Removing the escapes afterwards would also change values
        // that contain one.
        let escaped = text.replace(&format!("<{ESCAPE}"), "<\0");
        let filled = replaced(&escaped, |placeholder, before| {
            let name = placeholder.trim_matches(['<', '>']).to_owned();
            let found = sources.value(placeholder, index);
            // Without a value, a path in angle brackets is typed as it is.
            if found.is_none() && is_path(placeholder) {
                return None;
            }

            self.placeholders.insert(placeholder.to_owned());
            let is_new = self.variables.insert(variable(placeholder));
            let Some((value, lines)) = found else {
                if is_new {
                    errors.push(FindingKind::NoValue { name, variable: variable(placeholder) }.at(index + 1));
                }
                return None;
            };
            if is_new && value.contains(['\n', '\r']) {
                errors.push(FindingKind::LineBreak(name).at(index + 1));
            }

            let text = match earlier_cli_lines {
                Some(earlier_cli_lines) => {
                    quoted(&value, &format!("{earlier_cli_lines}{}", before.trim_start_matches('>')))
                }
                None => value.clone(),
            };
            self.hide_value(&text, placeholder, lines.clone());
            self.hide_value(&value, placeholder, lines);
            Some(text)
        });
        filled.replace('\0', "")
    }

    /// Chooses for each command the answer to the password prompts that the page leaves unanswered. A login takes the
    /// password of `CLOUDHSM_PIN`, if that names the same user. Otherwise, a test cluster takes the value of
    /// `<password>`.
    fn choose_passwords(&mut self, layout: &mut Layout, sources: &Sources<'_>, errors: &mut Vec<Finding>) {
        let pin = Secret::new(env::var("CLOUDHSM_PIN").unwrap_or_default());
        let mut rest = layout.lines.as_mut_slice();
        let mut index = 0;
        while let Some((line, below)) = std::mem::take(&mut rest).split_first_mut() {
            if let Some((tool, typed)) = line.parsed.whole_command(below.iter().map(|it| &it.parsed)) {
                let lines_of_command = || {
                    (index + 1..)
                        .zip(below.iter())
                        .take_while(|(_, it)| !matches!(it.parsed.kind, LineKind::Command(_)))
                };
                let open_prompt =
                    lines_of_command().find(|(_, it)| it.parsed.leaves_password_open()).map(|(at, _)| at);
                let password = match (pin.expose().split_once(':'), login_name(tool, &typed)) {
                    (Some((user, password)), Some(name)) if user.eq_ignore_ascii_case(name) => {
                        Some(password.to_owned())
                    }
                    _ if sources.cluster.accepts_directives => {
                        sources.value(PASSWORD, open_prompt.unwrap_or(index)).map(|(value, _)| value)
                    }
                    _ => None,
                };

                // Below `#! run`, a line without a command may answer the prompt instead.
                if password.is_none()
                    && !lines_of_command().any(|(_, it)| it.parsed.kind == LineKind::Input)
                    && let Some(at) = open_prompt
                {
                    errors.push(FindingKind::NoPassword.at(at + 1));
                }
                line.parsed.password = password.map(Secret::new);
                self.passwords.extend(line.parsed.password.clone());
            }

            rest = below;
            index += 1;
        }
    }

    /// Records a value and its longer words, so that reports and updates do not show them.
    fn hide_value(&mut self, value: &str, placeholder: &str, lines: Range<usize>) {
        // A short number, such as a handle, is no secret, and its digits occur in much other text.
        let is_number =
            |text: &str| text.len() < UNMISTAKABLE_LENGTH && text.bytes().all(|digit| digit.is_ascii_digit());
        for text in value.split_whitespace().filter(|word| word.len() >= SHORTEST_HIDDEN_WORD).chain([value])
        {
            // The factory's password is public, and is also an ordinary word in the tools' messages.
            if !is_number(text) && text != FIRST_PASSWORD {
                let replacement = if text == value { placeholder } else { ANY }.to_owned();
                self.hidden.push(Hidden { text: text.to_owned(), replacement, lines: lines.clone() });
            }
        }
    }

    /// Returns a message with its placeholder in place of each value.
    pub(crate) fn hide(&self, text: &str) -> String {
        with_placeholders(text, &self.hidden.iter().collect::<Vec<_>>())
    }

    /// Prepares a line of output that an update inserts above the line with this index. Each value that a placeholder
    /// has at that place is replaced by the placeholder. Printed text that only looks like a placeholder gets an
    /// escape, as in `<[\]user>`.
    pub(crate) fn write_back(&self, index: usize, line: &str) -> String {
        let line = replaced(line, |placeholder, _| {
            self.variables
                .contains(&variable(placeholder))
                .then(|| placeholder.replacen('<', &format!("<{ESCAPE}"), 1))
        });
        let current = self.hidden.iter().filter(|hidden| hidden.lines.contains(&index.saturating_sub(1)));
        with_placeholders(&line, &current.collect::<Vec<_>>())
    }
}

/// Replaces each hidden text. A short text is replaced only where it is a whole word.
fn with_placeholders(text: &str, hidden: &[&Hidden]) -> String {
    let is_word = |character: Option<char>| character.is_some_and(char::is_alphanumeric);
    let mut shown = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let found = hidden.iter().find_map(|Hidden { text, replacement, .. }| {
            let after = rest.strip_prefix(text.as_str())?;
            let is_whole = !is_word(shown.chars().next_back()) && !is_word(after.chars().next());
            (is_whole || text.len() >= UNMISTAKABLE_LENGTH).then_some((replacement.as_str(), after))
        });
        // A wildcard such as `[=modulus-1]` stays whole, even if a value has the word `modulus`.
        let (piece, after) =
            found.or_else(|| split_wildcard(rest)).unwrap_or_else(|| rest.split_at(first.len_utf8()));
        shown.push_str(piece);
        rest = after;
    }
    shown
}

/// Returns a value as it must be written after the text `before`, in a line of `cloudhsm-cli`, which splits words as a
/// shell does. A password, and a value within quotation marks, must arrive unchanged: after `--password `, the value
/// `a b` becomes `'a b'`. Any other value is not quoted, and so may be several words.
fn quoted(value: &str, before: &str) -> String {
    let open_quote = before.chars().fold(Quoting::default(), Quoting::after).mark;
    let (earlier_words, word) = before.rsplit_once(char::is_whitespace).unwrap_or(("", before));
    let is_password = earlier_words.split_whitespace().next_back().is_some_and(is_password_flag)
        || word.split_once('=').is_some_and(|(flag, _)| is_password_flag(flag));
    let is_special = |character: char| character.is_whitespace() || "\\'\"#".contains(character);
    match open_quote {
        Some('"') => value.replace('\\', "\\\\").replace('"', "\\\""),
        Some(_) => value.replace('\'', "'\\''"),
        None if is_password && value.contains(is_special) => files::single_quoted(value),
        None => value.to_owned(),
    }
}

/// Returns the variable for a name, whose case and punctuation do not matter. Both `<new password>` and `New-Password`
/// give `CLOUDHSM_VAR_NEW_PASSWORD`.
fn variable(name: &str) -> String {
    let words = name.split(|character: char| !character.is_alphanumeric()).filter(|word| !word.is_empty());
    format!("{PREFIX}{}", words.collect::<Vec<_>>().join("_").to_uppercase())
}

/// Warns of each `#! var` whose name is in no placeholder of the page, and so is probably misspelt.
pub(super) fn unused_variables(from_page: &[Assignment], layout: &Layout) -> Vec<Finding> {
    let lines = layout.lines.iter().map(|line| line.saved.as_str());
    let names = lines.flat_map(|line| placeholders(line).filter_map(|range| line.get(range)));
    let used: HashSet<String> = names.chain([PASSWORD]).map(variable).collect();
    let unused = from_page.iter().filter(|it| !used.contains(&variable(&it.name)));
    let shown = |name: &str| if name.starts_with(MARKS) { name.to_owned() } else { format!("<{name}>") };
    unused.map(|it| FindingKind::UnusedVariable(shown(&it.name)).at(it.index + 1)).collect()
}

/// Returns whether a line is a valid command of a tool, once a sample value is put into all its placeholders. The
/// samples are a number, a key reference, a user type, a role and a filter, and any one of them may fit.
pub(super) fn accepts_with_samples(tool: Tool, line: &str) -> bool {
    let samples: &[&str] =
        if has_placeholder(line) { &["1", "0x1", "CU", "admin", "attr.label=a"] } else { &[""] };
    samples.iter().any(|sample| tool.accepts(replaced(line, |_, _| Some((*sample).to_owned())).trim()))
}

pub(super) fn has_placeholder(line: &str) -> bool {
    placeholders(line).next().is_some()
}

/// Returns a line with `1` in place of each placeholder, because most arguments accept that value.
pub(super) fn with_sample_values(line: &str) -> String {
    replaced(line, |_, _| Some("1".to_owned()))
}

/// Replaces each placeholder by what `value` returns, given the placeholder and the new text before it. If `value`
/// returns `None`, the placeholder stays.
fn replaced(line: &str, mut value: impl FnMut(&str, &str) -> Option<String>) -> String {
    let mut filled = String::with_capacity(line.len());
    let mut end = 0;
    for range in placeholders(line) {
        filled.push_str(line.get(end..range.start).unwrap_or_default());
        end = range.end;
        let placeholder = line.get(range).unwrap_or_default();
        let value = value(placeholder, &filled);
        filled.push_str(value.as_deref().unwrap_or(placeholder));
    }
    filled + line.get(end..).unwrap_or_default()
}

fn is_path(placeholder: &str) -> bool {
    placeholder.trim_start_matches('<').starts_with(['/', '.', '~'])
}

/// Returns the byte ranges of a line's placeholders, including their angle brackets.
pub(super) fn placeholders(line: &str) -> impl Iterator<Item = Range<usize>> {
    let is_name = |character: char| character.is_alphanumeric() || " _-./'~".contains(character);
    line.match_indices('<').filter_map(move |(start, _)| {
        let rest =
            line.get(start + 1..).filter(|rest| rest.starts_with(char::is_alphabetic) || is_path(rest))?;
        let (length, end) = rest.char_indices().take(LONGEST_NAME + 1).find(|(_, it)| !is_name(*it))?;
        (end == '>').then_some(start..start + length + "<>".len())
    })
}
