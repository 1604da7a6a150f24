//! The table of API operations, and the dispatch from each operation to the method that implements it.
//!
//! The *service model* is AWS's definition of the API. It calls the fields of an input its *members*.

use std::sync::Arc;

use bytes::Bytes;
use serde::Serialize;
use serde_json::Value;

use super::Account;
use crate::error::ApiError;
use crate::model::backup::{BackupInput, CopyBackupToRegion, DescribeBackups, ModifyBackupAttributes};
use crate::model::cluster::{
    CreateCluster, DeleteCluster, DescribeClusters, InitializeCluster, ModifyCluster,
};
use crate::model::decode::{DecodeError, decode};
use crate::model::hsm::{CreateHsm, DeleteHsm};
use crate::model::names::Region;
use crate::model::policy::{PolicyInput, PutResourcePolicy};
use crate::model::tag::{ListTags, TagResource, UntagResource};

/// Serializes the output of an operation in the format that the client expects, which is JSON or CBOR.
pub trait Encode {
    /// Returns `None` if the output cannot be serialized, which would be a bug.
    fn encode<T: Serialize>(&self, output: &T) -> Option<Bytes>;
}

/// Defines [`Operation`] and its dispatch. Each row has the form `kind Name(Input) = method, [required members];`. The
/// kind is `change` if the operation changes the account, and otherwise `read`. The method belongs to `Core`.
macro_rules! operations {
    ($($kind:ident $name:ident($input:ty) = $method:ident, [$($required:literal),*];)*) => {
        /// An operation of the CloudHSM API.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[expect(missing_docs, reason = "named as in the service model")]
        pub enum Operation { $($name,)* }

        impl Operation {
            /// All operations.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the name, as it follows the dot in `X-Amz-Target`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            /// Returns the input members that the service model requires.
            #[must_use]
            pub const fn required(self) -> &'static [&'static str] {
                match self { $(Self::$name => &[$($required),*],)* }
            }
        }

        impl Account {
            /// Runs an operation and returns its encoded output.
            ///
            /// # Errors
            ///
            /// Fails if the input is invalid, or with one of the service model's exceptions.
            pub async fn call(
                &self,
                operation: Operation,
                region: &Region,
                input: &Value,
                encoder: &impl Encode,
            ) -> Result<Bytes, DecodeError> {
                let encoded = match operation {
                    $(Operation::$name => {
                        let input: $input = decode(operation.required(), input)?;
                        encoder.encode(&operations!(@$kind self.0, $method, region, input)?)
                    })*
                };
                encoded.ok_or_else(|| ApiError::internal("the response cannot be encoded").into())
            }
        }
    };
    // Mutating operations run one at a time, and to completion even if the client disconnects.
    (@change $core:expr, $method:ident, $region:ident, $input:ident) => {
        $core.exclusively(Arc::clone(&$core).$method($region.clone(), $input)).await
    };
    (@read $core:expr, $method:ident, $region:ident, $input:ident) => { $core.$method($region, $input).await };
}

operations! {
    change CopyBackupToRegion(CopyBackupToRegion) = copy_backup_to_region, ["DestinationRegion", "BackupId"];
    change CreateCluster(CreateCluster) = create_cluster, ["HsmType", "SubnetIds"];
    change CreateHsm(CreateHsm) = create_hsm, ["ClusterId", "AvailabilityZone"];
    change DeleteBackup(BackupInput) = delete_backup, ["BackupId"];
    change DeleteCluster(DeleteCluster) = delete_cluster, ["ClusterId"];
    change DeleteHsm(DeleteHsm) = delete_hsm, ["ClusterId"];
    change DeleteResourcePolicy(PolicyInput) = delete_resource_policy, [];
    read DescribeBackups(DescribeBackups) = describe_backups, [];
    read DescribeClusters(DescribeClusters) = describe_clusters, [];
    read GetResourcePolicy(PolicyInput) = get_resource_policy, [];
    change InitializeCluster(InitializeCluster) = initialize_cluster, ["ClusterId", "SignedCert", "TrustAnchor"];
    read ListTags(ListTags) = list_tags, ["ResourceId"];
    change ModifyBackupAttributes(ModifyBackupAttributes) = modify_backup_attributes, ["BackupId", "NeverExpires"];
    change ModifyCluster(ModifyCluster) = modify_cluster, ["ClusterId"];
    change PutResourcePolicy(PutResourcePolicy) = put_resource_policy, [];
    change RestoreBackup(BackupInput) = restore_backup, ["BackupId"];
    change TagResource(TagResource) = tag_resource, ["ResourceId", "TagList"];
    change UntagResource(UntagResource) = untag_resource, ["ResourceId", "TagKeyList"];
}

impl Operation {
    /// Looks up an operation by name.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|operation| operation.name() == name)
    }
}
