//! Requests, replies and their copies.
//!
//! The code under test makes a call, and the network carries its request no, one or several times.
//! A call is a loss until its request arrives.

use std::collections::BTreeMap;

use record::trace::Event;

use super::{Kind, Party, Step, Steps};
use crate::words;

/// The caller's side of a step.
#[derive(Clone, Debug)]
pub(crate) struct Sending {
    pub(crate) caller: Party,
    pub(crate) thread: u64,
    /// When the caller has made the call.
    pub(crate) since: u64,
    /// When the network has got the request.
    pub(crate) sent: Option<u64>,
    /// When the call has returned, and whether with this step's reply.
    pub(crate) returned: Option<(u64, bool)>,
    /// Whether the network has repeated the request.
    pub(crate) is_copy: bool,
}

#[derive(Debug, Default)]
pub(super) struct Calls {
    /// For each message: its loss, and then its arrivals.
    messages: BTreeMap<u64, Vec<usize>>,
    /// For each number of the network: its message, and when it was sent.
    requests: BTreeMap<u64, (u64, u64)>,
    /// For each thread, the loss of its call in progress.
    ongoing: BTreeMap<u64, usize>,
    /// The server of each client end.
    ends: BTreeMap<u64, u64>,
}

impl Steps {
    pub(super) fn follow_call(&mut self, event: &Event) -> Option<()> {
        let text = event.text("text").unwrap_or_default();
        let loss = self.calls.ongoing.get(&event.thread).copied();
        match event.kind.as_str() {
            "fault_connect" => {
                _ = self.calls.ends.insert(event.number("end")?, event.number("to")?);
            }
            "call" => self.begin_call(event, event.number("message")?, text),
            "send" | "fault_hit" => {
                let of_end = || self.calls.ends.get(&event.number("end")?).copied();
                self.all[loss?].party = Party::Server(event.number("to").or_else(of_end)?);
            }
            "request" => {
                self.calls
                    .requests
                    .insert(event.number("call")?, (event.number("message")?, event.t));
                self.all[loss?].call.as_mut()?.sent = Some(event.t);
            }
            "deliver" => self.deliver(event)?,
            "response" => {
                let step = self.thread(event).handles?;
                self.all[step].reply = Some(words::message(text));
                self.all[step].answered = event.t;
            }
            _ => self.end_call(event, text)?,
        }
        Some(())
    }

    fn begin_call(&mut self, event: &Event, message: u64, text: &str) {
        let (method, arguments) = text.split_once(' ').unwrap_or((text, ""));
        let method = method.rsplit('.').next().unwrap_or_default();
        let thread = self.thread(event).clone();
        let loss = self.push(event, Kind::Loss, method, words::message(arguments));
        let step = &mut self.all[loss];
        let caller = std::mem::take(&mut step.party);
        step.causes.extend(thread.latest.filter(|_| step.causes.is_empty()));
        step.causes.extend(thread.operation);
        let (thread, since) = (event.thread, event.t);
        step.call =
            Some(Sending { caller, thread, since, sent: None, returned: None, is_copy: false });
        self.thread(event).is_in_step = false;
        self.calls.messages.insert(message, vec![loss]);
        self.calls.ongoing.insert(event.thread, loss);
    }

    fn deliver(&mut self, event: &Event) -> Option<()> {
        let (message, sent) = self.calls.requests.remove(&event.number("call")?)?;
        let party = self.party(event);
        let steps = self.calls.messages.get_mut(&message)?;
        let place = self.all.len();
        let loss = &mut self.all[steps[0]];
        let mut call = loss.call.clone()?;
        call.sent = Some(sent);
        call.is_copy = steps.len() > 1;
        loss.is_void = true;
        let arrival = Step {
            t: event.t,
            kind: Kind::Arrival,
            party,
            thread: event.thread,
            sort: loss.sort.clone(),
            text: loss.text.clone(),
            causes: steps.get(1).map_or_else(|| loss.causes.clone(), |&first| vec![first]),
            call: Some(call),
            ..Step::default()
        };
        // Whoever has taken the loss for a cause gets to the arrival from there.
        if steps.len() == 1 {
            loss.causes = vec![place];
        }
        steps.push(place);
        self.all.push(arrival);
        let thread = self.thread(event);
        thread.handles = Some(place);
        thread.latest = Some(place);
        thread.is_in_step = true;
        Some(())
    }

    /// A copy may overtake its request. The caller's reply shows which arrival was its own.
    fn end_call(&mut self, event: &Event, reply: &str) -> Option<()> {
        self.calls.ongoing.remove(&event.thread);
        let steps = self.calls.messages.get(&event.number("message")?)?;
        let reply = (event.fields["has_reply"] == true).then(|| words::message(reply));
        let has_reply = |step: &&usize| reply.is_some() && self.all[**step].reply == reply;
        let own = steps.iter().find(has_reply).copied();
        for &step in steps {
            let call = self.all[step].call.as_mut()?;
            call.returned = Some((event.t, own == Some(step)));
            call.is_copy = own.map_or(call.is_copy, |own| own != step);
        }
        self.thread(event).has_reply_of = own;
        Some(())
    }
}
