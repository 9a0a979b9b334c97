//! Records each server's state changes during a replay. The states come from
//! [`Node::describe`](crate::Node::describe), so this works with any implementation.

mod coverage;

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;

use labrt::time::Duration;
use labrt::trace::{Declared, Event, EventContext, Origin, Recorder};
use record::step::{Step, What};

pub use self::coverage::Coverage;
use crate::replay::steps::{SourceFiles, to_step};
use crate::run::annotations;
use crate::run::budget::Budget;
use crate::run::context::Context;
use crate::run::sampler::StateForm;

labrt::trace_events! {
    /// Under the lock at `site`, the thread has changed the state of a server, which is now `text`.
    /// If `is_mixed`, other steps may have made some of the changes.
    State = "state" { peer: usize, is_mixed: bool }

    /// At the end of the window, a server's view adds `text` to its state.
    FinalView = "final_view" { peer: usize }
}

/// The average cost of sampling once the budget is spent.
const BYTES_PER_STEP: usize = 100;

/// This close to the end of the window, all states are read regardless of cost.
const END_MARGIN: Duration = Duration::from_micros(100);

/// The time range and budget for recording states.
#[derive(Clone, Debug)]
pub struct Window {
    /// The beginning of the period.
    pub from: Duration,
    /// Its end.
    pub until: Duration,
    /// Describing a long log is slow. So every step is sampled only for this many bytes at the
    /// start, and for about as many before the end.
    pub budget_bytes: usize,
    /// Whether a state is also read for each new role, because a page shows both together.
    pub reads_on_role_change: bool,
    /// Whether to record the changes of the leader too.
    pub records_leaders: bool,
    /// The sizes of the saved states that a restart will show.
    pub restart_sizes: Arc<[usize]>,
    /// Set only for a search.
    pub coverage: Option<Arc<Coverage>>,
}

/// A server's last recorded state, and what has happened since.
#[derive(Default)]
struct TrackedState {
    text: String,
    /// The first thread that has written since `text`, and whether there have been other steps.
    unread_write: Option<(u32, bool)>,
    /// The thread and the line of the lock that has hidden the state since `text`.
    blocking_lock: Option<(u32, Option<&'static Location<'static>>)>,
    skipped_writes: usize,
    /// Whether the budget did not allow a reading after the latest write.
    is_over_budget: bool,
    /// The time of the first reading since `text` that found the state locked.
    locked_since: Option<u64>,
    /// Whether `text` is from the end of the window.
    is_final: bool,
}

struct StateRecorder {
    context: Context,
    window: Window,
    servers: BTreeMap<usize, TrackedState>,
    files: SourceFiles,
    write_count: usize,
    budget: Budget,
}

/// Wraps `record` to add state changes.
pub fn recorder(context: Context, window: Window, mut record: Recorder) -> Recorder {
    if window.records_leaders {
        record = super::leader_changes::recorder(context.clone(), record);
    }
    let budget = Budget::new(window.budget_bytes);
    let effect = "states were read only now and then";
    context.report().describe_detail(context.state().servers.sampler.add_budget(&budget, effect));
    let files = SourceFiles::default();
    let mut states =
        StateRecorder { context, window, servers: BTreeMap::new(), files, write_count: 0, budget };
    let end = states.window.until.saturating_sub(END_MARGIN).as_nanos() as u64;
    Box::new(move |moment| {
        if annotations::is_change(moment.event) {
            return states.on_noted_change(moment, &mut record);
        }
        record(moment);
        if states.window.reads_on_role_change
            && matches!(moment.event.kind.name(), "role" | "view_role")
        {
            states.on_role_change(moment, &mut record);
        }
        let kind = moment.event.kind.name();
        if kind == "persist"
            && let Some(Step { what: What::Save { state, .. }, .. }) = to_step(moment)
        {
            states
                .context
                .state()
                .servers
                .values
                .note_save(state as usize, &states.window.restart_sizes);
        }
        // Before the end, `servers_changed_by` and `needing_final_read` ignore all other kinds.
        if moment.event.nanos < end
            && !matches!(kind, "wrote" | "started" | "fault_add_server" | "stopping")
        {
            return;
        }
        let Some(step) = to_step(moment) else { return };
        for peer in states.servers_changed_by(&step) {
            if states.should_read(peer, moment.event) {
                states.record_state(peer, moment, &mut record);
            }
        }
        for peer in states.needing_final_read(&step) {
            states.servers.entry(peer).or_default().unread_write =
                Some((moment.event.thread, true));
            states.record_state(peer, moment, &mut record);
        }
    })
}

impl StateRecorder {
    fn servers_changed_by(&mut self, step: &Step<'_>) -> Vec<usize> {
        match (step.what, step.server) {
            (What::Started { .. } | What::Listen { .. }, Some(server)) => vec![server as usize],
            (What::Wrote, Some(server)) if self.files.is_user_code(step) => vec![server as usize],
            // The test may call any server directly.
            (What::Wrote, None) if self.files.is_user_code(step) => {
                self.servers.keys().copied().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the servers whose state may not be readable after this step.
    #[expect(clippy::disallowed_methods, reason = "a recorder must not use the simulator")]
    fn needing_final_read(&self, step: &Step<'_>) -> Vec<usize> {
        match step.what {
            // A `describe` that panicked now would abort the process.
            _ if std::thread::panicking() => Vec::new(),
            What::Stopping { peer } => vec![peer as usize],
            _ if self.is_at_end(Duration::from_nanos(step.t)) => self
                .servers
                .iter()
                .filter(|(_, tracked)| !tracked.is_final)
                .map(|(&id, _)| id)
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Reads the state of a server with a new role: now, or else when it releases its lock.
    fn on_role_change(&mut self, moment: &EventContext<'_>, record: &mut Recorder) {
        let Some(peer) = moment.server else { return };
        let Some(tracked) = self.servers.get_mut(&peer) else { return };
        tracked.skipped_writes = tracked.text.len();
        if tracked.unread_write.is_some() {
            self.record_state(peer, moment, record);
        }
    }

    /// Reads a state after [`note_change`](crate::note_change), without blaming that call site.
    fn on_noted_change(&mut self, moment: &EventContext<'_>, record: &mut Recorder) {
        if let Some(peer) = moment.server
            && self.should_read(peer, moment.event)
        {
            let event = Event { site: None, ..*moment.event };
            self.record_state(peer, &EventContext { event: &event, ..*moment }, record);
        }
    }

    fn is_at_end(&self, now: Duration) -> bool {
        now.abs_diff(self.window.until) <= END_MARGIN
    }

    /// Notes that a thread may have changed a server, and returns whether to read its state.
    fn should_read(&mut self, peer: usize, event: &Event) -> bool {
        let now = Duration::from_nanos(event.nanos);
        let is_at_end = self.is_at_end(now);
        self.write_count += 1;
        let tracked = self.servers.entry(peer).or_default();
        tracked.skipped_writes += 1;
        let size = tracked.text.len();
        let is_due = is_at_end
            || tracked.skipped_writes * BYTES_PER_STEP > size
            || self.can_afford(peer, size, event.nanos);
        let tracked = self.servers.entry(peer).or_default();
        tracked.is_over_budget |= !is_due;
        if let Some(coverage) = &self.window.coverage {
            if event.nanos < *coverage.range_nanos.start() && !coverage.reserves_budget {
                coverage.last_writes.with(|last| last.insert(peer, self.write_count));
            } else if !is_due && coverage.range_nanos.contains(&event.nanos) {
                coverage.over_budget.with(|servers| servers.insert(peer));
            }
        }
        let (first, is_mixed) = tracked.unread_write.get_or_insert((event.thread, false));
        *is_mixed |= *first != event.thread || !is_due;
        is_due
    }

    fn can_afford(&self, peer: usize, size: usize, nanos: u64) -> bool {
        let now = Duration::from_nanos(nanos);
        let mut until = self.window.until;
        if let Some(focus) = self.focused_coverage() {
            if nanos < *focus.range_nanos.start() {
                return focus.last_writes.with(|last| last.get(&peer) == Some(&self.write_count));
            }
            if focus.range_nanos.contains(&nanos) {
                until = until.min(Duration::from_nanos(*focus.range_nanos.end()));
            }
        }
        let projected =
            (self.write_count * size) as f64 * until.saturating_sub(now).div_duration_f64(now);
        (projected as usize) < self.window.budget_bytes || self.budget.allows(1, || now)
    }

    fn focused_coverage(&self) -> Option<&Coverage> {
        self.window.coverage.as_deref().filter(|coverage| coverage.reserves_budget)
    }

    /// Records the state of a server if it has changed, and once at the end in any case.
    fn record_state(&mut self, peer: usize, moment: &EventContext<'_>, record: &mut Recorder) {
        let nanos = moment.event.nanos;
        let now = Duration::from_nanos(nanos);
        let is_final = self.is_at_end(now);
        if !is_final && !(self.window.from..=self.window.until).contains(&now) {
            return;
        }
        let sampler = &self.context.state().servers.sampler;
        let state = sampler.sample(StateForm::Description, peer, now, || {
            self.context.state().servers.state_of(peer)
        });
        let tracked = self.servers.entry(peer).or_default();
        // Hidden writes belong to a later step only if they were made under that step's lock.
        let lock = match state {
            Some(_) => Some((moment.event.thread, moment.event.site)),
            None => labrt::sync::blocker().map(|(thread, site)| (thread, Some(site))),
        };
        if let Some((_, is_mixed)) = &mut tracked.unread_write {
            *is_mixed |=
                lock.is_none() || tracked.blocking_lock.is_some_and(|known| Some(known) != lock);
        }
        tracked.blocking_lock = lock;
        let is_mixed = tracked.unread_write.is_some_and(|(_, is_mixed)| is_mixed);
        if let Some(coverage) = &self.window.coverage {
            if std::mem::take(&mut tracked.is_over_budget) && coverage.range_nanos.contains(&nanos)
            {
                coverage.over_budget.with(|servers| servers.insert(peer));
            }
            if let (Some(since), Some(text)) = (tracked.locked_since, &state)
                && since <= *coverage.range_nanos.end()
                && nanos >= *coverage.range_nanos.start()
                && is_mixed
                && !tracked.text.is_empty()
                && tracked.text != *text
            {
                coverage.locked_servers.with(|servers| servers.insert(peer));
            }
        }
        let Some(text) = state else {
            // A server that is down or starting has no state either.
            if lock.is_some() {
                tracked.locked_since.get_or_insert(nanos);
            }
            return;
        };
        let size = text.len();
        if tracked.text != text || tracked.is_final != is_final {
            insert(
                State { peer, is_mixed },
                &self.context.state().servers.with_values(&text),
                moment,
                record,
            );
        }
        if is_final
            && let Some(view) = sampler
                .sample(StateForm::View, peer, now, || self.context.state().servers.view_of(peer))
        {
            insert(FinalView { peer }, &view, moment, record);
        }
        *tracked = TrackedState { text, is_final, ..TrackedState::default() };
        if self.focused_coverage().is_none_or(|focus| nanos >= *focus.range_nanos.start()) {
            self.budget.spend(size);
        }
    }
}

/// Records an event with the time, the thread and the call site of `moment`.
fn insert<E: Declared>(new: E, text: &str, moment: &EventContext<'_>, record: &mut Recorder) {
    let event = Event { kind: E::KIND, numbers: new.numbers(), ..*moment.event };
    record(&EventContext { event: &event, origin: Origin::Event, text: Some(text), ..*moment });
}
