//! Finds and replaces the addresses of HSMs in output. A Markdown page shows the addresses of its author's cluster,
//! which differ from those of this run. An HSM's name, as in `server 0(hsm-a)`, counts as an address, too.

use std::collections::HashSet;
use std::net::Ipv4Addr;
use std::ops::Range;

use crate::transcript::compare::part::words;
use crate::transcript::compare::whole::{Change, removed_lines};

/// Returns the printed line with each HSM's address replaced by the corresponding address in the line that the page
/// shows: the first by the first, and so on. Returns `None` if the two lines differ in their number of addresses, or
/// have none. An address that is not among `hsms`, such as one in a key's label, stays.
pub(crate) fn readdressed(printed: &str, shown: &str, hsms: &[String]) -> Option<String> {
    let in_printed = addresses(printed);
    let in_shown = addresses(shown);
    if in_printed.is_empty() || in_printed.len() != in_shown.len() {
        return None;
    }
    let mut line = printed.to_owned();
    // Replace from the right, so that the remaining ranges stay valid.
    for (printed_range, shown_range) in in_printed.into_iter().zip(in_shown).rev() {
        if hsms.iter().any(|hsm| Some(hsm.as_str()) == printed.get(printed_range.clone())) {
            line.replace_range(printed_range, shown.get(shown_range)?);
        }
    }
    Some(line)
}

/// Detects a transcript that was saved on another cluster. Returns the number of the first expected line that names
/// none of `hsms`, but was printed with the address of one of them, and otherwise with the same words. `start` is the
/// number of the line at which the changes begin.
pub(crate) fn first_foreign_address(start: usize, changes: &[Change], hsms: &[String]) -> Option<usize> {
    let names_hsm = |line: &str| {
        addresses(line).into_iter().any(|at| hsms.iter().any(|hsm| line.get(at.clone()) == Some(hsm)))
    };

    let mut printed = HashSet::new();
    for change in changes {
        if let Change::Added(text) = change {
            printed.extend(text.lines().filter(|line| names_hsm(line)).map(without_addresses));
        }
    }
    if printed.is_empty() {
        return None;
    }

    let is_foreign =
        |(_, line): &(usize, &str)| !names_hsm(line) && printed.contains(&without_addresses(line));
    removed_lines(start, changes).into_iter().find(is_foreign).map(|(number, _)| number)
}

/// Returns the words of a line, with `*` in place of each address.
fn without_addresses(line: &str) -> String {
    let mut rest = line.to_owned();
    for address in addresses(line).into_iter().rev() {
        rest.replace_range(address, "*");
    }
    words(&rest)
}

/// Returns the byte ranges of a line's IPv4 addresses, and of the names in parentheses after a number, as in
/// `server 0(name)`.
fn addresses(line: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    let mut start = 0;
    let is_separator = |character: char| !character.is_ascii_digit() && character != '.';
    for piece in line.split_inclusive(is_separator) {
        let end = start + piece.len();
        let number = piece.trim_end_matches(is_separator).trim_end_matches('.');
        // A name in parentheses may itself be an IPv4 address, and must not be found twice.
        let is_new = found.last().is_none_or(|last| last.end <= start);
        if is_new && number.parse::<Ipv4Addr>().is_ok() {
            found.push(start..start + number.len());
        } else if is_new && piece.ends_with('(') && number.parse::<u8>().is_ok() {
            let name = line.get(end..).and_then(|rest| rest.find(')'));
            found.extend(name.map(|length| end..end + length));
        }
        start = end;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::readdressed;

    #[test]
    fn only_the_addresses_of_hsms_are_replaced() {
        let hsms = ["127.0.1.1".to_owned(), "127.0.1.2".to_owned()];
        for (printed, shown, expected) in [
            ("on server 0(127.0.1.1):", "on server 0(hsm-a):", Some("on server 0(hsm-a):")),
            ("0(127.0.1.1), 1(127.0.1.2).", "0(<ip>), 1(10.0.0.2).", Some("0(<ip>), 1(10.0.0.2).")),
            ("HSM 127.0.1.1.", "HSM 10.0.0.1.", Some("HSM 10.0.0.1.")),
            ("label 10.0.0.1", "label 10.0.0.2", Some("label 10.0.0.1")),
            ("6(o)", "6(s)", Some("6(o)")),
            ("server 0(127.0.1.1)", "server 0", None),
        ] {
            assert_eq!(readdressed(printed, shown, &hsms).as_deref(), expected);
        }
    }
}
