//! Help and Tab completion for directives, the lines that begin with `#!`. Both are derived from [`FORMS`], which has
//! the syntax of each directive, and from [`FAULTS`].

use super::directive::{FORMS, Form};
use crate::tools::Tool;
use crate::ui::{Candidate, Completion, fold};

/// The help text for faults. Completion parses this text, so its layout matters. An indented line has one or more
/// faults, separated by ` | `, and perhaps a description after two spaces. Any other line is a heading or a remark.
pub(crate) const FAULTS: &str = "\
A fault is `server N` followed by one of these, where N is an HSM's number (from 0) or `all`:
  is down                      close all connections, and new ones at once
  hangs                        keep connections open, and stop responding
  is slow by MS ms             delay every response
  is busy [for COUNT]          throttle all cryptographic requests, or the next COUNT (code 187)
  restarts                     close all connections, and accept new ones
  is back                      end all faults
  lacks TYPE NAME              lose a user
  lacks key HANDLE             lose a key
  clock +N minutes|hours|days  advance the clock
For every new connection:
  refuses | stalls | is no HSM | has another key
For one request, followed by `after COUNT`, the number of requests that are served first:
  dies | hangs up | hangs up on a call | loses an answer | stalls | trickles | gives another token
  sends garbage | sends half an answer | sends too much | sends another answer
`lacks` removes data, so under --dev-dir only a setup may have it. No `is back`
or restart undoes it: a lost key or user returns only from another HSM.";

/// The width to which help is wrapped.
const COLUMNS: usize = 80;

/// The indentation of the rest of a wrapped line.
const WRAP_INDENT: usize = 6;

/// Returns the output of `#! help`.
pub(crate) fn page() -> String {
    let forms: String = FORMS.iter().map(|form| format!("  #! {}\n", syntax(form.syntax))).collect();
    fold(&format!("The directives of a test cluster:\n{forms}{FAULTS}"), COLUMNS, WRAP_INDENT)
}

/// Returns the lines that follow a tool's own help. Neither line begins with `#!`: a user may save the session as a
/// transcript, and `check` would then take such a line for a directive.
pub(crate) fn summary() -> String {
    "On this test cluster, directives inject faults and prepare users and keys.\n\
     To list the directives, enter `#! help`."
        .to_owned()
}

/// Completes the last word of the text after `#!`, on a cluster with this number of servers.
pub(super) fn complete(text: &str, servers: usize) -> Completion {
    let mut typed: Vec<&str> = text.split_whitespace().collect();
    // The word that is being completed does not count as typed.
    if !text.ends_with(char::is_whitespace) {
        typed.pop();
    }
    let takes_path = |keyword: &str| {
        FORMS
            .iter()
            .any(|it| it.keyword() == keyword && (it.syntax.ends_with("PATH") || it.syntax.ends_with("FILE")))
    };
    match typed.as_slice() {
        [] => FORMS.iter().map(Form::keyword).map(str::to_owned).collect(),
        ["server"] => (0..servers).map(|number| number.to_string()).chain(["all".to_owned()]).collect(),
        ["server", _, words @ ..] => next_words(fault_phrases(), words),
        ["next"] => ["key", "user"].into_iter().map(str::to_owned).collect(),
        ["clock", ..] => next_words(fault_phrases(), &typed),
        ["tool", words @ ..] => {
            let phrase = |tool: Tool| format!("{} on original|clone", tool.name());
            next_words([Tool::Cmu, Tool::Kmu, Tool::Cli].into_iter().map(phrase), words)
        }
        [keyword, ..] if takes_path(keyword) => Completion::Path,
        _ => Completion::Words(Vec::new()),
    }
}

/// Returns a form without the remark that may follow a semicolon. Only error messages show that remark.
fn syntax(form: &str) -> &str {
    form.split_once("; ").map_or(form, |(syntax, _)| syntax)
}

/// Returns each fault of [`FAULTS`] as a phrase, including its optional words, such as `is busy for COUNT`. The faults
/// under the heading that mentions `after COUNT` end in those two words.
fn fault_phrases() -> impl Iterator<Item = String> {
    let mut ending = "";
    FAULTS.lines().flat_map(move |line| {
        let Some(row) = line.strip_prefix("  ") else {
            ending = if line.contains("`after COUNT`") { " after COUNT" } else { "" };
            return Vec::new();
        };
        let forms = row.split("  ").next().unwrap_or_default();
        forms.split(" | ").map(|form| form.replace(['[', ']'], "") + ending).collect()
    })
}

/// Returns the literal words that follow the typed ones in any of the phrases. A placeholder in a phrase matches any
/// typed word, and is never offered. `|` separates alternatives, so after `clock +5`, the phrase
/// `clock +N minutes|hours|days` offers three words.
fn next_words(phrases: impl Iterator<Item = String>, typed: &[&str]) -> Completion {
    let mut found = Vec::new();
    for phrase in phrases {
        let mut words = phrase.split(' ');
        let fits = |typed: &&str| words.next().is_some_and(|word| word == *typed || is_placeholder(word));
        if typed.iter().all(fits) {
            let next = words.next().filter(|word| !is_placeholder(word)).into_iter();
            found.extend(next.flat_map(|word| word.split('|')).map(|word| Candidate::from(word.to_owned())));
        }
    }
    Completion::Words(found)
}

/// Returns whether a word of a phrase stands for a value, as `COUNT` does. `HSM` is a literal word of `is no HSM`.
fn is_placeholder(word: &str) -> bool {
    word != "HSM" && !word.contains(char::is_lowercase)
}
