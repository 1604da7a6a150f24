//! A *runbook* is a transcript or a Markdown page as `check` has read it. The file is read only once.
//! [`Runbook::prepare`] then validates the runbook for a cluster, and [`Prepared::replay`] plays it.
//!
//! A page may have *placeholders*, such as `<password>`, which get their values before the page is played.

use super::compare::whole::removed_lines;
use super::finding::{Finding, FindingKind};

use super::form::Form;
use super::line::is_command_input;
use super::markdown::{self, Page, Values};
use super::parsed::{ParsedLine, Turn};
use super::password::{has_stars, masked_passwords};
use super::play::player::PlayedAs;
use super::play::sessions::{self, Pause};
use super::read::layout::{Layout, Line};
use super::read::{conflict, plain, turns};
use super::{Playback, Player, Strictness, forbidden};
use crate::hsms::ClusterKind;
use crate::runner::{Action, Runner};
use files::Protection;

/// The lines and the turns of a file.
pub(crate) struct Runbook {
    layout: Layout,
    turns: Vec<Turn>,
    /// What only a Markdown page has.
    pub(crate) page: Option<Page>,
}

/// A runbook that is valid for a kind of cluster, with values in its placeholders.
pub(crate) struct Prepared<'r> {
    runbook: &'r Runbook,
    /// The file's lines, with a value in place of each placeholder.
    filled: Layout,
    values: Values,
}

impl Runbook {
    pub(crate) fn of_transcript(text: &str) -> Self {
        let layout = plain::read(text);
        Self { turns: turns::turns(&layout.transcript()), layout, page: None }
    }

    pub(crate) fn of_page(text: &str) -> Self {
        let (layout, turns, page) = markdown::read(text);
        Self { layout, turns, page: Some(page) }
    }

    /// Returns the sessions and directives as a transcript with the file's line numbers.
    pub(crate) fn sessions(&self) -> String {
        self.layout.transcript()
    }

    /// Returns whether the file is a page that declares itself a test by `#! cluster`. In a code block, that directive
    /// may be a mere quotation, so there it counts only if the page also has a session or a prompt.
    pub(crate) fn is_test(&self) -> bool {
        self.page.as_ref().is_some_and(|page| {
            page.has_cluster_comment
                || (page.has_cluster_in_block && (self.has_sessions() || page.has_prompt))
        })
    }

    /// Returns the number of a line that is meant as `#! cluster`, but is not read as a directive.
    pub(crate) fn unread_cluster_line(&self) -> Option<usize> {
        let unread = self.page.as_ref()?.warnings.iter().filter(|it| it.kind == FindingKind::UnreadDirective);
        let states_cluster =
            |line: &Line| line.saved.split("#!").skip(1).any(|it| it.trim_start().starts_with("cluster"));
        unread
            .filter_map(|it| it.line)
            .find(|number| self.layout.lines.get(number - 1).is_some_and(states_cluster))
    }

    /// Returns whether a reader might take a page for a test, because the page shows a prompt with a command, or has a
    /// directive that has no effect.
    pub(crate) fn resembles_test(&self) -> bool {
        self.page.as_ref().is_some_and(|page| page.has_prompt || page.quotes_test)
    }

    /// Returns whether a page shows sessions, and has every one of them below a `#! skip`. A directive that has
    /// no effect may belong to a further session, so a page with such a directive does not count.
    pub(crate) fn skips_all_sessions(&self) -> bool {
        self.page
            .as_ref()
            .is_some_and(|page| page.has_prompt && !page.has_unskipped_prompt && !page.quotes_test)
    }

    pub(crate) fn has_sessions(&self) -> bool {
        !self.turns.is_empty()
    }

    pub(crate) fn line_count(&self) -> usize {
        self.layout.lines.len()
    }

    /// Returns the line number of the last command that begins at or above the line with this number.
    pub(crate) fn command_at_or_above(&self, line: usize) -> Option<usize> {
        let has_command = |(_, parsed): &(usize, &ParsedLine)| {
            parsed.prompted().is_some_and(|(prompt, typed)| is_command_input(prompt, typed))
        };
        (1..=line).zip(self.layout.parsed_lines()).filter(has_command).map(|(number, _)| number).last()
    }

    /// Returns whether the file has the comment that `record` writes if it has skipped prompts. A file with that
    /// comment cannot be a session that was copied from a terminal.
    pub(crate) fn is_recording(&self) -> bool {
        Form::of(&self.sessions()) == Form::FewerPrompts
    }

    /// Fills in the placeholders, or returns all errors that can be known before anything runs. `given` has the
    /// arguments of `--var`.
    pub(crate) fn prepare(
        &self,
        given: &[String],
        cluster: ClusterKind,
    ) -> Result<Prepared<'_>, Vec<Finding>> {
        // Report a merge conflict alone, because other errors would only be its consequences.
        let conflicts = conflict::in_runbook(&self.layout, self.page.as_ref());
        if !conflicts.is_empty() {
            return Err(conflicts);
        }

        let mut errors = Vec::new();
        let mut filled = self.layout.clone();
        let mut values = Values::default();
        if let Some(page) = &self.page {
            errors.extend(page.errors.iter().cloned());
            for (number, parsed) in (1..).zip(self.layout.parsed_lines()) {
                if parsed.command().is_some_and(|(tool, typed)| has_stars(tool, typed)) {
                    errors.push(FindingKind::MaskedInPage.at(number));
                }
            }
            values = Values::fill(&mut filled, &page.variables, given, cluster, &mut errors);
        } else {
            let masked = masked_passwords(&self.sessions());
            errors.extend(masked.into_iter().map(|number| FindingKind::MaskedInTranscript.at(number)));
        }
        errors.extend(forbidden::in_runbook(&Vec::from_iter(filled.parsed_lines().cloned()), cluster));
        errors.sort_by_key(|error| error.line);
        if errors.is_empty() { Ok(Prepared { runbook: self, filled, values }) } else { Err(errors) }
    }

    /// Returns the paths in the file's `#! setup-file` directives, even if the file is invalid. `given` has the
    /// arguments of `--var`.
    pub(crate) fn setup_files(&self, given: &[String]) -> Vec<String> {
        let path_in = |parsed: &ParsedLine| {
            let Action::SetupFile(path) = parsed.directive()?.action else { return None };
            Some(path.to_owned())
        };
        let mut filled = self.layout.clone();
        if let Some(page) = &self.page {
            Values::fill(&mut filled, &page.variables, given, ClusterKind::THROW_AWAY, &mut Vec::new());
        }
        filled.parsed_lines().filter_map(path_in).collect()
    }

    /// Verifies that an update changes only output. Reads the updated text, and reports the first other line that the
    /// update would lose, or that would then be read in another way.
    pub(crate) fn first_loss(&self, updated: &str) -> Option<Finding> {
        let (updated, loss) = if self.page.is_some() {
            let (layout, ..) = markdown::read(updated);
            (layout, FindingKind::WouldLoseInPage)
        } else {
            (plain::read(updated), FindingKind::WouldLoseInTranscript)
        };
        Some(loss.at(self.layout.first_loss(&updated)?))
    }
}

impl Prepared<'_> {
    /// Plays the file. The result shows the placeholders, and not their values. With a `pause`, the run ends before
    /// that command.
    pub(crate) fn replay(
        &self,
        runner: &Runner,
        played_as: PlayedAs,
        pause: Option<Pause<'_>>,
    ) -> Result<Playback, Finding> {
        let Runbook { layout, turns, page } = self.runbook;
        let form = if page.is_some() { Form::Page } else { Form::of(&self.filled.transcript()) };
        let mut player = Player::of_parsed_lines(
            self.filled.parsed_lines().cloned().collect(),
            form,
            Strictness::AsSaved,
            runner,
        );
        player.played_as = played_as;
        Protection::assume_directories(form.assumes_directories());

        let mut bare = sessions::play(player, turns, runner, pause).map_err(|mut error| {
            if let FindingKind::Directive { directive, reason } = &mut error.kind {
                *directive = self.values.hide(directive);
                *reason = self.values.hide(reason);
            }
            error
        })?;
        bare.played_as = played_as;

        let Some(Page { captions, spellings, .. }) = page else {
            return Ok(layout.apply_to_file(bare, |_, line| line.to_owned()));
        };

        // A caption is a line above a block's first prompt, and counts as output of the block above. A caption that was
        // not printed may really be a shell command, so report that possibility.
        let mut removed = removed_lines(1, &bare.changes).into_iter().map(|(number, _)| number);
        if let Some(number) = removed.find(|number| captions.binary_search(number).is_ok()) {
            bare.findings.push(FindingKind::MayBeShell("output of the block above").at(number));
        }
        // In each new line of output, escape the text that the page would misread, and put the placeholders back in
        // place of their values, spelt as the page spells them.
        let mut playback = layout.apply_to_file(bare, |index, line| {
            spellings.own(self.values.write_back(index, &spellings.escaped(&markdown::escaped(line))))
        });
        self.conceal(&mut playback);
        Ok(playback)
    }

    /// Hides a page's passwords and the values of its placeholders in all that a report shows of a run.
    fn conceal(&self, playback: &mut Playback) {
        playback.mask.treat_as_words(&self.values.placeholders);
        for password in &self.values.passwords {
            playback.mask.add_answer(password.expose());
        }
        for input in &self.values.inputs {
            playback.mask.add_line(input.expose());
        }
        for unplayed in &mut playback.unplayed {
            unplayed.line = playback.mask.message(&self.values.hide(&unplayed.line));
        }
        for failure in &mut playback.failures {
            failure.reason = playback.mask.message(&self.values.hide(&failure.reason));
        }
    }
}
