//! An officer who creates and deletes users, and repeats what was partial, as `cloudhsm-cli` does.

use client::{Connection, Coverage, Error};
use protocol::Secret;
use protocol::user::{CreateUser, DeleteUser, ListUsers, UserType};
use testutils::cluster::CO_PASSWORD;

use super::{Actor, Role};

pub(super) struct Users {
    actor: Actor,
    /// The user whose deletion is not acknowledged yet.
    pending: Option<usize>,
    deleted: usize,
}

impl Users {
    pub(super) fn new(actor: Actor) -> Self {
        Self { actor, pending: None, deleted: 0 }
    }

    /// Deletes a user wherever it is, and asserts that no earlier one is anywhere.
    async fn delete(cluster: &mut Connection, number: usize) -> Result<(), Error> {
        let lists = cluster.send_to_all(&[], ListUsers).await?;
        let mut lacking = Vec::new();
        for (member, users) in lists {
            let mut names = users.iter().filter_map(|user| user.name.strip_prefix("temporary")).peekable();
            lacking.extend(names.peek().is_none().then_some(member));
            assert!(names.all(|name| name == number.to_string()), "a deleted user has returned");
        }
        let delete = DeleteUser { user_type: UserType::Cu, name: format!("temporary{number}") };
        cluster.change(&lacking, delete, Coverage::All).await
    }
}

impl Role for Users {
    fn step(&mut self) {
        self.actor.risk_delay(4);
        let Some(number) = self.pending else {
            let create = CreateUser {
                user_type: UserType::Cu,
                name: format!("temporary{}", self.deleted),
                password: Secret::new(CO_PASSWORD.to_owned()),
                second_factor: None,
            };
            let created =
                self.actor.client.run(async |cluster| cluster.change(&[], create, Coverage::All).await);
            // Otherwise it may be nowhere, or still on its way.
            self.pending = matches!(created, Ok(()) | Err(Error::Partial { .. } | Error::Refused(_)))
                .then_some(self.deleted);
            return;
        };
        match self.actor.client.run(async |cluster| Self::delete(cluster, number).await) {
            Ok(()) => (self.pending, self.deleted) = (None, number + 1),
            Err(_) => self.pending = self.pending.filter(|_| self.actor.random.below(8) > 0),
        }
    }

    fn repair(&mut self) {
        for _ in 0..3 {
            let _ = self.actor.client.run(async |cluster| {
                cluster.connect().await?;
                Self::delete(cluster, self.deleted).await
            });
        }
    }

    fn verify(&mut self, verifier: &Actor) -> String {
        let users = verifier.client.run(async |cluster| cluster.send(&[], ListUsers).await).unwrap();
        assert!(users.iter().all(|user| !user.name.starts_with("temporary")), "a deleted user has returned");
        format!("{} users created and deleted", self.deleted)
    }
}
