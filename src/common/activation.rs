//! Advice about activating a cluster, which gives the cluster its first CO.

/// The hint for an attempt to activate the cluster of `hsmd exec`, whose set-up has normally done that already.
pub(crate) const NO_SETUP_HINT: &str = "To activate the test cluster yourself, pass --no-setup to hsmd exec";
