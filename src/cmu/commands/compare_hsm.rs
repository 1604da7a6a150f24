//! `compareHSM`

use serde_json::{Value, json};

use crate::cmu::arguments::{OUTPUT_FILE, SERVER};
use crate::cmu::compare::others::{self, Other};
use crate::cmu::compare::{
    self, Gathered, Items, Left, Name, Part, Plan, Why, brief, differences, gather, plan, servers, text,
};
use crate::cmu::members::warn_of_unlisted;
use crate::cmu::session::no_such_server;
use crate::cmu::{Action, Command, Session, Stop};
use crate::command::{Argument, Given, Permission};
use crate::common::OutputFile;
use crate::console::{Screen, rows};
use client::cluster::Failure;
use protocol::Refusal;
use protocol::compare::PrintKeys;

pub(super) static COMMAND: Command = Command {
    name: "compareHSM",
    arguments: &[FULL, SOURCE, OUTPUT_FILE],
    summary: "Show how the users and keys of the HSMs differ",
    description: "\
Compares the users and keys of all servers and shows what is not the same everywhere, and where: users with other
credentials, second factor or registered key, or locked; keys with another owner, sharing, attributes or quorum, or
another key under the same handle. Letters stand for values that are not shown. HSMs of one cluster bring each other's
keys and certificates up to date. A handle that they cannot merge is marked, and stays so until a person decides, by
deleteKey, syncKey or syncHSM. Nothing is changed. With a source server, the command also prints the lines
that make the others like it, owners before their keys, and what they leave to a person; they delete nothing. With an
output file, these lines are written there. Run them with --yes, after loginHSM: a syncUser or syncKey that replaces
something asks first. If more differs than fits a person's screen, the command shows how many users and keys differ in
which way; with full, it names them all, as it does for scripts.

Credentials are compared by keyed hashes of their hashes. The key is the clone family's and never leaves an HSM, so
that nobody can try passwords, and HSMs of another family cannot be compared. Passwords that an earlier release has
hashed, or HSMs with another cost, count as different (different hash parameters) until they are changed or copied. A CO compares
all users and keys, a CU their own keys. Stored certificates, trust anchors and user IDs are compared, too. The exit
code is 4 if anything but a user ID differs.",
    example: "compareHSM 0",
    permission: Some(Permission::of::<PrintKeys>()),
    build: |given| {
        let (is_full, source) = (given.has(&FULL), given.maybe(&SOURCE, Given::number)?);
        Ok(Box::new(CompareHsm { is_full, source, file: given.maybe(&OUTPUT_FILE, OutputFile::parse)? }))
    },
};

const FULL: Argument = Argument::switch("full");
const SOURCE: Argument = Argument { name: "source-server", what: "source-server", ..SERVER }.optional();

struct CompareHsm {
    /// Whether a person wants all differences, too. Scripts always get all.
    is_full: bool,
    source: Option<usize>,
    file: Option<OutputFile>,
}

impl Action for CompareHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        if session.pinned.is_some() {
            return Err(Stop::failed("in server mode there is only one server; use exit first"));
        }
        let source = self.source;
        if let Some(number) = source.filter(|number| session.server(*number).is_none()) {
            return Err(no_such_server(session, number));
        }
        let scope = session.scope();
        let mut gathered = gather(session, &scope, source)?;
        let certificates = others::certificates(session, &mut gathered)?;
        let screen = session.console.screen().filter(|_| !self.is_full).map(|screen| Screen {
            // The other part is for the plan, or for what else is said.
            rows: if source.is_some() { screen.rows / 2 } else { screen.rows.saturating_sub(8) },
            ..screen
        });
        let result = compare(session, &gathered, &certificates, screen);
        let mut next_source = source;
        if let Some(source) = source {
            let plans = plans(session, &gathered, source)?;
            session.tally.report("plan", || plans.iter().map(Plan::row).collect());
            let text = match (self.file, screen) {
                // In a file that is run, remarks are comments.
                (Some(file), _) => file.write(&plan_text(source, &plans, "# "))?,
                (None, Some(screen)) => format!("\n{}", brief_plan(source, &plans, screen)),
                (None, None) => format!("\n{}", plan_text(source, &plans, "")),
            };
            session.console.list(&text);
            next_source = useful_source(source, &plans);
        }
        // Without a source, only the operator knows which server is right.
        let right =
            next_source.map(|number| number.to_string()).or(source.is_none().then(|| "<number>".to_owned()));
        if let (Err(Stop::Different), Some(right)) = (&result, right) {
            let steps = format!("server {right}, then syncHSM all, then exit");
            session.console.hint(&format!("To make the others like server {right}: {steps}"));
        }
        warn_of_unlisted(session, "Not compared");
        if certificates.is_empty() {
            return result;
        }
        session.console.print("compareHSM: certificates or mTLS settings differ\n");
        result.and(Err(Stop::Different))
    }
}

/// Compares all servers, and prints how they differ: in full, or as much as fits a screen.
fn compare(
    session: &mut Session<'_>,
    gathered: &Gathered,
    certificates: &[Other],
    screen: Option<Screen>,
) -> Result<(), Stop> {
    let all: Vec<_> = gathered.holdings.iter().collect();
    let differences = differences(&all);
    let text = screen.map_or_else(|| text(&differences), |screen| brief(&differences, screen));
    session.console.list(&text);
    let ids = others::user_ids(gathered);
    let others: Vec<_> = certificates.iter().chain(&ids).collect();
    if !others.is_empty() {
        session.console.list(&others.iter().map(|other| other.line()).collect::<String>());
        session.tally.report("other_differences", || others.iter().map(|other| other.row()).collect());
    }
    for (number, failure) in &gathered.missing {
        let place = session.server(*number).map(ToString::to_string).unwrap_or_default();
        let why = match failure {
            Failure::Refused(Refusal::MaskedObjectForeign) => "it belongs to another clone family".to_owned(),
            other => other.to_string(),
        };
        session.console.print(&format!("Not compared: {place}: {why}\n"));
    }
    if gathered.only.is_some() {
        session.console.print("Users and the keys of others were not compared: only a CO can do that.\n");
    }
    session.tally.report("differences", || json!(compare::rows(&differences)));
    for one in &gathered.holdings {
        let users = if one.shows_users() { json!(one.users.len()) } else { Value::Null };
        session.tally.known(one.number, json!({ "compared_users": users, "compared_keys": one.keys.len() }));
    }
    session.console.print(&summary(gathered, differences.len()));
    match (gathered.missing.is_empty(), differences.is_empty()) {
        (false, _) => Err(Stop::Servers),
        (true, false) => Err(Stop::Different),
        (true, true) => Ok(()),
    }
}

fn summary(Gathered { holdings, only, .. }: &Gathered, different: usize) -> String {
    let numbers: Vec<usize> = holdings.iter().map(|one| one.number).collect();
    let Some(first) = holdings.first() else { return "compareHSM: no server was compared\n".to_owned() };
    let place = servers(&numbers);
    if numbers.len() == 1 {
        return format!("compareHSM: there is nothing to compare {place} with\n");
    }
    if different > 0 {
        let verb = if different == 1 { "differs" } else { "differ" };
        return format!(
            "compareHSM: {} {verb} on {place}\n",
            count(different, "user or key", "users and keys")
        );
    }
    let keys = count(first.keys.len(), "key", "keys");
    match only {
        Some(name) => format!("compareHSM: {keys} of {name} {} the same on {place}\n", is(first.keys.len())),
        None => {
            let users = count(first.users.len(), "user", "users");
            format!("compareHSM: {users} and {keys} are the same on {place}\n")
        }
    }
}

fn is(count: usize) -> &'static str {
    if count == 1 { "is" } else { "are" }
}

fn count(number: usize, one: &str, several: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { several })
}

/// Plans the copies that make the other servers like the source.
fn plans(session: &Session<'_>, gathered: &Gathered, source: usize) -> Result<Vec<Plan>, Stop> {
    let Some(from) = gathered.of(source) else {
        return Err(Stop::failed(format!("server {source}, the source, was not compared")));
    };
    let others = gathered.holdings.iter().filter(|one| one.number != source);
    let planned = others.map(|one| {
        let login = session.server(one.number).and_then(|server| server.login());
        let login = login.map(|who| Name::new(who.user_type, &who.name));
        plan(from, one, &Part::Everything, login.as_ref())
    });
    Ok(planned.collect())
}

/// Returns the source if it has anything to copy. Otherwise another `syncHSM` from it would change nothing, and it is
/// a server with users or keys that the source lacks.
fn useful_source(source: usize, plans: &[Plan]) -> Option<usize> {
    if !plans.iter().all(Plan::is_empty) {
        return Some(source);
    }
    let has_more = |plan: &&Plan| plan.left.iter().any(|left| left.why == Why::OnlyThere);
    plans.iter().find(has_more).map(|plan| plan.destination)
}

/// As [`plan_text`], or what does the same in fewer lines.
fn brief_plan(source: usize, plans: &[Plan], screen: Screen) -> String {
    let text = plan_text(source, plans, "");
    if rows(&text, screen.columns) <= screen.rows {
        return text;
    }
    let left = left(plans, "", Items::brief);
    format!("To make the other servers like server {source}:\nserver {source}\nsyncHSM all\nexit\n{left}")
}

/// The lines to run, and remarks on them, each after `mark`.
fn plan_text(source: usize, plans: &[Plan], mark: &str) -> String {
    let mut text =
        format!("{mark}To make the other servers like server {source}, after loginHSM, with --yes:\n");
    let lines: Vec<String> = plans.iter().flat_map(Plan::lines).collect();
    if lines.is_empty() {
        text.push_str(&format!("{mark}There is nothing to copy.\n"));
    } else {
        text.push_str(&format!("server {source}\n{}\nexit\n", lines.join("\n")));
    }
    text + &left(plans, mark, Items::text)
}

/// The lines about what is left to a person.
fn left(plans: &[Plan], mark: &str, name: fn(&Items) -> String) -> String {
    let line =
        |to: usize, Left { what, why }: &Left| format!("{mark}Left on server {to}: {}: {why}\n", name(what));
    plans.iter().flat_map(|plan| plan.left.iter().map(move |left| line(plan.destination, left))).collect()
}
