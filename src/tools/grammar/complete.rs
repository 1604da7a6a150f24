//! Tab completion. The kind of the next argument determines what is offered, such as flags, paths, or the servers'
//! users and keys.

use std::collections::{BTreeMap, BTreeSet};

use super::attribute_name::name_to_complete;
use super::is_label;
use super::walk::{Next, Walk, WordRole};
use super::{Argument, CompletionData, Kind, Layout, Table};
use crate::ui::{Candidate, Completion};
use protocol::attribute::{ALL_ATTRIBUTES, ALL_ATTRIBUTES_NAME, Attribute, SetBy};
use protocol::quorum::Service;
use protocol::user::{UserRow, UserType};

impl<A: ?Sized> Table<A> {
    /// Completes the word at the end of the line.
    #[must_use]
    pub fn complete(&self, line: &str, known: &CompletionData) -> Completion {
        let (before, word) = line.rsplit_once(|at: char| at.is_ascii_whitespace()).unwrap_or(("", line));
        let mut typed = before.split_ascii_whitespace();
        let Some(first) = typed.next() else { return self.command_names() };
        let Ok(command) = self.find(first) else { return Completion::Words(Vec::new()) };
        let mut walk = Walk::new(self.layout, command.arguments);
        let earlier = typed.map(|word| (walk.take(word), word)).collect();
        Cursor { table: self, earlier, word, known }.complete(&walk)
    }

    fn command_names(&self) -> Completion {
        self.iter().map(|command| command.name.to_owned()).collect()
    }
}

/// The context of the word at the cursor.
struct Cursor<'a, A: ?Sized + 'static> {
    table: &'a Table<A>,
    /// The earlier words and their roles, without the command's name.
    earlier: Vec<(WordRole, &'a str)>,
    /// The part of the word that has been typed.
    word: &'a str,
    /// The servers, users and keys that can be offered.
    known: &'a CompletionData,
}

impl<A: ?Sized> Cursor<'_, A> {
    fn complete(&self, walk: &Walk) -> Completion {
        let arguments = match (walk.next(), self.table.layout) {
            (Next::Value(argument), _) => return self.values(argument.kind),
            (Next::Arguments(all), Layout::ByFlag) => all,
            // An optional flag may be left out, as in `getKeyInfo [-k] <key-handle>`.
            (Next::Arguments(mut all), Layout::InOrder) => {
                let flags = all.iter().take_while(|argument| argument.flag.is_some()).count();
                all.truncate(flags.saturating_add(1));
                let options = walk.open_options();
                all.retain(|argument| !options.iter().any(|option| option.is(argument)));
                [all, options].concat()
            }
        };
        let mut words = Vec::new();
        for argument in arguments {
            if argument.flag.is_none() {
                match self.values(argument.kind) {
                    Completion::Words(values) => words.extend(values),
                    Completion::Path => return Completion::Path,
                }
            }
            words.extend(
                argument.choices().filter_map(|choice| choice.flag).map(|flag| flag.to_owned().into()),
            );
        }
        Completion::Words(words)
    }

    fn values(&self, kind: Kind) -> Completion {
        let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        match kind {
            Kind::UserType => words(&["CO", "CU", "PRECO"]),
            Kind::UserName => names(&self.users(self.user_type())).into_iter().collect(),
            Kind::UserId => self.user_references("", None).into_iter().collect(),
            Kind::UserIds => self.share_recipients(),
            Kind::Handle => self.keys(),
            Kind::Server => (0..self.known.server_count()).map(|number| number.to_string()).collect(),
            // These numbers stand for user management, setting M values, key use and key management.
            Kind::Service => words(&["3", "4", "5", "6"]),
            Kind::Attribute => self.attributes(|_| true, Some((ALL_ATTRIBUTES, ALL_ATTRIBUTES_NAME))),
            Kind::SettableAttribute => self.attributes(|attribute| attribute.set_by() != SetBy::Nobody, None),
            Kind::Command => self.table.command_names(),
            Kind::File => Completion::Path,
            Kind::Password | Kind::Switch | Kind::Number | Kind::Text | Kind::NewUserName => words(&[]),
        }
    }

    fn users(&self, user_type: Option<UserType>) -> Vec<UserRow> {
        let mut users = self.known.users_in_scope();
        users.retain(|user| user_type.is_none_or(|user_type| user.user_type == user_type));
        users
    }

    /// Offers user IDs, with the users' names as descriptions. If the typed user does not begin with a digit,
    /// offers the names instead. `list` is the finished part of a comma-separated list, such as
    /// `3,4,`, and may be empty.
    fn user_references(&self, list: &str, user_type: Option<UserType>) -> Vec<Candidate> {
        let users = self.users(user_type);
        let typed = self.word.strip_prefix(list).unwrap_or_default();
        if typed.starts_with(|at: char| !at.is_ascii_digit()) {
            return names(&users).into_iter().map(Candidate::from).collect();
        }
        // One ID may belong to different users on different servers.
        let mut by_id = BTreeMap::<_, BTreeSet<_>>::new();
        for user in &users {
            by_id.entry(user.id).or_default().insert(format!("{} {}", user.user_type, user.name));
        }
        let described = by_id.into_iter().map(|(id, names)| Candidate {
            word: id.to_string(),
            description: Vec::from_iter(names).join(" or "),
        });
        described.collect()
    }

    fn keys(&self) -> Completion {
        let keys = self.known.keys().into_iter();
        if !is_label(self.word) {
            return keys
                .map(|(handle, label)| Candidate { word: handle.to_string(), description: label })
                .collect();
        }
        // The two keys of a pair have one label, which is offered once.
        let labels = keys.filter(|(_, label)| is_label(label) && !label.contains(char::is_whitespace));
        let labels = BTreeMap::from_iter(labels.map(|(handle, label)| (label, handle)));
        labels
            .into_iter()
            .map(|(word, handle)| Candidate { word, description: format!("key {handle}") })
            .collect()
    }

    /// Returns the type of the user whose name comes next, or `None` for any type. An earlier argument gives the type,
    /// or implies it: CUs approve the quorum services for keys, and COs approve the others.
    fn user_type(&self) -> Option<UserType> {
        let mut types = self.earlier.iter().filter_map(|(role, word)| match role {
            WordRole::Value(Argument { kind: Kind::UserType, .. }) => Some(UserType::parse(word)),
            WordRole::Value(Argument { kind: Kind::Service, .. }) => {
                let service = word.parse().ok().and_then(Service::numbered)?;
                Some(if service.is_of_key() { UserType::Cu } else { UserType::Co })
            }
            WordRole::Value(_) | WordRole::Flag(_) | WordRole::Stray => None,
        });
        types.next_back()
    }

    /// Offers the typed list of users to share a key with, extended by one more CU. For example, `3,` becomes `3,4`.
    fn share_recipients(&self) -> Completion {
        let list = self.word.rfind(',').and_then(|comma| self.word.get(..=comma)).unwrap_or_default();
        let users = self.user_references(list, Some(UserType::Cu)).into_iter();
        let others = users.filter(|user| list.split(',').all(|listed| listed != user.word));
        others.map(|user| Candidate { word: format!("{list}{}", user.word), ..user }).collect()
    }

    /// Offers attribute names, or numbers once a digit is typed. Offering both in sorted columns would look like a
    /// wrong mapping between them. `all` is the number and name that stand for all attributes, if the argument takes
    /// them.
    fn attributes(&self, is_wanted: fn(&Attribute) -> bool, all: Option<(u32, &'static str)>) -> Completion {
        let wanted = Attribute::ALL.iter().copied().filter(is_wanted);
        let numbers_and_names = wanted.map(|attribute| (attribute.number(), attribute.name())).chain(all);
        let is_numbered = self.word.starts_with(|at: char| at.is_ascii_digit());
        numbers_and_names
            .map(
                |(number, name)| {
                    if is_numbered { number.to_string() } else { name_to_complete(name, self.word) }
                },
            )
            .collect()
    }
}

fn names(users: &[UserRow]) -> BTreeSet<String> {
    users.iter().map(|user| user.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::{Argument, Completion, CompletionData, Kind, Table};
    use crate::tools::cmu::COMMANDS;
    use crate::tools::grammar::Command;
    use crate::tools::kmu;
    use protocol::key::KeyHandle;
    use protocol::user::{UserId, UserRow, UserType};

    #[test]
    fn each_position_offers_its_own_words() {
        let known = CompletionData::default();
        known.servers(2);
        known.users(0, vec![row(1, UserType::Co, "admin"), row(3, UserType::Cu, "alice")]);
        known.users(1, vec![row(1, UserType::Co, "admin"), row(4, UserType::Cu, "alice")]);

        for (line, expected) in [
            ("loginHSM ", "CO CU PRECO"),
            ("login C", "CO CU PRECO"),
            ("loginHSM CO ", "admin"),
            ("loginHSM PCO ", "admin"),
            ("deleteUser CU a", "alice"),
            ("deleteUser AU ", ""),
            ("createUser CU ", ""),
            ("getToken 3 ", "admin"),
            ("getToken 6 ", "alice"),
            ("loginHSM CO admin ", "-hpswd -env -file -fd"),
            ("loginHSM CO admin secret ", "-2fa"),
            ("server ", "0 1"),
            ("info ", "server"),
            ("info server ", "0 1"),
            ("syncUser ", "1 3 4"),
            ("syncUser 3 ", "0 1 all"),
            ("findAllKeys ", "1 3 4"),
            ("shareKey 7 ", "3 4"),
            ("shareKey 7 3", "3 4"),
            ("shareKey 7 3,", "3,4"),
            ("shareKey 7 9,3,4", "9,3,4"),
            ("shareKey 7 3,4,", ""),
            ("shareKey 7 3,a", "3,alice"),
            ("syncUser A", "admin alice"),
            ("getMValue ", "3 4 5 6"),
            ("loginHSM CO admin -file /x ", "-2fa"),
            ("loginHSM CO admin -env ", ""),
            ("getKeyInfo ", "-k"),
            ("listUsers ", "admin alice"),
            ("syncHSM ", "0 1 all"),
            ("syncHSM all -d", "admin alice users keys -restore -delete -from"),
            ("syncHSM all keys -", "-restore -delete -from"),
            ("syncHSM 1 -restore -", "-delete -from"),
            ("nonsense ", ""),
        ] {
            let words = COMMANDS.complete(line, &known).words().unwrap();
            assert_eq!(words.join(" "), expected, "{line}");
        }

        for line in
            ["approveToken ", "getToken 3 me x", "loginHSM CO a b -2fa ", "loginHSM CO a -file ", "getCert /"]
        {
            assert!(matches!(COMMANDS.complete(line, &known), Completion::Path), "{line}");
        }
        let Completion::Words(all) = COMMANDS.complete("", &known) else { panic!("commands are no paths") };
        assert_eq!(all.len(), COMMANDS.iter().count());
    }

    #[test]
    fn deleted_users_and_unprintable_names_are_not_offered() {
        let known = CompletionData::default();
        let offered = || COMMANDS.complete("loginHSM CU ", &known).words().unwrap().join(" ");
        known.users(0, vec![row(3, UserType::Cu, "alice"), row(4, UserType::Cu, "\x1b[2Jbob")]);
        assert_eq!(offered(), "alice");
        known.users(0, vec![row(5, UserType::Cu, "carol")]);
        assert_eq!(offered(), "carol");
    }

    fn row(id: u32, user_type: UserType, name: &str) -> UserRow {
        UserRow {
            id: UserId(id),
            user_type,
            name: name.to_owned(),
            quorum_key: false,
            login_failures: 0,
            second_factor: false,
        }
    }

    #[test]
    fn attributes_are_offered_by_number_and_name_if_the_command_takes_them() {
        let offered = |line: &str| COMMANDS.complete(line, &CompletionData::default()).words().unwrap();
        for (line, numbers) in [
            ("setAttribute 6 ", "1 3 134 260 261 262 263 264 266 268 370 528"),
            (
                "getAttribute 6 ",
                "0 1 2 3 134 256 258 259 260 261 262 263 264 266 268 355 288 289 290 353 354 356 357 370 371 528 \
                 1073742353 1073742354 512",
            ),
        ] {
            let numbered = format!("{line}1");
            assert_eq!(offered(&numbered).join(" "), numbers);
            let names = offered(line);
            assert_eq!(names.len(), numbers.split(' ').count());
            assert!(names.contains(&"OBJ_ATTR_LABEL".to_owned()));
            assert_eq!(names.contains(&"OBJ_ATTR_ALL".to_owned()), line.starts_with("get"));
            assert_eq!(names.contains(&"OBJ_ATTR_CLASS".to_owned()), line.starts_with("get"));
        }
    }

    /// Returns a valid value of this kind.
    fn sample(kind: Kind) -> &'static str {
        match kind {
            Kind::Switch => "",
            Kind::UserType => "CU",
            Kind::UserName => "alice",
            Kind::UserId | Kind::UserIds | Kind::Handle | Kind::Service | Kind::Number => "3",
            Kind::Server => "0",
            Kind::Attribute | Kind::SettableAttribute => "OBJ_ATTR_LABEL",
            Kind::Command => "help",
            Kind::File | Kind::Password | Kind::Text | Kind::NewUserName => "x",
        }
    }

    /// Builds a line that ends just before the last argument's value.
    fn before(name: &str, arguments: &[Argument]) -> String {
        let (last, others) = arguments.split_last().unwrap();
        let given =
            others.iter().flat_map(|argument| [argument.flag.unwrap_or_default(), sample(argument.kind)]);
        let words = [name].into_iter().chain(given).chain(last.flag).filter(|word| !word.is_empty());
        words.map(|word| format!("{word} ")).collect()
    }

    fn check<A: ?Sized>(
        table: &Table<A>,
        command: &Command<A>,
        arguments: &[Argument],
        known: &CompletionData,
    ) {
        let line = before(command.name, arguments);
        let argument = arguments.last().unwrap();
        let offered = table.complete(&line, known).words();
        match argument.kind {
            Kind::File => assert_eq!(offered, None, "{line}"),
            Kind::Password | Kind::Number | Kind::Text | Kind::NewUserName => {
                let instead = if argument.flag.is_none() { argument.instead } else { &[] };
                let flags = instead.iter().filter_map(|other| other.flag.map(str::to_owned));
                assert_eq!(offered, Some(flags.collect()), "{line}");
            }
            Kind::Switch => {}
            kind => assert!(offered.unwrap().iter().any(|word| word == sample(kind)), "{line}"),
        }
    }

    fn check_all<A: ?Sized>(table: &Table<A>) {
        let known = CompletionData::default();
        known.servers(1);
        known.list_keys_with(|| [(KeyHandle(3), String::new())].into());
        known.users(0, ["CU", "CO"].map(|name| row(3, UserType::parse(name), "alice")).to_vec());
        for command in table.iter() {
            for end in 1..=command.arguments.len() {
                check(table, command, &command.arguments[..end], &known);
            }
        }
    }

    #[test]
    fn unused_flags_and_file_names_are_offered() {
        let offered = |line: &str| kmu::COMMANDS.complete(line, &CompletionData::default()).words();
        assert!(offered("gen").unwrap().contains(&"genSymKey".to_owned()));
        assert_eq!(offered("deleteKey ").unwrap(), ["-k"]);
        assert_eq!(offered("loginHSM -u CU ").unwrap(), ["-p", "-hpswd", "-env", "-s"]);
        assert_eq!(offered("loginHSM -u CU -hpswd ").unwrap(), ["-s"]);
        assert_eq!(offered("xyzzy "), Some(Vec::new()));
        for line in ["sign -f /tm", "extractMaskedObject -o 6 -out ", "findKey -m "] {
            assert_eq!(offered(line), None, "{line}");
        }
    }

    #[test]
    fn every_argument_is_completed_by_its_kind() {
        check_all(COMMANDS);
        check_all(kmu::COMMANDS);
    }
}
