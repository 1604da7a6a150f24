//! The health of one member of the cluster, as a state machine. The caller passes in the time, so no clock is read
//! here.
//!
//! ```text
//!                 TimedOut                 Failed
//!  Untried, Up ─────────────▶ Silent ◀───────────────▶ Down
//!           ▲                   │         TimedOut       │
//!           └───── Responded ───┴────────────────────────┘
//! ```
//!
//! Every state goes to `Up` on `Responded`, to `Silent` on `TimedOut`, and to `Down` on `Failed`. The two bad states
//! differ in what they cost: a member that is down fails at once, and a silent one makes its caller wait.
//!
//! A *probe* is an attempt to reach a member: it reconnects if necessary, requests the list of members, and logs in.

use std::time::{Duration, Instant};

/// The responsiveness of a member, as a client knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Health {
    /// Nothing is known about the member yet.
    Untried,
    Up,
    /// The member has kept a caller waiting, and has not responded since.
    Silent {
        reason: String,
        /// When the first of the unanswered requests was sent.
        since: Instant,
        /// When a caller last gave up waiting.
        last_timeout: Instant,
        /// When the last probe started or timed out. The pause before the next probe counts from here.
        last_probe: Instant,
    },
    /// The member refuses connections or the login, or the address leads to another HSM.
    Down {
        reason: String,
        /// When the last probe started or failed. The pause before the next probe counts from here.
        last_probe: Instant,
    },
}

/// An event that changes a member's health.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Observation {
    /// A probe was due, and has started.
    Probing,
    Responded,
    TimedOut {
        reason: String,
        waited: Duration,
    },
    Failed(String),
}

impl Health {
    /// Returns the state after an observation.
    pub(crate) fn after(self, observation: Observation, now: Instant) -> Self {
        match (self, observation) {
            (_, Observation::Responded) => Self::Up,
            (_, Observation::Failed(reason)) | (Self::Down { reason, .. }, Observation::Probing) => {
                Self::Down { reason, last_probe: now }
            }
            (Self::Silent { since, .. }, Observation::TimedOut { reason, .. }) => {
                Self::Silent { reason, since, last_timeout: now, last_probe: now }
            }
            (Self::Untried | Self::Up | Self::Down { .. }, Observation::TimedOut { reason, waited }) => {
                let since = now.checked_sub(waited).unwrap_or(now);
                Self::Silent { reason, since, last_timeout: now, last_probe: now }
            }
            (Self::Silent { reason, since, last_timeout, .. }, Observation::Probing) => {
                Self::Silent { reason, since, last_timeout, last_probe: now }
            }
            (unchanged @ (Self::Untried | Self::Up), Observation::Probing) => unchanged,
        }
    }

    pub(crate) fn is_silent(&self) -> bool {
        matches!(self, Self::Silent { .. })
    }

    /// Returns why the member cannot be used, if it is silent or down.
    pub(crate) fn reason(&self) -> Option<&str> {
        match self {
            Self::Silent { reason, .. } | Self::Down { reason, .. } => Some(reason),
            Self::Untried | Self::Up => None,
        }
    }
}

impl Observation {
    /// Returns the observation of a caller who has stopped waiting for a response.
    pub(crate) fn gave_up_after(waited: Duration) -> Self {
        Self::TimedOut { reason: "it does not answer".to_owned(), waited }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::Health::{self, Untried, Up};
    use super::Observation::{Failed, Probing, Responded, TimedOut};

    #[test]
    fn every_observation_leads_from_every_state_to_the_next() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let down = |reason: &str, probe| Health::Down { reason: reason.to_owned(), last_probe: at(probe) };
        let silent = |reason: &str, [since, last_timeout, last_probe]: [u64; 3]| Health::Silent {
            reason: reason.to_owned(),
            since: at(since),
            last_timeout: at(last_timeout),
            last_probe: at(last_probe),
        };
        let timed_out = TimedOut { reason: "new".to_owned(), waited: Duration::from_secs(2) };
        let observations = [Probing, Responded, timed_out, Failed("new".to_owned())];
        for (before, expected) in [
            (Untried, [Untried, Up, silent("new", [7, 9, 9]), down("new", 9)]),
            (Up, [Up, Up, silent("new", [7, 9, 9]), down("new", 9)]),
            (down("old", 3), [down("old", 9), Up, silent("new", [7, 9, 9]), down("new", 9)]),
            (
                silent("old", [1, 2, 3]),
                [silent("old", [1, 2, 9]), Up, silent("new", [1, 9, 9]), down("new", 9)],
            ),
        ] {
            let after = observations.clone().map(|observation| before.clone().after(observation, at(9)));
            assert_eq!(after, expected, "{before:?}");
        }
    }
}
