//! Tests how the excerpt on a Markdown page is compared with output, and how it is corrected.

use super::as_shown;

#[test]
fn an_ellipsis_stands_for_any_number_of_lines_and_survives_a_change() {
    let printed = "one\ncount: 2\n\nthree\nfour\n";
    for shown in ["…\n", "one\n…\n", "...\nfour\n", "one\n…\ncount: 2\n…\n…\nfour\n…\n"] {
        assert_eq!(as_shown(shown, printed), shown);
    }
    for (shown, updated) in [
        ("…\ncount: 3\n…\n", "…\ncount: 2\n…\n"),
        ("nil\n…\n", "one\n…\n"),
        ("…\nfive\n", "…\nfour\n"),
        ("one\n", printed),
        ("one\n\ncount: 3\nthree\n\n…\n", "one\n\ncount: 2\nthree\n\n…\n"),
    ] {
        assert_eq!(as_shown(shown, printed), updated);
    }
    assert_ne!(as_shown("…\nfour\n…\none\n…\n", printed), "…\nfour\n…\none\n…\n");
}

#[test]
fn a_missing_row_is_taken_from_its_own_table() {
    let printed = "on 0\nrow a 1\non 1\nrow a 1\nrow b 2\nend\n";
    let shown = "on 0\n…\nrow b 2\n…\non 1\n…\nrow b 2\n…\n";
    assert_eq!(as_shown(shown, printed), "on 0\n…\n…\non 1\n…\nrow b 2\n…\n");
    let printed = "Users on server 0:\nUsers on server 1:\nrow a\nrow b\n";
    let shown = "Users on server 0:\n…\nrow a\nrow b\n…\nUsers on server 1:\n…\n";
    assert_eq!(as_shown(shown, printed), shown.replace("row a\nrow b\n", ""));
}

/// Aligning each line with every other would take minutes.
#[test]
fn long_differences_are_compared_in_bounded_time() {
    let lines = |name: &str| (0..5_000).map(|at| format!("{name} {at}\n")).collect::<String>();
    assert_eq!(as_shown(&lines("a"), &lines("b")), lines("b"));
    assert_eq!(as_shown(&format!("…\n{}…\n", lines("a")), &lines("b")), "…\n…\n");
}
