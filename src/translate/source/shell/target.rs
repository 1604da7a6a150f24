//! Finds the lines of a shell script that may change the *target* of a call to an old tool: the cluster or the program
//! that the call reaches.
//!
//! For example, a script may edit `cloudhsm_mgmt_util.cfg` between two calls. `cloudhsm-cli` has its own configuration
//! file, so the translated calls would not follow that change.

use std::collections::BTreeSet;

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, words};
use super::word::word;
use crate::tools::Tool;
use crate::translate::source::{Position, Session};
use crate::translate::variable::{MARKS, is_name_character, marker};

/// The commands that run no other program and change no file, and so may safely be given a configuration file.
const READERS: &str = ": [ basename break cat cloudhsm-cli cmp continue cut date diff dirname echo egrep exit expr false \
    fgrep getopts grep head hostname id jq logger ls md5sum nc pgrep ping printf ps pwd read readlink realpath return seq \
    set sha256sum shift shopt sleep stat stty tail test tput tr true type umask uname wait wc which whoami";

/// The commands that change only the files in their arguments. A program that is neither here nor in [`READERS`] could
/// change any file.
const WRITERS: &str = "awk aws base64 chgrp chmod chown cp curl dd gzip install ln mkdir mktemp mv od openssl rm rmdir sed \
    service shred sort systemctl tar tee touch trap uniq unzip wget xxd zip";

/// The names of the default configurations, and of their directory.
const DEFAULT_NAMES: [&str; 5] = [
    "/opt/cloudhsm",
    "cloudhsm_mgmt_util.cfg",
    "cloudhsm_client.cfg",
    "cloudhsm-cli.cfg",
    "CLOUDHSM_CONSOLE_CONFIG",
];

/// The directories whose programs are trusted to be what their names say.
const SYSTEM_DIRECTORIES: [&str; 7] =
    ["/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/opt/cloudhsm/bin"];

/// The commands, other than the tools, that a call or its translation runs. If the script defines a function with one
/// of these names, that function would run instead.
const HELPER_COMMANDS: [&str; 7] = ["cat", "cli_guard", "cli_quote", "echo", "printf", "sed", "sudo"];

/// The things that determine what a script's calls reach.
struct Dependencies<'c> {
    /// The names of the configuration files, and of the variables in their paths.
    names: BTreeSet<&'c str>,
    /// Whether the path of a configuration file or of a tool is relative, so that `cd` changes its meaning.
    has_relative_path: bool,
}

impl<'t> ShellScript<'t> {
    /// Returns the nodes outside these calls that may change the target of a call. `position` says whether another
    /// script runs after this one.
    pub(super) fn changes_of_target(
        &self,
        calls: &[(Node<'t>, Session)],
        position: Position,
    ) -> Vec<Node<'t>> {
        let Some((last, _)) = calls.last() else { return Vec::new() };
        // `do_group` is the body of a loop, and `while_statement` includes the condition.
        let repeats =
            |node: Node<'_>| matches!(node.kind(), "do_group" | "while_statement" | "function_definition");
        // A node after the last call matters only if a call may still follow: in a loop, a function or a later script.
        let may_run_again =
            position == Position::Followed || calls.iter().any(|(call, _)| ancestors(*call).any(repeats));
        let configs = || calls.iter().filter_map(|(_, session)| session.config.as_deref());
        let is_relative = |program: String| program.contains('/') && !program.starts_with('/');
        let dependencies = Dependencies {
            names: configs().flat_map(names_in).collect(),
            has_relative_path: configs().any(|config| !config.starts_with('/'))
                || calls.iter().filter_map(|(call, _)| self.program(*call)).any(is_relative),
        };
        let before_a_call =
            self.outside(calls).filter(|node| may_run_again || node.start_byte() < last.end_byte());
        before_a_call.filter(|node| self.may_change_target(*node, &dependencies)).collect()
    }

    fn may_change_target(&self, node: Node<'t>, dependencies: &Dependencies<'_>) -> bool {
        let variable_changes_target = |name: &str| match name {
            "PATH" => !self.field(node, "value").and_then(word).is_some_and(|path| is_usual_path(&path)),
            name => ["CLOUDHSM_CONFIG_FILENAME", "LD_PRELOAD"].contains(&name),
        };
        let text = self.text(node);
        self.variables_set_by(node).into_iter().any(variable_changes_target)
            || match node.kind() {
                "command" => !self.has_known_effect(node, dependencies),
                "function_definition" => self
                    .field(node, "name")
                    .is_none_or(|name| HELPER_COMMANDS.contains(&name) || Tool::named(name).is_some()),
                // `export $(cat .env)` and `declare -n` set variables that they do not name. So a declaration may have
                // only names, assignments, and these harmless options.
                "declaration_command" => children(node).into_iter().skip(1).any(|child| {
                    !child.kind().starts_with("variable_")
                        && !["-a", "-i", "-r", "-x"].contains(&self.text(child))
                }),
                // A word that names a configuration file, directly or through a constant, may be used to write it.
                "variable_name" | "word" | "string_content" | "raw_string" | "ansi_c_string" => {
                    let value = self.value_of(text).filter(|_| node.kind() == "variable_name");
                    [text].into_iter().chain(value).any(|text| dependencies.occur_in(text))
                        && !self.is_only_read(node)
                }
                _ => false,
            }
    }

    /// Returns whether a command can change nothing but the files that it names.
    fn has_known_effect(&self, command: Node<'t>, dependencies: &Dependencies<'_>) -> bool {
        let Some(program) = self.program(command) else { return false };
        let first_argument = words(command).get(1).map(|item| self.text(*item));
        match system_name(&program) {
            "cd" | "pushd" | "popd" => !dependencies.has_relative_path,
            // `exec >log` only redirects, and `command -v` only looks a name up. Other forms run a program.
            "exec" => first_argument.is_none(),
            "command" => first_argument == Some("-v"),
            name => self.functions.contains(name) || is_among(READERS, name) || is_among(WRITERS, name),
        }
    }

    /// Returns whether the file that a word names is only read.
    fn is_only_read(&self, word: Node<'t>) -> bool {
        // The innermost command, redirection or assignment around the word decides. Other nodes give `None`.
        let verdict = |node: Node<'t>| match node.kind() {
            "command" => Some(self.program(node).is_some_and(|program| {
                let name = system_name(&program);
                is_among(READERS, name) || ["cd", "pushd", "command"].contains(&name)
            })),
            "file_redirect" => Some(!self.text(node).contains('>')),
            // Assigning the name to a constant is harmless, because each use of the constant is checked.
            "variable_assignment" => {
                Some(self.field(node, "name").and_then(|item| self.value_of(item)).is_some())
            }
            "test_command" | "declaration_command" => Some(true),
            _ => None,
        };
        ancestors(word).find_map(verdict).unwrap_or(false)
    }
}

impl Dependencies<'_> {
    /// Returns whether a text names a default configuration, or a file or variable in `names`.
    fn occur_in(&self, text: &str) -> bool {
        let mut names = text.split(|character| !is_name_character(character) && !".-".contains(character));
        DEFAULT_NAMES.iter().any(|name| text.contains(name)) || names.any(|name| self.names.contains(name))
    }
}

/// Returns the file name of a path, and the names of its variables. For `$DIR/a.cfg`, these are `DIR` and `a.cfg`.
fn names_in(path: &str) -> impl Iterator<Item = &str> {
    let file = path.rsplit(|character| !is_name_character(character) && !".-".contains(character)).next();
    // In a parsed path, the name of each variable stands between two `MARKS`, so every second piece is such a name.
    path.split(MARKS).skip(1).step_by(2).chain(file).filter(|name| !name.is_empty())
}

/// Strips the directory from a program's path if it is a system directory.
fn system_name(program: &str) -> &str {
    program
        .rsplit_once('/')
        .filter(|(directory, _)| SYSTEM_DIRECTORIES.contains(directory))
        .map_or(program, |(_, name)| name)
}

/// Returns whether a new value of `PATH` has only system directories and the earlier `$PATH`.
fn is_usual_path(path: &str) -> bool {
    path.split(':').all(|directory| directory == marker("PATH") || SYSTEM_DIRECTORIES.contains(&directory))
}

fn is_among(list: &str, name: &str) -> bool {
    list.split_ascii_whitespace().any(|listed| listed == name)
}
