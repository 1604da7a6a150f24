//! The screens in the manual are those of a real terminal.
//!
//! A screen is an indented block. One that starts with `$ ` starts the console, and later ones continue that session.
//! Text after a prompt is pasted, and `…` stands for omitted rows. A comment `<!-- paste: LINE | LINE -->` before a screen
//! has lines that are pasted at once instead.

use std::fs;

use cloudhsm::internal::cmu::COMMANDS;
use testutils::process::{poll, program_path, utf8};
use testutils::terminal::Session;

use crate::tools::AS_JOB;

const PROMPTS: [&str; 6] =
    ["aws-cloudhsm>", "server0>", "server1>", "server2>", "server3>", "Do you want to continue(y/n)?"];

#[test]
fn the_manual_shows_real_screens() {
    let page = fs::read_to_string("docs/terminal.md").unwrap();
    let mut session = None;
    let mut screens = 0;
    for screen in screens_of(&page) {
        if let Some(options) = screen.rows[0].strip_prefix("$ cloudhsm_mgmt_util ") {
            session = Some(start(options));
        }
        screen.play(session.as_mut().unwrap());
        screens += 1;
    }
    assert!(screens >= 5, "{screens}");
}

struct Screen<'p> {
    rows: Vec<&'p str>,
    paste: Option<&'p str>,
}

fn screens_of(page: &str) -> Vec<Screen<'_>> {
    let mut screens: Vec<Screen<'_>> = Vec::new();
    let mut before = "";
    for paragraph in page.split("\n\n") {
        if paragraph.starts_with("    ") {
            let rows = paragraph.lines().map(|row| &row[4..]).collect();
            match screens.last_mut() {
                Some(screen) if before.starts_with("    ") => screen.rows.extend([vec![""], rows].concat()),
                _ => {
                    let paste = before.strip_circumfix("<!-- paste: ", " -->");
                    screens.push(Screen { rows, paste });
                }
            }
        }
        before = paragraph;
    }
    screens
}

fn start(options: &str) -> Session {
    let options = options
        .split(' ')
        .map(|word| word.replace("examples/", concat!(env!("CARGO_MANIFEST_DIR"), "/examples/")));
    let program = program_path("cloudhsm_mgmt_util");
    let arguments: Vec<_> =
        AS_JOB.into_iter().chain([utf8(&program)]).map(str::to_owned).chain(options).collect();
    let mut session = Session::start(&arguments, "xterm");
    session.wait_for(PROMPTS[0]);
    session
}

impl Screen<'_> {
    fn play(&self, session: &mut Session) {
        if let Some(lines) = self.paste {
            session.paste(&format!("{}\r", lines.replace(" | ", "\r")));
        }
        let mut shown = String::new();
        for row in self.rows.iter().filter(|row| !row.starts_with("$ ")) {
            let typed = PROMPTS.iter().find_map(|prompt| row.strip_prefix(prompt)).unwrap_or_default();
            let is_typed = !typed.is_empty() && !typed.starts_with(' ');
            if is_typed && self.paste.is_none() {
                session.skip();
                session.paste(&format!("{typed}\r"));
                session.wait_for("\n");
                session.wait_for_any(&PROMPTS);
            }
            shown.push_str(&if is_typed {
                row.replace(typed, &COMMANDS.redact(typed))
            } else {
                (*row).to_owned()
            });
            shown.push('\n');
        }
        let is_there = poll(|| has(&session.screen(), &shown).then_some(())).is_some();
        assert!(is_there, "the page:\n{shown}\nthe screen:\n{}", session.screen());
    }
}

/// Returns whether the screen has these rows in this order, with others only in place of a `…`.
fn has(screen: &str, rows: &str) -> bool {
    let screen: String = screen.lines().map(|row| format!("{}\n", row.trim_end())).collect();
    let mut rest = screen.as_str();
    for part in rows.split("…\n") {
        let Some((_, after)) = rest.split_once(part) else { return false };
        rest = after;
    }
    true
}
