//! The lists of tests in CONTRIBUTING.md and `tests/slow.txt` name those that exist.

use std::fs;
use std::path::Path;

use crate::sources;

#[test]
fn the_guide_names_every_test_program() {
    let guide = fs::read_to_string("CONTRIBUTING.md").unwrap();
    for (_, path) in programs() {
        assert!(guide.contains(&format!("\n| `{path}` | ")), "add {path} to the table in CONTRIBUTING.md");
    }
}

/// A row that has outlived a rename would silently make the quick run slow.
#[test]
fn every_slow_test_exists() {
    let list = fs::read_to_string("tests/slow.txt").unwrap();
    let programs = programs();
    let tests = sources("tests");
    let has_function = |text: &str, name: &str| {
        text.lines().any(|line| line.split_once("fn ").is_some_and(|(_, rest)| rest.contains(name)))
    };
    for row in list.lines().filter(|row| !row.is_empty() && !row.starts_with('#')) {
        let exists = match row.split_whitespace().collect::<Vec<_>>()[..] {
            ["program", "|", name, "|", _, ..] => programs.iter().any(|(program, _)| program == name),
            ["test", "|", page, "|", _, ..] if page.starts_with("docs/") => Path::new(page).exists(),
            ["test", "|", name, "|", _, ..] => match name.strip_suffix("::") {
                Some(module) => {
                    let module = module.replace("::", "/");
                    tests.iter().any(|(path, _)| path.with_extension("").ends_with(&module))
                }
                None => tests.iter().any(|(_, text)| has_function(text, name)),
            },
            _ => panic!("tests/slow.txt: not `kind | name | reason`: {row}"),
        };
        assert!(exists, "tests/slow.txt: nothing has this name: {row}");
    }
}

/// Returns the name and the path of each test program.
fn programs() -> Vec<(String, String)> {
    let mut programs = Vec::new();
    for entry in ["tests", "fuzz/tests"].into_iter().flat_map(|directory| fs::read_dir(directory).unwrap()) {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        if path.join("main.rs").exists() {
            programs.push((name, format!("{}/", path.display())));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            programs.push((name, path.display().to_string()));
        }
    }
    programs
}
