//! A strict parser for the subset of OpenMetrics text that `hsmd` writes.

use std::collections::{BTreeMap, BTreeSet};

/// A parsed metrics page.
pub(crate) struct Page(BTreeMap<String, u64>);

/// A family whose samples are being read.
struct Family<'a> {
    name: &'a str,
    kind: &'a str,
}

impl Page {
    /// Parses a page, and panics at the first invalid line.
    pub(crate) fn read(text: &str) -> Self {
        let lines = text.strip_suffix("# EOF\n").unwrap_or_else(|| panic!("no end: {text}"));
        assert!(lines.ends_with('\n') && !lines.contains("\n\n"), "{text}");
        let mut samples = BTreeMap::new();
        let mut families = BTreeSet::new();
        let mut lines = lines.lines().peekable();
        while let Some(help) = lines.next() {
            let family = family(help, lines.next().unwrap_or_default());
            assert!(families.insert(family.name.to_owned()), "{help} comes twice");
            while let Some(line) = lines.next_if(|line| !line.starts_with('#')) {
                let (sample, value) = sample(line, &family);
                assert!(samples.insert(sample.to_owned(), value).is_none(), "{line} comes twice");
            }
        }
        Self(samples)
    }

    /// Returns the names of all samples, without their labels.
    pub(crate) fn names(&self) -> BTreeSet<&str> {
        self.0.keys().filter_map(|sample| Some(sample.split_once('{')?.0)).collect()
    }

    /// Returns the value of the sample with this exact name and labels.
    #[track_caller]
    pub(crate) fn value(&self, sample: &str) -> u64 {
        *self.0.get(sample).unwrap_or_else(|| panic!("no {sample} in {:?}", self.0))
    }

    /// Returns each HSM's value of a metric that has no operation label.
    pub(crate) fn each(&self, name: &str) -> Vec<u64> {
        let start = format!("{name}{{hsm=\"hsm-");
        self.0.iter().filter(|(sample, _)| sample.starts_with(&start)).map(|(_, value)| *value).collect()
    }

    /// Returns each HSM's count of requests with this operation and outcome.
    pub(crate) fn requests(&self, operation: &str, outcome: &str) -> Vec<u64> {
        let end = format!(",operation=\"{operation}\",outcome=\"{outcome}\"}}");
        self.0.iter().filter(|(sample, _)| sample.ends_with(&end)).map(|(_, value)| *value).collect()
    }
}

fn family<'a>(help: &'a str, kind: &'a str) -> Family<'a> {
    let (name, text) = help.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')).expect(help);
    let kind = kind.strip_prefix(&format!("# TYPE {name} ")).expect(kind);
    assert!(is_name(name) && name.starts_with("hsmd_"), "{help}");
    assert!(text.ends_with('.') && !text.contains('\\'), "{help}");
    assert!(["counter", "gauge"].contains(&kind), "{name} {kind}");
    assert!(!name.ends_with("_total"), "{help}");
    Family { name, kind }
}

fn sample<'a>(line: &'a str, family: &Family<'_>) -> (&'a str, u64) {
    let (sample, value) = line.rsplit_once(' ').expect(line);
    let (name, labels) = sample.split_once('{').expect(line);
    let suffix = if family.kind == "counter" { "_total" } else { "" };
    assert_eq!(name, format!("{}{suffix}", family.name), "{line}");
    let mut names = BTreeSet::new();
    for label in labels.strip_suffix('}').expect(line).split(',') {
        let (name, value) = label.split_once('=').expect(line);
        let value = value.strip_circumfix('"', '"').expect(line);
        assert!(is_name(name) && names.insert(name), "{line}");
        assert!(value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte)), "{line}");
    }
    let value = value.parse().expect(line);
    assert!(!name.ends_with("_info") || value == 1, "{line}");
    (sample, value)
}

fn is_name(name: &str) -> bool {
    let is_letter = |byte: u8| byte.is_ascii_lowercase() || byte == b'_';
    name.bytes().next().is_some_and(is_letter) && name.bytes().all(is_letter)
}
