//! Keeps the events with lasting effects when the start of a long trace is dropped.

const TOPICS: [&str; 5] = ["faults", "roles", "logs", "states", "operations"];

const MAX_BYTES_PER_TOPIC: usize = 1 << 20;

/// Decides which events to keep. A topic is kept entirely or not at all, because a crash without
/// its restart would mislead.
#[derive(Debug, Default)]
pub struct Outline {
    bytes: [usize; TOPICS.len()],
    overflow_times: [Option<u64>; TOPICS.len()],
}

impl Outline {
    /// Counts an event at the time `t`, whose line has this many bytes. Returns whether it has room.
    pub fn add(&mut self, kind: &str, t: u64, bytes: usize) -> bool {
        let Some(topic) = topic(kind) else { return false };
        self.bytes[topic] += bytes;
        if self.bytes[topic] > MAX_BYTES_PER_TOPIC {
            self.overflow_times[topic].get_or_insert(t);
        }
        self.overflow_times[topic].is_none()
    }

    /// Returns whether the events of this kind remain if the trace is cut at the time `until`.
    pub fn has(&self, kind: &str, until: u64) -> bool {
        topic(kind).is_some_and(|topic| self.is_complete(topic, until))
    }

    /// Returns the topics that do not remain if the trace is cut at the time `until`.
    pub fn missing(&self, until: u64) -> Vec<&'static str> {
        (0..TOPICS.len()).filter(|&at| !self.is_complete(at, until)).map(|at| TOPICS[at]).collect()
    }

    fn is_complete(&self, topic: usize, until: u64) -> bool {
        self.overflow_times[topic].is_none_or(|t| t >= until)
    }
}

/// Returns the index in [`TOPICS`] for an event kind.
fn topic(kind: &str) -> Option<usize> {
    Some(match kind {
        "boot" | "name" | "crash" | "kill" | "machine_fails" | "connect" | "disconnect" => 0,
        "partition" | "fault_begin" | "fault_end" | "fault_reliable" | "fault_deaf" => 0,
        "fault_server_reliable" | "fault_long_delays" | "fault_long_reordering" => 0,
        "role" | "view_role" => 1,
        "start" | "save" | "commit" | "apply" | "snapshot" | "install" => 2,
        "view_entries" | "view_snapshot" | "view_commit" => 2,
        "state" => 3,
        "operation" | "action" | "result" | "lock" | "unlock" | "job" => 4,
        _ => return None,
    })
}
