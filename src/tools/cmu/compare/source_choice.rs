//! Chooses the member of a cluster from which `syncHSM -from` copies.

use super::gather::{Inventories, fetch_inventories};
use super::inventory::Inventory;
use super::plan::{Deleting, Missed, Selection, Wanted, members_ahead};
use crate::tools::cmu::advice::steps::current_user;
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use crate::tools::sdk3::format_address;
use client::cluster::{Peers, Server, peers};
use protocol::device::{ListMembers, Member};
use protocol::direction::Restoring;

/// Returns the first member of the cluster of server `from` that is behind no other in the selected objects. If there is
/// none, returns the first member, with those that are ahead of it. A member that cannot be asked may be ahead of all, so
/// it is recorded as missed.
pub(in crate::tools::cmu) fn choose_member(
    session: &mut Session<'_>,
    from: usize,
    selection: Selection,
) -> Result<(usize, Vec<Missed>), Stop> {
    session.reconnect(&session.cluster.server_numbers());
    let Some(Peers { listed, unlisted }) = cluster_of(session, from) else {
        return Err(Stop::failed(format!(
            "no running member of the cluster of server {from} is known, so nothing was copied; start one of them"
        )));
    };
    let inventories = fetch_inventories(session, &listed, None)?;
    let Inventories { compared, missing, .. } = &inventories;
    let Some(first) = compared.first() else {
        for (number, failure) in missing {
            let text = failure_lines("syncHSM", default_context, session.server(*number), failure);
            session.console.print(&text);
        }
        return Err(Stop::Servers);
    };

    for (number, failure) in missing {
        let remedy =
            match (session.server(*number).is_some_and(Server::is_connected), current_user(session, *number))
            {
                (false, _) => "is down; repeat the command when it is back".to_owned(),
                (true, None) => "has no login; log in, and repeat the command".to_owned(),
                (true, Some(_)) => format!("was not compared: {failure}"),
            };
        note_passed_over(session, &format!("server {number}"), &remedy);
    }
    for dial in unlisted {
        let remedy = "not in the configuration; start the console with --all-members";
        note_passed_over(session, &format_address(&dial.hostname, dial.port), remedy);
    }

    // A member that has missed a deletion is no source, even if the command deletes nothing: it would copy that object.
    let wanted = Wanted { selection, restoring: Restoring::Nothing, deleting: Deleting::AsSource };
    let ahead_of = |member: &Inventory| members_ahead(&inventories, member, &wanted);
    Ok(match compared.iter().find(|member| ahead_of(member).is_empty()) {
        Some(newest) => (newest.number, Vec::new()),
        None => (first.number, ahead_of(first)),
    })
}

fn note_passed_over(session: &mut Session<'_>, member: &str, remedy: &str) {
    let line = format!("The source may be behind {member}, which is in its cluster but {remedy}");
    session.tally.note_missed_member(line);
}

/// Returns all members of a server's cluster, or `None` if no server is known to be a running member.
fn cluster_of(session: &mut Session<'_>, number: usize) -> Option<Peers> {
    let clusters = session.clusters();
    let own = match clusters.iter().find(|members| members.contains(&number)) {
        Some(own) => own,
        None => clusters.iter().find(|members| members.iter().any(|it| vouches_for(session, *it, number)))?,
    };

    let config = session.cluster.addresses();
    let mut members = Peers::default();
    for witness in own.iter().copied() {
        members = session.without_fault_count(async |cluster| peers(cluster, &config, witness).await);
        if session.server(witness).is_some_and(Server::is_connected) {
            break;
        }
    }
    // Two clusters behind tunnels can list the same addresses.
    members.listed.retain(|member| !clusters.iter().any(|cluster| cluster.contains(member)));
    members.listed.extend(own);
    members.listed.sort_unstable();
    Some(members)
}

/// Returns whether a server that is down has the address of a member of the cluster of `witness`.
///
/// A clone in another network may use the addresses of its original. So the witness counts only if the console reaches it
/// at one of the addresses that it lists, and not through a tunnel.
fn vouches_for(session: &mut Session<'_>, witness: usize, number: usize) -> bool {
    let members: Vec<Member> = session.reply_without_fault_count(witness, ListMembers).unwrap_or_default();
    let is_member = |number| {
        session.server(number).is_some_and(|it| members.iter().any(|member| it.dial().is_at(member)))
    };
    is_member(witness) && is_member(number)
}
