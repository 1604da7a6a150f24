//! A command of the prompt that stands on the program's command line as it is.

use std::path::Path;
use std::{env, process};

use clap::Parser;
use cloudhsm::console;
use cloudhsm::shell::{Prompt, code, for_command_line};

use crate::arguments::Arguments;

/// Reads the command line. If it is wrong and has a command of the prompt in it, names the option that the command needs.
pub(crate) fn parse() -> Arguments {
    match Arguments::try_parse() {
        Ok(arguments) => {
            let config = arguments.config.as_deref().filter(|path| !path.exists());
            let Some(hint) = config.and_then(Path::to_str).and_then(hint) else { return arguments };
            console::report(&format!("{}: the configuration file is missing\n{hint}", crate::PROGRAM));
            process::exit(code::WRONG.into())
        }
        Err(error) if error.use_stderr() => {
            // It is the error itself that is being reported.
            let _ = error.print();
            let words = env::args_os().skip(1);
            if let Some(hint) = words.filter_map(|word| word.into_string().ok()).find_map(|word| hint(&word))
            {
                console::report(&hint);
            }
            if env::args_os().len() == 1 {
                console::report(&format!(
                    "\nTo try it on two built-in HSMs:\n  {} --dev 2 --terminal full",
                    crate::PROGRAM
                ));
            }
            process::exit(error.exit_code())
        }
        Err(error) => error.exit(),
    }
}

fn hint(word: &str) -> Option<String> {
    let option = for_command_line(word, Prompt::Console)?;
    Some(format!("To run a command: {} <CONFIG> {option}", crate::PROGRAM))
}
