//! Knows enough of the old tools' options to read a command line that a saved session or a page shows.

/// The options of the two old tools that take the next word as their value.
const OPTIONS_WITH_VALUE: &str = "-c --clone --command --dev --dev-dir -f --fault --file --generate --hsm-type \
    --kmu-build --minimum-nodes --mode --on-error --on-refusal --output --setup --terminal --timeout";

/// Returns whether a word is an option of the console or of `key_mgmt_util` that takes the next word as its value.
pub(crate) fn takes_value(word: &str) -> bool {
    // `-y` can be joined with another short option, as in `-yf FILE`.
    let option = word.strip_prefix("-y").map_or_else(|| word.to_owned(), |rest| format!("-{rest}"));
    OPTIONS_WITH_VALUE.split_ascii_whitespace().any(|listed| listed == option)
}
