//! What an operator types: the advised lines, and the answers to their prompts.

use super::table::Row;
use crate::hints::followed_hints::between;

/// Returns the lines that do what the output advises, or `None` if it has no advice.
pub(super) fn following_advice(row: &Row, output: &str) -> Option<String> {
    let lines = if let Some((_, advice)) = output.split_once("one at a time:\n") {
        listed_lines(row, advice)
    } else if output.contains("Do not repeat the command") {
        own_password_lines(row, between(output, "HSMs only. ", "\"\n"))
    } else if output.contains("Repeat the command") || output.contains("Completed copies are kept") {
        format!("{}{}", row.session(), row.change)
    } else {
        return None;
    };
    Some(answered(&lines))
}

/// Returns the console's lines, with approvals where its reminder puts them.
fn listed_lines(row: &Row, advice: &str) -> String {
    let listed = advice.lines().take_while(|line| !line.starts_with("If approvals") && !line.contains('>'));
    let with_approvals = |line: &str| {
        if row.quorum.is_some() && line.starts_with(between(advice, "approveToken again before ", "\n")) {
            return format!("{}{line}\n", console_approvals(between(advice, "run getToken ", " ")));
        }
        format!("{line}\n")
    };
    listed.map(with_approvals).collect()
}

fn own_password_lines(row: &Row, advice: &str) -> String {
    let server = between(advice, "server ", "(");
    let user_type = if row.login.contains("--role admin") { "CO" } else { "CU" };
    let user = format!("{user_type} {} -hpswd", between(row.login, "--username ", " "));
    let earlier = if row.login.contains("mfa-token-sign") { " -2fa auth" } else { "" };
    let new = if advice.contains("changePswd with -2fa") { " -2fa auth" } else { "" };
    format!("#! tool cloudhsm_mgmt_util\nserver {server}\nloginHSM {user}{earlier}\nchangePswd {user}{new}")
}

/// Adds the answers to the console's prompts. A login has the password from before the change, which sets `password2`.
pub(super) fn answered(lines: &str) -> String {
    let mut script = String::new();
    for line in lines.lines() {
        script += &format!("{line}\n");

        let words: Vec<&str> = line.split(' ').collect();
        script += match words[..] {
            ["loginHSM", "PRECO", _, "-hpswd", ..] => "password\n",
            ["loginHSM", _, _, "-hpswd", ..] => "password1\n",
            [_, _, _, "-hpswd", ..] => "password2\npassword2\n",
            _ => "",
        };
        if let [_, _, name, _, "-2fa", path] = words[..] {
            script += &format!("#! sign --key {}.key {path}\n{path}\n", name.to_lowercase());
        }
    }
    script
}

impl Row {
    /// Returns the lines that start the row's tool, log in, and obtain the approvals for the change.
    pub(super) fn session(&self) -> String {
        let (start, approvals) = if self.login.starts_with("loginHSM") {
            ("#! tool cloudhsm_mgmt_util", self.quorum.map(console_approvals))
        } else {
            ("#! options --allow-unreachable\n#! tool cloudhsm-cli", self.quorum.map(cli_approvals))
        };
        format!("{start}\n{}{}", self.login, approvals.unwrap_or_default())
    }
}

fn console_approvals(service: &str) -> String {
    let approve = |name| {
        format!(
            "#! sign --key {name}.key --approver {name} --approval {name}.txt quorum\napproveToken {name}.txt\n"
        )
    };
    format!("getToken {service} admin quorum\n{}{}", approve("admin"), approve("carol"))
}

fn cli_approvals(service: &str) -> String {
    let sign = |name| format!("#! sign --key {name}.key --approver {name} quorum\n");
    format!(
        "quorum token-sign generate --service {service} --token quorum\n{}{}",
        sign("admin"),
        sign("carol")
    )
}
