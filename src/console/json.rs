//! The console for `--output json`, which prints one JSON line for each command.

use std::io::{self, Read, Write};
use std::marker::PhantomData;

use super::script::{Format, Script};

/// The constructor of a [`Script`] that collects each command's text for its JSON line.
///
/// The tools here do not use it. It is kept for programs that run a session on streams of their own.
pub struct JsonConsole<R, W>(PhantomData<(R, W)>);

impl<R: Read, W: Write> JsonConsole<R, W> {
    /// Takes a script whose output is discarded, and makes it write its JSON lines to `output`.
    #[expect(clippy::new_ret_no_self, reason = "JSON is one of a script's formats")]
    pub fn new(script: Script<R, io::Sink>, output: W) -> Script<R, W> {
        script.with_output(output, Format::Json(String::new()))
    }
}
