//! The text of the new script.

use std::collections::BTreeSet;
use std::ops::Range;

use super::line::{GUARD, IN_DOUBLE_QUOTES, IN_HERE_DOCUMENT, QUOTE, escaped};
use super::source::{Session, Shell, Source, may_hold_password};
use super::state::{Origin, Variable};
use super::variable::{Expansion, is_name_character, substitute};
use super::{New, Step, Translated, Translation};

/// The first command of a script that is incomplete.
const STOP: &str =
    "echo 'This translation is incomplete: resolve each TODO, then delete this line.' >&2; exit 4\n";

const WITHHELD: &str = "# (a comment that may hold a password)";

impl Translation {
    /// The new script, for the shell.
    #[must_use]
    pub fn shell_script(&self) -> String {
        let bodies = self.sources.iter().zip(&self.sessions).map(|(source, sessions)| match &source.shell {
            Some(shell) => spliced(source, shell, sessions),
            None => plain(source, sessions),
        });
        let body: String = bodies.collect();
        let (first, body) = match body.split_once('\n') {
            Some((first, rest)) if first.starts_with("#!") => (first, rest),
            _ => ("#!/bin/sh", body.as_str()),
        };
        let stop = if self.unresolved().is_empty() { "" } else { STOP };
        format!("{first}\n{stop}{}{body}", self.prelude(body))
    }

    /// Ends the new script if a variable is missing, and defines what `body` needs.
    pub(super) fn prelude(&self, body: &str) -> String {
        let used: BTreeSet<&str> = body.split('$').filter_map(|rest| Some(rest.split_once('"')?.0)).collect();
        let required = self.state.variables.iter().filter(|variable| used.contains(variable.name.as_str()));
        let functions = [("$(cli_quote ", QUOTE), ("$(cli_guard ", GUARD)].into_iter();
        let functions =
            functions.filter(|(call, _)| body.contains(call)).map(|(_, text)| format!("{text}\n"));
        required.map(Variable::required).chain(functions).collect()
    }
}

impl Variable {
    fn required(&self) -> String {
        let meaning = match &self.origin {
            Origin::Password((user_type, name), _) => format!("the password of {user_type} {name}"),
            Origin::File(path) => format!("the password in {path}"),
            Origin::Config(path) => format!("the cloudhsm-cli configuration for the HSMs in {path}"),
            Origin::Cluster(server) => format!("the ID of the cluster with server {server}"),
        };
        let is_special = |letter: char| !is_name_character(letter) && !" ./-".contains(letter);
        let meaning = substitute(&meaning, |it| it.name.to_owned()).replace(is_special, "_");
        format!(": \"${{{}:?must be {meaning}}}\"\n", self.name)
    }
}

/// A script of nothing but the sessions.
fn plain(source: &Source, sessions: &[Translated]) -> String {
    let marks = source.marked.iter().filter_map(|(number, why)| Some(todo(*number, (*why)?) + "\n"));
    let calls = source.sessions.iter().zip(sessions).map(|(old, new)| {
        match new.steps.iter().all(|it| it.new == New::Same(Vec::new())) {
            true => body(old, new, ""),
            false => call(old, new, ""),
        }
    });
    marks.chain(calls).collect()
}

/// The whole statement for a session, without the shell code around it.
pub(super) fn call(old: &Session, new: &Translated, sudo: &str) -> String {
    match old.call.as_ref().map(|call| call.document.as_ref()) {
        Some(None) => format!("{}\n", pipeline(new, sudo)),
        document => {
            let end = document.flatten().map_or("END", |document| &document.delimiter);
            format!("{} <<{end}\n{}{end}\n", program(new, sudo), body(old, new, IN_HERE_DOCUMENT))
        }
    }
}

/// The old shell script with each call replaced in place.
fn spliced(source: &Source, shell: &Shell, sessions: &[Translated]) -> String {
    let mut edits: Vec<(Range<usize>, String)> =
        shell.withheld.iter().map(|it| (it.clone(), WITHHELD.to_owned())).collect();
    let mut starts = vec![0];
    for (number, line) in (1..).zip(source.text.split_inclusive('\n')) {
        let start = starts.last().copied().unwrap_or(0_usize);
        starts.push(start.saturating_add(line.len()));
        if let Some(why) = source.marked.get(&number) {
            let mark = why.map(|why| todo(number, why) + "\n").unwrap_or_default();
            edits.push((start..start.saturating_add(line.len()), mark));
        }
    }
    for (old, new) in source.sessions.iter().zip(sessions) {
        let Some(call) = &old.call else { continue };
        let sudo = if call.has_sudo { "sudo " } else { "" };
        let Some(document) = &call.document else {
            edits.push((call.words.clone(), pipeline(new, sudo)));
            continue;
        };
        // Without its quotes, as the shell has to put in the passwords.
        edits.push((document.start.clone(), document.delimiter.clone()));
        edits.extend([
            (call.words.clone(), program(new, sudo)),
            (document.body.clone(), body(old, new, IN_HERE_DOCUMENT)),
        ]);
    }
    edits.sort_by_key(|(range, _)| range.start);
    let (mut text, mut done) = (String::new(), 0);
    for (range, replacement) in edits {
        text.extend([source.text.get(done..range.start).unwrap_or_default(), &replacement]);
        done = range.end.max(done);
    }
    text + source.text.get(done..).unwrap_or_default()
}

fn program(new: &Translated, sudo: &str) -> String {
    let config = new.config.as_ref().map(|it| format!("--config {} ", substitute(it, Expansion::in_shell)));
    format!("{sudo}cloudhsm-cli {}interactive", config.unwrap_or_default())
}

/// The lines of a here-document.
fn body(old: &Session, new: &Translated, special: &str) -> String {
    let lines = old.commands.iter().zip(&new.steps).flat_map(|(command, step)| {
        let remark = Some(command.line.as_str()).filter(|_| command.is_remark());
        let remark = remark.map(|it| if may_hold_password(it) { WITHHELD } else { it }).map(str::to_owned);
        let comment = remark.or_else(|| comment(step)).map(|it| escaped(&it, special));
        comment.into_iter().chain(step.new.lines().iter().map(|line| line.escaping(special)))
    });
    lines.map(|line| line + "\n").collect()
}

/// A session where no here-document fits, since the line may go on.
fn pipeline(new: &Translated, sudo: &str) -> String {
    let lines = new.steps.iter().flat_map(|step| {
        let comment = comment(step).map(|it| escaped(&it, IN_DOUBLE_QUOTES));
        comment.into_iter().chain(step.new.lines().iter().map(|line| line.escaping(IN_DOUBLE_QUOTES)))
    });
    let lines: String = lines.map(|line| format!("    \"{line}\" \\\n")).collect();
    format!("printf '%s\\n' \\\n{lines}    | {}", program(new, sudo))
}

/// Lines are named by number and never copied: they may hold a password.
fn comment(Step { number, name, new, .. }: &Step) -> Option<String> {
    let name = name.map(|name| format!("{name}: ")).unwrap_or_default();
    match new {
        New::Same(_) => None,
        New::Needless(why) => Some(format!("# line {number}: {name}{why}")),
        New::Lost(_, why) => Some(todo(*number, &format!("{name}{why}"))),
    }
}

fn todo(number: usize, why: &str) -> String {
    format!("# TODO line {number}: {why}")
}
