use std::io::Cursor;

use super::{EchoedBy, Input, Script};
use crate::ui::{Console, ConsoleInput, InputKind};

/// Redacts digits.
fn redact(line: &str) -> String {
    line.chars().map(|letter| if letter.is_ascii_digit() { '*' } else { letter }).collect()
}

fn play<T>(input: &[u8], play: impl FnOnce(&mut dyn Console) -> T) -> (T, String) {
    let mut output = Vec::new();
    let played = play(&mut Script::new(Cursor::new(input), &mut output, redact, EchoedBy::Console));
    (played, String::from_utf8(output).unwrap())
}

fn given<T>(input: Input<T>) -> Option<T> {
    if let Input::Given(given) = input { Some(given) } else { None }
}

#[test]
fn every_line_end_ends_one_line() {
    let (lines, output) = play(b"\xef\xbb\xbfa\rb\nc\r\n\nd", |console| {
        std::iter::from_fn(|| given(console.ask(">", InputKind::BARE_COMMAND))).collect::<Vec<_>>()
    });
    assert_eq!(lines, ["a", "b", "c", "", "d"]);
    assert_eq!(output, ">a\n>b\n>c\n>\n>d\n>\n");
}

#[test]
fn comments_are_ignored_but_not_as_answers() {
    let (lines, output) = play(b"# no\n  # no\nyes\n#1\n", |console| {
        (given(console.ask(">", InputKind::BARE_COMMAND)), given(console.ask("sure?", InputKind::Text)))
    });
    assert_eq!(lines, (Some("yes".to_owned()), Some("#1".to_owned())));
    assert_eq!(output, ">yes\nsure?#*\n");
}

#[test]
fn a_password_is_skipped_if_its_command_ends_before_prompting() {
    // In this test, a command that starts with a digit takes a password.
    for (line, is_skipped) in
        [("1 -hpswd", true), ("1 -hpsw", true), ("1 -pswd x", true), ("1 -p", false), ("a -hpswd", false)]
    {
        let mask = |line: &str| -> String {
            let is_secret = line.starts_with('1');
            line.chars().map(|letter| if is_secret { '*' } else { letter }).collect()
        };
        let mut output = Vec::new();
        let input = format!("{line}\nsecret\nb\n");
        let mut script = Script::new(Cursor::new(input), &mut output, mask, EchoedBy::Console);
        script.ask(">", InputKind::BARE_COMMAND);
        let next = given(script.ask(">", InputKind::BARE_COMMAND));
        assert_eq!(next.as_deref(), Some(if is_skipped { "b" } else { "secret" }), "{line}");
    }
}

#[test]
fn secrets_are_not_echoed_and_answers_are_masked() {
    let (secret, output) = play(b"hush1\nlogin 1234\n", |console| {
        let secret = given(console.secret("Enter password: "));
        console.ask("(y/n)?", InputKind::Text);
        secret.map(|secret| secret.expose().to_owned())
    });
    assert_eq!(secret.as_deref(), Some("hush1"));
    assert_eq!(output, "Enter password: \n(y/n)?login ****\n");
}

#[test]
fn a_line_that_is_not_text_is_ignored_with_a_message() {
    for (line, why) in [
        (b"p\xe4ss".as_slice(), "not valid UTF-8"),
        (b"l\0o\0g\0", "has NUL characters; if it is UTF-16, save it as UTF-8"),
        (&[b'x'; 65537], "larger than 65536 bytes"),
    ] {
        let (kinds, output) = play(&[line, b"\nnext\n"].concat(), |console| {
            [console.ask(">", InputKind::BARE_COMMAND), console.ask(">", InputKind::BARE_COMMAND)]
                .map(|line| matches!(line, Input::Given(_)))
        });
        assert_eq!(kinds, [false, true]);
        assert_eq!(output, format!(">\nLine ignored: {why}\n>next\n"));
    }
    let (line, _) = play(&[b'x'; 65536], |console| given(console.ask(">", InputKind::BARE_COMMAND)));
    assert_eq!(line.map(|line| line.len()), Some(65536));
}

#[test]
fn comments_may_be_in_any_encoding_but_answers_may_not() {
    let (given, output) = play(b"# f\xfcr alle\nyes\n#\xe4\n", |console| {
        (given(console.ask(">", InputKind::BARE_COMMAND)), given(console.secret("password:")).is_some())
    });
    assert_eq!(given, (Some("yes".to_owned()), false));
    assert_eq!(output, ">yes\npassword:\nLine ignored: not valid UTF-8\n");
}
