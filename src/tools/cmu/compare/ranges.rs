//! Formats lists of numbers as ranges.

/// Formats ascending numbers as, for example, `0-2,5`.
pub(in crate::tools::cmu) fn format_ranges(numbers: impl IntoIterator<Item = usize>) -> String {
    let mut runs: Vec<(usize, usize)> = Vec::new();
    for number in numbers {
        match runs.last_mut() {
            Some((_, last)) if last.saturating_add(1) == number => *last = number,
            Some(_) | None => runs.push((number, number)),
        }
    }
    let shown = runs.into_iter().map(|(first, last)| match last.saturating_sub(first) {
        0 => first.to_string(),
        1 => format!("{first},{last}"),
        _ => format!("{first}-{last}"),
    });
    shown.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::format_ranges;

    #[test]
    fn consecutive_numbers_form_a_range() {
        assert_eq!(format_ranges([0, 1, 2, 5, 7, 8]), "0-2,5,7,8");
        assert_eq!(format_ranges([]), "");
    }
}
