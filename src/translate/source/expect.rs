//! Straight-line expect scripts: `spawn`, `expect` with one pattern, `send`, and `set` for constants and arguments.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use super::{LOGIC, MAX_VALUE, Session, Source, numbered};
use crate::shell::Tool;
use crate::transcript::line::QUESTIONS;
use crate::translate::variable::{MARKS, expansions, is_identifier, is_name_character, marker};

#[derive(Default)]
struct Interpreter {
    variables: BTreeMap<String, String>,
    /// Sent, and not yet ended by Enter.
    typed: String,
    sessions: Vec<Session>,
    has_exited: bool,
    /// The number of a line that waits for the result of a command, and not for a prompt.
    condition: Option<usize>,
    /// The first such line that a later command depends on.
    unmet: Option<usize>,
}

/// The prompts for a command, in the forms that a pattern may name.
const PROMPTS: [&str; 3] = ["aws-cloudhsm>", "server>", "Command:"];

const CONDITION: &str =
    "this line waits for a command's result, and the translation would go on after a failure too";

pub(super) fn read(text: &str, source: &mut Source) {
    let mut interpreter = Interpreter::default();
    for (number, line) in numbered(text) {
        if interpreter.line(number, line).is_none() {
            // It may open a block, so the lines after it prove nothing.
            return source.mark(number, LOGIC);
        }
    }
    match interpreter.unmet {
        Some(number) => source.mark(number, CONDITION),
        None => source.sessions = interpreter.sessions,
    }
}

impl Interpreter {
    fn line(&mut self, number: usize, line: &str) -> Option<()> {
        let (mut letters, mut words) = (line.chars().peekable(), Vec::new());
        loop {
            while letters.next_if(char::is_ascii_whitespace).is_some() {}
            match letters.peek() {
                None => return self.run(number, &words),
                Some('#') if words.is_empty() => return (!line.ends_with('\\')).then_some(()),
                Some(';') => {
                    letters.next();
                    self.run(number, &std::mem::take(&mut words))?;
                }
                Some(_) => words.push(self.word(&mut letters)?),
            }
        }
    }

    fn run(&mut self, number: usize, words: &[String]) -> Option<()> {
        match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
            [] => {}
            _ if self.has_exited => return None,
            // Not an element of `env`, which the next `spawn` would inherit.
            ["set", name, value] if is_identifier(name) => {
                self.variables.insert((*name).to_owned(), (*value).to_owned());
            }
            ["spawn", "sudo" | "-noecho", program, config @ ..] | ["spawn", program, config @ ..] => {
                let tool = Tool::named(program).filter(|tool| *tool != Tool::Cli && config.len() < 2)?;
                // The arguments of the script choose another cluster on each run.
                let mut variables = words.iter().flat_map(|word| expansions(word));
                variables.all(|variable| is_identifier(variable.name)).then_some(())?;
                let session = Session::new(tool, config.first().copied());
                self.sessions.push(Session { returns_status: false, ..session });
                self.typed.clear();
            }
            ["send" | "exp_send", text] | ["send" | "exp_send", "--", text] => self.send(number, text)?,
            ["expect", options @ .., pattern] if are_options(options) => {
                let has_sent = self.sessions.last().is_some_and(|session| !session.commands.is_empty());
                self.condition = self.condition.or((has_sent && !is_prompt(pattern)).then_some(number));
            }
            // After the tool has ended, nobody can type more.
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
        self.typed.push_str(&text.replace("\r\n", "\n").replace('\r', "\n"));
        while let Some((line, rest)) = self.typed.split_once('\n') {
            session.type_line(number, line);
            if !session.has_ended() {
                self.unmet = self.unmet.or(self.condition);
            }
            self.typed = rest.to_owned();
        }
        Some(())
    }

    /// The value of one word of Tcl. Braces that close on their line hold a pattern, never a list of actions.
    fn word(&self, letters: &mut Peekable<Chars<'_>>) -> Option<String> {
        if letters.next_if_eq(&'{').is_some() {
            return until(letters, '}').filter(|text| !text.contains('{') && !text.ends_with('\\'));
        }
        let (is_quoted, mut word) = (letters.next_if_eq(&'"').is_some(), String::new());
        while let Some(letter) =
            letters.next_if(|next| is_quoted || !(next.is_ascii_whitespace() || *next == ';'))
        {
            match letter {
                '"' if is_quoted => return Some(word),
                '\\' => word.push(match letters.next()? {
                    'r' => '\r',
                    'n' => '\n',
                    other => Some(other).filter(|other| other.is_ascii_punctuation() || *other == ' ')?,
                }),
                '$' => word.push_str(&self.variable(letters)?),
                '[' => {
                    let index: u8 = until(letters, ']')?.strip_prefix("lindex $argv ")?.parse().ok()?;
                    word.push_str(&marker(&index.checked_add(1)?.to_string()));
                }
                other => word.push(other),
            }
            (word.len() <= MAX_VALUE).then_some(())?;
        }
        (!is_quoted).then_some(word)
    }

    /// The value of the variable after a `$`.
    fn variable(&self, letters: &mut Peekable<Chars<'_>>) -> Option<String> {
        if letters.next_if_eq(&'{').is_some() {
            return self.variables.get(&until(letters, '}')?).cloned();
        }
        let name: String = std::iter::from_fn(|| letters.next_if(|next| is_name_character(*next))).collect();
        match (name.as_str(), letters.next_if(|next| *next == '(' || (*next == ':' && name.is_empty()))) {
            ("", None) => Some("$".to_owned()),
            ("env", Some('(')) => {
                until(letters, ')').filter(|name| is_identifier(name)).map(|name| marker(&name))
            }
            (name, None) => self.variables.get(name).cloned(),
            (_, Some(_)) => None,
        }
    }
}

/// Whether a pattern matches a prompt or the end of output, which come whatever became of the last command.
fn is_prompt(pattern: &str) -> bool {
    // Spaces, digits, and the operators of glob patterns and regular expressions tell no prompt from a result.
    let plain = |text: &str| -> String {
        let kept = text.chars().filter(|letter| letter.is_alphabetic() || ">:/".contains(*letter));
        kept.flat_map(char::to_lowercase).collect()
    };
    let wanted = plain(&pattern.replace("\\s", "").replace("\\d", ""));
    let is_literal = !pattern.contains(MARKS) && (!wanted.is_empty() || !pattern.contains(char::is_numeric));
    // A short word from the middle of a prompt, such as `key`, is in results too.
    let is_part =
        |prompt: String| prompt.ends_with(&wanted) || (wanted.len() > 6 && prompt.contains(&wanted));
    // The prompts to retry appear only after a failure.
    let prompts = PROMPTS.into_iter().chain(QUESTIONS).filter(|prompt| !prompt.starts_with("Retry"));
    pattern == "eof" || (is_literal && prompts.map(plain).any(is_part))
}

/// Whether these words of `expect` are all options, and so no pattern with an action.
fn are_options(words: &[&str]) -> bool {
    match words {
        [] => true,
        ["-timeout", _, rest @ ..] | ["-re" | "-ex" | "-exact" | "-gl" | "-nocase" | "--", rest @ ..] => {
            are_options(rest)
        }
        _ => false,
    }
}

/// The text before the next `end`, which is consumed.
fn until(letters: &mut Peekable<Chars<'_>>, end: char) -> Option<String> {
    let text = std::iter::from_fn(|| letters.next_if(|next| *next != end)).collect();
    letters.next().map(|_| text)
}
