//! The `syncHSM` command: its arguments, and the choice of its source. [`SyncRun`] does the rest.

use crate::tools::cmu::advice::direction::catching_up;
use crate::tools::cmu::arguments::USER_ID;
use crate::tools::cmu::arguments::destinations::{DESTINATIONS, Destinations};
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::compare::{Deleting, Inventories, Name, Selection, Wanted, choose_member};
use crate::tools::cmu::transfer::sync_run::{NAME, Source, SyncRun};
use crate::tools::cmu::{Action, Command, Intent, Mode, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission};
use protocol::Refusal;
use protocol::direction::Restoring;
use protocol::masked::InsertKeys;
use protocol::user::UserType;

pub(super) static COMMAND: Command = Command {
    name: NAME,
    intent: Intent::Change,
    arguments: &[DESTINATIONS, CHOICE, FROM, DELETE, RESTORE],
    summary: "Copy all users and keys to other servers",
    description: "\
Copies users and keys from a source to another server, to a list such as 3-5 or 3,4, or to all others. You can restrict
this to users, to keys, or to the keys of one user. You must be logged in on all of these servers. A CO can copy users
and keys, and with the keys the stored certificates; a CU only their own keys.

In server mode, the source is the selected server. Outside it, -from names any server of the cluster that is right, even
one that is down. The source is then the first member of that cluster that is behind no other, and a user must be given
by name. The exit code is 4 if a member could not be asked. If each member is behind another, the source is the first,
and the exit code is 4, too; with -restore, nothing is copied then.

The command first compares the servers, as compareHSM does. It shows what it will copy and what needs manual repair,
and prompts for confirmation. Users are copied before their keys. No key is replaced by a different key with the same
handle, and no user's credentials by older ones. Identical objects are skipped, so the command can be interrupted and
run again.

The copies only go forwards. A key loses a share or a permission only if the source's cluster has withdrawn it, and
keeps a label or ID that is newer than the source's. No user, key or right comes back that either cluster has deleted
or withdrawn. With -restore, they all come back, and each key is copied exactly.

With -delete, the destination also loses the users, keys and certificates that the source's cluster has deleted. What that cluster
never had, or has only lost, stays. A CO deletes nothing on a server with a quorum for user management.

Finally the servers are compared again. The exit code is 4 if a server still differs from the source; additional users
and keys on it count only if -delete had to leave them. After a copy to another cluster, the exit code is also 4 if the
source is behind a member of its own cluster. In server mode, a missed deletion counts only with -delete. With the
destination \"all\", a copy of users also exits with 4 if the configuration has no entry for a member of a destination's
cluster.",
    example: "syncHSM all",
    successor: Successor::NO_MANUAL_COPY,
    permission: Some(Permission::of::<InsertKeys>()),
    build: |args| {
        let destinations = Destinations::parse(args)?;
        let choice = if args.has(&USERS) {
            SyncChoice::Users
        } else if args.has(&KEYS) {
            SyncChoice::Keys
        } else {
            args.optional_value(&USER_ID, UserRef::parse)?.map_or(SyncChoice::Everything, SyncChoice::KeysOf)
        };
        let restoring = if args.has(&RESTORE) { Restoring::Everything } else { Restoring::Nothing };
        let deleting = if args.has(&DELETE) { Deleting::AsSource } else { Deleting::Nothing };
        let from = args.optional_value(&FROM, ParsedArgs::number)?;
        Ok(Box::new(SyncHsm { destinations, choice, from, restoring, deleting }))
    },
};

const CHOICE: Argument = USER_ID.or(&[USERS, KEYS]).optional();
const USERS: Argument = Argument::switch("users");
const KEYS: Argument = Argument::switch("keys");
const FROM: Argument = Argument::option("-from", "server-number", Kind::Server, "server-number");
const DELETE: Argument = Argument::switch("-delete").deleting();
const RESTORE: Argument = Argument::switch("-restore");

const NO_SOURCE: &str = "not in server mode; use server <server-number> to enter it, or name the source's cluster with -from <server-number>";
const TWO_SOURCES: &str =
    "in server mode, the selected server is the source; remove -from, or use exit first";

struct SyncHsm {
    destinations: Destinations,
    choice: SyncChoice,
    /// A server of the source's cluster.
    from: Option<usize>,
    restoring: Restoring,
    deleting: Deleting,
}

/// What the command line asks to copy. [`SyncHsm::selection`] turns this into what is really copied.
enum SyncChoice {
    Everything,
    Users,
    Keys,
    KeysOf(UserRef),
}

impl Action for SyncHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let (source, destinations) = match (self.from, session.pinned) {
            (None, None) => return Err(Stop::failed(NO_SOURCE)),
            (Some(_), Some(_)) => return Err(Stop::failed(TWO_SOURCES)),
            (None, Some(_)) => {
                let (number, destinations) = self.destinations.resolve(session)?;
                (Source { number, from: None, missed: Vec::new() }, destinations)
            }
            (Some(from), None) => {
                session.require_server(from)?;
                let mut destinations = self.destinations.numbers(session)?;
                let source = self.choose_source(session, from)?;
                destinations.retain(|number| *number != source.number);
                (source, destinations)
            }
        };
        session.permit_on(&destinations)?;

        let number = source.number;
        let wanted = self.wanted(Selection::Everything);
        let run = SyncRun::new(
            session,
            source,
            &destinations,
            wanted,
            matches!(self.destinations, Destinations::All),
        );
        run.run(|session, inventories| self.selection(session, inventories, number))
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        match (self.from, check.mode) {
            (None, Mode::Global) => Err(Stop::failed(NO_SOURCE)),
            (Some(_), Mode::Server) => Err(Stop::failed(TWO_SOURCES)),
            (None, Mode::Server) | (Some(_), Mode::Global) | (_, Mode::Either) => Ok(()),
        }
    }
}

impl SyncHsm {
    fn wanted(&self, selection: Selection) -> Wanted {
        Wanted { selection, restoring: self.restoring, deleting: self.deleting }
    }

    /// Chooses the source among the members of the cluster of server `from`, and says which it is.
    fn choose_source(&self, session: &mut Session<'_>, from: usize) -> Result<Source, Stop> {
        let selection = match &self.choice {
            SyncChoice::Everything => Selection::Everything,
            SyncChoice::Users => Selection::Users,
            SyncChoice::Keys => Selection::Keys,
            SyncChoice::KeysOf(UserRef::Name(name, _)) => Selection::KeysOf(Name::new(UserType::Cu, name)),
            // Each member has IDs of its own, and the operator cannot know which member is chosen.
            SyncChoice::KeysOf(UserRef::Id(_)) => {
                return Err(Stop::failed("with -from, give the user's name, not an ID"));
            }
        };
        let (number, missed) = choose_member(session, from, selection)?;
        if self.restoring == Restoring::Everything && !missed.is_empty() {
            let reason = format!(
                "every member of the cluster of server {from} is behind another, so -restore would undo a change"
            );
            return Err(Stop::failed(reason).with_hint(catching_up(session, number, &missed, &[]).join("\n")));
        }

        let name = session.server(number).map(ToString::to_string).unwrap_or_default();
        session.console.print(&format!("Source: {name}\n"));
        session.tally.add_json_field("source", || number.into());
        Ok(Source { number, from: Some(from), missed })
    }

    /// Returns what to copy, given the command line and who is logged in. A CU can copy only their own keys.
    fn selection(
        &self,
        session: &mut Session<'_>,
        inventories: &Inventories,
        source: usize,
    ) -> Result<Selection, Stop> {
        let logged_in_cu = &inventories.crypto_user;
        let id = match (&self.choice, logged_in_cu) {
            (SyncChoice::Users, Some(_)) => return Err(Stop::failed("only a CO can copy users")),
            (SyncChoice::Everything | SyncChoice::Keys, Some(owner)) => {
                return Ok(Selection::KeysOf(owner.clone()));
            }
            (SyncChoice::Everything, None) => return Ok(Selection::Everything),
            (SyncChoice::Users, None) => return Ok(Selection::Users),
            (SyncChoice::Keys, None) => return Ok(Selection::Keys),
            (SyncChoice::KeysOf(user), _) => user.id_on(session, source)?,
        };
        let Some(owner) = inventories.of(source).and_then(|inventory| inventory.name(id)) else {
            return Err(Stop::failed(format!("server {source} has no user {id}")));
        };

        // An HSM shows a CU only their own keys. Another user would seem to have no keys, and so nothing to copy.
        if logged_in_cu.as_ref().is_some_and(|crypto_user| crypto_user != owner) {
            return Err(Stop::refused(
                Refusal::KeyAccessDenied,
                "Only a CO can copy the keys of another user.",
            ));
        }
        // `syncHSM 1 2` may be meant as two destinations, but selects the keys of user 2, who is the appliance user.
        if owner.user_type != UserType::Cu {
            session.console.warn(&format!(
                "The last word is taken for a user, {owner}, but only a CU owns keys. Write a list of destinations \
                 without a blank, as in 1,2."
            ));
        }
        Ok(Selection::KeysOf(owner.clone()))
    }
}
