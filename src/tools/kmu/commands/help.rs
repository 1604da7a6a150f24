//! The `help` command, which lists the commands.
//!
//! This file also formats the help page of a single command.

use crate::tools::grammar::{Argument, Group, HELP, Need};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{COMMANDS, Command, Intent, Session, Successor};

pub(in crate::tools::kmu) static COMMAND: Command = Command {
    name: "help",
    intent: Intent::Help,
    arguments: &[],
    summary: "Displays this information",
    description: "Lists the commands.",
    example: "help",
    successor: Successor::Is("help"),
    permission: None,
    build: |_| Ok(Box::new(run)),
};

fn run(_: &mut Session<'_>) -> CommandOutput {
    Ok(list())
}

const HEADER: &str = "
Help Commands Available:

Syntax: <command> -h


   Command               Description
   =======               ===========

";

/// Returns the list of commands.
#[must_use]
pub(crate) fn list() -> String {
    let mut text = HEADER.to_owned();
    for Group { title, commands } in COMMANDS.groups {
        text.push_str(title);
        for command in *commands {
            text.push_str(&format!("   {:<23}{}\n", command.name, command.summary));
        }
    }
    text
}

/// Returns a command's help page, which `<command> -h` shows.
#[must_use]
pub fn page(command: &Command) -> String {
    let Command { name, description, arguments, .. } = command;
    let mut text = format!("\n\nDescription\n===========\n{description}\n\nSyntax: {name} {HELP}\n");
    if !arguments.is_empty() {
        text.push_str(&format!("\t\t\t{name}{}\n", syntax(arguments)));
    }
    text.push_str(&format!("\n\nWhere: {HELP}  displays this information\n"));
    for argument in arguments.iter().flat_map(Argument::choices) {
        text.push_str(&format!("       {}  {}\n", argument.flag.unwrap_or_default(), argument.help));
    }
    text
}

/// Formats the required arguments on one line, and each optional one on its own line.
fn syntax(arguments: &[Argument]) -> String {
    let (required, optional): (Vec<&Argument>, Vec<&Argument>) =
        arguments.iter().partition(|argument| argument.need == Need::Required);
    let optional = optional.iter().map(|argument| format!("\n\t\t\t\t{}", argument.syntax()));
    required.iter().map(|argument| format!(" {}", argument.syntax())).chain(optional).collect()
}

#[cfg(test)]
mod tests {
    use super::{Argument, COMMANDS, list, page};

    #[test]
    fn every_command_is_listed_once_and_has_a_page() {
        for command in COMMANDS.iter() {
            let line = format!("\n   {:<23}{}\n", command.name, command.summary);
            assert_eq!(list().matches(&line).count(), 1, "{}", command.name);
            let mut arguments = command.arguments.iter().flat_map(Argument::choices);
            assert!(arguments.all(|argument| page(command).contains(&format!("  {}\n", argument.help))));
        }
    }
}
