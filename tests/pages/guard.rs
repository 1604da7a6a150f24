//! Keeps a page's script away from the contributor's home directory, system directories and services.
//!
//! The player runs every line that no list excludes, and rewording a line takes it off such a list. This guard catches
//! that oversight. It only reads the script's text, so it cannot know where a program such as `pip` writes.

/// The programs that administer the machine, and the variable for the home directory.
const FORBIDDEN_WORDS: [&str; 3] = ["sudo", "systemctl", "HOME"];

/// The directories in `/` that belong to the machine, or to its users.
const FORBIDDEN_DIRECTORIES: [&str; 7] = ["etc", "home", "opt", "root", "srv", "usr", "var"];

/// Where Cargo builds by default. If the build under test is elsewhere, these directories may have an older one.
const DEFAULT_BUILDS: [&str; 2] = ["target/debug", "target/release"];

/// The options with which a `configure` program only prints.
const PRINTING_OPTIONS: [&str; 5] = ["--generate", "--help", "--template", "--version", "-h"];

/// Lines of the runbooks that pages save as examples. `check` only reads them, and no shell runs them.
const ONLY_READ: [&str; 2] = ["    $ sudo key_mgmt_util\n", "    ssh bastion\n    cd /opt/cloudhsm/bin\n"];

/// What stands for each of a test's own paths while its script is examined.
const OWN: &str = "/own";

/// Fails if a line of the script reaches outside the test. `own_paths` are the sandbox and the files under test, which
/// may themselves lie in a directory such as `/var/tmp`.
pub(crate) fn check_script(script: &str, own_paths: &[&str]) -> Result<(), String> {
    let script = ONLY_READ.iter().fold(script.to_owned(), |script, lines| script.replace(lines, "\n"));
    // A backslash at the end of a line continues its command.
    for line in script.replace("\\\n", "").lines() {
        let examined = own_paths.iter().fold(line.to_owned(), |line, path| line.replace(path, OWN));
        let mut words = examined.split(|letter| !is_plain(letter) && letter != '~');
        if words.any(is_forbidden) || has_bare_cd(line) || edits_default_config(&examined) {
            return Err(format!(
                "nothing was run, as this line may change the machine; add it to NOT_RUN: {line}"
            ));
        }
        if DEFAULT_BUILDS.iter().any(|build| examined.contains(build)) {
            return Err(format!("nothing was run, as this line may not use the build under test: {line}"));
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

/// Returns whether a line runs a `configure` program without naming the file to edit. The program would then edit its
/// default file in `/opt/cloudhsm/etc`.
fn edits_default_config(line: &str) -> bool {
    line.split([';', '&', '|', '(', ')', '`', '#']).any(|command| {
        let words: Vec<_> = command.split(|letter| !is_plain(letter)).collect();
        // The program need not be the first word, as in `hsmd exec -- sh -c 'configure -m'`.
        words.iter().enumerate().any(|(index, word)| lacks_config_option(word, &words[index + 1..]))
    })
}

fn lacks_config_option(program: &str, arguments: &[&str]) -> bool {
    let has = |option| arguments.contains(&option);
    if PRINTING_OPTIONS.into_iter().any(has) {
        return false;
    }
    match program.rsplit('/').next().unwrap() {
        // These two actions always edit the console's file. The others edit only a named file, if there is one.
        "configure" if has("-m") || has("--cmu") => !has("--cmu-config"),
        "configure" => !has("--cmu-config") && !has("--client-config"),
        name => name.starts_with("configure-") && !has("--config"),
    }
}
