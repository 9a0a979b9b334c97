//! Counts the points at which a test can inject a fault, and starts and ends the planned faults.

use std::ops::Range;

use labrt::stall::{self, StallPoint};
use labrt::time::{self, Duration};

use super::late_copies::{self, AnsweredRequest};
use super::{BRIEF_FAULT_DURATION, Injection, MAX_DURATION};
use crate::faults::fault_log::{Incident, IncidentKind};
use crate::faults::held_messages::Trigger;
use crate::faults::{Class, Crashes, Fault, Faults, Kind, Parties};
use crate::run::context::Context;
use crate::run::options::{RunOptions, TrialBudget};

/// A moment at which a fault can happen.
#[derive(Clone, Copy)]
pub(in crate::faults) enum Point<'a> {
    /// A thread is about to lock, to use an atomic, to send or to start.
    Thread(&'a StallPoint),
    /// A request or a reply is about to leave `from`. `None` stands for a client.
    Message { is_request: bool, method: &'a str, bytes: u64, from: Party, to: Party },
    /// A server is about to save.
    Save(usize),
}

type Party = Option<usize>;

impl Point<'_> {
    fn possible_faults(&self) -> &'static [Kind] {
        use Kind::*;
        match self {
            Point::Thread(_) => &[Stall],
            Point::Message { is_request: true, .. } => {
                &[LostRequests, HeldRequests, Late, Doubled, OneWay, Deaf, Crash, Death]
            }
            Point::Message { is_request: false, .. } => {
                &[LostReplies, HeldReplies, HeldCopies, Repeated, OneWay, CrashAfterReply, Death]
            }
            Point::Save(_) => &[CrashBeforeSave, CrashAfterSave],
        }
    }

    pub(super) fn acting_party(&self) -> Party {
        match *self {
            Point::Thread(stop) => stop.server,
            Point::Message { from, .. } => from,
            Point::Save(server) => Some(server),
        }
    }

    /// Describes the effect of a fault at this point.
    fn describe(&self, kind: Kind) -> String {
        let name = |party: Party| party.map_or("a client".to_owned(), |id| format!("S{id}"));
        let who = name(self.acting_party());
        let (is_request, method, to) = match *self {
            Point::Thread(StallPoint { site, .. }) => {
                return format!("a thread of {who} stalls before {}", labrt::file_and_line(site));
            }
            Point::Save(_) if kind == Kind::CrashAfterSave => {
                return format!("{who} crashes right after a save");
            }
            Point::Save(_) => return format!("{who} crashes right before a save"),
            Point::Message { is_request, method, to, .. } => (is_request, method, name(to)),
        };
        let message = match is_request {
            true => format!("the request {method} of {who} to {to}"),
            false => format!("the reply of {who} to {method} of {to}"),
        };
        let side = if is_request { "before" } else { "after" };
        match kind {
            Kind::LostRequests | Kind::LostReplies => format!("{message} is lost"),
            Kind::HeldRequests | Kind::HeldReplies => format!("{message} is held"),
            Kind::Late => format!("{message} is held, and its call fails"),
            Kind::Doubled => format!("{message} arrives twice"),
            Kind::HeldCopies => format!("a copy of the request {method} of {to} to {who} is held"),
            Kind::Repeated => {
                format!("a copy of each request {method} arrives when the fault ends")
            }
            Kind::OneWay => format!("no message gets from {who} to {to}"),
            Kind::Deaf => format!("{who} cannot call {to}"),
            Kind::Death => format!("{who} stops forever, right {side} {message}"),
            _ => format!("{who} crashes right {side} {message}"),
        }
    }
}

/// The faults and targets that a test allows.
pub(in crate::faults) struct Scope {
    pub(in crate::faults) context: Context,
    pub(in crate::faults) kinds: Vec<Kind>,
    /// The parties that a fault may hit.
    pub(in crate::faults) victims: Parties,
    /// The ids of the servers of each cluster.
    pub(in crate::faults) clusters: Vec<(Range<usize>, Crashes)>,
}

impl Scope {
    /// Returns whether a point is a message between two servers of one cluster.
    pub(in crate::faults) fn is_intra_cluster(&self, point: &Point<'_>) -> bool {
        let Point::Message { from: Some(from), to: Some(to), .. } = point else { return false };
        self.clusters.iter().any(|(ids, _)| ids.contains(from) && ids.contains(to))
    }

    /// Returns whether the rules of the lab allow this fault at this point.
    fn allows(&self, kind: Kind, point: &Point<'_>, faults: &Faults) -> bool {
        let party = point.acting_party();
        let is_victim = |party| self.victims.has(party);
        let is_down = |id| faults.machine(id).is_some_and(|machine| machine.has_failed());
        let has_crashes = |wanted| {
            let mut groups = self.clusters.iter().filter(|(_, crashes)| *crashes == wanted);
            let id = party.filter(|_| is_victim(party))?;
            groups.find(|(ids, _)| ids.contains(&id)).map(|(ids, _)| ids.clone())
        };
        let fits = match (kind.class(), *point) {
            (Class::Restarts, _) => has_crashes(Crashes::Restart).is_some(),
            (Class::Deaths, _) => has_crashes(Crashes::Minority).is_some_and(|ids| {
                2 * (ids.clone().filter(|&id| is_down(id)).count() + 1) < ids.len()
            }),
            (_, Point::Message { from, to, .. }) if matches!(kind, Kind::OneWay | Kind::Deaf) => {
                from != to && [from, to].iter().all(|&end| end.is_some() && is_victim(end))
            }
            (_, Point::Message { is_request, from, to, .. }) => {
                let (caller, called) = if is_request { (from, to) } else { (to, from) };
                is_victim(called) && (caller.is_some() || is_victim(caller))
            }
            (_, Point::Thread(stop)) => is_victim(party) && !labrt::is_framework(stop.site.file()),
            (_, Point::Save(_)) => false,
        };
        fits && self.kinds.contains(&kind) && !party.is_some_and(is_down)
    }
}

pub(in crate::faults) struct ActiveWorkload {
    scope: Scope,
    point_count: u64,
    /// The faults that end at a later step.
    ongoing: Vec<OngoingFault>,
    missed_situation: bool,
}

struct OngoingFault {
    name: String,
    steps_left: usize,
    expires_at: Duration,
    resource: HeldResource,
}

/// What a lasting fault must release.
enum HeldResource {
    Thread(u32),
    LinkCut(Fault),
    /// [`HeldMessages`](crate::faults::held_messages::HeldMessages) counts the steps for it.
    Message,
    /// The requests of a method since the fault began.
    Copies(String, Vec<AnsweredRequest>),
}

impl Injection {
    pub(in crate::faults) fn max_duration(&self) -> Duration {
        if self.duration_steps == 0 { BRIEF_FAULT_DURATION } else { MAX_DURATION }
    }
}

impl Kind {
    /// Returns whether this kind has a duration when injected systematically.
    pub(super) fn has_duration(self) -> bool {
        use Kind::{Deaf, HeldCopies, HeldReplies, HeldRequests, Late, OneWay, Stall};
        matches!(self, Stall | HeldRequests | HeldReplies | HeldCopies | Late | OneWay | Deaf)
    }
}

impl Faults {
    pub(super) fn begin_workload(&self, scope: Scope, runs: u64) {
        let earlier = scope.context.cases().trial.with(|trial| trial.run_budget.replace(runs));
        assert!(earlier.is_none(), "a test has one sweep");
        // In real time, the numbering of points differs between runs.
        if labrt::clock() == labrt::Clock::Virtual {
            let active = ActiveWorkload {
                scope,
                point_count: 0,
                ongoing: Vec::new(),
                missed_situation: false,
            };
            self.0.workload.with(|workload| *workload = Some(active));
            self.sync_thread_faults();
        }
    }

    /// Adds a leader restart as a final step. Returns whether this run has copies waiting for it.
    pub(super) fn add_restart_step(&self) -> bool {
        self.0.workload.with(|workload| {
            let Some(ActiveWorkload { scope, ongoing, .. }) = workload else { return false };
            scope.context.cases().trial.with(|trial| trial.candidates.has_restart = true);
            ongoing.iter().any(|fault| matches!(fault.resource, HeldResource::Copies(..)))
        })
    }

    /// Keeps the request of a reply, if this run repeats its method.
    pub(in crate::faults) fn save_for_resend(
        &self,
        reply: Point<'_>,
        request: impl Fn() -> AnsweredRequest,
    ) {
        self.0.workload.with(|workload| {
            let Some(ActiveWorkload { scope, ongoing, .. }) = workload else { return };
            for fault in ongoing {
                if let HeldResource::Copies(repeated, requests) = &mut fault.resource
                    && matches!(reply, Point::Message { method, .. } if method == repeated)
                    && scope.allows(Kind::Repeated, &reply, self)
                {
                    requests.push(request());
                }
            }
        });
    }

    pub(super) fn end_workload(&self) {
        drop(self.0.workload.with(Option::take));
        self.sync_thread_faults();
    }

    /// Returns whether the workload has had no fault so far, and has missed no situation.
    pub(super) fn expects_situations(&self) -> bool {
        let context = self.0.workload.with(|workload| {
            let active = workload.as_ref().filter(|active| !active.missed_situation)?;
            Some(active.scope.context.clone())
        });
        context.is_some_and(|it| it.cases().trial.with(|trial| trial.injected_count == 0))
    }

    /// Reports the first situation that a run without faults misses. The later ones depend on it.
    #[track_caller]
    pub(super) fn report_missed_situation(&self, situation: &str) {
        let is_expected = self.expects_situations();
        let context = self.0.workload.with(|workload| {
            let active = workload.as_mut()?;
            active.missed_situation = true;
            Some(active.scope.context.clone())
        });
        let Some(context) = context.filter(|_| is_expected) else { return };
        let text = format!("even without faults, the test never observed that {situation}");
        if let Some(TrialBudget::FaultFree) = RunOptions::trial_budget() {
            crate::fail!(NoProgress { waiting: situation }, "{text}");
        }
        context.warn(&format!("{text}. Your code may be correct, but this test checks less of it"));
    }

    /// Ends the faults that wait for this workload step. Returns whether it sent late copies.
    pub(super) fn advance_step(&self, state: &str) -> bool {
        let now = time::peek();
        let ended = self.0.workload.with(|workload| {
            let ActiveWorkload { scope, ongoing, .. } = workload.as_mut()?;
            scope.context.cases().trial.with(|trial| trial.candidates.record_step(now));
            ongoing.iter_mut().for_each(|fault| fault.steps_left -= 1);
            let ended = Vec::from_iter(ongoing.extract_if(.., |fault| fault.steps_left == 0));
            Some((scope.context.clone(), ended))
        });
        let Some((context, ended)) = ended else { return false };
        let has_copies =
            ended.iter().any(|fault| matches!(fault.resource, HeldResource::Copies(..)));
        for OngoingFault { name, resource, .. } in
            ended.into_iter().filter(|fault| now < fault.expires_at)
        {
            context.log_incident(Incident::now(IncidentKind::Reached {
                name,
                state: state.to_owned(),
            }));
            match resource {
                HeldResource::Thread(thread) => stall::release_thread(thread),
                HeldResource::LinkCut(cut) => self.retain(|active| active.fault != cut),
                HeldResource::Message => {}
                HeldResource::Copies(_, requests) => late_copies::deliver(requests),
            }
        }
        self.0.held.signal(Trigger::Step);
        has_copies
    }

    /// Counts a point, and returns the fault planned for it. Applies a link cut itself; the caller
    /// applies all other faults.
    pub(in crate::faults) fn visit_point(&self, point: Point<'_>) -> Option<Injection> {
        self.watch_message(point);
        let (injection, cut) = self.0.workload.with(|workload| {
            let active = workload.as_mut()?;
            let (injection, name) = active.visit_point(&point, self)?;
            Some((injection, active.begin_fault(injection, name, &point)))
        })?;
        self.record_hit(injection.kind);
        cut.inspect(|&cut| self.inject(cut, injection.max_duration()));
        Some(injection)
    }
}

impl ActiveWorkload {
    /// Records a point as a candidate, or returns its planned fault and that fault's name.
    fn visit_point(&mut self, point: &Point<'_>, faults: &Faults) -> Option<(Injection, String)> {
        let number = self.point_count;
        self.point_count += 1;
        let is_allowed = |kind: &Kind| self.scope.allows(*kind, point, faults);
        let kinds = point.possible_faults().iter().copied();
        self.scope.context.cases().trial.with(|trial| {
            let Some(&next) = trial.faults.get(trial.injected_count) else {
                if trial.collects_candidates {
                    trial.candidates.add(number, point, kinds.filter(is_allowed), &self.scope);
                }
                return None;
            };
            // If the code has changed since the edit was printed, this may be any other point.
            if next.point != number || !kinds.filter(is_allowed).any(|kind| kind == next.kind) {
                return None;
            }
            trial.injected_count += 1;
            let name = match trial.faults.len() {
                1 => "a fault".to_owned(),
                _ => format!("fault {}", trial.injected_count),
            };
            Some((next, name))
        })
    }

    /// Logs a fault and schedules its end. Returns it if it cuts a link.
    fn begin_fault(
        &mut self,
        injection: Injection,
        name: String,
        point: &Point<'_>,
    ) -> Option<Fault> {
        let Injection { kind, duration_steps: steps_left, .. } = injection;
        let now = time::peek();
        let mut text = point.describe(kind);
        if kind.has_duration() && steps_left == 0 {
            text.push_str(&format!(", for {BRIEF_FAULT_DURATION:?}"));
        }
        self.scope
            .context
            .log_incident(Incident::now(IncidentKind::Sweep { name: name.clone(), text }));
        let resource = match (kind, *point) {
            (_, Point::Thread(stop)) => HeldResource::Thread(stop.thread),
            (Kind::OneWay | Kind::Deaf, Point::Message { from: Some(from), to: Some(to), .. }) => {
                HeldResource::LinkCut(kind.of(to).against(from))
            }
            (Kind::Repeated, Point::Message { method, .. }) => {
                HeldResource::Copies(method.to_owned(), Vec::new())
            }
            _ => HeldResource::Message,
        };
        let cut = if let HeldResource::LinkCut(cut) = resource { Some(cut) } else { None };
        if steps_left > 0 {
            // Late copies expire one by one.
            let expires_at =
                if kind == Kind::Repeated { Duration::MAX } else { now + MAX_DURATION };
            self.ongoing.push(OngoingFault { name, steps_left, expires_at, resource });
        } else {
            self.scope.context.log_incident(Incident::now(IncidentKind::Heal));
        }
        cut
    }
}
