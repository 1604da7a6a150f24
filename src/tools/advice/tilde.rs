//! The hint for a path that only a shell would expand.

use std::path::Path;

/// Returns a hint if an argument is a path that begins with `~/` and does not exist. The path may also be the value of
/// an option, as in `--path=~/key.pem`.
pub(crate) fn tilde_hint(mut arguments: impl Iterator<Item = impl AsRef<str>>) -> Option<&'static str> {
    let is_unexpanded = |argument: &str| {
        let value = argument.strip_prefix("--").and_then(|option| option.split_once('='));
        let path = value.map_or(argument, |(_, value)| value).trim_matches(['"', '\'']);
        path.starts_with("~/") && !Path::new(path).exists()
    };
    arguments
        .any(|argument| is_unexpanded(argument.as_ref()))
        .then_some("~ is not expanded here; write out the path of the home directory")
}
