//! A file that receives a command's output instead of the console.

use crate::tools::grammar::{Argument, ParsedArgs, UsageError};
use files::{AccessError, Content};
use key_file::write;

/// The path of an output file. As in AWS's tools, an existing file is overwritten without a prompt.
pub(crate) struct OutputFile {
    path: String,
}

/// An error in writing an output file.
#[derive(Debug, thiserror::Error)]
#[error("cannot write {path}: {reason}")]
pub(crate) struct OutputFileError {
    path: String,
    reason: AccessError,
}

impl OutputFile {
    /// Parses the argument that names the file.
    pub(crate) fn parse(args: &ParsedArgs<'_>, argument: &Argument) -> Result<Self, UsageError> {
        args.text(argument).map(|path| Self { path })
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }

    /// Writes the file and returns the line that reports it.
    pub(crate) fn write(&self, text: &str) -> Result<String, OutputFileError> {
        let path = &self.path;
        match write(path, text.as_bytes(), Content::Public) {
            Ok(()) => Ok(format!("Written to: {path} file\n")),
            Err(reason) => Err(OutputFileError { path: path.clone(), reason }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::OutputFile;

    #[test]
    fn a_path_that_cannot_be_written_is_named() {
        let error = OutputFile { path: "/".to_owned() }.write("text").unwrap_err();
        assert_eq!(error.to_string(), "cannot write /: Is a directory");
    }
}
