//! Judges the repairs in a history of a [`Family`]. The oracle sees no dots and no stamps. It knows only the commands,
//! in the order in which they really ran.

use std::collections::BTreeSet;

use crate::family::{Family, KEYS, USERS, cluster_of, handle};
use crate::sequences::numbers;

/// Returns the number of items that the repairs have given or taken, or the first that went backwards.
pub(crate) fn judge_history(steps: &[String], has_wrong_clocks: bool) -> Result<usize, String> {
    let mut family = Family::play("");
    let mut oracle = Oracle { has_wrong_clocks, ..Oracle::default() };
    steps.iter().map(|step| oracle.run(&mut family, step)).sum()
}

/// A command that has deleted, withdrawn, restored or granted an item, such as `bob`, `6` or `6/bob`.
struct Change {
    item: String,
    takes: bool,
    /// The position of the deletion that a mirror has only repeated here.
    repeats: Option<usize>,
    /// Whether the member lacked the item before this change, and no namesake has replaced it there since.
    restores: bool,
    member: usize,
    /// The password of the user whom the item names, as the member had it, which tells her from her namesakes.
    person: Option<String>,
}

/// The commands so far, in their real order.
#[derive(Default)]
struct Oracle {
    changes: Vec<Change>,
    /// Each member that has pulled from its fellow, with the number of changes that there were by then.
    pulls: Vec<(usize, usize)>,
    /// The rights that an exact copy has ended, and the shares of a lost user that a new user has not inherited.
    overwritten: BTreeSet<String>,
    /// With wrong clocks, a restoration and a deletion in different clusters can appear in the other order.
    has_wrong_clocks: bool,
    /// The members that are down. A repair cannot know what only they have seen.
    down: BTreeSet<usize>,
}

fn user_of(item: &str) -> Option<&'static str> {
    USERS.into_iter().find(|name| item.ends_with(name))
}

fn shares_of(name: &str) -> [String; 2] {
    KEYS.map(|key| format!("{key}/{name}"))
}

/// A member's items, and the password of each user.
type Shown = (BTreeSet<String>, [Option<String>; 2]);

pub(crate) fn shown(family: &Family, member: usize) -> Shown {
    (family.items(member), USERS.map(|name| family.password(member, name)))
}

fn person_in((_, passwords): &Shown, item: &str) -> Option<String> {
    passwords[USERS.iter().position(|name| Some(*name) == user_of(item))?].clone()
}

/// Returns the shares that the deletion of a user who is back has not ended: those of keys that her cluster lacked.
fn unended_shares(
    has: &BTreeSet<String>,
    had: &BTreeSet<String>,
    fellow_had: &BTreeSet<String>,
) -> Vec<String> {
    let users = USERS.into_iter().filter(|name| has.contains(*name) && !had.contains(*name));
    let keys = || KEYS.into_iter().filter(|key| !had.contains(*key) && !fellow_had.contains(*key));
    users.flat_map(|name| keys().map(move |key| format!("{key}/{name}"))).collect()
}

impl Oracle {
    /// Returns the changes of an item. Those of a user's namesakes are not about that `person`.
    fn of<'a>(
        &'a self,
        item: &'a str,
        person: Option<&'a String>,
    ) -> impl Iterator<Item = (usize, &'a Change)> + Clone {
        let is_about = move |change: &Change| {
            change.item == item && (person.is_none() || change.person.as_ref() == person)
        };
        self.changes.iter().enumerate().filter(move |(_, change)| is_about(change))
    }

    /// Returns whether a repair without options may give an item: each of its deletions in the clusters of these
    /// members has been undone on purpose.
    fn may_give(&self, item: &str, person: Option<&String>, members: [usize; 2]) -> bool {
        let counts =
            |change: &Change| change.takes && members.map(cluster_of).contains(&cluster_of(change.member));
        let takings =
            self.of(item, person).filter(|(_, change)| counts(change) && !self.down.contains(&change.member));
        let Some((done, taking)) = takings.max_by_key(|(at, change)| change.repeats.unwrap_or(*at)) else {
            return true;
        };
        let taken = taking.repeats.unwrap_or(done);
        // A share is granted to a name, so the grant to a namesake counts, too.
        let is_right = item.contains('/');
        let mut gifts = self.of(item, person.filter(|_| !is_right)).filter(|(_, change)| !change.takes);
        // Replication lets a key's copy outlast a deletion on the fellow member that did not know of it yet.
        let outlasts = |given: usize, gift: &Change| {
            let is_known =
                |&(member, at): &(usize, usize)| member == taking.member && given < at && at <= done;
            KEYS.contains(&item) && gift.member == taking.member ^ 1 && !self.pulls.iter().any(is_known)
        };
        gifts.any(|(given, gift)| {
            given > taken || (self.has_wrong_clocks && !is_right) || outlasts(given, gift)
        })
    }

    /// Returns whether a mirror may delete an item: the source's cluster has deleted it, and nobody has restored it.
    fn may_delete(&self, item: &str, person: Option<&String>, members @ [source, _]: [usize; 2]) -> bool {
        let changes =
            self.of(item, person).filter(|(_, it)| members.map(cluster_of).contains(&cluster_of(it.member)));
        let deletions =
            changes.clone().filter(|(_, it)| it.takes && cluster_of(it.member) == cluster_of(source));
        let Some((deleted, _)) = deletions.last() else { return false };
        let was_deleted_on =
            |member, before| changes.clone().any(|(at, it)| it.takes && it.member == member && at < before);
        let restores = |(at, change): (usize, &Change)| {
            change.restores
                && !self.down.contains(&change.member)
                && at > deleted
                && was_deleted_on(change.member, at)
        };
        self.has_wrong_clocks || !changes.clone().any(restores)
    }

    fn note_replacements(&mut self, family: &Family, member: usize) {
        for change in self.changes.iter_mut().filter(|change| change.member == member) {
            let present = family.password(member, &change.item);
            change.restores &= present.is_none() || present == change.person;
        }
    }

    /// Runs a step, judges it if it is a repair, and notes what it was meant to do.
    fn run(&mut self, family: &mut Family, step: &str) -> Result<usize, String> {
        let words: Vec<&str> = step.split(' ').collect();
        self.down.clone_from(&family.down);
        // An HSM that loses an item also loses what it knew of it.
        if words[1] == "lose" && self.changes.iter().any(|change| change.item.starts_with(words[2])) {
            return Ok(0);
        }
        let before = [0, 1, 2, 3].map(|member| shown(family, member));
        if let Err(refusal) = family.run(step) {
            let is_planned = matches!(words[1], "sync" | "mirror" | "restore");
            return if is_planned {
                Err(format!("a step of the plan is refused: {refusal:?}"))
            } else {
                Ok(0)
            };
        }

        let running = numbers(words[0]).into_iter().filter(|member| !family.down.contains(member));
        running.map(|member| self.follow(family, &words[1..], member, &before)).sum()
    }

    /// Notes what a step has done on one member, and judges it if it is a repair.
    fn follow(
        &mut self,
        family: &Family,
        step: &[&str],
        member: usize,
        before: &[Shown],
    ) -> Result<usize, String> {
        let (had, _) = &before[member];
        let has = family.items(member);
        let earlier = |item: &str| person_in(&before[member], item);
        let source = step.last().and_then(|word| word.parse::<usize>().ok()).unwrap_or_default();
        self.note_replacements(family, member);
        let mut note = |item: &str, takes, person| {
            self.changes.push(Change {
                item: item.to_owned(),
                takes,
                repeats: None,
                restores: !takes && !had.contains(item),
                member,
                person,
            });
        };
        for item in unended_shares(&has, had, &before[member ^ 1].0) {
            note(&item, false, None);
        }
        match *step {
            ["pull"] if !self.down.contains(&(member ^ 1)) => self.pulls.push((member, self.changes.len())),
            // A new user who ends a lost user's shares ends those of all keys, as a deletion does.
            ["createUser", name] if !had.is_subset(&has) => self.overwritten.extend(shares_of(name)),
            ["delete", key] => note(key, true, None),
            ["deleteUser", name] => {
                note(name, true, earlier(name));
                shares_of(name).iter().for_each(|share| note(share, true, earlier(name)));
            }
            [verb @ ("share" | "unshare"), key, right] => {
                note(&format!("{key}/{right}"), verb == "unshare", earlier(right));
            }
            ["syncUser" | "syncKey" | "restore", ..] => {
                self.overwritten.extend(had.difference(&has).cloned());
                let is_named = |item: &&String| step[0] == "restore" || item.starts_with(step[1]);
                for item in has.intersection(&family.items(source)).filter(is_named) {
                    note(item, false, user_of(item).and_then(|name| family.password(member, name)));
                }
            }
            [mode @ ("sync" | "mirror"), _] => {
                if cluster_of(source) != cluster_of(member) {
                    self.judge_cluster(family, [source, member], &before[member])?;
                }
                return self.judge(family, mode, [source, member], &before[member]);
            }
            _ => {}
        }
        Ok(0)
    }

    /// Judges what a repair from another cluster means for the whole cluster of a member.
    fn judge_cluster(
        &self,
        family: &Family,
        [source, member]: [usize; 2],
        before: &Shown,
    ) -> Result<(), String> {
        let (had, _) = before;
        let has = family.items(member);
        for name in USERS {
            if had.contains(name) && !has.contains(name) && family.password(member ^ 1, name).is_some() {
                return Err(format!("{name} is deleted on member {member}, but not on its fellow"));
            }
            let is_predecessor = |person: &String| {
                let changes = Vec::from_iter(self.of(name, Some(person)).map(|(_, change)| change));
                let mut deletions = changes.iter().rev().take_while(|change| change.takes);
                deletions.any(|deletion| deletion.member == source)
                    && family.password(source, name).is_some_and(|successor| successor != *person)
            };
            let has_predecessor =
                |member| family.password(member, name).is_some_and(|it| is_predecessor(&it));
            let is_new = |share: &String| has.contains(share) && !had.contains(share);
            if shares_of(name).iter().any(is_new) && [member, member ^ 1].into_iter().any(has_predecessor) {
                return Err(format!("the deleted {name} can use a key of her successor, by member {member}"));
            }
        }

        // A deleted key must go first only if a successor would inherit it.
        let is_in_the_way = |key: &str| {
            let is_replaced = |name: &str| person_in(before, name) != family.password(source, name);
            USERS.into_iter().any(|name| had.contains(&format!("{key}/{name}")) && is_replaced(name))
        };
        let is_deleted = |key: &str| had.contains(key) && !has.contains(key) && !is_in_the_way(key);
        let is_awaited = |key: &str| {
            family.items(source).contains(key)
                && !has.contains(key)
                && !family.has_waiting_share(source, handle(key))
                && !self.of(key, None).any(|(_, it)| it.takes)
        };
        if KEYS.into_iter().any(is_deleted) && KEYS.into_iter().any(is_awaited) {
            return Err(format!("member {member} has lost a key before it has got the new one"));
        }
        Ok(())
    }

    /// Judges what a repair has given to a member, and taken from it. Returns the number of those items.
    fn judge(
        &mut self,
        family: &Family,
        mode: &str,
        [source, member]: [usize; 2],
        before: &Shown,
    ) -> Result<usize, String> {
        let (had, _) = before;
        let has = family.items(member);
        let successors = USERS
            .into_iter()
            .filter(|name| has.contains(*name) && family.password(member, name) != person_in(before, name));
        let mut judged = 0;
        for item in has.difference(had).map(String::as_str).chain(successors) {
            let person = user_of(item).and_then(|name| family.password(source, name));
            judged += 1;
            if !self.may_give(item, person.as_ref(), [source, member]) {
                return Err(format!("{item} is back on member {member}"));
            }
            // A key that this member has deleted returns as a new copy, which its fellow does not know of yet.
            if KEYS.contains(&item) && self.of(item, None).any(|(_, it)| it.takes && it.member == member) {
                let item = item.to_owned();
                self.changes.push(Change {
                    item,
                    takes: false,
                    repeats: None,
                    restores: false,
                    member,
                    person,
                });
            }
        }
        self.note_predecessors(family, [source, member], before);
        let is_lost_right = |item: &&String| item.split_once('/').is_some_and(|(key, _)| has.contains(key));
        for item in had.difference(&has).filter(is_lost_right) {
            judged += 1;
            // Copies pass withdrawals on, so the command may have run in either cluster.
            if !self.of(item, None).any(|(_, it)| it.takes) && !self.overwritten.contains(item) {
                return Err(format!("{item} is lost on member {member}, although nobody has ended it"));
            }
        }
        for item in had.difference(&has).filter(|item| !item.contains('/')) {
            let person = person_in(before, item);
            judged += 1;
            if mode == "sync" || !self.may_delete(item, person.as_ref(), [source, member]) {
                return Err(format!("{item} is lost on member {member}"));
            }
            let originals = self.of(item, person.as_ref());
            let originals =
                originals.filter(|(_, it)| it.takes && cluster_of(it.member) == cluster_of(source));
            let repeats = originals.map(|(at, it)| it.repeats.unwrap_or(at)).max();
            self.changes.push(Change {
                item: item.clone(),
                takes: true,
                repeats,
                restores: false,
                member,
                person,
            });
        }
        Ok(judged)
    }

    /// A copy that replaces a deleted user with her successor repeats that deletion on the member.
    fn note_predecessors(&mut self, family: &Family, members @ [_, member]: [usize; 2], before: &Shown) {
        for name in USERS.into_iter().filter(|name| family.password(member, name).is_some()) {
            let person = person_in(before, name)
                .filter(|earlier| family.password(member, name).as_ref() != Some(earlier));
            let is_deletion = |change: &Change| {
                change.takes && members.map(cluster_of).contains(&cluster_of(change.member))
            };
            let deletions = self.of(name, person.as_ref()).filter(|(_, change)| is_deletion(change));
            let repeats = deletions.map(|(at, change)| change.repeats.unwrap_or(at)).max();
            if person.is_some() && repeats.is_some() {
                self.changes.push(Change {
                    item: name.to_owned(),
                    takes: true,
                    repeats,
                    restores: false,
                    member,
                    person,
                });
            }
        }
    }
}
