//! Collects the context of a change from the servers' dry runs. [`protocol::dots`] explains what it is for.

use super::{Cluster, PreparedRequest, successful};
use protocol::Operation;
use protocol::dots::ChangeContext;

impl Cluster {
    /// Gives a request the context that these servers have seen in its dry run, unless it has one already.
    pub(super) async fn collect_context<O: Operation>(
        &mut self,
        servers: &[usize],
        request: &PreparedRequest<O>,
    ) {
        let Some(slot) = request.context.as_ref().filter(|slot| slot.get().is_none() && !servers.is_empty())
        else {
            return;
        };
        let mut context = ChangeContext::default();
        self.join_contexts(servers, &mut context);

        // A member that has deleted a token key already may know of an insertion that the holders have missed, and
        // that an old copy of a directory still has. Such a member would refuse the dry run, but it reports its
        // context also after the release of a reservation, which changes nothing.
        if request.deletes_key && context.seen.is_open() {
            let is_other = |number: &usize| {
                !servers.contains(number)
                    && self.servers.get(*number).is_some_and(|server| server.login().is_some())
            };
            let others: Vec<_> = self.server_numbers().into_iter().filter(is_other).collect();
            let results = self.release(&others, request).await;
            self.join_contexts(&successful(&others, &results), &mut context);
        }
        slot.get_or_init(|| context);
    }

    fn join_contexts(&self, servers: &[usize], context: &mut ChangeContext) {
        for server in servers.iter().filter_map(|number| self.servers.get(*number)) {
            context.join(&server.context);
        }
    }
}
