//! The [`Lab`] trait, which connects a lab's cluster and commands to scenarios.

use std::sync::Arc;

use labrt::clocks;
use labrt::time::Duration;

use super::clock_commands::DeliveryDecision;
use super::commands::Command;
use super::controller::Stage;
use super::painter::Painter;
use super::participants::PartyCounts;
use super::pending_messages::Messages;
use super::random_commands::Moves;
use tester_core::{Cluster, Context, Node};

/// The states of the parties, as a human-readable table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct States {
    /// The line above the rows, which may be empty.
    pub heading: String,
    /// A line for each party.
    pub rows: Vec<String>,
}

/// A lab's cluster on a [`Stage`].
///
/// A harness library does not know the servers under test, so its `Input` also has their factory.
/// The player needs the default, so the test program wraps such a lab in one that adds the factory.
pub trait Lab<Input = Stage>: Sized + 'static {
    /// A server of the cluster.
    type Node: Node;

    /// The number of clients.
    const CLIENTS: usize = 0;

    /// The commands that only this lab has.
    const COMMANDS: &'static [Command<Self>] = &[];

    /// The first word of the command that introduces words, such as `start`. With it, the
    /// [words](super::Arguments::words) of all other commands must be introduced ones.
    const ORIGIN: Option<&'static str> = None;

    /// The rule that an answer is the return value of its call, such as `raft-2a:16`.
    const REPLY_RULE: Option<&'static str> = None;

    /// The cluster sizes that `lab search` tries. A size listed twice is twice as likely. If empty,
    /// the lab has no search.
    const SIZES: &'static [usize] = &[];

    /// For each part of the lab after the first, the first word of the commands that need it.
    const LATER_PARTS: &'static [&'static str] = &[];

    /// Whether `lab play --web` offers to restart a server.
    const CAN_RESTART: bool = true;

    /// Returns the function that describes a party for `lab play --web`.
    fn painter(&self) -> Painter<Self::Node> {
        Box::new(|_, _, _| {})
    }

    /// Adds the commands that apply now, except those for pending messages. This runs unobserved,
    /// so it must not call a server: use what [`states`](Self::states) has seen.
    fn moves(&self, _moves: &mut Moves) {}

    /// Adds the commands that may end a search trial, such as a check that the cluster still works.
    fn endings(&self, _moves: &mut Moves) {}

    /// Returns lines that are easier to read than this one, and may have the same effect.
    fn plainer(_line: &str) -> Vec<String> {
        Vec::new()
    }

    /// Starts a cluster of [`Stage::servers`] servers on a new network. Keep the stage in the first
    /// field, so that it is dropped first.
    fn on(input: Input) -> Self;

    /// The clocks and the messages.
    fn stage(&self) -> &Stage;

    /// The servers.
    fn cluster(&self) -> &Cluster<Self::Node>;

    /// Describes the parties. The player calls this after each line, so it may also check them.
    fn states(&self) -> States;

    /// Begins a scenario in Rust, as the command `servers` does.
    fn servers(context: &Context, servers: usize) -> Self
    where
        Self: Lab,
    {
        let parties = PartyCounts { servers, clients: <Self as Lab>::CLIENTS };
        let mut stage = Stage::new(context, parties, Arc::default());
        stage.is_supplied = true;
        start_cluster(stage)
    }

    /// Returns a server, which must not be down.
    fn node(&self, server: usize) -> Arc<Self::Node> {
        self.stage().check_up(server);
        self.cluster().node(server).expect("only `Lab::crash` stops a server of a scenario")
    }

    /// Crashes a server. The messages of its own calls are lost, unless they are held.
    fn crash(&self, server: usize) {
        let stage = self.stage();
        stage.check_up(server);
        stage.drop_matching(&|envelope| envelope.endpoints().0 == server);
        stage.fail_held_calls(&|envelope| envelope.endpoints().0 == server);
        set_down(stage, server, true, &|| self.cluster().crash(server));
    }

    /// Starts a server from what it has saved. If it runs, it crashes first.
    fn restart(&self, server: usize) {
        if self.cluster().is_alive(server) {
            self.crash(server);
        }
        set_down(self.stage(), server, false, &|| self.cluster().restart(server));
    }

    /// Runs all clocks for this time, while each message that is not held takes 20 ms to arrive.
    /// Unlike [`Stage::run`], this leaves time to see a message on its way.
    fn flow(&self, time: Duration) {
        // Without a view, a painter knows only what `states` has seen.
        self.stage().flow(time, &|| _ = self.states());
    }

    /// Returns whether a server believes that it leads.
    fn leads(&self, server: usize) -> bool {
        let node = self.node(server);
        self.stage().call(server, "is_leader", move || node.is_leader())
    }

    /// Runs a server's clock and delivers its calls to the voters until it leads. All other
    /// messages are lost. Returns whether it leads.
    fn campaign(&self, server: usize, voters: &[usize]) -> bool {
        let leads =
            self.stage().persuade(server, voters, DeliveryDecision::Lost, &|| self.leads(server));
        self.stage().drop(Messages::All);
        leads
    }

    /// Runs a [`campaign`](Self::campaign) that must succeed.
    fn elect(&self, server: usize, voters: &[usize]) {
        if self.leads(server) {
            self.stage().say(&format!("S{server} already believes that it leads"));
        }
        if !self.campaign(server, voters) {
            let servers = self.stage().servers();
            let count = 1 + voters.iter().filter(|&&voter| voter != server).count();
            let mut why = format!("S{server} does not become the leader");
            if count <= servers / 2 {
                why += &format!("; only {count} of {servers} servers may vote in this election");
            }
            if voters.is_empty() && servers > 1 {
                why += &format!(
                    "; name its voters, as in `elect S{server} by S{}`",
                    (server + 1) % servers
                );
            }
            self.stage().refuse(&why);
        }
    }
}

/// Starts the cluster, and then stops all clocks. A constructor may need its clock.
pub(super) fn start_cluster<L: Lab>(mut stage: Stage) -> L {
    stage.reply_rule = L::REPLY_RULE;
    let lab = L::on(stage);
    // A call to a server that is down must fail within a command.
    lab.cluster().network().set_long_delays(false);
    lab.stage().parties.all().into_iter().for_each(clocks::stop);
    lab.stage().context.report().note_stopped_clocks();
    lab.stage().wait_until_idle();
    lab
}

/// Stops or starts a server with its clock running, because `kill` may wait for a sleeping thread.
fn set_down(stage: &Stage, server: usize, is_down: bool, change: &dyn Fn()) {
    clocks::resume(server);
    change();
    clocks::stop(server);
    stage.is_down.with(|all| all[server] = is_down);
    stage.hint_if_blocked(server, None);
    stage.wait_until_idle();
}
