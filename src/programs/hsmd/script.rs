//! Looks into the program of `hsmd exec` after it has failed, in case it is a script. The system's errors mislead
//! there: if a script's interpreter is missing, the error is the same as if the script were.

use std::env;
use std::io::Read;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

/// How many bytes Linux reads to find a script's interpreter.
const HEAD_LENGTH: u64 = 256;

/// An executable text file.
pub(super) struct Script {
    pub(super) path: PathBuf,
    first_line: String,
}

/// The reason why a script cannot run as it is meant to.
#[derive(Debug, thiserror::Error)]
pub(super) enum ScriptDefect {
    #[error("the script has Windows line endings (CRLF); save it with LF")]
    CarriageReturn,
    #[error("the script begins with a byte order mark; save it without one")]
    ByteOrderMark,
    #[error("the script's interpreter {0:?} does not exist")]
    MissingInterpreter(String),
}

impl Script {
    /// Finds a program as a shell does. Returns `None` if the program is missing, unreadable or not text.
    pub(super) fn find(program: &str) -> Option<Self> {
        let candidates: Vec<PathBuf> = if program.contains('/') {
            vec![program.into()]
        } else {
            env::split_paths(&env::var_os("PATH")?).map(|directory| directory.join(program)).collect()
        };
        let path =
            candidates.into_iter().find(|path| path.is_file() && access(path, Access::EXEC_OK).is_ok())?;

        let mut head = Vec::new();
        files::open(&path).ok()?.take(HEAD_LENGTH).read_to_end(&mut head).ok()?;
        let first_line = String::from_utf8_lossy(&head).split('\n').next()?.to_owned();
        let is_text = !first_line.contains('\0');
        is_text.then_some(Self { path, first_line })
    }

    pub(super) fn defect(&self) -> Option<ScriptDefect> {
        if self.first_line.starts_with('\u{feff}') {
            return Some(ScriptDefect::ByteOrderMark);
        }
        if self.first_line.ends_with('\r') {
            return Some(ScriptDefect::CarriageReturn);
        }

        let interpreter = self.first_line.strip_prefix("#!")?.split_ascii_whitespace().next()?;
        let is_missing = !Path::new(interpreter).exists();
        is_missing.then(|| ScriptDefect::MissingInterpreter(interpreter.to_owned()))
    }
}
