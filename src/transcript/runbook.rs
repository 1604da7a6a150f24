//! A transcript or a page as `check` reads it, once.

use super::compare::evaluation::StopRule;
use super::finding::{Finding, FindingKind};
use super::line::{LineKind, command};
use super::markdown::{self, Page, Values};
use super::password::{has_stars, masked_passwords};
use super::play::player::Typist;
use super::play::sessions;
use super::read::layout::Layout;
use super::read::turns;
use super::step::{ClusterKind, Form, Source, Turn};
use super::{Playback, Player, Strictness};
use crate::testbed::{Directive, Testbed};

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
    filled: Layout,
    values: Values,
}

impl Runbook {
    pub(crate) fn of_transcript(text: &str) -> Self {
        let layout = Layout::of_transcript(text);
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

    pub(crate) fn has_sessions(&self) -> bool {
        !self.turns.is_empty()
    }

    /// Returns whether `record` has written the file, so that it is not a person's session.
    pub(crate) fn is_recording(&self) -> bool {
        Form::of(&self.sessions()) == Form::Script
    }

    /// Finds all errors that can be known before anything runs. `given` has the arguments of `--var`.
    pub(crate) fn prepare(
        &self,
        given: &[String],
        cluster: ClusterKind,
    ) -> Result<Prepared<'_>, Vec<Finding>> {
        let mut errors = Vec::new();
        let mut filled = self.layout.clone();
        let mut values = Values::default();
        if let Some(page) = &self.page {
            errors.extend(page.errors.iter().cloned());
            for (number, line) in (1..).zip(&self.layout.lines) {
                if let (LineKind::Command(tool), Some((_, typed))) = (line.step.kind, command(&line.played))
                    && has_stars(tool, typed)
                {
                    errors.push(FindingKind::MaskedInPage.at(number));
                }
            }
            values = Values::fill(&mut filled, &page.variables, given, cluster, &mut errors);
        } else {
            let masked = masked_passwords(&self.sessions());
            errors.extend(masked.into_iter().map(|number| FindingKind::MaskedInTranscript.at(number)));
        }
        if cluster == ClusterKind::Other {
            errors.extend(first_test_step(&filled));
        }
        errors.sort_by_key(|error| error.line);
        if errors.is_empty() { Ok(Prepared { runbook: self, filled, values }) } else { Err(errors) }
    }

    /// Reads the updated text, and reports the first line that it has lost or would read in another way.
    pub(crate) fn first_loss(&self, updated: &str) -> Option<Finding> {
        let updated =
            if self.page.is_some() { markdown::read(updated).0 } else { Layout::of_transcript(updated) };
        Some(FindingKind::WouldLose.at(self.layout.first_loss(&updated)?))
    }
}

/// Reports the first line that only a test cluster runs.
fn first_test_step(layout: &Layout) -> Option<Finding> {
    (1..).zip(&layout.lines).find_map(|(number, line)| {
        // A directive may also be typed at a prompt.
        let text = markdown::split_prompt(&line.played).map_or(line.played.as_str(), |(_, typed)| typed);
        let what = match Directive::in_line(text) {
            _ if line.step.source == Source::Hidden => "a hidden line",
            Some(Directive::Setup(_)) => "`#! setup`",
            Some(Directive::Next(_)) => "`#! next`",
            Some(Directive::Clone(_)) => "`#! clone`",
            Some(Directive::Sign(_)) => "`#! sign`",
            Some(Directive::Fault(_)) => "a fault",
            Some(_) | None => return None,
        };
        Some(FindingKind::NeedsTestCluster(what).at(number))
    })
}

impl Prepared<'_> {
    /// Plays the file. The result has no value of a placeholder. `stop_rule` applies unless this is a test cluster.
    pub(crate) fn replay(
        &self,
        testbed: &Testbed,
        typist: Typist,
        stop_rule: StopRule,
    ) -> Result<Playback, Finding> {
        let Runbook { layout, turns, page } = self.runbook;
        let text = self.filled.transcript();
        let steps = self.filled.lines.iter().map(|line| line.step.clone()).collect();
        let form = if page.is_some() { Form::Page } else { Form::of(&text) };
        let mut player = Player::of_steps(&text, steps, form, Strictness::AsSaved, testbed);
        player.typist = typist;
        let mut played = sessions::play(player, turns, testbed, stop_rule).map_err(|mut error| {
            if let FindingKind::Directive { directive, reason } = &mut error.kind {
                *directive = self.values.hide(directive);
                *reason = self.values.hide(reason);
            }
            error
        })?;
        if page.is_none() {
            layout.restore(&mut played, |_, line| line.to_owned());
            return Ok(played);
        }
        layout.restore(&mut played, |index, line| self.values.write_back(index, &markdown::escaped(line)));
        self.conceal(&mut played);
        Ok(played)
    }

    /// Removes the values of a page from all that a report shows of a run.
    fn conceal(&self, played: &mut Playback) {
        played.mask.treat_as_words(&self.values.placeholders);
        for password in &self.values.passwords {
            played.mask.add_answer(password.expose());
        }
        for unplayed in &mut played.unplayed {
            unplayed.line = played.mask.message(&self.values.hide(&unplayed.line));
        }
        for failure in &mut played.failures {
            failure.reason = played.mask.message(&self.values.hide(&failure.reason));
        }
    }
}
