//! Controls a scenario's messages (deliver, drop, copy, hold), and calls its servers directly.

use std::fmt;
use std::sync::Arc;

use labrt::sync::peek_at;
use labrt::time::Duration;
use labrt::{Clock, clocks, thread, trace};

use super::frames::FrameRecorder;
use super::participants::{MAX_SERVERS, PartyCounts, name};
use super::pending_messages::{Envelope, MessageQueue, Messages};
use super::transcript::{AbortReason, Transcript};
use tester_core::ms;
use tester_core::run::context::{Context, OnLeak};
use tester_core::run::locks::Shared;

/// The limit of a scenario on the run's clock. The simulator's own limit is 600 s.
const TIME_LIMIT: Duration = Duration::from_secs(500);

/// Each pending message occupies a thread.
pub(super) const MAX_PENDING: usize = 1000;

const POLL_INTERVAL: Duration = Duration::from_micros(100);

/// A server that is still busy after this many polls (100,000 operations) is spinning.
const MAX_POLLS: usize = 1000;

/// How many milliseconds of its server's clock a direct call may take.
const CALL_TIMEOUT_MS: u64 = 1000;

/// The scenario controller, which owns the clocks and pending messages. Parties are identified by
/// [number](super::client).
///
/// When the stage is dropped, all clocks run again. Drop it before the cluster, whose servers may
/// need their clocks to stop.
#[doc(alias = "scenario controller")]
pub struct Stage {
    pub(super) context: Context,
    pub(super) parties: PartyCounts,
    pub(super) queue: Arc<Shared<MessageQueue>>,
    pub(super) is_down: Shared<Vec<bool>>,
    /// One side of each partition.
    pub(super) cuts: Shared<Vec<Vec<usize>>>,
    pub(super) may_stop_early: Shared<bool>,
    /// Whether the commands come from a test. Its user has not written them, so needs no advice on them.
    pub(super) is_supplied: bool,
    /// The number of `expect` lines from the current line on.
    pub(super) unchecked_expects: Shared<usize>,
    /// The limit for the whole scenario.
    pub(super) max_messages: u64,
    pub(super) reply_rule: Option<&'static str>,
    /// The first callback that was dropped. Often only a later command fails for lack of it.
    pub(super) dropped_callback: Shared<Option<String>>,
    /// For each server, the text of [`hint_if_blocked`](Self::hint_if_blocked).
    pub(super) blocked_hints: Shared<Vec<Option<String>>>,
    pub(super) transcript: Arc<Shared<Transcript>>,
    pub(super) frames: Arc<FrameRecorder>,
    arrival_listener: Option<ArrivalListener>,
}

/// Gets the receiver and the bytes of a message.
type ArrivalListener = Box<dyn Fn(usize, &[u8]) + Send + Sync>;

impl Stage {
    /// Creates a stage that gets all messages of the test's next network.
    pub(super) fn new(
        context: &Context,
        parties: PartyCounts,
        transcript: Arc<Shared<Transcript>>,
    ) -> Self {
        assert!(
            labrt::clock() == Clock::Virtual,
            "a scenario needs `tester::test_in_virtual_time`"
        );
        assert!(parties.servers <= MAX_SERVERS, "a scenario has at most {MAX_SERVERS} servers");
        // The check in `wait_until_idle` comes first, and has the better message.
        context.set_limit(TIME_LIMIT + Duration::from_secs(10));
        // Scenarios must work with unfinished code, and other tests check for leaks.
        context.state().set_on_leak(OnLeak::Ignore);
        let queue = Arc::<Shared<MessageQueue>>::default();
        // The network outlives the run, but its messages must not.
        let inbox = Arc::downgrade(&queue);
        let receive = Box::new(move |message| {
            if let Some(queue) = inbox.upgrade() {
                queue.with(|queue| {
                    queue.total_sent += 1;
                    queue.push(message, false);
                });
            }
        });
        context.state().interceptor.with(|inbox| *inbox = Some(receive));
        let is_down = Shared::new(vec![false; parties.servers]);
        Stage {
            context: context.clone(),
            parties,
            queue,
            is_down,
            cuts: Shared::default(),
            may_stop_early: Shared::new(false),
            is_supplied: false,
            unchecked_expects: Shared::new(0),
            max_messages: u64::MAX,
            reply_rule: None,
            dropped_callback: Shared::new(None),
            blocked_hints: Shared::new(vec![None; parties.servers]),
            transcript,
            frames: Arc::default(),
            arrival_listener: None,
        }
    }

    /// Calls `listener` before each delivery, without any effect on the run. It is only for
    /// pictures, so a run that is not recorded does not call it.
    pub fn on_arrival(&mut self, listener: ArrivalListener) {
        self.arrival_listener = Some(listener);
    }

    /// The test.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// The number of servers, including those that are down.
    pub fn servers(&self) -> usize {
        self.parties.servers
    }

    /// Delivers waiting messages, the oldest first. The replies to requests wait in turn.
    pub fn deliver(&self, messages: Messages) {
        self.take_messages(messages).into_iter().for_each(|envelope| self.deliver_one(envelope));
        self.assign_ids();
    }

    /// Drops pending messages. Their calls fail once the callers' clocks advance.
    pub fn drop(&self, messages: Messages) {
        match messages {
            Messages::Number(_) => {
                self.take_messages(messages).into_iter().for_each(|it| self.drop_one(it));
            }
            _ => self.drop_matching(&|envelope| envelope.matches(messages)),
        }
    }

    /// Adds a copy of each of these requests.
    pub fn copy(&self, messages: Messages) {
        let envelopes = self.take_messages(messages);
        let copies =
            Vec::from_iter(envelopes.iter().filter_map(|envelope| envelope.message.copy()));
        if copies.is_empty() {
            self.refuse("only a request can be copied, because a call returns only once");
        }
        self.queue.with(|queue| {
            queue.envelopes.extend(envelopes);
            for copy in copies {
                queue.push(copy, true);
            }
        });
        self.wait_until_idle();
        self.assign_ids();
    }

    /// Puts waiting messages aside. Other commands then touch them only by their numbers.
    pub fn hold(&self, messages: Messages) {
        for envelope in self.take_messages(messages) {
            self.transcribe(&|transcript| transcript.add("held", &envelope.numbered_label()));
            self.queue.with(|queue| queue.envelopes.push(Envelope { is_held: true, ..envelope }));
        }
        self.assign_ids();
    }

    /// Delivers held messages.
    pub fn release(&self, messages: Messages) {
        let held = self.queue.with(|queue| queue.take(&|it| it.is_held && it.matches(messages)));
        if held.is_empty() {
            self.refuse_and_advise("no such message is held", "`show` lists the messages");
        }
        held.into_iter().for_each(|envelope| self.deliver_one(envelope));
        self.assign_ids();
    }

    /// Returns whether such a message waits, and is not held.
    pub fn is_waiting(&self, is_wanted: &dyn Fn(&labrpc::Message) -> bool) -> bool {
        self.queue
            .with(|queue| queue.envelopes.iter().any(|it| !it.is_held && is_wanted(&it.message)))
    }

    /// Returns whether a message of one of this party's calls is held.
    pub fn holds_call_of(&self, party: usize) -> bool {
        self.queue
            .with(|queue| queue.envelopes.iter().any(|it| it.is_held && it.endpoints().0 == party))
    }

    /// Spawns a thread for a party, and waits until all threads are blocked.
    pub fn spawn(&self, party: usize, work: impl FnOnce() + Send + 'static) {
        let server = (party < self.parties.servers).then_some(party);
        let frames = Arc::clone(&self.frames);
        thread::on_behalf_of(server, || {
            thread::go(name(party), move || {
                clocks::adopt(party);
                if server.is_none() {
                    frames.add_client_thread(party);
                }
                work();
            });
        });
        self.wait_until_idle();
    }

    /// Calls a method of a server, and returns its result. The server's clock runs only if the
    /// method waits.
    pub fn call<T: Send + 'static>(
        &self,
        server: usize,
        method: &str,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        let result = Arc::new(Shared::new(None));
        let slot = Arc::clone(&result);
        self.spawn(server, move || {
            let returned = call();
            slot.with(|slot| *slot = Some(returned));
        });
        self.wait_for_call(server, method, &|| result.with(|result| result.is_some()));
        result.with(Option::take).expect("the call has returned")
    }

    fn wait_for_call(&self, server: usize, method: &str, has_returned: &dyn Fn() -> bool) {
        for _ in 0..CALL_TIMEOUT_MS {
            if has_returned() {
                return;
            }
            // Frames do not count this time, because it is not a part of the time of a `flow`.
            self.run_clocks(&[server], ms(1));
        }
        self.fail_blocked(server, method)
    }

    /// Adds a line to what `lab play` prints.
    pub fn say(&self, text: &str) {
        self.print(text);
        self.frames.add_remark(text);
    }

    /// Like [`say`](Self::say), for what a frame shows in another way.
    pub(super) fn print(&self, text: &str) {
        self.transcribe(&|transcript| transcript.add_remark(text.to_owned()));
    }

    /// Waits until all other threads are blocked.
    pub(super) fn wait_until_idle(&self) {
        for poll in 0.. {
            thread::sleep(POLL_INTERVAL);
            self.context.check();
            if self.queue.with(|queue| queue.envelopes.len()) > MAX_PENDING {
                self.fail_flooded();
            }
            if self.queue.with(|queue| queue.total_sent) > self.max_messages {
                self.abort(AbortReason::LimitExceeded, "the servers have sent too many messages");
            }
            let Some(busy) = clocks::busy_threads().pop() else { break };
            if poll == MAX_POLLS {
                self.fail_spinning(busy);
            }
        }
        if labrt::time::peek() > TIME_LIMIT {
            let why = format!("the clocks have run for {TIME_LIMIT:?}, which is the limit");
            self.abort(AbortReason::LimitExceeded, &why);
        }
    }

    pub(super) fn assign_ids(&self) {
        self.queue.with(|queue| {
            let new = queue.assign_ids();
            self.transcribe(&|transcript| transcript.add_waiting(new));
        });
    }

    /// Removes the selected messages. Fails the command if there are none.
    fn take_messages(&self, messages: Messages) -> Vec<Envelope> {
        self.assign_ids();
        let takes_held = matches!(messages, Messages::Number(_));
        let envelopes = self.queue.with(|queue| {
            queue.take(&|envelope| envelope.matches(messages) && (takes_held || !envelope.is_held))
        });
        if envelopes.is_empty() {
            let advice = "`show` lists the messages, and `tick` makes new ones";
            self.refuse_and_advise("no such message waits", advice);
        }
        envelopes
    }

    /// Delivers a message, and lets its receiver handle it. Across a partition, loses it instead.
    pub(super) fn deliver_one(&self, envelope: Envelope) {
        let text = if trace::is_recorded() { envelope.to_string() } else { String::new() };
        self.frames.add_message(&envelope);
        if self.crosses_partition(&envelope) {
            self.transcript.with(|it| _ = it.cut_link.get_or_insert(envelope.route()));
            self.transcribe(&|it| {
                it.add("lost", &format!("{} (partition)", envelope.numbered_label()));
            });
            self.frames.remove_message(envelope.id, false);
            return envelope.message.lose();
        }
        let mut obstacle = "the server is down";
        if envelope.message.is_reply() {
            self.transcribe(&|transcript| transcript.add_reply(&envelope));
            obstacle = "no call waits for it";
        }
        let (caller, callee) = envelope.endpoints();
        let is_request = !envelope.message.is_reply();
        let earlier = self.queue.with(|queue| queue.envelopes.len());
        if let Some(listener) = &self.arrival_listener
            && trace::is_recorded()
        {
            _ = peek_at(labrt::time::peek(), || {
                listener(envelope.route().1, &envelope.message.bytes());
            });
        }
        let has_arrived = envelope.message.deliver();
        self.frames.remove_message(envelope.id, has_arrived);
        match has_arrived {
            true => self.transcribe(&|transcript| transcript.add("arrives", &text)),
            false => self.transcribe(&|it| it.add("lost", &format!("{text} ({obstacle})"))),
        }
        self.wait_until_idle();
        self.queue.with(|queue| {
            for new in &mut queue.envelopes[earlier..] {
                new.is_callback =
                    is_request && !new.message.is_reply() && new.endpoints() == (callee, caller);
            }
        });
    }

    pub(super) fn drop_one(&self, envelope: Envelope) {
        self.transcribe(&|transcript| transcript.add_dropped(&envelope));
        if envelope.is_callback {
            self.dropped_callback.with(|first| _ = first.get_or_insert_with(|| envelope.label()));
        }
        self.frames.add_message(&envelope);
        self.frames.remove_message(envelope.id, false);
        envelope.message.lose();
    }

    /// Drops the chosen messages, except those that are held.
    pub(super) fn drop_matching(&self, is_chosen: &dyn Fn(&Envelope) -> bool) {
        for envelope in self.queue.with(|queue| queue.take(&|it| !it.is_held && is_chosen(it))) {
            self.drop_one(envelope);
        }
    }

    /// Lets the calls of the chosen held messages fail. Returns whether there are any.
    pub(super) fn fail_held_calls(&self, is_chosen: &dyn Fn(&Envelope) -> bool) -> bool {
        let mut held = self.queue.with(|queue| queue.take(&|it| it.is_held && is_chosen(it)));
        held.iter_mut().for_each(|envelope| envelope.message.fail_call());
        let has_any = !held.is_empty();
        self.queue.with(|queue| queue.envelopes.extend(held));
        has_any
    }

    pub(super) fn transcribe(&self, write: &dyn Fn(&mut Transcript)) {
        if trace::is_recorded() {
            self.transcript.with(write);
        }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.parties.all().into_iter().for_each(clocks::resume);
    }
}

impl fmt::Debug for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stage").field("cast", &self.parties).finish_non_exhaustive()
    }
}
