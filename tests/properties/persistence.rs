//! What a store keeps of any history.

use hsm::{Event, Hsm};
use proptest::prelude::*;
use wire::frame::encode;

use crate::keys::{initial_steps, step};
use crate::model::World;

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn the_stored_events_give_the_state_and_hold_no_session_key(steps in prop::collection::vec(step(), 1..80)) {
        let mut world = World::with_users();
        initial_steps().iter().chain(&steps).for_each(|step| world.run_step(step));
        let mut running = Hsm::default();
        let mut reopened = Hsm::default();
        for events in world.history {
            let stored = running.apply_decision(events);
            for event in &stored {
                match event {
                    Event::KeyCreated { key, session, .. } => prop_assert!(key.attributes.token && session.is_none()),
                    Event::AttributeSet { .. } | Event::KeyDeleted(_) | Event::KeyShared { .. } => {
                        prop_assert!(false, "only a record changes a token key");
                    }
                    _ => {}
                }
            }
            reopened.apply_all(&stored);
            // A snapshot includes the next handle.
            prop_assert!(encode(&reopened.snapshot()).unwrap() == encode(&running.snapshot()).unwrap());
        }
    }
}
