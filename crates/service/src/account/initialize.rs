//! The API operation `InitializeCluster`, which installs the cluster certificate that the customer's CA has signed, and
//! the CA's own certificate, on the cluster's only HSM.

use std::path::Path;
use std::sync::Arc;

use super::core::{Core, blocking};
use super::state::{Cluster, Phase, State, Step};
use super::view::{Moment, read_pem};
use crate::error::ApiError;
use crate::model::cluster::{InitializeCluster, InitializeClusterOutput};
use crate::model::hsm::HsmState;
use crate::model::names::{ClusterId, HsmId, Region};
use hsmd::provisioning::initialize::{PemInput, SignedCertificates, Source, initialize};
use hsmd::storage::directory::{CERTIFICATE, CSR, KEY};
use wire::pem_file;

impl Core {
    pub(super) async fn initialize_cluster(
        self: Arc<Self>,
        region: Region,
        input: InitializeCluster,
    ) -> Result<InitializeClusterOutput, ApiError> {
        let state = self.state();
        let id = &input.cluster_id;
        let cluster = state.cluster(&region, id)?;
        let hsm_id = self.hsm_to_initialize(id, cluster)?;

        let signed = SignedCertificates {
            certificate: PemInput::named("SignedCert", input.signed_cert.as_str()),
            trust_anchor: PemInput::named("TrustAnchor", input.trust_anchor.as_str()),
            from: Source::Owner,
        };
        let directory = self.paths.hsm(id, &hsm_id);
        let path = directory.clone();
        // Validate before stopping the HSM, so that a bad request does not interrupt it.
        let signed = blocking(move || check_certificates(&path, signed)).await?;

        self.supervisor.stop(&hsm_id).await;
        let path = directory.clone();
        let installed = blocking(move || initialize(&path, &signed).map_err(ApiError::internal)).await;
        // Start the HSM again even if the installation has failed, and report that failure only afterwards.
        let restarted = self.supervisor.start(id, &hsm_id, &directory).await;
        self.supervisor.start_replication(&hsm_id);
        installed?;
        if let Err(reason) = restarted {
            // The initialization has succeeded nevertheless. The periodic maintenance keeps trying to start the HSM.
            tracing::warn!(%hsm_id, reason, "the HSM does not start after the cluster's initialization");
        }

        let now = self.now();
        let state = self.commit(|state| mark_initialized(state, id, &directory, now)).await?;

        let cluster = state.cluster(&region, id)?;
        // Describe the cluster at the moment of the change, so that the response shows `INITIALIZE_IN_PROGRESS`.
        let described = self.describe_cluster(id, cluster, Moment { now, ..self.moment() })?;
        Ok(InitializeClusterOutput { state: described.state, state_message: described.state_message })
    }

    /// Returns the only HSM of a cluster that is ready to be initialized.
    fn hsm_to_initialize(&self, id: &ClusterId, cluster: &Cluster) -> Result<HsmId, ApiError> {
        self.ensure_idle(id, cluster)?;
        if cluster.phase != Phase::Uninitialized {
            return Err(ApiError::InvalidRequest(format!("Cluster {id} is already initialized.")));
        }
        let moment = self.moment();
        let hsms = cluster.hsms.iter().map(|hsm| self.describe_hsm(id, cluster, hsm, moment));
        for hsm in hsms.collect::<Result<Vec<_>, _>>()? {
            if hsm.state == HsmState::Active {
                return Ok(hsm.hsm_id);
            }
        }
        Err(ApiError::InvalidRequest(format!(
            "Cluster {id} has no active HSM: create one with CreateHsm first."
        )))
    }

    /// Completes initializations that were interrupted after the certificate was installed, but before the commit.
    pub(super) fn complete_initializations(&self, state: &mut State) {
        let waiting = state.clusters.iter().filter(|(_, cluster)| cluster.phase == Phase::Uninitialized);
        // Removing the CSR is the last step of installing the certificates. The check for the key keeps a missing
        // directory from counting as initialized.
        let is_initialized = |directory: &Path| directory.join(KEY).exists() && !directory.join(CSR).exists();
        let hsms = waiting.flat_map(|(id, cluster)| {
            cluster.hsms.keys().map(move |hsm| (id.clone(), self.paths.hsm(id, hsm)))
        });
        for (id, directory) in hsms.filter(|(_, directory)| is_initialized(directory)).collect::<Vec<_>>() {
            mark_initialized(state, &id, &directory, self.now());
        }
    }
}

/// Checks the certificates against the cluster's key in an HSM's directory, and returns them if they are valid.
fn check_certificates(directory: &Path, signed: SignedCertificates) -> Result<SignedCertificates, ApiError> {
    let key = pem_file::load_key(&directory.join(KEY)).map_err(ApiError::internal)?;
    signed.check(&[&key]).map_err(ApiError::invalid)?;
    Ok(signed)
}

fn mark_initialized(state: &mut State, id: &ClusterId, directory: &Path, now: u64) {
    if let Some(cluster) = state.clusters.get_mut(id) {
        cluster.certificate = read_pem(&directory.join(CERTIFICATE));
        cluster.phase = Phase::Initialized;
        cluster.step = (Step::Initialize, now);
    }
}
