//! Transcripts with `#!` directives, as `check` reads them before it starts a cluster. No command is run.

use cloudhsm::internal::runner::ClusterPlan;
use cloudhsm::internal::transcript::{SavedText, masked_passwords, typed_passwords};
use hsmd::faults::FaultSpec;

/// Checks that directives survive formatting and parsing, and that diagnostics name lines that exist.
pub(crate) fn run(bytes: &[u8]) {
    let Ok(content) = str::from_utf8(bytes) else { return };
    let saved = SavedText::read(content);
    let text = &saved.text;

    // `record` writes this directive, and `check` must read the same cluster from it.
    if let Some(directive) = ClusterPlan::default().as_stated_in(text).directive() {
        assert_eq!(ClusterPlan::default().as_stated_in(&directive).directive(), Some(directive));
    }
    for line in text.lines() {
        if let Some(Ok(fault)) = line.strip_prefix("#!").map(str::parse::<FaultSpec>) {
            assert_eq!(fault.to_string().parse::<FaultSpec>().unwrap(), fault);
        }
    }

    // Searching for typed passwords splits the text at its `tool` directives.
    let input_lines = saved.input_lines().map(|(number, _)| number).collect();
    for numbers in [typed_passwords(text), masked_passwords(text), input_lines] {
        assert!(numbers.is_sorted_by(|first, second| first < second), "{numbers:?}");
        assert!(numbers.iter().all(|number| (1..=text.lines().count()).contains(number)), "{numbers:?}");
    }
    crate::transcripts::play(text);
}
