//! The options `-c` and `-f`, which can be mixed and repeated, and together form the script of one session.

use std::path::PathBuf;

use clap::{ArgMatches, Args, Command, FromArgMatches};

use crate::programs::error::ProgramError;
use crate::programs::options::means_standard_input;
use crate::programs::usage;
use crate::tools::Tool;
use crate::ui::{Preview, Source, is_remark};

/// The options in the order of the command line, which clap's derived parser would lose.
pub(super) struct ScriptOptions(Vec<Part>);

/// A part of the script.
enum Part {
    /// The values of consecutive `-c` options, of which one can answer the prompt of another.
    Commands(Vec<String>),
    File(PathBuf),
}

// No doc comment: clap would make it the description of the program.
#[derive(Args)]
#[group(skip)]
struct Declaration {
    /// Run this command; can be repeated. The next -c answers a command's prompt. Unless you add "-f -", piped commands are ignored
    #[arg(short = 'c', long = "command", value_name = "COMMAND")]
    commands: Vec<String>,

    /// Run the commands of this file (- for standard input), one per line; can be repeated, and mixed with -c in one session. Unless you add "-f -", piped commands are ignored
    #[arg(short = 'f', long, value_name = "FILE")]
    file: Vec<PathBuf>,
}

impl ScriptOptions {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Opens all parts, so that a missing file is reported before any command has run.
    pub(super) fn open(&self) -> Result<Vec<Source>, ProgramError> {
        Self::open_parts(self.0.iter())
    }

    /// Opens the parts once more, up to the first that can be read only once. On macOS, that holds for any descriptor.
    pub(super) fn open_until_pipe(&self) -> Vec<Source> {
        let can_be_read_twice = |part: &&Part| match part {
            Part::Commands(_) => true,
            Part::File(path) => {
                path.is_file()
                    && !path.starts_with("/dev/fd")
                    && !files::is_standard_stream(&path.to_string_lossy())
            }
        };
        Self::open_parts(self.0.iter().take_while(can_be_read_twice)).unwrap_or_default()
    }

    fn open_parts<'p>(parts: impl Iterator<Item = &'p Part>) -> Result<Vec<Source>, ProgramError> {
        let mut sources = Vec::new();
        let mut command_lines = 0;
        for part in parts {
            match part {
                Part::Commands(commands) => {
                    sources.push(Source::options(text_of(commands), command_lines));
                    command_lines += count_lines(commands);
                }
                Part::File(path) if means_standard_input(super::PROGRAM, path) => {
                    if sources.iter().any(Source::is_standard_input) {
                        return Err(ProgramError::StandardInputTwice);
                    }
                    sources.push(Source::standard_input());
                }
                Part::File(path) => {
                    let name = usage::shown(Tool::Cmu, &[], &path.to_string_lossy());
                    sources.push(Source::file(path).map_err(|cause| ProgramError::Script { name, cause })?);
                }
            }
        }
        Ok(sources)
    }

    /// Returns the directives of all parts, or of standard input if there is no part.
    pub(super) fn previews(&self) -> Vec<Preview> {
        if self.is_empty() {
            return vec![Preview::of_standard_input()];
        }
        let mut command_lines = 0;
        let preview = |part: &Part| match part {
            Part::Commands(commands) => {
                let preview = Preview::of_lines("-c", text_of(commands).as_bytes(), command_lines);
                command_lines += count_lines(commands);
                preview
            }
            Part::File(path) => Preview::of_path(path),
        };
        self.0.iter().map(preview).collect()
    }

    /// Opens the parts that can be read without waiting, and leaves out the others.
    pub(super) fn open_leniently(&self) -> Vec<Source> {
        let open = |part: &Part| match part {
            Part::Commands(commands) => Some(Source::options(text_of(commands), 0)),
            Part::File(path) => path.is_file().then(|| Source::file(path).ok())?,
        };
        self.0.iter().filter_map(open).collect()
    }
}

fn count_lines(commands: &[String]) -> usize {
    commands.iter().flat_map(|command| command.split('\n')).count()
}

/// Joins the values of consecutive `-c` options into lines.
fn text_of(commands: &[String]) -> String {
    let mut text = commands.join("\n");
    // If the last `-c` is empty, the text ends in a line break, which adds no line. But where a password is due, as in
    // `-c 'loginHSM CO admin -hpswd' -c "$UNSET"`, the session must see the empty line.
    if text.ends_with('\n')
        && text.lines().rfind(|line| !is_remark(line)).is_some_and(Tool::may_precede_password)
    {
        text.push('\n');
    }
    text
}

impl FromArgMatches for ScriptOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let Declaration { commands, file } = Declaration::from_arg_matches(matches)?;
        let positions = |id| matches.indices_of(id).into_iter().flatten();
        let commands = commands.into_iter().map(|command| Part::Commands(vec![command]));
        let files = file.into_iter().map(Part::File);
        let mut options: Vec<_> =
            positions("commands").zip(commands).chain(positions("file").zip(files)).collect();
        options.sort_by_key(|(position, _)| *position);

        let mut parts = Vec::new();
        for (_, option) in options {
            match (parts.last_mut(), option) {
                (Some(Part::Commands(earlier)), Part::Commands(next)) => earlier.extend(next),
                (_, option) => parts.push(option),
            }
        }
        Ok(Self(parts))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for ScriptOptions {
    fn augment_args(command: Command) -> Command {
        Declaration::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Declaration::augment_args_for_update(command)
    }
}
