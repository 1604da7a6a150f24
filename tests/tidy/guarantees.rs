//! Every sentence of `docs/guarantees.md` is followed by a comment with its evidence: names of tests or transcripts, quoted
//! invariants of the history test, or `limit` for what is not promised.

use std::fs;

use crate::{sources, transcripts};

#[test]
fn every_guarantee_names_its_tests() {
    let page = fs::read_to_string("docs/guarantees.md").unwrap();
    let code = |dir| sources(dir).into_iter().map(|(_, text)| text).collect::<String>();
    let tests = ["tests", "crates", "src"].map(code).concat();
    let history = code("tests/soak/history");
    let transcripts = transcripts();
    let exists = |name: &str| match name.strip_prefix('"') {
        Some(invariant) => history.contains(&format!("\"{}", invariant.trim_end_matches('"'))),
        None => {
            tests.contains(&format!("fn {name}("))
                || history.contains(&format!("\"{name}\""))
                || transcripts.iter().any(|(path, _)| path.ends_with(name))
        }
    };
    for part in page[page.find("\n## ").unwrap()..].split("-->") {
        let (text, evidence) = part.split_once("<!--").unwrap_or((part, ""));
        let sentences = text.split_whitespace().filter(|word| word.ends_with('.')).count();
        let rows = text.lines().filter(|line| line.starts_with("| ")).count();
        // The first row of a table comes after its two lines of heading.
        let claims = sentences + rows - if text.contains("| --- |") { 2 } else { 0 };
        assert!(claims <= usize::from(!evidence.is_empty()), "a sentence names no test: {text}");
        for name in evidence.split(", ").map(str::trim).filter(|name| !["", "limit"].contains(name)) {
            assert!(exists(name), "there is no test or invariant {name}");
        }
    }
}
