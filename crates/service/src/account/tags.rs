//! The API operations on tags and resource policies. Clusters and backups can have tags. Only a backup can have a
//! resource policy, which is stored and returned, but not enforced.

use std::sync::Arc;

use super::core::Core;
use super::messages::ensure_ready;
use super::paging::{SortKey, page};
use super::state::{State, Tags};
use super::view::{ACCOUNT, tags};
use crate::error::ApiError;
use crate::model::names::{BackupId, CloudHsmArn, ClusterId, Region, ResourceId, ResourcePolicy};
use crate::model::policy::{GetResourcePolicyOutput, PolicyInput, PolicyOutput, PutResourcePolicy};
use crate::model::tag::{
    EmptyOutput, ListTags, ListTagsOutput, MAX_TAGS, TagList, TagResource, UntagResource,
};

/// AWS's response for a backup without a policy.
const NO_POLICY: &str = "{}";

impl Core {
    pub(super) async fn tag_resource(
        self: Arc<Self>,
        region: Region,
        input: TagResource,
    ) -> Result<EmptyOutput, ApiError> {
        let given = to_tags(Some(input.tag_list))?.unwrap_or_default();
        let mut all = self.state().tags(&region, &input.resource_id)?.clone();
        all.extend(given);
        if all.len() > MAX_TAGS {
            let reason = format!("{} would have more than {MAX_TAGS} tags.", input.resource_id);
            return Err(ApiError::ResourceLimitExceeded(reason));
        }
        self.set_tags(&input.resource_id, all).await
    }

    pub(super) async fn untag_resource(
        self: Arc<Self>,
        region: Region,
        input: UntagResource,
    ) -> Result<EmptyOutput, ApiError> {
        let mut all = self.state().tags(&region, &input.resource_id)?.clone();
        for key in input.tag_key_list.into_vec() {
            all.remove(&key);
        }
        self.set_tags(&input.resource_id, all).await
    }

    async fn set_tags(&self, resource: &ResourceId, tags: Tags) -> Result<EmptyOutput, ApiError> {
        self.commit(|state| {
            if let Some(stored) = state.tags_mut(resource) {
                *stored = tags;
            }
        })
        .await?;
        Ok(EmptyOutput {})
    }

    pub(super) async fn list_tags(
        &self,
        region: &Region,
        input: ListTags,
    ) -> Result<ListTagsOutput, ApiError> {
        let state = self.state();
        let all = tags(state.tags(region, &input.resource_id)?);
        let all = all.into_iter().map(|tag| (SortKey::tag(&tag.key), tag)).collect();
        let (tag_list, next_token) = page(all, input.next_token.as_ref(), input.max_results)?;
        Ok(ListTagsOutput { tag_list, next_token })
    }

    pub(super) async fn put_resource_policy(
        self: Arc<Self>,
        region: Region,
        input: PutResourcePolicy,
    ) -> Result<PolicyOutput, ApiError> {
        let policy = input.policy.ok_or_else(|| ApiError::invalid("Policy is missing."))?;
        let (arn, id) = self.backup_for_policy(&region, input.resource_arn)?;
        ensure_ready(&id, self.backup_state(&region, &id)?)?;
        if !serde_json::from_str::<serde_json::Value>(policy.as_str()).is_ok_and(|policy| policy.is_object())
        {
            return Err(ApiError::invalid("Policy is not a JSON object."));
        }
        self.set_policy(&id, Some(policy.clone())).await?;
        Ok(PolicyOutput { resource_arn: arn, policy: Some(policy) })
    }

    pub(super) async fn delete_resource_policy(
        self: Arc<Self>,
        region: Region,
        input: PolicyInput,
    ) -> Result<PolicyOutput, ApiError> {
        let (arn, id) = self.backup_for_policy(&region, input.resource_arn)?;
        let deleted_policy = self.state().backup(&region, &id)?.policy.clone();
        self.set_policy(&id, None).await?;
        Ok(PolicyOutput { resource_arn: arn, policy: deleted_policy })
    }

    async fn set_policy(&self, id: &BackupId, policy: Option<ResourcePolicy>) -> Result<(), ApiError> {
        self.commit(|state| {
            if let Some(backup) = state.backups.get_mut(id) {
                backup.policy = policy;
            }
        })
        .await
        .map(drop)
    }

    pub(super) async fn get_resource_policy(
        &self,
        region: &Region,
        input: PolicyInput,
    ) -> Result<GetResourcePolicyOutput, ApiError> {
        let (_, id) = self.backup_for_policy(region, input.resource_arn)?;
        let policy = self.state().backup(region, &id)?.policy.clone();
        let policy = match policy {
            Some(policy) => policy,
            None => ResourcePolicy::parse(NO_POLICY).map_err(ApiError::internal)?,
        };
        Ok(GetResourcePolicyOutput { policy })
    }

    /// Finds the backup that the ARN in a policy request names, and returns the ARN with the backup's ID. The ARN has
    /// the form `arn:aws:cloudhsm:REGION:ACCOUNT:backup/ID`.
    fn backup_for_policy(
        &self,
        region: &Region,
        arn: Option<CloudHsmArn>,
    ) -> Result<(CloudHsmArn, BackupId), ApiError> {
        let arn = arn.ok_or_else(|| ApiError::invalid("ResourceArn is missing."))?;
        let (prefix, id) = arn.as_str().rsplit_once('/').unwrap_or_default();
        if !prefix.contains(&format!(":{ACCOUNT}:")) {
            return Err(ApiError::AccessDenied(format!("{arn} belongs to another account.")));
        }
        let id = BackupId::parse(id).map_err(|_| {
            ApiError::invalid(format!("{arn} is not a backup: only backups have resource policies."))
        })?;
        let not_found = || ApiError::ResourceNotFound(format!("{arn} does not exist in {region}."));
        if !prefix.contains(&format!(":{region}:")) {
            return Err(not_found());
        }
        self.state().backup(region, &id).map_err(|_| not_found())?;
        Ok((arn, id))
    }
}

impl State {
    fn tags(&self, region: &Region, resource: &ResourceId) -> Result<&Tags, ApiError> {
        let found = match (ClusterId::parse(resource.as_str()), BackupId::parse(resource.as_str())) {
            (Ok(id), _) => self.cluster(region, &id).map(|cluster| &cluster.tags),
            (_, Ok(id)) => self.backup(region, &id).map(|backup| &backup.tags),
            (Err(_), Err(reason)) => return Err(ApiError::InvalidRequest(reason)),
        };
        found.map_err(|_| ApiError::ResourceNotFound(format!("The resource '{resource}' was not found.")))
    }

    fn tags_mut(&mut self, resource: &ResourceId) -> Option<&mut Tags> {
        if let Ok(id) = ClusterId::parse(resource.as_str()) {
            return self.clusters.get_mut(&id).map(|cluster| &mut cluster.tags);
        }
        let id = BackupId::parse(resource.as_str()).ok()?;
        self.backups.get_mut(&id).map(|backup| &mut backup.tags)
    }
}

/// Validates the tags of a request, and converts them to the form in which they are stored.
pub(super) fn to_tags(list: Option<TagList>) -> Result<Option<Tags>, ApiError> {
    let Some(list) = list else { return Ok(None) };
    let mut tags = Tags::new();
    for tag in list.into_vec() {
        if tag.key.as_str().starts_with("aws:") {
            return Err(ApiError::Tag(format!("Tag key {} begins with aws:, which is reserved.", tag.key)));
        }
        if tags.insert(tag.key.clone(), tag.value).is_some() {
            return Err(ApiError::Tag(format!("Tag key {} is given twice.", tag.key)));
        }
    }
    Ok(Some(tags))
}
