//! Reads a key's [`KeyProperties`], such as its wrap templates and whether it is unmodifiable.

use std::sync::Arc;

use super::{Accepted, Context, Decide, Key, RuleResult};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::key_properties::{KeyProperties, ReadKeyProperties};

impl Decide for ReadKeyProperties {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyProperties> {
        Ok(Accepted::read(context.inspectable_key(self.handle)?.properties.clone()))
    }
}

impl Context<'_> {
    /// Returns the key, if the caller may read its details. A crypto officer or the appliance user may inspect any
    /// token key, because they copy keys between HSMs. Other users may inspect the keys that they may use.
    pub(super) fn inspectable_key(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        if self.is_co_or_au() { self.hsm.keys.token(handle) } else { self.usable_key(handle) }
    }
}
