//! Key handles.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The number that identifies a key on every HSM of a cluster and of its clones.
///
/// A handle is node ID × [`HANDLES_PER_NODE`] + index, where the node is the HSM that created the key. For example,
/// 262150 is index 6 of node 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyHandle(pub u32);

/// The number of handles that each node can assign.
pub const HANDLES_PER_NODE: u32 = 1 << 17;

impl fmt::Display for KeyHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
