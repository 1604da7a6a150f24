//! The hint for a path that only a shell would expand.

use files::{TILDE_HINT, is_unexpanded};

/// Returns a hint if an argument is a path that begins with `~/` and does not exist. The path may also be the value of
/// an option, as in `--path=~/key.pem`.
pub(crate) fn tilde_hint(mut arguments: impl Iterator<Item = impl AsRef<str>>) -> Option<&'static str> {
    let has_tilde = |argument: &str| {
        let value = argument.strip_prefix("--").and_then(|option| option.split_once('='));
        is_unexpanded(value.map_or(argument, |(_, value)| value).trim_matches(['"', '\'']))
    };
    arguments.any(|argument| has_tilde(argument.as_ref())).then_some(TILDE_HINT)
}
