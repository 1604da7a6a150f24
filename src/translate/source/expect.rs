//! Parses expect scripts without branches or loops: `spawn`, `expect` with one pattern, `send`, and `set` for constants
//! and arguments.
//!
//! A value that is known only when the script runs, such as `$env(PIN)`, is replaced with a marker that names it.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use super::command_line::session_with;
use super::{MAX_VALUE, Session, Source, USE_COMMAND_LOG, numbered};
use crate::tools::Tool;
use crate::transcript::line::PROMPTS;
use crate::translate::variable::{MARKS, expansions, is_identifier, is_name_character, marker};

/// Follows a script line by line, and collects what it types into the tools. Each method that returns an `Option`
/// returns `None` for something that it does not understand.
#[derive(Default)]
struct Interpreter {
    variables: BTreeMap<String, String>,
    /// Text that has been sent but not yet ended by Enter.
    typed: String,
    sessions: Vec<Session>,
    has_exited: bool,
    /// The number of the first line that waits for a command's result instead of a prompt, as `expect "success"` does.
    result_wait: Option<usize>,
    /// A copy of `result_wait`, made once the script has gone on to send anything but the tool's `quit` or `exit`. The
    /// script may send that only after the awaited result, but a translation would always run it. So the script is not
    /// translated.
    blocking_result_wait: Option<usize>,
}

/// The command prompts, in the forms that a pattern may use.
const COMMAND_PROMPTS: [&str; 3] = ["aws-cloudhsm>", "server>", "Command:"];

/// A pattern that matches the middle of a prompt must be longer than this to count as that prompt.
const MAX_SHORT_WORD: usize = 6;

const WAITS_FOR_RESULT: &str =
    "this line waits for a command's result, and the translation would go on after a failure too";

/// Adds the sessions of an expect script to `source`, or flags one line and adds no session.
pub(super) fn read(text: &str, source: &mut Source) {
    let mut interpreter = Interpreter::default();
    for (number, line) in numbered(text) {
        if interpreter.line(number, line).is_none() {
            // The line may open a block, so the lines after it cannot be trusted.
            return source.flag(number, USE_COMMAND_LOG);
        }
    }
    match interpreter.blocking_result_wait {
        Some(number) => source.flag(number, WAITS_FOR_RESULT),
        None => source.sessions = interpreter.sessions,
    }
}

impl Interpreter {
    /// Splits a line into Tcl commands, and runs them.
    fn line(&mut self, number: usize, line: &str) -> Option<()> {
        let mut chars = line.chars().peekable();
        let mut words = Vec::new();
        loop {
            while chars.next_if(char::is_ascii_whitespace).is_some() {}
            match chars.peek() {
                None => return self.run(number, &words),
                // A comment that ends with a backslash continues on the next line, which is not supported.
                Some('#') if words.is_empty() => return (!line.ends_with('\\')).then_some(()),
                Some(';') => {
                    chars.next();
                    self.run(number, &std::mem::take(&mut words))?;
                }
                Some(_) => words.push(self.word(&mut chars)?),
            }
        }
    }

    /// Runs one Tcl command of line `number`.
    fn run(&mut self, number: usize, words: &[String]) -> Option<()> {
        match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
            [] => {}
            _ if self.has_exited => return None,
            // `set env(NAME) value` is not accepted, because it would change the environment of the next `spawn`.
            ["set", name, value] if is_identifier(name) => {
                self.variables.insert((*name).to_owned(), (*value).to_owned());
            }
            ["spawn", "sudo" | "-noecho", program, config @ ..] | ["spawn", program, config @ ..] => {
                let tool = Tool::named(program).filter(|tool| *tool != Tool::Cli && config.len() < 2)?;
                // The script's arguments are variables named `1`, `2` and so on. They are rejected here, because they
                // could select a different cluster on each run.
                let mut variables = words.iter().flat_map(|word| expansions(word));
                if !variables.all(|variable| is_identifier(variable.name)) {
                    return None;
                }
                let session = session_with(tool, config);
                self.sessions.push(Session { returns_status: false, ..session });
                self.typed.clear();
            }
            ["send" | "exp_send", text] | ["send" | "exp_send", "--", text] => self.send(number, text)?,
            ["expect", options @ .., pattern] if are_options(options) => {
                let has_sent = self.sessions.last().is_some_and(|session| !session.commands.is_empty());
                if has_sent && !is_prompt(pattern) {
                    self.result_wait = self.result_wait.or(Some(number));
                }
            }
            // `interact` is harmless once the tool has exited, because nothing more can be typed.
            ["interact"] if self.sessions.last()?.has_ended() => {}
            ["sleep" | "log_user" | "exp_internal" | "match_max" | "puts" | "send_user", _]
            | ["wait" | "close"] => {}
            ["exit"] | ["exit", "0"] => self.has_exited = true,
            _ => return None,
        }
        Some(())
    }

    fn send(&mut self, number: usize, text: &str) -> Option<()> {
        let session = self.sessions.last_mut()?;
        self.typed.push_str(&files::with_line_feeds(text));
        while let Some((line, rest)) = self.typed.split_once('\n') {
            session.type_line(number, line);
            if !session.has_ended() {
                self.blocking_result_wait = self.blocking_result_wait.or(self.result_wait);
            }
            self.typed = rest.to_owned();
        }
        Some(())
    }

    /// Parses one Tcl word, and returns its value. A word in braces must end on the same line, and have no further
    /// braces. That admits `expect {Command:}`, but no block of patterns and actions over several lines.
    fn word(&self, chars: &mut Peekable<Chars<'_>>) -> Option<String> {
        if chars.next_if_eq(&'{').is_some() {
            return take_until(chars, '}').filter(|text| !text.contains('{') && !text.ends_with('\\'));
        }

        let is_quoted = chars.next_if_eq(&'"').is_some();
        let mut word = String::new();
        while let Some(character) =
            chars.next_if(|next| is_quoted || !(next.is_ascii_whitespace() || *next == ';'))
        {
            match character {
                '"' if is_quoted => return Some(word),
                '\\' => word.push(match chars.next()? {
                    'r' => '\r',
                    'n' => '\n',
                    other if other.is_ascii_punctuation() || other == ' ' => other,
                    _ => return None,
                }),
                '$' => word.push_str(&self.variable(chars)?),
                '[' => {
                    // `[lindex $argv 0]` is the first argument, which a shell calls `$1`.
                    let index: u8 = take_until(chars, ']')?.strip_prefix("lindex $argv ")?.parse().ok()?;
                    word.push_str(&marker(&index.checked_add(1)?.to_string()));
                }
                other => word.push(other),
            }
            if word.len() > MAX_VALUE {
                return None;
            }
        }
        // A quoted word gets here only if its closing quote is missing.
        (!is_quoted).then_some(word)
    }

    /// Parses the variable after a `$`, and returns its value.
    fn variable(&self, chars: &mut Peekable<Chars<'_>>) -> Option<String> {
        if chars.next_if_eq(&'{').is_some() {
            return self.variables.get(&take_until(chars, '}')?).cloned();
        }
        let name: String = std::iter::from_fn(|| chars.next_if(|next| is_name_character(*next))).collect();
        let array_or_namespace = chars.next_if(|next| *next == '(' || (*next == ':' && name.is_empty()));
        match (name.as_str(), array_or_namespace) {
            ("", None) => Some("$".to_owned()),
            ("env", Some('(')) => {
                take_until(chars, ')').filter(|name| is_identifier(name)).map(|name| marker(&name))
            }
            (name, None) => self.variables.get(name).cloned(),
            // An element of another array, or a name with a namespace, such as `$::name`.
            (_, Some(_)) => None,
        }
    }
}

/// Returns whether a pattern matches a prompt or the end of output, which appear whether or not the last command
/// succeeded.
fn is_prompt(pattern: &str) -> bool {
    // Spaces, digits, and glob or regex operators do not help to tell a prompt from a result.
    let simplify = |text: &str| -> String {
        let kept = text.chars().filter(|character| character.is_alphabetic() || ">:/".contains(*character));
        kept.flat_map(char::to_lowercase).collect()
    };
    let wanted = simplify(&pattern.replace("\\s", "").replace("\\d", ""));
    // A pattern with a variable could match anything. A bare number, such as a key handle, is part of a result.
    let has_variable = pattern.contains(MARKS);
    let is_number = wanted.is_empty() && pattern.contains(char::is_numeric);
    // The pattern must be the end of a prompt, or a long part of it. A short word from the middle of a prompt, such as
    // `key`, also occurs in results.
    let is_part = |prompt: String| {
        prompt.ends_with(&wanted) || (wanted.len() > MAX_SHORT_WORD && prompt.contains(&wanted))
    };
    // Retry prompts appear only after a failure.
    let prompts = COMMAND_PROMPTS.into_iter().chain(PROMPTS).filter(|prompt| !prompt.starts_with("Retry"));
    pattern == "eof" || (!has_variable && !is_number && prompts.map(simplify).any(is_part))
}

/// Returns whether these arguments of `expect` are all options, and not a pattern with an action.
fn are_options(words: &[&str]) -> bool {
    match words {
        [] => true,
        ["-timeout", _, rest @ ..] | ["-re" | "-ex" | "-exact" | "-gl" | "-nocase" | "--", rest @ ..] => {
            are_options(rest)
        }
        _ => false,
    }
}

/// Consumes and returns the text up to the next `end`, which is consumed too.
fn take_until(chars: &mut Peekable<Chars<'_>>, end: char) -> Option<String> {
    let text = std::iter::from_fn(|| chars.next_if(|next| *next != end)).collect();
    chars.next().map(|_| text)
}
