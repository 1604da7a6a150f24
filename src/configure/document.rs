//! A JSON object as text: single values change, and every other byte stays, comments and trailing commas included.
//!
//! jsonc-parser's own editable tree (`cst`) was tried. It breaks a one-line object into lines, writes a new key's colon
//! its own way, cannot copy an entry as it is written, and refuses a byte order mark.

use std::fmt;
use std::ops::Range;
use std::path::Path;

use jsonc_parser::ast::{Array, Object, ObjectProp, Value};
use jsonc_parser::common::Ranged;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};

use files::config::{ConfigError, blanked};

/// The text. If it is not a JSON object, every edit leaves it as it is.
pub(super) struct Document {
    /// Empty, or what some editors put before the text.
    byte_order_mark: &'static str,
    text: String,
}

/// A range of the text, and its new content.
struct Edit(Range<usize>, String);

const BYTE_ORDER_MARK: &str = "\u{feff}";

impl Document {
    /// The text of a file that must be an object. serde also takes a list for a struct, and any value for a key that it
    /// ignores: what it has read is not always something that can be edited.
    pub(super) fn of(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let document = Self::new(text);
        match parse(&blanked(&document.text)) {
            Ok(_) => Ok(document),
            Err(message) => Err(ConfigError::Invalid(path.to_owned(), message)),
        }
    }

    pub(super) fn new(text: &str) -> Self {
        match text.strip_prefix(BYTE_ORDER_MARK) {
            Some(rest) => Self { byte_order_mark: BYTE_ORDER_MARK, text: rest.to_owned() },
            None => Self { byte_order_mark: "", text: text.to_owned() },
        }
    }

    /// Sets the key at the end of the path, and adds the keys of the path that are missing.
    pub(super) fn set(&mut self, path: &[&str], value: &serde_json::Value) {
        self.edit(|text, object| setting(text, object, path, value));
    }

    /// Removes the key at the end of the path, with its comma.
    pub(super) fn remove(&mut self, path: &[&str]) {
        self.edit(|_, root| {
            let (key, above) = path.split_last()?;
            let object = above.iter().try_fold(root, |object, key| object.get_object(key))?;
            let properties = &object.properties;
            let index = properties.iter().position(|property| property.name.as_str() == *key)?;
            let removed = properties.get(index)?;
            let before = index.checked_sub(1).and_then(|before| properties.get(before));
            let range = match (properties.get(index.saturating_add(1)), before) {
                (Some(next), _) => removed.start()..next.start(),
                (None, Some(before)) => before.end()..removed.end(),
                (None, None) => object.start().saturating_add(1)..object.end().saturating_sub(1),
            };
            Some(Edit(range, String::new()))
        });
    }

    /// The texts of an array's elements.
    pub(super) fn elements(&self, key: &str) -> Vec<String> {
        let blanked = blanked(&self.text);
        let root = parse(&blanked).ok();
        let array = root.as_ref().and_then(|root| root.get_array(key));
        let elements = array.map(|array| array.elements.iter()).into_iter().flatten();
        elements.map(|element| element.text(&self.text).to_owned()).collect()
    }

    /// Replaces an array's elements. What stood between the old ones stands between the new ones.
    pub(super) fn replace_elements(&mut self, key: &str, elements: &[String]) {
        self.edit(|text, object| {
            let array = object.get_array(key)?;
            let (first, last) = (array.elements.first()?, array.elements.last()?);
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

    fn edit(&mut self, find: impl FnOnce(&str, &Object<'_>) -> Option<Edit>) {
        let edit = parse(&blanked(&self.text)).ok().and_then(|root| find(&self.text, &root));
        if let Some(Edit(range, text)) = edit {
            self.text.replace_range(range, &text);
        }
    }
}

impl fmt::Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.byte_order_mark, self.text)
    }
}

fn parse(text: &str) -> Result<Object<'_>, String> {
    match parse_to_ast(text, &CollectOptions::default(), &ParseOptions::default()) {
        Ok(parsed) => match parsed.value {
            Some(Value::Object(object)) => Ok(object),
            Some(_) | None => Err("not a JSON object".to_owned()),
        },
        Err(error) => Err(error.to_string()),
    }
}

fn setting(text: &str, object: &Object<'_>, path: &[&str], value: &serde_json::Value) -> Option<Edit> {
    let (key, rest) = path.split_first()?;
    match (object.get(key).map(|property| &property.value), rest) {
        (None, _) => insertion(text, object, key, &nested(rest, value)),
        (Some(Value::Object(inner)), [_, ..]) => setting(text, inner, rest, value),
        (Some(old), _) if is_same(old.text(text), value) => None,
        (Some(old), _) => Some(Edit(old.start()..old.end(), nested(rest, value))),
    }
}

/// Whether the old text has this value. It can be written in several ways, a number in quotes, too; that of the file stays.
fn is_same(old: &str, value: &serde_json::Value) -> bool {
    let old = serde_json::from_str::<serde_json::Value>(old);
    old.is_ok_and(|old| old == *value || old.as_str() == Some(&value.to_string()))
}

/// Adds a key after the object's last one, with the same indentation and colon.
fn insertion(text: &str, object: &Object<'_>, key: &str, value: &str) -> Option<Edit> {
    let key = serde_json::Value::from(key);
    let Some(last) = object.properties.last() else {
        return Some(Edit(object.start()..object.end(), format!("{{{key}: {value}}}")));
    };
    let (indent, colon) = (blanks_before(text, last.start())?, colon(text, last)?);
    Some(Edit(last.end()..last.end(), format!(",{indent}{key}{colon}{value}")))
}

/// The value, inside the objects that lead to it.
fn nested(path: &[&str], value: &serde_json::Value) -> String {
    path.iter().rev().fold(value.clone(), |inner, key| serde_json::json!({ *key: inner })).to_string()
}

/// The text after the element of this number. Comments are not repeated.
fn separator(text: &str, array: &Array<'_>, index: usize) -> Option<String> {
    let between = |at: usize| {
        let (before, after) = (array.elements.get(at)?, array.elements.get(at.saturating_add(1))?);
        text.get(before.end()..after.start())
    };
    match (between(index), between(0)) {
        (Some(own), _) => Some(own.to_owned()),
        (None, Some(other)) if is_plain(other) => Some(other.to_owned()),
        (None, _) => Some(format!(",{}", blanks_before(text, array.elements.first()?.start())?)),
    }
}

fn blanks_before(text: &str, at: usize) -> Option<&str> {
    let before = text.get(..at)?;
    before.get(before.trim_end().len()..)
}

fn colon<'a>(text: &'a str, property: &ObjectProp<'_>) -> Option<&'a str> {
    let colon = text.get(property.name.end()..property.value.start())?;
    Some(if is_plain(colon) { colon } else { ": " })
}

/// Whether there is no comment in it.
fn is_plain(text: &str) -> bool {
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
        let odd = "\u{feff}{ \"b\" :\t1e2,\r\n  \"a\": {\"x\":\"\\u0031\" , \"y\" : [ ]} }\r\n\n";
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
            assert!(Document::of(Path::new("x"), text).is_err(), "{text}");
        }
        assert!(Document::of(Path::new("x"), "\u{feff}{}").is_ok());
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
