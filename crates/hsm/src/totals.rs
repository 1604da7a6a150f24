//! Totals of an HSM's contents, for metrics.

use super::Hsm;

/// Counts of an HSM's contents. They identify no user, key or session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Totals {
    /// The number of users of all types.
    pub users: usize,
    /// The number of users who are locked out.
    pub locked_out: usize,
    /// The number of logged-in sessions.
    pub logins: usize,
    /// The number of token and session keys.
    pub keys: usize,
    /// The number of quorum tokens in memory, including expired ones.
    pub tokens: usize,
    /// The sequence number of the last audit record, or 0.
    pub audit_sequence: u64,
    /// The number of times that the HSM was started.
    pub reboots: u32,
}

impl Hsm {
    /// Returns the totals. This is cheap enough for every request for metrics: a thousand users take microseconds.
    #[must_use]
    pub fn totals(&self) -> Totals {
        Totals {
            users: self.users.len(),
            locked_out: self.users.values().filter(|user| user.is_locked_out()).count(),
            logins: self.sessions.len(),
            keys: self.keys.len(),
            tokens: self.tokens.len(),
            audit_sequence: self.audit.sequence,
            reboots: self.reboots,
        }
    }
}
