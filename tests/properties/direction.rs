//! No repair goes backwards: chosen and seeded histories of a cluster and its clone.

use std::ops::Range;

use protocol::Refusal;
use protocol::direction::{Account, Restoring, Route};
use protocol::key::KeyHandle;
use protocol::mirror::{ProveDeletions, RepeatKeyDeletions};
use protocol::user::UserType;

use crate::direction_oracle::{judge_history, shown};
use crate::family::{Family, KEYS, USERS};
use crate::histories::Random;
use crate::key_users::OFFICER;
use crate::restrictions::HANDLE;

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
        ("0 lose bob; 1 deleteUser bob; 23 mirror 0", "bob", false),
        ("0 clock 100000; 01 createUser erin; 0 clock 0; 01 deleteUser bob; 23 mirror 0", "bob", false),
        ("01 delete 6; 1 syncKey 6 4; 2 mirror 0", "6", true),
        ("01 deleteUser bob; 1 syncUser bob 4; 23 mirror 0", "bob", true),
        ("01 deleteUser bob; 01 syncUser bob 2; 01 lose bob; 23 mirror 0", "bob", true),
        // A user is deleted on all members of the clone, or on none.
        ("01 deleteUser bob; 2 mirror 0", "bob", true),
        ("01 deleteUser bob; 3 down; 23 mirror 0", "bob", true),
        // Another identity of the name is not deleted.
        ("23 deleteUser bob; 23 createUser bob; 01 deleteUser bob; 23 mirror 0", "bob", true),
        // Of a restoration and a deletion, the later one counts.
        ("01 delete 6; 2 mirror 0; 01 syncKey 6 4; 2 sync 0", "6", true),
        ("01 delete 6; 0 syncKey 6 4; 23 delete 6; 2 sync 0", "6", false),
        ("23 delete 6; 2 restore 0; 01 delete 6; 2 mirror 0", "6", false),
        ("01 delete 6; 23 delete 6; 2 syncKey 6 4; 2 mirror 0", "6", true),
    ] {
        assert_eq!(Family::play(sequence).items(2).contains(item), expected, "{sequence}");
    }
}

#[test]
fn whether_a_copy_ends_a_right_on_member_2() {
    for (sequence, item, is_ended) in [
        // A right of which the source has never heard stays, as after swapped arguments.
        ("23 create 7; 01 sync 2; 23 share 7 bob; 2 sync 0", "7/bob", false),
        // So does a right that the source has missed in its own cluster, or has not seen granted again.
        ("23 create 7; 2 share 7 bob; 2 sync 3; 3 pull; 2 pull", "7/bob", false),
        ("23 unshare 6 bob; 2 share 6 bob; 2 sync 3; 3 pull; 2 pull", "6/bob", false),
        ("01 unshare 6 bob; 1 share 6 bob; 2 sync 0", "6/bob", false),
        ("23 unshare 6 decrypt; 01 sync 2; 23 share 6 decrypt; 2 sync 0; 2 sync 1", "6/decrypt", false),
        ("23 deleteUser bob; 01 mirror 2; 23 createUser bob; 23 share 6 bob; 2 sync 0", "6/bob", false),
        // The other rights of such a key still follow the source.
        ("23 create 7; 01 sync 2; 23 share 7 bob; 01 unshare 7 decrypt; 2 sync 0", "7/bob", false),
        ("23 create 7; 01 sync 2; 23 share 7 bob; 01 unshare 7 decrypt; 2 sync 0", "7/decrypt", true),
        // Every kind of revocation arrives, also along a chain of clones.
        ("01 unshare 6 bob; 2 sync 0", "6/bob", true),
        ("01 unshare 6 decrypt; 4 sync 0; 2 sync 4", "6/decrypt", true),
        ("01 deleteUser bob; 2 sync 0", "6/bob", true),
        ("01 deleteUser bob; 4 sync 0; 2 sync 4", "6/bob", true),
        ("01 deleteUser bob; 01 createUser bob; 4 sync 0; 2 sync 4", "6/bob", true),
        ("01 deleteUser bob; 01 createUser bob; 2 lose bob; 2 sync 0", "6/bob", true),
        ("01 create 7; 4 sync 0; 01 share 7 bob; 2 sync 0; 01 syncKey 7 4; 2 sync 0", "7/bob", true),
        (
            "01 create 7; 4 sync 0; 01 share 7 bob; 2 sync 0; 01 unshare 7 bob; 4 sync 0; 2 sync 4",
            "7/bob",
            true,
        ),
        (
            "01 deleteUser bob; 4 mirror 0; 01 createUser bob; 01 share 6 bob; 2 sync 0; 01 deleteUser bob; 4 mirror 0; 2 sync 4",
            "6/bob",
            true,
        ),
        (
            "01 create 7; 4 sync 0; 01 share 7 bob; 2 sync 0; 01 unshare 7 bob; 4 share 7 carol; 4 unshare 7 carol; 4 sync 0; 2 sync 4",
            "7/bob",
            true,
        ),
        // A successor's share waits for a member that is down, and the end of another share does not.
        (
            "01 deleteUser bob; 01 createUser bob; 01 share 6 bob; 01 unshare 6 carol; 3 down; 2 sync 0",
            "6/carol",
            true,
        ),
        // Exact copies end any right.
        ("23 create 7; 01 sync 2; 23 share 7 bob; 2 syncKey 7 0", "7/bob", true),
        ("23 create 7; 01 sync 2; 23 share 7 bob; 2 restore 0", "7/bob", true),
    ] {
        assert_eq!(!Family::play(sequence).items(2).contains(item), is_ended, "{sequence}");
    }
}

#[test]
fn a_planned_copy_takes_no_right_that_was_granted_since_the_plan() {
    let route = Route { source: 0, destination: 2 };
    let mut family = Family::play("01 create 7; 2 sync 0; 01 unshare 7 decrypt");
    let handle = KeyHandle(7);
    let plan = family.evidence().plan_key(family.keys(0)[&handle], route, Restoring::Nothing).unwrap();

    family.then("2 share 7 bob").copy_key(route, handle, Some(plan.planned)).unwrap();

    assert!(family.items(2).contains("7/bob") && !family.items(2).contains("7/decrypt"));
}

#[test]
fn whether_member_2_has_an_item_after_namesakes() {
    for (sequence, item, expected) in [
        // The deletion of a later namesake does not hide an unshare.
        (
            "23 unshare 6 bob; 3 deleteUser bob; 3 createUser bob; 3 deleteUser bob; 3 syncUser bob 1; 2 sync 0",
            "6/bob",
            false,
        ),
        // A successor gets none of her namesake's shares, unless it was granted again.
        (
            "01 create 7; 01 share 7 bob; 2 sync 0; 01 deleteUser bob; 01 createUser bob; 01 share 6 bob; \
             2 syncUser bob 0",
            "6/bob",
            true,
        ),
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

/// Returns the seeds of the histories, which follow from the variables `SEED` and `HISTORIES`.
fn seeds() -> Range<u64> {
    let first = testutils::random::seed() << 32;
    first..first + history_count()
}

fn history_count() -> u64 {
    std::env::var("HISTORIES").map_or(500, |count| count.parse().unwrap())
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

fn step(random: &mut Random, has_wrong_clocks: bool, has_outages: bool) -> String {
    let one = random.below(4);
    let other = (one + 1 + random.below(3)) % 4;
    let other_cluster = if other < 2 { "23" } else { "01" };
    let destinations = random.pick(&[one.to_string().as_str(), other_cluster]).to_owned();
    match random.below(if has_outages { 120 } else { 100 }) {
        0..=44 => {
            format!("{} {}", random.pick(&["0", "1", "2", "3", "01", "01", "01", "23"]), command(random))
        }
        45..=59 => format!("{destinations} sync {other}"),
        60..=74 => format!("{destinations} mirror {other}"),
        75..=76 => format!("{one} restore {other}"),
        77..=79 => format!("{one} syncKey {} {other}", random.pick(&KEYS)),
        80..=82 => format!("{one} syncUser {} {other}", random.pick(&USERS)),
        83..=85 => format!("{one} lose {}", random.pick(&["6", "7", "bob", "carol"])),
        86..=87 => format!("{one} restart"),
        88..=92 if has_wrong_clocks => clock(random),
        100..=104 => format!("{one} down"),
        105..=110 => "0123 up".to_owned(),
        111..=119 => format!("{one} fails {}", random.below(6)),
        _ => format!("{one} pull"),
    }
}

/// Returns commands and repairs of any kind, on any member. Half of these histories have outages.
fn any_history(random: &mut Random, has_wrong_clocks: bool) -> Vec<String> {
    let has_outages = random.below(2) == 0;
    (0..40).map(|_| step(random, has_wrong_clocks, has_outages)).collect()
}

/// Returns a day's commands on the cluster, and the night's mirror to the clone, which an outage may disturb.
fn day_and_night(random: &mut Random) -> String {
    let key = random.pick(&KEYS);
    let user = random.pick(&USERS);
    let mut steps = Vec::from_iter((0..random.below(3)).map(|_| format!("01 {}", command(random))));
    if random.below(3) == 0 {
        steps.push(format!("01 deleteUser {user}; 01 createUser {user}; 01 share {key} {user}"));
    }
    if random.below(4) == 0 {
        steps.push(format!("01 create 7; 01 share 7 {user}; 01 delete 6"));
    }
    let source = random.below(2);
    match random.below(4) {
        0 => steps.push(format!("{} down", random.below(4))),
        1 => steps.push(format!("{source} fails {}", random.below(6))),
        _ => {}
    }
    steps.push(format!("{} mirror {source}; 0123 up; 23 pull", random.pick(&["2", "3", "23", "23"])));
    steps.join("; ")
}

fn check_histories(has_wrong_clocks: bool, history: impl Fn(&mut Random) -> Vec<String>) {
    let mut judged = 0;
    for seed in seeds() {
        let steps = history(&mut Random(seed));
        if let Ok(items) = judge_history(&steps, has_wrong_clocks) {
            judged += items;
        } else {
            let steps = shortened(steps, |steps| judge_history(steps, has_wrong_clocks).is_err());
            let fault = judge_history(&steps, has_wrong_clocks).unwrap_err();
            panic!("seed {seed}: {fault}: {}", steps.join("; "));
        }
    }
    assert!(judged as u64 > 2 * history_count(), "the repairs have done little: {judged}");
}

#[test]
fn a_repair_gives_back_nothing_and_a_mirror_deletes_only_what_its_source_has() {
    check_histories(false, |random| any_history(random, false));
}

#[test]
fn wrong_clocks_bring_back_no_right_and_nothing_that_was_never_restored() {
    check_histories(true, |random| any_history(random, true));
}

#[test]
fn an_outage_never_leaves_the_clone_without_a_key_or_with_a_key_for_a_deleted_user() {
    check_histories(false, |random| {
        let nights = Vec::from_iter((0..4).map(|_| day_and_night(random)));
        nights.iter().flat_map(|night| night.split("; ")).map(str::to_owned).collect()
    });
}

/// Member 4 mirrors the cluster, and the clone mirrors member 4. Sometimes the clone also gets a copy from the cluster, and
/// so a right of which member 4 never hears.
#[test]
fn every_revocation_reaches_the_end_of_a_chain_of_clones() {
    for seed in seeds() {
        let mut random = Random(seed);
        let mut family = Family::play("");
        let mut steps = Vec::new();
        // The deletion of a user or key travels only through clones that have had it.
        let has_shortcuts = seed % 2 == 0;
        for _ in 0..30 {
            let command = command(&mut random);
            steps.push(match random.below(100) {
                0..=59 if !(has_shortcuts && command.starts_with("delete")) => format!("01 {command}"),
                60..=69 => "4 mirror 0".to_owned(),
                70..=79 => format!("{} mirror 4", random.pick(&["2", "3", "23"])),
                80..=89 if has_shortcuts => format!("23 sync {}", random.below(2)),
                90..=93 => clock(&mut random),
                _ => format!("{} pull", random.below(4)),
            });
            let _refused = family.run(steps.last().unwrap());
        }

        family.then("01 pull; 4 mirror 0; 23 mirror 4; 23 pull");
        for member in [2, 3, 4] {
            assert_eq!(
                shown(&family, member),
                shown(&family, 0),
                "seed {seed}, {member}: {}",
                steps.join("; ")
            );
        }
    }
}

/// Only the cluster gets commands, and restores from its backup. The clone gets copies of every kind.
#[test]
fn in_one_direction_the_mirror_needs_no_other_option_and_then_has_nothing_to_do() {
    for seed in seeds() {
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
        // A withdrawal that neither side shows is passed on only once no member of the clone has the right.
        family.then("23 mirror 0");
        let records = |family: &Family| [2, 3].map(|member| family.members[member].hashes());
        let before = records(&family);
        assert_eq!(records(family.then("23 mirror 1")), before, "seed {seed}: {history}");
    }
}
