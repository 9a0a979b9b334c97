//! The points of a scene: counts them, and says which faults fit.

use std::ops::Range;

use labrt::stall::{self, Stop};
use labrt::time::{self, Duration};

use super::copies::{self, Answered};
use super::{Injection, LONGEST, MOMENT};
use crate::faults::fault_log::{Incident, IncidentKind};
use crate::faults::held::Trigger;
use crate::faults::{Class, Crashes, Fault, Faults, Kind, Parties};
use crate::run::context::Context;
use crate::run::options::{RunOptions, Runs};

/// A moment at which a fault can happen.
#[derive(Clone, Copy)]
pub(in crate::faults) enum Point<'a> {
    /// A thread is about to lock, to use an atomic, to send or to start.
    Stop(&'a Stop),
    /// A request or a reply is about to leave `from`. `None` stands for a client.
    Message { is_request: bool, method: &'a str, bytes: u64, from: Party, to: Party },
    /// A server is about to save.
    Save(usize),
}

type Party = Option<usize>;

impl Point<'_> {
    /// Returns the faults that can happen here.
    fn kinds(&self) -> &'static [Kind] {
        use Kind::*;
        match self {
            Point::Stop(_) => &[Stall],
            Point::Message { is_request: true, .. } => {
                &[LostRequests, HeldRequests, Late, Doubled, OneWay, Deaf, Crash, Death]
            }
            Point::Message { is_request: false, .. } => {
                &[LostReplies, HeldReplies, HeldCopies, Repeated, OneWay, CrashAfterReply, Death]
            }
            Point::Save(_) => &[CrashBeforeSave, CrashAfterSave],
        }
    }

    /// Returns the party that acts.
    pub(super) fn party(&self) -> Party {
        match *self {
            Point::Stop(stop) => stop.server,
            Point::Message { from, .. } => from,
            Point::Save(server) => Some(server),
        }
    }

    /// Says what a fault does here.
    fn describe(&self, kind: Kind) -> String {
        let name = |party: Party| party.map_or("a client".to_owned(), |id| format!("S{id}"));
        let who = name(self.party());
        let (is_request, method, to) = match *self {
            Point::Stop(Stop { site, .. }) => {
                let file = printing::with_slashes(site.file());
                return format!("a thread of {who} stalls before {file}:{}", site.line());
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

/// What the walk of a sweep allows.
pub(in crate::faults) struct Scope {
    pub(in crate::faults) context: Context,
    pub(in crate::faults) kinds: Vec<Kind>,
    /// The parties that a fault may hit.
    pub(in crate::faults) victims: Parties,
    /// The ids of the servers of each cluster.
    pub(in crate::faults) groups: Vec<(Range<usize>, Crashes)>,
}

impl Scope {
    /// Returns whether a point is a message between two servers of one cluster.
    pub(super) fn is_inside(&self, point: &Point<'_>) -> bool {
        let Point::Message { from: Some(from), to: Some(to), .. } = point else { return false };
        self.groups.iter().any(|(ids, _)| ids.contains(from) && ids.contains(to))
    }

    /// Returns whether the rules of the lab allow this fault at this point.
    fn allows(&self, kind: Kind, point: &Point<'_>, faults: &Faults) -> bool {
        let party = point.party();
        let is_victim = |party| self.victims.has(party);
        let is_down = |id| faults.machine(id).is_some_and(|machine| machine.has_failed());
        let has_crashes = |wanted| {
            let mut groups = self.groups.iter().filter(|(_, crashes)| *crashes == wanted);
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
            (_, Point::Stop(stop)) => is_victim(party) && !labrt::is_framework(stop.site.file()),
            (_, Point::Save(_)) => false,
        };
        fits && self.kinds.contains(&kind) && !party.is_some_and(is_down)
    }
}

/// A scene in progress.
pub(in crate::faults) struct Playing {
    scope: Scope,
    /// The number of points so far.
    points: u64,
    /// The faults that wait for the scene to move on.
    lasting: Vec<Lasting>,
    /// Whether the scene has missed a situation.
    has_missed: bool,
}

struct Lasting {
    /// What the report calls the fault.
    name: String,
    /// How often the scene must still move on.
    steps: usize,
    /// When the fault ends in any case.
    until: Duration,
    holds: Holds,
}

/// What a lasting fault must release.
enum Holds {
    Thread(u32),
    Cut(Fault),
    /// [`Held`](crate::faults::held::Held) counts the steps for it.
    Message,
    /// The requests of a method since the fault began.
    Copies(String, Vec<Answered>),
}

impl Injection {
    /// Returns how long the fault lasts at most.
    pub(in crate::faults) fn limit(&self) -> Duration {
        if self.steps == 0 { MOMENT } else { LONGEST }
    }
}

impl Kind {
    /// Returns whether a fault of a sweep takes time.
    pub(super) fn lasts(self) -> bool {
        use Kind::{Deaf, HeldCopies, HeldReplies, HeldRequests, Late, OneWay, Stall};
        matches!(self, Stall | HeldRequests | HeldReplies | HeldCopies | Late | OneWay | Deaf)
    }
}

impl Faults {
    pub(super) fn begin_scene(&self, scope: Scope, runs: u64) {
        let earlier = scope.context.trial().with(|trial| trial.runs.replace(runs));
        assert!(earlier.is_none(), "a test has one sweep");
        // In real time, a point has another number in each run.
        if labrt::clock() == labrt::Clock::Virtual {
            let playing = Playing { scope, points: 0, lasting: Vec::new(), has_missed: false };
            self.0.scene.with(|scene| *scene = Some(playing));
            self.watch_threads();
        }
    }

    /// Lists a restart as a step after the scene. Returns whether this run has copies that wait
    /// for it.
    pub(super) fn offer_restart(&self) -> bool {
        self.0.scene.with(|scene| {
            let Some(Playing { scope, lasting, .. }) = scene else { return false };
            scope.context.trial().with(|trial| trial.listing.has_restart = true);
            lasting.iter().any(|fault| matches!(fault.holds, Holds::Copies(..)))
        })
    }

    /// Keeps the request of a reply, if this run repeats its method.
    pub(in crate::faults) fn keep_copy(&self, reply: Point<'_>, request: impl Fn() -> Answered) {
        self.0.scene.with(|scene| {
            let Some(Playing { scope, lasting, .. }) = scene else { return };
            for fault in lasting {
                if let Holds::Copies(repeated, requests) = &mut fault.holds
                    && matches!(reply, Point::Message { method, .. } if method == repeated)
                    && scope.allows(Kind::Repeated, &reply, self)
                {
                    requests.push(request());
                }
            }
        });
    }

    pub(super) fn end_scene(&self) {
        drop(self.0.scene.with(Option::take));
        self.watch_threads();
    }

    /// Reports the first situation that a run without faults misses. The later ones depend on it.
    #[track_caller]
    pub(super) fn miss(&self, situation: &str) {
        let context = self.0.scene.with(|scene| {
            let playing = scene.as_mut().filter(|playing| !playing.has_missed)?;
            playing.has_missed = true;
            Some(playing.scope.context.clone())
        });
        let Some(context) = context else { return };
        if context.trial().with(|trial| trial.injected > 0) {
            return;
        }
        let text = format!("even without faults, the test never observed that {situation}");
        if let Some(Runs::Scene) = RunOptions::sweep_runs() {
            crate::fail!(NoProgress { waiting: situation }, "{text}");
        }
        context.warn(&format!("{text}. Your code may be correct, but this test checks less of it"));
    }

    /// Ends the faults that wait for this step of the scene. Returns whether it sent late copies.
    pub(super) fn reach(&self, state: &str) -> bool {
        let now = time::peek();
        let ended = self.0.scene.with(|scene| {
            let Playing { scope, lasting, .. } = scene.as_mut()?;
            scope.context.trial().with(|trial| trial.listing.step(now));
            lasting.iter_mut().for_each(|fault| fault.steps -= 1);
            let ended = Vec::from_iter(lasting.extract_if(.., |fault| fault.steps == 0));
            Some((scope.context.clone(), ended))
        });
        let Some((context, ended)) = ended else { return false };
        let has_copies = ended.iter().any(|fault| matches!(fault.holds, Holds::Copies(..)));
        for Lasting { name, holds, .. } in ended.into_iter().filter(|fault| now < fault.until) {
            context.note(Incident::now(IncidentKind::Reached { name, state: state.to_owned() }));
            match holds {
                Holds::Thread(thread) => stall::release_thread(thread),
                Holds::Cut(cut) => self.retain(|active| active.fault != cut),
                Holds::Message => {}
                Holds::Copies(_, requests) => copies::deliver(requests),
            }
        }
        self.0.held.signal(Trigger::Step);
        has_copies
    }

    /// Counts a point, and returns the fault that this run has there. A cut has begun then.
    /// The caller gives all other faults their effect.
    pub(in crate::faults) fn pass(&self, point: Point<'_>) -> Option<Injection> {
        let (injection, cut) = self.0.scene.with(|scene| {
            let playing = scene.as_mut()?;
            let (injection, name) = playing.pass(&point, self)?;
            Some((injection, playing.begin(injection, name, &point)))
        })?;
        self.cover(injection.kind);
        cut.inspect(|&cut| self.inject(cut, injection.limit()));
        Some(injection)
    }
}

impl Playing {
    /// Lists a point, or returns its fault and the fault's name.
    fn pass(&mut self, point: &Point<'_>, faults: &Faults) -> Option<(Injection, String)> {
        let number = self.points;
        self.points += 1;
        let is_allowed = |kind: &Kind| self.scope.allows(*kind, point, faults);
        let kinds = point.kinds().iter().copied();
        self.scope.context.trial().with(|trial| {
            let Some(&next) = trial.faults.get(trial.injected) else {
                if trial.lists {
                    trial.listing.add(number, point, kinds.filter(is_allowed), &self.scope);
                }
                return None;
            };
            // If the code has changed since the edit was printed, this may be any other point.
            if next.point != number || !kinds.filter(is_allowed).any(|kind| kind == next.kind) {
                return None;
            }
            trial.injected += 1;
            let name = match trial.faults.len() {
                1 => "the fault".to_owned(),
                _ => format!("fault {}", trial.injected),
            };
            Some((next, name))
        })
    }

    /// Notes a fault for the report, and for its end. Returns it if it is a cut.
    fn begin(&mut self, injection: Injection, name: String, point: &Point<'_>) -> Option<Fault> {
        let Injection { kind, steps, .. } = injection;
        let now = time::peek();
        let mut text = point.describe(kind);
        if kind.lasts() && steps == 0 {
            text.push_str(&format!(", for {MOMENT:?}"));
        }
        self.scope.context.note(Incident::now(IncidentKind::Sweep { name: name.clone(), text }));
        let holds = match (kind, *point) {
            (_, Point::Stop(stop)) => Holds::Thread(stop.thread),
            (Kind::OneWay | Kind::Deaf, Point::Message { from: Some(from), to: Some(to), .. }) => {
                Holds::Cut(kind.of(to).against(from))
            }
            (Kind::Repeated, Point::Message { method, .. }) => {
                Holds::Copies(method.to_owned(), Vec::new())
            }
            _ => Holds::Message,
        };
        let cut = if let Holds::Cut(cut) = holds { Some(cut) } else { None };
        if steps > 0 {
            // Late copies expire one by one.
            let until = if kind == Kind::Repeated { Duration::MAX } else { now + LONGEST };
            self.lasting.push(Lasting { name, steps, until, holds });
        } else {
            self.scope.context.note(Incident::now(IncidentKind::Heal));
        }
        cut
    }
}
