//! Two clients that change the same password, and the same label, at the same moment.

use std::thread;

use client::{Connection, Coverage, Error};
use protocol::Secret;
use protocol::attribute::{Attribute, Value};
use protocol::compare::PrintUsers;
use protocol::user::{ChangePassword, UserType};
use testutils::signer::create;

use super::owner::find;
use super::{Actor, Role};

pub(super) struct Rivals {
    officers: [Actor; 2],
    owners: [Actor; 2],
    races: usize,
}

impl Role for Rivals {
    fn step(&mut self) {
        self.officers[0].risk_delay(8);
        self.race();
    }

    fn repair(&mut self) {
        assert!((0..50).any(|_| self.race()), "no change succeeds on a sound cluster");
    }

    fn verify(&mut self, _: &Actor) -> String {
        format!("{} races", self.races)
    }
}

impl Rivals {
    pub(super) fn new(officers: [Actor; 2], owners: [Actor; 2]) -> Self {
        owners[0].client.run(async |cluster| create(cluster, "contested", Vec::new()).await).unwrap();
        Self { officers, owners, races: 0 }
    }

    /// Returns whether both changed the password. Then all HSMs must have the same one; the label has to converge in the end.
    fn race(&mut self) -> bool {
        self.races += 1;
        self.both(&self.owners, async |cluster, label| {
            let Some(key) = find(cluster, "contested").await?.pop() else { return Ok(()) };
            cluster.set_attribute(&key, Attribute::Label, Value::Text(label)).await
        });
        let changed = self.both(&self.officers, async |cluster, password| {
            let change = ChangePassword {
                user_type: UserType::Cu,
                name: "carol".to_owned(),
                password: Secret::new(password),
                second_factor: None,
            };
            cluster.change_password(change, Coverage::All).await.map(|()| cluster.members())
        });
        // Only while both know the same three: an HSM that joins has missed the change.
        let [Some(members), Some(others)] = changed else { return false };
        let mut users = self.officers[0]
            .client
            .run(async |cluster| cluster.send_to_all(&[], PrintUsers).await)
            .unwrap_or_default();
        users.retain(|(number, _)| members.contains(number) && members.len() == others.len());
        users.iter_mut().for_each(|(_, prints)| prints.users.retain(|user| user.name == "carol"));
        assert!(
            users.windows(2).all(|pair| pair[0].1.users == pair[1].1.users),
            "two successful changes left two passwords"
        );
        true
    }

    fn both<T: Send>(
        &self,
        clients: &[Actor; 2],
        change: impl AsyncFn(&mut Connection, String) -> Result<T, Error> + Sync,
    ) -> [Option<T>; 2] {
        let run = |number: usize| {
            clients[number]
                .client
                .run(async |cluster| change(cluster, format!("value-{number}-{}", self.races)).await)
                .ok()
        };
        thread::scope(|scope| {
            [scope.spawn(|| run(0)), scope.spawn(|| run(1))].map(|rival| rival.join().unwrap())
        })
    }
}
