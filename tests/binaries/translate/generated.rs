//! Generated runbooks with awkward names, passwords and variables: exit code 0 implies that both scripts leave equal clusters.

use std::cell::Cell;
use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use testutils::needs;
use testutils::random::seed;

use super::{CMU, Case, KMU};

const NAMES: [&str; 4] = ["carl", "Dora_2", "y", "$(x)"];
const WORDS: [&str; 8] = [
    "plainword",
    r#"quo"te\\x"#,
    "it's'$HOME",
    "-dash-first",
    "#`id`;&|<>",
    "süß*[ab]{c,d}",
    r"ends\with\",
    "%s%n!!~=",
];

/// A value, and whether the script has it in a variable.
type Word = (&'static str, bool);

#[derive(Clone, Debug)]
enum Step {
    /// A command with a user and a password, and the answer to its confirmation.
    User(&'static str, Word, Word, &'static str),
    Delete(Word),
    Generate(Word),
    Rename(u32, Word),
    Share(u32, u32),
    DeleteKey(u32),
}

fn step() -> impl Strategy<Value = Step> {
    let name = || (select(&NAMES), any::<bool>());
    let word = || (select(&WORDS), any::<bool>());
    prop_oneof![
        4 => (select(&["createUser", "createUser", "changePswd"]), name(), word(), select(&["y", "y", "Yes", "n"]))
            .prop_map(|(command, name, password, confirmation)| Step::User(command, name, password, confirmation)),
        1 => name().prop_map(Step::Delete),
        3 => word().prop_map(Step::Generate),
        1 => (6..8_u32, word()).prop_map(|(handle, label)| Step::Rename(handle, label)),
        1 => (6..8_u32, 4..6_u32).prop_map(|(handle, user)| Step::Share(handle, user)),
        1 => (6..8_u32).prop_map(Step::DeleteKey),
    ]
}

#[derive(Default)]
struct Runbook {
    text: String,
    variables: Vec<(String, String)>,
    /// The new script's variables for literal passwords, without their numbers.
    literals: Vec<(String, String, &'static str)>,
    pins: Vec<String>,
    /// How the script writes each label.
    labels: BTreeMap<&'static str, String>,
}

impl Runbook {
    fn of(steps: &[Step]) -> Self {
        let mut this = Self::default();
        for step in steps {
            let console =
                |login: &str, lines: String| format!("{CMU} <<EOF\nloginHSM {login}\n{lines}\nEOF\n");
            let admin = "CO admin password1";
            let alice = "CU alice crypto123";
            let call = match *step {
                Step::User(command, name, password, confirmation) => {
                    this.pins.push(format!("{}:{}", name.0, password.0));
                    let user = this.word(name);
                    if !password.1 && confirmation != "n" {
                        this.name_literal(if name.1 { &user[2..user.len() - 1] } else { name.0 }, password.0);
                    }
                    console(admin, format!("{command} CU {user} {}\n{confirmation}", this.word(password)))
                }
                Step::Delete(name) => console(admin, format!("deleteUser CU {}", this.word(name))),
                Step::Generate(label) => {
                    format!("{KMU} genSymKey -t 31 -s 16 -l \"{}\"\n", this.label(label).replace('"', "\\\""))
                }
                Step::Rename(handle, label) => {
                    console(alice, format!("setAttribute {handle} 3 {}\ny", this.label(label)))
                }
                Step::Share(handle, user) => console(alice, format!("shareKey {handle} {user} 1\ny")),
                Step::DeleteKey(handle) => format!("{KMU} deleteKey -k {handle}\n"),
            };
            this.text.push_str(&call);
        }
        this
    }

    /// Quotes a word for a here-document, or puts it in a variable.
    fn word(&mut self, (value, is_variable): Word) -> String {
        if !is_variable {
            return value.replace('\\', "\\\\").replace('$', "\\$").replace('`', "\\`");
        }
        let name = format!("V{}", self.variables.len());
        self.variables.push((name.clone(), value.to_owned()));
        format!("${{{name}}}")
    }

    /// Writes a label that recurs as it was written before. `translate` cannot know that two variables are equal, and
    /// `marked::labels_that_are_equal_only_at_run_time_select_no_key` tests what happens then.
    fn label(&mut self, label: Word) -> String {
        let text = self.labels.get(label.0).cloned().unwrap_or_else(|| self.word(label));
        self.labels.insert(label.0, text.clone());
        text
    }

    /// Names a password's variable as docs/clients/translate.md describes: one for each password of a user, numbered
    /// from the second on.
    fn name_literal(&mut self, user: &str, password: &'static str) {
        let first = format!("CU_{}_PASSWORD", user.replace(['$', '(', ')'], "_").to_uppercase());
        let own: Vec<_> = self.literals.iter().filter(|(known, ..)| *known == first).collect();
        if own.iter().all(|(.., known)| *known != password) {
            let name = if own.is_empty() { first.clone() } else { format!("{first}_{}", own.len() + 1) };
            self.literals.push((first, name, password));
        }
    }
}

/// `SEED` chooses other runbooks.
#[test]
fn exit_code_0_implies_equal_clusters() {
    needs!("jq");
    let config = Config {
        cases: 12,
        max_shrink_iters: 20,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(seed()),
        ..Config::default()
    };
    let translated = Cell::new(0);
    let property = |steps: Vec<Step>| {
        let Runbook { text, variables, literals, pins, .. } = Runbook::of(&steps);
        let mut case = Case::new(&text);
        case.variables.extend(
            variables
                .into_iter()
                .chain(literals.into_iter().map(|(_, name, value)| (name, value.to_owned()))),
        );
        if case.translate(&["--setup", "setup"]).code == Some(0) {
            translated.set(translated.get() + 1);
            case.assert_equivalent(&[], &pins);
        }
        Ok(())
    };
    TestRunner::new(config).run(&vec(step(), 2..7), property).unwrap();
    assert!(translated.get() >= 4, "only {} runbooks were translated", translated.get());
}
