//! The `compareHSM` command.
//!
//! The command fetches each server's *inventory*, which lists its users and keys, and prints the differences. Given a
//! source server, it also prints a *plan*: the commands that would make the other servers match the source.
//!
//! The command also compares *settings*: stored certificates, mutual TLS, and the numbers of approvals that operations
//! need (M values). A plan does not cover settings.

use serde_json::{Value, json};

use crate::tools::Bearing;
use crate::tools::cmu::advice::{Comparison, NO_SOURCE};
use crate::tools::cmu::arguments::{OUTPUT_FILE, SOURCE_SERVER};
use crate::tools::cmu::compare::others::{self, SettingDifferences};
use crate::tools::cmu::compare::{
    self, Conflict, Deleting, DestinationPlan, Difference, Inventories, Items, Labels, NewerCopy,
    NotCompared, Plan, Selection, SkipReason, Skipped, Wanted, copies_of_newer_credentials,
    fetch_inventories, find_differences, format_differences, format_for_screen, format_servers, gather_facts,
    plan,
};
use crate::tools::cmu::fan_out::members::warn_of_unlisted;
use crate::tools::cmu::{Action, Command, Intent, Mode, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, ParsedArgs, Permission};
use crate::tools::sdk3::OutputFile;
use crate::ui::plural::counted;
use crate::ui::{Screen, rows};
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::compare::PrintKeys;
use protocol::direction::Restoring;

pub(super) static COMMAND: Command = Command {
    name: "compareHSM",
    intent: Intent::Read,
    arguments: &[FULL, SOURCE_SERVER, OUTPUT_FILE],
    summary: "Show how the users and keys of the HSMs differ",
    description: "\
Compares the users and keys of all servers, and shows what differs and where. Nothing is changed. A CO compares all
users and keys; a CU compares only their own keys. What a server lacks is deleted if that server has deleted it, and
otherwise missing.

Users are compared by credentials, second factor, registered key and lock state. Keys are compared by value, owner,
sharing, attributes and quorum. Stored certificates, trust anchors and user IDs are compared too; a certificate by its content. Letters stand for
values that are not shown. If the differences do not fit the screen, they are summarized; add full to list them all.
Scripts always get the full list.

A CO also compares the M values of services 3 and 4, and the cluster quorum. Counts of failed logins, the cluster
type and audit logs are not compared.

With a source server, the command also prints the commands that make the other servers match it, and lists what
needs manual repair. These commands delete nothing, and give back nothing that was deleted or withdrawn. With an
output file, they are written to that file. Run them after loginHSM and with --yes, because syncUser and syncKey prompt before they replace anything.

The HSMs of one cluster replicate keys and certificates automatically. For different keys with one handle, see the
manual's recovery.md. If credentials differ, the newer ones are marked, and the commands copy those within the
source's cluster.

Credentials are compared by keyed hashes, whose key never leaves the HSMs, so they cannot be used to guess
passwords. Only HSMs of the same clone family share that key and can be compared. A password that was hashed with
another cost or kind of salt counts as different (different hash parameters) until it is changed or copied.

The exit code is 4 if anything other than a user ID differs.",
    example: "compareHSM 0",
    successor: Successor::Gone("`user list` and `key list --verbose` report differences as inconsistent"),
    permission: Some(Permission::of::<PrintKeys>()),
    build: |args| {
        let is_full = args.has(&FULL);
        let source = args.optional_value(&SOURCE_SERVER, ParsedArgs::number)?;
        Ok(Box::new(CompareHsm { is_full, source, file: args.optional_value(&OUTPUT_FILE, OutputFile::parse)? }))
    },
};

const FULL: Argument = Argument::switch("full");

/// The hint for M values that differ. Once an M value is set on a server, further repairs there may need approvals. So
/// the hint gives the order of the repairs, and suggests no `setMValue` command.
const QUORUM_ORDER: &str = "A quorum cannot be turned off. Repair in the order of the manual's quorum.md: users and \
    their registered keys first, service 4 last.";

const IN_SERVER_MODE: &str = "in server mode there is only one server; use exit first";

/// If no plan is printed, the differences may fill the screen except for this many rows, which are for other messages.
const ROWS_FOR_MESSAGES: usize = 8;

struct CompareHsm {
    /// Whether to list all differences even if they do not fit the screen. Scripts always get all of them.
    is_full: bool,
    source: Option<usize>,
    file: Option<OutputFile>,
}

impl Action for CompareHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        self.check_servers(session)?;
        let source = self.source;
        let scope = session.scope();
        let mut inventories = fetch_inventories(session, &scope, source)?;
        let settings = others::compare_settings(session, &mut inventories)?;

        let screen = self.available_screen(session);
        let differences = find_differences(&Vec::from_iter(&inventories.compared), &inventories.evidence);
        let labels =
            Labels::read(session, &inventories, &differences.iter().filter_map(Difference::key).collect());
        print_differences(session, &differences, &labels, screen);
        let users_and_keys_result = print_conclusion(session, &inventories, &differences, &settings);

        let audience = session.console.audience();
        // Only a person at a terminal has seen the keys' labels among the differences. Otherwise a hint lists them.
        let mut hints = Vec::from_iter(labels.legend().filter(|_| !audience.is_person()));

        if let Some(source) = source {
            let plan = plan_copies_from(session, &inventories, source)?;
            let plans = plan.destinations();
            let newer_copies = newer_credentials(session, &inventories, source, &plans);
            let newer = newer_lines(session, &newer_copies);
            let full_plan = plan_text(source, &plans, &newer, "");
            let is_plan_condensed = self.file.is_none()
                && screen.is_some_and(|screen| rows(&full_plan, screen.columns) > screen.rows);
            hints.extend(self.unintended_file_hint(source));
            let text = match &self.file {
                Some(file) => {
                    let is_complete = repairs_all(&inventories, &settings, &plans, &newer_copies);
                    // The file is meant to be run, so its remarks become comments.
                    write_plan(session, file, &plan_text(source, &plans, &newer, "# "), is_complete)?
                }
                None if is_plan_condensed => {
                    audience.folded(format!("\n{}", condensed_plan(source, &plans, &newer)))
                }
                None => audience.folded(format!("\n{full_plan}")),
            };
            session.console.list(&text);

            let comparison = Comparison {
                source,
                inventories: &inventories,
                plans: &plans,
                newer_copies: &newer_copies,
                others: &settings.certificates,
                labels: &labels,
                is_brief: screen.is_some(),
                is_plan_condensed,
            };
            hints.extend(comparison.advice(session));
        } else if matches!(users_and_keys_result, Err(Stop::Different)) {
            hints.push(NO_SOURCE.to_owned());
        }

        if !differences.is_empty() || !settings.certificates.is_empty() {
            // If the servers form several clusters, say which servers belong together.
            session.hint_at_clusters();
        }
        hints.iter().for_each(|hint| session.console.hint(hint));
        warn_of_unlisted(session, "Not compared");

        conclude(session, users_and_keys_result, &settings)
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        if check.mode == Mode::Server { Err(Stop::failed(IN_SERVER_MODE)) } else { Ok(()) }
    }
}

impl CompareHsm {
    /// Fails in server mode, and if the source is no server.
    fn check_servers(&self, session: &Session<'_>) -> Result<(), Stop> {
        if session.pinned.is_some() {
            return Err(Stop::failed(IN_SERVER_MODE));
        }
        if let Some(number) = self.source {
            session.require_server(number)?;
        }
        Ok(())
    }

    /// Returns the space beyond which the differences are summarized, and so is the plan. `None` sets no limit.
    fn available_screen(&self, session: &Session<'_>) -> Option<Screen> {
        if self.is_full {
            return None;
        }
        let screen = session.console.audience().screen?;
        // With a source, the differences and the plan get half of the screen each.
        let rows = if self.source.is_some() {
            screen.rows / 2
        } else {
            screen.rows.saturating_sub(ROWS_FOR_MESSAGES)
        };
        Some(Screen { rows, ..screen })
    }

    /// The word after the source names the output file. Returns a hint if that word was probably meant as something
    /// else: as the option in `compareHSM 0 full`, or as the servers in `compareHSM 0 1` and `compareHSM 0 all`.
    fn unintended_file_hint(&self, source: usize) -> Option<String> {
        let word = self.file.as_ref()?.path();
        if !self.is_full && word.eq_ignore_ascii_case("full") {
            return Some(format!(
                "After the source, full names a file. To list all differences: compareHSM full {source}"
            ));
        }

        let resembles_servers = word == "all" || word.parse::<usize>().is_ok();
        resembles_servers
            .then(|| format!("After the source, {word} names a file. All servers are always compared."))
    }
}

/// Returns the command's result. The closing lines about settings are printed even if it has failed already.
fn conclude(
    session: &mut Session<'_>,
    of_users_and_keys: Result<(), Stop>,
    settings: &SettingDifferences,
) -> Result<(), Stop> {
    let result = of_users_and_keys.and(conclude_settings(session, settings));
    if matches!(result, Err(Stop::Different)) {
        session.result.bearing = Bearing::Nothing;
    }
    result
}

/// Prints a closing line for each kind of setting that differs, and fails if any setting differs.
fn conclude_settings(session: &mut Session<'_>, settings: &SettingDifferences) -> Result<(), Stop> {
    let SettingDifferences { certificates, quorums, .. } = settings;
    if !certificates.is_empty() {
        session.console.print("compareHSM: certificates or mTLS settings differ\n");
    }
    if !quorums.is_empty() {
        session.console.print("compareHSM: quorum values differ\n");
        session.console.hint(QUORUM_ORDER);
    }

    if certificates.is_empty() && quorums.is_empty() {
        return Ok(());
    }
    session.tally.note_differences();
    Err(Stop::Different)
}

/// Prints the differences of users and keys, summarized if `screen` is too small for them.
fn print_differences(
    session: &mut Session<'_>,
    differences: &[Difference],
    labels: &Labels,
    screen: Option<Screen>,
) {
    // Scripts and saved sessions rely on lines without the keys' labels, so only a person at a terminal gets labels.
    let labels = if session.console.audience().is_person() { labels } else { &Labels::default() };
    let text = match screen {
        None => format_differences(differences, labels),
        Some(screen) => format_for_screen(differences, labels, screen),
    };
    session.console.list(&text);
}

/// Prints the differences of settings and user IDs, what was not compared, and the summary. Fails if a server was not
/// compared, or if users or keys differ. Settings that differ fail the command later, in [`conclude_settings`].
fn print_conclusion(
    session: &mut Session<'_>,
    inventories: &Inventories,
    differences: &[Difference],
    settings: &SettingDifferences,
) -> Result<(), Stop> {
    let id_differences = others::user_ids(inventories);
    let other_differences: Vec<_> =
        settings.certificates.iter().chain(&settings.quorums).chain(&id_differences).collect();
    if !other_differences.is_empty() {
        session.console.list(&other_differences.iter().map(|other| other.line()).collect::<String>());
        session.tally.add_json_field("other_differences", || {
            other_differences.iter().map(|other| other.row()).collect()
        });
    }

    for (number, failure) in &inventories.missing {
        let location = session.server(*number).map(ToString::to_string).unwrap_or_default();
        let reason = match failure {
            // A clone family is a cluster and its clones. Only servers of the same family can be compared.
            NotCompared::Failed(ServerError::Refused(Refusal::MaskedObjectForeign)) => {
                "it belongs to another clone family".to_owned()
            }
            other => other.to_string(),
        };
        session.console.print(&format!("Not compared: {location}: {reason}\n"));
    }
    let is_run_by_crypto_user = inventories.crypto_user.is_some();
    if is_run_by_crypto_user {
        session.console.print("Users and other users' keys were not compared: only a CO can do that.\n");
    }

    session.tally.add_json_field("differences", || json!(compare::json_rows(differences)));
    for inventory in &inventories.compared {
        let users = if inventory.shows_users() { json!(inventory.users.len()) } else { Value::Null };
        session.tally.record_data(
            inventory.number,
            json!({ "compared_users": users, "compared_keys": inventory.keys.len() }),
        );
    }

    session.console.print(&format_summary(inventories, differences.len()));
    if !differences.is_empty() {
        session.tally.note_differences();
    }
    if !inventories.missing.is_empty() {
        return Err(Stop::Servers);
    }
    if differences.is_empty() { Ok(()) } else { Err(Stop::Different) }
}

fn format_summary(inventories: &Inventories, difference_count: usize) -> String {
    let Inventories { compared, crypto_user, .. } = inventories;
    let numbers: Vec<usize> = compared.iter().map(|inventory| inventory.number).collect();
    let Some(first) = compared.first() else { return "compareHSM: no server was compared\n".to_owned() };
    let location = format_servers(&numbers);
    if numbers.len() == 1 {
        return format!("compareHSM: there is nothing to compare {location} with\n");
    }
    if difference_count > 0 {
        let differ = if difference_count == 1 { "user or key differs" } else { "users and keys differ" };
        return format!("compareHSM: {difference_count} {differ} on {location}\n");
    }
    let keys = counted(first.keys.len(), "key");
    match crypto_user {
        Some(name) => {
            let verb = if first.keys.len() == 1 { "is" } else { "are" };
            format!("compareHSM: {keys} of {name} {verb} the same on {location}\n")
        }
        None => {
            let users = counted(first.users.len(), "user");
            format!("compareHSM: {users} and {keys} are the same on {location}\n")
        }
    }
}

/// Plans the copies that make the other servers match the source, and adds them to the JSON.
fn plan_copies_from(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: usize,
) -> Result<Plan, Stop> {
    let Some(from) = inventories.of(source) else {
        return Err(Stop::failed(format!("server {source}, the source, was not compared")));
    };
    let wanted = Wanted {
        selection: Selection::Everything,
        restoring: Restoring::Nothing,
        deleting: Deleting::Nothing,
    };
    let plan = plan(&gather_facts(session, inventories, from, &wanted), &wanted);
    session.tally.add_json_field("plan", || plan.destinations().iter().map(DestinationPlan::row).collect());
    Ok(plan)
}

/// Returns whether nothing differs after the plans, and after the copies of newer credentials.
fn repairs_all(
    inventories: &Inventories,
    settings: &SettingDifferences,
    plans: &[DestinationPlan],
    newer_copies: &[NewerCopy],
) -> bool {
    let is_repaired = |Skipped { items, reason }: &Skipped| {
        matches!(reason, SkipReason::Conflict(Conflict::NewerCredentials | Conflict::MissedCredentials))
            && items.users().iter().all(|name| newer_copies.iter().any(|copy| copy.name == *name))
    };
    // A plan covers the certificates that applications store, but not the settings.
    inventories.missing.is_empty()
        && settings.quorums.is_empty()
        && !settings.has_mutual_tls_difference
        && plans.iter().flat_map(|plan| plan.skipped).all(is_repaired)
}

/// Writes a plan, and returns the line that says so. A run of the file succeeds even if differences remain, so the file's
/// first line and a warning say that.
fn write_plan(
    session: &mut Session<'_>,
    file: &OutputFile,
    plan: &str,
    is_complete: bool,
) -> Result<String, Stop> {
    const LEAVES: &str = "This plan leaves differences, even if it succeeds. Run compareHSM after it.";
    if is_complete {
        return Ok(file.write(plan)?);
    }
    let written = file.write(&format!("# {LEAVES}\n{plan}"))?;
    session.console.warn(LEAVES);
    Ok(written)
}

/// Returns the copies of the credentials that the source has missed.
fn newer_credentials(
    session: &Session<'_>,
    inventories: &Inventories,
    source: usize,
    plans: &[DestinationPlan],
) -> Vec<NewerCopy> {
    let own_cluster =
        session.clusters().into_iter().find(|cluster| cluster.contains(&source)).unwrap_or_default();
    let copies = |from| copies_of_newer_credentials(inventories, from, &own_cluster, plans);
    inventories.of(source).map(copies).unwrap_or_default()
}

/// Returns the command lines for those copies, and adds them to the JSON.
fn newer_lines(session: &mut Session<'_>, copies: &[NewerCopy]) -> Vec<String> {
    let mut lines = Vec::new();
    for on_one_server in copies.chunk_by(|one, next| one.from == next.from) {
        lines.extend(on_one_server.first().map(|copy| format!("server {}", copy.from)));
        lines.extend(on_one_server.iter().map(|copy| copy.line.clone()).chain(["exit".to_owned()]));
    }
    if !lines.is_empty() {
        session.tally.add_json_field("newer_credentials", || json!(lines));
    }
    lines
}

fn newer_text(source: usize, lines: &[String], remark_prefix: &str) -> String {
    if lines.is_empty() {
        return String::new();
    }
    format!(
        "{remark_prefix}To copy the newer credentials, which server {source} has missed:\n{}\n",
        lines.join("\n")
    )
}

/// Like [`plan_text`], but for a screen that is too small for the plan. One `syncHSM all` replaces the commands that
/// copy single users and keys.
fn condensed_plan(source: usize, plans: &[DestinationPlan], newer: &[String]) -> String {
    let rest = newer_text(source, newer, "") + &skipped_lines(plans, "", Items::brief);
    format!("To make the other servers match server {source}:\nserver {source}\nsyncHSM all\nexit\n{rest}")
}

/// Formats the commands to run. Each line that is not a command begins with `remark_prefix`.
fn plan_text(source: usize, plans: &[DestinationPlan], newer: &[String], remark_prefix: &str) -> String {
    let mut text = format!(
        "{remark_prefix}To make the other servers match server {source}, after loginHSM, with --yes:\n"
    );
    let lines: Vec<String> = plans.iter().flat_map(DestinationPlan::lines).collect();
    let needs_sync_hsm = plans.iter().any(DestinationPlan::needs_sync_hsm);
    if !lines.is_empty() {
        text.push_str(&format!("server {source}\n{}\nexit\n", lines.join("\n")));
    } else if newer.is_empty() && !needs_sync_hsm {
        text.push_str(&format!("{remark_prefix}There is nothing to copy.\n"));
    }
    text += &newer_text(source, newer, remark_prefix);
    // This command comes last, because it fails for the rights that it leaves out, and a failure can end a script.
    if needs_sync_hsm {
        text.push_str(&format!("server {source}\nsyncHSM all keys\nexit\n"));
    }
    text + &skipped_lines(plans, remark_prefix, Items::text)
}

/// Formats the lines about objects that need manual repair.
fn skipped_lines(
    plans: &[DestinationPlan],
    remark_prefix: &str,
    format_items: fn(&Items) -> String,
) -> String {
    let line = |to: usize, Skipped { items, reason }: &Skipped| {
        format!("{remark_prefix}Left on server {to}: {}: {reason}\n", format_items(items))
    };
    plans
        .iter()
        .flat_map(|plan| plan.skipped.iter().map(move |skipped| line(plan.destination, skipped)))
        .collect()
}
