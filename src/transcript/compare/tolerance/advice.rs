//! Tolerates other wordings of the console's repair advice.
//!
//! If a server has missed a change, the console prints `To repair server 1, enter these lines, one at a time:`,
//! followed by commands. Releases may reword that advice, so only its presence is compared.

use crate::transcript::line::LineKind;

/// Returns the printed text, with the expected wording in place of each piece of advice that both texts have. Pieces
/// are paired in order, by their [`subject`].
pub(crate) fn reworded(expected: &str, printed: &str) -> String {
    let mut old = pieces(expected).filter(|piece| subject(piece).is_some()).peekable();
    pieces(printed).map(|new| old.next_if(|old| subject(old) == subject(new)).unwrap_or(new)).collect()
}

/// Returns whether `line` is part of the advice in `text`, for example one of the commands that the advice lists.
pub(crate) fn lists(text: &str, line: &str) -> bool {
    pieces(text)
        .filter(|piece| subject(piece).is_some())
        .any(|piece| piece.lines().any(|it| it == line.trim_end()))
}

/// Returns the subject of a piece of advice, which is its text before the first comma, such as `To repair server 1`.
/// Returns `None` for other text.
fn subject(piece: &str) -> Option<&str> {
    let (subject, _) = piece.split_once(',')?;
    (subject.starts_with("To repair server ") || subject == "If approvals are needed").then_some(subject)
}

/// Splits a text into pieces. A piece is a single line, or a line of advice together with the commands that it lists.
fn pieces(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let mut lines = text.split_inclusive('\n').peekable();
        let first = lines.next()?;
        let mut length = first.len();
        if subject(first).is_some() && first.trim_end().ends_with(':') {
            // Advice lists one repair command, between commands that change the mode or log in. Once the repair command
            // has been seen, any other line is therefore no longer part of the advice.
            let mut has_repair_command = false;
            let is_output = |kind: LineKind| !kind.is_typed() && !kind.is_comment_or_directive();
            while let Some(line) = lines.next_if(|line| is_output(LineKind::of(line))) {
                let is_mode_or_login =
                    matches!(line.split_whitespace().next(), Some("server" | "exit" | "loginHSM"));
                if !is_mode_or_login {
                    if has_repair_command {
                        break;
                    }
                    has_repair_command = true;
                }
                length += line.len();
            }
        }
        let (piece, rest) = text.split_at_checked(length)?;
        text = rest;
        Some(piece)
    })
}
