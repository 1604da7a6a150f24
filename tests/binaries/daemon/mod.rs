//! `hsmd` and its maintenance commands: stores, backups, certificates, logs and metrics.

mod audit;
mod audit_interrupted;
mod backup;
pub(crate) mod certificates;
mod clone;
mod data_directory;
mod deleted;
mod log;
mod long_lived;
pub(crate) mod metrics;
mod new_directory;
mod newest_backup;
mod notify;
mod relatives;
mod replaced_store;
mod restoration;
mod restore;
mod running;
mod several_hosts;
mod short_forms;
mod start;
mod stop;
pub(crate) mod storage_failures;
mod systemd_unit;
mod unlock;
mod whole_cluster;
pub(crate) mod zeroize;
