//! How a program on the same machine asks a running HSM for what clients cannot ask: through a socket in the HSM's
//! folder, which only the folder's owner can reach. The store of a running HSM is locked.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use super::condition::Condition;
use super::order::{self, Order};
use super::shared::Shared;
use super::socket::{self, Socket, encode};
use crate::engine::Engine;
use crate::storage::folder::read_settings;
use crate::storage::store;
use hsm::Unlock;
use hsm::audit::AuditHead;

/// A question of the owner.
#[derive(Debug, Serialize, Deserialize)]
pub enum Ask {
    /// For the [`Hsm`](hsm::Hsm) as of the last acknowledged change.
    Snapshot,
    /// For a `Result<(), Refusal>`.
    Unlock(Unlock),
    /// For the audit log after a number: a `Result<AuditPart, String>`.
    AuditPart(u64),
    /// To drop the audit log's records up to the second head, as a piece from the first one on has them: for a
    /// `Result<(), String>`.
    Prune(AuditHead, AuditHead),
    /// How `hsmd fault` of earlier releases injects a fault: for `true`, once it is in effect.
    SetCondition(Condition),
    /// About faults: for a `Result<Vec<FaultId>, String>`.
    Fault(Order),
    /// To read the list of members in its settings again: for a `Result<(), String>`.
    ReloadMembers,
}

/// How long an asker waits.
const PATIENCE: Duration = Duration::from_secs(10);

/// A listening socket; its file is removed when this is dropped.
pub struct Control(Socket, Weak<Shared>, PathBuf);

impl Control {
    /// Listens in the folder of an HSM whose store this process has open.
    ///
    /// # Errors
    ///
    /// If the socket cannot be created.
    pub fn listen(folder: &Path) -> io::Result<Self> {
        Socket::listen(folder).map(|socket| Self(socket, Weak::new(), folder.to_owned()))
    }

    pub(super) fn with_faults(self, hsm: &Arc<Shared>) -> Self {
        Self(self.0, Arc::downgrade(hsm), self.2)
    }

    /// Answers whoever connects.
    pub async fn serve(self, engine: Engine, stop: CancellationToken) {
        let answer = move |ask| {
            let engine = engine.clone();
            let hsm = self.1.clone();
            let folder = self.2.clone();
            async move { answer(ask, &engine, &hsm, &folder).await }
        };
        self.0.serve(answer, stop).await;
    }
}

/// `None` if the HSM is stopping.
async fn answer(ask: Ask, engine: &Engine, hsm: &Weak<Shared>, folder: &Path) -> Option<Zeroizing<Vec<u8>>> {
    match ask {
        Ask::Snapshot => encode(&store::snapshot(&engine.snapshot().await?).ok()?),
        Ask::Unlock(user) => encode(&engine.by_owner(move |hsm, now| hsm.unlock(&user, now)).await),
        Ask::SetCondition(condition) => {
            let gate = hsm.upgrade()?.gate.clone();
            gate.set_condition(condition, None).await;
            tracing::info!(?condition, "fault injected");
            encode(&true)
        }
        Ask::Fault(order) => {
            if let Order::Inject(fault, _) = &order {
                tracing::info!(fault, "fault injected");
            }
            encode(&order::obey(hsm, order).await)
        }
        Ask::ReloadMembers => encode(&reload_members(&*hsm.upgrade()?, folder).await),
        Ask::AuditPart(after) => {
            let part = engine
                .with_store(move |store| store.audit_part(after).map_err(|error| error.to_string()))
                .await;
            encode(&part.unwrap_or_else(closed))
        }
        Ask::Prune(from, to) => {
            let pruned = engine
                .with_store(move |store| store.prune(&from, &to).map_err(|error| error.to_string()))
                .await;
            encode(&pruned.unwrap_or_else(closed))
        }
    }
}

async fn reload_members(hsm: &Shared, folder: &Path) -> Result<(), String> {
    let members = read_settings(folder).map_err(|error| error.to_string())?.members;
    tracing::info!(hsm_id = %hsm.hsm_id, members = members.len(), "the members have changed");
    hsm.part.set_members(&members);
    hsm.engine.set_members(members).await;
    // The engine serves its jobs in order: after this one, clients get the new list.
    hsm.engine.status().await.map(drop).ok_or_else(|| "it is stopping".to_owned())
}

fn closed<T>() -> Result<T, String> {
    Err("the store failed, and cannot be read now".to_owned())
}

/// Asks the HSM that is running on a folder; `None` if none is.
///
/// # Errors
///
/// If one is running and does not answer.
pub fn ask<T: DeserializeOwned>(folder: &Path, ask: &Ask) -> io::Result<Option<T>> {
    socket::ask(folder, ask, PATIENCE)
}
