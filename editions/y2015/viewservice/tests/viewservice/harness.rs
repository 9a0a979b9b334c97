//! The view server, and the clerks of the servers that ping it.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! PING_INTERVAL: Duration
//! DEAD_PINGS: u64
//! View { viewnum: u64, primary: String, backup: String }     an empty name means none
//! View: Debug + Default + PartialEq
//!
//! ViewServer::make() -> Arc<ViewServer>
//! server.services() -> Vec<Service>
//! server.kill()
//!
//! Clerk::new(me: &str, server: ClientEnd) -> Clerk
//! clerk.ping(viewnum: u64) -> Option<View>     None if the server does not reply
//! clerk.get() -> Option<View>
//! clerk.primary() -> String
//! ```

use std::sync::Arc;

use labrt::thread::sleep;
use tester::unstable::Links;
use tester::{Cluster, Columns, Context, Factory, Net, Node, TestNetwork, ensure_eq, fail};
use viewservice::{Clerk, PING_INTERVAL, View, ViewServer};

/// Makes the view server of a test.
pub(crate) type MakeServer = Factory<Box<dyn Node>>;

/// The name of the view server.
const SERVER: &str = "view0";

/// The view server of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|_, ()| -> Box<dyn Node> { Box::new(ViewNode(ViewServer::make())) })
}

tester::node! {
    /// A server of this crate.
    struct ViewNode(ViewServer) without is_leader;
}

/// A server that pings the view service. The tests decide what it reports.
pub(crate) struct Pinger {
    pub(crate) name: &'static str,
    pub(crate) clerk: Arc<Clerk>,
}

impl Pinger {
    /// Pings with this number, and returns the view server's reply.
    #[track_caller]
    pub(crate) fn ping(&self, viewnum: u64) -> View {
        let Some(view) = self.clerk.ping(viewnum) else {
            fail!(
                NoProgress { waiting: "the reply to a ping", index: viewnum },
                "the view server does not reply to a ping"
            )
        };
        view
    }
}

/// A view server and three servers.
pub(crate) struct Harness {
    pub(crate) cluster: Cluster<Box<dyn Node>>,
    pub(crate) servers: [Pinger; 3],
}

impl Harness {
    pub(crate) fn new(ctx: &Context, make: MakeServer) -> Self {
        ctx.set_columns(Columns::OneServer);
        let network = TestNetwork::new(ctx, Net::Sockets);
        let cluster = Cluster::on(&network, "view", 1, move |setup| make.make(setup, ()));
        let servers = ["a", "b", "c"].map(|name| {
            let clerk = Arc::new(Clerk::new(name, Links::new(&network).to(SERVER)));
            Pinger { name, clerk }
        });
        Harness { cluster, servers }
    }

    /// Returns the current view.
    #[track_caller]
    pub(crate) fn view(&self) -> View {
        let Some(view) = self.servers[0].clerk.get() else {
            fail!(NoProgress { waiting: "the view" }, "the view server does not reply")
        };
        view
    }

    /// Returns the current primary, as the clerk reports it.
    pub(crate) fn primary(&self) -> String {
        self.servers[0].clerk.primary()
    }

    /// Fails unless the view server reports this view.
    #[track_caller]
    pub(crate) fn check(&self, primary: &Pinger, backup: Option<&Pinger>, viewnum: u64) {
        self.check_rules(primary, backup, viewnum, "rules 8 and 9");
    }

    /// Like [`check`](Self::check), for a view that follows from different rules.
    #[track_caller]
    pub(crate) fn check_rules(
        &self,
        primary: &Pinger,
        backup: Option<&Pinger>,
        viewnum: u64,
        rules: &str,
    ) {
        let backup = backup.map_or("", |backup| backup.name).to_owned();
        let wanted = View { viewnum, primary: primary.name.to_owned(), backup };
        let found = self.view();
        // A caller that passes the current number waits only for a change of the backup.
        let has_old_backup = found.backup.is_empty() != wanted.backup.is_empty();
        let is_late = found.viewnum < viewnum
            || found.viewnum == viewnum
                && found.primary == primary.name
                && found.backup != found.primary
                && has_old_backup;
        ensure_eq!(
            found,
            wanted,
            WrongResult { timed: true, checks_timing: is_late },
            "the current view (see {rules})"
        );
        ensure_eq!(
            self.primary(),
            primary.name,
            WrongResult { timed: true },
            "the primary that the clerk reports"
        );
    }
}

/// Calls `round` once per ping interval, until it returns true, but at most `rounds`
/// times.
pub(crate) fn rounds(rounds: u64, mut round: impl FnMut() -> bool) {
    for _ in 0..rounds {
        if round() {
            return;
        }
        sleep(PING_INTERVAL);
    }
}
