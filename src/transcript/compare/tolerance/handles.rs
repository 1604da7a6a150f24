//! Tolerates any order in the lists of key handles that `findKey` and `findAllKeys` print. AWS's HSMs list the handles
//! in no particular order, so a Markdown page may show another order than this run prints.

/// Returns the printed text, with each list replaced by the page's list that has the same handles. A list may span
/// several lines.
pub(crate) fn in_shown_order(expected: &str, printed: &str) -> String {
    let expected: Vec<&str> = expected.split_inclusive('\n').collect();
    let lists = expected.chunk_by(|one, other| is_list(one) && is_list(other)).map(<[_]>::concat);
    // Each list of the page, as its sorted handles and its text.
    let shown: Vec<(Vec<String>, String)> =
        lists.filter(|text| is_list(text)).map(|text| (handles(&text), text)).collect();
    // The index in `shown` just past the last list that has matched.
    let mut next = 0;
    let printed: Vec<&str> = printed.split_inclusive('\n').collect();
    let mut reordered = String::new();
    for text in printed.chunk_by(|one, other| is_list(one) && is_list(other)).map(<[_]>::concat) {
        let handles = handles(&text);
        // Each server has a list, and the page may omit some of the lists. Prefer the page's lists below the last
        // match, in order. If none of them has these handles, reuse the nearest earlier list that does.
        let found = (next..shown.len())
            .chain((0..next).rev())
            .find_map(|at| Some((at, shown.get(at).filter(|(it, _)| *it == handles)?)));
        if let Some((at, (_, list))) = found {
            next = at + 1;
            reordered.push_str(list);
        } else {
            reordered.push_str(&text);
        }
    }
    reordered
}

/// Returns whether a text consists of handles. A handle may have a suffix such as `(o)` for an owned key, or `(s)` for
/// a shared key.
fn is_list(text: &str) -> bool {
    let is_handle = |word: &String| word.trim_end_matches(['(', 'o', 's', ')']).parse::<u64>().is_ok();
    let handles = handles(text);
    !handles.is_empty() && handles.iter().all(is_handle)
}

/// Returns the entries of a list, sorted.
fn handles(text: &str) -> Vec<String> {
    let words = text.split(|it: char| it == ',' || it.is_whitespace()).filter(|word| !word.is_empty());
    let mut handles: Vec<String> = words.map(str::to_owned).collect();
    handles.sort_unstable();
    handles
}
