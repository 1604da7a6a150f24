//! Runs the sessions of a file on a testbed, one after another.

use super::line::{AS_SCRIPT, direction, redacted};
use super::recorder::Recorder;
use super::section::{Section, sections};
use super::{Played, Player, Stage, Unplayed, start};
use crate::kmu;
use crate::shell::{self, OnError, Shell};
use crate::testbed::{SessionOptions, Testbed};

/// Replays a transcript.
///
/// # Errors
///
/// The first directive that was not obeyed, and why.
pub fn replay(transcript: &str, testbed: &Testbed) -> Result<Played, String> {
    let lines: Vec<&str> = transcript.lines().collect();
    let is_script = lines.iter().any(|line| line.trim_end() == AS_SCRIPT);
    run_all(sections(&lines), testbed, |section, body| {
        let mut player = Player::new(body, testbed);
        player.is_script = is_script;
        let (text, head) = (player.text(), player.head());
        let work = |shell: Option<&mut dyn Shell>| {
            // A session that was copied from a terminal begins with key_mgmt_util's list of commands.
            if head.iter().any(|line| line.contains("Help Commands Available")) {
                text.borrow_mut().push_str(&kmu::list());
            }
            start::trim(&mut text.borrow_mut(), 0, &head, shell.is_some());
            shell.map(|shell| shell::run(shell, OnError::Continue))
        };
        testbed
            .session(section.target, &mut player, SessionOptions::default(), work)
            .map_err(|error| error.to_string())?;
        player.trouble().take().map_or_else(|| Ok(player.finish()), Err)
    })
}

/// Runs a script as a pipe does, and returns its transcript.
///
/// # Errors
///
/// The first directive that was not obeyed, and why.
pub fn record_script(script: &str, testbed: &Testbed, options: SessionOptions) -> Result<Played, String> {
    let script = script.replace("\r\n", "\n").replace('\r', "\n");
    let lines: Vec<&str> = script.lines().collect();
    let mut sections = sections(&lines);
    sections.iter_mut().for_each(Section::start_at_first_fault);
    let mut is_script = false;
    let mut played = run_all(sections, testbed, |section, body| {
        let mut stage = testbed;
        let mut recorder = Recorder::new(body, section.target.0, Some(&mut stage));
        let text = recorder.text();
        let work = |shell: Option<&mut dyn Shell>| {
            // The banner stays above a fault: that tells `replay` to connect first.
            if direction(body).is_none() {
                start::trim(&mut text.borrow_mut(), 0, &[], shell.is_some());
            }
            shell.map(|shell| shell::run(shell, options.on_error))
        };
        testbed.session(section.target, &mut recorder, options, work).map_err(|error| error.to_string())?;
        is_script |= recorder.was_asked_less.take();
        recorder.trouble.take().map_or_else(|| Ok(recorder.finish()), Err)
    })?;
    if is_script {
        played.text.insert_str(0, &format!("{AS_SCRIPT}\n"));
    }
    Ok(played)
}

fn run_all(
    sections: Vec<Section<'_>>,
    testbed: &Testbed,
    mut run: impl FnMut(&Section<'_>, &str) -> Result<Played, String>,
) -> Result<Played, String> {
    let mut all = Played { text: String::new(), unplayed: Vec::new() };
    for section in sections {
        for line in section.lead() {
            all.text.extend([line, "\n"]);
            let obeyed = direction(line).map_or(Ok(()), |directive| testbed.obey(directive));
            obeyed.map_err(|why| format!("{}: {why}", redacted(line)))?;
        }
        let body = section.body();
        if body.is_empty() {
            continue;
        }
        let Played { text, unplayed } = run(&section, &body)?;
        // The blank lines between two sessions are the author's.
        all.text.extend([text.trim_start_matches('\n').trim_end(), "\n"]);
        let shifted =
            |it: Unplayed| Unplayed { number: it.number.saturating_add(section.body_offset()), ..it };
        all.unplayed.extend(unplayed.into_iter().map(shifted));
    }
    Ok(all)
}

impl Stage for &Testbed {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        self.obey(directive).map(|()| String::new()).map_err(|error| error.to_string())
    }

    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }
}
