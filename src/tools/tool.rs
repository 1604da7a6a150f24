//! The three programs that read commands at a prompt, and how to tell which of them a line or a script is meant for.

use std::iter;
use std::rc::Rc;

use super::grammar::{CompletionData, LookupError, Table, nearest, split};
use super::outcome::{CommandError, ErrorKind};
use super::{Intent, cli, cmu, kmu};
use crate::ui::{IsAnswer, Language, LineRules, MissingPassword, Redact, SessionRules};

/// A program with a prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    /// `cloudhsm_mgmt_util`
    Cmu,
    /// `key_mgmt_util`
    Kmu,
    /// `cloudhsm-cli`
    Cli,
}

impl Tool {
    const ALL: [Self; 3] = [Self::Cmu, Self::Kmu, Self::Cli];

    /// Returns the tool that accepts the most lines of a script. In a tie, [`Tool::Cmu`] wins.
    #[must_use]
    pub fn of(script: &str) -> Self {
        let accepted = |tool: &Self| {
            tool.whole_lines(script).take(SAMPLED_LINES).filter(|(_, line)| tool.accepts(line)).count()
        };
        // `max_by_key` returns the last of equal elements, so the order is reversed.
        Self::ALL.into_iter().rev().max_by_key(accepted).unwrap_or(Self::Cmu)
    }

    /// Returns the lines of a script for this tool, each with its index. A command that backslashes continue over
    /// several lines is joined into one line, without the comments between them, and has the index of its first line.
    pub(crate) fn whole_lines(self, script: &str) -> impl Iterator<Item = (usize, String)> {
        let mut lines = script.lines().enumerate();
        iter::from_fn(move || {
            let (index, first) = lines.next()?;
            let mut whole = first.to_owned();
            // A comment or a password may end with a backslash, too, but only a command is continued.
            while let Some(length) = self.continued(&whole).map(str::len)
                && self.names_command(first)
                && let Some((_, next)) = lines.find(|(_, line)| !line.trim_start().starts_with('#'))
            {
                whole.replace_range(length.., next);
            }
            Some((index, whole))
        })
    }

    /// Returns the tool whose program has this name or path.
    #[must_use]
    pub fn named(path: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|tool| path.rsplit('/').next() == Some(tool.name()))
    }

    /// Returns the name of the tool's program.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Cmu => "cloudhsm_mgmt_util",
            Self::Kmu => "key_mgmt_util",
            Self::Cli => "cloudhsm-cli",
        }
    }

    /// Returns the tool that a line is meant for, or `None` if no tool has the line's command.
    ///
    /// If several tools have the command, the first tool that accepts the line wins. If none accepts it, the style of
    /// the arguments decides.
    pub(crate) fn intended(line: &str) -> Option<Self> {
        let (word, arguments) = split(line)?;
        let has_command =
            |tool: &Self| tool.command(line).is_some() || *tool == Self::Cli && cli::is_command(word);
        let tools: Vec<Self> = Self::ALL.into_iter().filter(has_command).collect();
        // All three tools have `login`, so that word points to `cloudhsm-cli` only together with a long option.
        let by_style = match arguments.split_whitespace().next().unwrap_or_default() {
            _ if cli::is_command(word) && (word != "login" || arguments.contains("--")) => Self::Cli,
            first if first.starts_with('-') => Self::Kmu,
            _ => Self::Cmu,
        };
        if let [only] = tools.as_slice() {
            return Some(*only);
        }
        if let Some(tool) = tools.iter().find(|tool| tool.accepts(line)) {
            return Some(*tool);
        }
        if tools.contains(&by_style) { Some(by_style) } else { tools.first().copied() }
    }

    /// Returns whether the line is a command of this tool, with valid arguments.
    #[must_use]
    pub fn accepts(self, line: &str) -> bool {
        match self {
            Self::Cmu => cmu::COMMANDS.accepts(line),
            Self::Kmu => kmu::COMMANDS.accepts(line),
            Self::Cli => cli::accepts(line),
        }
    }

    /// Fails with the tool's own reason if the line is not one of its commands, with valid arguments.
    pub(crate) fn validate(self, line: &str) -> Result<(), CommandError> {
        match self {
            Self::Cmu => validate(cmu::COMMANDS, line),
            Self::Kmu => validate(kmu::COMMANDS, line),
            Self::Cli => cli::parse(line).map(drop).map_err(|error| error.summary(line)),
        }
    }

    /// Says that `word` is no command, without quoting it. Suggests a similar command of the console, or else of
    /// another tool.
    pub(crate) fn explain_unknown(word: &str) -> String {
        let error = match cmu::COMMANDS.find(word) {
            Err(error @ (LookupError::Ambiguous { .. } | LookupError::Nothing { nearest: Some(_), .. })) => {
                error
            }
            Err(LookupError::Nothing { nearest: None, .. }) | Ok(_) => {
                let others = kmu::COMMANDS.iter().map(|command| command.name).chain(cli::first_words());
                LookupError::Nothing { word: word.to_owned(), nearest: nearest(word, others) }
            }
        };
        error.without_word()
    }

    /// Returns the full name of a line's command. Returns `None` for `cloudhsm-cli`, whose names have several words.
    pub(crate) fn command(self, line: &str) -> Option<&'static str> {
        let (word, _) = split(line)?;
        match self {
            Self::Cmu => cmu::COMMANDS.get(word).map(|command| command.name),
            Self::Kmu => kmu::COMMANDS.get(word).map(|command| command.name),
            Self::Cli => None,
        }
    }

    /// Returns the intent of a line's command. For `cloudhsm-cli`, the command must be valid, and `line` must include
    /// the lines that continue it.
    pub(crate) fn intent(self, line: &str) -> Option<Intent> {
        let (word, arguments) = split(line)?;
        match self {
            Self::Cmu => cmu::COMMANDS.get(word).map(|command| command.intent_with(arguments)),
            Self::Kmu => kmu::COMMANDS.get(word).map(|command| command.intent_with(arguments)),
            Self::Cli => cli::intent(line),
        }
    }

    /// Returns whether a line is a whole command that only creates token keys. Such a command asks nothing, and leaves
    /// nothing in its session.
    pub(crate) fn makes_token_keys(self, line: &str) -> bool {
        match self {
            Self::Cmu => false,
            Self::Kmu => kmu::makes_token_keys(line),
            Self::Cli => self.continued(line).is_none() && cli::makes_token_keys(line),
        }
    }

    /// Returns the words that name the tool's commands with a password, in lowercase.
    pub(crate) fn words_with_password(self) -> Vec<String> {
        match self {
            Self::Cmu => names_with_password(cmu::COMMANDS),
            Self::Kmu => names_with_password(kmu::COMMANDS),
            Self::Cli => cli::words_with_password(),
        }
    }

    /// Returns the callbacks with which a console hides this tool's passwords, keeps its history, completes its
    /// commands, and hints at their arguments. No session of `cloudhsm-cli` fills `completion`.
    pub(crate) fn language(self, completion: &CompletionData) -> Language {
        let completion = completion.clone();
        match self {
            Self::Cmu => Language {
                redact: self.redact(),
                is_answer: self.is_answer(),
                recall: |line| cmu::COMMANDS.recall(line),
                is_kept: |line| cmu::COMMANDS.is_public(line),
                is_pasted_command: self.is_pasted_command(),
                complete: Rc::new(move |line| cmu::COMMANDS.complete(line, &completion)),
                hint: |line| cmu::COMMANDS.hint(line),
            },
            Self::Kmu => Language {
                redact: self.redact(),
                is_answer: self.is_answer(),
                recall: |line| kmu::COMMANDS.recall(line),
                is_kept: |line| kmu::COMMANDS.is_public(line),
                is_pasted_command: self.is_pasted_command(),
                complete: Rc::new(move |line| kmu::COMMANDS.complete(line, &completion)),
                hint: |line| kmu::COMMANDS.hint(line),
            },
            Self::Cli => cli::language(self.is_pasted_command()),
        }
    }

    /// Returns what a source of lines needs to know about a session of this tool, apart from its cluster.
    pub(crate) fn session_rules(self, missing_password: MissingPassword) -> SessionRules {
        SessionRules {
            lines: Rc::new(self),
            missing_password,
            redact: self.redact(),
            is_answer: self.is_answer(),
            directives: None,
        }
    }

    /// Returns the function that replaces the passwords in this tool's lines with stars.
    pub(crate) fn redact(self) -> Redact {
        match self {
            Self::Cmu => |line| cmu::COMMANDS.redact(line),
            Self::Kmu => |line| kmu::COMMANDS.redact(line),
            Self::Cli => cli::redact,
        }
    }

    /// Returns the function that tells whether a line can only be the answer to a prompt, such as `y`, and not a
    /// command.
    pub(crate) fn is_answer(self) -> IsAnswer {
        match self {
            Self::Cmu => cmu::is_answer,
            Self::Kmu | Self::Cli => |_| false,
        }
    }
}

/// The number of lines that [`Tool::of`] examines. A script can have a million.
const SAMPLED_LINES: usize = 100;

fn validate<A: ?Sized>(table: &Table<A>, line: &str) -> Result<(), CommandError> {
    let (word, arguments) = split(line).unwrap_or_default();
    let error = |kind, message| CommandError { kind, message };
    let command =
        table.find(word).map_err(|unknown| error(ErrorKind::UnknownCommand, unknown.without_word()))?;
    let read = table.read(command, arguments);
    read.map(drop).map_err(|usage| error(ErrorKind::Usage, format!("{} failed: {usage}", command.name)))
}

fn names_with_password<A: ?Sized>(table: &Table<A>) -> Vec<String> {
    table.iter().filter(|command| command.secret().is_some()).map(|it| it.name.to_lowercase()).collect()
}
