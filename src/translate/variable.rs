//! Shell variables inside the text of a command.
//!
//! The script parsers replace each variable, such as `$PIN`, with a *marker*: the variable's name between the two
//! [`MARKS`]. The old tools' own parsers can then split the line, and no character of the user's text is ever mistaken
//! for shell syntax. With ‹ and › for the marks, `loginHSM CU bob $PIN` becomes `loginHSM CU bob ‹PIN›`.

/// The characters that open and close a marker, from Unicode's private use area. A script that contains them is not
/// translated.
pub(super) const MARKS: [char; 2] = [OPENING_MARK, CLOSING_MARK];
const OPENING_MARK: char = '\u{e000}';
const CLOSING_MARK: char = '\u{e001}';

/// The argument with which `printf` treats a value as `echo -e "… $PIN"` does: `printf %b "$PIN"`.
pub(super) const LIKE_ECHO_E: &str = "%b";
/// The argument with which `printf` takes a value as its format, as `printf "… $PIN"` does: `printf -- "$PIN"`.
pub(super) const LIKE_PRINTF_FORMAT: &str = "--";

/// A part of a text that contains markers.
#[derive(Clone, Copy)]
pub(super) enum Piece<'a> {
    Literal(&'a str),
    Variable(Expansion<'a>),
}

/// A variable, as it reaches the tool.
#[derive(Clone, Copy)]
pub(super) struct Expansion<'a> {
    /// The variable's name, such as `PIN` or `1`.
    pub(super) name: &'a str,
    /// `None` if the value reaches the tool unchanged. If the old script interprets the backslashes in the value, the
    /// new script passes it through `printf`, with this first argument: [`LIKE_ECHO_E`] or [`LIKE_PRINTF_FORMAT`].
    pub(super) format: Option<&'a str>,
}

/// Returns the marker for a variable.
pub(super) fn marker(name: &str) -> String {
    format!("{OPENING_MARK}{name}{CLOSING_MARK}")
}

/// Records in each marker that its value passes through `printf FORMAT`. With the format `%b`, `‹PIN›` becomes
/// `‹%b:PIN›`, which the new script has as `"$(printf %b "$PIN")"`.
pub(super) fn through_printf(text: &str, format: &str) -> String {
    text.replace(OPENING_MARK, &format!("{OPENING_MARK}{format}:"))
}

/// Splits a text into its literal parts and its variables.
pub(super) fn pieces(text: &str) -> impl Iterator<Item = Piece<'_>> {
    // Splitting at the marks gives literal text at the even positions, and the content of a marker at the odd ones.
    let piece = |(at, part): (usize, _)| match (at % 2, str::split_once(part, ':')) {
        (0, _) => Piece::Literal(part),
        (_, Some((format, name))) => Piece::Variable(Expansion { name, format: Some(format) }),
        (_, None) => Piece::Variable(Expansion { name: part, format: None }),
    };
    text.split(MARKS).enumerate().filter(|(_, part)| !part.is_empty()).map(piece)
}

pub(super) fn expansions(text: &str) -> impl Iterator<Item = Expansion<'_>> {
    pieces(text).filter_map(|piece| match piece {
        Piece::Variable(expansion) => Some(expansion),
        Piece::Literal(_) => None,
    })
}

pub(super) fn has_variable(text: &str) -> bool {
    text.contains(MARKS)
}

/// Replaces each variable in the text with the result of `value`.
pub(super) fn substitute<'a>(text: &'a str, mut value: impl FnMut(Expansion<'a>) -> String) -> String {
    let piece = |piece| match piece {
        Piece::Literal(literal) => literal.to_owned(),
        Piece::Variable(expansion) => value(expansion),
    };
    pieces(text).map(piece).collect()
}

/// Returns a shell word that has the variables of the text, but an `x` in place of each literal part, which may be a
/// secret. For example, `secret$N` becomes `x"$N"`.
pub(super) fn redacted_word(text: &str) -> String {
    let piece = |piece| match piece {
        Piece::Literal(_) => "x".to_owned(),
        Piece::Variable(expansion) => Expansion::in_shell(expansion),
    };
    pieces(text).map(piece).collect()
}

/// Returns whether this is a valid name for a shell variable.
pub(super) fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(is_name_character)
}

pub(super) fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

impl Expansion<'_> {
    /// Renders the expansion as one quoted shell word.
    pub(super) fn in_shell(self) -> String {
        let Self { name, format } = self;
        // A positional parameter with several digits needs braces, as in `${10}`.
        let needs_braces = name.len() > 1 && !is_identifier(name);
        let word = if needs_braces { format!("\"${{{name}}}\"") } else { format!("\"${name}\"") };
        match format {
            Some(format) => format!("\"$(printf {format} {word})\""),
            None => word,
        }
    }
}
