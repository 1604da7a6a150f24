//! Generates shell completions and manual pages from a program's command-line definition.

mod completions;

use std::io;

use clap::{Command, ValueEnum};
use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};

use crate::ui;
use completions::completions;

/// The kinds of output of `--generate`.
#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Artifact {
    /// Completions for bash
    Bash,
    /// Completions for zsh
    Zsh,
    /// Completions for fish
    Fish,
    /// The manual page
    Man,
}

/// The section of the manual that a page belongs to.
#[derive(Clone, Copy)]
pub(super) enum ManualSection {
    /// Programs that people and scripts run.
    Commands = 1,
    /// Programs that a service manager runs.
    Daemons = 8,
}

/// Prints a completion script or the manual page. `prompt` has the syntax and summary of each command that can be
/// typed at the program's prompt. Only the manual page lists those.
///
/// # Errors
///
/// If standard output cannot be written. clap's renderer does not fail, because it writes to memory.
pub(super) fn print_artifact(
    command: Command,
    artifact: Artifact,
    section: ManualSection,
    prompt: &[(String, &str)],
) -> io::Result<()> {
    let content = match artifact {
        Artifact::Bash => completions(command, Shell::Bash),
        Artifact::Zsh => completions(command, Shell::Zsh),
        Artifact::Fish => completions(command, Shell::Fish),
        Artifact::Man => manual_page(command, section, prompt)?,
    };
    ui::write_stdout(&content)
}

/// Renders one page for a program, its subcommands and its interactive commands.
fn manual_page(command: Command, section: ManualSection, prompt: &[(String, &str)]) -> io::Result<Vec<u8>> {
    // clap's renderer drops the description of an option that `-h` leaves out.
    let mut command = command.disable_help_subcommand(true).mut_args(|option| option.hide_short_help(false));
    command.build();
    let page = Man::new(with_usage_as_synopsis(command.clone()));
    let mut written = title(&command, section);
    page.render_name_section(&mut written)?;
    page.render_synopsis_section(&mut written)?;
    page.render_description_section(&mut written)?;
    page.render_options_section(&mut written)?;
    for subcommand in command.get_subcommands() {
        render_subcommands(subcommand, &mut written)?;
    }
    prompt_commands_section(prompt).to_writer(&mut written)?;
    notes_section("SH", &command).to_writer(&mut written)?;
    page.render_version_section(&mut written)?;
    Ok(written)
}

/// Renders the title line, `.TH NAME SECTION DATE SOURCE`, with an empty date. clap would leave that argument out, and
/// `man` would then take the version for the date.
fn title(command: &Command, section: ManualSection) -> Vec<u8> {
    let name = command.get_name();
    let version = command.get_version().unwrap_or_default();
    format!(".TH {} {} \"\" \"{name} {version}\"\n", name.to_uppercase(), section as u8).into_bytes()
}

/// Makes the help's usage line the synopsis, because clap's own synopsis omits the values of options.
fn with_usage_as_synopsis(mut command: Command) -> Command {
    let usage = command.render_usage().to_string();
    command.override_usage(usage.trim_start_matches("Usage: ").to_owned())
}

/// Renders a section for this subcommand and for each one below it, except those that only group further subcommands.
/// clap would instead refer to separate pages, which do not exist.
fn render_subcommands(command: &Command, written: &mut Vec<u8>) -> io::Result<()> {
    if !command.is_subcommand_required_set() {
        render_one_subcommand(command, written)?;
    }
    command.get_subcommands().try_for_each(|subcommand| render_subcommands(subcommand, written))
}

fn render_one_subcommand(command: &Command, written: &mut Vec<u8>) -> io::Result<()> {
    Roff::new().control("SH", [command.get_bin_name().unwrap_or_default()]).to_writer(written)?;
    // Global options are described once, at the top.
    let own = with_usage_as_synopsis(command.clone()).mut_args(|option| {
        let is_described = option.is_global_set() || option.get_id() == "help";
        option.hide(is_described).hide_short_help(false)
    });
    let page = Man::new(own);
    let mut sections = Vec::new();
    page.render_synopsis_section(&mut sections)?;
    page.render_description_section(&mut sections)?;
    page.render_options_section(&mut sections)?;
    // clap's sections (`.SH`) become subsections (`.SS`) of the subcommand's section.
    written.extend_from_slice(String::from_utf8_lossy(&sections).replace("\n.SH ", "\n.SS ").as_bytes());
    notes_section("SS", command).to_writer(written)
}

/// Renders the list of the commands that can be typed at the program's prompt, if there are any.
fn prompt_commands_section(commands: &[(String, &str)]) -> Roff {
    let mut list = Roff::new();
    if !commands.is_empty() {
        list.control("SH", ["COMMANDS"]);
    }
    for (syntax, summary) in commands {
        list.control("TP", []).text([bold(syntax)]).text([roman(*summary)]);
    }
    list
}

/// Renders the text that follows the options in `--help`, such as examples and exit codes. `heading` is the roff macro
/// for the title: `SH` for a section, or `SS` for a subsection.
fn notes_section(heading: &str, command: &Command) -> Roff {
    let mut note = Roff::new();
    if let Some(text) = command.get_after_long_help().or(command.get_after_help()) {
        // Between `.nf` and `.fi`, roff does not rewrap the lines. Rewrapping would destroy the tables.
        note.control(heading, ["NOTES"]).control("nf", []);
        for line in text.to_string().lines() {
            note.text([roman(line)]);
        }
        note.control("fi", []);
    }
    note
}
