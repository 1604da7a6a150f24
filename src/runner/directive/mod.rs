//! Parses directives, which are the lines of scripts and transcripts that begin with `#!`. A directive is an
//! instruction for the [`Runner`](super::Runner), and not a command of the tool.

mod table;

use super::RunnerError;
use crate::hsms::{ClusterKind, Unused};
use crate::tools::{Tool, redact_for_any_tool};
use crate::ui::redact_complete_line;
use table::DEMAND;

pub(crate) use table::{Action, Impact, Needs, REHEARSE};
pub(super) use table::{FORMS, Form, Role};

/// A parsed directive, with the facts that its row in the [`table`] gives.
pub(crate) struct Directive<'a> {
    pub(crate) action: Action<'a>,
    pub(crate) needs: Needs,
    pub(crate) impact: Impact,
    role: Role,
}

/// These keywords are also everyday words, with which a comment may begin. So a line that only resembles such a
/// directive is not reported as a malformed one.
const EVERYDAY_KEYWORDS: [&str; 2] = ["next", "help"];

/// Returns the text after `#!`, or `None` if the line is not meant as a directive.
///
/// A line that names an interpreter, such as `#!/bin/sh`, is not a directive. If no blank follows `#!`, the first word
/// must be meant as a keyword: `#!clone 2` is a directive, but `#!important` is a comment.
pub(crate) fn directive(line: &str) -> Option<&str> {
    let text = line.trim_start().strip_prefix("#!")?;
    let has_blank = text.starts_with(char::is_whitespace);
    let text = text.trim();
    if text.is_empty() || text.starts_with('/') {
        return None;
    }
    (has_blank || text == "help" || resembled_form(text).is_some()).then_some(text)
}

/// Returns the form of the directive whose keyword the text begins with. The keyword may have capitals, one typing
/// error, and digits at its end, as in `Sever1 dies`. The [`EVERYDAY_KEYWORDS`] never match.
fn resembled_form(text: &str) -> Option<&'static Form> {
    if resembles_demand(text) {
        return Some(&DEMAND);
    }
    let word = text.split_whitespace().next()?.to_ascii_lowercase();
    let word = word.trim_end_matches(|character: char| character.is_ascii_digit());
    let is_near = |name: &str| word.len() <= name.len() + 1 && strsim::damerau_levenshtein(word, name) <= 1;
    FORMS.iter().find(|form| !EVERYDAY_KEYWORDS.contains(&form.keyword()) && is_near(form.keyword()))
}

/// Returns whether a word is [`REHEARSE`], whatever its dashes, its letter case and any punctuation after it.
fn names_rehearsal(word: &str) -> bool {
    REHEARSE.iter().any(|option| letters(option) == letters(word))
}

/// Returns whether a text is meant as `options --rehearse`, although it lacks that keyword. Accepts `rehearse first`,
/// `reherse`, `dry run only` and `opts --rehearse`; rejects `rehearsed in May`.
fn resembles_demand(text: &str) -> bool {
    let words =
        Vec::from_iter(text.split(|it: char| it.is_whitespace() || it == '=').filter(|it| !it.is_empty()));
    let typed = letters(text);
    let is_near = |name: &str| strsim::damerau_levenshtein(typed.trim_suffix("only"), &letters(name)) <= 1;
    words.first().is_some_and(|word| names_rehearsal(word))
        || words.iter().any(|word| REHEARSE.contains(word))
        || REHEARSE.into_iter().chain(["rehearsal"]).any(is_near)
}

fn letters(text: &str) -> String {
    text.to_lowercase().replace(|it: char| !it.is_alphabetic(), "")
}

/// Returns the role of a directive that cannot be applied, or `None` if its text is invalid and reads like a comment.
/// `server 1 is dwon` and `tool kmu` are meant as directives, whereas `server names follow` and `too slow` are not.
pub(super) fn role_of(text: &str) -> Option<Role> {
    let is_valid = Directive::parse(text).is_ok();
    if !is_valid && resembles_demand(text) {
        return Some(DEMAND.role);
    }
    let (keyword, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    let form = FORMS.iter().find(|form| form.keyword() == keyword).or_else(|| resembled_form(text))?;
    let argument = rest.split_whitespace().next().unwrap_or_default();
    let is_meant = is_valid
        || (form.role == Role::Session && keyword.eq_ignore_ascii_case(form.keyword()))
        || keyword.ends_with(|it: char| it.is_ascii_digit())
        || argument.starts_with(|it: char| it.is_ascii_digit() || it == '+' || it == '-')
        || argument == "all"
        || Tool::named(argument).is_some();
    is_meant.then_some(form.role)
}

impl<'a> Action<'a> {
    /// Returns the action of a line that is a valid directive.
    pub(crate) fn in_line(line: &'a str) -> Option<Self> {
        Some(Directive::in_line(line)?.action)
    }

    /// Returns the action's fault or its chosen numbers, in the form in which `Clusters::unused` lists them until they
    /// have had an effect.
    pub(crate) fn into_unused(self) -> Vec<Unused> {
        if let Self::Fault(fault) = self {
            vec![Unused::Fault(fault)]
        } else if let Self::Next(choices) = self {
            choices.into_iter().map(Unused::Number).collect()
        } else {
            Vec::new()
        }
    }
}

impl Needs {
    pub(crate) fn are_met_by(self, cluster: ClusterKind) -> bool {
        match self {
            Self::Nothing => true,
            Self::TestCluster => cluster.accepts_directives,
            Self::Faults => cluster.accepts_directives || files::rehearsal::is_active(),
            Self::Rehearsal => !cluster.lifetime.outlives_run() || files::rehearsal::is_active(),
        }
    }
}

impl<'a> Directive<'a> {
    /// Parses a whole line, including `#!`. Returns `None` unless the line is a valid directive.
    pub(crate) fn in_line(line: &'a str) -> Option<Self> {
        Self::parse(directive(line)?).ok()
    }

    /// Parses the text after `#!`.
    pub(crate) fn parse(text: &'a str) -> Result<Self, RunnerError> {
        let text = text.trim();
        let (keyword, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        let form = FORMS.iter().find(|form| form.keyword() == keyword);
        let read = |form: &Form| {
            let (action, needs, impact) = (form.read)(rest.trim_start())?;
            Some(Self { action, needs, impact, role: form.role })
        };
        form.and_then(read).ok_or_else(|| {
            // `next key` and `next user` are no everyday words.
            let names_numbers =
                matches!((keyword, rest.split_whitespace().next()), ("next", Some("key" | "user")));
            let intended = form.filter(|_| names_numbers).or_else(|| resembled_form(text));
            intended.map_or(RunnerError::NoDirective, |form| RunnerError::Malformed(form.syntax))
        })
    }

    /// Returns whether the directive describes a test's fixture, in whose place this cluster has its own users and keys.
    pub(crate) fn is_passed_over_on(&self, cluster: ClusterKind) -> bool {
        self.role == Role::Fixture && cluster == ClusterKind::DISPOSABLE
    }

    /// Returns whether a line is `#! file`, the only directive that has output.
    pub(crate) fn is_file(line: &str) -> bool {
        matches!(Action::in_line(line), Some(Action::File(_)))
    }

    /// Returns whether a line is meant to demand a rehearsal, even if it is malformed.
    pub(crate) fn is_demand(line: &str) -> bool {
        directive(line).is_some_and(|text| {
            role_of(text) == Some(Role::Session)
                && (resembles_demand(text) || text.split_whitespace().any(names_rehearsal))
        })
    }

    /// Returns whether a line only demands a rehearsal or brings a server back, and so may run before a tool starts.
    pub(crate) fn may_precede_start(line: &str) -> bool {
        Directive::in_line(line).is_some_and(|directive| {
            matches!(directive.action, Action::Demand | Action::Fault(_)) && directive.impact == Impact::None
        })
    }

    pub(crate) fn is_session_start(line: &str) -> bool {
        Directive::in_line(line).is_some_and(|directive| directive.impact == Impact::BeginsSession)
    }

    /// Returns a line without its passwords, so that it may be shown.
    ///
    /// The command of `#! setup` is redacted. An invalid directive may be a misspelt `#! setup`, so only its first word
    /// and a small number after that word are kept: `#! sever 1 dies` becomes `#! sever 1 …`.
    pub(crate) fn redacted(line: &str) -> String {
        let Some(text) = directive(line) else { return line.to_owned() };
        match Directive::parse(text).map(|directive| directive.action) {
            Ok(Action::Setup(command)) => {
                let tool = Tool::intended(command).unwrap_or(Tool::Cmu);
                format!("#! setup {}", redact_for_any_tool(&redact_complete_line(tool.redact(), command)))
            }
            Ok(_) => line.to_owned(),
            Err(_) => {
                let mut words = text.split_whitespace().peekable();
                let first = words.next();
                let number = words.next_if(|word| word.parse::<u8>().is_ok());
                let ellipsis = words.next().map(|_| "…");
                let shown: Vec<&str> = first.into_iter().chain(number).chain(ellipsis).collect();
                format!("#! {}", shown.join(" "))
            }
        }
    }
}
