//! An application that is idle while an officer closes its sessions.

use std::thread::sleep;

use client::Coverage;
use protocol::key::FindKeys;
use protocol::user::{EndSessions, UserType};

use super::{Actor, Role};

pub(super) struct Application {
    application: Actor,
    officer: Actor,
    closed: usize,
}

impl Application {
    pub(super) fn new(application: Actor, officer: Actor) -> Self {
        Self { application, officer, closed: 0 }
    }
}

impl Role for Application {
    fn step(&mut self) {
        if !self.application.log_in() {
            return;
        }
        let Actor { client, random, paths, .. } = &mut self.application;
        sleep(random.millis(0..300));
        let close = EndSessions { user_type: UserType::Cu, name: "dave".to_owned() };
        let closed = self.officer.client.run(async |cluster| {
            let members = cluster.members();
            cluster.change(&[], close, Coverage::All).await?;
            Ok((members == cluster.members()).then_some(members))
        });
        let Ok(Some(members)) = closed else { return };
        self.closed += 1;
        paths.iter().filter(|_| random.below(4) == 0).for_each(|path| path.reset());
        sleep(random.millis(0..2000));
        let served = client.run(async |cluster| {
            cluster.send(&[], FindKeys::default()).await?;
            // An HSM that has joined since has not been told.
            Ok(cluster.members().iter().all(|member| members.contains(member)))
        });
        assert!(!matches!(served, Ok(true)), "closeSessions has not lasted");
    }

    fn verify(&mut self, _: &Actor) -> String {
        format!("{} times closeSessions", self.closed)
    }
}
