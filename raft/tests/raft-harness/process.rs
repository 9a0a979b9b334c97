//! A Raft in a process of its own, for `LAB_SERVERS=processes`.

use std::collections::VecDeque;
use std::iter::from_fn;
use std::sync::Arc;

use bytes::Bytes;
use labrpc::Service;
use labrt::channel::bounded;
use labrt::sync::Mutex;
use labrt::thread;
use tester::unstable::processes::{Process, serve_node};
use tester::{Node, Watch, watch};

use super::node::{Message, Messages, Peer, Started};

/// How many messages Raft may be ahead of the test. With a round trip for each message, a restarted
/// server would need too long for its log on a busy machine.
const AHEAD: usize = 64;

/// In the child: returns the services through which the test uses a Raft.
pub fn serve((raft, next): Started) -> Vec<Service> {
    let (queue_tx, queue) = bounded(AHEAD);
    thread::go("queue", move || _ = from_fn(next).try_for_each(|one| queue_tx.send(one)));
    let next = move |(): ()| -> VecDeque<Message> {
        let more = from_fn(|| queue.try_recv().ok()).take(AHEAD);
        queue.recv().into_iter().chain(more).collect()
    };
    let mut services = serve_node(Arc::new(Hosted(Arc::clone(&raft))));
    let [start, state] = [Arc::clone(&raft), Arc::clone(&raft)];
    let probe = Service::new("tests::Raft")
        .method("Start", move |command| start.start(command))
        .method("State", move |(): ()| state.state())
        .method("Snapshot", move |(index, bytes)| raft.snapshot(index, bytes))
        .method("Next", next);
    services.push(probe);
    services
}

/// In the test: returns the proxy for the Raft that this child [serves](serve).
pub fn connect(process: Process) -> Arc<dyn Peer> {
    let raft = RaftProcess { process: Arc::new(process), latest: Mutex::default() };
    raft.state();
    Arc::new(raft)
}

/// The Raft in the child process.
struct Hosted(Arc<dyn Peer>);

impl Node for Hosted {
    fn services(&self) -> Vec<Service> {
        vec![self.0.service()]
    }

    fn kill(&self) {
        self.0.kill();
    }

    fn is_leader(&self) -> bool {
        self.0.state().1
    }

    fn describe(&self) -> Option<String> {
        self.0.describe()
    }
}

/// The proxy for that Raft in the test process.
struct RaftProcess {
    process: Arc<Process>,
    /// The latest term that the Raft has reported, and whether it has led then. The test must
    /// go on while the process is paused.
    latest: Mutex<(u64, bool)>,
}

impl RaftProcess {
    fn remember(&self, state: (u64, bool)) {
        let mut latest = self.latest.lock();
        // Replies to different threads may overtake each other.
        if state.0 >= latest.0 {
            *latest = state;
        }
    }
}

impl Peer for RaftProcess {
    fn start(&self, command: Bytes) -> Option<(u64, u64)> {
        let place: Option<(u64, u64)> = self.process.ask("tests::Raft.Start", &command)?;
        place.inspect(|&(_, term)| self.remember((term, true)))
    }

    fn state(&self) -> (u64, bool) {
        if self.process.is_paused() {
            return *self.latest.lock();
        }
        let state = self.process.ask("tests::Raft.State", &());
        state
            .inspect(|&state| self.remember(state))
            .unwrap_or_else(|| (self.latest.lock().0, false))
    }

    fn snapshot(&self, index: u64, snapshot: Bytes) {
        self.process.ask::<_, ()>("tests::Raft.Snapshot", &(index, snapshot));
    }

    fn kill(&self) {
        self.process.kill();
    }

    fn describe(&self) -> Option<String> {
        self.process.describe()
    }

    fn service(&self) -> Service {
        self.process.services().swap_remove(0)
    }

    fn watch(&self) -> Watch {
        watch(&self.process)
    }

    fn messages(&self) -> Option<Messages> {
        let end = self.process.end();
        let fetched = Mutex::new(VecDeque::<Message>::new());
        Some(Box::new(move || {
            let mut fetched = fetched.lock();
            if fetched.is_empty() {
                *fetched = end.call("tests::Raft.Next", &())?;
            }
            fetched.pop_front()
        }))
    }
}
