//! Whether the rest of a script can change which cluster or program a call reaches. The old and the new tools have different
//! configuration files, so such a change would apply to only one of them.

use std::collections::BTreeSet;

use tree_sitter::Node;

use super::Script;
use super::tree::{ancestors, children, words};
use super::word::word;
use crate::shell::Tool;
use crate::translate::source::{Position, Session};
use crate::translate::variable::{MARKS, is_name_character, marker};

/// The commands that run no other program and change no file, so they may be given a configuration.
const READERS: &str = ": [ basename break cat cloudhsm-cli cmp continue cut date diff dirname echo egrep exit expr false \
    fgrep getopts grep head hostname id jq logger ls md5sum nc pgrep ping printf ps pwd read readlink realpath return seq \
    set sha256sum shift shopt sleep stat stty tail test tput tr true type umask uname wait wc which whoami";

/// The commands that change only the files which they are given. Any program in neither list could do anything.
const WRITERS: &str = "awk aws base64 chgrp chmod chown cp curl dd gzip install ln mkdir mktemp mv od openssl rm rmdir sed \
    service shred sort systemctl tar tee touch trap uniq unzip wget xxd zip";

/// The names of the default configurations, and of their directory.
const DEFAULTS: [&str; 5] = [
    "/opt/cloudhsm",
    "cloudhsm_mgmt_util.cfg",
    "cloudhsm_client.cfg",
    "cloudhsm-cli.cfg",
    "CLOUDHSM_CONSOLE_CONFIG",
];

/// The directories in which programs are what their names say.
const SYSTEM: [&str; 7] =
    ["/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/opt/cloudhsm/bin"];

/// What a call or its translation runs, besides the tools.
const NEEDED: [&str; 7] = ["cat", "cli_guard", "cli_quote", "echo", "printf", "sed", "sudo"];

/// What the calls of a script depend on.
struct Dependencies<'c> {
    /// The names of the configuration files, and of the variables in their paths.
    names: BTreeSet<&'c str>,
    has_relative_path: bool,
}

impl<'t> Script<'t> {
    /// Returns the nodes outside these calls that may change what one of them reaches.
    pub(super) fn retargetings(&self, calls: &[(Node<'t>, Session)], position: Position) -> Vec<Node<'t>> {
        let Some((last, _)) = calls.last() else { return Vec::new() };
        let repeats =
            |node: Node<'_>| matches!(node.kind(), "do_group" | "while_statement" | "function_definition");
        let is_open =
            position == Position::Followed || calls.iter().any(|(call, _)| ancestors(*call).any(repeats));
        let configs = || calls.iter().filter_map(|(_, session)| session.config.as_deref());
        let is_relative = |program: String| program.contains('/') && !program.starts_with('/');
        let dependencies = Dependencies {
            names: configs().flat_map(names_in).collect(),
            has_relative_path: configs().any(|config| !config.starts_with('/'))
                || calls.iter().filter_map(|(call, _)| self.program(*call)).any(is_relative),
        };
        let earlier = self.outside(calls).filter(|node| is_open || node.start_byte() < last.end_byte());
        earlier.filter(|node| self.may_retarget(*node, &dependencies)).collect()
    }

    fn may_retarget(&self, node: Node<'t>, dependencies: &Dependencies<'_>) -> bool {
        let changes = |name: &str| match name {
            "PATH" => !self.field(node, "value").and_then(word).is_some_and(|path| is_usual_path(&path)),
            name => ["CLOUDHSM_CONFIG_FILENAME", "LD_PRELOAD"].contains(&name),
        };
        let text = self.text(node);
        self.targets(node).into_iter().any(changes)
            || match node.kind() {
                "command" => !self.is_known(node, dependencies),
                "function_definition" => self
                    .field(node, "name")
                    .is_none_or(|name| NEEDED.contains(&name) || Tool::named(name).is_some()),
                // `export $(cat .env)` and `declare -n` set variables that they do not name.
                "declaration_command" => children(node).into_iter().skip(1).any(|child| {
                    !child.kind().starts_with("variable_")
                        && !["-a", "-i", "-r", "-x"].contains(&self.text(child))
                }),
                "variable_name" | "word" | "string_content" | "raw_string" | "ansi_c_string" => {
                    let value = self.value_of(text).filter(|_| node.kind() == "variable_name");
                    [text].into_iter().chain(value).any(|text| dependencies.are_in(text))
                        && !self.is_only_read(node)
                }
                _ => false,
            }
    }

    /// Whether a command can change nothing but the files that it names.
    fn is_known(&self, command: Node<'t>, dependencies: &Dependencies<'_>) -> bool {
        let Some(program) = self.program(command) else { return false };
        let first = words(command).get(1).map(|it| self.text(*it));
        match system_name(&program) {
            "cd" | "pushd" | "popd" => !dependencies.has_relative_path,
            "exec" => first.is_none(),
            "command" => first == Some("-v"),
            name => self.functions.contains(name) || is_among(READERS, name) || is_among(WRITERS, name),
        }
    }

    /// Whether the file that a word names stays as it is.
    fn is_only_read(&self, word: Node<'t>) -> bool {
        let verdict = |node: Node<'t>| match node.kind() {
            "command" => Some(self.program(node).is_some_and(|program| {
                let name = system_name(&program);
                is_among(READERS, name) || ["cd", "pushd", "command"].contains(&name)
            })),
            "file_redirect" => Some(!self.text(node).contains('>')),
            // The uses of a constant are examined in its place.
            "variable_assignment" => {
                Some(self.field(node, "name").and_then(|it| self.value_of(it)).is_some())
            }
            "test_command" | "declaration_command" => Some(true),
            _ => None,
        };
        ancestors(word).find_map(verdict).unwrap_or(false)
    }
}

impl Dependencies<'_> {
    fn are_in(&self, text: &str) -> bool {
        let mut names = text.split(|letter| !is_name_character(letter) && !".-".contains(letter));
        DEFAULTS.iter().any(|name| text.contains(name)) || names.any(|name| self.names.contains(name))
    }
}

/// Returns the last part of a path, and the names of its variables.
fn names_in(path: &str) -> impl Iterator<Item = &str> {
    let file = path.rsplit(|letter| !is_name_character(letter) && !".-".contains(letter)).next();
    path.split(MARKS).skip(1).step_by(2).chain(file).filter(|name| !name.is_empty())
}

/// Returns a program's path without its directory, if that is one of the system's.
fn system_name(program: &str) -> &str {
    program
        .rsplit_once('/')
        .filter(|(directory, _)| SYSTEM.contains(directory))
        .map_or(program, |(_, name)| name)
}

fn is_usual_path(path: &str) -> bool {
    path.split(':').all(|directory| directory == marker("PATH") || SYSTEM.contains(&directory))
}

fn is_among(list: &str, name: &str) -> bool {
    list.split_ascii_whitespace().any(|listed| listed == name)
}
