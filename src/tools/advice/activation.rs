//! Advice about activating a cluster, which gives the cluster its first CO.

/// The hint for an attempt to activate the cluster of `hsmd exec`, if its set-up has done that already.
pub(crate) const NO_SETUP_HINT: &str = "To activate the test cluster yourself, pass --no-setup to hsmd exec";

/// The empty file that `hsmd exec` creates in its cluster's directory if the set-up has activated the cluster.
pub(crate) const ACTIVATED_BY_SETUP: &str = "activated-by-setup";
