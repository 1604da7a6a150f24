//! A lenient JSON reader for hand-written configuration files.
//!
//! Comments, trailing commas, and values of the wrong type whose meaning is clear are accepted with a warning.

mod blank;
mod spelling;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use jsonc_parser::ast::Value;
use jsonc_parser::common::Ranged;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};
use serde::de::DeserializeOwned;

use super::warning::{Warning, WarningKind};
use crate::{is_unexpanded, json_error};

pub use blank::blanked;

/// A file's text, and its translation to strict JSON.
pub(super) struct Lenient<'a> {
    original: &'a str,
    /// The text with spaces in place of comments and trailing commas. Its byte offsets are those of `original`.
    blanked: String,
    /// The strict JSON: `blanked`, with the values of the wrong type replaced.
    json: String,
    /// The problems found so far, each with its byte offset in `original`.
    problems: Vec<(usize, WarningKind)>,
}

/// The settings whose value is accepted as a number in quotes. Each is given by its path, the keys that lead to it
/// without array indexes. For example, `["servers", "port"]` stands for the `port` of every element of `servers`.
const NUMBERS: &[&[&str]] = &[
    &["servers", "port"],
    &["scard", "port"],
    &["server", "port"],
    &["client", "create_object_minimum_nodes"],
    &["clusters", "cluster", "servers", "port"],
];

/// The paths of all settings whose value is `"yes"` or `"no"`.
const SWITCHES: &[&[&str]] = &[
    &["servers", "enable"],
    &["servers", "server_ssl"],
    &["servers", "e2e_encryption", "enable"],
    &["scard", "enable"],
];

impl<'a> Lenient<'a> {
    /// Translates a text to strict JSON. Syntax errors are left for [`Self::parse`] to report.
    pub(super) fn read(original: &'a str) -> Self {
        let (blanked, mut problems) = blank::blank(original);
        let mut json = blanked.clone();
        let mut replacements = mistyped_values(&blanked);
        // Replace from the end, because each replacement shifts the offsets after it.
        replacements.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
        for (range, kind) in replacements {
            json.replace_range(range.clone(), &kind.replacement());
            problems.push((range.start, kind));
        }
        Self { original, blanked, json, problems }
    }

    /// Deserializes the text. Unknown keys are ignored, and those that look misspelt produce a warning.
    ///
    /// # Errors
    ///
    /// Returns a message with the invalid key and its position. Text after the final bracket is an error too.
    pub(super) fn parse<T: DeserializeOwned>(&mut self) -> Result<T, String> {
        let mut json = serde_json::Deserializer::from_str(&self.json);
        let mut unknown = BTreeSet::new();
        let mut record_unknown = |path: serde_ignored::Path<'_>| {
            tracing::debug!(key = %path, "ignored");
            unknown.insert(keys(&path));
        };
        let deserializer = serde_ignored::Deserializer::new(&mut json, &mut record_unknown);
        let parsed = serde_path_to_error::deserialize(deserializer)
            .map_err(|error| json_error(&self.json, error.inner(), &error))?;
        json.end().map_err(|error| {
            json_error(&self.json, &error, &format!("{error}: nothing may follow the last closing bracket"))
        })?;
        self.warn_about_misspellings(&unknown);
        Ok(parsed)
    }

    /// Adds warnings about unknown keys, whose paths are in `unknown`, about values that are not among their
    /// setting's choices, and about file names that begin with `~/`.
    fn warn_about_misspellings(&mut self, unknown: &BTreeSet<Vec<String>>) {
        let Some(root) = syntax_tree(&self.blanked) else { return };
        self.problems.extend(unexpanded_paths(&root).into_iter().map(|start| (start, WarningKind::Tilde)));
        for path in unknown.iter().take(MAX_UNKNOWN) {
            let path: Vec<&str> = path.iter().map(String::as_str).collect();
            let Some(kind) = spelling::unknown_key(&path) else { continue };
            visit(&root, &path, &mut |value| self.problems.push((value.start(), kind.clone())));
        }
        for (path, choices) in spelling::CHOICES {
            visit(&root, path, &mut |value| {
                let kind =
                    value.as_string_lit().and_then(|text| spelling::unknown_value(&text.value, choices));
                self.problems.extend(kind.map(|kind| (value.start(), kind)));
            });
        }
    }

    /// Returns the text as strict JSON.
    pub(super) fn json(&self) -> &str {
        &self.json
    }

    /// Adds a warning about an element of the top-level array `key`.
    pub(super) fn warn_about_element(&mut self, key: &str, index: usize, kind: WarningKind) {
        let start = match syntax_tree(&self.blanked) {
            Some(Value::Object(root)) => {
                root.get_array(key).and_then(|array| array.elements.get(index)).map(Ranged::start)
            }
            _ => None,
        };
        self.problems.push((start.unwrap_or_default(), kind));
    }

    /// Returns the warnings in file order. A problem that occurs several times gets one warning, at its first position.
    pub(super) fn warnings(mut self, path: &Path) -> Vec<Warning> {
        self.problems.sort_by_key(|(at, _)| *at);
        let mut warnings: Vec<Warning> = Vec::new();
        for (at, kind) in self.problems {
            match warnings.iter_mut().find(|warning| warning.kind == kind) {
                Some(warning) => warning.repeated = warning.repeated.saturating_add(1),
                None => {
                    let (line, column) = position(self.original, at);
                    warnings.push(Warning { path: path.to_owned(), line, column, kind, repeated: 0 });
                }
            }
        }
        warnings
    }
}

/// Parses a configuration file leniently. `path` appears in the warnings.
///
/// # Errors
///
/// Fails if the text is not JSON, or the setting named in the message is missing or invalid.
pub fn read<T: DeserializeOwned>(path: &Path, text: &str) -> Result<(T, Vec<Warning>), String> {
    let mut lenient = Lenient::read(text);
    Ok((lenient.parse()?, lenient.warnings(path)))
}

/// The limit on unknown keys to check for misspellings. Each check searches the whole file.
const MAX_UNKNOWN: usize = 200;

/// Returns the keys in a path, without array indexes.
fn keys(path: &serde_ignored::Path<'_>) -> Vec<String> {
    use serde_ignored::Path::{Map, NewtypeStruct, NewtypeVariant, Root, Seq, Some};
    match path {
        Root => Vec::new(),
        Map { parent, key } => [keys(parent), vec![key.clone()]].concat(),
        Seq { parent, .. } | Some { parent } | NewtypeStruct { parent } | NewtypeVariant { parent } => {
            keys(parent)
        }
    }
}

/// Finds the values of the wrong type, with their byte ranges.
fn mistyped_values(json: &str) -> Vec<(Range<usize>, WarningKind)> {
    let Some(root) = syntax_tree(json) else { return Vec::new() };
    let mut found = Vec::new();
    for (paths, detect) in [(NUMBERS, quoted_number as fn(&Value<'_>) -> _), (SWITCHES, boolean_switch)] {
        for path in paths {
            visit(&root, path, &mut |value| {
                found.extend(detect(value).map(|kind| (value.start()..value.end(), kind)));
            });
        }
    }
    found
}

/// Returns the byte offsets of the strings that only a shell would expand to a path.
fn unexpanded_paths(value: &Value<'_>) -> Vec<usize> {
    match value {
        Value::StringLit(text) if is_unexpanded(&*text.value) => vec![value.start()],
        Value::Array(array) => array.elements.iter().flat_map(unexpanded_paths).collect(),
        Value::Object(object) => {
            object.properties.iter().flat_map(|it| unexpanded_paths(&it.value)).collect()
        }
        _ => Vec::new(),
    }
}

fn syntax_tree(json: &str) -> Option<Value<'_>> {
    parse_to_ast(json, &CollectOptions::default(), &ParseOptions::default()).ok()?.value
}

/// Visits the values at a path, descending into every element of any array along it.
fn visit(value: &Value<'_>, path: &[&str], visitor: &mut dyn FnMut(&Value<'_>)) {
    match (value, path) {
        (Value::Array(array), [_, ..]) => {
            array.elements.iter().for_each(|element| visit(element, path, visitor));
        }
        (Value::Object(object), [key, rest @ ..]) => {
            let named = object.properties.iter().filter(|property| property.name.as_str() == *key);
            named.for_each(|property| visit(&property.value, rest, visitor));
        }
        (value, []) => visitor(value),
        (_, [_, ..]) => {}
    }
}

fn quoted_number(value: &Value<'_>) -> Option<WarningKind> {
    let number: u32 = value.as_string_lit()?.value.parse().ok()?;
    Some(WarningKind::Quoted(number))
}

fn boolean_switch(value: &Value<'_>) -> Option<WarningKind> {
    Some(WarningKind::Boolean(value.as_boolean_lit()?.value))
}

/// Converts a byte offset to a line and a column. Both start at 1, and columns count characters.
fn position(text: &str, at: usize) -> (usize, usize) {
    let before = text.get(..at).unwrap_or_default();
    let start = before.rfind('\n').map_or(0, |end| end.saturating_add(1));
    let column = before.get(start..).unwrap_or_default().chars().count();
    (before.matches('\n').count().saturating_add(1), column.saturating_add(1))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::Lenient;

    fn warned(text: &str) -> Vec<String> {
        let warnings = Lenient::read(text).warnings(Path::new("x"));
        warnings.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn values_of_the_wrong_type_are_converted_where_the_type_is_known() {
        let text = r#"{"servers": [{"port": "2225", "enable": true, "name": "1"}, {"enable": false}],
            "port": "1", "enable": true, "scard": {"enable": "no", "port": "no"}}"#;
        let expected =
            text.replace("\"2225\"", "2225").replacen("true", "\"yes\"", 1).replace("false", "\"no\"");
        assert_eq!(Lenient::read(text).json(), expected);
        assert_eq!(
            warned(text),
            [
                "x: line 1, column 23: \"2225\" should be a number, without quotes",
                "x: line 1, column 41: true should be \"yes\"",
                "x: line 1, column 72: false should be \"no\"",
            ]
        );
    }

    #[test]
    fn equal_problems_are_reported_once() {
        let text = "// ä\n{ /* ä */ # x\n\"servers\": [{\"port\": \"1\"}, {\"port\": \"1\"},], }\n";
        assert_eq!(
            warned(text),
            [
                "x: line 1, column 1: a comment is not JSON; it is ignored (3 in all)",
                "x: line 3, column 22: \"1\" should be a number, without quotes (2 in all)",
                "x: line 3, column 41: a comma before a closing bracket is not JSON; it is ignored (2 in all)",
            ]
        );
    }

    #[test]
    fn strict_json_is_unchanged() {
        for text in [
            include_str!("../../../../../config/cloudhsm_client.cfg"),
            "{",
            "",
            "{\"a\": \"//\"}",
            "[1 2]",
            "'",
        ] {
            assert_eq!(Lenient::read(text).json(), text);
            assert_eq!(warned(text), [""; 0], "{text}");
        }
    }
}
