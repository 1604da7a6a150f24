//! Transcripts and Markdown pages. The input is the expected text, a NUL, and the actual output.

use cloudhsm::console::{Console, Input};
use cloudhsm::transcript::{Player, Stage, markdown, with_wildcards};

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

/// Checks that all input comes from the transcript, and that the session ends.
pub(crate) fn play(transcript: &str) {
    let mut player = Player::new(transcript, NullStage);
    player.read_comments();
    for turn in 0_usize.. {
        assert!(turn <= transcript.lines().count(), "more lines than the transcript has");
        let input = match turn % 3 {
            0 => player.line("aws-cloudhsm>"),
            1 => player.answer("Do you want to continue(y/n)?"),
            _ => player.answer("Enter password: "),
        };
        match input {
            Input::Given(typed) => assert!(transcript.contains(&typed)),
            Input::Interrupted => {}
            Input::Ended => break,
        }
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
