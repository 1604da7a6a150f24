//! Generates resource IDs, which are random, and differ from all IDs that the account has a record of.

use std::sync::PoisonError;

use aws_lc_rs::rand;
use data_encoding::HEXLOWER;

use super::core::Core;
use super::state::State;
use crate::error::ApiError;
use crate::model::names::HsmId;
use crate::model::text::{Kind, Text};
use hsm::Identity;
use hsmd::provisioning::init::{Names, identity};

impl Core {
    /// Generates an ID that consists of a prefix, such as `cluster-`, and eleven letters and digits.
    pub(super) fn generate_id<K: Kind>(&self, state: &State, prefix: &str) -> Result<Text<K>, ApiError> {
        loop {
            // HSM IDs have the same form, so take the random part of a new HSM ID. The node ID, 0, does not affect it.
            let identity = identity(Names::Random, 0).map_err(ApiError::internal)?;
            let letters = identity.hsm_id.trim_start_matches("hsm-");
            let id = Text::parse(&format!("{prefix}{letters}")).map_err(ApiError::internal)?;
            if !state.used.contains(id.as_str()) {
                self.record_generated(id.as_str());
                return Ok(id);
            }
        }
    }

    /// Generates the ID of a new HSM, and its identity, which consists of that ID, a serial number and `node_id`.
    pub(super) fn generate_hsm_id(&self, state: &State, node_id: u32) -> Result<(HsmId, Identity), ApiError> {
        loop {
            let identity = identity(Names::Random, node_id).map_err(ApiError::internal)?;
            let id = HsmId::parse(&identity.hsm_id).map_err(ApiError::internal)?;
            if !state.used.contains(id.as_str()) {
                self.record_generated(id.as_str());
                return Ok((id, identity));
            }
        }
    }

    fn record_generated(&self, id: &str) {
        self.cleanup.lock().unwrap_or_else(PoisonError::into_inner).record_generated(id);
    }
}

/// Generates an ID in EC2's format: a prefix, such as `eni-`, and 17 hexadecimal digits.
pub(super) fn generate_ec2_id(state: &State, prefix: &str) -> Result<String, ApiError> {
    loop {
        let mut random = [0; 9];
        rand::fill(&mut random).map_err(|_| ApiError::internal("no random numbers"))?;
        let digits = HEXLOWER.encode(&random);
        // Nine bytes give 18 digits, so the first digit is dropped.
        let id = format!("{prefix}{}", digits.get(1..).unwrap_or_default());
        if !state.used.contains(&id) {
            return Ok(id);
        }
    }
}
