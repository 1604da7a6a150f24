//! HSMs of different releases replicate with each other, so every release must decide an offer alike.
//!
//! `recorded_decisions.txt` has generated sequences of steps, with the outcomes that release 1.14.4 gave. **Never
//! regenerate that file.** If this test fails, a cluster with two releases may no longer converge.

use crate::sequences::Replay;

const RECORDED: &str = include_str!("recorded_decisions.txt");

#[test]
fn every_offer_is_decided_as_release_1_14_4_decided_it() {
    let sequences = (1..).zip(RECORDED.lines()).filter(|(_, line)| !line.starts_with('#'));
    assert_eq!(sequences.clone().count(), 470);

    for (line, sequence) in sequences {
        let mut replay = Replay::new();
        let steps: Vec<&str> = sequence.split("; ").collect();
        for (index, recorded) in steps.iter().enumerate() {
            let played = replay.run(recorded.split(" => ").next().unwrap());
            assert!(
                played == *recorded,
                "recorded_decisions.txt:{line}: the last of these steps now gives `{played}`:\n{}",
                steps[..=index].join("\n")
            );
        }
    }
}
