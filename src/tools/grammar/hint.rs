//! Inline hints, which show the arguments that are still to be typed.

use super::walk::{Next, Walk};
use super::{Argument, Layout, Need, Table};

impl<A: ?Sized> Table<A> {
    /// Returns the next value or the remaining arguments, formatted as in a syntax line. If a command needs no
    /// arguments, its optional ones appear only once a space follows its name.
    #[must_use]
    pub fn hint(&self, line: &str) -> Option<String> {
        let mut words = line.split_ascii_whitespace();
        let command = self.find(words.next()?).ok()?;

        let mut walk = Walk::new(self.layout, command.arguments);
        let mut has_only_name = true;
        for word in words {
            walk.take(word);
            has_only_name = false;
        }

        let has_space = line.ends_with(|at: char| at.is_ascii_whitespace());
        let rest = match walk.next() {
            Next::Value(argument) => self.placeholder(command.arguments, argument),
            Next::Arguments(arguments)
                if has_only_name
                    && !has_space
                    && arguments.iter().all(|argument| argument.need == Need::Optional) =>
            {
                return None;
            }
            Next::Arguments(arguments) => {
                let suggested = arguments.into_iter().filter(|argument| argument.need != Need::Override);
                suggested.map(Argument::syntax).collect::<Vec<_>>().join(" ")
            }
        };
        let space = if has_space { "" } else { " " };
        (!rest.is_empty()).then(|| format!("{space}{rest}"))
    }

    /// Returns a value's placeholder as the syntax line has it, usually in angle brackets. The alternatives of a
    /// positional argument have no brackets of their own, like `PATH` in `<password |-file PATH>`.
    fn placeholder(&self, arguments: &[Argument], argument: &Argument) -> String {
        let is_alternative =
            self.layout == Layout::InOrder && !arguments.iter().any(|other| other.is(argument));
        if is_alternative { argument.name.to_owned() } else { argument.label() }
    }
}

#[cfg(test)]
mod tests {
    use crate::tools::grammar::Table;
    use crate::tools::{cmu, kmu};

    #[test]
    fn what_is_missing_is_shown_after_the_cursor() {
        for (line, expected) in [
            (
                "createU",
                " <user-type> <user-name> <password |-hpswd |-env NAME |-file PATH |-fd N> [-2fa </path/to/authdata>]",
            ),
            ("deleteUser ", "<user-type> <user-name>"),
            ("deleteUser CU", " <user-name>"),
            ("deleteUser CU ", "<user-name>"),
            ("loginHSM CO admin -file ", "PATH"),
            ("loginHSM CO admin -file", " PATH"),
            ("loginHSM CO admin -file /x", " [-2fa </path/to/authdata>]"),
            ("loginHSM CO admin co12345 ", "[-2fa </path/to/authdata>]"),
            ("loginHSM CO admin co12345 -2fa ", "</path/to/authdata>"),
            ("getKeyInfo ", "[-k] <key-handle> [<output-file>]"),
            ("getKeyInfo -k ", "<key-handle> [<output-file>]"),
            ("getKeyInfo 6 ", "[<output-file>]"),
            ("info ", "[server <server-number>]"),
            ("info server ", "<server-number>"),
            ("syncKey 6 ", "<server-number |all>"),
            ("listUsers ", "[<word>]"),
        ] {
            assert_eq!(cmu::COMMANDS.hint(line).as_deref(), Some(expected), "{line}");
        }

        for line in
            ["", "l", "nonsense ", "listUsers", "deleteUser CU alice", "deleteUser CU alice x", "info x"]
        {
            assert_eq!(cmu::COMMANDS.hint(line), None, "{line}");
        }
    }

    #[test]
    fn a_flag_is_followed_by_its_value_and_the_rest_in_any_order() {
        for (line, expected) in [
            ("deleteKey ", "-k <key handle>"),
            ("deleteKey -k", " <key handle>"),
            ("loginHSM -u CU ", "{ -p <password> | -hpswd | -env <NAME> } -s <username>"),
            ("loginHSM -u CU -hpswd ", "-s <username>"),
            ("loginHSM -u CU -s alice -p ", "<password>"),
        ] {
            assert_eq!(kmu::COMMANDS.hint(line).as_deref(), Some(expected), "{line}");
        }
        for line in ["", "nonsense ", "listUsers", "deleteKey -k 7"] {
            assert_eq!(kmu::COMMANDS.hint(line), None, "{line}");
        }
    }

    #[test]
    fn the_hint_of_a_name_is_the_rest_of_its_syntax_line() {
        fn check<A: ?Sized>(table: &Table<A>) {
            for command in table.iter() {
                let hint = table.hint(&format!("{} ", command.name)).unwrap_or_default();
                assert_eq!(format!("{} {hint}", command.name).trim_end(), command.syntax());
            }
        }
        check(cmu::COMMANDS);
        check(kmu::COMMANDS);
    }
}
