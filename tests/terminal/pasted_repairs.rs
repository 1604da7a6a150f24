//! In a console that a shell has started without options, HSMs with any history become equal by following the hints alone.

use proptest::prelude::*;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::family::{Family, PASSWORDS, USERS, histories};
use testutils::process::{PROMPT, assert_installed, program_path, quoted, utf8};
use testutils::terminal::Session;

use crate::operator::has_failed;

const LOGIN: &str = "loginHSM CO admin -hpswd";
const PROMPTS: [&str; 9] =
    [PROMPT, "server0>", "server1>", "server2>", "server3>", "(y/n)?", "(R/I/A):", "(R/B/I):", "password: "];

proptest! {
    #![proptest_config(ProptestConfig { cases: 4, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn following_the_advice_in_a_terminal_makes_the_hsms_equal(
        history in histories(),
        (down, user, repairs_at_once) in (0..4_usize, 0..USERS.len(), any::<bool>()),
        (source, doubts_source) in (0..4_usize, any::<bool>()),
    ) {
        let mut family = Family::start();
        history.iter().for_each(|step| step.apply(&family));
        let mut person = Person::start(&family);

        family.stop(down);
        let creation = person.paste(&["createUser CU erin -hpswd"]);
        person.paste(&[&format!("deleteUser CU {}", USERS[user])]);
        let hint = format!("Server {down} is down, so wait until it is back");
        prop_assert!(creation.contains(&hint), "{creation}");
        family.restart(down);
        if repairs_at_once {
            let (_, block) = creation.split_once("one at a time:\n").unwrap();
            let lines: Vec<_> = block.lines().take_while(|line| !line.starts_with("If ")).collect();
            person.follow(&lines);
        }

        let mut comparison = format!("compareHSM {source}");
        if doubts_source {
            let hints = hints(&person.paste(&[&comparison]));
            if let Some(hint) = hints.into_iter().find(|hint| hint.prose.contains("missed a creation")) {
                comparison = hint.commands.concat();
            }
        }
        let source = comparison.rsplit(' ').next().unwrap().parse().unwrap();
        prop_assert!((0..4).any(|_| !person.repair_source(&family, &comparison, source)), "{}", person.session.everything());
        let before = family.state(source);
        prop_assert!((0..6).any(|_| person.repair(&family, &comparison)), "{}", person.session.everything());
        prop_assert_eq!(family.state(source), before);
    }
}

#[test]
fn a_large_surplus_is_counted_and_its_commands_are_one_paste_away() {
    let family = Family::start();
    let users: Vec<_> = (0..9).map(|number| format!("createUser CU leaver{number} crypto123")).collect();
    family.play(&format!("server 1\n{}", users.join("\n"))).with_code(0);
    let mut person = Person::start(&family);
    let text = person.paste(&["compareHSM 0"]);
    assert!(
        text.contains("Unlike server 0, server 1 has 9 users.\n") && !text.contains("deleteUser"),
        "{text}"
    );
    assert!(!person.repair(&family, "compareHSM 0"));
    assert!(person.repair(&family, "compareHSM 0"));
}

/// An operator who pastes every command, and types only passwords and answers.
struct Person {
    session: Session,
}

impl Person {
    fn start(family: &Family) -> Self {
        assert_installed("bash");
        let shell = ["bash", "--norc", "-i"].map(str::to_owned);
        let mut session = Session::start_with(&shell, &[("TERM", "xterm"), ("PAGER", "cat")]);
        session.wait_for("shell$ ");
        let [east, west] = family.clusters.each_ref().map(Cluster::config);
        let program = program_path("cloudhsm_mgmt_util");
        session.send(&format!("{} {} {}\r", quoted(&program), utf8(&east), utf8(&west)));
        session.wait_for(PROMPT);
        assert!(session.has_bracketed_paste(), "a terminal would not mark the first paste");
        let mut person = Self { session };
        person.follow(&[LOGIN]);
        person
    }

    /// Compares, and follows the hints that give the source what it has missed. Returns whether there was any.
    fn repair_source(&mut self, family: &Family, comparison: &str, source: usize) -> bool {
        let marks = [
            "the newer credentials first".to_owned(),
            format!("To repair server {source}"),
            format!("To bring server {source}"),
            format!("If server {source} missed a deletion"),
        ];
        let mut hints = hints(&self.paste(&[comparison]));
        hints.retain(|hint| marks.iter().any(|mark| hint.prose.contains(mark)));
        let Some(hint) = hints.first() else { return false };
        if hint.prose.contains("deleteKey") {
            family.delete_keys(&hint.prose);
        }
        self.follow_in_part(&hint.commands);
        true
    }

    /// Pastes a hint's lines one by one. A `syncHSM` may leave differences, which other hints repair.
    fn follow_in_part(&mut self, lines: &[String]) {
        for line in lines {
            let text = self.paste(&[line]);
            let leaves_differences =
                [" differs from server ", " is behind server "].iter().any(|it| text.contains(it));
            assert!(!has_failed(&text) || leaves_differences, "{text}");
        }
    }

    /// Compares, and follows the hints that keep the source. Returns whether the HSMs were equal already.
    fn repair(&mut self, family: &Family, comparison: &str) -> bool {
        let text = self.paste(&[comparison]);
        let mut hints = hints(&text);
        let is_partial = ["-restore", "-delete", "Unlike server"].iter().any(|mark| text.contains(mark));
        // A condensed plan stands above the hints, but fails while it leaves newer credentials.
        hints.sort_by_key(|hint| !hint.prose.contains("put back the older credentials"));
        for Hint { prose, commands } in hints {
            match commands.as_slice() {
                _ if prose.contains("missed a creation") || prose.contains("Only if") => {}
                [] if prose.contains("deleteKey") => family.delete_keys(&prose),
                [] => {}
                [full] if full.starts_with("compareHSM full") => return self.repair(family, full),
                _ if is_partial => self.follow_in_part(&commands),
                _ => self.follow(&commands.iter().map(String::as_str).collect::<Vec<_>>()),
            }
        }
        text.contains("are the same on servers 0-3")
    }

    /// Pastes lines that must all run, without a failure.
    fn follow(&mut self, lines: &[&str]) {
        let text = self.paste(lines);
        assert!(!has_failed(&text), "{text}");
    }

    /// Pastes lines, answers their prompts, and returns their output. Servers that fail are ignored.
    fn paste(&mut self, lines: &[&str]) -> String {
        self.session.paste(&(lines.join("\r") + "\r"));
        let mut text = String::new();
        for line in lines {
            // The editor redraws its prompt until the line ends.
            self.session.wait_for("\n");
            loop {
                let (output, prompt) = self.session.wait_for_any(&PROMPTS);
                // The last row has only the state, or the beginning of the prompt.
                let rows = output.rsplit_once('\n').unwrap_or_default().0;
                text.push_str(&(rows.replace('\r', "") + "\n"));
                assert!(!text.contains("The paste stops here"), "{text}");
                let answer = match prompt {
                    "(y/n)?" => "y",
                    "(R/I/A):" | "(R/B/I):" => "I",
                    "password: " if *line == LOGIN => CO_PASSWORD,
                    "password: " => PASSWORDS[0],
                    _ => break,
                };
                self.session.send(&format!("{answer}\r"));
            }
        }
        text
    }
}

/// A sentence on the screen, with the commands that are indented below it.
struct Hint {
    prose: String,
    commands: Vec<String>,
}

/// Returns the hints after a comparison. A plan that is condensed to `syncHSM all` stands for one.
fn hints(text: &str) -> Vec<Hint> {
    let is_condensed = text.contains("\nsyncHSM all\n");
    let mut hints: Vec<Hint> = Vec::new();
    for row in text.lines() {
        if ["To ", "If ", "Unlike ", "For ", "What ", "Keys must "].iter().any(|start| row.starts_with(start))
        {
            hints.push(Hint { prose: String::new(), commands: Vec::new() });
        }
        let Some(hint) = hints.last_mut() else { continue };
        let is_plan = is_condensed && hint.prose.starts_with("To make") && hint.commands.len() < 3;
        if row.starts_with("  ") || is_plan {
            hint.commands.push(row.trim().to_owned());
        } else {
            hint.prose.push_str(&format!("{row} "));
        }
    }
    hints
}
