//! Makes every single slip around the passwords of a script, for each tool and each way to feed it. No slip prints a
//! password, loses a command, or sends anything else as a password.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, cli, console, kmu, run, utf8};

/// Alice's password. It has no digit, so only its place gives it away.
const PLAIN: &str = "sesame-seed";

/// What an HSM or a tool says about a wrong password.
const WRONG_PASSWORD: [&str; 2] = ["RET_USER_LOGIN_FAILURE", "Wrong password"];

/// What each user list contains once.
const LISTED: &str = "app_user";

const MISSPELT: [&str; 9] = [
    "--hpswd",
    "hpswd",
    "-hpwd",
    "-HPSWD",
    "-hspwd",
    "-hpswdd",
    "\u{2013}hpswd",
    "\u{2014}Hpsw",
    "-hpswd\u{a0}",
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Tool {
    Console,
    Keys,
    Cli,
}

#[derive(Clone, Copy, Debug)]
enum Feed {
    Pipe,
    Options,
    File,
    Json,
    /// The console's script, after `#! tool`.
    Directive,
}

impl Tool {
    /// Returns commands with their answers, separated by `|`. Each sets a password only to what it was.
    fn steps(self) -> &'static [&'static str] {
        match self {
            Self::Console => &[
                "loginHSM CO admin -hpswd|{co}",
                "loginHSM CU alice -hpswd|{cu}",
                "loginHSM CU alice {cu}",
                "changePswd CU alice -hpswd|{cu}|{cu}|y",
                "changePswd CU alice {cu}|y",
            ],
            Self::Keys => &["loginHSM -u CU -s alice -hpswd|{cu}", "loginHSM -u CU -s alice -p {cu}"],
            Self::Cli => &[
                "login --username admin --role admin|{co}",
                "login --username alice --role crypto-user|{cu}",
                "login --username alice --role crypto-user --password {cu}",
                "user change-password --username alice --role crypto-user|{cu}|{cu}",
                "user change-password --username alice --role crypto-user --password {cu}",
            ],
        }
    }

    /// Returns the command that logs Alice in, and the one that lists the users.
    fn frame(self) -> (String, &'static str) {
        match self {
            Self::Console => (format!("loginHSM CU alice {PLAIN}"), "listUsers"),
            Self::Keys => (format!("loginHSM -u CU -s alice -p {PLAIN}"), "listUsers"),
            Self::Cli => {
                (format!("login --username alice --role crypto-user --password {PLAIN}"), "user list")
            }
        }
    }

    /// Returns a script for each slip. Each has two lists, and begins with a login that notices a changed password.
    fn scripts(self) -> Vec<Vec<String>> {
        let (login, list) = self.frame();
        let mut scripts = Vec::new();
        for step in self.steps() {
            let step = step.replace("{co}", CO_PASSWORD).replace("{cu}", PLAIN);
            let lines: Vec<String> = step.split('|').map(str::to_owned).collect();
            for slipped in slips(&lines) {
                scripts.push([vec![login.clone(), list.to_owned()], slipped, vec![list.to_owned()]].concat());
            }
        }
        scripts
    }

    fn run(self, feed: Feed, cluster: &Cluster, lines: &[String]) -> Exited {
        let [config, file, applications] =
            [cluster.config(), cluster.path("script.txt"), cluster.path("cloudhsm-pkcs11.cfg")];
        let script = lines.join("\n") + "\n";
        fs::write(&file, &script).unwrap();
        let own = |more: &[&str]| console(&[&[utf8(&config), "--on-error", "continue"], more].concat());
        match (self, feed) {
            (Self::Console, Feed::Pipe) => run(&mut own(&[]), &script),
            (_, Feed::Json) => run(&mut own(&["--output", "json"]), &script),
            (_, Feed::Options) => {
                run(own(&[]).args(lines.iter().map(|line| format!("--command={line}"))), "")
            }
            (Self::Console, _) => run(&mut own(&["-f", utf8(&file)]), ""),
            (Self::Keys, Feed::Pipe) => run(&mut kmu(&[utf8(&config)]), &script),
            (Self::Keys, Feed::File) => run(&mut kmu(&[utf8(&config), "scriptfile", utf8(&file)]), ""),
            (Self::Keys, _) => run(&mut own(&[]), &format!("#! tool key_mgmt_util\n{script}")),
            (Self::Cli, Feed::Pipe) => {
                run(&mut cli(&["--config", utf8(&applications), "interactive"]), &script)
            }
            (Self::Cli, _) => run(&mut own(&[]), &format!("#! tool cloudhsm-cli\n{script}")),
        }
    }
}

/// Returns a command and its answers with each single slip.
fn slips(lines: &[String]) -> Vec<Vec<String>> {
    let replaced = |at: usize, by: &[&str]| {
        let by: Vec<String> = by.iter().map(|line| (*line).to_owned()).collect();
        [&lines[..at], &by, &lines[at + 1..]].concat()
    };
    // Nothing gives away a password without a digit whose command is gone.
    let has_command = |at: usize| at > 0 || lines.get(1).is_none_or(|next| next != PLAIN);
    let mut slips = vec![lines.to_vec()];
    for (at, line) in lines.iter().enumerate() {
        for by in [&[line.as_str(), line][..], &["", line], &["# The next step", line], &["#! note", line]] {
            slips.push(replaced(at, by));
        }
        if has_command(at) {
            slips.extend([replaced(at, &[]), replaced(at, &[""])]);
        }
    }
    let words: Vec<&str> = lines[0].split(' ').collect();
    for (at, word) in words.iter().enumerate() {
        let mut forms = vec![format!("{word} {word}")];
        if has_command(at) && (at > 1 || words[0] != "user") {
            forms.push(String::new());
        }
        if at == 0 || word.starts_with("--") {
            forms.push(word[..word.len() - 2].to_owned() + &word[word.len() - 1..]);
        }
        if *word == "-hpswd" {
            forms.extend(MISSPELT.map(str::to_owned));
        }
        for form in forms {
            slips.push(replaced(0, &[&[&words[..at], &[&form], &words[at + 1..]].concat().join(" ")]));
        }
    }
    slips
}

/// Runs these scripts as one, and describes what is wrong with the result.
fn fault(tool: Tool, feed: Feed, cluster: &Cluster, scripts: &[Vec<String>]) -> Option<String> {
    let Exited { stdout, stderr, .. } =
        tool.run(feed, cluster, &[scripts.concat(), vec![tool.frame().0]].concat());
    let output = format!("{stdout}{stderr}");
    let found = [CO_PASSWORD, PLAIN].into_iter().chain(WRONG_PASSWORD).find(|text| output.contains(text));
    let lost = (stdout.matches(LISTED).count() != 2 * scripts.len()).then_some("a lost line");
    found.or(lost).map(|fault| format!("{fault} in {output}"))
}

fn assert_no_slip_harms(tool: Tool, feeds: &[Feed]) {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice {PLAIN}\ny\n")).with_code(0);
    let scripts = tool.scripts();
    for &feed in feeds {
        let wrong = vec![tool.frame().0.replace(PLAIN, "not-the-one")];
        let noticed = fault(tool, feed, &cluster, &[wrong]).unwrap();
        assert!(WRONG_PASSWORD.iter().any(|text| noticed.starts_with(text)), "{noticed}");
        // One session for all is fast. Only a fault is worth a session for each.
        if let Some(of_all) = fault(tool, feed, &cluster, &scripts) {
            for script in scripts.chunks(1) {
                assert_eq!(fault(tool, feed, &cluster, script), None, "{feed:?}: {script:?}");
            }
            panic!("{feed:?}: {of_all}");
        }
    }
}

#[test]
fn no_slip_harms_a_script_of_the_console() {
    assert_no_slip_harms(Tool::Console, &[Feed::Pipe, Feed::Options, Feed::File, Feed::Json]);
}

#[test]
fn no_slip_harms_a_script_of_key_mgmt_util() {
    assert_no_slip_harms(Tool::Keys, &[Feed::Pipe, Feed::File, Feed::Directive]);
}

#[test]
fn no_slip_harms_a_script_of_cloudhsm_cli() {
    assert_no_slip_harms(Tool::Cli, &[Feed::Pipe, Feed::Directive]);
}
