//! The shell and expect scripts that `translate` reads. The scripts are only translated, never run.

use cloudhsm::internal::translate::{Options, Translation};

/// Words that make the translator start a development cluster for a trial run.
const STARTS_CLUSTER: [&str; 3] = ["setup", "clone", "preco"];

/// The characters that enclose a variable's name inside the translator.
const MARKERS: [char; 2] = ['\u{e000}', '\u{e001}'];

/// Translates the input as the body of a shell script.
pub(crate) fn shell(bytes: &[u8]) {
    translate("/bin/bash", bytes);
}

/// Translates the input as the body of an expect script.
pub(crate) fn expect(bytes: &[u8]) {
    translate("/usr/bin/expect", bytes);
}

/// Checks that the translation is deterministic, leaks no marker, and reports only lines that exist.
fn translate(interpreter: &str, bytes: &[u8]) {
    let Ok(body) = str::from_utf8(bytes) else { return };
    let lowercase = body.to_ascii_lowercase();
    if STARTS_CLUSTER.iter().any(|word| lowercase.contains(word)) {
        return;
    }
    let script = format!("#!{interpreter}\n{body}");
    let translation = Translation::new(&[&script], &Options::default()).unwrap();
    let output = translation.shell_script();
    assert!(!output.contains(MARKERS), "{output}");
    assert_eq!(Translation::new(&[&script], &Options::default()).unwrap().shell_script(), output);

    let line_count = script.replace("\r\n", "\n").replace('\r', "\n").lines().count();
    for (_, line, reason) in translation.unresolved() {
        assert!((1..=line_count).contains(&line), "line {line} of {line_count}: {reason}");
        assert!(!reason.is_empty() && !reason.contains(MARKERS), "{reason:?}");
    }
}
