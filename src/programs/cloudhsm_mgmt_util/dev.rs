//! Starts the test cluster of `--dev` and `--dev-dir`, and prints the banner that says what to type first.

use std::io::{self, IsTerminal};

use super::arguments::Arguments;
use crate::hsms::dev::DevCluster;
use crate::programs::error::ProgramError;
use crate::runner::Runner;
use crate::ui::plural::counted;
use crate::ui::{self, TerminalMode};

const ACTIVATION: &str = "\
New HSMs are activated by: loginHSM PRECO admin password
and then:                  changePswd PRECO admin <new password>
";

/// Replaces `ACTIVATION` where the word "password" must be avoided.
const ACTIVATION_FOR_SCRIPTS: &str = "New HSMs must be activated: help loginHSM shows the first login.\n";

/// Replaces the login line where the word "password" must be avoided.
const LOGIN_FOR_SCRIPTS: &str = "Log in with: loginHSM CO admin -hpswd  (see help loginHSM)\n";

/// Starts the cluster, or joins it if another program already runs it. Then prepares the cluster, and prints the
/// banner.
pub(super) fn start(arguments: &Arguments) -> Result<Runner, ProgramError> {
    let runner = arguments.dev.start()?;
    if let Some(dev) = &runner.clusters.dev {
        ui::report(&banner(dev, &runner, arguments));
    }
    Ok(runner)
}

fn banner(dev: &DevCluster, runner: &Runner, arguments: &Arguments) -> String {
    let size = dev.dials.len();
    let hsms = counted(size, "HSM");
    let program = if dev.is_joined() { "another" } else { "this" };
    let lifetime = match &arguments.dev.dev_dir {
        Some(directory) => format!("kept in {}", directory.display()),
        None => "gone when this program ends".to_owned(),
    };
    let clone = runner.clusters.clone_size().map_or_default(|count| {
        format!(
            "Its clone has {}, from server {size} on, and is gone when this program ends.\n",
            counted(count, "HSM")
        )
    });

    let mode = arguments.terminal.terminal.or_else(|| TerminalMode::from_env().ok());
    let login = first_steps(runner, arguments, mode);
    let terminal_tip = match mode {
        // If the input or the output is a pipe or a file, as with `| tee log`, `--terminal full` has no effect.
        _ if !ui::is_at_terminal() => "",
        Some(TerminalMode::Full | TerminalMode::Plain) => "",
        Some(TerminalMode::Auto) | None => " --terminal full turns on suggestions and paging from the start.",
    };

    format!(
        "Development cluster: {hsms} in {program} program, {lifetime}.\n{clone}{login}help lists the commands.{terminal_tip}\n"
    )
}

/// Returns the lines that say how to log in.
///
/// A program such as expect may wait for the word "password", and would take the banner for a prompt. If standard error
/// is a terminal and no shell with job control has started this process, such a program may have created the terminal.
/// The word is then avoided, unless the terminal mode is `full`.
fn first_steps(runner: &Runner, arguments: &Arguments, mode: Option<TerminalMode>) -> String {
    let (steps, for_scripts) = match runner.default_login() {
        Some(line) => (format!("Log in with: {line}\n"), LOGIN_FOR_SCRIPTS),
        None if runner.is_activated() => return String::new(),
        // A script may activate the cluster with its `#! setup`, and the advised login would then fail.
        None if !arguments.is_typed() => return String::new(),
        None => (ACTIVATION.to_owned(), ACTIVATION_FOR_SCRIPTS),
    };
    let may_say_password =
        mode == Some(TerminalMode::Full) || !io::stderr().is_terminal() || ui::is_job_of_a_shell();
    if may_say_password { steps } else { for_scripts.to_owned() }
}
