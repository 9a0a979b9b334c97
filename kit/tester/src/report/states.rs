//! Adds to a recorded run how the state of each server changes, and which lines of its code run.
//! The states come from [`Node::describe`](crate::Node::describe), so this works with any code.

use std::collections::BTreeMap;

use labrt::sync::{if_unlocked, peek_at};
use labrt::time::Duration;
use labrt::trace::{Declared, Event, Moment, Origin, Recorder};

use crate::run::context::Context;

labrt::trace_events! {
    /// Only from `lab explain`: the thread has changed the state of its server, which is now `text`.
    State = "state" { peer: usize }

    /// Only from `lab explain`: a thread of a server continues at `site`.
    Resume = "resume" {}
}

/// Returns a recorder that gives these events to `record`, from the time `from` on.
pub(crate) fn recorder(context: Context, from: Duration, mut record: Recorder) -> Recorder {
    let mut states = BTreeMap::new();
    let mut running: Option<(u32, String, usize)> = None;
    Box::new(move |moment| {
        let Moment { event, origin, name, server, .. } = *moment;
        let now = Duration::from_nanos(event.nanos);
        if now < from {
            return record(moment);
        }
        // Only the thread that has run until now can have changed a state.
        if let Some((thread, name, peer)) = &running
            && let Ok(Some(Some(text))) = peek_at(now, || if_unlocked(|| context.state_of(*peer)))
            && states.get(peer) != Some(&text)
        {
            let (thread, numbers) = (*thread, State { peer: *peer }.numbers());
            let event = Event { thread, kind: State::KIND, numbers, site: None, ..*event };
            let (origin, server) = (Origin::Event, Some(*peer));
            record(&Moment { event: &event, origin, name, server, text: Some(&text) });
            states.insert(*peer, text);
        }
        if origin != Origin::Timer {
            running = server.map(|server| (event.thread, name.to_owned(), server));
        }
        let is_own = event.site.is_some_and(|site| !labrt::is_framework(site.file()));
        if origin == Origin::Schedule && server.is_some() && is_own {
            let event = Event { kind: Resume::KIND, numbers: Resume {}.numbers(), ..*event };
            record(&Moment { event: &event, origin: Origin::Event, ..*moment });
        }
        record(moment);
    })
}
