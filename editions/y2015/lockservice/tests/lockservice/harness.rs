//! The two servers and their clients.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! LockServer::make(backup: Option<ClientEnd>) -> Arc<LockServer>     None for the backup
//! server.services() -> Vec<Service>
//!
//! Clerk::new(primary: ClientEnd, backup: ClientEnd) -> Clerk
//! clerk.lock(name: &str) -> bool
//! clerk.unlock(name: &str) -> bool
//! ```

use labrpc::ClientEnd;
use labrt::time::Duration;
use lockservice::{Clerk, LockServer};
use tester::unstable::{note_access, note_operation};
use tester::{Cluster, Columns, Context, Factory, Net, Node, TestNetwork, ensure};

/// Makes the servers of a test. The primary gets a connection to the backup.
pub(crate) type MakeServer = Factory<Box<dyn Node>, Option<ClientEnd>>;

/// The first server of the cluster.
pub(crate) const PRIMARY: usize = 0;

/// The second server of the cluster.
pub(crate) const BACKUP: usize = 1;

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// The server of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|_, backup| -> Box<dyn Node> { Box::new(LockNode(LockServer::make(backup))) })
}

tester::node! {
    /// A server of this crate.
    struct LockNode(LockServer) without kill, is_leader;
}

/// A primary and a backup.
pub(crate) struct Harness(Cluster<Box<dyn Node>>);

impl Harness {
    pub(crate) fn new(ctx: &Context, make: MakeServer) -> Self {
        ctx.set_columns(Columns::Operations);
        let network = TestNetwork::new(ctx, Net::Sockets);
        Harness(Cluster::on(&network, "lock", 2, move |setup| {
            let backup = (setup.me == PRIMARY).then(|| setup.ends[BACKUP].clone());
            make.make(setup, backup)
        }))
    }

    pub(crate) fn servers(&self) -> &Cluster<Box<dyn Node>> {
        &self.0
    }

    /// Makes a server fail before it replies to its next request. The server executes this
    /// request, but the caller gets no reply, and notices that only after `hang`.
    pub(crate) fn fail_before_reply(&self, server: usize, hang: Duration) {
        self.0.network().fail_before_reply(self.0.names()[server].clone(), hang);
    }

    /// Creates a client.
    pub(crate) fn client(&self) -> Client {
        let ends = self.0.clerk_ends();
        ends.connect([PRIMARY, BACKUP]);
        let [primary, backup] = [PRIMARY, BACKUP].map(|server| ends.ends()[server].clone());
        let ctx = self.0.context().clone();
        Client {
            clerk: ctx.report().construct("a clerk", true, || Clerk::new(primary, backup)),
            ctx,
        }
    }
}

/// What a client does with a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    Lock,
    Unlock,
}

/// A clerk whose calls are counted.
pub(crate) struct Client {
    clerk: Clerk,
    pub(crate) ctx: Context,
}

impl Client {
    /// Makes a call, and returns its result.
    pub(crate) fn call(&self, call: Call, lock: &str) -> bool {
        note_operation(|| format!("{call:?} {lock:?}"));
        // Both calls are writes without a value.
        note_access(&self.ctx, lock, Some(""));
        let result = match call {
            Call::Lock => self.clerk.lock(lock),
            Call::Unlock => self.clerk.unlock(lock),
        };
        tester::note_result(|| result.to_string());
        self.ctx.progress().add_op();
        result
    }

    /// Makes these calls, one after another. Each must have the given result.
    #[track_caller]
    pub(crate) fn run(&self, calls: &[(Call, &str, bool)]) {
        for (i, &(call, lock, expected)) in calls.iter().enumerate() {
            let result = self.call(call, lock);
            let state = if expected == (call == Call::Lock) { "free" } else { "held" };
            ensure!(
                result == expected,
                WrongResult { key: lock, expected, found: result },
                "call {i}, {call:?} {lock:?}, returned {result}, expected {expected} because the \
                 lock was {state}"
            );
        }
    }
}
