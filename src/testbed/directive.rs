//! The lines of scripts and transcripts that begin with `#!`.

use super::{SessionArguments, Site, TestbedError, Unused, next};
use crate::console::redact_complete_line;
use crate::dev::TypeArguments;
use crate::shell::{Tool, redact_for_any_tool};
use hsm::Choice;
use hsmd::faults::FaultSpec;

/// An instruction for the testbed.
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

/// The keyword and the syntax of each directive.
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

/// The keyword that is also an everyday word. Only an exact `#! next key` or `#! next user` is a directive.
const NEXT: &str = "next";

const NEXT_FORM: &str = "next key HANDLE… | next user ID…; each is decimal or 0x…, and at most 4294967295";

/// The directive that lists the others. It has no form, so that a comment which resembles it is never an error.
pub(super) const HELP: &str = "help";

/// Returns the text after `#!`. A line that names an interpreter has none. Without a blank after the mark, the line is a
/// comment unless it resembles a directive.
pub(crate) fn directive(line: &str) -> Option<&str> {
    let text = line.trim_start().strip_prefix("#!")?;
    let has_blank = text.starts_with(char::is_whitespace);
    let text = text.trim();
    (!text.is_empty()
        && !text.starts_with('/')
        && (has_blank || text == HELP || intended_form(text).is_some()))
    .then_some(text)
}

/// Returns the form of the directive whose first word the text has, perhaps misspelt.
fn intended_form(text: &str) -> Option<&'static str> {
    let word = text.split_whitespace().next()?.to_ascii_lowercase();
    let word = word.trim_end_matches(|character: char| character.is_ascii_digit());
    let is_near = |name: &str| word.len() <= name.len() + 1 && strsim::damerau_levenshtein(word, name) <= 1;
    FORMS.into_iter().find(|(name, _)| *name != NEXT && is_near(name)).map(|(_, form)| form)
}

impl<'a> Directive<'a> {
    pub(crate) fn in_line(line: &'a str) -> Option<Self> {
        Self::parse(directive(line)?).ok()
    }

    /// Returns whether the directive ends the current session, because it applies when the next one starts.
    pub(crate) fn begins_session(&self) -> bool {
        matches!(self, Self::Tool(..) | Self::Clone(_) | Self::Options(_))
    }

    /// Returns the directive's name in messages, if it prepares or breaks the cluster, and so is for test clusters only.
    pub(crate) fn only_for_tests(&self) -> Option<&'static str> {
        match self {
            Self::Setup(_) => Some("`#! setup`"),
            Self::Next(_) => Some("`#! next`"),
            Self::Clone(_) => Some("`#! clone`"),
            Self::Sign(_) => Some("`#! sign`"),
            Self::Fault(_) => Some("a fault"),
            // The first two describe a development cluster, and do nothing on another.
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

    /// Returns what [`Testbed::unused`](super::Testbed::unused) lists of this directive until it has had its effect.
    pub(crate) fn into_unused(self) -> Vec<Unused> {
        if let Self::Fault(fault) = self {
            vec![Unused::Fault(fault)]
        } else if let Self::Next(choices) = self {
            choices.into_iter().map(Unused::Number).collect()
        } else {
            Vec::new()
        }
    }

    pub(crate) fn parse(text: &'a str) -> Result<Self, TestbedError> {
        if let [NEXT, words @ ..] = text.split_whitespace().collect::<Vec<_>>().as_slice()
            && matches!(words, ["key" | "user", ..])
        {
            return next::parse(words).map(Self::Next).ok_or(TestbedError::Malformed(NEXT_FORM));
        }
        let error = || intended_form(text).map_or(TestbedError::NoDirective, TestbedError::Malformed);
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

    /// Returns a line as it may be shown. A set-up has passwords, and so may a directive that is misspelt.
    pub(crate) fn redacted(line: &str) -> String {
        let Some(text) = directive(line) else { return line.to_owned() };
        match Directive::parse(text) {
            Ok(Directive::Setup(command)) => {
                let tool = Tool::intended(command).unwrap_or(Tool::Console);
                format!("#! setup {}", redact_for_any_tool(&redact_complete_line(tool.redact(), command)))
            }
            Ok(_) => line.to_owned(),
            Err(_) => {
                let mut words = text.split_whitespace().peekable();
                let first = words.next();
                let count = words.next_if(|word| word.parse::<u8>().is_ok());
                let shown: Vec<&str> =
                    first.into_iter().chain(count).chain(words.next().map(|_| "…")).collect();
                format!("#! {}", shown.join(" "))
            }
        }
    }
}
