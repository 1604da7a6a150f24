//! Does slow work away from the threads that serve connections.
//!
//! If the HSM needs a slow or random computation to decide a request, such as a password hash, it asks for that
//! [`Work`]. The request is then decided again with the result.

use std::sync::Arc;
use std::thread;
use std::time::Instant;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task;

use super::attester::Attester;
use super::compute::{compute, is_quick};
use super::hash_queue::{HASH_QUEUE, HashPermit, RecentHashes, Requester};
use crate::storage::password::{Hasher, verify};
use crate::storage::vault::{Vault, random_key};
use hsm::{Work, WorkOutput};
use protocol::{Request, Secret};

/// Runs [`Work`] with bounded concurrency.
///
/// Password hashes wait in their own queue. Key generation has its own permits, because generating an RSA key pair can
/// take seconds. Those permits leave one processor for everything else, unless there is only one.
#[derive(Clone)]
pub struct Worker {
    hasher: Hasher,
    vault: Arc<Vault>,
    attester: Attester,
    /// The permits for all work but password hashes and key generation.
    permits: Arc<Semaphore>,
    generation_permits: Arc<Semaphore>,
}

impl Worker {
    /// Creates the worker of one HSM.
    #[must_use]
    pub fn new(hasher: Hasher, vault: Vault, attester: Attester) -> Self {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        Self {
            hasher,
            vault: Arc::new(vault),
            attester,
            // Two for each processor, so that the next job is ready when one ends.
            permits: Arc::new(Semaphore::new(processors.saturating_mul(2))),
            generation_permits: Arc::new(Semaphore::new(processors.saturating_sub(1).max(1))),
        }
    }

    /// Runs the work that a request needs. The work runs on a blocking thread, unless handing it over would take longer
    /// than the work itself. `hashes` counts the password hashes of the request's connection.
    ///
    /// Returns `None` if the work fails, for example because memory or random numbers are not available.
    pub(crate) async fn run(
        &self,
        work: Work,
        request: &Request,
        hashes: &mut RecentHashes,
    ) -> Option<WorkOutput> {
        let work = match work {
            Work::Compute(computation) if is_quick(&computation) => {
                return self.run_inline(Work::Compute(computation), None, None);
            }
            Work::Random => return self.run_inline(Work::Random, None, None),
            work => work,
        };

        let (hash_permit, permit) = match work {
            Work::HashPassword | Work::CheckPassword(_) => {
                let hash_permit = HASH_QUEUE.acquire(Requester::of(request, hashes)).await?;
                hashes.add(Instant::now());
                (Some(hash_permit), None)
            }
            Work::Generate(_) => (None, Some(permit(&self.generation_permits).await?)),
            Work::Mask(_)
            | Work::Unmask(_)
            | Work::MaskAll(_)
            | Work::UnmaskAll(_)
            | Work::Fingerprint(_)
            | Work::Random
            | Work::Compute(_)
            | Work::Attest(_) => (None, Some(permit(&self.permits).await?)),
        };

        let worker = self.clone();
        let password = request.password().cloned();
        let salt = request.subject().map(|(user_type, name)| self.vault.salt(user_type, name));
        let done = task::spawn_blocking(move || {
            let _permit = permit;
            worker.run_inline(work, password.as_ref().zip(salt), hash_permit)
        });
        done.await.ok()?
    }

    /// Runs a function with the vault on a blocking thread; `None` if it panicked.
    pub(crate) async fn with_vault<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Vault) -> T + Send + 'static,
    ) -> Option<T> {
        let permit = permit(&self.permits).await?;
        let vault = Arc::clone(&self.vault);
        let done = task::spawn_blocking(move || {
            let _permit = permit;
            work(&vault)
        });
        done.await.ok()
    }

    /// Runs work on the current thread. Only the work on a password needs the password, its salt and `hash_permit`.
    fn run_inline(
        &self,
        work: Work,
        password_and_salt: Option<(&Secret, [u8; 16])>,
        hash_permit: Option<HashPermit>,
    ) -> Option<WorkOutput> {
        match work {
            Work::HashPassword => {
                let (password, salt) = password_and_salt?;
                self.hasher.hash(password, &salt, hash_permit?.memory()).map(WorkOutput::Hashed)
            }
            Work::CheckPassword(hash) => {
                let (password, _) = password_and_salt?;
                let right = verify(&hash, password, hash_permit?.memory())?;
                Some(WorkOutput::Checked { hash, right })
            }
            Work::Generate(spec) => self.vault.generate(spec).ok().map(WorkOutput::Generated),
            Work::Mask(copied) => self.vault.mask(*copied).ok().map(WorkOutput::Masked),
            Work::Random => Some(WorkOutput::Random(*random_key().ok()?)),
            Work::Compute(computation) => {
                let result = compute(&self.vault, &computation);
                Some(WorkOutput::Computed { of: computation, result })
            }
            Work::Attest(statement) => {
                let signature = self.attester.sign(&statement)?;
                Some(WorkOutput::Attested { statement, signature })
            }
            Work::Unmask(object) => Some(WorkOutput::Unmasked(self.vault.unmask(&object).map(Box::new))),
            Work::MaskAll(keys) => Some(WorkOutput::MaskedAll(self.vault.mask_all(keys))),
            Work::UnmaskAll(objects) => Some(WorkOutput::UnmaskedAll(
                objects.iter().map(|object| self.vault.unmask(object)).collect(),
            )),
            Work::Fingerprint(hashes) => {
                let fingerprints = hashes.iter().map(|hash| self.vault.password_fingerprints(hash)).collect();
                Some(WorkOutput::Printed { of: hashes, family: self.vault.family(), prints: fingerprints })
            }
        }
    }
}

async fn permit(permits: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
    Arc::clone(permits).acquire_owned().await.ok()
}
