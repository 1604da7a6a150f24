//! Transcripts and Markdown pages. The input is the expected text, a NUL, and the actual output.

use std::cell::RefCell;

use cloudhsm::internal::transcript::{Player, Stage, markdown, with_wildcards};
use cloudhsm::internal::ui::{ConsoleInput, Input, InputKind};

/// Longer than any transcript of the tests, in bytes.
const MAX: usize = 4096;

pub(crate) fn run(bytes: &[u8]) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    if text.len() > MAX {
        return;
    }
    let (expected, printed) = text.split_once('\0').unwrap_or((text, text));
    let merged = with_wildcards(expected, printed);
    // `[caution]` stands for several lines, and the console never prints it.
    if !text.contains("[caution]") {
        assert_eq!(merged.lines().count(), printed.lines().count());
        assert_eq!(with_wildcards(printed, printed), printed);
    }
    play(expected);
    let _ = markdown::as_shown(expected, printed);
    let sessions = markdown::sessions(expected);
    if expected.contains('\n') {
        assert_eq!(sessions.lines().count(), expected.lines().count());
    }
    play(&sessions);
}

/// Plays a session in which every command asks for a confirmation and for a password. Checks that all input comes from
/// the transcript, and that the session ends.
pub(crate) fn play(transcript: &str) {
    let mut player = &RefCell::new(Player::new(transcript, NullStage));
    player.borrow_mut().read_comments();
    loop {
        // Each command uses up a line, so the session ends. The other prompts need not use up a line: the player
        // cancels a prompt that the transcript does not answer.
        let lines_left = player.borrow().lines_left();
        if has_ended(player.ask("aws-cloudhsm>", InputKind::BARE_COMMAND), transcript) {
            return;
        }
        assert!(player.borrow().lines_left() < lines_left, "a command has used up no line of the transcript");

        for prompt in ["Do you want to continue(y/n)?", "Enter password: "] {
            if has_ended(player.ask(prompt, InputKind::Text), transcript) {
                return;
            }
        }
    }
}

/// Returns whether the input ends the session. Checks that typed text comes from the transcript.
fn has_ended(input: Input<String>, transcript: &str) -> bool {
    match input {
        Input::Given(typed) => {
            assert!(transcript.contains(&typed), "{typed:?} is not in the transcript");
            false
        }
        Input::Interrupted => false,
        Input::Ended => true,
    }
}

/// A stage that ignores all directives.
struct NullStage;

impl Stage for NullStage {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        Ok(directive.to_owned())
    }

    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }
}
