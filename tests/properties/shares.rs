//! Replication keeps grants and revocations under random commands, and the generators give it enough to decide.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use crate::shared_key::Command::{Share, Unshare};
use crate::shared_key::{ALL, Action, SharedKey, actions, without_ambiguity};

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn no_share_is_lost_if_all_partial_changes_were_made_on_one_member(actions in changes_on_one_member()) {
        check_that_no_share_is_lost(&actions)?;
    }

    #[test]
    fn a_revoked_share_never_returns_unless_it_was_granted_again((actions, earlier) in changes_on_any_members()) {
        check_that_no_share_returns(&actions, &earlier)?;
    }
}

/// What a property has made of a case that does not violate it.
#[derive(PartialEq)]
enum Case {
    Judged,
    /// The case proves nothing, because the key has become ambiguous, or no share was at stake.
    Skipped,
}

fn changes_on_one_member() -> impl Strategy<Value = Vec<Action>> {
    actions(Just(vec![0])).prop_map(|actions| without_ambiguity(actions, &[]))
}

/// Generates actions, and the members that behave like those of earlier releases.
fn changes_on_any_members() -> impl Strategy<Value = (Vec<Action>, Vec<usize>)> {
    (actions(prop::sample::subsequence(ALL, 1..3)), prop::sample::subsequence(ALL, 0..3)).prop_map(
        |(actions, earlier_members)| (without_ambiguity(actions, &earlier_members), earlier_members),
    )
}

fn check_that_no_share_is_lost(actions: &[Action]) -> Result<Case, TestCaseError> {
    let mut key = SharedKey::new();
    let mut granted_alone = BTreeSet::new();
    for action in actions {
        let before = key.version(0).state;
        key.act(action)?;
        if key.is_ambiguous {
            return Ok(Case::Skipped);
        }
        prop_assert!(matches!(action, Action::Run(..)) || key.version(0).state == before, "{action:?}");
        granted_alone.extend(key.shares(0).into_iter().filter(|user| !key.shares(1).contains(user)));
    }
    let expected = key.shares(0);
    prop_assert_eq!(&key.settle(), &expected);
    Ok(if expected.iter().any(|user| granted_alone.contains(user)) { Case::Judged } else { Case::Skipped })
}

fn check_that_no_share_returns(actions: &[Action], earlier_members: &[usize]) -> Result<Case, TestCaseError> {
    let mut key = SharedKey::new();
    key.earlier_members.extend(earlier_members);
    // Each user whose share was last revoked, with the number of members that the revocation has reached.
    let mut revoked = BTreeMap::new();
    for action in actions {
        match (key.act(action)?, action) {
            (true, Action::Run(_, Share(user))) => drop(revoked.remove(user)),
            (true, Action::Run(members, Unshare(user))) => drop(revoked.insert(user, members.len())),
            _ => {}
        }
    }
    // These exchanges are actions, too, so that the key notices if they make it ambiguous.
    for (to, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
        key.act(&Action::Exchange { to, from })?;
    }
    let shares = key.settle();
    if key.is_ambiguous {
        return Ok(Case::Skipped);
    }
    prop_assert!(revoked.keys().all(|user| !shares.contains(&user.to_string())), "{shares:?}");
    Ok(if revoked.values().any(|reached| *reached < ALL.len()) { Case::Judged } else { Case::Skipped })
}

/// Returns how many of the same 1,000 cases a property judges.
fn count_judged<S: Strategy>(cases: &S, check: impl Fn(S::Value) -> Result<Case, TestCaseError>) -> usize {
    let mut runner = TestRunner::deterministic();
    let mut judge = || check(cases.new_tree(&mut runner).unwrap().current()).unwrap();
    (0..1000).filter(|_| judge() == Case::Judged).count()
}

#[test]
fn the_properties_of_shares_judge_most_of_their_cases() {
    let judged = [
        count_judged(&changes_on_one_member(), |actions| check_that_no_share_is_lost(&actions)),
        count_judged(&changes_on_any_members(), |(actions, earlier)| {
            check_that_no_share_returns(&actions, &earlier)
        }),
    ];
    assert!(judged.iter().all(|count| *count > 500), "{judged:?}");
}

/// Otherwise a fault that makes keys ambiguous would only make the generator leave out the actions that show it.
#[test]
fn few_actions_are_left_out_as_ambiguous() {
    let cases = actions(prop::sample::subsequence(ALL, 1..3));
    let mut runner = TestRunner::deterministic();
    let mut generated = 0;
    let mut kept = 0;
    for _ in 0..200 {
        let actions = cases.new_tree(&mut runner).unwrap().current();
        generated += actions.len();
        kept += without_ambiguity(actions, &[]).len();
    }
    assert!(kept * 100 > generated * 96, "{kept} of {generated}");
}
