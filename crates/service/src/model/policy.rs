//! The inputs and outputs of the operations on resource policies, which share backups with other accounts.

use serde::{Deserialize, Serialize};

use super::names::{CloudHsmArn, ResourcePolicy};

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct PutResourcePolicy {
    pub resource_arn: Option<CloudHsmArn>,
    pub policy: Option<ResourcePolicy>,
}

/// The input of `GetResourcePolicy` and `DeleteResourcePolicy`.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct PolicyInput {
    pub resource_arn: Option<CloudHsmArn>,
}

/// The output of `PutResourcePolicy` and `DeleteResourcePolicy`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct PolicyOutput {
    pub resource_arn: CloudHsmArn,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<ResourcePolicy>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct GetResourcePolicyOutput {
    pub policy: ResourcePolicy,
}
