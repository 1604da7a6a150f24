//! Keeps a page's script away from the contributor's home directory, system directories and services.
//!
//! The player runs every line that no list excludes, and rewording a line takes it off such a list. This guard catches
//! that oversight. It only reads the script's text, so it cannot know where a program such as `pip` writes.

/// The programs that administer the machine, and the variable for the home directory.
const FORBIDDEN_WORDS: [&str; 3] = ["sudo", "systemctl", "HOME"];

/// The directories in `/` that belong to the machine, or to its users.
const FORBIDDEN_DIRECTORIES: [&str; 7] = ["etc", "home", "opt", "root", "srv", "usr", "var"];

/// Lines of the runbooks that pages save as examples. `check` only reads them, and no shell runs them.
const ONLY_READ: [&str; 2] = ["    $ sudo key_mgmt_util\n", "    ssh bastion\n    cd /opt/cloudhsm/bin\n"];

/// What stands for each of a test's own paths while its script is examined.
const OWN: &str = "/own";

/// Fails if a line of the script reaches outside the test. `own_paths` are the sandbox and the files under test, which
/// may themselves lie in a directory such as `/var/tmp`.
pub(crate) fn check_script(script: &str, own_paths: &[&str]) -> Result<(), String> {
    let script = ONLY_READ.iter().fold(script.to_owned(), |script, lines| script.replace(lines, "\n"));
    for line in script.lines() {
        let examined = own_paths.iter().fold(line.to_owned(), |line, path| line.replace(path, OWN));
        let mut words = examined.split(|letter| !is_plain(letter) && letter != '~');
        if words.any(is_forbidden) || has_bare_cd(line) {
            return Err(format!(
                "nothing was run, as this line may change the machine; add it to NOT_RUN: {line}"
            ));
        }
    }
    Ok(())
}

/// Fails if a shell would not read the directory's path as one word. The path replaces `/tmp` without quotes, so with
/// `/data/my tests`, a page's `rm -r /tmp/hsms` would remove `/data/my`.
pub(crate) fn check_scratch_directory(path: &str) -> Result<(), String> {
    if path.chars().all(is_plain) {
        Ok(())
    } else {
        Err(format!("nothing was run, as {path:?} would need quoting; set TMPDIR to another directory"))
    }
}

/// Returns whether a character may be part of a path without quotes.
fn is_plain(letter: char) -> bool {
    letter.is_alphanumeric() || "/._-+@".contains(letter)
}

fn is_forbidden(word: &str) -> bool {
    let components = || word.split('/');
    if word.starts_with(OWN) {
        return components().any(|component| component == "..");
    }

    // `~~~` is a fence of Markdown.
    let is_home = word.starts_with('~') && !word.starts_with("~~~");
    // A directory counts after any slash, which also catches `../../etc` and `-C/etc`.
    is_home
        || components().any(|component| FORBIDDEN_WORDS.contains(&component))
        || components().skip(1).any(|component| FORBIDDEN_DIRECTORIES.contains(&component))
}

/// Without an argument, `cd` enters the home directory.
fn has_bare_cd(line: &str) -> bool {
    line.split([';', '&', '|', '(', ')', '>', '#']).any(|command| command.trim() == "cd")
}
