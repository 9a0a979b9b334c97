//! Ends a scenario early: a command misses its goal, a check fails, or a party misbehaves.

use labrt::sync::{blocker, if_unlocked, peek_at};
use labrt::{Waiter, thread};
use record::Finding;

use super::controller::{MAX_PENDING, Stage};
use super::participants::name;
use super::pending_messages::Envelope;
use super::transcript::AbortReason;
use tester_core::finding;
use tester_core::run::handbook;
use tester_core::run::overrides::EarlyEnd;

impl Stage {
    /// Fails the test because a command cannot reach its goal. The report has the latest replies
    /// and the dropped calls.
    /// After `allow refusals`, the test ends here instead, and passes.
    #[track_caller]
    pub fn refuse(&self, why: &str) -> ! {
        let cut_link = self.transcript.with(|transcript| transcript.cut_link);
        let why = match cut_link {
            Some((from, to)) => {
                &format!("{why}; a partition separates {} from {}", name(from), name(to))
            }
            None => why,
        };
        if self.may_stop_early.get() {
            let mut note = format!("note: the scenario ends at this line, and passes: {why}");
            match self.unchecked_expects.get() {
                0 => {}
                1 => note += "; 1 `expect` line is not checked",
                count => note += &format!("; {count} `expect` lines are not checked"),
            }
            self.print(&note);
            self.transcript.with(|transcript| {
                transcript.abort_reason = Some(AbortReason::GoalUnreachable);
                transcript.allowed_refusal = Some(why.to_owned());
            });
            // The end of the run drops the stage, which the last frame needs.
            self.frames.read_stage(self);
            let location = self.transcript.with(|transcript| transcript.location.clone());
            self.context.print(&format!("{}\n    {note}", location.unwrap_or_default()));
            EarlyEnd.raise();
        }
        self.abort(AbortReason::GoalUnreachable, why)
    }

    /// Like [`refuse`](Self::refuse), with advice for the script's author. A supplied test omits
    /// it, and so does the note of a saved script.
    #[track_caller]
    pub(super) fn refuse_and_advise(&self, why: &str, advice: &str) -> ! {
        if self.is_supplied || self.may_stop_early.get() {
            self.refuse(why);
        }
        self.refuse(&format!("{why}; {advice}"))
    }

    /// Ends a command whose server does not lead. In a supplied test it must lead, so the report
    /// shows the steps that have changed its role.
    #[track_caller]
    pub fn refuse_follower(&self, server: usize) -> ! {
        let why = format!("S{server} does not lead");
        if self.is_supplied && !self.may_stop_early.get() {
            self.fail(finding!(WrongResult { servers: [server], compared: "role" }), &why);
        }
        self.refuse_and_advise(&why, "`elect` it first")
    }

    #[track_caller]
    pub(super) fn abort(&self, abort_reason: AbortReason, why: &str) -> ! {
        self.transcript.with(|transcript| transcript.abort_reason = Some(abort_reason));
        self.context.report().explain_in_replay();
        for line in self.transcript.with(|transcript| transcript.failure_lines()) {
            self.context.explain(line);
        }
        self.fail(finding!(NoProgress), why)
    }

    /// Fails the test because an expectation is wrong. `finding` may have further evidence.
    #[track_caller]
    pub fn mismatch_with(&self, finding: Finding, what: &str, expected: &str, found: &str) -> ! {
        let message = format!("{what}\nexpected: {expected}\nfound:    {found}");
        self.fail(finding.expected(expected).found(found), &message)
    }

    /// Fails the test at the current line of the script.
    #[track_caller]
    pub fn fail(&self, finding: Finding, message: &str) -> ! {
        self.frames.read_stage(self);
        if let Some(line) = self.describe_partition() {
            self.context.explain(line);
        }
        let waiting = self
            .queue
            .with(|queue| queue.envelopes.iter().find(|it| it.is_callback).map(Envelope::label));
        if let Some(call) = self.dropped_callback.get().or(waiting)
            && let Some(rule) = self.reply_rule.and_then(handbook::parse_rule)
        {
            self.context.hint(format!(
                "the scenario did not deliver {call}. If this call answers a request, let that \
                 request's handler return the answer instead: see rule {} of {}",
                rule.number,
                handbook::chapter_path(&rule)
            ));
        }
        if self.is_supplied
            && let Some(comment) = self.transcript.with(|it| it.check_comment.take())
        {
            self.context.hint(comment);
        }
        let message = self.transcript.with(|transcript| {
            if let Some(location) = transcript.location.take() {
                transcript.failure_prefix = format!("{location}: ");
            }
            format!("{}{message}", transcript.failure_prefix)
        });
        tester_core::raise(finding, message)
    }

    /// Fails the test if this party is a server that is down.
    pub fn check_up(&self, party: usize) {
        if self.is_down.with(|is_down| is_down.get(party) == Some(&true)) {
            let advice = format!("`restart S{party}` starts it");
            self.refuse_and_advise(&format!("S{party} is down"), &advice);
        }
    }

    /// Sets the hint for a [`call`](Self::call) of this server that does not return. A crash
    /// removes it.
    pub fn hint_if_blocked(&self, server: usize, hint: Option<String>) {
        self.blocked_hints.with(|hints| hints[server] = hint);
    }

    /// Fails the test because a direct call of a server does not return.
    pub(super) fn fail_blocked(&self, server: usize, method: &str) -> ! {
        let threads = thread::threads_of(server);
        // Usually the method waits for the lock of the state, so find the thread that holds it.
        if_unlocked(|| {
            peek_at(labrt::time::peek(), || self.context.state().servers.state_of(server))
        });
        let holder = blocker().and_then(|(id, _)| threads.iter().find(|it| it.thread == id));
        self.suspect(server, holder);
        if let Some(hint) = self.blocked_hints.with(|hints| hints[server].take()) {
            self.context.hint(hint);
        }
        let mut why = format!("`{method}` of S{server} does not return while the messages wait");
        why.extend(threads.iter().map(|thread| format!("\n{}", thread.text)));
        self.fail(finding!(Deadlock { servers: [server] }), &why)
    }

    /// Fails the test because a thread never blocks.
    pub(super) fn fail_spinning(&self, busy: Waiter) -> ! {
        if let Some(server) = busy.server {
            self.suspect(server, Some(&busy));
        }
        self.context.explain(busy.text);
        let party = busy.server.map_or("a client".to_owned(), name);
        let hint = "wait with a sleep, a condition variable or a channel";
        self.fail(finding!(TooCostly { hint }), &format!("{party} never rests"))
    }

    /// Fails the test because too many messages wait. The party with the most calls is the suspect.
    pub(super) fn fail_flooded(&self) -> ! {
        if let Some(party) = self.parties.all().into_iter().max_by_key(|&it| self.count_calls(it)) {
            // Each call occupies a thread, so most threads wait at the line that floods.
            let threads = thread::threads_of(party);
            let caller = threads
                .iter()
                .max_by_key(|one| threads.iter().filter(|other| other.place == one.place).count());
            self.suspect(party, caller);
        }
        let why = format!("more than {MAX_PENDING} messages wait, which is the limit");
        self.abort(AbortReason::LimitExceeded, &why)
    }

    fn count_calls(&self, party: usize) -> usize {
        self.queue
            .with(|queue| queue.envelopes.iter().filter(|it| it.endpoints().0 == party).count())
    }

    fn suspect(&self, party: usize, thread: Option<&Waiter>) {
        let location = thread.map(|thread| thread.place.clone());
        self.transcript.with(|transcript| transcript.suspect = Some((party, location)));
    }
}
