//! Collects the output of a scenario's current line. Only recorded runs produce it.

use super::pending_messages::Envelope;

/// A line shows at most this many different messages that have arrived or were lost.
const MAX_MESSAGES: usize = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AbortReason {
    /// It cannot reach its goal. That can happen to correct servers.
    GoalUnreachable,
    LimitExceeded,
}

#[derive(Default)]
pub(super) struct Transcript {
    /// Why the run has failed, unless a check has.
    pub(super) abort_reason: Option<AbortReason>,
    /// Why a command has missed its goal after `allow refusals`.
    pub(super) allowed_refusal: Option<String>,
    /// The location that the stage has put before the message of its failure.
    pub(super) failure_prefix: String,
    /// The party that blocks, spins or floods the network, with the source line if it is known.
    pub(super) suspect: Option<(usize, Option<String>)>,
    /// The party that this line checks, if it is an `expect`.
    pub(super) checked_party: Option<usize>,
    /// The comment of that `expect`.
    pub(super) check_comment: Option<String>,
    /// The sender and the receiver of the first message that this line has lost at a partition.
    pub(super) cut_link: Option<(usize, usize)>,
    /// `FILE:LINE: command`, unless the scenario is Rust code or a failure has named it already.
    pub(super) location: Option<String>,
    /// Each distinct line with its repeat count.
    messages: Vec<(String, usize)>,
    omitted_count: usize,
    /// The latest reply that has arrived from each party.
    replies: Vec<(usize, String)>,
    dropped_calls: Vec<String>,
    remarks: Vec<String>,
}

impl Transcript {
    /// Adds what has happened to a message.
    pub(super) fn add(&mut self, what: &str, message: &str) {
        let text = format!("{what:7} {message}");
        if let Some((_, count)) = self.messages.iter_mut().find(|(known, _)| *known == text) {
            *count += 1;
        } else if self.messages.len() < MAX_MESSAGES {
            self.messages.push((text, 1));
        } else {
            self.omitted_count += 1;
        }
    }

    pub(super) fn add_reply(&mut self, reply: &Envelope) {
        let (from, _) = reply.route();
        self.replies.retain(|(party, _)| *party != from);
        self.replies.push((from, format!("last reply: {}", reply.to_string().trim_start())));
    }

    pub(super) fn add_dropped(&mut self, envelope: &Envelope) {
        self.add("lost", &envelope.numbered_label());
        let call = envelope.label();
        if !envelope.message.is_reply() && !self.dropped_calls.contains(&call) {
            self.dropped_calls.push(call);
        }
    }

    pub(super) fn add_waiting(&mut self, envelopes: &[Envelope]) {
        for envelope in envelopes {
            self.add_remark(format!(
                "{:7} {envelope}",
                if envelope.is_held { "held" } else { "waits" }
            ));
        }
    }

    pub(super) fn add_remark(&mut self, text: String) {
        self.remarks.push(text);
    }

    /// Returns the report lines of a failed command: the latest replies and the dropped calls.
    pub(super) fn failure_lines(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.replies.iter().map(|(_, text)| text.clone()));
        if !self.dropped_calls.is_empty() {
            lines.push(format!(
                "the scenario dropped these calls: {}",
                self.dropped_calls.join(", ")
            ));
        }
        lines
    }

    /// Returns the lines and resets the transcript.
    pub(super) fn take(&mut self) -> Vec<String> {
        let Transcript { messages, omitted_count: omitted, remarks, .. } = std::mem::take(self);
        let mut lines = Vec::new();
        for (text, count) in messages {
            lines.push(if count > 1 { format!("{text} ({count} times)") } else { text });
        }
        if omitted > 0 {
            lines.push(format!("... and {omitted} more messages"));
        }
        lines.extend(remarks);
        lines
    }
}
