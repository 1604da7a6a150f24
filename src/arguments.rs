//! Reads the command line, and hides its passwords from the process list.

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
    let Some(mut texts) =
        arguments.iter().map(|word| word.to_str().map(str::to_owned)).collect::<Option<Vec<String>>>()
    else {
        return arguments;
    };
    let id = process::id();
    let inherited = env::var(VARIABLE).ok().and_then(|value| serde_json::from_str(&value).ok());
    let masked = |texts: &[String], index: usize| {
        let before = texts.get(..index)?;
        let word = texts.get(index)?;
        let secret = secret(before, word).filter(|secret| !secret.is_empty() && secret != HIDDEN)?;
        Some(format!("{}{HIDDEN}", word.strip_suffix(&secret)?))
    };
    // Child processes inherit the variable too, but have a different ID.
    if let Some((_, hidden)) = inherited.filter(|(owner, _): &(u32, Vec<(usize, String)>)| *owner == id) {
        for (index, word) in hidden {
            if let Some(masked) = texts.get_mut(index) {
                *masked = word;
            }
        }
        return texts.into_iter().map(OsString::from).collect();
    }
    let hidden: Vec<_> = (1..texts.len()).filter_map(|index| Some((index, masked(&texts, index)?))).collect();
    if hidden.is_empty() {
        return arguments;
    }
    let mut secrets = Vec::new();
    for (index, masked) in hidden {
        if let Some(word) = texts.get_mut(index) {
            secrets.push((index, std::mem::replace(word, masked)));
        }
    }
    if let (Ok(program), Ok(value)) = (env::current_exe(), serde_json::to_string(&(id, secrets))) {
        let (name, rest) = texts.split_first().map_or(("", &[][..]), |(name, rest)| (name, rest));
        // `exec` returns only on failure. The program then continues with its arguments visible.
        let _ = Command::new(program).arg0(name).args(rest).env(VARIABLE, value).exec();
    }
    arguments
}
