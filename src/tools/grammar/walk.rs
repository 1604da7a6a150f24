//! Steps through the words of a line, assigning each to an argument and tracking which arguments may follow.

use super::{Argument, Kind, Layout, Need};

/// The parser's state after the words consumed so far.
pub(super) struct Walk {
    layout: Layout,
    pub(super) arguments: &'static [Argument],
    /// The arguments that may still follow. If their order is free, that is all of them.
    rest: &'static [Argument],
    /// The argument whose flag was the last word, and whose value comes next.
    pub(super) pending: Option<&'static Argument>,
    /// The arguments that the line has had so far.
    given: Vec<&'static Argument>,
}

/// The role of a word.
#[derive(Clone, Copy, Debug)]
pub(super) enum WordRole {
    Flag(&'static Argument),
    Value(&'static Argument),
    /// A word that belongs to no argument.
    Stray,
}

/// The arguments that could come next.
pub(super) enum Next {
    /// The value of this argument.
    Value(&'static Argument),
    /// The first of these arguments or, if their order is free, any of them.
    Arguments(Vec<&'static Argument>),
}

impl Walk {
    pub(super) fn new(layout: Layout, arguments: &'static [Argument]) -> Self {
        Self { layout, arguments, rest: arguments, pending: None, given: Vec::new() }
    }

    /// Consumes the next word, and returns its role.
    pub(super) fn take(&mut self, word: &str) -> WordRole {
        if let Some(argument) = self.pending.take() {
            // A flag in place of a value, as in `-out -wk`, means that the value was omitted. A password, however, may
            // look like a flag.
            let is_omitted = self.layout == Layout::ByFlag
                && !argument.kind.is_secret()
                && matches!(find_flag(self.arguments, word), WordRole::Flag(_));
            if !is_omitted {
                return WordRole::Value(argument);
            }
        }
        let role = match self.layout {
            Layout::InOrder => self.take_in_order(word),
            Layout::ByFlag => find_flag(self.arguments, word),
        };
        match role {
            WordRole::Flag(argument) => {
                let takes_value = argument.kind != Kind::Switch;
                self.pending = takes_value.then_some(argument);
                self.given.push(argument);
            }
            WordRole::Value(argument) => self.given.push(argument),
            WordRole::Stray => {}
        }
        role
    }

    /// Assigns a word to the next argument in the order of the declarations. An argument with a flag is skipped if the
    /// word is not that flag. For example, in `[-k] <key-handle>`, the word `7` skips `-k` and is the handle.
    fn take_in_order(&mut self, word: &str) -> WordRole {
        if let Some(option) = self.open_options().into_iter().find(|it| it.flag == Some(word)) {
            // Only the options that are declared after this one are still suggested.
            let after =
                self.rest.iter().position(|argument| argument.is(option)).map_or(0, |index| index + 1);
            self.rest = self.rest.get(after..).unwrap_or_default();
            return WordRole::Flag(option);
        }
        while let Some((argument, rest)) = self.rest.split_first() {
            self.rest = rest;
            match (find_flag(std::slice::from_ref(argument), word), argument.flag) {
                (WordRole::Flag(argument), _) => return WordRole::Flag(argument),
                (_, None) => return WordRole::Value(argument),
                (_, Some(_)) => {}
            }
        }
        WordRole::Stray
    }

    /// Returns the options at the end of the declarations that the line lacks. Once all required positional arguments
    /// are given, these options may come in any order. Until then, the list is empty.
    pub(super) fn open_options(&self) -> Vec<&'static Argument> {
        if self.rest.iter().any(|argument| argument.need == Need::Required) {
            return Vec::new();
        }
        // In `loginHSM CO admin two words -2fa x`, all that follows the name may be one password, and is hidden. So in a
        // command with a secret, a flag that takes a value counts only in its declared place.
        let has_secret = self.arguments.iter().any(|argument| argument.kind.is_secret());
        let may_come_anywhere =
            |argument: &&Argument| argument.kind == Kind::Switch || (argument.flag.is_some() && !has_secret);
        let last_options = self.arguments.iter().rev().take_while(may_come_anywhere);
        last_options.filter(|option| !self.has(option)).collect()
    }

    /// Returns what may come next. If the order is free, the required arguments are listed before the optional ones.
    pub(super) fn next(&self) -> Next {
        match (self.pending, self.layout) {
            (Some(argument), _) => Next::Value(argument),
            (None, Layout::InOrder) => Next::Arguments(self.rest.iter().collect()),
            (None, Layout::ByFlag) => {
                let missing = self.rest.iter().filter(|argument| !self.has(argument));
                let (required, optional): (Vec<_>, Vec<_>) =
                    missing.partition(|argument| argument.need == Need::Required);
                Next::Arguments([required, optional].concat())
            }
        }
    }

    /// Returns whether an argument or one of its alternatives has been given.
    fn has(&self, argument: &'static Argument) -> bool {
        argument.choices().any(|choice| self.given.iter().any(|given| given.is(choice)))
    }

    /// Skips the next argument if the word cannot be its value.
    pub(super) fn skip_unless_fits(&mut self, word: &str) {
        if let (None, Some((argument, rest))) = (self.pending, self.rest.split_first())
            && argument.flag.is_none()
            && !argument.kind.fits(word)
        {
            self.rest = rest;
        }
    }

    /// Returns whether a secret may still follow.
    pub(super) fn has_secret_ahead(&self) -> bool {
        self.rest.iter().any(|argument| argument.kind.is_secret())
    }
}

/// Looks up a flag among the arguments and their alternatives.
fn find_flag(arguments: &'static [Argument], word: &str) -> WordRole {
    let mut choices = arguments.iter().flat_map(Argument::choices);
    choices.find(|choice| choice.flag == Some(word)).map_or(WordRole::Stray, WordRole::Flag)
}

#[cfg(test)]
mod tests {
    use super::{Argument, Kind, Layout, Next, Walk, WordRole};
    use crate::tools::grammar::PROMPT;

    const LIST: &[Argument] = &[
        Argument::switch("-k"),
        Argument::word("key", Kind::Handle),
        Argument::word("password", Kind::Password).or(&[PROMPT, FD]),
        Argument::option("server", "number", Kind::Server, ""),
    ];

    const FD: Argument = Argument::flag("-fd", "N", Kind::Number, "");

    /// Describes the role of each word, with `=` before a value and `?` for a stray word.
    fn walked(layout: Layout, line: &str) -> (String, Walk) {
        let mut walk = Walk::new(layout, LIST);
        let roles = line.split_ascii_whitespace().map(|word| match walk.take(word) {
            WordRole::Flag(argument) => argument.flag.unwrap().to_owned(),
            WordRole::Value(argument) => format!("={}", argument.name),
            WordRole::Stray => "?".to_owned(),
        });
        (roles.collect::<Vec<_>>().join(" "), walk)
    }

    #[test]
    fn an_omitted_flag_is_skipped() {
        for (line, expected) in [
            ("-k 7 secret server 0", "-k =key =password server =number"),
            ("7 secret server 0", "=key =password server =number"),
            ("7 -hpswd server 0 x", "=key -hpswd server =number ?"),
            ("7 -fd 3 x server 0", "=key -fd =N ? ? ?"),
            ("7 -fd server", "=key -fd =N"),
        ] {
            assert_eq!(walked(Layout::InOrder, line).0, expected, "{line}");
        }
    }

    #[test]
    fn flags_come_in_any_order() {
        assert_eq!(walked(Layout::ByFlag, "server 0 x -k -fd 3 -k").0, "server =number ? -k -fd =N -k");
    }

    #[test]
    fn what_comes_next_is_a_value_or_what_is_not_given() {
        let next = |layout, line| match walked(layout, line).1.next() {
            Next::Value(argument) => format!("={}", argument.name),
            Next::Arguments(arguments) => {
                arguments.into_iter().map(Argument::syntax).collect::<Vec<_>>().join(" ")
            }
        };
        assert_eq!(next(Layout::InOrder, "7"), "<password |-hpswd |-fd N> [server <number>]");
        assert_eq!(next(Layout::InOrder, "7 -fd"), "=N");
        assert_eq!(next(Layout::InOrder, "7 secret x"), "");
        assert_eq!(next(Layout::ByFlag, "server 0 -hpswd"), "<key> [-k]");
    }
}
