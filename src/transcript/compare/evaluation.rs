//! Compares each command's output with what the file shows, and decides whether a command's failure was expected. The
//! file is a transcript, which has whole sessions, or a Markdown [page](crate::transcript#terms), which may show only
//! excerpts.

use std::collections::HashMap;
use std::mem::{Discriminant, discriminant};

use super::excerpt::{Compared, Excerpt, Omissions, is_whole_banner};
use super::failure_words::{is_worse, shows_failure};
use super::part::{Strictness, words};
use super::reason::{reason, remedy, shell_explanation, shows_cause};
use super::stale_lines::{changed_name, is_promptless, shows_other_handle};
use super::tolerance::random::Unrepeatable;
use super::tolerance::{handles, hints, key_lengths};
use super::whole::{Change, Comparison, differ, removed_lines, unchanged};
use crate::tools::outcome::{ErrorKind, Outcome};
use crate::transcript::password::login_name;

use crate::transcript::failure::{Failure, FailureKind};
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::form::{Form, Guess};
use crate::transcript::journal::{Command, Entry, Log, Output};
use crate::transcript::line::{LineKind, is_ellipsis, is_open_confirmation, resembles_input};
use crate::transcript::missing_answer::InventedAnswer;
use crate::transcript::parsed::{ParsedLine, Source};

/// The results of comparing a run with its file, as far as the run has been evaluated.
pub(crate) struct Evaluation {
    pub(crate) form: Form,
    pub(crate) comparison: Comparison,
    /// The names and addresses of the HSMs, for which a page may show others.
    pub(crate) hsms: Vec<String>,
    pub(crate) is_on_test_cluster: bool,
    /// Whether the file shows any output below its first command. A file with only prompts and commands is really a
    /// script, and expects nothing.
    expects_output: bool,
    /// The changes that would make the file match. `compared[i]` belongs to `Log::entries[i]`.
    pub(crate) compared: Vec<Vec<Change>>,
    /// Each [`Compared::last_match`], by the line number at which its excerpt begins.
    pub(crate) last_matches: HashMap<usize, usize>,
    /// The number of commands that have been evaluated.
    judged: usize,
    pub(crate) failures: Vec<Failure>,
    pub(crate) findings: Vec<Finding>,
    /// The value of [`Playback::invented_answers`](crate::transcript::Playback::invented_answers).
    pub(crate) invented_answers: Vec<InventedAnswer>,
    /// The value of [`Playback::has_new_failure`](crate::transcript::Playback::has_new_failure).
    pub(crate) has_new_failure: bool,
    /// Whether a page shows the whole banner of a tool.
    pub(crate) has_whole_banner: bool,
    /// Whether a command other than `quit` has run. A hidden command (`#! run COMMAND`) counts only if the page shows
    /// its output.
    pub(crate) has_command: bool,
    /// The kinds of explanations that are not to be given any more, because they were given already, or would mislead.
    withheld_explanations: Vec<Discriminant<FindingKind>>,
}

impl Evaluation {
    pub(crate) fn new(parsed_lines: &[ParsedLine], form: Form, strictness: Strictness) -> Self {
        let mut after_banner =
            parsed_lines.iter().skip_while(|parsed| parsed.command().is_none() && !parsed.compares_file());
        let text: String = parsed_lines.iter().flat_map(|parsed| [&parsed.text, "\n"]).collect();
        Self {
            form,
            comparison: Comparison::new(&text, strictness),
            hsms: Vec::new(),
            expects_output: after_banner.any(|parsed| parsed.kind == LineKind::Output),
            compared: Vec::new(),
            last_matches: HashMap::new(),
            judged: 0,
            failures: Vec::new(),
            findings: Vec::new(),
            invented_answers: Vec::new(),
            has_new_failure: false,
            has_whole_banner: false,
            is_on_test_cluster: false,
            has_command: false,
            withheld_explanations: Vec::new(),
        }
    }

    /// Evaluates the entries and commands that were added to the log since the last call.
    pub(crate) fn advance(&mut self, log: &Log) {
        // Each output gets an empty slot in `compared`, and is collected with the index of that slot.
        let mut outputs = Vec::new();
        for entry in log.entries.get(self.compared.len()..).unwrap_or_default() {
            match entry {
                Entry::Kept(line) => self.compared.push(unchanged(line)),
                Entry::Output(output) => {
                    outputs.push((self.compared.len(), output));
                    self.compared.push(Vec::new());
                }
            }
        }

        // A command's output has several pieces if other lines interrupt it, such as a prompt and its answer. Each
        // group has the pieces of one command, or of a tool's banner.
        for group in outputs.chunk_by(|(_, one), (_, other)| one.command == other.command) {
            let command_index = group.first().and_then(|(_, output)| output.command);
            self.judge_commands_without_output(log, command_index.unwrap_or_default());
            let command = command_index.and_then(|index| log.commands.get(index));
            let outputs: Vec<&Output> = group.iter().map(|(_, output)| *output).collect();
            let mut differs = false;

            for ((at, output), changes) in group.iter().zip(self.compare(log, command, &outputs)) {
                if differ(&changes) {
                    differs = true;
                    self.note_difference(command, output, &changes);
                }
                if let Some(slot) = self.compared.get_mut(*at) {
                    *slot = changes;
                }
            }

            // A command may name standard output in place of a file. A session that was copied from a terminal shows
            // that content, but the log lacks it, so an update would erase those lines.
            if let Some(command) = command
                && command.has_written_stdout
                && differs
            {
                self.findings.push(FindingKind::WouldLoseStdout.at(command.number));
            }

            // Each command is judged only once, even if a later call finds more of its output.
            if let Some(command) = command
                && command_index == Some(self.judged)
            {
                self.judge(command, &outputs, differs);
            }
        }

        self.judge_commands_without_output(log, log.commands.len());
    }

    /// Records that a piece of output differs, with the warnings and explanations that the difference calls for.
    fn note_difference(&mut self, command: Option<&Command>, output: &Output, changes: &[Change]) {
        let removed = removed_lines(output.number, changes);
        for (number, text) in &removed {
            self.findings
                .extend(changed_name(text, changes, &self.comparison.bindings).map(|it| it.at(*number)));
        }

        let Some(command) = command else { return };
        if self.form.hides_directives()
            && self.is_on_test_cluster
            && removed.iter().any(|(_, line)| shows_other_handle(line, command))
        {
            self.findings.push(FindingKind::OtherHandle.at(command.number));
            // The commands below will not find the key under the page's handle. The suggestion to generate the key in a
            // setup would mislead.
            self.withheld_explanations.push(discriminant(&FindingKind::NeedsKey));
        }
    }

    /// Judges the commands before the index `end` that are not judged yet. Those have neither printed nor expected
    /// anything.
    fn judge_commands_without_output(&mut self, log: &Log, end: usize) {
        for command in log.commands.get(self.judged..end).unwrap_or_default() {
            self.judge(command, &[], false);
        }
    }

    /// Returns the changes to each piece of a command's output, or of a banner.
    fn compare(&mut self, log: &Log, command: Option<&Command>, outputs: &[&Output]) -> Vec<Vec<Change>> {
        let omissions = match command {
            None => Omissions::Beginning,
            Some(command) if command.result.outcome.is_success() => Omissions::SuccessLines,
            Some(command) if is_hidden_failure(command, outputs) => Omissions::None,
            Some(_) => Omissions::Marked,
        };
        let unstable = command.map(|it| it.result.unstable.as_slice()).unwrap_or_default();

        let mut compared = Vec::new();
        for output @ Output { expected, printed, hints: given_hints, .. } in outputs {
            if self.comparison.strictness == Strictness::Exact {
                compared.push(self.comparison.changes(expected, printed, unstable));
                continue;
            }

            let hsms = if self.form.shows_excerpts() { self.hsms.as_slice() } else { &[] };
            // A copied session may have the hints that a terminal shows. They are blanked for the comparison, and put
            // back afterwards.
            let without_hints = hints::blanked(expected, printed, given_hints, hsms);
            let changes = if command.is_some_and(|command| self.omits_help(command, output)) {
                unchanged(&without_hints)
            } else if !self.form.shows_excerpts() {
                self.comparison.changes(&without_hints, printed, unstable)
            } else if command.is_some_and(|command| omits_output(command, output, omissions)) {
                unchanged(&without_hints)
            } else {
                self.compare_excerpt(log, command, output, &without_hints, omissions)
            };
            compared.push(hints::restored(changes, expected, &without_hints));
        }
        compared
    }

    /// Returns whether this piece of output is help, which is not compared because each release and each of AWS's tools
    /// words it differently.
    fn omits_help(&mut self, command: &Command, output: &Output) -> bool {
        // A transcript that lacks the help differs, so that an update adds it.
        if !command.result.outcome.is_success() || !command.is_help() || shows_nothing(&output.expected) {
            return false;
        }

        // A command without its prompt among those lines must still be reported.
        let printed = words(&output.printed);
        let is_page = self.form.shows_excerpts();
        let is_lost_step = |line: &str| {
            if is_page {
                // A page may show the help of AWS's tool, which has commands' names on lines of their own.
                let has_arguments = line.split_whitespace().count() > 1;
                return has_arguments
                    && is_promptless(line, output, Guess::Narrow)
                    && !printed.contains(&words(line));
            }
            let after_first_word = line.trim().split_once(' ').map_or("", |(_, rest)| rest);
            let is_step = resembles_input(line)
                || [line, after_first_word].iter().any(|text| is_promptless(text, output, Guess::Narrow));
            is_step && !output.printed.lines().any(|printed| words(printed) == words(line))
        };
        let mut lost_steps =
            (output.number..).zip(output.expected.lines()).filter(|(_, line)| is_lost_step(line));
        if !is_page {
            // In a transcript, such a line is a difference, which an update refuses to remove.
            return lost_steps.next().is_none();
        }
        for (number, _) in lost_steps {
            self.findings.push(FindingKind::LostStep.at(number));
        }
        true
    }

    /// Returns the changes to `expected`, which is what a page shows of this output, without hints.
    fn compare_excerpt(
        &mut self,
        log: &Log,
        command: Option<&Command>,
        output: &Output,
        expected: &str,
        omissions: Omissions,
    ) -> Vec<Change> {
        if command.is_none() && is_whole_banner(&output.expected, &output.printed) {
            self.has_whole_banner = true;
        }

        let printed = match command.and_then(Command::name) {
            Some("findKey" | "findAllKeys") => handles::in_shown_order(expected, &output.printed),
            Some(_) | None => key_lengths::as_shown(expected, &output.printed),
        };

        let unrepeatable =
            command.map(|it| Unrepeatable::of(it, &log.origins, self.is_on_test_cluster)).unwrap_or_default();
        let excerpt = Excerpt { expected, hsms: &self.hsms, omissions, unrepeatable: &unrepeatable };
        let unstable = command.map(|it| it.result.unstable.as_slice()).unwrap_or_default();
        let Compared { changes, findings, last_match } =
            excerpt.compare(&printed, unstable, &mut self.comparison);
        if let Some(index) = last_match {
            self.last_matches.insert(output.number, index);
        }
        self.findings.extend(findings.into_iter().map(|(offset, kind)| kind.at(output.number + offset)));
        changes
    }

    /// Records a command's outcome: a failure and whether the file expects it, or a success where the file shows a
    /// failure. `differs` tells whether the command's output differs from the file.
    fn judge(&mut self, command: &Command, outputs: &[&Output], differs: bool) {
        self.judged += 1;
        let is_shown = |output: &&Output| {
            output.expected.lines().any(|line| !line.trim().is_empty() && !is_ellipsis(line))
        };
        if command.result.outcome != Outcome::Quit
            && (command.source != Source::Hidden || outputs.iter().any(is_shown))
        {
            self.has_command = true;
        }

        self.invented_answers.extend(self.invented_answer(command, differs));

        let is_success = command.result.outcome.is_success();
        // A finding has the reason for these failures, which no file may expect.
        let is_reported = matches!(&command.result.error, Some(it) if matches!(it.kind, ErrorKind::Withheld | ErrorKind::MissedMembers));
        if is_reported || (is_success && !differs) {
            return;
        }

        let expected: String = outputs.iter().map(|output| output.expected.as_str()).collect();
        let printed: String = outputs.iter().map(|output| output.printed.as_str()).collect();
        if is_success {
            if shows_failure(&expected, command.line()) && !shows_failure(&printed, command.line()) {
                self.findings.push(FindingKind::NowSucceeds.at(command.number));
            }
            return;
        }

        let kind = if self.form.shows_excerpts() && is_hidden_failure(command, outputs) {
            // In these cases, not even an update could make the page show the failure.
            if command.source == Source::Hidden
                || command.missing_answer.is_some()
                || !differs
                || printed.trim().is_empty()
            {
                self.findings.push(FindingKind::NoPlaceForFailure.at(command.number));
            }
            FailureKind::Regression
        } else if !self.expects_output && !self.form.shows_excerpts() {
            FailureKind::FirstRun
        } else if !self.expects_output && command.is_declined {
            // A page without output can show a failure only by its answer. A prompt that the command has not reached,
            // such as `Enter password:`, shows none.
            FailureKind::Expected
        } else if differs && is_worse(&expected, &printed) {
            FailureKind::Regression
        } else {
            FailureKind::Expected
        };

        if kind == FailureKind::Regression {
            self.findings.extend(shell_explanation(command));
            if self.form.hides_directives() && self.is_on_test_cluster {
                self.explain(command, &printed);
            }
        }
        let reason = reason(command, &printed, self.form);
        self.has_new_failure |=
            kind != FailureKind::Expected || (differs && !shows_cause(&expected, &printed, &reason));
        self.failures.push(Failure { number: command.number, reason, kind });
    }

    /// Reports a command whose new text would have an answer, such as `^C`, that nobody has given. Returns `None` where
    /// an update writes no answer: in a page, and if the saved output already shows the cancelled prompt.
    fn invented_answer(&self, command: &Command, differs: bool) -> Option<InventedAnswer> {
        let is_unchanged = self.expects_output && !differs;
        if self.form.may_omit_answers() || is_unchanged {
            return None;
        }
        let (tool, _) = command.typed.as_ref()?;
        Some(InventedAnswer { line: command.number, tool: *tool, missing: command.missing_answer? })
    }

    /// Adds an explanation that names the directive that would have prevented this failure. Each kind of explanation is
    /// given only once. If the failed command is itself a login, the page does not lack a login, so `NeedsLogin` is
    /// withheld from then on.
    fn explain(&mut self, command: &Command, printed: &str) {
        if command.typed.as_ref().is_some_and(|(tool, line)| login_name(*tool, line.expose()).is_some()) {
            self.withheld_explanations.push(discriminant(&FindingKind::NeedsLogin("")));
        }
        if let Some(kind) =
            remedy(command, printed).filter(|kind| !self.withheld_explanations.contains(&discriminant(kind)))
        {
            self.withheld_explanations.push(discriminant(&kind));
            self.findings.push(kind.at(command.number));
        }
    }
}

/// Returns whether a page presents a failed command as if it had succeeded.
///
/// A page can show a failure in three ways: by a line of output that says so, by an answer that declines a prompt, or
/// by the last piece of the command's output in full. The third way does not count if nothing has answered one of the
/// command's prompts. The failure of `#! run COMMAND` is always hidden, because readers do not see that command.
fn is_hidden_failure(command: &Command, outputs: &[&Output]) -> bool {
    let states_failure =
        command.is_declined || outputs.iter().any(|output| shows_failure(&output.expected, command.line()));
    let last = outputs.iter().rfind(|output| !output.printed.trim().is_empty());
    let shows_last_in_full =
        last.is_some_and(|it| !shows_nothing(&it.expected) && !it.expected.lines().any(is_ellipsis));
    command.source == Source::Hidden
        || !(states_failure || (shows_last_in_full && command.missing_answer.is_none()))
}

/// Returns whether a page shows none of this output, and need not. A command at a prompt that has failed may not omit
/// its output, if the page then would not show the failure.
fn omits_output(command: &Command, output: &Output, omissions: Omissions) -> bool {
    let must_show_failure = omissions == Omissions::None && command.source == Source::Prompted;
    shows_nothing(&output.expected) && !must_show_failure
}

/// Returns whether a page omits this output as a whole.
fn shows_nothing(expected: &str) -> bool {
    expected.lines().all(|line| line.trim().is_empty() || is_open_confirmation(line))
}
