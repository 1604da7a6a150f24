//! The `<attribute-id>` argument, which is an attribute's number or name.

use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError, attribute_number};
use protocol::attribute::{ALL_ATTRIBUTES, Attribute};

/// An attribute that can be read.
pub(in crate::tools::cmu) const ATTRIBUTE: Argument = Argument::word("attribute-id", Kind::Attribute);

/// An attribute that can be set.
pub(in crate::tools::cmu) const SETTABLE: Argument = Argument::word("attribute-id", Kind::SettableAttribute);

/// The attributes that `getAttribute` should show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum AttributeSelection {
    One(Attribute),
    All,
}

/// Parses the [`ATTRIBUTE`] argument.
pub(in crate::tools::cmu) fn parse_selection(
    args: &ParsedArgs<'_>,
) -> Result<AttributeSelection, UsageError> {
    if given_number(args, &ATTRIBUTE) == Some(ALL_ATTRIBUTES) {
        Ok(AttributeSelection::All)
    } else {
        parse_single(args, &ATTRIBUTE).map(AttributeSelection::One)
    }
}

/// Parses the [`SETTABLE`] argument. The HSM decides whether the attribute can really be set.
pub(in crate::tools::cmu) fn parse_settable(args: &ParsedArgs<'_>) -> Result<Attribute, UsageError> {
    parse_single(args, &SETTABLE)
}

/// Parses the name or the number of one attribute, such as `OBJ_ATTR_LABEL`, `label` or `3`.
fn parse_single(args: &ParsedArgs<'_>, argument: &Argument) -> Result<Attribute, UsageError> {
    let word = args.word(argument)?;
    let expected = "the number or name of one attribute (see listAttributes)";
    let attribute = given_number(args, argument).and_then(Attribute::numbered);
    attribute.ok_or_else(|| args.invalid(argument, word, expected))
}

/// Returns the number that the argument gives, either by a name or in digits.
fn given_number(args: &ParsedArgs<'_>, argument: &Argument) -> Option<u32> {
    attribute_number(args.word(argument).ok()?).or_else(|| args.number(argument).ok())
}

#[cfg(test)]
mod tests {
    use super::{ALL_ATTRIBUTES, ATTRIBUTE, Attribute, AttributeSelection, ParsedArgs, SETTABLE};
    use super::{parse_selection, parse_settable};
    use crate::tools::grammar::{Layout, UsageError};
    use protocol::attribute::ALL_ATTRIBUTES_NAME;

    fn set(word: &str) -> Result<Attribute, UsageError> {
        parse_settable(&ParsedArgs::read(Layout::InOrder, &[SETTABLE], word)?)
    }

    fn get(word: &str) -> Result<AttributeSelection, UsageError> {
        parse_selection(&ParsedArgs::read(Layout::InOrder, &[ATTRIBUTE], word)?)
    }

    #[test]
    fn an_attribute_is_given_by_name_or_number() {
        for expected in Attribute::ALL {
            for word in [expected.name().to_owned(), expected.number().to_string()] {
                assert_eq!(set(&word), Ok(*expected), "{word}");
                assert_eq!(get(&word), Ok(AttributeSelection::One(*expected)), "{word}");
            }
        }
    }

    #[test]
    fn all_attributes_can_be_read_but_not_set() {
        for word in [ALL_ATTRIBUTES_NAME.to_owned(), ALL_ATTRIBUTES.to_string()] {
            assert_eq!(get(&word), Ok(AttributeSelection::All));
            assert!(set(&word).is_err());
        }
    }

    #[test]
    fn other_words_are_rejected() {
        for word in ["OBJ_ATTR_", "OBJ_ATTR_LABE", "ATTR_LABEL", "OBJ_ATTR_3", "+3", "4", "4294967296", ""] {
            assert!(set(word).is_err(), "{word}");
            assert!(get(word).is_err(), "{word}");
        }
    }
}
