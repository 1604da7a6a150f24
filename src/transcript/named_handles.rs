//! Finds the key handles that the lines of a file, or the files of a run, name by number, as `deleteKey -k 7` does.

use std::collections::HashMap;
use std::path::Path;

use crate::hsms::ClusterKind;
use crate::runner::Action;
use crate::tools::Tool;
use crate::transcript::line::{LineKind, command, tool_of};
use crate::transcript::text_file::TextFile;
use crate::ui::hex::parse_number;
use protocol::key::KeyHandle;

/// Each handle that a line names, with the position of the last such line. A position is the line's place in its file
/// or, after [`of_files`](Self::of_files), the file's index in the run.
#[derive(Default)]
pub(crate) struct NamedHandles(HashMap<u32, usize>);

impl NamedHandles {
    /// Reads the lines that are not output, in order. Each comes with its position.
    pub(super) fn of<'l>(lines: impl Iterator<Item = (usize, &'l str)>) -> Self {
        let mut named = HashMap::new();
        for (position, line) in lines {
            let numbers = key_words(line.trim_end()).into_iter().flat_map(|word| word.split([',', '-']));
            named.extend(numbers.filter_map(parse_number::<u32>).map(|handle| (handle, position)));
        }
        Self(named)
    }

    /// Reads the files of a run. The position of a line is the index of its file. `given` has the arguments of `--var`.
    pub(crate) fn of_files<'p>(
        paths: impl Iterator<Item = (usize, &'p Path)>,
        given: &[String],
        cluster: ClusterKind,
    ) -> Self {
        let mut named = HashMap::new();
        for (index, file) in paths.filter_map(|(index, path)| Some((index, TextFile::peek(path)?))) {
            let text = file.runbook.map_or(file.saved.text, |runbook| runbook.input(given, cluster));
            named.extend(Self::of(text.lines().map(|line| (index, line))).0);
        }
        Self(named)
    }

    /// Returns the handles that the lines below this position name.
    pub(crate) fn below(&self, position: usize) -> Vec<KeyHandle> {
        self.0.iter().filter(|(_, last)| **last > position).map(|(handle, _)| KeyHandle(*handle)).collect()
    }

    /// Returns whether a line below this position names the handle.
    pub(super) fn is_below(&self, position: usize, handle: KeyHandle) -> bool {
        self.0.get(&handle.0).is_some_and(|last| *last > position)
    }
}

/// Returns the words of a line that select keys.
fn key_words(line: &str) -> Vec<&str> {
    match (command(line), Action::in_line(line)) {
        (Some((prompt, typed)), _) => tool_of(prompt).key_words(typed),
        (_, Some(Action::Setup(typed))) => Tool::intended(typed).unwrap_or(Tool::Cmu).key_words(typed),
        // `#! server 0 lacks key 7` ends with its handle.
        (_, Some(Action::Fault(fault))) if fault.what.removes_data() => {
            Vec::from_iter(line.rsplit(' ').next())
        }
        _ if LineKind::of(line).is_comment_or_directive() => Vec::new(),
        // A line without a prompt is a script's command, or continues a command of `cloudhsm-cli`.
        _ => Tool::intended(line).unwrap_or(Tool::Cli).key_words(line),
    }
}
