//! Comparing what was printed with what was expected, in which a line may stand for several.

use std::borrow::Cow;
use std::collections::HashMap;

use similar::{Algorithm, DiffOp, capture_diff_slices};

use super::advice::reworded;
use super::earlier_help::with_earlier_help;

/// The line that stands for [`CAUTION`].
const SHORTHAND: &str = "[caution]\n";

/// The banner before a change, trailing blanks and the blank line after it included. It is written out a second time
/// here, so that the console's own is compared with it.
const CAUTION: &str = "\
*************************CAUTION********************************
This is a CRITICAL operation, should be done on all nodes in the
cluster. AWS does NOT synchronize these changes automatically with the \n\
nodes on which this operation is not executed or failed, please \n\
ensure this operation is executed on all nodes in the cluster.  \n\
****************************************************************

";

/// How many expected lines with a wildcard a printed line is compared with. More would take a time that grows with the
/// square of the lines.
const LOOK_AHEAD: usize = 50;

/// How blanks are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blanks {
    /// To the byte.
    Exact,
    /// Word by word.
    AsSaved,
}

/// Takes the printed text, with the expected line in place of each line that it matches to the byte. If the expectation
/// has the shorthand for the banner, so has the new text.
#[must_use]
pub fn with_wildcards(expected: &str, printed: &str) -> String {
    merge(expected, printed, Blanks::Exact)
}

/// As [`with_wildcards`], for a file that a person has saved. A terminal makes blanks of tabs when text is copied, and
/// editors and git hooks remove blanks at the end of lines: so lines match if their words do. Repair advice and help
/// may have the wording of another release.
#[must_use]
pub fn as_saved(expected: &str, printed: &str) -> String {
    let merged = merge(expected, printed, Blanks::AsSaved);
    if merged == expected {
        return merged;
    }
    let printed = with_earlier_help(expected, &reworded(expected, printed));
    merge(expected, &printed, Blanks::AsSaved)
}

/// The words of a line, with one blank between them.
pub(super) fn words(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A part that is compared at once: a line, or the whole banner.
struct Part<'t> {
    text: &'t str,
    /// Equal for parts that match without a wildcard.
    key: Cow<'t, str>,
}

fn merge(expected: &str, printed: &str, blanks: Blanks) -> String {
    let (old, new) = (parts(expected, blanks), parts(printed, blanks));
    let is_short = old.iter().any(|part| is_shorthand(part.text, blanks));
    let (mut text, mut values) = (String::new(), HashMap::new());
    for op in capture_diff_slices(Algorithm::Myers, &keys(&old), &keys(&new)) {
        let expected = old.get(op.old_range()).unwrap_or_default();
        if let DiffOp::Equal { .. } = op {
            expected.iter().for_each(|part| push(&mut text, part.text));
            continue;
        }
        let mut patterns: Vec<&Part<'_>> =
            expected.iter().filter(|part| part.text.contains('[')).rev().collect();
        for part in new.get(op.new_range()).unwrap_or_default() {
            let found =
                patterns.iter().rev().take(LOOK_AHEAD).position(|pattern| pattern.fits(part, &mut values));
            let pattern = found.and_then(|passed| {
                patterns.truncate(patterns.len().saturating_sub(passed));
                patterns.pop()
            });
            match pattern {
                Some(pattern) => push(&mut text, pattern.text),
                None if is_short && part.key == SHORTHAND => push(&mut text, SHORTHAND),
                None => push(&mut text, part.text),
            }
        }
    }
    text
}

fn keys<'p>(parts: &'p [Part<'_>]) -> Vec<&'p str> {
    parts.iter().map(|part| part.key.as_ref()).collect()
}

fn parts(text: &str, blanks: Blanks) -> Vec<Part<'_>> {
    let (mut parts, mut rest) = (Vec::new(), text);
    while let Some(line) = rest.split_inclusive('\n').next() {
        let (length, key) = match (banner(rest, blanks), blanks) {
            (Some(length), _) => (length, Cow::Borrowed(SHORTHAND)),
            (None, Blanks::Exact) => (line.len(), Cow::Borrowed(line)),
            (None, Blanks::AsSaved) => (line.len(), Cow::Owned(words(line))),
        };
        let Some((text, behind)) = rest.split_at_checked(length) else { break };
        parts.push(Part { text, key });
        rest = behind;
    }
    parts
}

/// The length of the banner that the text begins with.
fn banner(text: &str, blanks: Blanks) -> Option<usize> {
    let mut lines = text.split_inclusive('\n');
    let is_like = |line: &str, printed: &str| {
        matches(line, printed) || blanks == Blanks::AsSaved && matches(&words(line), &words(printed))
    };
    let first = text.split_inclusive('\n').next()?;
    if is_shorthand(first, blanks) {
        return Some(first.len());
    }
    CAUTION.split_inclusive('\n').try_fold(0_usize, |length, printed| {
        let line = lines.next()?;
        is_like(line, printed).then(|| length.saturating_add(line.len()))
    })
}

fn is_shorthand(line: &str, blanks: Blanks) -> bool {
    line == SHORTHAND || blanks == Blanks::AsSaved && line.trim() == SHORTHAND.trim()
}

/// Adds a line; the one before may be a transcript's last, without its end.
fn push(text: &mut String, line: &str) {
    if !text.is_empty() && !text.ends_with(['\n', '\r']) {
        text.push('\n');
    }
    text.push_str(line);
}

impl Part<'_> {
    /// Whether the other one is this with something for each wildcard.
    fn fits(&self, other: &Part<'_>, values: &mut HashMap<String, String>) -> bool {
        fits(self.text, other.text, values) || self.key != self.text && fits(&self.key, &other.key, values)
    }
}

/// Whether a line is the pattern with the value for each name, which the first line that has it gives.
fn fits(pattern: &str, line: &str, values: &mut HashMap<String, String>) -> bool {
    let named = pattern.split_once("[=").and_then(|(start, rest)| Some((start, rest.split_once(']')?)));
    let Some((start, (name, end))) = named else { return matches(pattern, line) };
    let Some(value) = line.strip_prefix(start).and_then(|line| line.strip_suffix(end)) else { return false };
    values.entry(name.to_owned()).or_insert_with(|| value.to_owned()) == value
}

/// Whether a line is the pattern with something, or nothing, for each `[..]`.
fn matches(pattern: &str, line: &str) -> bool {
    let Some((start, rest)) = pattern.split_once("[..]") else { return pattern == line };
    let Some(mut tail) = line.strip_prefix(start) else { return false };
    let (pieces, end) = rest.rsplit_once("[..]").unwrap_or(("", rest));
    for piece in pieces.split("[..]") {
        // Its first place leaves most for the others: no other needs to be tried.
        let Some((_, behind)) = tail.split_once(piece) else { return false };
        tail = behind;
    }
    tail.ends_with(end)
}

#[cfg(test)]
mod tests {
    use super::{CAUTION, SHORTHAND, as_saved, matches, with_wildcards};

    #[test]
    fn wildcards_stand_for_anything_within_a_line() {
        for (pattern, line, fits) in [
            ("0x[..]\n", "0x1a4b31\n", true),
            ("0x[..]\n", "1a4b31\n", false),
            ("a[..]b[..]c\n", "a1b2b3c\n", true),
            ("a[..]c\n", "a1b\n", false),
            ("[..]\n", "\n", true),
            ("ab[..]bc\n", "abc\n", false),
            // Hours, if all places of all pieces were tried.
            (&("[..]a".repeat(30) + "b\n"), &("a".repeat(60) + "\n"), false),
        ] {
            assert_eq!(matches(pattern, line), fits, "{pattern:?} {line:?}");
        }
        let expected = "same\n0x[..]\nend\n";
        assert_eq!(with_wildcards(expected, "same\n0xab\nend\n"), expected);
        assert_eq!(with_wildcards(expected, "same\nmore\n0xab\nend\n"), "same\nmore\n0x[..]\nend\n");
        assert_eq!(with_wildcards(expected, "same\nab\nend\n"), "same\nab\nend\n");
        assert_eq!(with_wildcards("[..]", "a\nb\n"), "[..]\nb\n");
    }

    #[test]
    fn a_name_stands_for_one_value() {
        let expected = "a\n0x[=k]\nb\n0x[=k]\n";
        assert_eq!(with_wildcards(expected, "a\n0x12\nb\n0x12\n"), expected);
        assert_eq!(with_wildcards(expected, "a\n0x12\nb\n0x13\n"), "a\n0x[=k]\nb\n0x13\n");
        assert_eq!(with_wildcards("[=k\n", "x\n"), "x\n");
    }

    #[test]
    fn a_line_stands_for_the_banner_to_the_byte() {
        let shown = |banner: &str| format!("a\n{banner}Do you?y\nb\n");
        let expected = shown(SHORTHAND);
        assert_eq!(with_wildcards(&expected, &shown(CAUTION)), expected);
        assert_eq!(with_wildcards(&shown(CAUTION), &shown(CAUTION)), shown(CAUTION));
        for wrong in ["", "x\n", &CAUTION.replace("  \n", "\n"), &CAUTION[..CAUTION.len() - 1], &CAUTION[1..]]
        {
            assert_eq!(with_wildcards(&expected, &shown(wrong)), shown(wrong));
        }
        let mixed = [&expected, &shown(CAUTION), &shown(&CAUTION.replace("  \n", "[..]\n")), &expected[..]];
        assert_eq!(with_wildcards(&mixed.concat(), &shown(CAUTION).repeat(4)), mixed.concat());
        // What is new is short, too.
        let twice = shown(CAUTION).repeat(2);
        assert_eq!(with_wildcards(&expected, &twice), expected.repeat(2));
        assert_eq!(with_wildcards("", &twice), twice);
    }

    #[test]
    fn a_file_is_compared_as_people_save_it() {
        let printed = format!("a\n{CAUTION}Id\t\tName\t  \n\nKey: 0x12\nend\n");
        let copied = printed.replace('\t', "        ");
        let trimmed: String = printed.lines().map(|line| format!("{}\n", line.trim_end())).collect();
        let short = printed.replace(CAUTION, "[caution] \n").replace("0x12", "[..]");
        for saved in [&printed, &copied, &trimmed, &short] {
            assert_eq!(as_saved(saved, &printed), *saved);
            // What passes stays as it was saved, also beside what does not.
            let altered = saved.replace("end", "another end");
            assert_eq!(as_saved(&altered, &printed), *saved);
        }
        assert_eq!(as_saved("a b\n", "ab\n"), "ab\n");
        assert_ne!(with_wildcards(&copied, &printed), copied);
    }

    #[test]
    fn both_forms_of_the_banner_stay() {
        let both = format!("a\n{SHORTHAND}b\n{CAUTION}c\n");
        assert_eq!(
            with_wildcards(&both, &format!("a\n{CAUTION}b\n{CAUTION}d\n")),
            both.replace("\nc\n", "\nd\n")
        );
    }

    /// Minutes, if each line were compared with each.
    #[test]
    fn many_lines_too_many_are_compared_soon() {
        let lines = |name: &str| (0..4_000).map(|at| format!("{name} {at}\n")).collect::<String>();
        assert_eq!(with_wildcards(&lines("a [..]"), &lines("b")), lines("b"));
        assert_eq!(as_saved(&lines("a"), "b\n"), "b\n");
        assert_eq!(as_saved(&"a\n".repeat(4_000), "a\nb\n"), "a\nb\n");
    }
}
