//! The daemon around an [`Hsm`](hsm::Hsm): its data directory, store, clock and network.
//!
//! Each module uses only those below it in this list, except that `serving` also uses `faults`, and `faults` uses the
//! certificate code of `provisioning`:
//!
//! * [`provisioning`]: creates, initializes, backs up and clones HSMs and clusters.
//! * [`auditing`]: reads, exports and prunes the audit log.
//! * [`faults`]: injects faults, for tests.
//! * [`serving`]: accepts connections and handles requests.
//! * [`replication`]: synchronizes keys between the HSMs of a cluster.
//! * [`engine`]: has the HSM decide requests, stores their changes, and runs slow work on other threads.
//! * [`storage`]: the files of an HSM, and their encryption.
//! * [`cryptography`]: operations on plaintext keys.
//! * [`process`]: resource limits and memory protection of the process.

pub mod auditing;
pub mod cryptography;
pub mod engine;
pub mod faults;
pub mod process;
pub mod provisioning;
pub mod replication;
pub mod serving;
pub mod storage;
