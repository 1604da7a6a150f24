//! A simulated operator, who answers the routine prompts and follows the console's hints literally.

pub(crate) use testutils::cluster::PASSWORD;
use testutils::terminal::Session;

const COMMAND_PROMPTS: [&str; 5] = ["aws-cloudhsm>", "server0>", "server1>", "server2>", "server3>"];
const RETRY_PROMPTS: [&str; 2] = ["(R/I/A):", "(R/B/I):"];

pub(crate) struct Operator {
    pub(crate) session: Session,
}

/// The output of a line, up to a prompt that needs a decision.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) text: String,
    /// Whether the prompt is Retry/Ignore/Abort.
    pub(crate) needs_decision: bool,
}

impl Operator {
    /// Starts a console, and waits for its first prompt.
    pub(crate) fn start(arguments: &[String]) -> Self {
        let mut operator = Self { session: Session::start(arguments, "xterm") };
        operator.output(PASSWORD);
        operator
    }

    /// Starts a console, and logs in.
    pub(crate) fn logged_in(arguments: &[String], user: &str) -> Self {
        let mut operator = Self::start(arguments);
        operator.run(&format!("loginHSM {user} -hpswd"));
        operator
    }

    /// Types a line. Confirms the caution, and enters the password when prompted.
    pub(crate) fn enter(&mut self, line: &str) -> Output {
        self.session.send(&format!("{line}\r"));
        self.output(if line.starts_with("loginHSM PRECO") { "password" } else { PASSWORD })
    }

    /// Reads up to the next prompt that needs a decision.
    pub(crate) fn output(&mut self, password: &str) -> Output {
        let prompts = [&COMMAND_PROMPTS[..], &RETRY_PROMPTS, &["(y/n)?", "password: "]].concat();
        let mut text = String::new();
        loop {
            let (before, prompt) = self.session.wait_for_any(&prompts);
            text.push_str(&before.replace("\r\n", "\n"));
            match prompt {
                "(y/n)?" => self.session.send("y\r"),
                "password: " => self.session.send(&format!("{password}\r")),
                _ => return Output { text, needs_decision: RETRY_PROMPTS.contains(&prompt) },
            }
        }
    }

    /// Types a line, and aborts if a server fails.
    pub(crate) fn attempt(&mut self, line: &str) -> String {
        let Output { text, needs_decision } = self.enter(line);
        if needs_decision { text + &self.enter("A").text } else { text }
    }

    /// Types a line that must succeed.
    #[track_caller]
    pub(crate) fn run(&mut self, line: &str) -> String {
        let text = self.attempt(line);
        assert!(!has_failed(&text), "{line}:\n{}", self.session.everything());
        text
    }
}

pub(crate) fn has_failed(text: &str) -> bool {
    [" failed:", " failed on ", "Not compared: server", "Unknown command"]
        .iter()
        .any(|word| text.contains(word))
}

/// Returns the command lines in the last hint, with their placeholders unchanged. A hint that offers `hsmd unlock`
/// is skipped, because that command is an alternative for a shell.
pub(crate) fn suggested_commands(text: &str) -> Vec<String> {
    let hint = text
        .lines()
        .filter_map(|line| line.strip_prefix("hint: "))
        .rfind(|hint| !hint.contains(": hsmd unlock "));
    let steps = hint.and_then(|hint| hint.rsplit_once(": ")).map(|(_, steps)| steps);
    steps.into_iter().flat_map(|steps| steps.split(", then ")).map(str::to_owned).collect()
}
