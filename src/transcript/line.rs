//! Classifies the lines of a transcript, and splits them into a prompt and what was typed there.
//!
//! Some kinds of line occur only in a Markdown [page](crate::transcript#terms), where `#! run` gives commands and
//! answers without their prompts. The *console* is `cloudhsm_mgmt_util`.

pub(super) use crate::runner::directive;
use crate::runner::{Directive, SessionOptions};
use crate::tools::cmu::{self, Caution, OnRefusal};
use crate::tools::{Intent, Tool, cli};
use crate::ui::redact_complete_line;
use protocol::user::is_name;

/// The prompts that the tools show while a command runs, without the space that may follow.
pub(crate) const PROMPTS: [&str; 12] = [
    "Do you want to continue(y/n)?",
    "Retry/Ignore/Abort?(R/I/A):",
    "Retry/rollBack/Ignore?(R/B/I):",
    "Enter filename:",
    "Enter password:",
    "Re-enter password:",
    "Enter new password:",
    "Re-enter new password:",
    "Confirm password:",
    "Enter public key PEM file path:",
    "Enter signed token file path (press enter if same as the unsigned token file):",
    "\t\tEnter the boolean attribute value (0 or 1):",
];

/// When the tools run a script, they omit some prompts that AWS's tool shows, such as `Retry/…`. `record` then writes
/// this comment into the transcript, so that `check` omits those prompts, too.
pub(super) const AS_SCRIPT: &str = "# questions: as in a script";

/// The prompt of `cloudhsm-cli` after a line that ends with a backslash.
pub(super) const CONTINUATION_PROMPT: &str = "> ";

/// The prompt of key_mgmt_util.
const KMU_PROMPT: &str = "Command:";

/// What a line of a session is. Other code matches on this kind, instead of looking at the text again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LineKind {
    Blank,
    Comment,
    Directive,
    /// A command prompt of this tool, with what was typed there.
    Command(Tool),
    /// The next line of a command that ends with a backslash.
    Continuation,
    /// One of [`PROMPTS`], with what was typed there.
    Answer,
    /// A prompt whose answer a page leaves to its reader.
    Unanswered,
    /// A line of `#! run` that is no command, and so is taken for the answer to a prompt.
    Input,
    /// A line of `#! run` that is no command, and is unlikely to be an answer. It has several words, and the last
    /// command was not given in the same way: in the same block, or likewise by `#! run COMMAND`.
    Unrecognized,
    /// A command for a shell, which never runs.
    Shell,
    Output,
}

impl LineKind {
    /// Classifies a line by its text alone. The kinds that depend on other lines, such as `Continuation`, are assigned
    /// by the code that reads the file.
    pub(super) fn of(line: &str) -> Self {
        let text = line.trim_start();
        if text.is_empty() {
            Self::Blank
        } else if directive(text).is_some() {
            Self::Directive
        } else if text.starts_with('#') {
            Self::Comment
        } else if let Some((prompt, _)) = command(line) {
            Self::Command(tool_of(prompt))
        } else if answer(line).is_some() {
            Self::Answer
        } else if shell_command(line).is_some() {
            Self::Shell
        } else {
            Self::Output
        }
    }

    /// Returns whether the line is typed into a session.
    pub(super) fn is_typed(self) -> bool {
        matches!(self, Self::Command(_) | Self::Continuation | Self::Answer) || self.is_run_input()
    }

    /// Returns whether this is a line of `#! run` that is no command, and so may be a password.
    pub(super) fn is_run_input(self) -> bool {
        matches!(self, Self::Input | Self::Unrecognized)
    }

    /// Returns whether the line has an effect, so that `check` must run it or report it.
    pub(super) fn is_step(self) -> bool {
        self.is_typed() || self == Self::Directive
    }

    /// Returns whether the line begins with `#`.
    pub(super) fn is_comment_or_directive(self) -> bool {
        matches!(self, Self::Comment | Self::Directive)
    }

    /// Returns whether the line may stand above the start of a session, or between a command and its continuation.
    pub(super) fn is_blank_comment_or_directive(self) -> bool {
        self == Self::Blank || self.is_comment_or_directive()
    }
}

/// Splits a line into a command prompt and the command. The prompts are `Command:` for `key_mgmt_util`, `aws-cloudhsm>`
/// and `server0>` for the console, and `aws-cloudhsm >`, `alice@original >` and `alice@clone >` for `cloudhsm-cli`.
pub(crate) fn command(line: &str) -> Option<(&str, &str)> {
    if let Some(typed) = line.strip_prefix(KMU_PROMPT) {
        return Some((KMU_PROMPT, typed));
    }
    let end = line.find('>')?;
    let (name, _) = line.split_at(end);
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
    let is_console = name == "aws-cloudhsm" || name.strip_prefix("server").is_some_and(is_number);
    let user = ["@original ", "@clone "].iter().find_map(|cluster| name.strip_suffix(cluster));
    let is_cli = name == "aws-cloudhsm " || user.is_some_and(is_name);
    (is_console || is_cli).then(|| line.split_at(end.saturating_add(1)))
}

/// Returns the command after a shell's prompt: `$ `, `bash-5.2$ `, or one that names a user and a host, such as
/// `[ops@host ~]$ ` and `(venv) root@host:/# `.
pub(super) fn shell_command(line: &str) -> Option<&str> {
    if let Some(command) = line.strip_prefix("$ ") {
        return Some(command);
    }
    // This runs several times for every line, so rule out most lines with the quickest search.
    if !line.contains('$') && !line.contains('#') {
        return None;
    }

    // A prompt ends with a mark, `$` or `#`, which is followed by a blank or by the end of the line.
    let is_mark = |(at, mark): &(usize, &str)| {
        line.get(at + mark.len()..).is_some_and(|it| it.is_empty() || it.starts_with(' '))
    };
    let (end, mark) = line.match_indices(['$', '#']).find(is_mark)?;
    let (prompt, command) = line.split_at(end);
    // Remove a prefix such as `(venv) `.
    let prompt = prompt.strip_prefix('(').and_then(|it| it.split_once(") ")).map_or(prompt, |(_, it)| it);

    let is_prompt = match prompt.trim_start_matches('[').split_once('@') {
        Some((user, place)) => {
            let is_name =
                !user.is_empty() && user.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it));
            // The place is a host, perhaps with a directory. Only root's prompt ends with `#`. After a blank, a `#`
            // begins a comment instead, as in `root@example.com # on call`.
            is_name
                && place.split_whitespace().count() <= 2
                && (mark == "$" || (user == "root" && !place.ends_with(' ')))
        }
        None => (prompt.starts_with("sh-") || prompt.starts_with("bash-")) && !prompt.contains(' '),
    };
    is_prompt.then(|| command.get(mark.len()..).unwrap_or_default().trim_start())
}

/// Returns a tool's usual prompt. For the console, that is the prompt while no server is selected.
pub(super) fn prompt_of(tool: Tool) -> &'static str {
    match tool {
        Tool::Cmu => "aws-cloudhsm>",
        Tool::Kmu => KMU_PROMPT,
        Tool::Cli => "aws-cloudhsm >",
    }
}

/// Removes a line's indentation, and the `>` marks of a Markdown block quote.
pub(super) fn without_margin(line: &str) -> &str {
    line.trim_start_matches(|character: char| character.is_whitespace() || character == '>')
}

/// Returns whether output can follow a line, because the line has a command or `#! file`. The line may be indented or
/// in a block quote.
pub(super) fn begins_output(line: &str) -> bool {
    let line = without_margin(line);
    command(line).is_some() || Directive::is_file(line)
}

/// Returns the tool that has this prompt.
pub(crate) fn tool_of(prompt: &str) -> Tool {
    match prompt {
        KMU_PROMPT => Tool::Kmu,
        _ if prompt.ends_with(" >") => Tool::Cli,
        _ => Tool::Cmu,
    }
}

/// Splits a line into one of [`PROMPTS`] and the operator's answer.
pub(crate) fn answer(line: &str) -> Option<(&'static str, &str)> {
    PROMPTS.iter().find_map(|prompt| Some((*prompt, strip_prompt(line, prompt)?)))
}

/// Removes a prompt from the beginning of a line. If the prompt begins with tabs, any indentation matches them, because
/// a terminal expands tabs to blanks.
pub(super) fn strip_prompt<'l>(line: &'l str, prompt: &str) -> Option<&'l str> {
    match prompt.strip_prefix('\t') {
        Some(prompt) => line.trim_start().strip_prefix(prompt.trim_start()),
        None => line.strip_prefix(prompt),
    }
}

/// Returns whether a command only prints help.
pub(super) fn is_help(tool: Tool, typed: &str) -> bool {
    let words: Vec<&str> = typed.split_whitespace().collect();
    if tool != Tool::Cli {
        return tool.intent(typed) == Some(Intent::Help) || matches!(words.as_slice(), [_, "-h" | "--help"]);
    }
    // The word may also be a value, as in `--label help`, so ask the parser, which reports help as an error.
    words.iter().any(|word| ["help", "--help", "-h"].contains(word))
        && cli::parse(typed).is_err_and(|error| error.is_help)
}

/// Returns the answer that `--yes` or `--on-refusal` gives at one of [`PROMPTS`], or `None` if no option answers that
/// prompt.
pub(super) fn option_answer(prompt: &str, options: SessionOptions) -> Option<&'static str> {
    let (_, choices) = prompt.split_once('(')?;
    match (choices, options.on_refusal) {
        // `Caution::Taken` is `--yes`.
        ("y/n)?", _) if options.caution == Caution::Taken => Some("y"),
        ("R/I/A):" | "R/B/I):", OnRefusal::Ignore) => Some("I"),
        ("R/I/A):", OnRefusal::Abort) => Some("A"),
        ("R/B/I):", OnRefusal::Abort) => Some("B"),
        _ => None,
    }
}

/// Returns whether a line is a command of `cloudhsm-cli`, or a part of one, that goes on in the next line.
pub(super) fn is_continued(kind: LineKind, line: &str) -> bool {
    matches!(kind, LineKind::Command(Tool::Cli) | LineKind::Continuation) && line.trim_end().ends_with('\\')
}

/// Returns whether a line of a page stands for omitted output.
pub(super) fn is_ellipsis(line: &str) -> bool {
    matches!(line.trim(), "…" | "...")
}

/// Returns whether a line of a page could begin or end a fenced block.
pub(super) fn is_fence(line: &str) -> bool {
    ["```", "~~~"].iter().any(|fence| line.trim_start().starts_with(fence))
}

/// Returns whether a line that was read at this prompt begins a command, valid or not. Accepts `lsitUsers`; rejects
/// `# listUsers`, and any line at the prompt of a continued command.
pub(super) fn is_command_input(prompt: &str, typed: &str) -> bool {
    prompt != CONTINUATION_PROMPT && !LineKind::of(typed).is_blank_comment_or_directive()
}

/// Returns whether a line of a transcript is a valid command whose prompt is missing, indented or misspelt. Accepts
/// `cloudhsm> deleteUser CU bob`; rejects the abbreviated `deleteU CU bob`.
pub(super) fn lacks_prompt(line: &str) -> bool {
    let is_prompt = |(before, _): &(&str, &str)| !before.trim().contains(char::is_whitespace);
    let typed = line.split_once(['>', ':', '$']).filter(is_prompt).map_or(line, |(_, typed)| typed).trim();
    named_tool(typed).is_some_and(|tool| tool.accepts(typed))
}

/// Returns whether a line that is classified as output may really be an operator's input, with a prompt that is missing
/// or that no tool shows. Accepts `hsm> deleteUser` and `y`; rejects `deleteUser success on server 0`.
pub(super) fn resembles_input(line: &str) -> bool {
    // A session that was copied from a web page may have HTML's spelling of the prompt.
    let line = &line.trim().replace("&gt;", ">").replace("&#62;", ">");
    let is_short = |prompt: &str| prompt.split_whitespace().count() <= 2;
    let has_command =
        line.split_once('>').is_some_and(|(prompt, typed)| is_short(prompt) && named_tool(typed).is_some());
    let beginnings = ["aws-cloudhsm", "Do you want to", "Retry/"];
    has_command || beginnings.iter().any(|text| line.starts_with(text)) || cmu::is_answer(line)
}

/// Returns the tool whose command the text begins with. The command must have its full name, because abbreviations
/// would turn too many ordinary words into commands.
pub(super) fn named_tool(text: &str) -> Option<Tool> {
    let text = text.trim_start();
    // `command` expands an abbreviation to the full name. For `cloudhsm-cli`, it always returns `None`.
    Tool::intended(text).filter(|tool| tool.command(text).is_none_or(|name| text.starts_with(name)))
}

pub(super) fn is_confirmation(prompt: &str) -> bool {
    prompt.ends_with("(y/n)?")
}

/// Returns whether a line shows a confirmation, but leaves the answer to the reader.
pub(super) fn is_open_confirmation(line: &str) -> bool {
    answer(line).is_some_and(|(prompt, typed)| is_confirmation(prompt) && typed.trim().is_empty())
}

pub(crate) fn is_password_prompt(prompt: &str) -> bool {
    prompt.contains("password")
}

/// Returns the line without its password.
pub(super) fn redacted(line: &str) -> String {
    match (command(line), answer(line)) {
        (Some((prompt, typed)), _) => {
            format!("{prompt}{}", redact_complete_line(tool_of(prompt).redact(), typed))
        }
        (None, Some((prompt, _))) if is_password_prompt(prompt) => prompt.to_owned(),
        (None, _) => Directive::redacted(line),
    }
}

#[cfg(test)]
mod tests {
    use super::{answer, command, redacted};

    #[test]
    fn prompts_are_distinguished_from_output() {
        assert_eq!(command("aws-cloudhsm>listUsers"), Some(("aws-cloudhsm>", "listUsers")));
        assert_eq!(command("server12> exit"), Some(("server12>", " exit")));
        assert_eq!(command("Command:  listUsers"), Some(("Command:", "  listUsers")));
        assert_eq!(answer("Do you want to continue(y/n)?y"), Some(("Do you want to continue(y/n)?", "y")));
        assert_eq!(answer("Enter password: "), Some(("Enter password:", " ")));
        for output in ["", "server>", "serverX>", "cloudhsm>quit", "Retry/Ignore", "  aws-cloudhsm>quit"] {
            assert_eq!((command(output), answer(output)), (None, None), "{output}");
        }
    }

    #[test]
    fn the_prompts_of_shells_are_distinguished_from_output() {
        for prompt in
            ["$", "[ops@host ~]$", "ops@host:~/keys$", "(venv) ops@host ~ $", "root@host:/#", "sh-4.2$"]
        {
            assert_eq!(super::shell_command(&format!("{prompt} ls")), Some("ls"), "{prompt}");
        }
        for output in
            ["$5", "ops@corp pays 5$ fee", "root@example.com # on call", "ops@host:~# ls", "price: 5$ each"]
        {
            assert_eq!(super::shell_command(output), None, "{output}");
        }
    }

    #[test]
    fn passwords_are_not_shown() {
        for (line, shown) in [
            ("aws-cloudhsm>loginHSM CO admin secret12", "aws-cloudhsm>loginHSM CO admin ********"),
            ("Enter password: secret12", "Enter password:"),
            ("Do you want to continue(y/n)?y", "Do you want to continue(y/n)?y"),
        ] {
            assert_eq!(redacted(line), shown);
        }
    }
}
