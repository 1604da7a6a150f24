//! Writes a script's prompts and its commands' text in one of several formats, and handles a closed output pipe.

use std::io::{self, Write};
use std::mem;

use super::{MAX_SKIPPED, Script};
use crate::ui::Stream;
use crate::ui::sanitize::{escaped, printed};

/// Sends a script's prompts and its commands' text where its [`Format`] wants them.
pub(super) struct Output<W> {
    writer: W,
    format: Format,
    /// While this is set, prompts and echoes go to this stream, whatever the format.
    pub(super) prompt_stream: Option<Stream>,
}

/// The content of a script's standard output.
pub(in crate::ui) enum Format {
    /// The session, as a terminal would show it.
    Text,
    /// Only the commands' text, without prompts and without the echo of the script's lines.
    Quiet,
    /// One line of JSON for each command, which is made from the text collected here.
    Json(String),
    /// Only the commands' text, which another program parses. Prompts go to this stream.
    Separate(Box<dyn Write>),
}

impl<R, W> Script<R, W> {
    /// Writes output. A failure ends the script, except if a pipe is closed between two commands. No result has been
    /// lost then, so the closing is only noted, and [`is_cut_off`](Self::is_cut_off) stops the next command.
    pub(super) fn write(&mut self, write: impl FnOnce(&mut Output<W>) -> io::Result<()>) {
        match write(&mut self.output) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe && !self.is_in_command => {
                self.closed_at.get_or_insert(self.line_number);
            }
            Err(_) => self.lost = true,
        }
    }

    /// Returns whether a closed pipe keeps this line from running. A blank line and `quit` have no result to lose,
    /// so they still run, unless more than [`MAX_SKIPPED`] lines have been read since the pipe was closed.
    pub(super) fn is_cut_off(&self, line: &str) -> bool {
        let Some(closed_at) = self.closed_at else { return false };
        let has_result = !self.is_quit(line) && !line.trim().is_empty();
        has_result || self.line_number.saturating_sub(closed_at) > MAX_SKIPPED
    }

    pub(super) fn is_blank(&self, line: &str) -> bool {
        self.passwords.rules.as_ref().is_some_and(|rules| rules.is_blank(line))
    }

    pub(super) fn is_quit(&self, line: &str) -> bool {
        self.passwords.rules.as_ref().is_some_and(|rules| rules.is_quit(line))
    }
}

impl<W: Write> Output<W> {
    pub(super) fn new(writer: W, format: Format) -> Self {
        Self { writer, format, prompt_stream: None }
    }

    pub(super) fn echoes_commands(&self) -> bool {
        matches!(self.format, Format::Text)
    }

    pub(super) fn is_separate(&self) -> bool {
        matches!(self.format, Format::Separate(_))
    }

    /// Writes a prompt. The prompt is flushed only with the echo of its line, so that one write shows both, or before
    /// the script waits for input.
    pub(super) fn prompt(&mut self, prompt: &str) -> io::Result<()> {
        self.prompts().map_or(Ok(()), |prompts| prompts.write_all(prompt.as_bytes()))
    }

    /// Writes what a terminal would show after a prompt.
    pub(super) fn echo(&mut self, text: &str) -> io::Result<()> {
        self.prompt(&printed(text))?;
        self.flush()
    }

    /// Writes the message about an ignored line, which in JSON is that line's result.
    pub(super) fn reject(&mut self, message: &str) -> io::Result<()> {
        match self.format {
            Format::Quiet | Format::Json(_) => self.print(message),
            Format::Text | Format::Separate(_) => self.echo(&format!("\n{message}")),
        }
    }

    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.prompts().map_or(Ok(()), Write::flush)
    }

    /// Writes a command's text.
    pub(super) fn print(&mut self, text: &str) -> io::Result<()> {
        match &mut self.format {
            Format::Text | Format::Quiet => self.write(&printed(text)),
            Format::Json(collected) => {
                collected.push_str(text);
                Ok(())
            }
            Format::Separate(_) => match self.write(&printed(text)) {
                // A reader that closes the pipe, such as `head`, has read all it wants.
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
                written => written,
            },
        }
    }

    /// Writes the line of JSON that `make` returns for the text that has been printed since the previous JSON line.
    pub(super) fn record(&mut self, make: &mut dyn FnMut(&str) -> String) -> io::Result<()> {
        let Format::Json(collected) = &mut self.format else { return Ok(()) };
        let line = make(&mem::take(collected));
        self.write(&escaped(&line))
    }

    fn write(&mut self, text: &str) -> io::Result<()> {
        self.writer.write_all(text.as_bytes())?;
        self.writer.flush()
    }

    /// Returns the stream for prompts and echoes, or `None` if the format shows neither.
    fn prompts(&mut self) -> Option<&mut dyn Write> {
        if let Some(stream) = &mut self.prompt_stream {
            return Some(stream);
        }
        match &mut self.format {
            Format::Text => Some(&mut self.writer),
            Format::Quiet | Format::Json(_) => None,
            Format::Separate(prompts) => Some(prompts),
        }
    }
}
