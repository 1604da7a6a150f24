//! Sanitizes the messages of `hsmd`, in which a path must neither control the terminal nor forge a line.

use std::env;

use crate::ui;
use crate::ui::sanitize::{is_unsafe, printed, shown};

/// Prints a line to standard error.
pub(super) fn report(line: &str) {
    ui::report(&sanitized(line));
}

/// Replaces the unsafe characters of a message with `?`.
///
/// A message keeps its own line breaks and tabs, but a path must not, and the libraries' errors arrive with their paths
/// already formatted. Those paths are built from the program's arguments and its working directory. So this function
/// splits each of those into file names: `--out=a/b` has `a` and `b`. Wherever the message has one of these names, the
/// name loses its line breaks and tabs, too.
pub(super) fn sanitized(message: &str) -> String {
    let mut message = message.to_owned();
    for argument in env::args_os().chain(env::current_dir().map(Into::into)) {
        for name in argument.to_string_lossy().split(['/', '=']) {
            // A name that is only a line break would match the message's own line breaks.
            if name.contains(is_unsafe) && !name.trim().is_empty() {
                message = message.replace(name, &shown(name));
            }
        }
    }
    printed(&message).into_owned()
}
