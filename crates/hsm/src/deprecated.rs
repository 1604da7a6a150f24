//! The earlier names of renamed items.

use core::net::IpAddr;

use crate::audit::{AuditRecord, AuditedCommand, CountedRecord, KeyRecord};
use crate::{
    AuditCounts, CommandGroup, CopiedKey, Event, Hsm, OfferedCertificate, OfferedKey, ReplicationOutcome,
};

/// The earlier name of [`WorkOutput`](crate::WorkOutput).
#[deprecated = "use `WorkOutput`"]
pub use crate::WorkOutput as Worked;

/// The earlier name of [`ComputationOutput`](crate::ComputationOutput).
#[deprecated = "use `ComputationOutput`"]
pub use crate::ComputationOutput as Computed;

/// The earlier name of [`CopiedObject`](crate::CopiedObject).
#[deprecated = "use `CopiedObject`"]
pub use crate::CopiedObject as Copied;

/// The earlier name of [`IdempotencyCache`](crate::IdempotencyCache).
#[deprecated = "use `IdempotencyCache`"]
pub type Done = crate::IdempotencyCache;

/// The earlier name of [`CommittedOperation`](crate::CommittedOperation).
#[deprecated = "use `CommittedOperation`"]
pub type Performed = crate::CommittedOperation;

/// The earlier name of [`RequestHash`](crate::RequestHash).
#[deprecated = "use `RequestHash`"]
pub type Mark = crate::RequestHash;

/// The earlier name of [`ReplicationOutcome`].
#[deprecated = "use `ReplicationOutcome`"]
pub type Followed = ReplicationOutcome;

/// The earlier name of [`OfferedKey`].
#[deprecated = "use `OfferedKey`"]
pub type Offered<K> = OfferedKey<K>;

/// The earlier name of [`LostObject`](crate::LostObject).
#[deprecated = "use `LostObject`"]
pub use crate::LostObject as Lost;

/// The earlier name of [`StoredFormatError`](crate::StoredFormatError).
#[deprecated = "use `StoredFormatError`"]
pub use crate::StoredFormatError as NotRead;

/// The earlier name of [`ChainError`](crate::audit::ChainError).
#[deprecated = "use `ChainError`"]
pub use crate::audit::ChainError as Broken;

/// The earlier name of [`FingerprintCache`](crate::FingerprintCache).
#[deprecated = "use `FingerprintCache`"]
pub type Prints = crate::FingerprintCache;

/// The earlier name of [`CountedRecord`].
#[deprecated = "use `CountedRecord`"]
pub type Tallied = CountedRecord;

/// The earlier name of [`CommandGroup`].
#[deprecated = "use `CommandGroup`"]
pub type AlikeCommands = CommandGroup;

/// The earlier name of [`KeyState`](crate::KeyState).
#[deprecated = "use `KeyState`"]
pub type State = crate::KeyState;

/// The earlier name of [`VersionOrder`](crate::VersionOrder).
#[deprecated = "use `VersionOrder`"]
pub use crate::VersionOrder as Order;

impl Hsm {
    /// The earlier name of [`replicate_keys`](Self::replicate_keys).
    #[deprecated = "use `replicate_keys`"]
    pub fn follow(&self, offered: Vec<OfferedKey<CopiedKey>>, now: u64) -> ReplicationOutcome {
        self.replicate_keys(offered, now)
    }

    /// The earlier name of [`replicate_certificate`](Self::replicate_certificate).
    #[deprecated = "use `replicate_certificate`"]
    pub fn follow_certificate(&self, offered: OfferedCertificate, now: u64) -> Vec<Event> {
        self.replicate_certificate(offered, now)
    }
}

impl AuditCounts {
    /// The earlier name of [`count`](Self::count).
    #[deprecated = "use `count`"]
    pub fn note(&mut self, command: AuditedCommand, address: IpAddr) {
        self.count(command, address);
    }

    /// The earlier name of [`take_due`](Self::take_due).
    #[deprecated = "use `take_due`"]
    pub fn due(&mut self, now: u64) -> Vec<CommandGroup> {
        self.take_due(now)
    }

    /// The earlier name of [`take_all`](Self::take_all).
    #[deprecated = "use `take_all`"]
    pub fn rest(&mut self) -> Vec<CommandGroup> {
        self.take_all()
    }
}

impl CountedRecord {
    /// The earlier name of [`to_record`](Self::to_record).
    #[deprecated = "use `to_record`"]
    pub fn whole(&self) -> AuditRecord {
        self.to_record()
    }
}

impl KeyRecord {
    /// The earlier name of [`to_record`](Self::to_record).
    #[deprecated = "use `to_record`"]
    pub fn whole(&self) -> AuditRecord {
        self.to_record()
    }
}
