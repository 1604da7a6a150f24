//! The options that shape a session. The three tools (`cloudhsm_mgmt_util`, `key_mgmt_util` and `cloudhsm-cli`), the
//! subcommands `record` and `check`, and the directive `#! options` all take the same ones.
//!
//! [`SessionArguments`] has the options as the user gave them, and [`SessionOptions`] has them with the defaults filled
//! in.

use std::time::Duration;

use crate::ui::{self, TerminalMode};
use clap::{Args, Command, FromArgMatches, ValueEnum, value_parser};
use std::path::PathBuf;

use super::{Action, OnError};
use crate::tools::cmu::{Caution, OnRefusal, Unreachable};
use crate::tools::kmu::Build;
use wire::Limits;

/// The options of a session, with a value for each.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "the types say it")]
pub struct SessionOptions {
    /// Whether the operator answers the confirmation prompts, or `--yes` does.
    pub caution: Caution,
    pub on_refusal: OnRefusal,
    pub unreachable: Unreachable,
    /// The timeouts.
    pub limits: Limits,
}

// No doc comment: clap would make it the description of the program.
#[derive(Args, Clone, Copy, Debug, Default, PartialEq, Eq)]
#[group(skip)]
pub(crate) struct SessionArguments {
    /// Continue without unreachable servers, unless all are; each command names them
    #[arg(long)]
    pub(crate) allow_unreachable: bool,

    /// The time that a server has to connect, and then to respond [default: 5 to connect, 30 to respond]
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..), hide_short_help = true)]
    timeout: Option<u32>,

    /// Stop or continue after a failed command [default: continue, but delete nothing on a lasting cluster]
    #[arg(long, value_name = "HOW")]
    pub(crate) on_error: Option<OnError>,

    /// Answer yes at confirmation prompts
    #[arg(short = 'y', long)]
    yes: bool,

    /// Answer the prompt after a server rejects a change: change nothing, or skip the servers that reject it. With
    /// ignore, creating an existing user, with any password, or deleting a missing one counts as success
    #[arg(long, value_name = "ANSWER", hide_short_help = true)]
    on_refusal: Option<RefusalAnswer>,

    /// The wording of key_mgmt_util, A or B [default: $CLOUDHSM_KMU_BUILD, or A]
    #[arg(long, value_name = "BUILD", value_parser = |name: &str| Build::parse(name).ok_or("not A or B"), hide_short_help = true)]
    pub(crate) kmu_build: Option<Build>,

    /// The number of HSMs on which key_mgmt_util must create a token key [default: the configuration's, or 1]
    #[arg(long, value_name = "N", value_parser = |number: &str| number.parse::<std::num::NonZero<usize>>().map(usize::from), hide_short_help = true)]
    pub(crate) minimum_nodes: Option<usize>,
}

/// The values of `--on-refusal`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum RefusalAnswer {
    Abort,
    Ignore,
}

impl Default for SessionOptions {
    fn default() -> Self {
        Self {
            caution: Caution::Asked,
            on_refusal: OnRefusal::Ask,
            unreachable: Unreachable::GiveUp,
            limits: Limits::default(),
        }
    }
}

impl SessionArguments {
    /// Parses the words of an `#! options` directive.
    pub(super) fn parse(words: &[&str]) -> Option<Self> {
        let command = Self::augment_args(Command::new("options").no_binary_name(true));
        Self::from_arg_matches(&command.try_get_matches_from(words).ok()?).ok()
    }

    /// Merges two sets of arguments. An option that `self` gives takes precedence over the same option in `others`.
    pub(crate) fn or(self, others: Self) -> Self {
        Self {
            allow_unreachable: self.allow_unreachable || others.allow_unreachable,
            timeout: self.timeout.or(others.timeout),
            on_error: self.on_error.or(others.on_error),
            yes: self.yes || others.yes,
            on_refusal: self.on_refusal.or(others.on_refusal),
            kmu_build: self.kmu_build.or(others.kmu_build),
            minimum_nodes: self.minimum_nodes.or(others.minimum_nodes),
        }
    }

    /// Returns the options that these arguments give, and the defaults for the rest.
    pub(crate) fn over(self, defaults: SessionOptions) -> SessionOptions {
        let timeout = self.timeout.map(|seconds| Duration::from_secs(seconds.into()));
        SessionOptions {
            caution: if self.yes { Caution::Taken } else { defaults.caution },
            on_refusal: match self.on_refusal {
                None => defaults.on_refusal,
                Some(RefusalAnswer::Abort) => OnRefusal::Abort,
                Some(RefusalAnswer::Ignore) => OnRefusal::Ignore,
            },
            unreachable: if self.allow_unreachable { Unreachable::GoOn } else { defaults.unreachable },
            limits: match timeout {
                Some(timeout) => {
                    Limits { connect: timeout, handshake: timeout, hello: timeout, call: timeout }
                }
                None => defaults.limits,
            },
        }
    }

    /// Returns the given options that answer prompts or tolerate failures, as a warning names them.
    pub(crate) fn unattended_options(self) -> Vec<&'static str> {
        let options = [
            self.yes.then_some("--yes"),
            self.on_refusal.map(|answer| match answer {
                RefusalAnswer::Abort => "--on-refusal abort",
                RefusalAnswer::Ignore => "--on-refusal ignore",
            }),
            self.allow_unreachable.then_some("--allow-unreachable"),
            // An expect script may react to the word "error" in this option's name.
            (self.on_error == Some(OnError::Continue)).then_some("continuing after a failure"),
        ];
        options.into_iter().flatten().collect()
    }

    /// Returns these arguments without those that answer prompts, or say what follows a failure. A person decides such
    /// things at each command.
    pub(super) fn for_person(self) -> Self {
        // Every field is named, so that a new option cannot reach the prompt unnoticed.
        let Self { yes: _, on_refusal: _, on_error: _, allow_unreachable, timeout, kmu_build, minimum_nodes } =
            self;
        Self {
            yes: false,
            on_refusal: None,
            on_error: None,
            allow_unreachable,
            timeout,
            kmu_build,
            minimum_nodes,
        }
    }

    /// Returns the timeout for each phase of a connection.
    pub(crate) fn limits(self) -> Limits {
        self.over(SessionOptions::default()).limits
    }

    /// Returns the `#! options` line that states these arguments in a transcript, or `None` if no line is needed. The
    /// line omits `--yes`, `--on-refusal` and `--on-error`. Those only answer prompts or end the session, and the
    /// transcript itself shows their effect.
    ///
    /// However, `--on-refusal ignore` also makes some refusals count as success. If the recorded `script` states
    /// `--on-error stop`, its replay would stop at such a refusal, so the line then keeps `--on-refusal ignore`.
    pub(crate) fn directive(self, script: &str) -> Option<String> {
        let states_stop = script
            .lines()
            .filter_map(Action::in_line)
            .any(|action| matches!(action, Action::Options(Self { on_error: Some(OnError::Stop), .. })));
        let needs_ignore = states_stop && self.on_refusal == Some(RefusalAnswer::Ignore);
        let options = [
            needs_ignore.then(|| "--on-refusal ignore".to_owned()),
            self.allow_unreachable.then(|| "--allow-unreachable".to_owned()),
            self.timeout.map(|seconds| format!("--timeout {seconds}")),
            (self.kmu_build == Some(Build::B)).then(|| "--kmu-build B".to_owned()),
            self.minimum_nodes.map(|nodes| format!("--minimum-nodes {nodes}")),
        ];
        let options: Vec<String> = options.into_iter().flatten().collect();
        (!options.is_empty()).then(|| format!("#! options {}", options.join(" ")))
    }
}

// No doc comment: clap would make it the description of the program.
#[derive(Args, Clone, Copy, Default)]
#[group(skip)]
pub(crate) struct TerminalArguments {
    /// When a terminal has line editing, completion and paging [default: $CLOUDHSM_TERMINAL, or auto]
    #[arg(long, value_name = "MODE")]
    pub(crate) terminal: Option<TerminalMode>,

    /// Do not save the command history
    #[arg(long, hide_short_help = true)]
    pub(crate) no_history: bool,
}

impl TerminalArguments {
    /// Returns the path of a program's history file, unless history is turned off.
    pub(crate) fn history(&self, program: &str) -> Option<PathBuf> {
        if self.no_history { None } else { ui::history_file(program) }
    }
}
