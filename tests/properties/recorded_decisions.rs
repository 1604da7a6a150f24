//! Replication decides as it did when the stored histories of keys were written.
//!
//! `recorded_decisions.txt` has generated sequences of steps, with the outcomes that release 1.14.4 gave. **Never
//! regenerate that file.**

use crate::sequences::Replay;

const RECORDED: &str = include_str!("recorded_decisions.txt");

#[test]
fn every_offer_is_decided_as_release_1_14_4_decided_it() {
    let sequences = (1..).zip(RECORDED.lines()).filter(|(_, line)| !line.starts_with('#'));
    assert_eq!(sequences.clone().count(), 470);

    let mut cut_short = 0;
    for (line, sequence) in sequences {
        let mut replay = Replay::new();
        let steps: Vec<&str> = sequence.split("; ").collect();
        for (index, recorded) in steps.iter().enumerate() {
            let played = replay.run(recorded.split(" => ").next().unwrap());
            // That release let a key fall below its M value, so the rest of the sequence differs.
            if replay.has_spared_a_quorum {
                cut_short += 1;
                break;
            }
            assert!(
                played == *recorded,
                "recorded_decisions.txt:{line}: the last of these steps now gives `{played}`:\n{}",
                steps[..=index].join("\n")
            );
        }
    }
    assert!(cut_short < 47, "{cut_short}");
}
