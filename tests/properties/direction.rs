//! No repair goes backwards: chosen and seeded histories of a cluster and its clone. The oracle sees no dots and no
//! stamps. It knows only the commands, in the order in which they really ran.

use std::collections::BTreeSet;

use protocol::Refusal;
use protocol::direction::{Account, Restoring, Route};
use protocol::mirror::{ProveDeletions, RepeatKeyDeletions};
use protocol::user::UserType;

use crate::family::{Family, KEYS, USERS, cluster_of};
use crate::histories::Random;
use crate::key_users::OFFICER;
use crate::restrictions::HANDLE;
use crate::sequences::numbers;

#[test]
fn whether_member_2_has_an_item_in_the_end() {
    for (sequence, item, expected) in [
        // What was only missed or lost needs no option.
        ("01 create 7; 2 sync 0", "7", true),
        ("2 lose 6; 2 lose bob; 2 sync 0", "6/bob", true),
        // What either cluster has deleted or withdrawn does, even if the two members concerned know nothing of it.
        ("2 deleteUser bob; 2 sync 0", "bob", false),
        ("2 delete 6; 2 sync 0", "6", false),
        ("2 unshare 6 bob; 2 sync 0", "6/bob", false),
        ("2 lose bob; 3 deleteUser bob; 2 sync 0", "bob", false),
        ("2 lose bob; 1 deleteUser bob; 2 sync 0", "bob", false),
        ("2 lose 6; 1 delete 6; 2 sync 0", "6", false),
        ("3 create 7; 2 syncKey 7 3; 2 delete 7; 2 pull", "7", false),
        ("2 lose 6; 3 unshare 6 bob; 2 sync 0", "6/bob", false),
        ("23 deleteUser bob; 23 delete 6; 2 restore 0", "6/bob", true),
        ("23 unshare 6 bob; 2 restore 0; 2 pull", "6/bob", true),
        // In one direction, a later grant passes the withdrawal that a copy has made.
        ("01 unshare 6 bob; 2 syncKey 6 0; 01 share 6 bob; 2 sync 0", "6/bob", true),
        ("01 create 7; 2 sync 0; 2 share 7 bob; 2 sync 0; 01 share 7 bob; 2 sync 0", "7/bob", true),
        ("01 deleteUser bob; 23 deleteUser bob; 01 createUser bob; 01 share 6 bob; 2 sync 0", "6/bob", true),
        ("01 deleteUser bob; 01 createUser bob; 01 share 6 bob; 23 deleteUser bob; 2 sync 0", "6/bob", true),
        // But the share of a restored user stays ended.
        ("23 deleteUser bob; 2 syncUser bob 0; 2 sync 0", "6/bob", false),
        ("23 deleteUser bob; 23 restore 0; 01 create 7; 01 share 7 bob; 2 sync 0", "7/bob", true),
        ("2 deleteUser bob; 01 create 7; 01 share 7 bob; 3 sync 0; 2 pull", "7/bob", false),
        // A mirror deletes only what the source has deleted, whatever copies there were.
        ("01 delete 6; 2 sync 0", "6", true),
        ("2 syncKey 6 0; 01 delete 6; 2 mirror 0", "6", false),
        ("0 lose 6; 0 lose bob; 2 mirror 0", "6/bob", true),
        ("0 lose bob; 1 deleteUser bob; 2 mirror 0", "bob", false),
        ("0 clock 100000; 01 createUser erin; 0 clock 0; 01 deleteUser bob; 2 mirror 0", "bob", false),
        ("01 delete 6; 1 syncKey 6 4; 2 mirror 0", "6", true),
        ("01 deleteUser bob; 1 syncUser bob 4; 2 mirror 0", "bob", true),
        ("01 deleteUser bob; 01 syncUser bob 2; 01 lose bob; 2 mirror 0", "bob", true),
        // Another identity of the name is not deleted.
        ("23 deleteUser bob; 23 createUser bob; 01 deleteUser bob; 2 mirror 0", "bob", true),
        (
            "23 unshare 6 bob; 3 deleteUser bob; 3 createUser bob; 3 deleteUser bob; 3 syncUser bob 1; 2 sync 0",
            "6/bob",
            false,
        ),
        // A successor gets none of her namesake's shares.
        ("01 deleteUser bob; 01 createUser bob; 2 syncUser bob 0", "6/bob", false),
        ("23 deleteUser bob; 23 createUser bob; 0 syncUser bob 2; 2 sync 0", "6/bob", false),
        (
            "01 deleteUser bob; 01 createUser bob; 01 share 6 bob; 2 syncKey 6 0; 2 syncUser bob 0",
            "6/bob",
            true,
        ),
        // A user does not take over the restoration of the namesake whom she replaces.
        (
            "23 deleteUser bob; 23 createUser bob; 1 sync 3; 23 deleteUser bob; 3 restore 0; 0 sync 3; 0 sync 1; \
             2 sync 0",
            "bob",
            false,
        ),
        // A restoration in a drill neither undoes a later deletion, nor yields to it.
        ("01 delete 6; 2 mirror 0; 01 syncKey 6 4; 2 sync 0", "6", true),
        ("01 delete 6; 0 syncKey 6 4; 23 delete 6; 2 sync 0", "6", false),
        ("23 delete 6; 2 restore 0; 01 delete 6; 2 mirror 0", "6", true),
    ] {
        assert_eq!(Family::play(sequence).items(2).contains(item), expected, "{sequence}");
    }
}

#[test]
fn a_planned_copy_gives_back_nothing_that_was_deleted_or_withdrawn_since_the_plan() {
    let route = Route { source: 0, destination: 2 };
    for restoring in [Restoring::Nothing, Restoring::Everything] {
        let mut family = Family::play("");
        let evidence = family.evidence();
        let user = evidence.plan_user(&Account::new(UserType::Cu, "carol"), route, restoring).unwrap();
        let key = evidence.plan_key(family.keys(0)[&HANDLE], route, restoring).unwrap().planned;

        family.then("2 unshare 6 bob; 2 deleteUser carol");
        assert_eq!(family.copy_user(route, "carol", Some(user)), Err(Refusal::DeletedSincePlan));
        family.copy_key(route, HANDLE, Some(key.clone())).unwrap();
        assert_eq!(Vec::from_iter(family.items(2)), ["6", "6/decrypt", "bob"]);
        assert_eq!(
            family.then("2 delete 6").copy_key(route, HANDLE, Some(key)),
            Err(Refusal::DeletedSincePlan)
        );
    }
}

#[test]
fn an_hsm_repeats_a_deletion_only_on_a_proof_that_covers_what_it_has() {
    for (sequence, expected) in [
        ("01 delete 6", Ok(())),
        ("", Err(Refusal::DeletionIsOlder)),
        ("0 lose 6", Err(Refusal::DeletionIsOlder)),
        ("01 delete 6; 2 delete 6; 2 syncKey 6 3", Err(Refusal::DeletionIsOlder)),
    ] {
        let mut family = Family::play(sequence);
        let keys = vec![family.keys(2)[&HANDLE]];
        let proof = family.send(0, OFFICER, ProveDeletions { keys: keys.clone() }).unwrap().object;
        assert_eq!(
            family.send(2, OFFICER, RepeatKeyDeletions { proof, keys }),
            Ok(vec![expected]),
            "{sequence}"
        );
    }

    let mut family = Family::play("01 deleteUser bob");
    let route = Route { source: 0, destination: 2 };
    let deletion =
        family.evidence().user_deletion(&Account::new(UserType::Cu, "bob"), route).unwrap().unwrap();
    family.then("2 deleteUser bob; 2 syncUser bob 3");
    assert_eq!(family.send(2, OFFICER, deletion), Err(Refusal::DeletionIsOlder));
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
    /// With wrong clocks, a restoration and a deletion in different clusters can appear in the other order.
    has_wrong_clocks: bool,
}

fn user_of(item: &str) -> Option<&'static str> {
    USERS.into_iter().find(|name| item.ends_with(name))
}

/// A member's items, and the password of each user.
type Shown = (BTreeSet<String>, [Option<String>; 2]);

fn shown(family: &Family, member: usize) -> Shown {
    (family.items(member), USERS.map(|name| family.password(member, name)))
}

fn person_in((_, passwords): &Shown, item: &str) -> Option<String> {
    passwords[USERS.iter().position(|name| Some(*name) == user_of(item))?].clone()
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
        let takings = self.of(item, person).filter(|(_, change)| counts(change));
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
            change.restores && at > deleted && was_deleted_on(change.member, at)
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
        let on = numbers(words[0]);
        // An HSM that loses an item also loses what it knew of it.
        if words[1] == "lose" && self.changes.iter().any(|change| change.item.starts_with(words[2])) {
            return Ok(0);
        }
        let before = [0, 1, 2, 3].map(|member| shown(family, member));
        if family.run(step).is_err() {
            return Ok(0);
        }

        let mut judged = 0;
        for member in on {
            let (had, _) = &before[member];
            let has = family.items(member);
            let earlier = |item: &str| person_in(&before[member], item);
            let source = words.last().and_then(|word| word.parse::<usize>().ok()).unwrap_or_default();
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
            // The deletion of a user who is back has ended no share of a key that her cluster does not have.
            for name in USERS.into_iter().filter(|name| has.contains(*name) && !had.contains(*name)) {
                for key in
                    KEYS.into_iter().filter(|key| !had.contains(*key) && !before[member ^ 1].0.contains(*key))
                {
                    note(&format!("{key}/{name}"), false, None);
                }
            }
            match words[1..] {
                ["pull"] => self.pulls.push((member, self.changes.len())),
                ["delete", key] => note(key, true, None),
                ["deleteUser", name] => {
                    note(name, true, earlier(name));
                    KEYS.iter().for_each(|key| note(&format!("{key}/{name}"), true, earlier(name)));
                }
                [verb @ ("share" | "unshare"), key, right] => {
                    note(&format!("{key}/{right}"), verb == "unshare", earlier(right));
                }
                ["syncUser" | "syncKey" | "restore", ..] => {
                    let is_named = |item: &&String| words[1] == "restore" || item.starts_with(words[2]);
                    for item in has.intersection(&family.items(source)).filter(is_named) {
                        note(item, false, user_of(item).and_then(|name| family.password(member, name)));
                    }
                }
                [mode @ ("sync" | "mirror"), _] => {
                    judged += self.judge(family, mode, [source, member], &before[member])?;
                }
                _ => {}
            }
        }
        Ok(judged)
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
}

fn command(random: &mut Random) -> String {
    let key = random.pick(&["6", "6", "7"]);
    let user = random.pick(&USERS);
    let right = random.pick(&[user, user, "decrypt"]);
    match random.below(16) {
        0..=3 => format!("share {key} {right}"),
        4..=7 => format!("unshare {key} {right}"),
        8..=9 => format!("deleteUser {user}"),
        10..=12 => format!("createUser {user}"),
        13 => format!("delete {key}"),
        _ => "create 7".to_owned(),
    }
}

fn clock(random: &mut Random) -> String {
    format!("{} clock {}", random.below(4), random.pick(&["0", "50", "100000"]))
}

fn history_count() -> u64 {
    std::env::var("HISTORIES").map_or(500, |count| count.parse().unwrap())
}

fn judge_history(steps: &[String], has_wrong_clocks: bool) -> Result<usize, String> {
    let mut family = Family::play("");
    let mut oracle = Oracle { has_wrong_clocks, ..Oracle::default() };
    steps.iter().map(|step| oracle.run(&mut family, step)).sum()
}

/// Removes steps from a history for as long as it fails.
fn shortened(mut steps: Vec<String>, fails: impl Fn(&[String]) -> bool) -> Vec<String> {
    while let Some(shorter) =
        (0..steps.len()).map(|index| [&steps[..index], &steps[index + 1..]].concat()).find(|it| fails(it))
    {
        steps = shorter;
    }
    steps
}

fn check_histories(has_wrong_clocks: bool) {
    let mut judged = 0;
    let mut faults = Vec::new();
    for seed in 0..history_count() {
        let mut random = Random(seed);
        let mut steps = Vec::new();
        for _ in 0..40 {
            let one = random.below(4);
            let other = (one + 1 + random.below(3)) % 4;
            steps.push(match random.below(100) {
                0..=44 => format!(
                    "{} {}",
                    random.pick(&["0", "1", "2", "3", "01", "01", "23"]),
                    command(&mut random)
                ),
                45..=59 => format!("{one} sync {other}"),
                60..=74 => format!("{one} mirror {other}"),
                75..=76 => format!("{one} restore {other}"),
                77..=79 => format!("{one} syncKey {} {other}", random.pick(&KEYS)),
                80..=82 => format!("{one} syncUser {} {other}", random.pick(&USERS)),
                83..=85 => format!("{one} lose {}", random.pick(&["6", "7", "bob", "carol"])),
                86..=87 => format!("{one} restart"),
                88..=92 if has_wrong_clocks => clock(&mut random),
                _ => format!("{one} pull"),
            });
        }
        if let Ok(items) = judge_history(&steps, has_wrong_clocks) {
            judged += items;
        } else {
            let steps = shortened(steps, |steps| judge_history(steps, has_wrong_clocks).is_err());
            let fault = judge_history(&steps, has_wrong_clocks).unwrap_err();
            faults.push(format!("seed {seed}: {fault}: {}", steps.join("; ")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(judged as u64 > 2 * history_count(), "the repairs have done little: {judged}");
}

#[test]
fn a_repair_gives_back_nothing_and_a_mirror_deletes_only_what_its_source_has() {
    check_histories(false);
}

#[test]
fn wrong_clocks_bring_back_no_right_and_nothing_that_was_never_restored() {
    check_histories(true);
}

/// Only the cluster gets commands, and restores from its backup. The clone gets copies of every kind.
#[test]
fn in_one_direction_the_mirror_needs_no_other_option_and_then_has_nothing_to_do() {
    for seed in 0..history_count() {
        let mut random = Random(seed);
        let mut family = Family::play("");
        let mut steps = Vec::new();
        for _ in 0..40 {
            let source = random.below(2);
            let clone = random.pick(&["2", "3", "23"]);
            let user = random.pick(&USERS);
            steps.push(match random.below(100) {
                0..=54 => format!("01 {}", command(&mut random)),
                55..=57 => "01 syncKey 6 4".to_owned(),
                58..=62 if family.password(0, user).is_none() => format!("01 syncUser {user} 4"),
                63..=67 => format!("{clone} syncKey {} {source}", random.pick(&KEYS)),
                68..=72 => format!("{clone} syncUser {user} {source}"),
                73..=80 => format!("{clone} sync {source}"),
                81..=88 => format!("{clone} mirror {source}"),
                89..=93 => clock(&mut random),
                _ => format!("{} pull", random.below(4)),
            });
            let _refused = family.run(steps.last().unwrap());
        }

        let history = steps.join("; ");
        family.then("01 pull; 23 mirror 0; 23 pull");
        for member in [2, 3] {
            assert_eq!(shown(&family, member), shown(&family, 0), "seed {seed}, member {member}: {history}");
        }
        let records = |family: &Family| [2, 3].map(|member| family.members[member].hashes());
        let before = records(&family);
        assert_eq!(records(family.then("23 mirror 1")), before, "seed {seed}: {history}");
    }
}
