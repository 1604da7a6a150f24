//! The command-line arguments of `cloudhsm_mgmt_util`.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process;

use crate::programs::options::RehearsalArguments;
use clap::error::{ContextKind, ErrorKind};
use clap::{ArgGroup, Parser, Subcommand};
use files::config::Config;

use super::check::CheckArguments;
use super::commands::CommandsArguments;
use super::record::RecordArguments;
use super::script_options::ScriptOptions;
use super::secrets::{command_value, secret};
use super::sign::SignArguments;
use super::translate::TranslateArguments;
use crate::configure::{CONSOLE_FILE, exec_advice};
use crate::programs::arguments::arguments;
use crate::programs::error::{ProgramError, PromptError};
use crate::programs::exec_config::ExecConfig;
use crate::programs::generate::Artifact;
use crate::programs::options::{DevArguments, with_bare_dev, with_env};
use crate::programs::{config_argument, help, usage, with_manual};
use crate::runner::{Driver, OnError, SessionArguments, TerminalArguments, code};
use crate::tools::Tool;
use crate::tools::advice::misplaced::{Prompt, for_command_line};
use crate::ui::sanitize::shell_argument;
use crate::ui::{
    self, ConsoleInput, Language, LineRules, Lines, Output, Script, Source, StandardInput, Verbosity,
};

/// The CloudHSM management console
///
/// Reads commands from the terminal or, one per line, from standard input, and sends each to every HSM of the
/// configuration. Diagnostics go to standard error; RUST_LOG=debug shows more.
#[derive(Parser)]
#[command(name = "cloudhsm_mgmt_util", version, after_help = with_manual(EXIT_CODES, "reference/commands.md"))]
#[command(
    after_long_help = with_manual(&format!("{EXAMPLES}\n\n{ENVIRONMENT}\n\n{EXIT_CODES}"), "reference/commands.md")
)]
#[command(mut_args = help::described("on_error", ON_ERROR))]
#[command(mut_args = help::grouped(HEADINGS))]
#[command(group = ArgGroup::new("cluster").required(true).multiple(true).args(["dev", "dev_dir"]))]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(super) struct Arguments {
    #[command(subcommand)]
    pub(super) subcommand: Option<Subcommands>,

    /// A cluster's directory, or a configuration file such as /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg; with several, their servers are numbered in order
    #[arg(group = "cluster", value_name = "CONFIG", conflicts_with_all = ["dev", "dev_dir", "hsm_type", "cluster_mode", "setup", "clone"])]
    #[arg(value_parser = config_argument::console_parser())]
    pub(super) config: Vec<PathBuf>,

    /// Also connect to members of the configured clusters that CONFIG does not list
    #[arg(long, requires = "config", hide_short_help = true)]
    pub(super) all_members: bool,

    #[command(flatten)]
    pub(super) rehearsal: RehearsalArguments,

    #[command(flatten)]
    pub(super) script: ScriptOptions,

    /// After -c and -f, even if they fail, show the prompt in the same session; needs a terminal
    ///
    /// The login and the selected server stay. --yes, --on-refusal, --on-error and --quiet end with the scripts, and
    /// whatever was typed before the prompt is discarded. The exit code is that of the scripts.
    #[arg(long)]
    pub(super) prompt: bool,

    #[command(flatten)]
    pub(super) session: SessionArguments,

    /// The format of standard output: the session, or one line of JSON per command
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(super) output: Output,

    /// With a pipe, -c or -f, print only results and failures; this answers no prompt
    // This option has no short form. With `-qc COMMAND`, `secrets` would not find the command, and so would not mask
    // its password in the process list.
    #[arg(long)]
    quiet: bool,

    /// Report the faulty lines of scripts, and run nothing; takes script files in place of CONFIG
    ///
    /// Each file is checked, also beside -f and -c; - is standard input. Configuration files are skipped.
    #[arg(long, group = "cluster")]
    pub(super) syntax_check: bool,

    #[command(flatten)]
    pub(super) terminal: TerminalArguments,

    #[command(flatten)]
    pub(super) dev: DevArguments,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", group = "cluster", exclusive = true, hide_short_help = true)]
    pub(super) generate: Option<Artifact>,

    /// The command line as it was given.
    #[arg(skip)]
    words: Vec<OsString>,
}

/// The subcommands, which run instead of a session.
#[derive(Subcommand)]
pub(super) enum Subcommands {
    Sign(SignArguments),
    Check(CheckArguments),
    Record(RecordArguments),
    Commands(CommandsArguments),
    Translate(TranslateArguments),
}

/// The headings of `--help`, each with the IDs of the options below it.
const HEADINGS: &[(&str, &[&str])] = &[
    ("Connection", &["rehearse", "all_members", "allow_unreachable", "timeout"]),
    (
        "Scripts",
        &[
            "commands",
            "file",
            "prompt",
            "on_error",
            "yes",
            "on_refusal",
            "kmu_build",
            "minimum_nodes",
            "output",
            "quiet",
            "syntax_check",
        ],
    ),
    ("Terminal", &["terminal", "no_history"]),
    ("Test cluster", &["dev", "dev_dir", "hsm_type", "cluster_mode", "setup", "clone", "faults"]),
];

const EXAMPLES: &str = "\
Examples:
  cloudhsm_mgmt_util --dev 3
  cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg -c listUsers
  cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg --yes --quiet -f users.txt
  cloudhsm_mgmt_util --syntax-check scripts/*.txt";

const ON_ERROR: &str =
    "Stop or continue after a failed command [default: stop with -c and -f, otherwise continue]";

const ENVIRONMENT: &str = "\
Environment:
  CLOUDHSM_TERMINAL     the default of --terminal
  CLOUDHSM_KMU_BUILD    the default of --kmu-build
  CLOUDHSM_HINTS        off: print no hints after a failure on a terminal
  CLOUDHSM_COMMAND_LOG  append the commands, without passwords, to this file for `translate`";

const EXIT_CODES: &str = "\
Exit codes, with commands from standard input, -c or -f:
    0  every command succeeded on every server
    1  a command failed: rejected by every server, or invalid
    2  usage or configuration error
    3  a server was unreachable at startup, or a command reached no server
    4  a command succeeded on only some servers, or servers differ
  130  interrupted";

impl Arguments {
    /// Returns the script of `-c` and `-f`, or else that on standard input.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, if `--output json` is combined with commands that are typed at a terminal, or if
    /// `--prompt` cannot follow the script.
    pub(super) fn script(&self, language: &Language) -> Result<Script, ProgramError> {
        if self.prompt && self.output == Output::Json {
            return Err(PromptError::Json.into());
        }
        let script = if self.has_script() {
            let mut sources = self.script.open()?;
            sources.extend(self.prompt.then(Source::prompt));
            ui::script_of(sources, language)
        } else {
            Lines::Stdin.into_script(language)
        };
        let reads_standard_input = script.status().standard_input != StandardInput::Free;
        if self.output == Output::Json && reads_standard_input && io::stdin().is_terminal() {
            return Err(ProgramError::JsonAtTerminal);
        }
        if self.prompt && reads_standard_input {
            return Err(
                if self.has_script() { PromptError::StandardInput } else { PromptError::NoScript }.into()
            );
        }
        Ok(script)
    }

    /// Returns the options of the sessions, with this program's defaults.
    pub(super) fn session_arguments(&self) -> SessionArguments {
        let mut arguments = with_env(super::PROGRAM, self.session);
        arguments.on_error = arguments.on_error.or(self.has_script().then_some(OnError::Stop));
        arguments
    }

    /// Returns whether a person or a script runs the session. A person has seen any failures, whereas a script needs
    /// them in the exit code.
    pub(super) fn driver(&self) -> Driver {
        match self.output {
            Output::Text if !self.has_script() && ui::is_at_terminal() => Driver::Person,
            Output::Text => Driver::Script,
            Output::Json => Driver::JsonScript,
        }
    }

    /// Returns the verbosity. `--quiet` is ignored if the commands are typed at a terminal, where the prompts are
    /// needed, and with `--output json`.
    pub(super) fn verbosity(&self) -> Verbosity {
        if self.quiet && self.output == Output::Text && !self.is_typed() {
            Verbosity::Quiet
        } else {
            Verbosity::Normal
        }
    }

    /// Returns whether the commands come from a terminal.
    pub(super) fn is_typed(&self) -> bool {
        !self.has_script() && io::stdin().is_terminal()
    }

    /// Returns whether the commands come from `-c` or `-f`. A pipe does not count.
    pub(super) fn has_script(&self) -> bool {
        !self.script.is_empty()
    }

    /// Returns the name of a missing file as an error may quote it. The name may really be a misplaced password, so
    /// whatever could be a password is masked.
    pub(super) fn masked(&self, name: &str) -> String {
        usage::shown(Tool::Cmu, &usage::before(&self.words, name), name)
    }
}

/// Parses the program's arguments, and exits if they are invalid. If a command or a script is in the wrong place, the
/// error explains how to run it.
pub(super) fn parse() -> Arguments {
    let words = with_bare_dev(arguments(secret));
    let parsed = usage::parse(Tool::Cmu, &words).or_else(|error| with_implied_config(&words).ok_or(error));
    match parsed {
        // A syntax check takes scripts in place of CONFIG.
        Ok(arguments) if arguments.syntax_check => Arguments { words, ..arguments },
        Ok(arguments) => {
            let arguments = Arguments { words, ..arguments };
            let Some(error) = misplaced_argument_error(&arguments) else { return arguments };
            ui::report(&format!("{}: {error}", super::PROGRAM));
            process::exit(code::WRONG.into())
        }
        Err(mut error) if error.use_stderr() => {
            let words: Vec<&str> = words.iter().filter_map(|word| word.to_str()).collect();
            let has_subcommand = words.get(1).is_some_and(|word| Subcommands::has_subcommand(word));
            if !has_subcommand {
                correct_tip(&mut error);
            } else if words.get(1) == Some(&"check") {
                correct_check_tip(&mut error);
            }
            // If printing the error fails, there is nowhere to report that.
            let _ = error.print();

            // A command or a script that is not the value of a suitable option gets a hint. After a subcommand there is
            // no hint, because the subcommands do take scripts and the names of commands.
            let is_misplaced = |(previous, word): &(&&str, &&str)| {
                command_value(previous, word).is_none()
                    && !["-f", "-yf", "--file", "--setup"].contains(previous)
            };
            let mut misplaced = words.iter().zip(words.iter().skip(1)).filter(is_misplaced);
            if !has_subcommand
                && let Some(hint) =
                    misplaced.find_map(|(_, word)| usage_hint(word).or_else(|| script_hint(word)))
            {
                ui::report(&hint);
            }

            // clap lists the alternatives of the missing group `cluster`, separated by `|`. CONFIG is among them.
            let lacks_cluster =
                error.kind() == ErrorKind::MissingRequiredArgument && error.to_string().contains("|CONFIG|");
            if lacks_cluster && let Some(advice) = exec_advice(super::PROGRAM) {
                ui::report(&format!("\n{advice}"));
            } else if words.len() == 1 {
                // The packages install a template, which does not load until it has been configured.
                if Config::load(Path::new(CONSOLE_FILE)).is_ok() {
                    let command = format!("{} {CONSOLE_FILE}", super::PROGRAM);
                    ui::report(&format!("\nTo use the installed configuration:\n  {command}"));
                }
                ui::report(&format!("\nTo try it on two built-in HSMs:\n  {} --dev 2", super::PROGRAM));
            }

            process::exit(error.exit_code())
        }
        Err(error) => ui::exit_with_usage(super::PROGRAM, &error),
    }
}

/// Parses a command line that lacks nothing but CONFIG, as if it named the installed file. That is allowed only if the
/// test cluster of `hsmd exec` takes that file's place.
fn with_implied_config(words: &[OsString]) -> Option<Arguments> {
    ExecConfig::for_console(Path::new(CONSOLE_FILE))?;
    let (program, given) = words.split_first()?;
    let completed = [&[program.clone(), CONSOLE_FILE.into()], given].concat();
    // After CONFIG, the name of a subcommand would be parsed as another file.
    Arguments::try_parse_from(completed).ok().filter(|arguments| arguments.config.len() == 1)
}

/// If the unknown option is one that many other programs have, such as `-v`, replaces clap's tip with this program's
/// equivalent.
fn correct_tip(error: &mut clap::Error) {
    let tip = match error.get(ContextKind::InvalidArg).map(ToString::to_string).as_deref() {
        Some("--config") => usage::DROP_CONFIG_OPTION,
        Some("-q") => "to print only results, use --quiet",
        Some("-v" | "--verbose") => "to log connections and requests, set RUST_LOG=debug",
        Some("-n" | "--check") => "to check a script without running it, use --syntax-check",
        _ => return usage::remove_value_tip(error),
    };
    usage::replace_tip(error, tip);
}

/// If `check` was given the console's `--clone` or `--fault`, replaces clap's tip with the `#!` line that does the same
/// in a transcript.
fn correct_check_tip(error: &mut clap::Error) {
    match error.get(ContextKind::InvalidArg).map(ToString::to_string).as_deref() {
        Some("--clone") => usage::replace_tip(error, "for a clone, write `#! clone N` in the file"),
        Some("--fault") => {
            usage::replace_tip(error, "for a fault, write a line such as `#! server 1 is down` in the file");
        }
        _ => usage::remove_value_tip(error),
    }
}

/// Returns the error if a command, a password or a script stands in place of a configuration file.
fn misplaced_argument_error(arguments: &Arguments) -> Option<String> {
    let names = arguments.config.iter().filter_map(|path| path.to_str());
    let (files, missing): (Vec<&str>, Vec<&str>) = names.partition(|name| Path::new(name).exists());
    if let Some(hint) = missing.iter().find_map(|name| usage_hint(name)) {
        let error = if files.is_empty() {
            "the configuration file is missing"
        } else {
            "a command is not a configuration file"
        };
        return Some(format!("{error}\n{hint}"));
    }
    // A missing name that needs masking may be a password that lacks its own `-c`. The usual error for a missing file
    // would show that password.
    if let Some(name) = missing.iter().find(|name| Path::new(name).extension().is_none_or(|it| it != "cfg"))
        && let shown = arguments.masked(name)
        && shown != *name
    {
        return Some(format!(
            "{shown}: no such configuration file\nEach command and each answer needs its own -c"
        ));
    }
    files
        .into_iter()
        .find_map(script_hint)
        .map(|hint| format!("a script is not a configuration file\n{hint}"))
}

/// Returns the right usage if an argument is `--json`, or begins with the name of a console command.
fn usage_hint(word: &str) -> Option<String> {
    if word == "--json" {
        return Some("For JSON, use --output json".to_owned());
    }
    let option = for_command_line(word.split(' ').next()?, Prompt::Console)?;
    Some(format!("To run a command: {} <CONFIG> {option}", super::PROGRAM))
}

/// Returns the advice to use `-f`, if the named file is a script.
fn script_hint(name: &str) -> Option<String> {
    has_commands(Path::new(name))
        .then(|| format!("To run its commands, put -f before it: -f {}", shell_argument(name)))
}

/// Returns whether a file has commands, and no JSON. A pipe is not examined, because it can be read only once.
pub(super) fn has_commands(path: &Path) -> bool {
    files::read_regular_text(path, files::limit::SCRIPT).is_ok_and(|text| {
        text.lines().any(|line| Tool::Cmu.is_whole_command(line))
            && !text.lines().any(|line| line.trim_start().starts_with('{'))
    })
}
