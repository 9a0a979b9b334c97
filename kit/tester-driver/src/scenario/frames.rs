//! Records a scenario as [frames](record::frame), without any effect on the run.

use labrt::clocks;
use labrt::time::Duration;
use record::frame::{FIRST_LINE, Frame, Message, OMIT_PRIVATE, Party, Stop, Waiting};

use super::controller::Stage;
use super::painter::{PartyReader, blank_party, shorten};
use super::participants::name;
use super::pending_messages::Envelope;
use tester_core::ms;
use tester_core::run::locks::Shared;

/// Reading the parties is slow, and they seldom change unless a message is sent or arrives. Without
/// such a message, they are read only this often.
const IDLE_READ_INTERVAL: Duration = ms(50);

/// After this much output, a line gets only its last frame.
const MAX_BYTES_PER_LINE: usize = 8 << 20;

/// Prints the frames that `lab play` has asked for. The default recorder does nothing.
#[derive(Default)]
pub(super) struct FrameRecorder {
    first_line: Option<usize>,
    pub(super) omits_private: bool,
    state: Shared<State>,
}

#[derive(Default)]
struct State {
    /// Whether the current line gets frames.
    is_active: bool,
    reader: Option<PartyReader>,
    ids: Vec<usize>,
    is_down: Vec<bool>,
    /// The time of each party. After a failure, the simulator can no longer be asked.
    clocks: Vec<Duration>,
    /// The parties as the earlier frames show them.
    shown: Vec<Party>,
    /// The next frame. Its `waiting` is sorted by id, and outlasts the queue if the test panics.
    next: Frame,
    has_moved: bool,
    line_time: Duration,
    time_since_read: Duration,
    line_bytes: usize,
    /// The subjects of the test's warnings so far.
    warned_about: Vec<String>,
    /// The label and the client of each thread that has begun an operation.
    client_threads: Vec<(String, usize)>,
}

impl FrameRecorder {
    pub(super) fn from_env() -> Self {
        FrameRecorder {
            first_line: std::env::var(FIRST_LINE).ok().and_then(|line| line.parse().ok()),
            omits_private: std::env::var_os(OMIT_PRIVATE).is_some(),
            state: Shared::default(),
        }
    }

    /// Sets the parties to show. `reader` runs only if there will be frames.
    pub(super) fn watch(&self, ids: Vec<usize>, reader: &dyn Fn() -> PartyReader) {
        let reader = self.first_line.map(|_| reader());
        self.state.with(|state| {
            state.shown.resize(ids.len(), Party::default());
            state.clocks.resize(ids.len(), Duration::ZERO);
            state.ids = ids;
            state.reader = reader;
        });
    }

    pub(super) fn begin_line(&self, number: usize) {
        self.state.with(|state| {
            // These belong to earlier lines, which had no frames.
            state.take_warnings();
            state.is_active = self.first_line.is_some_and(|first| number >= first);
            state.line_time = Duration::ZERO;
            state.time_since_read = IDLE_READ_INTERVAL;
            state.line_bytes = 0;
        });
    }

    /// Notes that the calling thread works for a client. labrt knows only the threads of servers.
    pub(super) fn add_client_thread(&self, client: usize) {
        self.state.with(|state| state.client_threads.push((labrt::thread::label(), client)));
    }

    pub(super) fn client_of(&self, thread: &str) -> Option<usize> {
        self.state.with(|state| Some(state.client_threads.iter().find(|it| it.0 == thread)?.1))
    }

    pub(super) fn add_time(&self, time: Duration) {
        self.if_active(|state| {
            state.line_time += time;
            state.time_since_read += time;
        });
    }

    pub(super) fn add_remark(&self, text: &str) {
        self.if_active(|state| state.next.remarks.push(text.to_owned()));
    }

    pub(super) fn add_warning(&self, text: &str) {
        self.if_active(|state| state.next.warnings.push(text.to_owned()));
    }

    /// Describes a message before its delivery or loss consumes it.
    pub(super) fn add_message(&self, envelope: &Envelope) {
        self.if_active(|state| {
            if state.line_bytes <= MAX_BYTES_PER_LINE {
                state.update_message(envelope, false);
            }
        });
    }

    pub(super) fn remove_message(&self, id: u64, has_arrived: bool) {
        self.if_active(|State { next, .. }| {
            if let Ok(index) = next.waiting.binary_search_by_key(&id, |it| it.id) {
                next.waiting.remove(index);
                if has_arrived { next.arrived.push(id) } else { next.lost.push(id) }
            }
        });
    }

    /// Prints the state before a line, if there has been no frame yet.
    pub(super) fn capture_first(&self, stage: &Stage) {
        if self.if_active(|state| state.shown[0].name.is_empty()) == Some(true) {
            self.capture_step(stage);
        }
    }

    /// Prints a frame inside a line, if anything has changed.
    pub(super) fn capture_step(&self, stage: &Stage) {
        if self.if_active(|state| state.line_bytes <= MAX_BYTES_PER_LINE) != Some(true) {
            return;
        }
        self.read_stage(stage);
        if self.state.with(|it| it.has_traffic() || it.time_since_read >= IDLE_READ_INTERVAL) {
            self.read_parties();
        }
        if self.state.with(|it| it.has_traffic() || it.has_moved || !it.next.parties.is_empty()) {
            self.print(None);
        }
    }

    /// Prints the last frame of a line.
    pub(super) fn end_line(&self, stage: &Stage) {
        self.read_stage(stage);
        self.read_parties();
        self.print(None);
    }

    /// Adds the clocks, the messages and the partition to the next frame.
    pub(super) fn read_stage(&self, stage: &Stage) {
        self.if_active(|state| {
            state.is_down = stage.is_down.get();
            state.clocks = state.ids.iter().map(|&id| clocks::peek_of(id)).collect();
            state.next.partition = stage.groups();
            stage.queue.with(|queue| {
                for envelope in &queue.envelopes {
                    let is_down = state.is_down.get(envelope.route().1) == Some(&true);
                    state.update_message(envelope, is_down || stage.crosses_partition(envelope));
                }
            });
        });
    }

    /// Adds the changed parties to the next frame.
    pub(super) fn read_parties(&self) {
        // The lab's code runs without the lock. If it loops forever, the watchdog prints a frame.
        let inputs = self.if_active(|it| (it.reader.clone(), it.ids.clone(), it.is_down.clone()));
        let Some((Some(reader), ids, is_down)) = inputs else { return };
        for (index, &id) in ids.iter().enumerate() {
            let now = self.state.with(|state| state.clocks[index]);
            if let Some(mut party) = reader.read(id, is_down.get(id) == Some(&true), now) {
                if !self.omits_private {
                    reader.add_fields(id, &mut party, now);
                }
                self.state.with(|state| state.update_party(index, party));
            }
        }
        self.state.with(|state| state.time_since_read = Duration::ZERO);
    }

    /// Prints the next frame.
    pub(super) fn print(&self, stop: Option<Stop>) {
        let Some(mut frame) = self.if_active(State::take_frame) else { return };
        frame.stop = stop;
        if self.omits_private {
            frame.warnings.clear();
        }
        let line = frame.line();
        self.state.with(|state| state.line_bytes += line.len());
        printing::raw_to_stderr(&line);
    }

    fn if_active<R>(&self, access: impl FnOnce(&mut State) -> R) -> Option<R> {
        self.first_line?;
        self.state.with(|state| state.is_active.then(|| access(state)))
    }
}

impl State {
    fn has_traffic(&self) -> bool {
        !(self.next.sent.is_empty() && self.next.arrived.is_empty() && self.next.lost.is_empty())
    }

    fn update_message(&mut self, envelope: &Envelope, is_blocked: bool) {
        let Envelope { id, number, age, is_held, .. } = *envelope;
        let waiting = Waiting { id, number, age_ms: age.as_millis() as u64, is_held, is_blocked };
        match self.next.waiting.binary_search_by_key(&id, |it| it.id) {
            Ok(index) => {
                self.has_moved |= self.next.waiting[index] != waiting;
                self.next.waiting[index] = waiting;
            }
            Err(index) => {
                self.next.waiting.insert(index, waiting);
                self.next.sent.push(describe(envelope));
            }
        }
    }

    fn update_party(&mut self, index: usize, mut party: Party) {
        if party == self.shown[index] {
            return;
        }
        let before = std::mem::replace(&mut self.shown[index], party.clone());
        party.log_offset = before.log.iter().zip(&party.log).take_while(|(a, b)| a == b).count();
        party.log = party.log.split_off(party.log_offset);
        self.next.parties.push(party);
    }

    /// Returns the test's warnings about new subjects.
    fn take_warnings(&mut self) -> Vec<String> {
        let mut texts = Vec::new();
        let Some(reader) = &self.reader else { return texts };
        for warning in reader.context.state().warnings.get() {
            if !self.warned_about.contains(&warning.subject) {
                self.warned_about.push(warning.subject);
                texts.push(warning.text);
            }
        }
        texts
    }

    fn take_frame(&mut self) -> Frame {
        // The first frame has all parties, even if a constructor has panicked.
        for index in 0..self.ids.len() {
            if self.shown[index].name.is_empty() {
                self.update_party(index, blank_party(self.ids[index]));
            }
        }
        let mut frame = std::mem::take(&mut self.next);
        self.next.waiting = frame.waiting.clone();
        self.next.partition = frame.partition.clone();
        self.has_moved = false;
        frame.ms = self.line_time.as_millis() as u64;
        frame.clocks_ms = self.clocks.iter().map(|time| time.as_millis() as u64).collect();
        frame.warnings.append(&mut self.take_warnings());
        if self.line_bytes > MAX_BYTES_PER_LINE {
            frame.remarks.push("this line has too many steps, so the picture skips some".into());
        }
        frame
    }
}

fn describe(envelope: &Envelope) -> Message {
    let (from, to) = envelope.route();
    let text = story::message(envelope.message.content().unwrap_or_default());
    let is_reply = envelope.message.is_reply();
    Message {
        id: envelope.id,
        from: name(from),
        to: name(to),
        method: envelope.method(),
        is_reply,
        is_rejection: is_reply && story::rejection(&text).is_some(),
        fields: shorten(record::payload_text::fields(&text)),
    }
}

#[cfg(test)]
mod tests;
