//! The table of directives. To add one, give it a row here, and an [`Action`] for the [`Runner`](crate::runner::Runner)
//! to carry out. Parsing, help, completion and the rules for running it all follow from the row.

use crate::hsms::dev::TypeArguments;
use crate::hsms::{Site, next};
use crate::runner::SessionArguments;
use crate::tools::{Intent, Step, Tool};
use hsm::Choice;
use hsmd::faults::{ConnectionFault, FaultKind, FaultSpec};

/// What a directive asks for.
pub(crate) enum Action<'a> {
    Fault(FaultSpec),
    Setup(&'a str),
    SetupFile(&'a str),
    Options(SessionArguments),
    Cluster(u32, TypeArguments),
    Clone(u32),
    Next(Vec<Choice>),
    File(&'a str),
    /// The words after `sign`.
    Sign(&'a str),
    Tool(Tool, Option<Site>),
    Help,
    /// `options --rehearse` without other options, which has nothing to do where it is allowed.
    Demand,
}

/// Where a directive is allowed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    /// A cluster that accepts all directives, as a test cluster does.
    TestCluster,
    /// Such a cluster, or the copies of a rehearsal.
    Faults,
    /// A rehearsal, or a cluster that has nothing to lose.
    Rehearsal,
}

/// What a directive means for the lines around it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Impact {
    None,
    /// The directive can take effect only when a session starts, so it ends the current one.
    BeginsSession,
    /// The directive makes an HSM fail.
    Breaks,
    /// The directive may create or change keys and users.
    Changes,
    /// The directive deletes a key or a user.
    Deletes,
}

/// What a directive is to its script. That decides whether the script can go on without it on a lasting cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::runner) enum Role {
    /// The directive only describes a test's fixture, which a real cluster has already, so it is passed over.
    Fixture,
    /// The lines below the directive expect a failure, so it is passed over only under `--on-error continue`.
    Fault,
    /// The lines below the directive rely on it.
    Step,
    /// The directive says how the lines below it run, so a line with its exact keyword is never taken for a comment.
    Session,
}

/// A row of the table.
pub(in crate::runner) struct Form {
    /// The syntax as help shows it, which begins with the keyword. A remark for error messages may follow a semicolon.
    pub(in crate::runner) syntax: &'static str,
    pub(in crate::runner) role: Role,
    /// Parses the text after the keyword.
    pub(super) read: fn(&str) -> Option<Parsed<'_>>,
}

/// What the text of a directive says.
type Parsed<'a> = (Action<'a>, Needs, Impact);

pub(in crate::runner) static FORMS: [Form; 12] = [
    Form {
        syntax: "server N FAULT; `#! help` lists the faults",
        role: Role::Fault,
        read: |text| fault(&format!("server {text}")),
    },
    Form {
        syntax: "clock +N minutes, hours or days",
        role: Role::Fault,
        read: |text| fault(&format!("clock {text}")),
    },
    Form {
        syntax: "setup COMMAND",
        role: Role::Fixture,
        read: |command| {
            let impact = match Tool::intended(command).and_then(|it| it.intent(command)).map(Intent::step) {
                Some(Step::Delete) => Impact::Deletes,
                Some(Step::Change) => Impact::Changes,
                Some(Step::Read) | None => Impact::None,
            };
            row(Action::Setup(non_empty(command)?), Needs::TestCluster, impact)
        },
    },
    // Like `cluster`, this describes a development cluster, and is skipped on any other. The file is read only when
    // its turn has come, and may have any command, so the directive is held back like a deletion.
    Form {
        syntax: "setup-file PATH",
        role: Role::Fixture,
        read: |path| row(Action::SetupFile(non_empty(path)?), Needs::Nothing, Impact::Deletes),
    },
    Form {
        syntax: "options OPTION…, such as --timeout 2 --allow-unreachable",
        role: Role::Session,
        read: |text| {
            let (demands, options): (Vec<_>, Vec<_>) =
                words(non_empty(text)?).into_iter().partition(|word| REHEARSE.contains(word));
            let needs = if demands.is_empty() { Needs::Nothing } else { Needs::Rehearsal };
            if options.is_empty() {
                return row(Action::Demand, needs, Impact::None);
            }
            row(Action::Options(SessionArguments::parse(&options)?), needs, Impact::BeginsSession)
        },
    },
    Form {
        syntax: "cluster N [hsm1.medium | hsm2m.medium FIPS | hsm2m.medium NON_FIPS]",
        role: Role::Fixture,
        read: |text| {
            let words = words(text);
            let (nodes, kind) = words.split_first()?;
            row(
                Action::Cluster(nodes.parse().ok()?, TypeArguments::parse(kind)?),
                Needs::Nothing,
                Impact::None,
            )
        },
    },
    Form {
        syntax: "clone N",
        role: Role::Fixture,
        read: |nodes| row(Action::Clone(nodes.parse().ok()?), Needs::TestCluster, Impact::BeginsSession),
    },
    Form {
        syntax: "next key HANDLE… | next user ID…; each is decimal or 0x…, and at most 4294967295",
        role: Role::Fixture,
        read: |text| row(Action::Next(next::parse(&words(text))?), Needs::TestCluster, Impact::None),
    },
    Form {
        syntax: "file PATH",
        role: Role::Step,
        read: |path| row(Action::File(non_empty(path)?), Needs::Nothing, Impact::None),
    },
    Form {
        syntax: "sign --officer NAME | --key FILE [OPTIONS] FILE",
        role: Role::Step,
        read: |text| {
            let options = Vec::from_iter(text.split_whitespace().filter(|word| word.starts_with('-')));
            let has_throwaway_key = options.iter().any(|option| option.starts_with("--officer"));
            let needs = if has_throwaway_key { Needs::TestCluster } else { Needs::Nothing };
            row(Action::Sign(text), needs, Impact::None).filter(|_| !options.is_empty())
        },
    },
    Form {
        syntax: "tool cloudhsm_mgmt_util | key_mgmt_util | cloudhsm-cli [on original | on clone]",
        role: Role::Session,
        read: |text| {
            let (name, site) = match words(text)[..] {
                [name] => (name, None),
                [name, "on", "original"] => (name, Some(Site::Original)),
                [name, "on", "clone"] => (name, Some(Site::Clone)),
                _ => return None,
            };
            row(Action::Tool(Tool::named(name)?, site), Needs::Nothing, Impact::BeginsSession)
        },
    },
    Form {
        syntax: "help",
        role: Role::Fixture,
        read: |text| row(Action::Help, Needs::TestCluster, Impact::None).filter(|_| text.is_empty()),
    },
];

/// The option by which a file demands a rehearsal, and its alias.
pub(crate) const REHEARSE: [&str; 2] = ["--rehearse", "--dry-run"];

/// The form that is meant by a line such as `#! rehearse`.
pub(super) static DEMAND: Form = Form { syntax: "options --rehearse", role: Role::Session, read: |_| None };

impl Form {
    pub(in crate::runner) fn keyword(&self) -> &'static str {
        self.syntax.split(' ').next().unwrap_or_default()
    }
}

fn row(action: Action<'_>, needs: Needs, impact: Impact) -> Option<Parsed<'_>> {
    Some((action, needs, impact))
}

fn fault(text: &str) -> Option<Parsed<'static>> {
    let fault: FaultSpec = text.parse().ok()?;
    let impact = match &fault.what {
        what if what.removes_data() => Impact::Deletes,
        // This is `is back`.
        FaultKind::Connection(ConnectionFault::Open) => Impact::None,
        _ => Impact::Breaks,
    };
    row(Action::Fault(fault), Needs::Faults, impact)
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}
