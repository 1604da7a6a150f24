//! Decodes each request from Java, and passes it to its cluster. When Java opens a cluster, it gets a number, by which
//! its later requests name that cluster.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::cluster::JceCluster;
use crate::error::JceError;
use crate::request::{ConfigSource, JceRequest};
use crate::response::JceResponse;

static CLUSTERS: Mutex<BTreeMap<u64, Arc<JceCluster>>> = Mutex::new(BTreeMap::new());

static NEXT_NUMBER: AtomicU64 = AtomicU64::new(0);

/// Decodes a request, and executes it.
pub(crate) fn handle(request: &[u8]) -> Result<JceResponse, JceError> {
    match ciborium::from_reader(request)? {
        JceRequest::Open(source) => open(source).inspect_err(log_configuration_error),
        JceRequest::Call(number, operation) => {
            let cluster = clusters().get(&number).cloned().ok_or(JceError::Closed)?;
            cluster.execute(*operation)
        }
        JceRequest::Close(number) => {
            let cluster = clusters().remove(&number).ok_or(JceError::Closed)?;
            cluster.close();
            Ok(JceResponse::None)
        }
    }
}

/// Connects to the first cluster of a configuration, and assigns it a number.
fn open(source: ConfigSource) -> Result<JceResponse, JceError> {
    let config = match source {
        ConfigSource::File(path) => embedding::config::load(&path)?,
        ConfigSource::Inline(config) => {
            embedding::log::start(&config.logging);
            config
        }
    };
    let cluster_config = config.clusters().next().ok_or(JceError::NoCluster)?;
    let cluster = JceCluster::connect(cluster_config)?;
    let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
    clusters().insert(number, Arc::new(cluster));
    Ok(JceResponse::Opened {
        cluster: number,
        allows_clear_extraction: cluster_config.allows_clear_key_extraction(),
        allows_ecdh_without_kdf: cluster_config.allows_ecdh_without_kdf(),
    })
}

/// If the JDK loads the provider, as for `keytool`, it hides the exception, and only the log remains. An HSM that
/// cannot be reached has been logged already.
fn log_configuration_error(error: &JceError) {
    if matches!(error, JceError::Setup(_) | JceError::NoCluster) {
        embedding::log::or_standard_error(|| tracing::warn!("The provider cannot start: {error}"));
    }
}

fn clusters() -> MutexGuard<'static, BTreeMap<u64, Arc<JceCluster>>> {
    CLUSTERS.lock().unwrap_or_else(PoisonError::into_inner)
}
