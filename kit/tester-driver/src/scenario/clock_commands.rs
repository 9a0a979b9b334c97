//! Implements the scenario commands that advance time. Most are an *exchange*: some clocks run while
//! a policy delivers, drops or keeps each message.

use labrpc::Message;
use labrt::time::Duration;
use labrt::{clocks, thread};

use super::controller::Stage;
use super::participants::name;
use super::pending_messages::Envelope;
use tester_core::ms;

/// The clocks run in steps of this length, and a message takes one step.
const CLOCK_STEP: Duration = ms(5);

/// How long a message travels during `flow`.
const LATENCY: Duration = ms(record::frame::LATENCY_MS);

/// An exchange is quiet once it has seen only repeated messages for this long.
const QUIET_PERIOD: Duration = ms(1000);

/// The limit of a command that waits for a message or for silence.
const COMMAND_TIMEOUT: Duration = ms(10_000);

/// A delivery decision: what an exchange does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryDecision {
    /// The message is delivered.
    Arrives,
    /// The message is lost.
    Lost,
    /// The message stays pending.
    Waits,
}

impl DeliveryDecision {
    /// Returns a policy that delivers one party's calls to `peers` and to itself, with their
    /// replies, and drops its other calls. `others` applies to the calls of all other parties.
    pub fn of_calls(
        caller: usize,
        peers: &[usize],
        others: DeliveryDecision,
    ) -> impl Fn(&Message) -> DeliveryDecision {
        move |message| match message.callee() {
            _ if message.caller() != Some(caller) => others,
            Some(callee) if callee == caller || peers.contains(&callee) => {
                DeliveryDecision::Arrives
            }
            _ => DeliveryDecision::Lost,
        }
    }
}

/// When an exchange ends without its goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// When its clocks have run for this time.
    Time(Duration),
    /// When its messages have only repeated for a second, or else after ten seconds.
    Quiet,
}

/// What has arrived in an exchange.
#[derive(Default)]
struct Traffic {
    /// The distinct messages, each with its link.
    seen_messages: Vec<((usize, usize), Vec<u8>)>,
    /// The time since the latest of them.
    quiet_time: Duration,
    has_failed_calls: bool,
}

impl Traffic {
    fn add(&mut self, envelope: &Envelope) {
        let message = (envelope.route(), envelope.message.bytes());
        if !self.seen_messages.contains(&message) {
            self.seen_messages.push(message);
            self.quiet_time = Duration::ZERO;
        }
    }
}

impl Stage {
    /// Runs a party's clock until it sends a message.
    pub fn tick(&self, party: usize) {
        let before = self.count_sent(party);
        let has_sent = self.exchange(
            &[party],
            Limit::Time(COMMAND_TIMEOUT),
            &|_| DeliveryDecision::Waits,
            &|| self.count_sent(party) > before,
        );
        if !has_sent {
            let party = name(party);
            self.refuse(&format!(
                "{party} has sent nothing to a running server in {COMMAND_TIMEOUT:?}"
            ));
        }
        self.assign_ids();
    }

    /// Runs a party's clock for this time.
    pub fn tick_for(&self, party: usize, time: Duration) {
        self.exchange(&[party], Limit::Time(time), &|_| DeliveryDecision::Waits, &|| false);
        self.assign_ids();
    }

    /// Runs all clocks for this time, and delivers all messages that are not held.
    pub fn run(&self, time: Duration) {
        self.exchange(
            &self.running_parties(),
            Limit::Time(time),
            &|_| DeliveryDecision::Arrives,
            &|| false,
        );
        self.assign_ids();
    }

    /// Implements [`Lab::flow`](super::Lab::flow). Calls `read_states` after each step with traffic.
    ///
    /// The page plays ahead, and shortens the line when the user pauses. So a step must not depend
    /// on how many steps follow.
    pub(super) fn flow(&self, mut time: Duration, read_states: &dyn Fn()) {
        let parties = self.running_parties();
        while !time.is_zero() {
            let step = time.min(CLOCK_STEP);
            time -= step;
            let last_id = self.queue.with(|queue| queue.last_id);
            self.advance_clocks(&parties, step);
            let due = self.queue.with(|queue| {
                queue.add_age(last_id, step);
                queue.take(&|envelope| !envelope.is_held && envelope.age >= self.latency(envelope))
            });
            if !due.is_empty() || self.queue.with(|queue| queue.last_id) > last_id {
                for envelope in due {
                    self.deliver_one(envelope);
                }
                read_states();
            }
            // As in an exchange, a held call must not block its link forever.
            self.fail_held_calls(&|held| held.idle_time >= QUIET_PERIOD);
        }
        self.assign_ids();
    }

    /// Returns how long a message travels. A partition stops it halfway.
    fn latency(&self, envelope: &Envelope) -> Duration {
        if self.crosses_partition(envelope) { LATENCY / 2 } else { LATENCY }
    }

    fn running_parties(&self) -> Vec<usize> {
        let mut parties = self.parties.all();
        self.is_down.with(|is_down| parties.retain(|&party| is_down.get(party) != Some(&true)));
        parties
    }

    /// Runs the clocks of these parties, and lets `decide` route each message that is not held.
    /// Returns true once `goal` does, and false at the limit. It asks `goal` only after a thread has
    /// run, and at the limit. The remaining messages still wait.
    ///
    /// A server may act right after it has answered `goal`. For example, an event loop returns its
    /// term, and then begins an election. So a message waits until `goal` has been asked again.
    ///
    /// Some servers make one call at a time, so a held message would block its link. If no call has
    /// come on such a link when the exchange gets quiet, the held call fails.
    pub fn exchange(
        &self,
        parties: &[usize],
        limit: Limit,
        decide: &dyn Fn(&Message) -> DeliveryDecision,
        goal: &dyn Fn() -> bool,
    ) -> bool {
        parties.iter().for_each(|&party| self.check_up(party));
        let mut left = if let Limit::Time(time) = limit { time } else { COMMAND_TIMEOUT };
        let mut traffic = Traffic::default();
        // Most steps of a clock wake no thread, and then the goal need not be asked again.
        let mut asked_at = None;
        loop {
            let last_id = self.queue.with(|queue| queue.last_id);
            let turns = labrt::steps::turns();
            if turns.is_none() || asked_at != Some((turns, last_id)) {
                if goal() {
                    return true;
                }
                asked_at = Some((labrt::steps::turns(), last_id));
            }
            if self.route_pending(last_id, &mut traffic, decide, goal) {
                return true;
            }
            if traffic.quiet_time >= QUIET_PERIOD {
                self.unblock_links(&mut traffic, decide);
            }
            if left.is_zero() || (limit == Limit::Quiet && traffic.quiet_time >= QUIET_PERIOD) {
                // A lease may have ended by the clock alone.
                return goal();
            }
            let step = left.min(CLOCK_STEP);
            self.advance_clocks(parties, step);
            left -= step;
            traffic.quiet_time += step;
        }
    }

    /// Exchanges a server's calls with some peers, for up to twelve seconds. A peer may reject them
    /// until its own timeout expires, so the peers' clocks also run every three seconds.
    pub fn persuade(
        &self,
        server: usize,
        peers: &[usize],
        others: DeliveryDecision,
        goal: &dyn Fn() -> bool,
    ) -> bool {
        peers.iter().for_each(|&peer| self.check_up(peer));
        let decide = DeliveryDecision::of_calls(server, peers, others);
        for round in 0..4 {
            if round == 1 {
                self.say("this takes long, so the clocks of the peers run now and then");
            }
            if round > 0 {
                self.advance_clocks(peers, ms(500));
            }
            if self.exchange(&[server], Limit::Time(ms(3000)), &decide, goal) {
                return true;
            }
        }
        false
    }

    /// Lets the held calls of a party fail, and returns whether there were any. A server may go on
    /// with its heartbeats while its real work waits for such a call.
    pub fn fail_held_calls_of(&self, party: usize) -> bool {
        self.fail_held_calls(&|held| held.endpoints().0 == party)
    }

    /// Applies `decide` to the pending messages up to an id. Stops and returns true once `goal` holds.
    fn route_pending(
        &self,
        last_id: u64,
        traffic: &mut Traffic,
        decide: &dyn Fn(&Message) -> DeliveryDecision,
        goal: &dyn Fn() -> bool,
    ) -> bool {
        let is = |envelope: &Envelope, decision| {
            envelope.id <= last_id && !envelope.is_held && decide(&envelope.message) == decision
        };
        self.drop_matching(&|envelope| is(envelope, DeliveryDecision::Lost));
        let mut arriving = self
            .queue
            .with(|queue| queue.take(&|envelope| is(envelope, DeliveryDecision::Arrives)));
        while let Some(first) = (0..arriving.len()).min_by_key(|&i| arriving[i].route()) {
            let envelope = arriving.remove(first);
            traffic.add(&envelope);
            self.deliver_one(envelope);
            if goal() {
                self.queue.with(|queue| _ = queue.envelopes.splice(..0, arriving));
                return true;
            }
        }
        false
    }

    /// Fails the held calls that may block a link of the exchange, once.
    fn unblock_links(&self, traffic: &mut Traffic, decide: &dyn Fn(&Message) -> DeliveryDecision) {
        if std::mem::replace(&mut traffic.has_failed_calls, true) {
            return;
        }
        if self.fail_held_calls(&|held| {
            decide(&held.message) == DeliveryDecision::Arrives
                && traffic.seen_messages.iter().all(|(link, _)| *link != held.endpoints())
        }) {
            traffic.quiet_time = Duration::ZERO;
        }
    }

    /// Advances these parties' clocks, and waits until all threads are blocked.
    pub(super) fn advance_clocks(&self, parties: &[usize], time: Duration) {
        self.frames.capture_step(self);
        self.frames.add_time(time);
        self.run_clocks(parties, time);
    }

    /// Like [`advance_clocks`](Self::advance_clocks), without a frame.
    pub(super) fn run_clocks(&self, parties: &[usize], time: Duration) {
        parties.iter().copied().for_each(clocks::resume);
        thread::sleep(time);
        parties.iter().copied().for_each(clocks::stop);
        self.wait_until_idle();
    }

    pub(super) fn count_sent(&self, party: usize) -> usize {
        self.queue.with(|queue| {
            queue.envelopes.iter().filter(|envelope| envelope.route().0 == party).count()
        })
    }
}
