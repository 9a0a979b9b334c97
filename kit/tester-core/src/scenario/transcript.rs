//! What has happened in the current line of a scenario. Only a recorded run has these texts.

use super::mail::Letter;

/// A line shows at most this many different messages that have arrived or were lost.
const MOST_MESSAGES: usize = 40;

/// Why a command could not go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// It cannot reach its goal. That can happen to correct servers.
    OfGoal,
    /// The scenario has exceeded a limit.
    OfLimit,
}

#[derive(Default)]
pub(super) struct Transcript {
    /// Why the run has failed, unless a check has.
    pub(super) refusal: Option<Refusal>,
    /// `FILE:LINE: command`, unless the scenario is Rust code or a failure has named it already.
    pub(super) place: Option<String>,
    /// Each text with the number of times that it has happened.
    messages: Vec<(String, usize)>,
    left_out: usize,
    /// The latest reply that has arrived from each party.
    replies: Vec<(usize, String)>,
    /// The distinct calls whose requests were dropped.
    dropped: Vec<String>,
    remarks: Vec<String>,
}

impl Transcript {
    /// Adds what has happened to a message.
    pub(super) fn add(&mut self, what: &str, message: &str) {
        let text = format!("{what:7} {message}");
        if let Some((_, count)) = self.messages.iter_mut().find(|(known, _)| *known == text) {
            *count += 1;
        } else if self.messages.len() < MOST_MESSAGES {
            self.messages.push((text, 1));
        } else {
            self.left_out += 1;
        }
    }

    pub(super) fn add_reply(&mut self, reply: &Letter) {
        let (from, _) = reply.link();
        self.replies.retain(|(party, _)| *party != from);
        self.replies.push((from, format!("last reply: {}", reply.to_string().trim_start())));
    }

    pub(super) fn add_dropped(&mut self, letter: &Letter) {
        self.add("lost", &letter.heading());
        let call = letter.label();
        if !letter.message.is_reply() && !self.dropped.contains(&call) {
            self.dropped.push(call);
        }
    }

    pub(super) fn add_waiting(&mut self, letters: &[Letter]) {
        for letter in letters {
            self.remark(format!("{:7} {letter}", if letter.is_held { "held" } else { "waits" }));
        }
    }

    pub(super) fn remark(&mut self, text: String) {
        self.remarks.push(text);
    }

    /// Returns the report lines of a failed command: the latest replies and the dropped calls.
    pub(super) fn evidence(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.replies.iter().map(|(_, text)| text.clone()));
        if !self.dropped.is_empty() {
            lines.push(format!("the scenario dropped these calls: {}", self.dropped.join(", ")));
        }
        lines
    }

    /// Returns the text, and begins anew.
    pub(super) fn take(&mut self) -> Vec<String> {
        let Transcript { messages, left_out, remarks, .. } = std::mem::take(self);
        let mut lines = Vec::new();
        for (text, count) in messages {
            lines.push(if count > 1 { format!("{text} ({count} times)") } else { text });
        }
        if left_out > 0 {
            lines.push(format!("... and {left_out} more messages"));
        }
        lines.extend(remarks);
        lines
    }
}
