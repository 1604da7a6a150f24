//! Recognizes a console command that was passed as a program argument by mistake.

use std::{env, process};

use clap::Parser;

use super::arguments::Arguments;
use crate::arguments::arguments;
use crate::console;
use crate::programs::options::with_bare_dev;
use crate::shell::{Prompt, code, for_command_line};

/// Parses the program's arguments. If they are invalid and contain a console command, explains how to run it.
pub(super) fn parse() -> Arguments {
    match Arguments::try_parse_from(with_bare_dev(arguments(value))) {
        Ok(arguments) => {
            let missing = arguments.config.iter().filter(|path| !path.exists());
            let Some(hint) = missing.filter_map(|path| path.to_str()).find_map(hint) else {
                return arguments;
            };
            let has_file = arguments.config.iter().any(|path| path.exists());
            let error = if has_file {
                "a command is not a configuration file"
            } else {
                "the configuration file is missing"
            };
            console::report(&format!("{}: {error}\n{hint}", super::PROGRAM));
            process::exit(code::WRONG.into())
        }
        Err(error) if error.use_stderr() => {
            // If printing the error fails, there is nowhere to report that.
            let _ = error.print();
            let words = env::args_os().skip(1);
            if let Some(hint) = words.filter_map(|word| word.into_string().ok()).find_map(|word| hint(&word))
            {
                console::report(&hint);
            }
            if env::args_os().len() == 1 {
                console::report(&format!(
                    "\nTo try it on two built-in HSMs:\n  {} --dev 2 --terminal full",
                    super::PROGRAM
                ));
            }
            process::exit(error.exit_code())
        }
        Err(error) => console::exit_with_usage(super::PROGRAM, &error),
    }
}

/// Returns the value in an argument of `check --var NAME=VALUE`, which may be a password.
fn value(before: &[String], word: &str) -> Option<String> {
    let assignment =
        word.strip_prefix("--var=").or(before.last().filter(|it| *it == "--var").map(|_| word))?;
    Some(assignment.split_once('=')?.1.to_owned())
}

fn hint(word: &str) -> Option<String> {
    let option = for_command_line(word, Prompt::Console)?;
    Some(format!("To run a command: {} <CONFIG> {option}", super::PROGRAM))
}
