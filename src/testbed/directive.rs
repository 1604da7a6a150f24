//! The lines of scripts and transcripts that begin with `#! `.

use super::Site;
use crate::shell::Tool;
use hsmd::faults::Direction;

/// An instruction for the testbed.
pub(crate) enum Directive<'a> {
    /// `server 1 dies after 2`
    Fault(Direction),
    /// `setup createUser CU alice crypto123`
    Setup(&'a str),
    /// `clone 2`
    Clone(u32),
    /// `tool key_mgmt_util`, `tool key_mgmt_util on clone`
    Tool(Tool, Option<Site>),
}

/// The text after `#! `. A line that names an interpreter has none.
pub(crate) fn directive(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("#! ").filter(|text| !text.trim_start().starts_with('/'))
}

impl<'a> Directive<'a> {
    pub(crate) fn in_line(line: &'a str) -> Option<Self> {
        Self::parse(directive(line)?)
    }

    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        Some(match text.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["setup", _, ..] => Self::Setup(text.trim_start().strip_prefix("setup")?.trim()),
            ["clone", nodes] => Self::Clone(nodes.parse().ok()?),
            ["tool", name] => Self::Tool(Tool::named(name)?, None),
            ["tool", name, "on", "original"] => Self::Tool(Tool::named(name)?, Some(Site::Original)),
            ["tool", name, "on", "clone"] => Self::Tool(Tool::named(name)?, Some(Site::Clone)),
            _ => Self::Fault(text.parse().ok()?),
        })
    }

    /// A line with a directive, as it may be shown: a set-up has passwords.
    pub(crate) fn redacted(line: &str) -> String {
        match Directive::in_line(line) {
            Some(Directive::Setup(command)) => format!("#! setup {}", Tool::of(command).redact()(command)),
            _ => line.to_owned(),
        }
    }
}
