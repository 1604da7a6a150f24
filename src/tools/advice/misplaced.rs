//! Hints for input that was typed in the wrong place. Examples are a command of another tool, a line that was pasted
//! together with its prompt, and a command that was given as an argument of the program.
//!
//! Here, "the console" is the management console, `cloudhsm_mgmt_util`. In its *server mode*, commands go to one
//! server, and the prompt is `server0>`, for example, instead of `aws-cloudhsm>`.

use super::successor::predecessors;
use crate::tools::grammar::{Command, Need, split};
use crate::tools::{Intent, Tool, cmu, kmu};

/// The prompt at which a word was typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prompt {
    /// The prompt of the management console.
    Console,
    /// The prompt of `key_mgmt_util`.
    Keys,
}

/// The prompt of `key_mgmt_util`, without the spaces after it.
const KEYS_PROMPT: &str = "Command:";

/// Programs that an operator may mistake for commands.
const PROGRAMS: [&str; 6] =
    ["cloudhsm-cli", "cloudhsm_mgmt_util", "configure", "hsmd", "key_mgmt_util", "openssl"];

/// The names that people guess for `changePswd`, in lowercase and without `-` or `_`.
const PASSWORD_CHANGES: [&str; 5] =
    ["changepassword", "passwd", "resetpassword", "setpassword", "updatepassword"];

/// A hint for an unknown command.
pub(crate) struct Hint {
    pub(crate) text: String,
    /// The tool to which the hint sends the user, if any.
    pub(crate) tool: Option<Tool>,
}

impl Hint {
    fn new(text: impl Into<String>, tool: Option<Tool>) -> Self {
        Self { text: text.into(), tool }
    }
}

impl Prompt {
    /// Returns the old tool whose prompt this is not.
    fn other_tool(self) -> Tool {
        match self {
            Self::Console => Tool::Kmu,
            Self::Keys => Tool::Cmu,
        }
    }
}

/// Returns a hint for a line whose first word is no command. `secret_word` is the hint's word for a password.
pub(crate) fn for_unknown(line: &str, at: Prompt, secret_word: &str) -> Option<Hint> {
    let (word, _) = split(line)?;
    advice(word, at).or_else(|| from_cli(line, at)).or_else(|| password_change(word, at, secret_word))
}

/// Returns a hint for an unknown command that belongs somewhere else. An unrecognized word is never repeated, because
/// it may be a password.
pub(crate) fn advice(word: &str, at: Prompt) -> Option<Hint> {
    if begins_with_console_prompt(word) || word.starts_with(KEYS_PROMPT) {
        return Some(Hint::new("Type the command without the prompt before it", None));
    }
    if let Some(program) = program_named(word) {
        return Some(Hint::new(format!("{program} is a program: run it in a shell"), Tool::named(program)));
    }

    let other = at.other_tool();
    Some(match at {
        Prompt::Console if word == "whoami" => {
            Hint::new("To see who is logged in on each server: info", None)
        }
        Prompt::Keys if word == "whoami" => Hint::new("To see who is logged in: loginStatus", None),
        Prompt::Console if word == "sign" => Hint::new(
            "In a shell, cloudhsm_mgmt_util sign approves; in key_mgmt_util, sign uses a key",
            Some(other),
        ),
        // Earlier releases of AWS's tool had this command.
        Prompt::Console if word == "registerMofnPubKey" => {
            let syntax = cmu::COMMANDS.find("registerQuorumPubKey").map(Command::syntax).ok()?;
            let text = "In its place, with a file that is signed before (cloudhsm_mgmt_util sign)";
            Hint::new(format!("{text}: {syntax}"), None)
        }
        _ if other.command(word) == Some(word) => {
            Hint::new(format!("{word} is a command of {}", other.name()), Some(other))
        }
        Prompt::Console | Prompt::Keys => return None,
    })
}

/// Returns a hint that names `changePswd`, if `word` is a guess such as `changePassword`. `secret_word` is the hint's
/// word for a password.
///
/// Such a guess is too far from the real name for the `Did you mean` of the error. The search for a similar name must
/// not be widened, because users compare the tool's output with saved transcripts, which contain that error.
fn password_change(word: &str, at: Prompt, secret_word: &str) -> Option<Hint> {
    let guess = word.to_lowercase().replace(['-', '_'], "");
    if !PASSWORD_CHANGES.contains(&guess.as_str()) {
        return None;
    }
    let place = match at {
        Prompt::Console => "",
        Prompt::Keys => " in cloudhsm_mgmt_util",
    };
    let text = format!("To change a {secret_word}{place}: changePswd <user-type> <user-name> -hpswd");
    Some(Hint::new(text, Some(Tool::Cmu)))
}

/// Returns a hint if `word` is a command of `key_mgmt_util` that generates a key. On a development cluster, the console
/// can run such a command through the directive `#! setup`.
///
/// The hint has its directives in backticks. Otherwise a wrapped line could begin with `#!`, and `check` would run that
/// line if the user saved the session as a transcript.
pub(crate) fn key_by_setup(word: &str, secret_word: &str) -> Option<String> {
    let generates_key = kmu::COMMANDS.iter().any(|it| it.name == word && it.intent == Intent::Generate);
    generates_key.then(|| {
        format!(
            "To generate a key here, first create a CU. Then enter `#! setup loginHSM CU …` with that user's name \
             and {secret_word}, and `#! setup {word} …`."
        )
    })
}

/// Returns the program that has this name or path.
pub(crate) fn program_named(word: &str) -> Option<&'static str> {
    PROGRAMS.into_iter().find(|program| word.rsplit('/').next() == Some(program))
}

/// Returns a hint for a line that begins with the console's prompt of another mode. The usual advice, to
/// leave the prompt out, could run the command on other servers than the line was meant for.
pub(crate) fn other_mode(line: &str, current: &str) -> Option<String> {
    let line = line.trim_start();
    if !begins_with_console_prompt(line) {
        return None;
    }
    let (prompt, typed) = line.split_at(line.find('>')? + 1);
    Some(match way_to_prompt(prompt, typed) {
        Some(step) => format!("This line is for the prompt {prompt}; to get there: {step}"),
        None => format!("The prompt here is {current}, and the command needs it; type it without {prompt}"),
    })
}

/// Returns the command that leads to one of the console's prompts: `server 1` for `server1>`, and `exit` for
/// `aws-cloudhsm>`. Returns `None` if the prompt is `aws-cloudhsm>` but the `typed` command works only in server mode.
pub(crate) fn way_to_prompt(prompt: &str, typed: &str) -> Option<String> {
    if let Some(number) = prompt.trim_end_matches('>').strip_prefix("server") {
        return Some(format!("server {number}"));
    }
    let needs_server_mode =
        split(typed).and_then(|(word, _)| cmu::COMMANDS.get(word)).is_some_and(Command::needs_server_mode);
    (!needs_server_mode).then(|| "exit".to_owned())
}

/// Returns the arguments that run a command from the program's command line, or `None` if `word` is not a command.
#[must_use]
pub(crate) fn for_command_line(word: &str, at: Prompt) -> Option<String> {
    let arguments = match at {
        Prompt::Console => cmu::COMMANDS.iter().find(|command| command.name == word)?.arguments,
        Prompt::Keys => kmu::COMMANDS.iter().find(|command| command.name == word)?.arguments,
    };
    let needs_no_arguments = arguments.iter().all(|argument| argument.need == Need::Optional);
    Some(match (at, needs_no_arguments) {
        (Prompt::Console, true) => format!("-c {word}"),
        (Prompt::Console, false) => format!("-c '{word} …'"),
        (Prompt::Keys, true) => format!("singlecmd {word}"),
        (Prompt::Keys, false) if word == "loginHSM" => {
            "singlecmd loginHSM -u CU -s <user> -hpswd <command>".to_owned()
        }
        (Prompt::Keys, false) => format!("singlecmd [loginHSM -u CU -s <user> -hpswd] {word} …"),
    })
}

/// Returns whether the text begins with `aws-cloudhsm>`, or with a prompt of server mode such as `server0>`.
fn begins_with_console_prompt(text: &str) -> bool {
    let Some((name, _)) = text.split_once('>') else { return false };
    let is_server = name.strip_prefix("server").is_some_and(|number| number.parse::<usize>().is_ok());
    name == "aws-cloudhsm" || is_server
}

/// If the line is meant for `cloudhsm-cli`, returns a hint that names the equivalent command of the old tools.
fn from_cli(line: &str, at: Prompt) -> Option<Hint> {
    let is_here = |name: &str| match at {
        Prompt::Console => cmu::COMMANDS.iter().any(|command| command.name == name),
        Prompt::Keys => kmu::COMMANDS.iter().any(|command| command.name == name),
    };
    // If several old commands are equivalent, prefer one that this tool has, and then the first in the alphabet.
    let (old, new) = predecessors(line).min_by_key(|(old, _)| (!is_here(old), *old))?;
    let tool = (!is_here(old)).then(|| at.other_tool());
    let place = tool.map_or("here".to_owned(), |tool| format!("in {}", tool.name()));
    Some(Hint::new(format!("{new} is a command of cloudhsm-cli; {place}, use {old}"), tool))
}

#[cfg(test)]
mod tests {
    use super::{Prompt, advice, for_command_line};

    #[test]
    fn a_misplaced_word_gets_a_hint() {
        let advice = |word, at| advice(word, at).map(|hint| hint.text);
        let prompt = Some("Type the command without the prompt before it");
        for (word, at_console, at_keys) in [
            ("aws-cloudhsm>", prompt, prompt),
            ("aws-cloudhsm>listUsers", prompt, prompt),
            ("server12>info", prompt, prompt),
            ("Command:", prompt, prompt),
            ("genSymKey", Some("genSymKey is a command of key_mgmt_util"), None),
            ("createUser", None, Some("createUser is a command of cloudhsm_mgmt_util")),
            (
                "hsmd",
                Some("hsmd is a program: run it in a shell"),
                Some("hsmd is a program: run it in a shell"),
            ),
            ("secret>12", None, None),
            ("server>12", None, None),
            ("xyzzy", None, None),
        ] {
            assert_eq!(advice(word, Prompt::Console).as_deref(), at_console, "{word}");
            assert_eq!(advice(word, Prompt::Keys).as_deref(), at_keys, "{word}");
        }
        let register = advice("registerMofnPubKey", Prompt::Console).unwrap();
        assert!(register.contains(": registerQuorumPubKey <user-type>"), "{register}");
    }

    #[test]
    fn a_command_on_the_command_line_follows_its_option() {
        let console = |word| for_command_line(word, Prompt::Console);
        assert_eq!(console("listUsers").as_deref(), Some("-c listUsers"));
        assert_eq!(console("createUser").as_deref(), Some("-c 'createUser …'"));
        assert_eq!(console("list"), None);
        assert_eq!(for_command_line("listUsers", Prompt::Keys).as_deref(), Some("singlecmd listUsers"));
    }
}
