//! Enforces the vocabulary and comment rules of CONTRIBUTING.md in all Rust code.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

use crate::paths::is_punct;
use crate::sources;

/// Words that neither identifiers nor comments may contain, in any inflection, each with its replacement. The
/// name of a serialized field is part of a format, so such a field keeps its name by `#[serde(rename = "…")]`.
const WORDS: [(&str, &str); 10] = [
    ("blame", "cause"),
    ("carrier", "transport key"),
    ("deed", "audit entry"),
    ("door", "connection fault"),
    ("folder", "directory"),
    ("obey", "inject, apply"),
    ("patience", "timeout"),
    ("stranger", "unauthenticated client"),
    ("trouble", "error"),
    ("typist", "input detection"),
];

/// Words that are ordinary in a sentence or a test's name, but not in the name of a type or constant.
const WORDS_IN_TYPES: [(&str, &str); 3] =
    [("making", "generate, import"), ("question", "request, prompt"), ("room", "capacity, layer")];

/// Openings that hide the subject of a doc comment.
const OPENINGS: [&str; 7] = ["It ", "Its ", "Those ", "The same ", "The same,", "The same.", "They "];

#[test]
fn names_and_comments_use_standard_terms() {
    assert_no_violations(private_words);
}

#[test]
fn doc_comments_name_their_subject() {
    assert_no_violations(vague_doc_comments);
}

#[test]
fn unrelated_values_have_their_own_let() {
    assert_no_violations(|text| tuple_bindings(text.parse().unwrap()));
}

#[test]
fn the_checks_find_violations_and_nothing_else() {
    let bad =
        "/// It lists two folders.\nfn list(hsm_folder: &TLSQuestion) { let (a, mut b) = (1, f(2, 3)); }";
    assert_eq!(private_words(bad).len(), 3);
    assert_eq!(vague_doc_comments(bad).len(), 1);
    assert_eq!(tuple_bindings(bad.parse().unwrap()).len(), 1);

    let good = r#"
                /// Iterates over `folder`, and indeed makes room.
        /// It is a second sentence.
        fn list() {
            let (a, b) = split("folder");
            let (Some(c), Some(d)) = (a, b) else { return };
            let (e, f) = (c + d);
        }"#;
    assert_eq!(private_words(good), [""; 0]);
    assert_eq!(vague_doc_comments(good), [""; 0]);
    assert_eq!(tuple_bindings(good.parse().unwrap()), [""; 0]);
}

fn assert_no_violations(check: impl Fn(&str) -> Vec<String>) {
    let mut violations = Vec::new();
    for (path, text) in checked_sources() {
        violations.extend(check(&text).iter().map(|found| format!("{}: {found}", path.display())));
    }
    violations.sort();
    violations.dedup();
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
}

fn checked_sources() -> Vec<(PathBuf, String)> {
    let all = ["src", "crates", "tests", "benches", "examples", "fuzz"].into_iter().flat_map(sources);
    all.filter(|(path, _)| path != Path::new(file!())).collect()
}

fn private_words(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for name in &BTreeSet::from_iter(names_in(text)) {
        let in_type = replacement(name, &WORDS_IN_TYPES).filter(|_| name.starts_with(char::is_uppercase));
        found.extend(replacement(name, &WORDS).or(in_type).map(|term| format!("`{name}`: use {term}")));
    }
    for comment in text.lines().map(str::trim).filter(|line| line.starts_with("//")) {
        // Code spans name items, which are checked where they are defined.
        let prose: Vec<&str> = comment.split('`').step_by(2).collect();
        found.extend(replacement(&prose.join(" "), &WORDS).map(|term| format!("{comment}: use {term}")));
    }
    found
}

/// Returns the replacement for the first listed word in a sentence or in a snake case or camel case name.
fn replacement(text: &str, words: &[(&str, &'static str)]) -> Option<&'static str> {
    let snake_case = crate::snake_case(text);
    let is_used = |word: &str| {
        let mut endings =
            snake_case.split(|c: char| !c.is_alphabetic()).filter_map(|part| part.strip_prefix(word));
        endings.any(|ending| ["", "s", "d", "ed", "ing"].contains(&ending))
    };
    words.iter().find(|(word, _)| is_used(word)).map(|(_, term)| *term)
}

/// Returns the identifiers in a file.
fn names_in(text: &str) -> Vec<String> {
    fn collect(tokens: TokenStream, names: &mut Vec<String>) {
        for token in tokens {
            match token {
                TokenTree::Ident(name) => names.push(name.to_string()),
                TokenTree::Group(group) => collect(group.stream(), names),
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }
    let mut names = Vec::new();
    collect(text.parse().unwrap(), &mut names);
    names
}

fn vague_doc_comments(text: &str) -> Vec<String> {
    let doc_lines: Vec<Option<&str>> = text
        .lines()
        .map(str::trim)
        .map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")))
        .collect();
    let first_lines =
        doc_lines.split(Option::is_none).filter_map(|comment| Some((*comment.first()?)?.trim()));
    first_lines
        .filter(|line| OPENINGS.iter().any(|opening| line.starts_with(opening)))
        .map(str::to_owned)
        .collect()
}

/// Returns the patterns of all statements of the form `let (a, b) = (x, y);`.
fn tuple_bindings(tokens: TokenStream) -> Vec<String> {
    use TokenTree::{Group, Ident};
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let mut found = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        match (token, &tokens[index + 1..]) {
            (Ident(keyword), [Group(pattern), equals, Group(value), end, ..])
                if keyword == "let" && is_punct(equals, '=') && is_tuple(value) && is_punct(end, ';') =>
            {
                found.push(format!("let {pattern}"));
            }
            (Group(group), _) => found.extend(tuple_bindings(group.stream())),
            _ => {}
        }
    }
    found
}

fn is_tuple(group: &Group) -> bool {
    group.delimiter() == Delimiter::Parenthesis
        && group.stream().into_iter().any(|token| is_punct(&token, ','))
}
