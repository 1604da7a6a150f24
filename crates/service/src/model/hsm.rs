//! The inputs and outputs of the HSM operations. A struct with an operation's name is that operation's input.

use serde::{Deserialize, Serialize};

use super::names::{AvailabilityZone, ClusterId, EniId, HsmId, HsmType, IpAddress, IpV6Address, SubnetId};

/// The state of an HSM.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum HsmState {
    CreateInProgress,
    Active,
    Degraded,
    DeleteInProgress,
    Deleted,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct Hsm {
    pub availability_zone: AvailabilityZone,
    pub cluster_id: ClusterId,
    pub subnet_id: SubnetId,
    pub eni_id: EniId,
    /// The address to which clients connect.
    pub eni_ip: IpAddress,
    /// The IPv6 address, in DUALSTACK clusters only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub eni_ip_v6: Option<IpV6Address>,
    pub hsm_id: HsmId,
    pub hsm_type: HsmType,
    pub state: HsmState,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_message: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct CreateHsm {
    pub cluster_id: ClusterId,
    pub availability_zone: AvailabilityZone,
    pub ip_address: Option<IpAddress>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct CreateHsmOutput {
    pub hsm: Hsm,
}

/// The input of `DeleteHsm`. Exactly one of the optional members must be given.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct DeleteHsm {
    pub cluster_id: ClusterId,
    pub hsm_id: Option<HsmId>,
    pub eni_id: Option<EniId>,
    pub eni_ip: Option<IpAddress>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct DeleteHsmOutput {
    pub hsm_id: HsmId,
}
