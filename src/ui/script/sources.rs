//! Reads a script that comes from several sources, as with `-c COMMAND -f FILE`.
//!
//! A script moves on to its next source only where a command is due. So a prompt never takes its answer from another
//! source than that of its command, but finds the end of input.

use std::io::{self, Cursor, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use super::input::Waiting;
use super::{CarryOver, EchoedBy, Origin, Script, stdin_echo};
use crate::ui::line::RawLine;
use crate::ui::sanitize::shown_path;
use crate::ui::{make_safe_for_expect, report};
use files::TextReader;

/// One part of a script.
pub(crate) struct Source<R = Box<dyn Read>> {
    /// The name in reports of failed lines.
    name: String,
    lines: R,
    kind: SourceKind,
}

enum SourceKind {
    /// A file, with the inode number that its path had when it was opened.
    File { path: PathBuf, inode: Option<u64> },
    /// Standard input, as `-f -` names it. It follows the rules for a file.
    StandardInput,
    /// Consecutive `-c` options. All such sources have the same name, so their lines are numbered through.
    Options { lines_before: usize },
    /// The prompt of `--prompt`, which follows all other sources. It has no lines, because a terminal reads what is
    /// typed there. It counts as a source so that `quit` in the last file ends only that file.
    Prompt,
}

/// The directory of the file that a script is reading. A script changes the directory when it moves on, and all clones
/// of this value see that change.
#[derive(Clone, Default)]
pub(crate) struct ScriptDirectory(Arc<Mutex<PathBuf>>);

impl Source {
    /// Opens a script file.
    pub(crate) fn file(path: &Path) -> io::Result<Self> {
        let kind = SourceKind::File { path: path.to_owned(), inode: inode_of(path) };
        Ok(Self { name: path.display().to_string(), lines: open_file(path)?, kind })
    }

    pub(crate) fn standard_input() -> Self {
        files::reserve_for_script("/dev/stdin");
        Self { name: "stdin".to_owned(), lines: Box::new(io::stdin()), kind: SourceKind::StandardInput }
    }

    /// Returns the source for the text of consecutive `-c` options. `lines_before` counts the lines of earlier ones.
    pub(crate) fn options(text: String, lines_before: usize) -> Self {
        Self {
            name: "-c".to_owned(),
            lines: Box::new(Cursor::new(text)),
            kind: SourceKind::Options { lines_before },
        }
    }

    pub(crate) fn prompt() -> Self {
        Self { name: "the prompt".to_owned(), lines: Box::new(io::empty()), kind: SourceKind::Prompt }
    }
}

impl<R> Source<R> {
    pub(crate) fn is_standard_input(&self) -> bool {
        matches!(self.kind, SourceKind::StandardInput)
    }

    fn is_prompt(&self) -> bool {
        matches!(self.kind, SourceKind::Prompt)
    }
}

fn inode_of(path: &Path) -> Option<u64> {
    Some(path.metadata().ok()?.ino())
}

/// Opens a script file. If it is a pipe, no command may read from that pipe.
pub(in crate::ui) fn open_file(path: &Path) -> io::Result<Box<dyn Read>> {
    let file = files::open_within(path, files::limit::SCRIPT).map_err(io::Error::other)?;
    files::reserve_for_script(path);
    Ok(Box::new(file))
}

impl ScriptDirectory {
    pub(crate) fn new(directory: &Path) -> Self {
        Self(Arc::new(Mutex::new(directory.to_owned())))
    }

    pub(crate) fn get(&self) -> PathBuf {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set(&self, directory: PathBuf) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = directory;
    }
}

impl<R: Read, W: Write> Script<R, W> {
    /// Makes the script read these sources in place of its input.
    #[must_use]
    pub(in crate::ui) fn reading(mut self, sources: Vec<Source<R>>) -> Self {
        self.has_stdin_source = sources.iter().any(Source::is_standard_input);
        self.precedes_prompt = sources.iter().any(Source::is_prompt);
        self.later_sources = sources.into();
        self.begin_next_source();
        self
    }

    pub(crate) fn has_later_sources(&self) -> bool {
        !self.later_sources.is_empty()
    }

    /// Returns the directory to which the file names in directives are relative.
    pub(crate) fn directory(&self) -> ScriptDirectory {
        self.directory.clone()
    }

    /// Returns the value in which the session must note its server and its options.
    pub(crate) fn carry_over(&self) -> CarryOver {
        self.carry_over.clone()
    }

    /// If `read` is the `quit` of a file that has selected a server, and another source follows, returns the line
    /// `exit` in its place. The `quit` is read again afterwards.
    pub(super) fn leaving_server_mode(&mut self, read: RawLine) -> RawLine {
        let quits_file = self.is_in_file
            && matches!(&read, RawLine::Line(line) if self.has_later_sources() && self.is_quit(line));
        if !quits_file || self.carry_over.take_server().is_none() {
            return read;
        }
        self.pushed_back = Some(read);
        RawLine::Line("exit".to_owned())
    }

    /// Call this with what was read in place of a command. If that ends its source and another source follows, this
    /// function moves on, and returns `true`: the command is still to be read.
    pub(super) fn moves_on_after(&mut self, read: &RawLine) -> bool {
        if self.later_sources.is_empty() || self.lost || self.signals.caught().is_some() {
            return false;
        }

        match read {
            RawLine::End => {}
            RawLine::Line(line) if self.is_in_file && self.is_quit(line) => {
                // On a cluster that accepts all directives, the file may begin another session below `quit`. The `quit`
                // then runs, as it would if the file ran alone.
                if self.find_next_session() {
                    return false;
                }
                // A file without `quit` may exist only to set options for later sources, so only `quit` warns.
                self.warn_of(CarryOver::options_warning);
            }
            RawLine::Line(_) | RawLine::Rejected(..) => return false,
        }

        if self.is_in_file {
            self.warn_of(CarryOver::server_warning);
        }
        self.carry_over.end_source();
        self.begin_next_source();
        true
    }

    /// Returns the next line that would have been read, had the script not ended early. Standard input is left alone,
    /// because its rest may be meant for the next program.
    pub(super) fn next_unrun_line(&mut self) -> Option<String> {
        while !self.is_quitting && !self.lost {
            let is_named = matches!(self.origin, Some(Origin::Named(_)));
            match if is_named { self.next(Waiting::Never) } else { RawLine::End } {
                RawLine::Line(line) if !self.is_quit(&line) => return Some(line),
                RawLine::Rejected(line, _) => return Some(line.as_str().to_owned()),
                RawLine::Line(_) if !self.is_in_file => break,
                RawLine::Line(_) | RawLine::End if self.has_later_sources() => self.begin_next_source(),
                RawLine::Line(_) | RawLine::End => break,
            }
        }
        None
    }

    /// Prints the text that `warning` returns for the name of the next source, if any.
    fn warn_of(&self, warning: fn(&CarryOver, &str) -> Option<String>) {
        let name = self.name().unwrap_or("stdin".into());
        // The prompt needs no warning: it shows the selected server, and a file's options end before it.
        if let Some(next) = self.later_sources.front().filter(|next| !next.is_prompt())
            && let Some(text) = warning(&self.carry_over, &next.name)
        {
            report(&make_safe_for_expect(&format!("{name}: warning: {text}")));
        }
    }

    fn begin_next_source(&mut self) {
        let Some(Source { name, lines, kind }) = self.later_sources.pop_front() else { return };
        self.input = TextReader::new(lines);
        self.after_return = false;
        self.origin = Some(Origin::Named(name));
        self.is_in_file = matches!(kind, SourceKind::File { .. } | SourceKind::StandardInput);
        self.echoed_by = EchoedBy::Console;

        match kind {
            SourceKind::StandardInput => {
                self.origin = Some(Origin::StandardInput);
                self.echoed_by = stdin_echo();
                self.directory.set(PathBuf::new());
                self.line_number = 0;
            }
            SourceKind::Prompt => {}
            SourceKind::Options { lines_before } => {
                self.directory.set(PathBuf::new());
                self.line_number = lines_before;
            }
            SourceKind::File { path, inode } => {
                self.directory.set(path.parent().map(Path::to_owned).unwrap_or_default());
                self.line_number = 0;
                // In `-c 'compareHSM 0 repair.txt' -f repair.txt`, the open file has the repairs of an earlier run.
                if inode_of(&path).is_some_and(|now| Some(now) != inode) {
                    let name = shown_path(&path);
                    self.fail_input(&format!(
                        "{name} was replaced after the start; run it in another session"
                    ));
                }
            }
        }
    }
}
