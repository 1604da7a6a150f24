//! Every sentence of `docs/clients/guarantees.md` has its evidence in `guarantees.txt`.

use std::fs;

use crate::{sources, transcripts};

#[test]
fn every_guarantee_names_its_tests() {
    let statements = statements(&fs::read_to_string("docs/clients/guarantees.md").unwrap());
    // The first paragraph describes the file.
    let entries: Vec<_> = include_str!("guarantees.txt").split("\n\n").skip(1).collect();
    let code = |directory| sources(directory).into_iter().map(|(_, text)| text).collect::<String>();
    let tests = ["tests", "crates", "src"].map(code).concat();
    let history = code("tests/soak/history");
    let transcripts = transcripts();
    let exists = |name: &str| match name.strip_suffix('"') {
        // A quoted name begins the message of an invariant. Its opening quotation mark stays, to match the start of a
        // string literal; the closing one goes, because the message may continue with details.
        Some(invariant) => history.contains(invariant),
        None => {
            // The word `limit` marks a sentence that promises nothing, and so needs no test.
            name == "limit"
                || tests.contains(&format!("fn {name}("))
                || history.contains(&format!("\"{name}\""))
                || transcripts.iter().any(|(path, _)| path.ends_with(name))
        }
    };
    for (statement, entry) in statements.iter().zip(&entries) {
        let (beginning, evidence) = entry.split_once('\n').unwrap();
        assert!(
            statement.starts_with(beginning),
            "guarantees.txt has \"{beginning}\" in place of: {statement}"
        );
        for name in evidence.lines().map(str::trim) {
            assert!(exists(name), "there is no test or invariant {name}");
        }
    }
    assert_eq!(statements.len(), entries.len(), "the page and guarantees.txt end differently");
}

/// Returns the sentences and table rows that follow the page's introduction.
fn statements(page: &str) -> Vec<String> {
    let words = |text: &str| -> Vec<String> {
        text.split_whitespace().filter(|word| !["*", "|"].contains(word)).map(str::to_owned).collect()
    };
    let mut statements = Vec::new();
    for paragraph in page.split("\n\n").skip_while(|paragraph| !paragraph.starts_with("## ")) {
        if paragraph.starts_with('|') {
            statements.extend(paragraph.lines().skip(2).map(|row| words(row).join(" ")));
        } else if !paragraph.starts_with('#') {
            let words = words(paragraph);
            statements.extend(words.split_inclusive(|word| word.ends_with('.')).map(|words| words.join(" ")));
        }
    }
    statements
}
