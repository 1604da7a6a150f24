//! Edits a JSON object as text, so that the bytes outside the edited part are preserved, including comments and
//! trailing commas. A comment between the elements of an array keeps its position, so after `remove-cluster` it can
//! stand above another entry.
//!
//! Each edit parses a [`blanked`] copy of the text, which has spaces in place of comments and trailing commas. The byte
//! offsets in that copy are those of the text itself. A `path` is a list of nested keys, such as `["server", "port"]`.
//!
//! jsonc-parser's editable tree (`cst`) is not suitable: it splits a one-line object into several lines, formats a new
//! key's colon in its own style, and cannot copy an entry verbatim.

use std::fmt;
use std::ops::Range;
use std::path::Path;

use jsonc_parser::ast::{Array, Object, ObjectProp, Value};
use jsonc_parser::common::Ranged;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};

use files::config::{ConfigError, blanked};

/// The text of a JSON object. If the text is not an object, edits have no effect.
pub(super) struct Document {
    text: String,
}

/// A range of the text, and its replacement.
struct Edit(Range<usize>, String);

impl Document {
    /// Checks that the text is an editable object. Successful deserialization does not prove that, because serde also
    /// accepts an array for a struct, and any value for an ignored key.
    pub(super) fn checked(path: &Path, text: &str) -> Result<Self, ConfigError> {
        parse(&blanked(text)).map_err(|message| ConfigError::Invalid(path.to_owned(), message))?;
        Ok(Self::new(text))
    }

    pub(super) fn new(text: &str) -> Self {
        Self { text: text.to_owned() }
    }

    /// Sets the value at `path`, and creates any missing objects on the way.
    pub(super) fn set(&mut self, path: &[&str], value: &serde_json::Value) {
        self.edit(|text, object| assignment(text, object, path, value));
    }

    /// Removes the property at `path`, with its comma.
    pub(super) fn remove(&mut self, path: &[&str]) {
        self.edit(|_, root| {
            let (key, parents) = path.split_last()?;
            let object = parents.iter().try_fold(root, |object, key| object.get_object(key))?;
            let properties = &object.properties;
            let index = properties.iter().position(|property| property.name.as_str() == *key)?;
            let removed = properties.get(index)?;
            let previous = index.checked_sub(1).and_then(|previous| properties.get(previous));
            let range = match (properties.get(index.saturating_add(1)), previous) {
                (Some(next), _) => removed.start()..next.start(),
                // The last property goes with the comma before it.
                (None, Some(previous)) => previous.end()..removed.end(),
                // The only property goes with everything else between the braces.
                (None, None) => object.start().saturating_add(1)..object.end().saturating_sub(1),
            };
            Some(Edit(range, String::new()))
        });
    }

    /// Returns the text of each element of the array at the top-level `key`.
    pub(super) fn elements(&self, key: &str) -> Vec<String> {
        let blanked = blanked(&self.text);
        let root = parse(&blanked).ok();
        let array = root.as_ref().and_then(|root| root.get_array(key));
        let elements = array.map(|array| array.elements.iter()).into_iter().flatten();
        elements.map(|element| element.text(&self.text).to_owned()).collect()
    }

    /// Replaces the elements of the array at the top-level `key`, and preserves the text between them. An empty array
    /// stays empty.
    pub(super) fn replace_elements(&mut self, key: &str, elements: &[String]) {
        self.edit(|text, object| {
            let array = object.get_array(key)?;
            let first = array.elements.first()?;
            let last = array.elements.last()?;
            let mut new = String::new();
            for (index, element) in elements.iter().enumerate() {
                new.push_str(element);
                if index.saturating_add(1) < elements.len() {
                    new.push_str(&separator(text, array, index)?);
                }
            }
            Some(Edit(first.start()..last.end(), new))
        });
    }

    /// Applies the edit that `find` returns, if any. `find` receives the text and its parsed object.
    fn edit(&mut self, find: impl FnOnce(&str, &Object<'_>) -> Option<Edit>) {
        let edit = parse(&blanked(&self.text)).ok().and_then(|root| find(&self.text, &root));
        if let Some(Edit(range, text)) = edit {
            self.text.replace_range(range, &text);
        }
    }
}

impl fmt::Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn parse(text: &str) -> Result<Object<'_>, String> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &ParseOptions::default());
    match parsed.map_err(|error| error.to_string())?.value {
        Some(Value::Object(object)) => Ok(object),
        Some(_) | None => Err("not a JSON object".to_owned()),
    }
}

/// Returns the edit that sets the value at `path` within `object`, or `None` if the text needs no change.
fn assignment(text: &str, object: &Object<'_>, path: &[&str], value: &serde_json::Value) -> Option<Edit> {
    let (key, rest) = path.split_first()?;
    match (object.get(key).map(|property| &property.value), rest) {
        (None, _) => insertion(text, object, key, &nested(rest, value)),
        (Some(Value::Object(inner)), [_, ..]) => assignment(text, inner, rest, value),
        (Some(old), _) if is_same(old.text(text), value) => None,
        (Some(old), _) => Some(Edit(old.start()..old.end(), nested(rest, value))),
    }
}

/// Returns whether the old text already has this value, in which case the file's spelling is kept. A number in quotes
/// counts as that number, so `"2225"` is the same as `2225`.
fn is_same(old: &str, value: &serde_json::Value) -> bool {
    let old = serde_json::from_str::<serde_json::Value>(old);
    old.is_ok_and(|old| old == *value || old.as_str() == Some(&value.to_string()))
}

/// Appends a property to the object, with the indentation and colon style of the last one.
fn insertion(text: &str, object: &Object<'_>, key: &str, value: &str) -> Option<Edit> {
    let key = serde_json::Value::from(key);
    let Some(last) = object.properties.last() else {
        return Some(Edit(object.start()..object.end(), format!("{{{key}: {value}}}")));
    };
    let indent = whitespace_before(text, last.start())?;
    let colon = colon(text, last)?;
    Some(Edit(last.end()..last.end(), format!(",{indent}{key}{colon}{value}")))
}

/// Serializes the value, wrapped in an object for each key of `path`. With the path `["a", "b"]`, the value 1 becomes
/// `{"a":{"b":1}}`.
fn nested(path: &[&str], value: &serde_json::Value) -> String {
    path.iter().rev().fold(value.clone(), |inner, key| serde_json::json!({ *key: inner })).to_string()
}

/// Returns the separator to put after the element at `index`.
///
/// If the old array has a separator at that place, it is kept. If the array grows, the new places repeat the first
/// separator. But if that one has a comment, or there is none, they get a comma and the indentation of the first
/// element.
fn separator(text: &str, array: &Array<'_>, index: usize) -> Option<String> {
    let separator_after = |at: usize| {
        let before = array.elements.get(at)?;
        let after = array.elements.get(at.saturating_add(1))?;
        text.get(before.end()..after.start())
    };
    match (separator_after(index), separator_after(0)) {
        (Some(own), _) => Some(own.to_owned()),
        (None, Some(first)) if has_no_comment(first) => Some(first.to_owned()),
        (None, _) => Some(format!(",{}", whitespace_before(text, array.elements.first()?.start())?)),
    }
}

fn whitespace_before(text: &str, at: usize) -> Option<&str> {
    let before = text.get(..at)?;
    before.get(before.trim_end().len()..)
}

/// Returns a property's colon with the whitespace around it, or the usual spelling if a comment stands there.
fn colon<'a>(text: &'a str, property: &ObjectProp<'_>) -> Option<&'a str> {
    let colon = text.get(property.name.end()..property.value.start())?;
    Some(if has_no_comment(colon) { colon } else { ": " })
}

/// Returns whether the text between two tokens is free of comments.
fn has_no_comment(text: &str) -> bool {
    text.trim_matches([' ', '\t', '\r', '\n', ',', ':']).is_empty()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::Document;

    fn set(text: &str, path: &[&str], value: &str) -> String {
        let mut document = Document::new(text);
        document.set(path, &value.into());
        document.to_string()
    }

    #[test]
    fn a_value_changes_and_nothing_else() {
        let odd = "{ \"b\" :\t1e2,\r\n  \"a\": {\"x\":\"\\u0031\" , \"y\" : [ ]} }\r\n\n";
        assert_eq!(set(odd, &["a", "x"], "2"), odd.replace("\"\\u0031\"", "\"2\""));
        assert_eq!(set(odd, &["a", "x"], "1"), odd);
        assert_eq!(set(odd, &["b"], "\"\\ü"), odd.replace("1e2", r#""\"\\ü""#));
    }

    #[test]
    fn comments_and_trailing_commas_stay_and_are_not_repeated() {
        let odd = "{ // \"a\": 1\n  # {\n  \"a\" /* : */ : \"2\", // ]\n}\n# end";
        assert_eq!(set(odd, &["a"], "3"), odd.replace("\"2\"", "\"3\""));
        assert_eq!(set(odd, &["b"], "3"), odd.replace("\"2\"", "\"2\",\n  \"b\": \"3\""));
        let mut document = Document::new(odd);
        document.set(&["a"], &2.into());
        assert_eq!(document.to_string(), odd, "2 in quotes means 2");

        let list = "{\"a\": [ # 0\n  0, # 1\n  1, # 2\n  2, # end\n ]}";
        for (new, expected) in [
            (&["7", "8", "9"][..], "{\"a\": [ # 0\n  7, # 1\n  8, # 2\n  9, # end\n ]}"),
            (&["7"], "{\"a\": [ # 0\n  7, # end\n ]}"),
            (&["6", "7", "8", "9"], "{\"a\": [ # 0\n  6, # 1\n  7, # 2\n  8,\n  9, # end\n ]}"),
        ] {
            let mut document = Document::new(list);
            document.replace_elements("a", &new.iter().map(ToString::to_string).collect::<Vec<_>>());
            assert_eq!(document.to_string(), expected);
        }
    }

    #[test]
    fn only_an_object_can_be_edited() {
        for text in [r#"{"ignored": "\ude00"}"#, r#"[["a", 1]]"#, ""] {
            assert!(Document::checked(Path::new("x"), text).is_err(), "{text}");
        }
        assert!(Document::checked(Path::new("x"), "{}").is_ok());
    }

    #[test]
    fn a_missing_key_comes_last_and_is_formatted_like_its_neighbours() {
        assert_eq!(set("{\n  \"a\" : 1\n}", &["b"], "2"), "{\n  \"a\" : 1,\n  \"b\" : \"2\"\n}");
        assert_eq!(set("{\"a\":1}", &["b", "c"], "2"), "{\"a\":1,\"b\":{\"c\":\"2\"}}");
        assert_eq!(set("{\"a\":{ }}", &["a", "c"], "2"), "{\"a\":{\"c\": \"2\"}}");
    }

    #[test]
    fn new_elements_have_the_old_separator() {
        for (before, after) in [
            ("{\"a\": [\n  {}\n]}", "{\"a\": [\n  1,\n  2,\n  3\n]}"),
            ("{\"a\":[{}]}", "{\"a\":[1,2,3]}"),
            ("{\"a\": [{}, {},{}] }", "{\"a\": [1, 2,3] }"),
        ] {
            let mut document = Document::new(before);
            document.replace_elements("a", &["1", "2", "3"].map(str::to_owned));
            assert_eq!(document.to_string(), after);
            assert_eq!(document.elements("a"), ["1", "2", "3"]);
        }
    }
}
