//! After any sequence of changes, outages, hangs and interrupts, following the console's advice leads to equal HSMs.
//!
//! `RECOVERY_SEEDS=4..100` runs other sequences.

use std::{env, thread};

use testutils::random::{SeededRandom, seed};

use crate::operator::{Operator, Output, PASSWORD, has_failed, suggested_commands};

const SERVERS: usize = 3;
const CHANGES: usize = 10;

const FAULTS: [&str; 8] = [
    "is down",
    "restarts",
    "hangs",
    "dies after 1",
    "loses an answer after 1",
    "hangs up after 1",
    "stalls after 1",
    "sends garbage after 1",
];

#[test]
fn following_the_advice_leads_to_equal_hsms() {
    let seeds = env::var("RECOVERY_SEEDS").unwrap_or_else(|_| format!("{}..{}", seed(), seed() + 3));
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        let thread =
            thread::Builder::new().name(format!("seed {seed}")).spawn(move || Scenario::start(seed).play());
        assert!(thread.unwrap().join().is_ok(), "seed {seed}");
    }
}

struct Scenario {
    operator: Operator,
    random: SeededRandom,
    /// The server that has a fault.
    faulty: usize,
}

impl Scenario {
    fn start(seed: u64) -> Self {
        let setup = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/clone_setup.txt");
        let program = env!("CARGO_BIN_EXE_cloudhsm_mgmt_util");
        let arguments = [program, "--dev", &SERVERS.to_string(), "--setup", setup, "--timeout", "4"];
        let mut operator = Operator::start(&arguments.map(str::to_owned));
        operator.session.show_wait_notices();
        Self { operator, random: SeededRandom::new(seed, "operator"), faulty: 0 }
    }

    fn play(mut self) {
        for step in 0..CHANGES {
            let (user, line) = self.change(step);
            self.complete(&format!("loginHSM {user} -hpswd"));
            self.faulty = self.random.below(SERVERS);
            let fault = FAULTS[self.random.below(FAULTS.len())];
            self.operator.run(&format!("#! server {} {fault}", self.faulty));
            let text = self.under_fault(&line, fault);
            self.heal();
            // Sometimes the operator overlooks the repair, and finds the difference later.
            let overlooks = self.random.below(4) == 0;
            if !overlooks {
                repair_lines(&text).iter().for_each(|line| drop(self.complete(line)));
            }
            self.compare(if overlooks { 2 * SERVERS } else { 0 });
        }
    }

    /// Returns a user and a change for that user to make. Every server may refuse it.
    fn change(&mut self, step: usize) -> (&'static str, String) {
        let user = ["dave", "erin"][self.random.below(2)];
        match self.random.below(6) {
            0 | 1 => ("CO admin", format!("createUser CU {user} {PASSWORD}")),
            2 => ("CO admin", format!("deleteUser CU {user}")),
            3 => ("CO admin", format!("changePswd CU {user} {PASSWORD}")),
            4 => ("CU alice", format!("shareKey 6 {user} 1")),
            _ => ("CU alice", format!("setAttribute 6 3 label{step}")),
        }
    }

    /// Runs a change, and decides at random when a server fails or hangs.
    fn under_fault(&mut self, line: &str, fault: &str) -> String {
        self.operator.session.send(&format!("{line}\r"));
        let interrupts = fault == "hangs" && self.random.below(2) == 0;
        let mut output = if interrupts { self.interrupt() } else { self.operator.output(PASSWORD) };
        let mut text = output.text.clone();
        let mut retries = 0;
        while output.needs_decision {
            let answer = match self.random.below(4) {
                _ if retries == 2 => "A",
                0 => "A",
                1 => "I",
                _ => {
                    retries += 1;
                    self.heal();
                    "R"
                }
            };
            output = self.operator.enter(answer);
            text.push_str(&output.text);
        }
        assert!(!text.contains("only aborting helps"), "{}", self.operator.session.everything());
        text
    }

    fn interrupt(&mut self) -> Output {
        let session = &mut self.operator.session;
        while session.wait_for_any(&["(y/n)?", "press Ctrl-C"]).1 == "(y/n)?" {
            session.send("y\r");
        }
        session.send("\x03");
        let output = self.operator.output(PASSWORD);
        if !output.needs_decision {
            return output;
        }
        // The timeout came first, so Ctrl-C cancels the retry prompt.
        Output { text: output.text + &self.operator.output(PASSWORD).text, needs_decision: false }
    }

    /// Ends the fault, at either kind of prompt.
    fn heal(&mut self) {
        self.operator.enter(&format!("#! server {} is back", self.faulty));
    }

    /// Runs a line on healthy servers, and follows the hints if it fails. Only a busy machine needs Retry here.
    fn complete(&mut self, line: &str) -> String {
        for _ in 0..5 {
            let text = self.operator.attempt(line);
            if !has_failed(&text) {
                return text;
            }
            for step in suggested_commands(&text).iter().filter(|step| !step.starts_with("Waiting")) {
                self.operator.attempt(step);
            }
        }
        panic!("{line} does not succeed:\n{}", self.operator.session.everything());
    }

    /// Asserts that the HSMs are equal after following the hints of `compareHSM` at most `repairs` times. A source that has
    /// missed a creation is the wrong one, so each server has its turn.
    fn compare(&mut self, repairs: usize) {
        self.complete("loginHSM CO admin -hpswd");
        for round in 0..=repairs {
            let text = self.complete(&format!("compareHSM {}", round % SERVERS));
            if text.contains("are the same on servers 0-2") {
                return;
            }
            // If the source has missed a newer label, the hint is for a copy to the source.
            let hints = ["hint: To make the others match", "hint: To bring server"];
            let copy = text.lines().find(|line| hints.iter().any(|hint| line.starts_with(hint)));
            assert!(copy.is_some() || text.contains("choose another source"), "{text}");
            suggested_commands(copy.unwrap_or_default()).iter().for_each(|line| drop(self.complete(line)));
        }
        panic!("the HSMs differ:\n{}", self.operator.session.everything());
    }
}

/// Returns the lines of every block that begins with `To repair server`.
fn repair_lines(text: &str) -> Vec<String> {
    let blocks = text.split("one at a time:\n").skip(1);
    let lines = blocks.flat_map(|block| block.lines().take_while(|line| *line != "exit").chain(["exit"]));
    lines.map(str::to_owned).collect()
}
