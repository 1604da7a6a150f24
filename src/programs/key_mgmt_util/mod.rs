//! The program `key_mgmt_util`: its command line, its choice of HSMs, and its exit code. The tool's commands are in
//! `tools::kmu`.
//!
//! "The console" has two meanings here. The console's configuration is that of `cloudhsm_mgmt_util`, whereas a
//! `console` value is the input and output of a session.

mod error;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use super::error::ProgramError;
use super::options::{RehearsalArguments, end_rehearsal};
use clap::{CommandFactory, Parser};
use client::cluster::{Dial, all_unlisted, members};
use client::interrupt::Interrupt;
use files::config::{Config, KeyConfig};
use tokio::runtime::Builder;

use self::error::KeyToolError;
use super::arguments::arguments;
use super::error::exit;
use super::exec_config::ExecConfig;
use super::generate::{Artifact, ManualSection, print_artifact};
use super::options::{DevArguments, build_from_env, means_standard_input, with_bare_dev};
use super::{config_argument, usage};
use crate::configure::advice;
use crate::runner::session_setup::NOT_STARTED;
use crate::runner::sessions::Program;
use crate::runner::{Driver, Runner, SessionArguments, TerminalArguments, ToolSession, code};
use crate::tools::Tool;
use crate::tools::grammar::CompletionData;
use crate::tools::kmu::{COMMANDS, Session, SingleCommand, list_commands};
use crate::tools::outcome::Outcome;
use crate::ui::plural::counted;
use crate::ui::sanitize::shell_argument;
use crate::ui::{self, Lines, Output, Preview, ScriptDirectory, Verbosity};

/// Creates and manages the keys of a CloudHSM cluster
///
/// Reads commands from the terminal or, one per line, from standard input; `scriptfile` reads them from a file, and
/// `singlecmd` runs one and exits. Diagnostics go to standard error; RUST_LOG=debug shows more.
#[derive(Parser)]
#[command(name = "key_mgmt_util", version, after_help = super::with_manual(EXIT_CODES, "reference/key_mgmt_util.md"), override_usage = USAGE)]
#[command(group = clap::ArgGroup::new("development").multiple(true).args(["dev", "dev_dir"]))]
#[command(group = clap::ArgGroup::new("kind").arg("hsm_type").requires("development"))]
#[command(mut_args = super::help::for_other_tools(&["allow_unreachable", "yes", "on_refusal"]))]
struct Arguments {
    #[command(flatten)]
    dev: DevArguments,

    #[command(flatten)]
    rehearsal: RehearsalArguments,

    #[command(flatten)]
    session: SessionArguments,

    #[command(flatten)]
    terminal: TerminalArguments,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,

    /// A cluster's directory, or the client's or the console's configuration file, and `singlecmd` with a command or `scriptfile` with a file
    #[arg(
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "CONFIG | singlecmd | scriptfile"
    )]
    #[arg(value_hint = clap::ValueHint::AnyPath)]
    words: Vec<String>,
}

impl Arguments {
    /// Parses the command line.
    ///
    /// clap puts the first positional argument and everything after it into `words`, even options. This function finds
    /// the program's own options among those words.
    fn read() -> Self {
        let mut line = with_bare_dev(arguments(password_in));
        let mut arguments = Self::parse_line(&line);
        // From here on, `line` has only the arguments that precede `words`.
        line.truncate(line.len().saturating_sub(arguments.words.len()));

        // The words from `singlecmd` on belong to the command, so they are set aside while the others are cleaned up.
        let words = &mut arguments.words;
        let command_start = words.iter().position(|word| word == SINGLECMD).unwrap_or(words.len());
        let command = words.split_off(command_start);
        if words.iter().any(|word| word == NO_HISTORY) {
            arguments.terminal.no_history = true;
            words.retain(|word| word != NO_HISTORY);
        }
        if !command.is_empty() {
            words.pop_if(|word| OTHER_PROGRAM_NAMES.contains(&word.as_str()));
        }
        words.extend(command);

        match arguments.words.as_slice() {
            // Options may follow the configuration file, as they may in `cloudhsm_mgmt_util`. clap has taken such
            // options for words, so the line is parsed again without the file, and the file is then put back.
            [config, rest @ ..]
                if is_config(config) && rest.first().is_some_and(|it| it.starts_with("--")) =>
            {
                line.extend(rest.iter().map(OsString::from));
                let mut reparsed = Self::parse_line(&line);
                reparsed.words.insert(0, config.clone());
                reparsed.terminal.no_history |= arguments.terminal.no_history;
                reparsed
            }
            _ => arguments,
        }
    }

    fn parse_line(line: &[OsString]) -> Self {
        usage::parse(Tool::Kmu, line).unwrap_or_else(|usage| ui::exit_with_usage(PROGRAM, &usage))
    }
}

/// Returns whether the first positional argument names a configuration file.
fn is_config(word: &str) -> bool {
    ![SINGLECMD, SCRIPTFILE].contains(&word)
}

/// Returns the password in the argument `word`, so that it can be hidden from the process list. `before` has the
/// arguments that precede `word`.
///
/// The command's name may be misspelt, so only the flag shows where a password is. The flag may be mistyped too: the
/// password is also found in `-P secret`, `--password=secret` and `-psecret`.
fn password_in(before: &[String], word: &str) -> Option<String> {
    let is_flag = |text: &str| ui::is_password_flag(&text.to_lowercase());
    if before.last().is_some_and(|previous| is_flag(previous)) {
        return Some(word.to_owned());
    }
    let attached = match word.split_once('=') {
        Some((flag, value)) if is_flag(flag) => Some(value),
        _ if is_flag(word) => None,
        _ => word.strip_prefix("-p"),
    };
    attached.map(str::to_owned)
}

/// The word before a single command.
const SINGLECMD: &str = "singlecmd";

/// The word before a file of commands.
const SCRIPTFILE: &str = "scriptfile";

/// The program's other names, which AWS's guide writes just before [`SINGLECMD`]. Such a name is ignored there.
const OTHER_PROGRAM_NAMES: [&str; 2] = ["Cfm3Util", "Cfm2Util"];

/// An option that may stand anywhere before [`SINGLECMD`], and more than once.
const NO_HISTORY: &str = "--no-history";

const USAGE: &str = "\
key_mgmt_util [CONFIG] [singlecmd [loginHSM -u CU -s <user> -p <password>] <command>]
       key_mgmt_util [CONFIG] scriptfile <FILE>
       key_mgmt_util --dev-dir <DIR> [singlecmd …]
       key_mgmt_util --dev [N] [--dev-dir <DIR>]
       key_mgmt_util --generate <KIND>";

const EXIT_CODES: &str = "\
Without CONFIG, /opt/cloudhsm/etc/cloudhsm_client.cfg is read.
Before singlecmd, the word Cfm3Util or Cfm2Util is ignored.

Environment:
  CLOUDHSM_KMU_BUILD    the wording of the output: A (default), as in AWS's user guide, or B, as in
                        AWS's builds from December 2020 on, such as \"Cluster Status:\"
  CLOUDHSM_HINTS        off: print no hints after a failure on a terminal
  CLOUDHSM_COMMAND_LOG  append the commands, without passwords, to this file for `translate`

Exit codes, with commands from standard input, scriptfile or singlecmd:
    0  every command succeeded
    1  a command failed, or a new key is not on every HSM
    2  wrong usage or configuration
  255  no server was reachable at startup, or the login of singlecmd failed";

/// The name in error messages.
const PROGRAM: &str = "key_mgmt_util";

const DEFAULT_CONFIG: &str = "/opt/cloudhsm/etc/cloudhsm_client.cfg";

/// Runs the program.
pub fn main() -> ExitCode {
    files::accept_only_inherited_descriptors();
    let arguments = Arguments::read();
    ui::start_log();
    if let Some(artifact) = arguments.generate {
        let printed =
            print_artifact(Arguments::command(), artifact, ManualSection::Commands, &COMMANDS.at_prompt());
        return exit(PROGRAM, printed.map(|()| 0), code::FAILED);
    }
    let result = run(&arguments);
    let error_code =
        if matches!(result, Err(KeyToolError::Discovery { .. })) { NOT_STARTED } else { code::WRONG };
    exit(PROGRAM, result, error_code)
}

fn run(arguments: &Arguments) -> Result<u8, KeyToolError> {
    let (named, source) = read_words(arguments)?;
    let mut config = named.map(config_argument::for_console);
    let mut session = arguments.session;
    if session.kmu_build.is_none() {
        session.kmu_build = build_from_env()?;
    }

    let interrupt = Interrupt::default();
    // Connecting takes time, and anything that is typed before the console is open is echoed twice. So the console is
    // opened first.
    let completion = CompletionData::default();
    let console = open_console(arguments, &source, &completion, &interrupt)?;
    let is_at_terminal = matches!(source, Source::Stdin) && ui::is_at_terminal();

    let mut rehearsal = arguments
        .rehearsal
        .start(config.as_mut_slice(), config_argument::for_console)
        .map_err(ProgramError::from)?;
    let config = config.as_deref();
    let Target { runner, minimum_nodes, console_config } = open_target(arguments, config)?;
    if let Some(rehearsal) = &mut rehearsal {
        rehearsal.begin_with(&runner.clusters.dials, arguments.dev.faults()).map_err(ProgramError::from)?;
    }
    session.minimum_nodes.get_or_insert(minimum_nodes);

    let program = Program {
        tool: Tool::Kmu,
        console,
        interrupt,
        driver: if is_at_terminal { Driver::Person } else { Driver::Script },
        verbosity: Verbosity::Normal,
        arguments: session,
        config: config.map(|named| console_config.as_ref().map_or(named, |(used, _)| used)),
        script_directory: source.directory(),
        carry_over: ui::CarryOver::default(),
        completion,
        handover: None,
        refusal: runner.look_ahead(Tool::Kmu, || Vec::from_iter(source.preview())),
    };

    // This runs when a session has started. If it returns an exit code, the session reads no commands.
    let begin = |session: &mut ToolSession<'_>| {
        let ToolSession::Kmu(session) = session else { return None };
        if let Some((path, config)) = &console_config {
            warn_of_unlisted_hsms(session, config, path);
        }
        match &source {
            Source::Single(single) => return Some(run_single(session, single.clone())),
            Source::Stdin => list_commands(session),
            Source::File(_) => {}
        }
        None
    };
    let code = program.run(runner, begin);
    end_rehearsal(rehearsal.as_ref(), Output::Text, code);
    Ok(code)
}

/// Opens the console that suits the source of the commands.
fn open_console(
    arguments: &Arguments,
    source: &Source,
    completion: &CompletionData,
    interrupt: &Interrupt,
) -> Result<Box<dyn ui::Console>, KeyToolError> {
    let history = arguments.terminal.history(PROGRAM);
    let language = Tool::Kmu.language(completion);
    let mode = arguments.terminal.terminal;
    let console = match source.lines()? {
        _ if matches!(source, Source::Single(_)) => ui::open_for_command(language, interrupt, mode),
        Lines::Stdin => ui::open(language, interrupt, history.as_deref(), mode),
        lines @ Lines::Named { .. } => {
            ui::open_script(lines.into_script(&language), Output::Text, Verbosity::Normal, interrupt)
        }
    };
    Ok(console?)
}

/// The source of the commands.
enum Source {
    Stdin,
    /// The file after `scriptfile`, with one command per line.
    File(PathBuf),
    /// The command after `singlecmd`.
    Single(SingleCommand),
}

impl Source {
    fn directory(&self) -> ScriptDirectory {
        match self {
            Self::Stdin | Self::Single(_) => ScriptDirectory::default(),
            Self::File(path) => path.parent().map(ScriptDirectory::new).unwrap_or_default(),
        }
    }

    fn preview(&self) -> Option<Preview> {
        match self {
            Self::Stdin => Some(Preview::of_standard_input()),
            Self::File(path) => Some(Preview::of_path(path)),
            Self::Single(_) => None,
        }
    }

    fn lines(&self) -> Result<Lines, KeyToolError> {
        match self {
            Self::Stdin | Self::Single(_) => Ok(Lines::Stdin),
            Self::File(path) if means_standard_input(PROGRAM, path) => Ok(Lines::Stdin),
            Self::File(path) => {
                let name = usage::shown(Tool::Kmu, &[], &path.to_string_lossy());
                Lines::of_file(path).map_err(|cause| KeyToolError::Script { name, cause })
            }
        }
    }
}

/// Returns the configuration file and the source of the commands.
fn read_words(arguments: &Arguments) -> Result<(Option<&Path>, Source), KeyToolError> {
    let words = arguments.words.as_slice();
    let (config, rest) = match words {
        [first, rest @ ..] if is_config(first) => (Some(Path::new(first)), rest),
        _ => (None, words),
    };

    let unknown_argument_at = |index: usize| {
        let (before, rest) = words.split_at(index);
        let masked = usage::shown(Tool::Kmu, before, rest.first().map_or("", String::as_str));
        KeyToolError::UnknownArguments { masked, rest: rest.to_vec() }
    };

    let missing_config = config.filter(|path| !path.exists()).and_then(Path::to_str);
    // A word such as `--verbos` that names no file is an unknown option.
    if missing_config.is_some_and(|name| name.starts_with("--")) {
        return Err(unknown_argument_at(0));
    }
    if config.is_some() && arguments.dev.is_given() {
        return Err(KeyToolError::TwoClusters);
    }
    // The error about a missing file would quote the file's name. If that name may contain a password, it is reported
    // as an unknown argument instead, with the password masked.
    if missing_config.is_some_and(|name| usage::shown(Tool::Kmu, &[], name) != name) {
        return Err(unknown_argument_at(0));
    }

    match rest {
        [] => Ok((config, Source::Stdin)),
        [first, command @ ..] if first == SINGLECMD => {
            Ok((config, Source::Single(SingleCommand::parse(command)?)))
        }
        [first, file] if first == SCRIPTFILE => Ok((config, Source::File(file.into()))),
        [first, ..] if first == SCRIPTFILE => Err(KeyToolError::NotOneScript),
        [_, ..] => Err(unknown_argument_at(words.len() - rest.len())),
    }
}

/// The HSMs, and how many of them have to hold a new token key.
struct Target {
    runner: Runner,
    minimum_nodes: usize,
    /// The console's configuration, with its path, if the HSMs come from that file's list. A client's configuration
    /// names only one HSM, which is asked for the others.
    console_config: Option<(PathBuf, Config)>,
}

/// Starts or joins the development cluster of `--dev` or `--dev-dir`, or else finds the HSMs of the configuration.
fn open_target(arguments: &Arguments, config: Option<&Path>) -> Result<Target, KeyToolError> {
    arguments.dev.check_preparation()?;
    if arguments.dev.is_given() {
        let runner = arguments.dev.start()?;
        announce_dev_cluster(&runner, arguments.dev.dev_dir.as_deref());
        return Ok(Target { runner, minimum_nodes: 1, console_config: None });
    }

    let (path, config) = load_config(config)?;
    let minimum_nodes = config.minimum_nodes();
    let (dials, console_config) = match config {
        KeyConfig::Client(client) => {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            let members = runtime.block_on(members(&client, arguments.session.limits()));
            (members.map_err(|cause| KeyToolError::Discovery { cause, seeds: client.servers() })?, None)
        }
        KeyConfig::Console(config) => {
            (config.servers().map(Dial::new).collect::<Result<_, _>>()?, Some((path.clone(), config)))
        }
    };
    let mut runner = Runner::configured(&path, dials);
    runner.environment.sets_e2e = console_config.as_ref().is_some_and(|(_, config)| config.sets_e2e());
    runner.environment.entries = console_config.as_ref().map(|(_, config)| config.clone());
    Ok(Target { runner, minimum_nodes, console_config })
}

/// Loads the named file or the default one, unless the test cluster of `hsmd exec` takes its place. Returns the path of
/// the file that is used, and its contents.
fn load_config(named: Option<&Path>) -> Result<(PathBuf, KeyConfig), KeyToolError> {
    let path = named.unwrap_or(Path::new(DEFAULT_CONFIG));
    if let Some(ExecConfig { path, config }) = ExecConfig::for_key_tool(path) {
        return Ok((path, KeyConfig::Console(config)));
    }

    let config =
        KeyConfig::load(path).map_err(|cause| KeyToolError::Config { path: path.to_owned(), cause })?;
    tracing::debug!(?path, "configuration");
    ui::warn(PROGRAM, config.warnings());
    Ok((path.to_owned(), config))
}

/// If this program has started the development cluster itself, reports the cluster's size and how it gets its users.
fn announce_dev_cluster(runner: &Runner, directory: Option<&Path>) {
    if let Some(dev) = runner.clusters.dev.as_ref().filter(|dev| !dev.is_joined()) {
        let users = match directory {
            _ if runner.pin().is_some() => "the set-up has created its users".to_owned(),
            Some(directory) => {
                format!("cloudhsm_mgmt_util --dev --dev-dir {} creates its users", shell_argument(directory))
            }
            None => "it has no CU; --setup FILE creates users, or keep it with --dev-dir".to_owned(),
        };
        ui::report(&format!(
            "Development cluster: {} in this program; {users}.",
            counted(dev.dials.len(), "HSM")
        ));
    }
}

/// Warns if the cluster has HSMs that the configuration does not list, because new keys would not reach those HSMs.
fn warn_of_unlisted_hsms(session: &mut Session<'_>, config: &Config, path: &Path) {
    for unlisted in session.wait(async |cluster, _| all_unlisted(cluster, config).await) {
        ui::warn(PROGRAM, &[advice(path, &unlisted)]);
    }
}

/// Runs the command of `singlecmd`, disconnects, and returns the exit code.
fn run_single(session: &mut Session<'_>, single: SingleCommand) -> u8 {
    session.console.notify(ui::Event::CommandBegins);
    let outcome = single.run(session);
    session.disconnect();
    match outcome {
        // The login before the command has failed.
        None => NOT_STARTED,
        Some(
            Outcome::Failed | Outcome::Partial | Outcome::Without | Outcome::Different | Outcome::Unreached,
        ) => code::FAILED,
        // The command has succeeded, but its input or output has failed.
        Some(Outcome::Done | Outcome::Quit) if session.console.status().is_lost => code::FAILED,
        Some(Outcome::Done | Outcome::Quit) => 0,
    }
}
