//! The `help` command, which prints the list of commands, or the help text (*page*) of one command.

use crate::tools::cmu::{Action, COMMANDS, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, Group, Kind, LookupError, ParsedArgs, Permission};
use crate::ui::fold;
use protocol::Access;

pub(in crate::tools::cmu) static COMMAND: Command = Command {
    name: "help",
    intent: Intent::Help,
    arguments: &[WORD],
    summary: "List the commands, or explain one",
    description: "\
Without an argument, lists all commands. With a command's name, explains that command. With any other word, lists
the commands that mention it. If the word is a heading of the list, the commands under that heading come first. No
connection is needed.",
    example: "help createUser",
    successor: Successor::Is("help"),
    permission: None,
    build: |args| Ok(Box::new(Help { word: args.optional_value(&WORD, ParsedArgs::text)? })),
};

const WORD: Argument = Argument::word("command", Kind::Command).optional();

/// The width to which help is wrapped.
const COLUMNS: usize = 80;

/// The columns of a row in the list of commands that are blank: four before the name, and two after it.
const ROW_PADDING: usize = 6;

/// If a line of a page, such as the syntax, is wrapped, its further rows are indented by this many columns.
const CONTINUATION_INDENT: usize = 8;

struct Help {
    word: Option<String>,
}

impl Action for Help {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let text = help(self.word.as_deref())?;
        session.console.list(&text);
        Ok(())
    }

    fn check(&self, _check: &mut SyntaxCheck) -> Result<(), Stop> {
        help(self.word.as_deref())?;
        Ok(())
    }
}

/// Returns the list of all commands, one command's page, or the commands that mention a word.
///
/// # Errors
///
/// Fails if the word is not a command, and no command mentions it.
pub(crate) fn help(word: Option<&str>) -> Result<String, LookupError> {
    let Some(word) = word else { return Ok(format_command_list()) };
    match COMMANDS.find(word) {
        Ok(command) => Ok(page(command)),
        Err(error) => search_commands(word).ok_or(error),
    }
}

fn format_command_list() -> String {
    let mut text = String::new();
    for Group { title, commands } in COMMANDS.groups {
        text.push_str(&format!("\n{title}:\n"));
        text.extend(commands.iter().map(|command| format_row(command)));
    }
    text.push_str("\nhelp <command> explains one. A unique prefix of a name is enough, such as listU.\n\n");
    text
}

fn format_row(command: &Command) -> String {
    let width = COMMANDS.iter().map(|command| command.name.len()).max().unwrap_or_default();
    let line = format!("    {:<width$}  {}\n", command.name, command.summary);
    fold(&line, COLUMNS, width.saturating_add(ROW_PADDING))
}

/// Lists the commands for a word, such as `users`. The group with that heading comes first, then the commands that have
/// the word in their name or summary, and then the commands that have the word in their description. Returns `None` if
/// no command matches.
fn search_commands(word: &str) -> Option<String> {
    let word = word.to_lowercase();
    let has_word = |text: &str| text.to_lowercase().contains(&word);

    let mut by_heading = String::new();
    let mut by_summary = String::new();
    let mut by_description = String::new();
    for Group { title, commands } in COMMANDS.groups {
        for command in *commands {
            if title.eq_ignore_ascii_case(&word) {
                by_heading.push_str(&format_row(command));
            } else if has_word(command.name) || has_word(command.summary) {
                by_summary.push_str(&format_row(command));
            } else if has_word(command.description) {
                by_description.push_str(&format_row(command));
            }
        }
    }

    let rows = [by_heading, by_summary, by_description].concat();
    // A single letter would match every command.
    (word.len() > 1 && !rows.is_empty()).then(|| format!("\n{rows}\nhelp <command> explains one.\n\n"))
}

/// Returns the help page of a command.
#[must_use]
pub fn page(command: &Command) -> String {
    let page = format!(
        "\n{summary}\n\nDescription\n===========\n{description}\n\nSyntax: {syntax}\n\
         Example: {example}\n{permission_lines}{successor}\n",
        summary = command.summary,
        description = fold(&command.paragraphs().join("\n\n"), COLUMNS, 0),
        syntax = command.syntax(),
        example = command.example,
        permission_lines = match command.name {
            // These commands need no permission, but they connect to servers, so "no HSM is contacted" would be false.
            "enable_e2e" | "info" | "server" => "Who: anyone, even in limited commands mode\n".to_owned(),
            _ => permission_lines(command.permission),
        },
        successor = command.successor,
    );
    fold(&page, COLUMNS, CONTINUATION_INDENT)
}

/// Returns the lines that say who may run a command, and which approvals it needs.
#[must_use]
pub fn permission_lines(permission: Option<Permission>) -> String {
    format!("Who: {}\n{}", permitted_users(permission), approvals_line(permission))
}

fn approvals_line(permission: Option<Permission>) -> String {
    let Some(service) = permission.and_then(|permission| permission.service) else { return String::new() };
    let number = service.number();
    let name = service.name();
    let when = if service.is_of_key() { "if the key has an M value" } else { "once its M value is set" };
    format!("Approvals: service {number} ({name}), {when}\n")
}

/// Describes the users who may run a command. The appliance user (AU) is omitted, because that account belongs to AWS
/// and nobody can log in to it.
pub(in crate::tools::cmu) fn permitted_users(permission: Option<Permission>) -> &'static str {
    match permission.map(|permission| permission.access) {
        None => "anyone; no HSM is contacted",
        Some(Access::Public) => "anyone, even in limited commands mode",
        Some(Access::Anyone) => "anyone, but not in limited commands mode",
        Some(Access::LoggedIn) => "any user who is logged in",
        Some(Access::Officer) => "a CO",
        Some(Access::OfficerOrSelf) => "a CO, or any user for themselves",
        Some(Access::Oneself) => "a CO or a CU, for themselves",
        Some(Access::CryptoUser) => "a CU",
        Some(Access::Overseer) => "a CO",
        Some(Access::User) => "a CU or a CO",
        Some(Access::ByAttribute) => "the CU who owns the key; a CO for OBJ_ATTR_TRUSTED",
    }
}

#[cfg(test)]
mod tests {
    use super::{COMMANDS, format_command_list, help, page};

    #[test]
    fn a_word_finds_the_commands_that_mention_it() {
        let found = |word| -> Vec<&str> {
            let text = help(Some(word)).unwrap_or_default();
            let names = COMMANDS.iter().map(|command| command.name);
            let mut found: Vec<_> =
                names.filter_map(|name| Some((text.find(&format!("\n    {name} "))?, name))).collect();
            found.sort_unstable();
            found.into_iter().map(|(_, name)| name).collect()
        };
        assert_eq!(found("password").first(), Some(&"changePswd"));
        assert!(found("unlock").contains(&"changePswd"));
        assert!(found("QUORUM").len() > 1, "{:?}", found("QUORUM"));
        assert!(found("log").contains(&"logoutHSM"), "the beginning of several names");
        assert!(found("xyzzy").is_empty() && found("a").is_empty());
    }

    #[test]
    fn everything_fits_on_a_screen() {
        for text in COMMANDS.iter().map(page).chain([format_command_list()]) {
            let wide = text.lines().find(|line| line.chars().count() > 80);
            assert_eq!(wide, None);
        }
    }
}
