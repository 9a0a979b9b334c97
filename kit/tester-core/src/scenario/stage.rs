//! The stage of a scenario: the commands for messages, and direct calls of servers.

use std::fmt;
use std::sync::Arc;

use labrt::time::Duration;
use labrt::{Clock, clocks, thread, trace};
use record::Finding;

use super::mail::{Letter, Mail, Messages};
use super::party::{Cast, MOST_SERVERS, name};
use super::transcript::{Refusal, Transcript};
use crate::rules::chapter;
use crate::run::context::{Context, OnLeak};
use crate::run::edits::EarlyEnd;
use crate::run::shared::Shared;
use crate::{finding, ms};

/// The limit of a scenario on the run's clock. The simulator's own limit is 600 s.
const TIME_LIMIT: Duration = Duration::from_secs(500);

/// The most messages that may wait. Each keeps a thread.
const MOST_WAITING: usize = 1000;

/// The time between two looks at whether all threads wait.
const GLANCE: Duration = Duration::from_micros(100);

/// A server that is still busy after this many looks never rests. That is 100,000 operations.
const GLANCES: usize = 1000;

/// How many milliseconds of its server's clock a direct call may take.
const CALL_LIMIT: u64 = 1000;

/// The clocks and the waiting messages of a scenario. Parties are given by their
/// [numbers](super::client).
///
/// When the stage is dropped, all clocks run again. Drop it before the cluster, whose servers may
/// need their clocks to stop.
pub struct Stage {
    context: Context,
    pub(super) cast: Cast,
    pub(super) mail: Arc<Shared<Mail>>,
    pub(super) is_down: Shared<Vec<bool>>,
    pub(super) allows_refusals: Shared<bool>,
    /// The most messages of the whole scenario.
    pub(super) most_messages: u64,
    /// The lab's [`REPLY_RULE`](super::Lab::REPLY_RULE).
    pub(super) reply_rule: Option<&'static str>,
    /// The first callback that was dropped. Often only a later command fails for lack of it.
    dropped_callback: Shared<Option<String>>,
    transcript: Arc<Shared<Transcript>>,
}

impl Stage {
    /// Creates a stage that gets all messages of the test's next network.
    pub(super) fn new(context: &Context, cast: Cast, transcript: Arc<Shared<Transcript>>) -> Self {
        assert!(
            labrt::clock() == Clock::Virtual,
            "a scenario needs `tester::test_in_virtual_time`"
        );
        assert!(cast.servers <= MOST_SERVERS, "a scenario has at most {MOST_SERVERS} servers");
        // The check in `settle` comes first, and has the better message.
        context.set_limit(TIME_LIMIT + Duration::from_secs(10));
        // Scenarios are also for unfinished code, and other tests check this.
        context.on_leak().with(|on_leak| *on_leak = OnLeak::Ignore);
        let mail = Arc::<Shared<Mail>>::default();
        // The network outlives the run, but its messages must not.
        let inbox = Arc::downgrade(&mail);
        let receive = Box::new(move |message| {
            if let Some(mail) = inbox.upgrade() {
                mail.with(|mail| {
                    mail.count += 1;
                    mail.letters.push(Letter::new(message));
                });
            }
        });
        context.inbox().with(|inbox| *inbox = Some(receive));
        let is_down = Shared::new(vec![false; cast.servers]);
        Stage {
            context: context.clone(),
            cast,
            mail,
            is_down,
            allows_refusals: Shared::new(false),
            most_messages: u64::MAX,
            reply_rule: None,
            dropped_callback: Shared::new(None),
            transcript,
        }
    }

    /// The test.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// The number of servers, including those that are down.
    pub fn servers(&self) -> usize {
        self.cast.servers
    }

    /// Delivers waiting messages, the oldest first. The replies to requests wait in turn.
    pub fn deliver(&self, messages: Messages) {
        self.take(messages).into_iter().for_each(|letter| self.pass(letter));
        self.number();
    }

    /// Loses waiting messages. Their calls fail when the clocks of the callers run.
    pub fn drop(&self, messages: Messages) {
        match messages {
            Messages::Number(_) => self.take(messages).into_iter().for_each(|it| self.lose(it)),
            _ => self.lose_all(&|letter| letter.is_among(messages)),
        }
    }

    /// Adds a copy of each of these requests.
    pub fn copy(&self, messages: Messages) {
        let mut letters = self.take(messages);
        let copies = Vec::from_iter(letters.iter().filter_map(|letter| letter.message.copy()));
        if copies.is_empty() {
            self.refuse("only a request can be copied, because a call returns only once");
        }
        letters
            .extend(copies.into_iter().map(|copy| Letter { is_copy: true, ..Letter::new(copy) }));
        self.mail.with(|mail| mail.letters.extend(letters));
        self.settle();
        self.number();
    }

    /// Puts waiting messages aside. Other commands then touch them only by their numbers.
    pub fn hold(&self, messages: Messages) {
        for letter in self.take(messages) {
            self.note(&|transcript| transcript.add("held", &letter.heading()));
            self.mail.with(|mail| mail.letters.push(Letter { is_held: true, ..letter }));
        }
        self.number();
    }

    /// Delivers held messages.
    pub fn release(&self, messages: Messages) {
        let held = self.mail.with(|mail| mail.take(&|it| it.is_held && it.is_among(messages)));
        if held.is_empty() {
            self.refuse("no such message is held; `show` lists the messages");
        }
        held.into_iter().for_each(|letter| self.pass(letter));
        self.number();
    }

    /// Returns whether such a message waits, and is not held.
    pub fn is_waiting(&self, is_wanted: &dyn Fn(&labrpc::Message) -> bool) -> bool {
        self.mail.with(|mail| mail.letters.iter().any(|it| !it.is_held && is_wanted(&it.message)))
    }

    /// Returns whether a message of one of this party's calls is held.
    #[doc(hidden)]
    pub fn holds_call_of(&self, party: usize) -> bool {
        self.mail.with(|mail| mail.letters.iter().any(|it| it.is_held && it.call().0 == party))
    }

    /// Starts a thread of a party, and waits until all threads wait.
    pub fn spawn(&self, party: usize, work: impl FnOnce() + Send + 'static) {
        let server = (party < self.cast.servers).then_some(party);
        thread::on_behalf_of(server, || {
            thread::go(name(party), move || {
                clocks::adopt(party);
                work();
            });
        });
        self.settle();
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
        for _ in 0..CALL_LIMIT {
            if has_returned() {
                return;
            }
            self.advance(&[server], ms(1));
        }
        thread::threads_of(server).into_iter().for_each(|thread| self.context.explain(thread.text));
        let why = format!("`{method}` of S{server} does not return while the messages wait");
        self.fail(finding!(Deadlock { servers: [server] }), &why)
    }

    /// Adds a line to what `lab play` prints.
    pub fn say(&self, text: &str) {
        self.note(&|transcript| transcript.remark(text.to_owned()));
    }

    /// Fails the test because a command cannot reach its goal. The report has the latest replies
    /// and the dropped calls.
    /// After `allow refusals`, the test ends here instead, and passes.
    #[track_caller]
    pub fn refuse(&self, why: &str) -> ! {
        if self.allows_refusals.get() {
            let note = format!("note: the scenario ends at this line, and passes: {why}");
            self.say(&note);
            let place = self.transcript.with(|transcript| transcript.place.clone());
            self.context.print(&format!("{}\n    {note}", place.unwrap_or_default()));
            EarlyEnd.raise();
        }
        self.give_up(Refusal::OfGoal, why)
    }

    #[track_caller]
    fn give_up(&self, refusal: Refusal, why: &str) -> ! {
        self.transcript.with(|transcript| transcript.refusal = Some(refusal));
        self.context.explain_in_replay();
        for line in self.transcript.with(|transcript| transcript.evidence()) {
            self.context.explain(line);
        }
        self.fail(finding!(NoProgress), why)
    }

    /// Fails the test unless `found` is `expected`. `what` is the first line of the failure.
    #[track_caller]
    pub fn expect(&self, what: &str, expected: &str, found: &str) {
        if found != expected {
            self.mismatch(what, expected, found);
        }
    }

    /// Fails the test because an expectation is wrong.
    #[track_caller]
    pub fn mismatch(&self, what: &str, expected: &str, found: &str) -> ! {
        let message = format!("{what}\nexpected: {expected}\nfound:    {found}");
        self.fail(finding!(WrongResult { expected, found }), &message)
    }

    #[track_caller]
    fn fail(&self, finding: Finding, message: &str) -> ! {
        let waiting =
            self.mail.with(|mail| mail.letters.iter().find(|it| it.is_callback).map(Letter::label));
        if let Some(call) = self.dropped_callback.get().or(waiting)
            && let Some(rule) = self.reply_rule.and_then(chapter::rule)
        {
            self.context.hint(format!(
                "the scenario did not deliver {call}. If it is an answer, make it a return \
                 value: see rule {} of {}",
                rule.number,
                chapter::page(&rule)
            ));
        }
        match self.transcript.with(|transcript| transcript.place.take()) {
            Some(place) => crate::raise(finding, format!("{place}: {message}")),
            None => crate::raise(finding, message.to_owned()),
        }
    }

    /// Fails the test if this party is a server that is down.
    pub fn check_up(&self, party: usize) {
        if self.is_down.with(|is_down| is_down.get(party) == Some(&true)) {
            self.refuse(&format!("S{party} is down; `restart S{party}` starts it"));
        }
    }

    /// Waits until all other threads wait.
    pub(super) fn settle(&self) {
        for glance in 0.. {
            thread::sleep(GLANCE);
            self.context.check();
            if self.mail.with(|mail| mail.letters.len()) > MOST_WAITING {
                let why = format!("more than {MOST_WAITING} messages wait, which is the limit");
                self.give_up(Refusal::OfLimit, &why);
            }
            if self.mail.with(|mail| mail.count) > self.most_messages {
                self.give_up(Refusal::OfLimit, "the servers have sent too many messages");
            }
            let Some(busy) = clocks::busy_threads().pop() else { break };
            if glance == GLANCES {
                self.context.explain(busy.text);
                let party = busy.server.map_or("a client".to_owned(), name);
                let hint = "wait with a sleep, a condition variable or a channel";
                self.fail(finding!(TooCostly { hint }), &format!("{party} never rests"));
            }
        }
        if labrt::time::peek() > TIME_LIMIT {
            let why = format!("the clocks have run for {TIME_LIMIT:?}, which is the limit");
            self.give_up(Refusal::OfLimit, &why);
        }
    }

    /// Gives the new messages their numbers.
    pub(super) fn number(&self) {
        self.mail.with(|mail| {
            let new = mail.number();
            self.note(&|transcript| transcript.add_waiting(new));
        });
    }

    /// Removes the chosen messages from the mail. There must be some.
    fn take(&self, messages: Messages) -> Vec<Letter> {
        self.number();
        let takes_held = matches!(messages, Messages::Number(_));
        let letters = self.mail.with(|mail| {
            mail.take(&|letter| letter.is_among(messages) && (takes_held || !letter.is_held))
        });
        if letters.is_empty() {
            self.refuse(
                "no such message waits; `show` lists the messages, and `tick` makes new ones",
            );
        }
        letters
    }

    /// Delivers a message, and lets its receiver handle it.
    pub(super) fn pass(&self, letter: Letter) {
        let text = if trace::is_recorded() { letter.to_string() } else { String::new() };
        let mut obstacle = "the server is down";
        if letter.message.is_reply() {
            self.note(&|transcript| transcript.add_reply(&letter));
            obstacle = "no call waits for it";
        }
        let (caller, callee) = letter.call();
        let is_request = !letter.message.is_reply();
        let earlier = self.mail.with(|mail| mail.letters.len());
        match letter.message.deliver() {
            true => self.note(&|transcript| transcript.add("arrives", &text)),
            false => self.note(&|it| it.add("lost", &format!("{text} ({obstacle})"))),
        }
        self.settle();
        self.mail.with(|mail| {
            for new in &mut mail.letters[earlier..] {
                new.is_callback =
                    is_request && !new.message.is_reply() && new.call() == (callee, caller);
            }
        });
    }

    pub(super) fn lose(&self, letter: Letter) {
        self.note(&|transcript| transcript.add_dropped(&letter));
        if letter.is_callback {
            self.dropped_callback.with(|first| _ = first.get_or_insert_with(|| letter.label()));
        }
        letter.message.lose();
    }

    /// Loses the chosen messages, except those that are held.
    pub(super) fn lose_all(&self, is_chosen: &dyn Fn(&Letter) -> bool) {
        for letter in self.mail.with(|mail| mail.take(&|it| !it.is_held && is_chosen(it))) {
            self.lose(letter);
        }
    }

    /// Lets the calls of the chosen held messages fail. Returns whether there are any.
    pub(super) fn fail_held_calls(&self, is_chosen: &dyn Fn(&Letter) -> bool) -> bool {
        let mut held = self.mail.with(|mail| mail.take(&|it| it.is_held && is_chosen(it)));
        held.iter_mut().for_each(|letter| letter.message.fail_call());
        let has_any = !held.is_empty();
        self.mail.with(|mail| mail.letters.extend(held));
        has_any
    }

    pub(super) fn note(&self, write: &dyn Fn(&mut Transcript)) {
        if trace::is_recorded() {
            self.transcript.with(write);
        }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.cast.all().into_iter().for_each(clocks::resume);
    }
}

impl fmt::Debug for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stage").field("cast", &self.cast).finish_non_exhaustive()
    }
}
