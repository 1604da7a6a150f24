//! Checks and error messages that several API operations share.

use crate::error::ApiError;
use crate::model::backup::BackupState;
use crate::model::names::BackupId;

pub(super) fn ensure_ready(id: &BackupId, state: BackupState) -> Result<(), ApiError> {
    match state {
        BackupState::Ready => Ok(()),
        BackupState::CreateInProgress | BackupState::Deleted | BackupState::PendingDeletion => {
            Err(ApiError::InvalidRequest(format!("Backup {id} is in state {}.", name_of(&state))))
        }
    }
}

pub(super) fn unknown_filter(field: &str, known: &str) -> ApiError {
    ApiError::InvalidRequest(format!("Filter {field} is unknown; the filters are {known}."))
}

/// Returns a state's name in the API, such as `PENDING_DELETION`.
pub(super) fn name_of(state: &impl serde::Serialize) -> String {
    let value = serde_json::to_value(state).ok();
    value.as_ref().and_then(serde_json::Value::as_str).unwrap_or_default().to_owned()
}
