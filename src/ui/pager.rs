//! Shows long output in the user's pager, as git and psql do.

use std::env;
use std::io::Write;
use std::process::{Command, Stdio};

/// Shows the text and waits for the pager to exit. Returns `false` if no pager can be run, or if `PAGER` is empty or
/// `cat`.
pub(super) fn show(text: &str) -> bool {
    match env::var("PAGER") {
        Ok(pager) if matches!(pager.trim(), "" | "cat") => false,
        // `PAGER` may include arguments, so it is run by the shell.
        Ok(pager) => run(Command::new("sh").args(["-c", &pager]), text),
        Err(_) => ["less", "more"].iter().any(|pager| run(&mut Command::new(pager), text)),
    }
}

/// Pipes the text to the pager, and returns whether the pager could be run.
fn run(pager: &mut Command, text: &str) -> bool {
    if env::var_os("LESS").is_none() {
        pager.env("LESS", LESS);
    }
    // The console may run under sudo, so the pager must not offer a shell. Nor should it save search terms.
    pager.env("LESSSECURE", "1").env("LESSHISTFILE", "-");
    let Ok(mut child) = pager.stdin(Stdio::piped()).spawn() else { return false };
    if let Some(mut input) = child.stdin.take() {
        // The write fails if the user quits the pager early, which is fine.
        let _ = input.write_all(text.as_bytes());
    }
    let exit_code = child.wait().ok().and_then(|status| status.code());
    !matches!(exit_code, Some(CANNOT_RUN | NOT_FOUND))
}

/// The default options of `less`. `FRX` are those that git uses, so that the text stays on the screen. `Ps` sets the
/// rest of the string as the prompt, which explains how to quit. In that prompt, `?eLAST:OTHER.` shows `LAST` at the
/// end of the text, and `OTHER` before it.
const LESS: &str =
    "FRXPslines %lt-%lb?L of %L. (?eend of the list, q\\: leave:Space\\: next page, q\\: end.)$";

/// The shell's exit codes for a program that it could not run.
const CANNOT_RUN: i32 = 126;
const NOT_FOUND: i32 = 127;
