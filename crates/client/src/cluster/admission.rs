//! Decides whether a client may use the HSM that an address has led to. Every tool and library passes this point before
//! it sends a request, wherever the address has come from.
//!
//! A program under `hsmd exec` is a test, and must not reach a lasting cluster. So there, an HSM is admitted only if a
//! tool or `hsmd exec` runs it, or if its directory was made during this run.

use super::{Dial, OpenOutcome};
use files::ExecRun;
use wire::link::{Host, Link};

const LASTING: &str = "a program under `hsmd exec` reaches no lasting cluster; name the test cluster, \
    \"$CLOUDHSM_CLUSTER_DIR\", or run this step outside `hsmd exec`";

impl Dial {
    /// Returns the run of `hsmd exec` under which this program connects, if there is one.
    #[must_use]
    pub fn exec_run(&self) -> Option<ExecRun> {
        self.named_run.clone().or_else(ExecRun::of_ancestor)
    }

    /// Returns why a new link must not be used, if there is a reason.
    pub(super) fn refusal_of(&self, opened: &mut OpenOutcome) -> Option<String> {
        let (OpenOutcome::Trusted(link) | OpenOutcome::Limited(link, _)) = opened else { return None };
        if self.leads_out_of_test(link) {
            return Some(LASTING.to_owned());
        }
        self.refusal_by_home(link)
    }

    fn leads_out_of_test(&self, link: &Link) -> bool {
        match link.host() {
            Host::Tool => false,
            Host::Daemon { created } => self.exec_run().is_some_and(|run| !run.has_made(created)),
        }
    }
}
