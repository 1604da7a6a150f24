//! Enforces the layering and the writing rules of CONTRIBUTING.md.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod circles;
mod failed_run;
mod front_ends;
mod guarantees;
mod layers;
mod paths;
mod removals;
mod skips;
mod test_programs;
mod vocabulary;

use std::fs;
use std::path::{Path, PathBuf};

use cloudhsm::internal::cmu::COMMANDS;
use cloudhsm::internal::kmu;
use paths::{begins_with, paths};

/// Paths that only one module of the given directories may use, so that every command reports errors the same way.
const PLACES: [(&str, &[&str], &str); 2] = [
    ("rustyline", &["src"], "src/ui/terminal"),
    ("key_file::write", &["src/tools/cmu", "src/tools/sdk3"], "src/tools/sdk3/output_file.rs"),
];

#[test]
fn the_line_editor_and_files_are_used_in_one_place() {
    for (what, dirs, place) in PLACES {
        let uses =
            |(path, text): &(PathBuf, String)| paths(path, text).iter().any(|path| begins_with(path, what));
        let users: Vec<_> =
            dirs.iter().copied().flat_map(sources).filter(uses).map(|(path, _)| path).collect();
        assert!(!users.is_empty() && users.iter().all(|path| path.starts_with(place)), "{what}: {users:?}");
    }
}

/// `key_file::write` keeps a command's output from replacing a private key.
#[test]
fn no_tool_writes_a_file_past_the_protection_of_private_keys() {
    for (path, text) in sources("src/tools") {
        assert!(!paths(&path, &text).iter().any(|used| begins_with(used, "files::write")), "{path:?}");
    }
}

/// The readers of the crate `files` have a size limit.
#[test]
fn no_file_is_read_whatever_its_size() {
    for (path, text) in ["src", "crates"].into_iter().flat_map(sources) {
        let is_test = path.iter().any(|part| part == "tests" || part == "tests.rs");
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let reads = code.contains("fs::read(") || code.contains("fs::read_to_string(");
        assert!(is_test || !reads, "{}: use files::read or files::read_text", path.display());
    }
}

/// Clippy forbids `println!` and the like.
#[test]
fn only_consoles_and_programs_write_to_standard_streams() {
    for (path, text) in ["src", "crates"].into_iter().flat_map(sources) {
        // The last one writes a file that the user has named `/dev/stdout`.
        let places = ["src/ui", "src/programs", "crates/files/src/standard_stream.rs"];
        let may = places.iter().any(|place| path.starts_with(place));
        let mut code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let writes = code.any(|line| line.contains("stdout()") || line.contains("stderr()"));
        assert!(may || !writes, "{}", path.display());
    }
}

/// Clap's value parsers are the exception: clap only prints their errors.
#[test]
fn the_programs_have_no_strings_as_errors() {
    for (path, text) in sources("src/programs") {
        for (at, start) in text.match_indices("Result<") {
            let function = text[..at].rsplit("fn ").next().unwrap().split('(').next().unwrap();
            let is_parser =
                [",", ")"].iter().any(|end| text.contains(&format!("value_parser = {function}{end}")));
            let error = error_type(&text[at + start.len()..]);
            let is_text =
                error.split(|it: char| !it.is_alphanumeric()).any(|word| word == "String" || word == "str");
            assert!(
                is_parser || !is_text,
                "{}: {function} needs a variant of the program's error",
                path.display()
            );
        }
        let is_alias = |line: &str| line.contains("type ") && line.contains("Err") && line.contains("String");
        assert_eq!(text.lines().find(|line| is_alias(line)), None, "{}", path.display());
    }
}

/// Returns the second of the type arguments with which a text begins.
fn error_type(arguments: &str) -> &str {
    let mut depth = 0;
    let mut start = None;
    for (at, character) in arguments.char_indices() {
        match character {
            '<' | '(' => depth += 1,
            '>' if depth == 0 => return &arguments[start.unwrap_or(at)..at],
            '>' | ')' => depth -= 1,
            ',' if depth == 0 => start = start.or(Some(at)),
            _ => {}
        }
    }
    ""
}

#[test]
fn no_test_passes_on_the_environment_of_its_caller() {
    for (path, text) in sources("tests") {
        let may = path.starts_with("tests/tidy") || path.ends_with("testutils/src/environment.rs");
        assert!(may || !text.contains("Command::new("), "{}: use clean_command", path.display());
    }
}

/// cargo-mutants ignores a pattern that matches no file.
#[test]
fn the_files_to_mutate_exist() {
    let config = fs::read_to_string(".cargo/mutants.toml").unwrap();
    let patterns: Vec<_> = config.split('"').filter(|word| word.ends_with(".rs")).collect();
    assert!(!patterns.is_empty());
    for pattern in patterns {
        assert!(Path::new(pattern.trim_end_matches("**/*.rs")).exists(), "{pattern}");
    }
}

/// Clippy counts the lines of functions. Neither limit counts comments, so no explanation has to be cut to meet it.
#[test]
fn files_are_short() {
    let all = ["src", "crates", "tests", "benches", "examples", "fuzz"];
    let all = all.into_iter().flat_map(sources);
    let long = all.filter(|(_, text)| lines_of_code(text) > 400).map(|(path, _)| path);
    assert_eq!(long.collect::<Vec<_>>(), Vec::<PathBuf>::new(), "over 400 lines of code");
}

#[test]
fn comments_and_blank_lines_are_not_code() {
    assert_eq!(lines_of_code("//! A module.\n\n/// A function.\nfn f() { // Why.\n    // Why not.\n}\n"), 2);
}

fn lines_of_code(text: &str) -> usize {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("//")).count()
}

#[test]
fn every_command_has_its_file_and_its_transcript() {
    let played: Vec<String> = transcripts().iter().flat_map(|(_, text)| commands_in(text)).collect();
    for command in COMMANDS.iter() {
        let file = format!("src/tools/cmu/commands/{}.rs", snake_case(command.name));
        assert!(Path::new(&file).exists(), "{file}");
        assert!(played.iter().any(|name| name == command.name), "{} is in no transcript", command.name);
    }
}

#[test]
fn every_command_of_the_key_tool_has_its_file_and_its_transcript() {
    let lines =
        transcripts().into_iter().flat_map(|(_, text)| text.lines().map(str::to_owned).collect::<Vec<_>>());
    let played: Vec<String> =
        lines.filter_map(|line| Some(line.strip_prefix("Command:")?.trim().to_owned())).collect();
    for command in kmu::COMMANDS.iter() {
        let file = format!("src/tools/kmu/commands/{}.rs", snake_case(command.name));
        assert!(Path::new(&file).exists(), "{file}");
        let is_played = played.iter().any(|line| line.split(' ').next() == Some(command.name));
        assert!(is_played, "{} is in no transcript", command.name);
    }
}

#[test]
fn transcripts_start_with_a_description() {
    for (path, text) in transcripts() {
        let title = text.lines().next().unwrap();
        assert!(title.starts_with("# ") && title.ends_with('.'), "{}: {title}", path.display());
    }
}

/// All other transcripts write `[caution]`.
#[test]
fn one_transcript_spells_the_banner_out() {
    let spelled: Vec<_> = transcripts().into_iter().filter(|(_, text)| text.contains("CAUTION")).collect();
    let names: Vec<_> = spelled.iter().map(|(path, _)| path.file_name().unwrap()).collect();
    assert_eq!(names, ["caution.txt"], "write [caution]");
}

fn commands_in(transcript: &str) -> Vec<String> {
    let typed = transcript.lines().filter_map(|line| {
        let (prompt, typed) = line.split_once('>')?;
        (prompt == "aws-cloudhsm" || prompt.strip_prefix("server")?.parse::<u32>().is_ok()).then_some(typed)
    });
    let words = typed.filter_map(|typed| typed.split_whitespace().next());
    words.filter_map(|word| COMMANDS.find(word).ok()).map(|command| command.name.to_owned()).collect()
}

/// Converts a name such as `getHSMInfo` to `get_hsm_info`.
fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let letters: Vec<char> = name.chars().collect();
    for (at, letter) in letters.iter().enumerate() {
        let after_lower = at > 0 && letters[at - 1].is_lowercase();
        let before_lower = letters.get(at + 1).is_some_and(|next| next.is_lowercase());
        if letter.is_uppercase() && at > 0 && (after_lower || before_lower) {
            snake.push('_');
        }
        snake.extend(letter.to_lowercase());
    }
    snake
}

fn transcripts() -> Vec<(PathBuf, String)> {
    files(Path::new("tests/transcripts"), "txt")
}

fn sources(dir: &str) -> Vec<(PathBuf, String)> {
    let sources = files(Path::new(dir), "rs");
    assert!(!sources.is_empty(), "{dir}");
    sources
}

fn files(dir: &Path, extension: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|end| end == extension) {
            let text = fs::read_to_string(&path).unwrap();
            found.push((path, text));
        }
    }
    found
}
