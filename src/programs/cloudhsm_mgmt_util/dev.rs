//! The console's test cluster, and the banner that says what to type first.

use std::io::{self, IsTerminal};

use super::arguments::Arguments;
use crate::console::{self, TerminalMode};
use crate::dev::DevCluster;
use crate::plural::counted;
use crate::programs::error::ProgramError;
use crate::testbed::Testbed;

const ACTIVATION: &str = "\
New HSMs are activated by: loginHSM PRECO admin password
and then:                  changePswd PRECO admin <new password>
";

const PROMPTED_ACTIVATION: &str = "New HSMs must be activated: help loginHSM shows the first login.\n";

const PROMPTED_LOGIN: &str = "Log in with: loginHSM CO admin -hpswd  (see help loginHSM)\n";

/// Starts or joins the cluster, prepares it, and prints the banner.
pub(super) fn start(arguments: &Arguments) -> Result<Testbed, ProgramError> {
    let testbed = arguments.dev.start()?.ok_or(ProgramError::DevClusterStopped)?;
    if let Some(dev) = testbed.dev() {
        console::report(&banner(dev, &testbed, arguments));
    }
    Ok(testbed)
}

fn banner(dev: &DevCluster, testbed: &Testbed, arguments: &Arguments) -> String {
    let size = dev.dials.len();
    let hsms = counted(size, "HSM");
    let program = if dev.is_joined() { "another" } else { "this" };
    let kept = match &arguments.dev.dev_dir {
        Some(directory) => format!("kept in {}", directory.display()),
        None => "gone when this program ends".to_owned(),
    };
    let clone = testbed.clone_size().map(|count| {
        format!(
            "Its clone has {}, from server {size} on, and is gone when this program ends.\n",
            counted(count, "HSM")
        )
    });
    let clone = clone.unwrap_or_default();

    let mode = arguments.terminal.terminal.or_else(|| TerminalMode::from_env().ok());
    let login = first_steps(testbed, mode);
    let terminal = match mode {
        // If the input or the output is a pipe or a file, as with `| tee log`, the option has no effect.
        _ if !console::is_at_terminal() => "",
        Some(TerminalMode::Full | TerminalMode::Plain) => "",
        Some(TerminalMode::Auto) | None => " --terminal full turns on suggestions and paging from the start.",
    };

    format!(
        "Development cluster: {hsms} in {program} program, {kept}.\n{clone}{login}help lists the commands.{terminal}\n"
    )
}

/// Says how to log in. It avoids the word "password" where a script could take it for a prompt: on a terminal that a
/// program such as expect has created.
fn first_steps(testbed: &Testbed, mode: Option<TerminalMode>) -> String {
    let (steps, for_scripts) = match testbed.default_login() {
        Some(line) => (format!("Log in with: {line}\n"), PROMPTED_LOGIN),
        None if testbed.is_activated() => return String::new(),
        None => (ACTIVATION.to_owned(), PROMPTED_ACTIVATION),
    };
    let is_plain =
        mode == Some(TerminalMode::Full) || !io::stderr().is_terminal() || console::is_job_of_a_shell();
    if is_plain { steps } else { for_scripts.to_owned() }
}
