//! Renders a translation as a shell script.
//!
//! Each session of an old tool becomes one call of `cloudhsm-cli interactive`. If the old script was a shell script,
//! the new calls replace the old calls in its text. Otherwise the new script consists only of the calls.

use std::collections::BTreeSet;
use std::ops::Range;

use super::line::{GUARD, IN_DOUBLE_QUOTES, IN_HERE_DOCUMENT, QUOTE, escaped};
use super::shebang::Shebang;
use super::source::{Session, Shell, Source, ToolCall, may_hold_password};
use super::state::{Origin, Variable};
use super::variable::{Expansion, is_name_character, substitute};
use super::{Rewrite, Step, Translated, Translation};
use crate::runner::{Directive, REHEARSE};

/// The first command of an incomplete translation.
const STOP: &str =
    "echo 'This translation is incomplete: resolve each TODO, then delete this line.' >&2; exit 4\n";

const REDACTED_COMMENT: &str = "# (a comment that may hold a password)";

const SET_ERREXIT: &str = "set -e\n";

/// The line that makes bash apply `-e` within `$(a; b)`, as other shells do. It does nothing in a shell without the option.
const INHERIT_ERREXIT: &str = "shopt -s inherit_errexit 2> /dev/null || true\n";

/// The end of a call that other calls follow. A later session may delete a key that this one has failed to export.
const EXIT_ON_FAILURE: &str = " || exit";

impl Translation {
    /// Returns the translation as a shell script.
    #[must_use]
    pub fn shell_script(&self) -> String {
        let mut shebang = "#!/bin/sh".to_owned();
        let mut body = String::new();
        for (index, (source, sessions)) in self.sources.iter().zip(&self.sessions).enumerate() {
            let mut text = match &source.shell {
                Some(shell) => with_calls_replaced(source, shell, sessions),
                None => standalone(source, sessions, self.sources.len() > 1),
            };
            if index == 0
                && let Some((first_line, rest)) = text.split_once('\n')
                && first_line.starts_with("#!")
            {
                shebang = first_line.to_owned();
                text = rest.to_owned();
            }
            // An `exit` in the script would also skip the scripts that follow.
            let has_exit = source.shell.as_ref().is_some_and(|shell| shell.has_exit);
            let is_followed = index + 1 < self.sources.len();
            let needs_errexit = needs_errexit(index, source);
            if needs_errexit {
                text.insert_str(0, SET_ERREXIT);
            }

            if has_exit && is_followed {
                body += &in_subshell(&text);
            } else if needs_errexit {
                body += &in_subshell(&text);
                // Without the subshell, the script's own `set -eu` would also stop the scripts that follow. A procedure may
                // rely on that, so such options are turned on again.
                for option in source.shell.iter().flat_map(|shell| &shell.stopping_options) {
                    body += &format!("set -o {option}\n");
                }
            } else {
                body += &text;
            }
        }

        if let Some(bash) = Shebang::for_later_bash(&self.sources) {
            shebang = bash.line();
            if self.sources.iter().any(|it| it.shell.is_some() && !Shebang::of(it).is_bash()) {
                body.insert_str(0, INHERIT_ERREXIT);
            }
        }
        let stop = if self.unresolved().is_empty() { "" } else { STOP };
        format!("{shebang}\n{stop}{}{body}", self.prelude(&body))
    }

    /// Returns the index of the first shell script whose variables and working directory reach a later script, because
    /// [`shell_script`](Self::shell_script) gives it no subshell.
    pub(super) fn first_leaking_script(&self) -> Option<usize> {
        let (_last, followed) = self.sources.split_last()?;
        followed.iter().enumerate().position(|(index, source)| {
            source.shell.as_ref().is_some_and(|shell| !shell.has_exit && !needs_errexit(index, source))
        })
    }

    /// Returns the lines that check the required variables and define the functions that `body` uses.
    pub(super) fn prelude(&self, body: &str) -> String {
        // The body refers to a variable as `"$NAME"`, so the name lies between a dollar sign and the next quote.
        let used: BTreeSet<&str> = body.split('$').filter_map(|rest| Some(rest.split_once('"')?.0)).collect();
        let required = self.state.variables.iter().filter(|variable| used.contains(variable.name.as_str()));
        let functions = [("$(cli_quote ", QUOTE), ("$(cli_guard ", GUARD)].into_iter();
        let functions =
            functions.filter(|(call, _)| body.contains(call)).map(|(_, text)| format!("{text}\n"));
        let routes = self.state.copy_routes.iter().filter_map(|route| route_check(route, &used));
        required.map(Variable::presence_check).chain(routes).chain(functions).collect()
    }
}

/// Returns the shell line that ends the script if the two servers of a copy are in one cluster, or `None` unless the
/// script uses both variables. Within a cluster, `replicate` spreads the newest version, which may be the destination's.
fn route_check(
    [(source, from), (destination, to)]: &[(usize, String); 2],
    used: &BTreeSet<&str>,
) -> Option<String> {
    let [from, to] = [from, to].map(|marker| substitute(marker, |variable| variable.name.to_owned()));
    (used.contains(from.as_str()) && used.contains(to.as_str())).then(|| {
        format!(
            "[ \"${from}\" != \"${to}\" ] || {{ echo 'servers {source} and {destination} are in one cluster, where only \
             cloudhsm_mgmt_util copies in a given direction' >&2; exit 2; }}\n"
        )
    })
}

impl Variable {
    /// Returns the shell line that ends the script with a message if this variable is unset or empty.
    fn presence_check(&self) -> String {
        let meaning = match &self.origin {
            Origin::Password((user_type, name), _) => format!("the password of {user_type} {name}"),
            Origin::File(_, path) => format!("the password in {path}"),
            Origin::Config(path) => format!("the cloudhsm-cli configuration for the HSMs in {path}"),
            Origin::Cluster(server) => format!("the ID of the cluster with server {server}"),
        };
        // The message quotes the old script, so replace each character that the shell might interpret.
        let is_special = |character: char| !is_name_character(character) && !" ./-".contains(character);
        let meaning = substitute(&meaning, |variable| variable.name.to_owned()).replace(is_special, "_");
        format!(": \"${{{}:?must be {meaning}}}\"\n", self.name)
    }
}

/// Returns whether a command has to turn on the `-e` of the script at this index. The shebang of any script but the first
/// is only a comment in the translation.
fn needs_errexit(index: usize, source: &Source) -> bool {
    index > 0 && Shebang::of(source).has_errexit()
}

/// Wraps a script so that its `exit` and its options affect only that script. If it fails, no later script runs.
fn in_subshell(script: &str) -> String {
    // The shorter `( … ) || exit` would turn off a `set -e` inside the parentheses.
    format!("(\n{script})\ncli_status=$?\n[ \"$cli_status\" -eq 0 ] || exit \"$cli_status\"\n")
}

/// Renders a script that consists only of the sessions. Unless the translation is a single call, it exits after a
/// session that has failed.
fn standalone(source: &Source, sessions: &[Translated], has_other_scripts: bool) -> String {
    // A comment or a blank line is `Same` with no lines. A session that has nothing else needs no call.
    let needs_call = |new: &Translated| new.steps.iter().any(|step| step.new != Rewrite::Same(Vec::new()));
    let has_several_calls = sessions.iter().filter(|new| needs_call(new)).count() > 1;
    let on_failure = if has_several_calls || has_other_scripts { EXIT_ON_FAILURE } else { "" };

    let todos = source.flagged.iter().filter_map(|(number, reason)| Some(todo(*number, (*reason)?) + "\n"));
    // Without a call, the comments stand in the script itself, where nothing needs a backslash.
    let no_special = "";
    let calls = source.sessions.iter().zip(sessions).map(|(old, new)| {
        if needs_call(new) { call(old, new, on_failure) } else { body(old, new, no_special) }
    });
    todos.chain(calls).collect()
}

/// Renders the statement that runs a session, without `sudo` and the surrounding shell code. `on_failure` is empty, or
/// has the form ` || COMMAND`.
pub(super) fn call(old: &Session, new: &Translated, on_failure: &str) -> String {
    let without_sudo = "";
    let delimiter = match &old.call {
        Some(ToolCall { document: None, .. }) => {
            return format!("{}{on_failure}\n", pipeline(old, new, without_sudo));
        }
        Some(ToolCall { document: Some(document), .. }) => document.delimiter.as_str(),
        // The session does not come from a shell script.
        None => "END",
    };
    format!(
        "{} <<{delimiter}{on_failure}\n{}{delimiter}\n",
        program(new, without_sudo),
        body(old, new, IN_HERE_DOCUMENT)
    )
}

/// Renders the old shell script with each call replaced in place.
fn with_calls_replaced(source: &Source, shell: &Shell, sessions: &[Translated]) -> String {
    // Each edit is a range of bytes in the old script, with the text that replaces it.
    let mut edits: Vec<(Range<usize>, String)> =
        shell.redacted_comments.iter().map(|range| (range.clone(), REDACTED_COMMENT.to_owned())).collect();
    let mut start = 0_usize;
    for (number, line) in (1..).zip(source.text.split_inclusive('\n')) {
        let end = start.saturating_add(line.len());
        // If the parser did not understand a statement, its first line has the reason, and becomes a TODO. Its other
        // lines are removed.
        if let Some(reason) = source.flagged.get(&number) {
            let replacement = reason.map(|reason| todo(number, reason) + "\n").unwrap_or_default();
            edits.push((start..end, replacement));
        }
        start = end;
    }

    for (old, new) in source.sessions.iter().zip(sessions) {
        let Some(call) = &old.call else { continue };
        let sudo = if call.has_sudo { "sudo " } else { "" };
        let Some(document) = &call.document else {
            edits.push((call.words.clone(), pipeline(old, new, sudo)));
            continue;
        };
        // Turn `<<'END'` into `<<END`, because the shell has to expand the password variables.
        edits.push((document.start.clone(), document.delimiter.clone()));
        edits.extend([
            (call.words.clone(), program(new, sudo)),
            (document.body.clone(), body(old, new, IN_HERE_DOCUMENT)),
        ]);
    }

    edits.sort_by_key(|(range, _)| range.start);
    let mut text = String::new();
    let mut copied_until = 0;
    for (range, replacement) in edits {
        text.extend([source.text.get(copied_until..range.start).unwrap_or_default(), &replacement]);
        copied_until = range.end.max(copied_until);
    }
    text + source.text.get(copied_until..).unwrap_or_default()
}

/// Renders the command that starts `cloudhsm-cli`. `sudo` is `"sudo "` or empty.
fn program(new: &Translated, sudo: &str) -> String {
    let config =
        new.config.as_ref().map(|marker| format!("--config {} ", substitute(marker, Expansion::in_shell)));
    format!("{sudo}cloudhsm-cli {}interactive", config.unwrap_or_default())
}

/// Renders the lines of a session with its comments, and with a backslash before each of the `special` characters.
fn body(old: &Session, new: &Translated, special: &str) -> String {
    let lines = old.commands.iter().zip(&new.steps).flat_map(|(command, step)| {
        let comment = if !command.is_comment() {
            comment(step)
        } else if Directive::is_demand(&command.line) {
            None
        } else if may_hold_password(&command.line) {
            Some(REDACTED_COMMENT.to_owned())
        } else {
            // An expect script can send a comment with a variable in it. Show the variable's name instead of its marker.
            Some(substitute(&command.line, |variable| format!("${{{}}}", variable.name)))
        };
        let comment = comment.map(|text| escaped(&text, special));
        comment.into_iter().chain(step.new.lines().iter().map(|line| line.render(special)))
    });
    demand(old).into_iter().chain(lines).map(|line| line + "\n").collect()
}

/// Renders a session as `printf` piped into `cloudhsm-cli`. This replaces a call that had no here-document. More shell
/// code may follow such a call on its line, so a here-document would not fit there.
fn pipeline(old: &Session, new: &Translated, sudo: &str) -> String {
    let lines = new.steps.iter().flat_map(|step| {
        let comment = comment(step).map(|item| escaped(&item, IN_DOUBLE_QUOTES));
        comment.into_iter().chain(step.new.lines().iter().map(|line| line.render(IN_DOUBLE_QUOTES)))
    });
    let lines: String =
        demand(old).into_iter().chain(lines).map(|line| format!("    \"{line}\" \\\n")).collect();
    format!("printf '%s\\n' \\\n{lines}    | {}", program(new, sudo))
}

/// Returns the line that demands a rehearsal, if the old session has one anywhere. The line must come first, because
/// `cloudhsm-cli` cannot read ahead in a pipe or a here-document.
fn demand(old: &Session) -> Option<String> {
    let [option, _] = REHEARSE;
    old.commands
        .iter()
        .any(|command| Directive::is_demand(&command.line))
        .then(|| format!("#! options {option}"))
}

/// Returns the comment that explains a step. It cites the old line by number, because the line may contain a password.
fn comment(Step { number, name, new, note, .. }: &Step) -> Option<String> {
    let name = name.map(|name| format!("{name}: ")).unwrap_or_default();
    match new {
        Rewrite::Same(_) => note.map(|note| format!("# line {number}: {name}{note}")),
        Rewrite::Needless(reason) => Some(format!("# line {number}: {name}{reason}")),
        Rewrite::Lost(_, reason) => Some(todo(*number, &format!("{name}{reason}"))),
    }
}

fn todo(number: usize, reason: &str) -> String {
    format!("# TODO line {number}: {reason}")
}
