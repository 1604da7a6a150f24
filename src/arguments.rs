//! Reads the command line, and hides its passwords from the process list.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{self, Command};

/// The variable that carries the process ID and the hidden arguments across `exec`.
const VARIABLE: &str = "CLOUDHSM_HIDDEN_WORDS";

const HIDDEN: &str = "********";

/// Returns the command-line arguments, starting with the program's name.
///
/// If any contain a secret, the program re-executes itself with those masked and restores them from the environment, so
/// `ps` shows them only for the first milliseconds. `secret` receives an argument and those before it, and returns its
/// secret suffix.
#[must_use]
pub fn arguments(secret: impl Fn(&[String], &str) -> Option<String>) -> Vec<OsString> {
    let arguments: Vec<OsString> = env::args_os().collect();
    let Some(words) =
        arguments.iter().map(|word| word.to_str().map(str::to_owned)).collect::<Option<Vec<String>>>()
    else {
        return arguments;
    };
    if let Some(originals) = restored(&words) {
        return originals;
    }
    exec_masked(&words, secret);
    arguments
}

/// Returns the original arguments, if this process has re-executed itself with masked ones.
fn restored(words: &[String]) -> Option<Vec<OsString>> {
    let (owner, originals): (u32, Vec<(usize, String)>) =
        serde_json::from_str(&env::var(VARIABLE).ok()?).ok()?;
    // Child processes inherit the variable too, but have a different ID.
    if owner != process::id() {
        return None;
    }
    let mut originals: BTreeMap<usize, String> = originals.into_iter().collect();
    let original = |(index, word): (usize, &String)| originals.remove(&index).unwrap_or_else(|| word.clone());
    Some(words.iter().enumerate().map(original).map(OsString::from).collect())
}

/// Re-executes the program with its secrets masked. Returns if there are none, or if that fails: the program then
/// continues with its arguments visible.
fn exec_masked(words: &[String], secret: impl Fn(&[String], &str) -> Option<String>) {
    let Some(name) = words.first() else { return };
    let mut visible = Vec::new();
    let mut originals = Vec::new();
    for (index, word) in words.iter().enumerate().skip(1) {
        let suffix = secret(words.split_at(index).0, word).filter(|it| !it.is_empty() && it != HIDDEN);
        if let Some(prefix) = suffix.and_then(|suffix| word.strip_suffix(&suffix)) {
            visible.push(format!("{prefix}{HIDDEN}"));
            originals.push((index, word));
        } else {
            visible.push(word.clone());
        }
    }
    if !originals.is_empty()
        && let Ok(program) = env::current_exe()
        && let Ok(value) = serde_json::to_string(&(process::id(), originals))
    {
        let _ = Command::new(program).arg0(name).args(visible).env(VARIABLE, value).exec();
    }
}
