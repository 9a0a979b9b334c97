//! Records leader changes during a replay by polling [`Node::is_leader`](crate::Node::is_leader),
//! so that the trace summary need not infer them from messages.

use std::collections::BTreeSet;

use labrt::sync::{if_unlocked, peek_at};
use labrt::time::Duration;
use labrt::trace::{Declared, Event, EventContext, Origin, Recorder};

use crate::run::context::Context;

labrt::trace_events! {
    /// A server newly reports that it is the leader.
    Leads = "leads" { peer: usize }
}

/// Wraps `record` to add leader changes. Polls a server whenever it sends an RPC, because both
/// candidates and new leaders call their peers.
pub(crate) fn recorder(context: Context, mut record: Recorder) -> Recorder {
    let mut leaders = BTreeSet::new();
    let mut can_ask = true;
    Box::new(move |moment| {
        record(moment);
        let is_call = matches!(moment.origin, Origin::Event) && moment.event.kind.name() == "call";
        let Some(peer) = moment.server.filter(|_| can_ask && is_call) else { return };
        let now = Duration::from_nanos(moment.event.nanos);
        match if_unlocked(|| peek_at(now, || context.state().servers.is_leader(peer))) {
            Some(Ok(true)) if leaders.insert(peer) => {
                let numbers = Leads { peer }.numbers();
                let event = Event { kind: Leads::KIND, numbers, ..*moment.event };
                record(&EventContext { event: &event, text: None, ..*moment });
            }
            Some(Ok(false)) => _ = leaders.remove(&peer),
            // A server that asks one of its threads cannot answer between two steps.
            Some(Err(_)) => can_ask = false,
            _ => {}
        }
    })
}
