//! Parses the shell commands that a page shows. `check` runs no shell, and understands only a little of such a line:
//! its words and pipes, `sudo`, assignments, and the call of a tool.

use super::placeholders::{placeholders, with_sample_values};
use crate::tools::Tool;
use crate::tools::cli::{self, Quoting};
use crate::transcript::line::shell_command;

/// The characters of a shell's pipes, lists, redirections and subshells.
const OPERATORS: [char; 7] = ['|', '&', ';', '<', '>', '(', ')'];

/// The options that give the console its commands.
const SCRIPT_OPTIONS: [&str; 4] = ["-c", "-f", "--command", "--file"];

/// The words after the name of the console or of `key_mgmt_util` that choose what the program does.
const SUBCOMMANDS: [&str; 8] =
    ["check", "commands", "help", "record", "scriptfile", "sign", "singlecmd", "translate"];

/// A tool's program, and what stands before and after its name.
pub(super) struct Invocation<'a> {
    /// The words `NAME=VALUE` before the name.
    pub(super) assignments: Vec<&'a str>,
    pub(super) tool: Tool,
    pub(super) arguments: &'a str,
    /// Whether the line begins with the tool's own name, and not with `sudo`, an assignment or a path.
    begins_with_name: bool,
}

impl<'a> Invocation<'a> {
    /// Parses a line without its prompt. `sudo` is dropped, with its options. Returns `None` unless the program is one
    /// of the tools.
    pub(super) fn parse(line: &'a str) -> Option<Self> {
        let mut assignments = Vec::new();
        let mut rest = line;
        loop {
            let (word, arguments) = first_word(without_sudo(rest));
            if assignment(word).is_none() {
                let tool = tool_of_program(word)?;
                let begins_with_name = first_word(line).0 == tool.name();
                return Some(Self { assignments, tool, arguments, begins_with_name });
            }
            assignments.push(word);
            rest = arguments;
        }
    }

    /// Returns whether the line only starts its tool. This project's `key_mgmt_util`, unlike AWS's, may be given a
    /// configuration file as the console is, so its arguments are read by the console's rules.
    fn is_start(&self) -> bool {
        if self.tool != Tool::Kmu {
            return self.start_options().is_some();
        }
        // `key_mgmt_util` takes only one configuration, so a bare word beside another argument is meant as a command.
        let has_command = self.has_bare_word() && self.leading_arguments().len() > 1;
        let is_command = |word: &&str| Tool::Kmu.command(word) == Some(word);
        let as_console = Self { assignments: Vec::new(), tool: Tool::Cmu, ..*self };
        !has_command
            && !self.leading_arguments().iter().any(is_command)
            && as_console.start_options().is_some()
    }

    /// Returns the options of a line that only starts its tool, without the console's configuration file. Returns
    /// `None` if the line does more, for example if it has a pipe or gives the tool a command.
    pub(super) fn start_options(&self) -> Option<Vec<&'a str>> {
        let words = words(self.arguments);
        let options: Vec<&str> = match self.tool {
            _ if before_operator(&words.join(" ")) != words.join(" ") => return None,
            Tool::Cli if words.iter().find(|word| is_subcommand(word)) == Some(&"interactive") => {
                words.into_iter().filter(|word| *word != "interactive").collect()
            }
            Tool::Cli => return None,
            Tool::Cmu => words
                .into_iter()
                .skip_while(|word| may_be_path(word) || may_be_bare_directory(word))
                .collect(),
            Tool::Kmu => words,
        };
        let runs_commands = options.iter().any(|word| SCRIPT_OPTIONS.contains(word));
        (options.first().is_none_or(|first| first.starts_with('-')) && !runs_commands).then_some(options)
    }

    /// Returns whether a line that seems to name a cluster's directory may just as well be prose or output. Accepts
    /// `cloudhsm_mgmt_util exited` and `./cloudhsm_mgmt_util is here`; rejects `sudo cloudhsm_mgmt_util prod` and
    /// `cloudhsm_mgmt_util prod --yes`.
    fn may_be_prose(&self) -> bool {
        let is_name_and_word = self.begins_with_name && words(self.arguments).len() == 1;
        self.has_bare_word() && (is_name_and_word || self.leading_arguments().len() > 1)
    }

    /// Returns whether an argument before the first option is a word such as `prod`, and not a path.
    fn has_bare_word(&self) -> bool {
        self.tool != Tool::Cli && self.leading_arguments().into_iter().any(may_be_bare_directory)
    }

    /// Returns the arguments before the first option.
    fn leading_arguments(&self) -> Vec<&'a str> {
        words(self.arguments).into_iter().take_while(|word| !word.starts_with('-')).collect()
    }
}

/// Returns the tool whose session a line for a shell starts. The line may have a shell's prompt.
pub(super) fn started_tool(line: &str) -> Option<Tool> {
    const WITHOUT_SESSION: [&str; 6] = ["-h", "--help", "-V", "--version", "--generate", "--syntax-check"];
    let invocation = Invocation::parse(shell_command(line.trim()).unwrap_or(line).trim())?;
    let has_session = !words(invocation.arguments).iter().any(|word| WITHOUT_SESSION.contains(word));
    (invocation.is_start() && has_session).then_some(invocation.tool)
}

/// Returns whether an argument may be a cluster's directory, although it does not look like a path. Accepts `prod`;
/// rejects `check`, `listUsers` and `key_mgmt_util`.
fn may_be_bare_directory(word: &str) -> bool {
    let is_command = Tool::Cmu.command(word) == Some(word);
    let is_reserved = is_command || SUBCOMMANDS.contains(&word) || tool_of_program(word).is_some();
    !is_reserved && !word.starts_with('-') && !may_be_path(word)
}

/// Returns whether a word looks like a path, or has a placeholder or a variable that may stand for a path.
pub(super) fn may_be_path(word: &str) -> bool {
    word.contains(['.', '/', '<', '$'])
}

/// Returns whether a line without any prompt is certainly meant for a shell, and is neither output nor a password.
pub(super) fn is_for_shell(line: &str) -> bool {
    let (word, arguments) = first_word(line);
    let is_start = |it: Invocation<'_>| it.start_options().is_some() && !it.may_be_prose();
    (["sudo", "export"].contains(&word) && !arguments.is_empty())
        || Invocation::parse(line).is_some_and(is_start)
}

/// Like [`is_for_shell`], but also accepts a tool's name with one bare word, as in `cloudhsm_mgmt_util prod`.
pub(super) fn may_be_for_shell(line: &str) -> bool {
    let has_one_word =
        |it: Invocation<'_>| it.has_bare_word() && it.leading_arguments().len() == 1 && it.is_start();
    is_for_shell(line) || Invocation::parse(line).is_some_and(has_one_word)
}

/// Returns a line without a leading `sudo` and its options.
pub(super) fn without_sudo(line: &str) -> &str {
    let ("sudo", mut rest) = first_word(line) else { return line };
    while rest.starts_with('-') {
        let (option, after) = first_word(rest);
        rest = after;
        if option == "-u" {
            let (_user, after_user) = first_word(rest);
            rest = after_user;
        }
    }
    rest
}

/// Returns whether a word names a command of `cloudhsm-cli`. Callers search a line for that word, because options may
/// stand before it.
pub(super) fn is_subcommand(word: &str) -> bool {
    word == "interactive" || word == "help" || cli::is_command(word)
}

/// Returns the tool whose program a word names. The word may be a path, also one of Windows, such as
/// `.\cloudhsm-cli.exe`.
pub(super) fn tool_of_program(word: &str) -> Option<Tool> {
    let name = word.trim_matches(['"', '\'']).rsplit('\\').next()?;
    Tool::named(name.trim_suffix(".exe"))
}

/// Splits `NAME=VALUE`, and removes the value's quotation marks.
pub(super) fn assignment(word: &str) -> Option<(&str, String)> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let (name, _) = word.split_once('=').filter(|(name, _)| is_name(name))?;
    // The word may have blanks, as in `PW=<new password>`, at which `shlex` would split it. A NUL, which no page
    // contains, stands in for each blank meanwhile.
    let unquoted = shlex::split(&word.replace(' ', "\0"))?.concat().replace('\0', " ");
    Some((name, unquoted.split_once('=')?.1.to_owned()))
}

/// Splits a line into its words, up to a comment.
pub(super) fn words(mut line: &str) -> Vec<&str> {
    let next = || {
        let word;
        (word, line) = first_word(line);
        (!word.is_empty() && !word.starts_with('#')).then_some(word)
    };
    std::iter::from_fn(next).collect()
}

/// Returns the first word with its quotation marks, and the rest from the next word on.
pub(super) fn first_word(line: &str) -> (&str, &str) {
    let line = line.trim_start();
    let end = bare_characters(line)
        .find(|(_, character)| character.is_whitespace())
        .map_or(line.len(), |(at, _)| at);
    let (word, rest) = line.split_at(end);
    (word, rest.trim_start())
}

/// Returns a line up to its first unquoted operator, such as `|`, `>`, `;` or `&&`.
pub(super) fn before_operator(line: &str) -> &str {
    let Some((end, _)) = bare_characters(line).find(|(_, character)| OPERATORS.contains(character)) else {
        return line;
    };
    let before = line.get(..end).unwrap_or_default();
    // The `2` of `2>` belongs to the redirection.
    before.trim_suffix(" 2")
}

/// Returns whether the last command of a pipeline is a plain `grep`, `egrep` or `pgrep`. A `|` in its quoted pattern is
/// no pipe, as in `grep -E 'hsmd|key_mgmt_util'`.
pub(super) fn ends_with_grep(line: &str) -> bool {
    let line = words(line).join(" ");
    let last_pipe = bare_characters(&line).filter(|(_, it)| *it == '|').last();
    let command = line.get(last_pipe.map_or(0, |(at, _)| at + 1)..).unwrap_or_default();
    ["grep", "egrep", "pgrep"].contains(&first_word(without_sudo(command)).0) && !needs_shell(command)
}

/// Returns the characters that are not quoted, escaped or in a placeholder, with their offsets.
fn bare_characters(line: &str) -> impl Iterator<Item = (usize, char)> {
    let mut placeholders = placeholders(line).peekable();
    let mut quoting = Quoting::default();
    line.char_indices().filter(move |(at, character)| {
        while placeholders.next_if(|range| range.end <= *at).is_some() {}
        if placeholders.peek().is_some_and(|range| range.contains(at)) {
            return false;
        }
        let is_bare = quoting == Quoting::default();
        quoting = quoting.after(*character);
        is_bare
    })
}

/// Returns whether a command line has a pipe, a redirection, a list or an expansion.
pub(super) fn needs_shell(line: &str) -> bool {
    let line = with_sample_values(line);
    let mut quoting = Quoting::default();
    let mut previous = ' ';
    for character in line.chars() {
        match (quoting.mark, character) {
            _ if quoting.is_escaped => {}
            (None | Some('"'), '$' | '`') => return true,
            (None, _) if OPERATORS.contains(&character) => return true,
            (None, '#') if previous == ' ' => return false,
            _ => {}
        }
        // An escaped blank does not end a word, so a `#` after it begins no comment.
        previous = if quoting.is_escaped { '\\' } else { character };
        quoting = quoting.after(character);
    }
    false
}
