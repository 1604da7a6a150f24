//! No program destroys what it did not make. So each removal or rename of a file says why no user loses anything by it.

use crate::sources;

/// The text that the comment above a removal or rename must contain.
const REASON: &str = "// Loses nothing: ";

/// The functions of `std`, `tokio`, `rustix` and `tempfile` that remove a file, or move one over another.
const CALLS: [&str; 7] =
    ["remove_file", "remove_dir", "fs::rename", "rename(", "renameat", "unlink", ".persist("];

#[test]
fn every_removal_and_rename_states_its_reason() {
    let mut found = Vec::new();
    for (path, text) in ["src", "crates"].into_iter().flat_map(sources) {
        if !path.iter().any(|part| part == "tests" || part == "tests.rs") {
            found.extend(lines_without_reason(&text).iter().map(|line| format!("{}:{line}", path.display())));
        }
    }
    assert!(found.is_empty(), "write `{REASON}…` above these lines; see CONTRIBUTING.md: {found:#?}");
}

#[test]
fn a_reason_covers_only_the_line_below_its_comment() {
    let code = "// Loses nothing: this function\n// has made the file.\nfs::remove_file(a);\nfs::rename(b, c);\n\
        // Another comment.\nnew.persist(d);\n#[cfg(test)]\nmod tests {\nfs::remove_dir_all(e);\n}";
    assert_eq!(lines_without_reason(code), [4, 6]);
}

fn lines_without_reason(text: &str) -> Vec<usize> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let mut has_reason = false;
    let mut found = Vec::new();
    for (number, line) in (1..).zip(code.lines().map(str::trim)) {
        if line.starts_with(REASON) {
            has_reason = true;
        } else if !line.starts_with("//") {
            if destroys_file(line) && !has_reason {
                found.push(number);
            }
            has_reason = false;
        }
    }
    found
}

fn destroys_file(line: &str) -> bool {
    // Two of our own methods are called `persist`, too. One takes no path and overwrites nothing, and one stores a key.
    let line = line.replace(".persist()", "").replace("keys.persist(", "");
    CALLS.iter().any(|call| line.contains(call))
}
