//! Runs [scenarios](tester::scenario) against Raft. Each command is a method.

mod commands;
mod drawing;
mod moves;
mod painter;
mod progress;
mod service;

use std::cell::RefCell;
use std::sync::Arc;

use bytes::Bytes;
use labrpc::codec;
use labrt::time::Duration;
use tester::scenario::{
    DeliveryDecision, Lab, Limit, Message, Messages, Moves, Painter, Stage, States,
};
use tester::unstable::Shared;
use tester::{Cluster, Net};

use super::{Edition, Harness, MakeRaft, Proposal, RaftNode, Snapshots, ms, show};
pub use commands::commands;
use drawing::{Drawing, Row, Started};

/// The prefix of [`Play::fill`]'s commands. It starts a comment in a file, so no word there has it.
const FILLER: char = '#';

/// After this many calls of [`Play::fill`], the commands exceed what rule 8 of 2D lets a server save.
const MOST_FILLS: usize = 30;

/// A Raft cluster that a scenario controls.
pub struct Play {
    stage: Stage,
    h: Harness,
    /// What the commands have seen. The painter shares it, because it must not call a server.
    drawing: Arc<Shared<Drawing>>,
    /// The snapshots so far. A message that contains one is an InstallSnapshot, whatever its name.
    snapshots: RefCell<Vec<Bytes>>,
}

impl Lab<(Stage, MakeRaft)> for Play {
    type Node = RaftNode;

    fn moves(&self, moves: &mut Moves) {
        self.drawing.with(|drawing| moves::add_all(self, &drawing.rows, moves));
    }

    fn endings(&self, moves: &mut Moves) {
        moves::add_endings(self, moves);
    }

    fn plainer(line: &str) -> Vec<String> {
        moves::plainer(line)
    }

    fn on((mut stage, make): (Stage, MakeRaft)) -> Self {
        let n = stage.servers();
        let ctx = stage.context();
        let h = Harness::with(ctx, make, n, Net::Reliable, Snapshots::Manual, Edition::Y2024);
        let drawing = Arc::new(Shared::new(Drawing::new(n)));
        let shared = Arc::clone(&drawing);
        let node_of = h.cluster().node_reader();
        stage.on_arrival(Box::new(move |server, message| {
            if let Some(node) = node_of(server) {
                let view = node.view();
                shared.with(|drawing| drawing.receive(server, view.as_ref(), message));
            }
        }));
        Play { stage, h, drawing, snapshots: RefCell::default() }
    }

    fn stage(&self) -> &Stage {
        &self.stage
    }

    fn cluster(&self) -> &Cluster<RaftNode> {
        self.h.cluster()
    }

    fn painter(&self) -> Painter<RaftNode> {
        painter::new(self)
    }

    fn states(&self) -> States {
        for server in 0..self.stage.servers() {
            let Some(node) = self.cluster().node(server) else {
                // A server that is down keeps its row, as in the paper's figures.
                self.drawing.with(|drawing| {
                    drawing.rows[server].role = "down";
                    drawing.rows[server].is_paused = false;
                });
                continue;
            };
            self.state(server);
            let view = labrt::sync::peek_at(labrt::time::peek(), || node.view());
            let applied = self.applied(server);
            self.drawing.with(|drawing| {
                drawing.rows[server].view = view.ok().flatten();
                drawing.rows[server].applied = applied;
                drawing.rows[server].is_paused = node.valve().is_paused();
            });
        }
        self.drawing.with(|drawing| drawing.table())
    }
}

impl Play {
    /// Runs a server's clock until it is a candidate in a new term. Its earlier calls are lost, and
    /// its requests for votes wait.
    pub fn timeout(&self, server: usize) {
        let (mut term, leads) = self.state(server);
        if leads {
            self.stage.refuse(&format!("S{server} leads, so it has no election timeout"));
        }
        // The waiting calls may belong to an election that has begun after `state` has answered, so
        // read the term again. If the election begins during that read, a second round drops its calls.
        for _ in 0..2 {
            if self.has_waiting_call(server) {
                let lose = DeliveryDecision::of_calls(server, &[], DeliveryDecision::Waits);
                self.stage.exchange(&[], Limit::Time(ms(0)), &lose, &|| false);
                term = self.state(server).0;
            }
        }
        // A pre-vote needs replies. One with a later term would make the server a follower.
        let mut peers = self.cluster().status().living_servers();
        peers.retain(|&peer| peer != server && self.state(peer).0 <= term);
        if !self
            .stage
            .persuade(server, &peers, DeliveryDecision::Waits, &|| self.state(server).0 > term)
        {
            self.stage.refuse(&format!("S{server} starts no election"));
        }
        // Some Rafts send only at their next tick.
        self.stage.tick_for(server, ms(30));
        self.tick_until(server, ms(500), &|| peers.is_empty() || self.has_waiting_call(server));
    }

    /// Runs a server's clock while all messages wait. Returns whether it reaches the goal in time.
    fn tick_until(&self, server: usize, limit: Duration, goal: &dyn Fn() -> bool) -> bool {
        self.stage.exchange(&[server], Limit::Time(limit), &|_| DeliveryDecision::Waits, goal)
    }

    /// Returns whether a request of a server, or a reply to it, waits.
    fn has_waiting_call(&self, server: usize) -> bool {
        self.stage.is_waiting(&|it| it.caller() == Some(server))
    }

    /// Runs a campaign that gives up after about two elections. A search would waste its time on more.
    pub fn campaign_briefly(&self, server: usize, voters: &[usize]) {
        let (term, _) = self.state(server);
        let fate = DeliveryDecision::of_calls(server, voters, DeliveryDecision::Lost);
        let leads = || self.leads(server);
        let limit = Limit::Time(ms(1300));
        if !self.stage.exchange(&[server], limit, &fate, &leads) && self.state(server).0 == term {
            // With pre-vote, the voters must first miss their leader.
            self.stage.exchange(
                voters,
                Limit::Time(ms(1000)),
                &|_| DeliveryDecision::Lost,
                &|| false,
            );
            self.stage.exchange(&[server], limit, &fate, &leads);
        }
        self.stage.drop(Messages::All);
    }

    /// Offers a command to a server, which must accept it.
    pub fn start(&self, server: usize, command: &str) {
        let (index, term) = self.submit(server, command);
        self.stage.say(&format!("{command} gets index {index} in term {term}"));
    }

    fn submit(&self, server: usize, command: &str) -> (u64, u64) {
        self.try_start(server, command).unwrap_or_else(|| {
            self.stage
                .refuse(&format!("S{server} refuses {command}; only a leader accepts commands"))
        })
    }

    /// Offers a command to a server. Returns its index and term, unless the server rejects it.
    pub fn try_start(&self, server: usize, command: &str) -> Option<(u64, u64)> {
        let node = self.node(server);
        let bytes = Proposal::Str(command.to_owned()).to_bytes();
        let offered = bytes.clone();
        let entry = self.stage.call(server, "start", move || node.start(offered))?;
        let started = Started { entry, word: command.to_owned(), bytes, receivers: vec![server] };
        self.drawing.with(|drawing| drawing.commands.push(started));
        Some(entry)
    }

    /// Runs a leader's clock and delivers its calls to these peers, until nothing changes or it
    /// steps down. All other messages are lost.
    pub fn replicate(&self, leader: usize, peers: &[usize]) {
        self.lead(leader, peers, &|| false);
        self.stage.drop(Messages::All);
    }

    /// Delivers one request of a leader to each of these peers. All other messages are lost, including
    /// the replies.
    pub fn replicate_once(&self, leader: usize, peers: &[usize]) {
        self.check_leads(leader, peers);
        let waiting = RefCell::new(peers.to_vec());
        let fate = |message: &Message| {
            if message.is_reply() && message.caller() == Some(leader) {
                waiting.borrow_mut().retain(|&peer| Some(peer) != message.callee());
            }
            DeliveryDecision::of_calls(leader, &waiting.borrow(), DeliveryDecision::Lost)(message)
        };
        self.stage.exchange(&[leader], Limit::Quiet, &fate, &|| {
            waiting.borrow().is_empty() && !self.stage.is_waiting(&|it| it.is_reply())
        });
        self.stage.drop(Messages::All);
    }

    /// Replicates only until the leader applies a command. So the peers do not learn of the commit.
    pub fn replicate_until(&self, leader: usize, peers: &[usize], command: &str) {
        if !self.insist(leader, peers, &|| self.index_of(leader, command).is_some()) {
            let applied = list(&self.applied(leader));
            self.stage
                .refuse(&format!("S{leader} does not apply {command}; it has applied {applied}"));
        }
        self.stage.drop(Messages::All);
    }

    /// Replicates only until the leader sends a command to each of the peers. These requests wait.
    pub fn send(&self, leader: usize, command: &str, peers: &[usize]) {
        if !self.try_send(leader, command, peers) {
            self.stage.refuse(&format!("S{leader} does not send {command} to each of these peers"));
        }
    }

    /// As [`send`](Self::send), but returns whether the leader sends the command.
    fn try_send(&self, leader: usize, command: &str, peers: &[usize]) -> bool {
        peers.iter().for_each(|&peer| self.stage.check_up(peer));
        let bytes = Proposal::Str(command.to_owned()).to_bytes();
        let usual = DeliveryDecision::of_calls(leader, peers, DeliveryDecision::Lost);
        let fate = |message: &Message| match usual(message) {
            DeliveryDecision::Arrives
                if !message.is_reply() && contains(&message.bytes(), &bytes) =>
            {
                DeliveryDecision::Waits
            }
            fate => fate,
        };
        self.stage.exchange(&[leader], Limit::Quiet, &fate, &|| {
            peers.iter().all(|&peer| self.is_sending_command(leader, peer, command))
        })
    }

    /// Replicates to the others only until the leader calls the peer. This request waits. Unlike
    /// `tick`, this keeps a leader in office that steps down without replies (CheckQuorum).
    fn heartbeat(&self, leader: usize, peer: usize, others: &[usize]) {
        self.check_leads(leader, others);
        self.stage.check_up(peer);
        let is_wanted = |it: &Message| {
            (it.caller(), it.callee()) == (Some(leader), Some(peer)) && !it.is_reply()
        };
        let usual = DeliveryDecision::of_calls(leader, others, DeliveryDecision::Lost);
        let fate = |it: &Message| if is_wanted(it) { DeliveryDecision::Waits } else { usual(it) };
        let has_called = || self.stage.is_waiting(&is_wanted);
        let exchange = || self.stage.exchange(&[leader], Limit::Quiet, &fate, &has_called);
        // A held call may block the link to the peer.
        let is_calling = exchange() || self.stage.fail_held_calls_of(leader) && exchange();
        // The call of a server that has stepped down is a request for a vote.
        if !self.leads(leader) {
            self.stage.refuse(&format!("S{leader} steps down before it calls S{peer}"));
        }
        if !is_calling {
            self.stage.refuse(&format!("S{leader} does not call S{peer}"));
        }
    }

    /// Runs the clocks of a leader and a peer for some time, or until the leader steps down. The
    /// replies of the peer are lost, and so are the calls to servers that are not named.
    fn heartbeat_for(&self, leader: usize, peer: usize, others: &[usize], time: Duration) {
        self.check_leads(leader, others);
        let fate = |it: &Message| match it.callee() {
            Some(callee) if callee == peer && !it.is_reply() => DeliveryDecision::Arrives,
            Some(callee) if callee == leader || others.contains(&callee) => {
                DeliveryDecision::Arrives
            }
            _ => DeliveryDecision::Lost,
        };
        let (term, _) = self.state(leader);
        let was_ahead = self.state(peer).0 > term;
        if self.stage.exchange(&[leader, peer], Limit::Time(time), &fate, &|| !self.leads(leader)) {
            self.stage.say(&format!("S{leader} has stepped down"));
            if !was_ahead && self.state(peer).0 > term {
                self.stage.context().hint(format!(
                    "S{peer} has left the term of S{leader}. Each AppendEntries must restart its \
                     timeout, even a rejected one, and S{leader} must keep sending them: see rule \
                     20 of book/src/labs/raft-2a.md"
                ));
            }
        }
    }

    /// Replicates only until the leader sends its snapshot to the peer. This request waits.
    pub fn offer(&self, leader: usize, peer: usize) {
        if !self.try_offer(leader, peer) {
            self.stage.refuse(&format!("S{leader} sends no snapshot to S{peer}"));
        }
    }

    /// As [`offer`](Self::offer), but returns whether the leader sends its snapshot.
    fn try_offer(&self, leader: usize, peer: usize) -> bool {
        self.insist(leader, &[peer], &|| self.is_sending_snapshot(leader, peer))
    }

    /// As [`offer`](Self::offer), but also for a leader that keeps entries which its snapshot covers.
    /// While it would send these instead, it goes on with the others, and the peer falls behind.
    pub fn offer_with(&self, leader: usize, peer: usize, others: &[usize]) {
        let Some(covered) = self.h.ledger.last_in_snapshot(leader) else {
            self.stage.refuse(&format!("S{leader} has no snapshot"));
        };
        for fills in 0..=MOST_FILLS {
            // A snapshot contains the command too.
            if !self.insist(leader, &[peer], &|| self.is_sending(leader, peer, &covered))
                || self.is_sending_snapshot(leader, peer)
            {
                break;
            }
            if fills == 0 {
                self.stage
                    .say(&format!("S{leader} keeps covered entries, so it gets more commands"));
            }
            if fills < MOST_FILLS {
                self.fill(leader, others);
            } else {
                self.stage.say(&format!("S{leader} still has them, so it restarts"));
                self.restart(leader);
                self.elect(leader, others);
            }
        }
        self.offer(leader, peer);
    }

    /// Commits ten commands that `expect` leaves out, and lets the leader take a snapshot.
    fn fill(&self, leader: usize, peers: &[usize]) {
        let mut command = String::new();
        for _ in 0..10 {
            command = self.new_filler();
            self.submit(leader, &command);
        }
        self.replicate_until(leader, peers, &command);
        self.snapshot(leader, None);
    }

    fn new_filler(&self) -> String {
        format!("{FILLER}{}", self.drawing.with(|drawing| drawing.commands.len()))
    }

    /// Replicates until `goal` holds. If necessary, fails the leader's held calls and retries.
    fn insist(&self, leader: usize, peers: &[usize], goal: &dyn Fn() -> bool) -> bool {
        self.lead(leader, peers, goal)
            || self.leads(leader)
                && self.stage.fail_held_calls_of(leader)
                && self.lead(leader, peers, goal)
    }

    /// Returns whether a server has applied a command that its latest snapshot lacks.
    pub fn can_snapshot(&self, server: usize) -> bool {
        self.applied(server).len() > self.h.ledger.snapshot_end(server)
    }

    /// Lets a server's service take a snapshot up to a command, or of all that it has applied.
    pub fn snapshot(&self, server: usize, through: Option<&str>) {
        let node = self.node(server);
        let index = match through {
            None => self.applied(server).len() as u64,
            Some(command) => self.index_of(server, command).unwrap_or_else(|| {
                self.stage.refuse(&format!("S{server} has not applied {command}"))
            }),
        };
        let Some(snapshot) = self.h.ledger.snapshot(server, index) else {
            self.stage.refuse(&format!("this snapshot of S{server} would cover no new command"));
        };
        self.snapshots.borrow_mut().push(snapshot.clone());
        self.stage.call(server, "snapshot", move || node.snapshot(index, snapshot));
    }

    /// Checks all that a server has applied since its start, including its snapshot. Some appliers
    /// poll, so the server's clock runs before the check fails, as long as rule 11 of 2B allows.
    pub fn expect_applied(&self, server: usize, commands: &[impl AsRef<str>]) {
        let expected = list(commands);
        if self.cluster().is_alive(server) {
            self.tick_until(server, ms(2000), &|| {
                let applied = self.applied(server);
                applied.iter().filter(|it| !it.starts_with(FILLER)).count() >= commands.len()
            });
        }
        let found = list(&self.applied(server));
        if found != expected {
            let what = format!("S{server} has not applied exactly the expected commands");
            let finding = tester::finding!(WrongResult { servers: [server], compared: "applied" });
            self.stage.mismatch_with(finding, &what, &expected, &found);
        }
    }

    /// Checks that a server has not applied a command since its start.
    pub fn expect_not_applied(&self, server: usize, command: &str) {
        if self.index_of(server, command).is_some() {
            let what = format!("S{server} has applied the command {command}");
            let found = list(&self.applied(server));
            let finding = tester::finding!(WrongResult { servers: [server], compared: "applied" });
            self.stage.mismatch_with(
                finding,
                &what,
                &format!("only commands other than {command}"),
                &found,
            );
        }
    }

    /// Checks whether a server believes that it leads.
    pub fn expect_leader(&self, server: usize, leads: bool) {
        let [expected, found] =
            [leads, self.leads(server)].map(|it| if it { "leader" } else { "not leader" });
        if found != expected {
            let what = format!("S{server} has the wrong role");
            let finding = tester::finding!(WrongResult { servers: [server], compared: "role" });
            self.stage.mismatch_with(finding, &what, expected, found);
        }
    }

    /// Checks that a candidate wins its election. Some candidates poll their votes, so its clock
    /// first runs until it leads or leaves its term, as long as rule 12 of 2A allows.
    fn expect_elected(&self, server: usize) {
        let (term, _) = self.state(server);
        let is_over = || self.state(server) != (term, false);
        self.tick_until(server, ms(5000), &is_over);
        self.expect_leader(server, true);
    }

    /// Runs the exchange of a leader with some peers, and returns whether it has reached its goal.
    fn lead(&self, leader: usize, peers: &[usize], goal: &dyn Fn() -> bool) -> bool {
        self.check_leads(leader, peers);
        let fate = DeliveryDecision::of_calls(leader, peers, DeliveryDecision::Lost);
        self.stage.exchange(&[leader], Limit::Quiet, &fate, &|| goal() || !self.leads(leader));
        if !self.leads(leader) {
            self.stage.say(&format!("S{leader} has stepped down"));
        }
        goal()
    }

    fn check_leads(&self, leader: usize, peers: &[usize]) {
        peers.iter().for_each(|&peer| self.stage.check_up(peer));
        if !self.leads(leader) {
            self.stage.refuse_follower(leader);
        }
    }

    /// Returns whether a request with these bytes waits.
    fn is_sending(&self, caller: usize, callee: usize, bytes: &[u8]) -> bool {
        self.stage.is_waiting(&|it| {
            (it.caller(), it.callee()) == (Some(caller), Some(callee))
                && !it.is_reply()
                && contains(&it.bytes(), bytes)
        })
    }

    /// Returns whether a waiting request contains this command.
    pub fn is_sending_command(&self, caller: usize, callee: usize, command: &str) -> bool {
        self.is_sending(caller, callee, &Proposal::Str(command.to_owned()).to_bytes())
    }

    /// Returns whether a waiting request contains a snapshot.
    pub fn is_sending_snapshot(&self, caller: usize, callee: usize) -> bool {
        self.snapshots.borrow().iter().any(|snapshot| self.is_sending(caller, callee, snapshot))
    }

    /// Returns the term of a server, and whether it believes that it leads. Notes both in its row.
    pub fn state(&self, server: usize) -> (u64, bool) {
        let node = self.node(server);
        let (term, leads) = self.stage.call(server, "state", move || node.claim());
        self.drawing.with(|drawing| {
            drawing.rows[server].term = term;
            drawing.rows[server].role = if leads { "leader" } else { "" };
        });
        (term, leads)
    }

    /// Returns the latest result of [`state`](Self::state), without calling the server.
    pub fn seen_state(&self, server: usize) -> (u64, bool) {
        self.drawing.with(|it| (it.rows[server].term, it.rows[server].role == "leader"))
    }

    /// Returns the commands that the service of a server has.
    pub fn applied(&self, server: usize) -> Vec<String> {
        self.h.ledger.applied(server).iter().map(word).collect()
    }

    /// Returns the index at which a server has applied a command.
    fn index_of(&self, server: usize, command: &str) -> Option<u64> {
        Some(self.applied(server).iter().position(|applied| applied == command)? as u64 + 1)
    }
}

fn contains(message: &[u8], bytes: &[u8]) -> bool {
    message.windows(bytes.len()).any(|part| part == bytes)
}

/// Decodes a command as text, without truncating it.
fn word(command: &Bytes) -> String {
    match codec::decode(command) {
        Ok(Proposal::Str(word)) => word,
        _ => show(command),
    }
}

/// Lists commands, without the fillers.
fn list(commands: &[impl AsRef<str>]) -> String {
    let mut words = Vec::from_iter(commands.iter().map(AsRef::as_ref));
    words.retain(|word| !word.starts_with(FILLER));
    if words.is_empty() { "nothing".to_owned() } else { words.join(", ") }
}
