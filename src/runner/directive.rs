//! Parses directives, which are the lines of scripts and transcripts that begin with `#!`. A directive is an
//! instruction for the [`Runner`](super::Runner), and not a command of the tool.

use super::{RunnerError, SessionArguments};
use crate::hsms::dev::TypeArguments;
use crate::hsms::{Site, Unused, next};
use crate::tools::{Intent, Tool, redact_for_any_tool};
use crate::ui::redact_complete_line;
use hsm::Choice;
use hsmd::faults::FaultSpec;

/// A parsed directive. Each variant shows examples of the text after `#!`.
pub(crate) enum Directive<'a> {
    /// `cluster 2`, `cluster 3 hsm2m.medium NON_FIPS`
    Cluster(u32, TypeArguments),
    /// `server 1 dies after 2`
    Fault(FaultSpec),
    /// `setup createUser CU alice crypto123`
    Setup(&'a str),
    /// `setup-file users.txt`
    SetupFile(&'a str),
    /// `options --timeout 2`
    Options(SessionArguments),
    /// `file public.pem`
    File(&'a str),
    /// `sign --officer officer1 authdata`
    Sign(&'a str),
    /// `clone 2`
    Clone(u32),
    /// `tool key_mgmt_util`, `tool key_mgmt_util on clone`
    Tool(Tool, Option<Site>),
    /// `next key 262176 262177`, `next user 9`
    Next(Vec<Choice>),
    /// `help`
    Help,
}

/// The keyword and the *form* of each directive. The form is the syntax, as help and error messages show it. A form
/// may end in a semicolon and a remark. Only error messages show that remark.
pub(super) const FORMS: [(&str, &str); 11] = [
    ("server", "server N FAULT; `#! help` lists the faults"),
    ("clock", "clock +N minutes, hours or days"),
    ("setup", "setup COMMAND"),
    ("setup-file", "setup-file PATH"),
    ("options", "options OPTION…, such as --timeout 2 --allow-unreachable"),
    ("cluster", "cluster N [hsm1.medium | hsm2m.medium FIPS | hsm2m.medium NON_FIPS]"),
    ("clone", "clone N"),
    (NEXT, NEXT_FORM),
    ("file", "file PATH"),
    ("sign", "sign --officer NAME | --key FILE [OPTIONS] FILE"),
    ("tool", "tool cloudhsm_mgmt_util | key_mgmt_util | cloudhsm-cli [on original | on clone]"),
];

/// This keyword is also an everyday word, with which a comment may begin. So a line that only resembles this directive
/// is not reported as a malformed one, unless it begins with exactly `next key` or `next user`.
const NEXT: &str = "next";

const NEXT_FORM: &str = "next key HANDLE… | next user ID…; each is decimal or 0x…, and at most 4294967295";

/// The directive that lists the others. It is not in [`FORMS`], so that a comment which resembles it is never reported
/// as a malformed directive.
pub(super) const HELP: &str = "help";

/// Returns the text after `#!`, or `None` if the line is not meant as a directive.
///
/// A line that names an interpreter, such as `#!/bin/sh`, is not a directive. If no blank follows `#!`, the first word
/// must resemble a keyword other than [`NEXT`]: `#!clone 2` is a directive, but `#!important` is a comment.
pub(crate) fn directive(line: &str) -> Option<&str> {
    let text = line.trim_start().strip_prefix("#!")?;
    let has_blank = text.starts_with(char::is_whitespace);
    let text = text.trim();
    if text.is_empty() || text.starts_with('/') {
        return None;
    }
    (has_blank || text == HELP || intended_form(text).is_some()).then_some(text)
}

/// Returns the form of the directive whose keyword the text begins with. The keyword may have capitals, one typing
/// error, and digits at its end, as in `Sever1 dies`. The keyword [`NEXT`] never matches.
fn intended_form(text: &str) -> Option<&'static str> {
    let word = text.split_whitespace().next()?.to_ascii_lowercase();
    let word = word.trim_end_matches(|character: char| character.is_ascii_digit());
    let is_near = |name: &str| word.len() <= name.len() + 1 && strsim::damerau_levenshtein(word, name) <= 1;
    FORMS.into_iter().find(|(name, _)| *name != NEXT && is_near(name)).map(|(_, form)| form)
}

impl<'a> Directive<'a> {
    /// Parses a whole line, including `#!`. Returns `None` unless the line is a valid directive.
    pub(crate) fn in_line(line: &'a str) -> Option<Self> {
        Self::parse(directive(line)?).ok()
    }

    /// Returns whether the directive begins a new session. Such a directive can take effect only when a session starts,
    /// so it ends the current one.
    pub(crate) fn begins_session(&self) -> bool {
        matches!(self, Self::Tool(..) | Self::Clone(_) | Self::Options(_))
    }

    /// Returns whether the directive deletes a key or a user, as `#! setup deleteKey -k 6` and
    /// `#! server 0 lacks key 6` do.
    pub(crate) fn deletes(&self) -> bool {
        if let Self::Setup(line) = self {
            return Tool::intended(line).and_then(|tool| tool.intent(line)) == Some(Intent::Delete);
        }
        matches!(self, Self::Fault(fault) if fault.what.removes_data())
    }

    /// If the directive prepares the cluster or injects a fault, and so is for test clusters only, returns its name for
    /// a message.
    pub(crate) fn only_for_tests(&self) -> Option<&'static str> {
        match self {
            Self::Setup(_) => Some("`#! setup`"),
            Self::Next(_) => Some("`#! next`"),
            Self::Clone(_) => Some("`#! clone`"),
            Self::Sign(_) => Some("`#! sign`"),
            Self::Fault(_) => Some("a fault"),
            // `cluster` and `setup-file` describe a development cluster, and do nothing on any other cluster.
            Self::Cluster(..)
            | Self::SetupFile(_)
            | Self::Options(_)
            | Self::File(_)
            | Self::Tool(..)
            | Self::Help => None,
        }
    }

    /// Returns whether a line is `#! file`, the only directive that has output.
    pub(crate) fn is_file(line: &str) -> bool {
        matches!(Directive::in_line(line), Some(Directive::File(_)))
    }

    /// Returns whether a line is a directive that [begins a session](Self::begins_session).
    pub(crate) fn is_session_start(line: &str) -> bool {
        Directive::in_line(line).is_some_and(|directive| directive.begins_session())
    }

    /// Returns whether a line is a directive that [deletes](Self::deletes) a key or a user.
    pub(crate) fn is_deletion(line: &str) -> bool {
        Directive::in_line(line).is_some_and(|directive| directive.deletes())
    }

    /// Returns whether a line is `#! setup` or `#! next`, whose effect depends on the keys and users that exist.
    pub(crate) fn is_setup(line: &str) -> bool {
        matches!(Directive::in_line(line), Some(Directive::Setup(_) | Directive::Next(_)))
    }

    /// Returns the directive's fault or its chosen numbers, in the form in which
    /// `Clusters::unused` lists them until they have had an effect.
    pub(crate) fn into_unused(self) -> Vec<Unused> {
        if let Self::Fault(fault) = self {
            vec![Unused::Fault(fault)]
        } else if let Self::Next(choices) = self {
            choices.into_iter().map(Unused::Number).collect()
        } else {
            Vec::new()
        }
    }

    /// Parses the text after `#!`.
    pub(crate) fn parse(text: &'a str) -> Result<Self, RunnerError> {
        if let [NEXT, words @ ..] = text.split_whitespace().collect::<Vec<_>>().as_slice()
            && matches!(words, ["key" | "user", ..])
        {
            return next::parse(words).map(Self::Next).ok_or(RunnerError::Malformed(NEXT_FORM));
        }
        let error = || intended_form(text).map_or(RunnerError::NoDirective, RunnerError::Malformed);
        Self::parse_words(text).ok_or_else(error)
    }

    fn parse_words(text: &'a str) -> Option<Self> {
        Some(match text.split_whitespace().collect::<Vec<_>>().as_slice() {
            [HELP] => Self::Help,
            ["setup", _, ..] => Self::Setup(text.trim_start().strip_prefix("setup")?.trim()),
            ["setup-file", _, ..] => Self::SetupFile(text.trim_start().strip_prefix("setup-file")?.trim()),
            ["options", options @ ..] if !options.is_empty() => {
                Self::Options(SessionArguments::parse(options)?)
            }
            ["cluster", nodes, kind @ ..] => Self::Cluster(nodes.parse().ok()?, TypeArguments::parse(kind)?),
            ["file", _, ..] => Self::File(text.trim_start().strip_prefix("file")?.trim()),
            ["sign", _, ..] => Self::Sign(text),
            ["clone", nodes] => Self::Clone(nodes.parse().ok()?),
            ["tool", name] => Self::Tool(Tool::named(name)?, None),
            ["tool", name, "on", "original"] => Self::Tool(Tool::named(name)?, Some(Site::Original)),
            ["tool", name, "on", "clone"] => Self::Tool(Tool::named(name)?, Some(Site::Clone)),
            _ => Self::Fault(text.parse().ok()?),
        })
    }

    /// Returns a line without its passwords, so that it may be shown.
    ///
    /// The command of `#! setup` is redacted. An invalid directive may be a misspelt `#! setup`, so only its first word
    /// and a small number after that word are kept: `#! sever 1 dies` becomes `#! sever 1 …`.
    pub(crate) fn redacted(line: &str) -> String {
        let Some(text) = directive(line) else { return line.to_owned() };
        match Directive::parse(text) {
            Ok(Directive::Setup(command)) => {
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
