//! Keeps passwords out of the echo, the session's history and the history file.

use super::redactor::Redactor;
use super::{Argument, Command, Kind, Layout, LookupError, PROMPTED, ParsedArgs, Table, split};
use crate::tools::passwords::{shown_of_name, shown_variable};
use crate::ui::{DASHES, is_like_prompted, redact_complete_line, redact_unknown_words};
use protocol::user::{UserType, name_in_pin};

impl<A: ?Sized> Table<A> {
    /// Replaces each character that may belong to a password with `*`, even if the line is invalid.
    ///
    /// The result has as many characters as the line, and its beginning does not change when more is typed, so a
    /// terminal can echo as the user types. For that reason, the beginning of a password is shown for as long as it
    /// could still become a flag: `-hidden12` begins like `-hpswd`, and becomes `-h*******`.
    ///
    /// A line that ends in a newline is complete. If such a line is invalid and resembles a command with a password,
    /// the password may be anywhere. Only the command's name, user types and flags are then shown.
    #[must_use]
    pub fn redact(&self, line: &str) -> String {
        let mut redacted = String::with_capacity(line.len());
        let mut redactor = Redactor::new(self);
        for word in line.split_inclusive(|at: char| at.is_ascii_whitespace()) {
            let text = word.trim_end_matches(|at: char| at.is_ascii_whitespace());
            let shown = redactor.shown(text);
            redacted.extend(
                text.chars().enumerate().map(|(at, character)| if at < shown { character } else { '*' }),
            );
            redacted.push_str(word.get(text.len()..).unwrap_or_default());
        }
        if !line.ends_with('\n') || !self.resembles_secret(line) {
            return redacted;
        }
        if self.accepts(line) {
            return with_shown_variable(&redacted);
        }
        redact_unknown_words(&redacted, |word| self.knows(word))
    }

    /// Returns whether the line resembles a command with a password, but neither contains the password nor names its
    /// source, as `-env NAME` does. That is so if the line has `-hpswd`, or if it is invalid and has no password.
    pub(crate) fn lacks_password(&self, line: &str) -> bool {
        if !self.resembles_secret(line) {
            return false;
        }
        let redacted = self.redact(line);
        let mut words = line.split_whitespace().zip(redacted.split_whitespace());
        let first_hidden = words.find(|(word, shown)| word != shown);
        let has_no_password = match first_hidden {
            // In an invalid line, a flag may have moved into the password's place, and be hidden for that reason.
            Some((word, _)) => word.starts_with(DASHES),
            None => true,
        };
        line.split_whitespace().any(is_like_prompted) || (has_no_password && !self.accepts(line))
    }

    /// Returns whether the line begins with the name of a command with a password, perhaps misspelt.
    fn resembles_secret(&self, line: &str) -> bool {
        let name = line.trim_start().split(|it: char| !it.is_ascii_alphabetic()).next().unwrap_or_default();
        let nearest = match self.find(name) {
            Ok(command) => return command.secret().is_some(),
            Err(LookupError::Nothing { nearest, .. }) => nearest,
            Err(LookupError::Ambiguous { .. }) => None,
        };
        let mut names = self.iter().filter(|command| command.secret().is_some()).map(|command| command.name);
        names.any(|known| nearest == Some(known) || name.starts_with(known))
    }

    /// Returns whether a word is a user type, or a flag without its dashes.
    fn knows(&self, word: &str) -> bool {
        let arguments = self.iter().flat_map(|command| command.arguments).flat_map(Argument::choices);
        let mut flags = arguments.filter_map(|argument| argument.flag).chain(["-h", "--help"]);
        UserType::parse(word) != UserType::Unknown || flags.any(|flag| flag.trim_start_matches('-') == word)
    }

    /// Returns the line's history entry, in which `-hpswd` replaces the password. If the entry kept the `*` characters,
    /// Enter would send them as the password, and five wrong passwords lock the user. Of a PIN in the place of a user,
    /// the entry has only the name.
    #[must_use]
    pub fn recall(&self, line: &str) -> String {
        let mut redactor = Redactor::new(self);
        let mut kept = Vec::new();
        let mut password_position = None;
        for word in line.split_ascii_whitespace() {
            let shown = redactor.shown(word);
            // Drop the password's flag too, or the next word would be taken for the password.
            if shown == word.chars().count() && !redactor.expects_secret() {
                kept.push(word);
            } else if shown_of_name(word) == Some(shown) {
                kept.extend(name_in_pin(word));
            } else {
                password_position.get_or_insert(kept.len());
            }
        }
        if line.split_ascii_whitespace().eq(kept.iter().copied()) {
            return line.to_owned();
        }
        if let Some(position) = password_position.filter(|_| !kept.contains(&PROMPTED)) {
            let end = kept.len();
            kept.insert(if self.layout == Layout::InOrder { position } else { end }, PROMPTED);
        }
        kept.join(" ")
    }

    /// Returns whether the line may be saved in the history file. It must be a valid command, none of whose arguments
    /// can be a password.
    #[must_use]
    pub fn is_public(&self, line: &str) -> bool {
        let Some((word, arguments)) = split(line) else { return false };
        let Ok(command) = self.find(word) else { return false };
        self.read(command, arguments).is_ok()
            && self.has_no_stray_secret(command, arguments)
            && redact_complete_line(|line| self.redact(line), line) == line
            && self.recall(line) == line
            && !line.contains(char::is_control)
    }

    /// Returns whether no argument can be a misplaced password.
    ///
    /// If a command with positional arguments takes a password, the user may have typed the password after `-env` or
    /// `-2fa` by mistake, so the line must end in `-hpswd`. The argument of `help` could be a password too, so it must
    /// name a command.
    fn has_no_stray_secret(&self, command: &Command<A>, arguments: &str) -> bool {
        let Ok(args) = ParsedArgs::read(self.layout, command.arguments, arguments) else { return false };
        let is_not_a_command =
            |(argument, word): (&Argument, &str)| argument.kind == Kind::Command && self.find(word).is_err();
        let ends_with_prompt = arguments.split_ascii_whitespace().last() == Some(PROMPTED);
        let has_positional_password = self.layout == Layout::InOrder && command.secret().is_some();
        !args.values().any(is_not_a_command) && (!has_positional_password || ends_with_prompt)
    }
}

/// Returns a valid line in which the word after `-env` is masked if it may be a password.
fn with_shown_variable(line: &str) -> String {
    let mut is_variable = false;
    let mut shown = String::with_capacity(line.len());
    for piece in line.split_inclusive(|it: char| it.is_ascii_whitespace()) {
        let (word, space) = piece.split_at(piece.trim_ascii_end().len());
        // A help text or a hint has a placeholder there, such as `<name>`.
        if is_variable && !(word.starts_with('<') && word.ends_with('>')) {
            shown.extend([&shown_variable(word), space]);
        } else {
            shown.push_str(piece);
        }
        is_variable = word == "-env" || (is_variable && word.is_empty());
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::{Argument, Kind, Layout, Table};
    use crate::tools::cmu::COMMANDS;
    use crate::tools::kmu;
    use proptest::prelude::*;

    #[test]
    fn passwords_are_hidden_however_the_line_is_written() {
        for (line, expected) in [
            ("loginHSM CO admin co12345", "loginHSM CO admin *******"),
            ("login  CO   admin  co12345 ", "login  CO   admin  ******* "),
            ("loginHSM admin co12345", "loginHSM admin *******"),
            ("loginhsm CO admin co12345", "loginhsm CO admin *******"),
            ("createUser CU alice pass word1", "createUser CU alice **** *****"),
            ("createUser cu alice crypto12", "createUser cu alice ********"),
            ("loginHSM CO admin -hpswd", "loginHSM CO admin -hpswd"),
            ("loginHSM CO admin -hidden12", "loginHSM CO admin -h*******"),
            ("loginHSM CO admin p\u{e4}ssw\u{f6}rd", "loginHSM CO admin ********"),
            ("loginHSM CO admin co12345 -2fa authdata", "loginHSM CO admin ******* -2fa authdata"),
            ("loginHSM CO admin -env PASSWORD", "loginHSM CO admin -env PASSWORD"),
            ("loginHSM CO admin -file /x -2fa y", "loginHSM CO admin -file /x -2fa y"),
            ("loginHSM CO admin -fd 3 more", "loginHSM CO admin -fd 3 ****"),
            ("loginHSM CO admin -fido123", "loginHSM CO admin -fi*****"),
            ("loginHSM CO admin -hpswd -2fa authdata", "loginHSM CO admin -hpswd -2fa authdata"),
            ("loginHSM admin co12345 -2fa authdata", "loginHSM admin ******* -2fa authdata"),
            ("loginHSM CO admin two words -2fa x", "loginHSM CO admin *** ***** -2fa *"),
            ("createUser CO a password -2fa x y", "createUser CO a ******** -2fa x *"),
            ("help loginHSM CO admin co12345", "help loginHSM CO admin *******"),
            ("server 1; loginHSM CO admin co12345; exit", "server 1; loginHSM CO admin ******** ****"),
            ("server 1;login CO admin co12345", "server 1;login CO admin *******"),
            ("listUsers && LOGINHSM CO admin co12345", "listUsers && LOGINHSM CO admin *******"),
            ("exit createUser; CU alice crypto12", "exit createUser; CU alice ********"),
            ("deleteUser CU login", "deleteUser CU login"),
            ("# now the east region is lost", "# now the east region is lost"),
            ("# login as the second officer", "# login as the second officer"),
            ("#! server 1 is down", "#! server 1 is down"),
            ("#loginHSM CO admin co12345", "#loginHSM CO admin *******"),
            ("# was: login CO admin co12345", "# was: login CO admin *******"),
            ("listUsers", "listUsers"),
            ("deleteUser CU alice", "deleteUser CU alice"),
            ("findAllKeys 3 1 keys.txt", "findAllKeys 3 1 keys.txt"),
            ("getKeyInfo -k 7 key.txt", "getKeyInfo -k 7 key.txt"),
            ("getAttribute 7 512 key.txt", "getAttribute 7 512 key.txt"),
            ("setAttribute 7 3 label", "setAttribute 7 3 label"),
            ("shareKey 7 4,5 1", "shareKey 7 4,5 1"),
        ] {
            assert_eq!(COMMANDS.redact(line), expected);
        }
    }

    #[test]
    fn a_recalled_line_prompts_for_the_password() {
        assert_eq!(COMMANDS.recall("loginHSM CO admin co12345"), "loginHSM CO admin -hpswd");
        assert_eq!(COMMANDS.recall("loginHSM CO admin -hpswd"), "loginHSM CO admin -hpswd");
        assert_eq!(COMMANDS.recall("createUser  CU alice two words"), "createUser CU alice -hpswd");
        assert_eq!(COMMANDS.recall("loginHSM CO admin co12345 -2fa x"), "loginHSM CO admin -hpswd -2fa x");
        assert_eq!(COMMANDS.recall("loginHSM CO admin -env  X -2fa x"), "loginHSM CO admin -env  X -2fa x");
        assert_eq!(COMMANDS.recall("loginHSM CO admin -hpswd  -2fa x"), "loginHSM CO admin -hpswd  -2fa x");
        assert_eq!(COMMANDS.recall("exit; login CO admin co12345; exit"), "exit; login CO admin -hpswd");
        assert_eq!(COMMANDS.recall("deleteUser  CU alice"), "deleteUser  CU alice");
    }

    #[test]
    fn a_line_is_public_if_it_is_understood_and_holds_no_password() {
        for line in ["listUsers", "login CO admin -hpswd", "createUser CU alice -hpswd", "help quit", "help"]
        {
            assert!(COMMANDS.is_public(line), "{line}");
        }
        for line in [
            "",
            "co12345",
            "loginHSM CO admin co12345",
            "login CO admin co12345",
            "loginHSM CO co12345",
            "loginHSM co12345 admin CO",
            "loginhsm CO admin -hpswd",
            "loginHSM CO admin -hpswd co12345",
            "logoutHSM co12345",
            "changePswd CO admin -2fa co12345",
            "changePswd CO admin -hpswd -2fa co12345",
            "loginHSM CO admin -env co12345",
            "loginHSM CO admin -file co12345",
            "help co12345",
            "setAttribute 7 3 \u{1b}[2J",
        ] {
            assert!(!COMMANDS.is_public(line), "{line}");
        }
    }

    #[test]
    fn passwords_are_hidden_with_flags_however_the_line_is_written() {
        for (line, expected) in [
            ("loginHSM -u CU -s alice -p crypto12", "loginHSM -u CU -s alice -p ********"),
            ("loginHSM -p crypto12 -u CU  -s alice ", "loginHSM -p ******** -u CU  -s alice "),
            ("loginHSM -p -crypto1 -s alice", "loginHSM -p ******** -s alice"),
            ("loginHSM -p two words -s alice", "loginHSM -p *** ***** -s alice"),
            ("loginHSM -s alice -pcrypto12", "loginHSM -s alice -p********"),
            ("loginHSM -u CU -s alice crypto12", "loginHSM -u CU -s alice ********"),
            ("loginHSM -u CU -s alice -hpswd crypto12", "loginHSM -u CU -s alice -hpswd ********"),
            ("loginhsm -u CU -p crypto12", "loginhsm -u CU -p ********"),
            ("loginHSM -u CU -s alice -P crypto12", "loginHSM -u CU -s alice -P ********"),
            ("loginHSM -u CU -s alice --p crypto12", "loginHSM -u CU -s alice --p ********"),
            ("loginHSM CU alice crypto12", "loginHSM ** ***** ********"),
            (
                "listUsers; loginHSM -u CU -s alice -p crypto12",
                "listUsers; loginHSM -u CU -s alice -p ********",
            ),
            ("help loginHSM -u CU -p crypto12", "help loginHSM -u CU -p ********"),
            ("genSymKey -t 31 -s 32 -l x y", "genSymKey -t 31 -s 32 -l x y"),
            ("genKey -t 31 -l x y", "genKey -t 31 -l x y"),
            ("# loginHSM -u CU -p crypto12", "# loginHSM -u CU -p ********"),
            ("#login as a user -p means", "#login as a user -p means"),
            ("genKey 31 -p crypto12 -l x", "genKey 31 -p ******** ** *"),
            ("genKey -pcrypto12 x", "genKey -p******** *"),
            ("genKey -hpswd crypto12 x", "genKey -hpswd ******** *"),
            ("createUser CU alice crypto12", "createUser ** ***** ********"),
            ("changePwd CU alice crypto12", "changePwd ** ***** ********"),
        ] {
            assert_eq!(kmu::COMMANDS.redact(line), expected);
        }
    }

    #[test]
    fn a_recalled_line_with_flags_prompts_for_the_password() {
        assert_eq!(
            kmu::COMMANDS.recall("loginHSM -u CU -p crypto12 -s alice"),
            "loginHSM -u CU -s alice -hpswd"
        );
        assert_eq!(kmu::COMMANDS.recall("loginHSM -u CU -s alice -hpswd"), "loginHSM -u CU -s alice -hpswd");
        assert_eq!(kmu::COMMANDS.recall("genSymKey -t 31  -l p"), "genSymKey -t 31  -l p");
    }

    #[test]
    fn a_line_with_flags_is_public_if_it_is_understood_and_holds_no_password() {
        for line in ["listUsers", "loginHSM -u CU -s alice -hpswd", " genSymKey -t 31 -s 32 -l p"] {
            assert!(kmu::COMMANDS.is_public(line), "{line}");
        }
        for line in
            ["", "crypto12", "loginHSM -u CU -s alice -p crypto12", "loginHSM -u CU -p", "listUsers crypto12"]
        {
            assert!(!kmu::COMMANDS.is_public(line), "{line}");
        }
    }

    const CANARY: &str = "Zq7xWvJ9";

    /// Generates valid and invalid argument lists, with a password in every position where one may occur.
    fn with_secret(layout: Layout, arguments: &[Argument]) -> Vec<String> {
        let words: Vec<String> = arguments.iter().map(sample).collect();
        let mut lines = Vec::new();
        for (at, argument) in arguments.iter().enumerate() {
            let before = words[..at].join(" ");
            let after = words[at + 1..].join(" ");
            let this = &words[at];
            let flag = argument.flag.unwrap_or_default();
            match (layout, argument.kind) {
                // The user type is the only argument whose absence can be detected.
                (Layout::InOrder, Kind::UserType) => lines.push(after),
                (Layout::InOrder, _) => lines.push(format!("{before} {this}")),
                (Layout::ByFlag, _) => {
                    lines.extend([format!("{this} {after} {before}"), format!("{before} {flag} {after}")]);
                }
            }
        }
        lines.retain(|line| line.contains(CANARY));
        lines
    }

    fn sample(argument: &Argument) -> String {
        let value = match argument.kind {
            Kind::UserType => "CO".to_owned(),
            // The dash makes the password look like a flag.
            Kind::Password => format!("-{CANARY} {CANARY}"),
            _ => "word".to_owned(),
        };
        argument.flag.map_or(value.clone(), |flag| format!("{flag} {value}"))
    }

    fn assert_hidden<A: ?Sized>(table: &Table<A>, line: &str) {
        let redacted = table.redact(line);
        let recalled = table.recall(line);
        assert!(!redacted.contains(CANARY) && !recalled.contains(CANARY), "{redacted}, {recalled}");
        assert!(!table.is_public(line), "{line}");
        assert!(table.hint(line).is_none_or(|hint| !hint.contains(CANARY)), "{line}");
    }

    fn check<A: ?Sized>(table: &Table<A>) {
        for command in table.iter() {
            assert_eq!(table.redact(command.example), command.example);
            assert!(table.is_public(command.example), "{}", command.example);
            let lines = with_secret(table.layout, command.arguments);
            assert_eq!(lines.is_empty(), command.secret().is_none(), "{}", command.name);
            for line in lines {
                let names = [command.name, "nonsense", "help nonsense", &format!("help {}", command.name)];
                names.iter().for_each(|name| assert_hidden(table, &format!("{name} {line}")));
            }
        }
    }

    #[test]
    fn every_password_is_hidden_wherever_it_is() {
        check(COMMANDS);
        check(kmu::COMMANDS);
    }

    proptest! {
        #[test]
        fn a_line_can_be_shown_as_it_is_typed(line in "(loginHSM|createU|foo|help|#|# login)( (-2fa|-hpswd|-env|-fd|CO|[A-Za-z*-]{0,9})){0,6}", at in 0usize..60) {
            let whole: Vec<char> = COMMANDS.redact(&line).chars().collect();
            prop_assert_eq!(whole.len(), line.chars().count());
            let beginning: String = line.chars().take(at).collect();
            let part: Vec<char> = COMMANDS.redact(&beginning).chars().collect();
            prop_assert!(whole.starts_with(&part));
        }

        #[test]
        fn a_line_with_flags_can_be_shown_as_it_is_typed(line in "(loginHSM|find|x)( -p| -u| -hpswd| -?[a-p]{1,3}| ){0,6}") {
            let whole = kmu::COMMANDS.redact(&line);
            prop_assert_eq!(whole.chars().count(), line.chars().count());
            for end in 0..=line.len() {
                prop_assert!(whole.starts_with(&kmu::COMMANDS.redact(&line[..end])), "{}", &line[..end]);
            }
        }
    }
}
