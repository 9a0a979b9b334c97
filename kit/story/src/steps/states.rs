//! Attributes each change of a server's state to the step that made it.

use std::sync::Arc;

use record::description::{self, Change};
use record::payload_text::plain_among;

use super::step::Continuation;
use super::{Event, Kind, LATE_NANOS, Label, MILLISECOND, Party, ServerChange, Steps, site_of};

/// Delays up to this long may be caused by the scheduler alone.
const MAX_JITTER_MILLIS: u64 = 2;

impl Steps {
    pub(super) fn record_state(&mut self, event: &Event, peer: u64, state: &str, is_mixed: bool) {
        let server = self.server(peer);
        // Nobody learns what a server does after its machine has failed.
        if server.is_down {
            return;
        }
        server.read_at = event.t;
        let old = server.state.replace(state.to_owned());
        // A restart that changes nothing emits no state event, and must not claim the next one.
        let restart =
            server.last_restart.take().filter(|&(_, t)| t == event.t).map(|(step, _)| step);
        let mut changes = old.map_or_else(Vec::new, |old| description::changes(&old, state));
        if changes.is_empty() {
            return;
        }
        for change in &mut changes {
            change.old = plain_among(&change.path, &change.old, &mut self.ids);
            change.new = plain_among(&change.path, &change.new, &mut self.ids);
            change.path = plain_among("", &change.path, &mut self.ids);
        }
        let has_site = restart.is_none() && !is_mixed;
        let site: Arc<str> = if has_site { site_of(event).into() } else { Arc::default() };
        let step = restart.unwrap_or_else(|| self.step_for(event, peer, &changes, is_mixed));
        let is_forwarded = self.thread(event).forwarder.is_some();
        let server = self.servers.get_mut(&peer).expect("the server has a state");
        server.last_change_step = Some(step);
        if server.saving_thread.take_if(|saving_thread| *saving_thread == event.thread).is_some() {
            server.last_save_step = Some(step);
        } else if has_site {
            server.unsaved_steps.push(step);
        }
        for change in changes {
            let field = field_of(&change.path);
            let outer = field.rmatch_indices(['.', '[']).map(|(at, _)| &field[..at]);
            let writer =
                [field].into_iter().chain(outer).find_map(|it| server.last_writer_by_field.get(it));
            let previous_writer = writer.copied();
            server.last_writer_by_field.insert(field.to_owned(), step);
            // Structs mostly begin with their persistent fields, so the first loss says most.
            if restart.is_some() && self.all[step].changes.is_empty() {
                self.all[step]
                    .context_steps
                    .extend(previous_writer.filter(|it| server.unsaved_steps.contains(it)));
            }
            // An event loop may publish several times for one message.
            let mut earlier = self.all[step].changes.iter_mut().filter(|_| is_forwarded);
            if let Some(it) = earlier.find(|it| it.server == peer && it.change.path == change.path)
            {
                it.change.new = change.new;
                continue;
            }
            let site = Arc::clone(&site);
            self.all[step].changes.push(ServerChange {
                server: peer,
                change,
                site,
                previous_writer,
            });
        }
    }

    /// A thread saves before it releases its lock, so its step may not exist yet.
    pub(super) fn record_save(&mut self, event: &Event, snapshot: u64) {
        let thread = self.thread(event);
        let handled = thread.handled_call;
        let step = thread.latest.filter(|_| thread.is_in_step);
        if let Some(server) = event.server
            && !self.is_after_kill(event)
        {
            let server = self.server(server);
            let is_new = server.snapshot.replace(snapshot).is_some_and(|old| old != snapshot);
            server.saving_thread = Some(event.thread);
            // A constructor may save again what it has read.
            if server.pending_restart.is_none() {
                server.saved_at = Some(event.t);
                server.unsaved_steps.clear();
            }
            server.last_save_step = step.or(server.last_save_step);
            if let Some(handler) = handled.map(|call| &mut self.all[call].handler) {
                handler.has_saved = true;
                // A handler that rejects a snapshot may save the old one again.
                if snapshot > 0 && is_new {
                    handler.snapshot = Some(snapshot);
                }
            }
        }
    }

    /// A proposer may start threads that call its peers, and act on their replies within a
    /// millisecond. That change must not appear before these calls.
    fn has_led_to_reply(&self, step: usize) -> bool {
        let mut later = (step + 1..self.all.len()).map(|index| &self.all[index]);
        self.all[step].kind == Kind::Local
            && later.any(|it| {
                it.kind == Kind::Arrival && it.reply.is_some() && it.causes.contains(&step)
            })
    }

    /// Returns the step of these changes. They join the thread's step only if no other step has
    /// changed the server since, so that the changes of a server are always in their true order.
    fn step_for(&mut self, event: &Event, peer: u64, changes: &[Change], is_mixed: bool) -> usize {
        let party = Party::Server(peer);
        if is_mixed {
            let step = self.all.len();
            let text = format!("{party} has changed by this time (in unobserved steps)");
            self.all.push(super::Step {
                t: event.t,
                kind: Kind::Summary,
                party,
                text,
                ..Default::default()
            });
            return step;
        }
        let last_change_step = self.server(peer).last_change_step;
        let thread = self.thread(event).clone();
        let ongoing = thread.latest.filter(|_| thread.is_in_step);
        if let Some(step) = thread.last_reply_step.or(ongoing) {
            let earlier = &self.all[step];
            let is_twice = |new: &Change| earlier.changes_of(peer).any(|old| old.path == new.path);
            // A thread's changes belong to one step only within a millisecond.
            let is_quick = thread.last_reply_step.is_some() || event.t < earlier.t + MILLISECOND;
            let is_late = event.t > earlier.t + LATE_NANOS;
            let is_in_order = last_change_step.is_none_or(|other| other <= step);
            if is_quick
                && !is_late
                && is_in_order
                && (thread.forwarder.is_some() || !changes.iter().any(is_twice))
                && !self.has_led_to_reply(step)
            {
                return step;
            }
        }
        let site = site_of(event);
        let mut text = match event.server {
            Some(_) if site.is_empty() => format!("{} runs", self.thread_name(event)),
            Some(_) => format!("{} runs at {site}", self.thread_name(event)),
            None => format!("{party}, called by {}, runs at {site}", self.party(event)),
        };
        let mut continuation = None;
        if let Some(index) = thread.last_reply_step.or(thread.handled_call) {
            let call = &self.all[index];
            let reply = thread.last_reply_step.and(call.reply.as_deref());
            let returned = call.call.as_ref().and_then(|call| call.returned);
            let waited = returned.map_or(0, |(t, _)| event.t - t) / MILLISECOND;
            let method = call.name();
            let head = match reply {
                Some(_) if waited > MAX_JITTER_MILLIS => {
                    format!("{party}, {waited} ms after {}'s reply to {method} ", call.party)
                }
                Some(_) => format!("{party} gets {}'s reply to {method} ", call.party),
                None => format!("{party} continues its handler of {method} "),
            };
            text = format!("{head}{} {}", call.text, reply.unwrap_or_default());
            continuation = Some(Continuation { head, arrival: index, has_reply: reply.is_some() });
        }
        let step = self.push(event, Kind::Local, Label::Name(site), text);
        self.all[step].is_only_change = continuation.is_none() && event.server.is_some();
        self.all[step].continuation = continuation;
        self.all[step].party = party;
        step
    }
}

/// Returns the field of a change: for `log[5..]`, this is `log`.
fn field_of(path: &str) -> &str {
    path.strip_suffix("..]").and_then(|list| Some(list.rsplit_once('[')?.0)).unwrap_or(path)
}
