//! Straight-line expect scripts: `spawn`, `expect` with one pattern, `send`, and `set` for constants and arguments.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use super::{LOGIC, Session, Source, numbered};
use crate::shell::Tool;
use crate::translate::variable::{is_identifier, is_name_character, marker};

#[derive(Default)]
struct Interpreter {
    variables: BTreeMap<String, String>,
    /// Sent, and not yet ended by Enter.
    typed: String,
    sessions: Vec<Session>,
    has_exited: bool,
}

pub(super) fn read(text: &str, source: &mut Source) {
    let mut interpreter = Interpreter::default();
    for (number, line) in numbered(text) {
        if interpreter.line(number, line).is_none() {
            // It may open a block, so the lines after it prove nothing.
            return source.mark(number, LOGIC);
        }
    }
    source.sessions = interpreter.sessions;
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
            ["set", name, value] => drop(self.variables.insert((*name).to_owned(), (*value).to_owned())),
            ["spawn", "sudo" | "-noecho", program, config @ ..] | ["spawn", program, config @ ..] => {
                let tool = Tool::named(program).filter(|tool| *tool != Tool::Cli && config.len() < 2)?;
                self.sessions.push(Session::new(tool, config.first().copied()));
                self.typed.clear();
            }
            ["send" | "exp_send", text] | ["send" | "exp_send", "--", text] => self.send(number, text)?,
            ["expect", options @ .., _] if are_options(options) => {}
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
