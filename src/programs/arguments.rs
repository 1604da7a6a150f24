//! Reads the command line, and hides its passwords from the process list.
//!
//! `ps` shows the arguments that a process was started with. So a program that finds a password among them starts
//! itself again through `exec`, with stars in place of the password, and passes the password in the environment.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{self, Command};

/// The environment variable that carries the process ID and the hidden arguments across `exec`, as JSON. Each argument
/// comes with its index, as in `[4711,[[3,"crypto123"]]]`.
const HIDDEN_WORDS_VARIABLE: &str = "CLOUDHSM_HIDDEN_WORDS";

const HIDDEN: &str = "********";

/// Returns the command-line arguments, starting with the program's name.
///
/// If an argument contains a secret, the program re-executes itself with the secret masked, so that `ps` shows it only
/// for the first milliseconds. The new program calls this function again, and gets the original arguments.
///
/// `secret` receives the earlier arguments and one argument. It returns the end of that argument that is secret, if
/// any, such as `crypto123` for `--password=crypto123`.
#[must_use]
pub(super) fn arguments(secret: impl Fn(&[String], &str) -> Option<String>) -> Vec<OsString> {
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
    let (process_id, originals): (u32, Vec<(usize, String)>) =
        serde_json::from_str(&env::var(HIDDEN_WORDS_VARIABLE).ok()?).ok()?;
    // Child processes inherit the variable too, but have a different ID.
    if process_id != process::id() {
        return None;
    }
    let mut originals: BTreeMap<usize, String> = originals.into_iter().collect();
    let original = |(index, word): (usize, &String)| originals.remove(&index).unwrap_or_else(|| word.clone());
    Some(words.iter().enumerate().map(original).map(OsString::from).collect())
}

/// Re-executes the program with its secrets masked. This function returns only if there are no secrets, or if `exec`
/// fails. The program then continues with its arguments visible.
fn exec_masked(words: &[String], secret: impl Fn(&[String], &str) -> Option<String>) {
    let Some(name) = words.first() else { return };
    let mut visible = Vec::new();
    let mut originals = Vec::new();
    for (index, word) in words.iter().enumerate().skip(1) {
        let (earlier_words, _) = words.split_at(index);
        let suffix = secret(earlier_words, word).filter(|suffix| !suffix.is_empty() && suffix != HIDDEN);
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
        let _ = Command::new(program).arg0(name).args(visible).env(HIDDEN_WORDS_VARIABLE, value).exec();
    }
}
