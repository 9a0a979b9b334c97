//! Isolates a server right after it has sent a message or saved.
//!
//! Two majorities may have only one server in common, the *witness*. If it forgets what it has told
//! one of them, the other one can contradict the first. Random faults seldom show this, because the
//! next message usually repairs the damage. Here, no message follows: the witness and the rest of
//! its cluster lose contact with the peer that it has worked with, and restart.
//!
//! A *moment* is a message between servers, a save, or a save that the test delays. Each moment of a
//! command is one [case](super::cases::Cases). The cases are the same run up to their
//! moments, so the moments come from the code under test, whatever its calls are named.

use std::collections::BTreeMap;

use labrt::stall::StallPoint;
use labrt::time::{self, Duration};

use super::fault_log::{Incident, IncidentKind};
use super::sweep::{Point, Scope};
use super::{Crashes, Fault, Faults, Kind, Parties, Walk};

/// The most cases of one command.
const MAX_MOMENTS: usize = 200;

/// How long a late save waits. Later requests arrive meanwhile, but few elections begin.
const SAVE_DELAY: Duration = Duration::from_millis(200);

/// The time between two steps of a command.
const STEP_INTERVAL: Duration = Duration::from_millis(30);

/// How long the peer may act on what the witness has told it, and answer its clients. A proposer
/// that calls its peers in turn must first see several calls fail.
const PEER_TIME: Duration = Duration::from_secs(1);

/// Selects the moments of a command. Each count applies to each server, and to each method.
#[derive(Clone, Copy, Debug)]
pub struct Moments {
    /// How long the command lasts. Its end is always a moment.
    pub duration: Duration,
    /// The first replies to the server's own cluster.
    pub replies: usize,
    /// The first requests and replies of each size to other clusters. The sizes keep a series of
    /// refusals from hiding the reply that has a shard.
    pub outside_messages: usize,
    /// The first saves. With a `Persister`, each also has a case in which it is late.
    pub saves: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Moment {
    Reply(String),
    Outside { method: String, is_request: bool, bytes: u64 },
    Save,
    LateSave,
}

struct LateSave {
    server: usize,
    due: Duration,
    /// Whether the server has saved meanwhile.
    is_overtaken: bool,
}

/// The moment of a case.
struct Trigger {
    witness: usize,
    peer: usize,
    /// The beginning of a sentence for the report.
    text: String,
    /// A further sentence, unless the moment is a save.
    last_save: String,
}

/// Watches a command for the moment of this case.
pub(super) struct Watch {
    scope: Scope,
    limits: Moments,
    /// How many moments come before the one of this case. `None` once that has begun.
    moments_left: Option<usize>,
    counts: BTreeMap<(usize, Moment), usize>,
    /// For each server, the member of its cluster with which it has last exchanged a message.
    partners: BTreeMap<usize, usize>,
    /// For each caller and server, the time of the latest request.
    last_requests: BTreeMap<(usize, usize), Duration>,
    last_saves: BTreeMap<usize, Duration>,
    start: Duration,
    last_replier: Option<usize>,
    late_save: Option<LateSave>,
    /// The peer and the witness's side, once they are apart.
    sides: Option<(usize, Parties)>,
}

impl Walk<'_> {
    /// Runs a command up to the moment of this case, and isolates the witness. Returns the servers
    /// that must now work alone. They restart if their cluster allows that.
    ///
    /// `step` runs every 30 ms until the moment, and must not wait for the servers. The moment ends
    /// each fault that includes a server of the witness's cluster. Call this once, in a test with
    /// small cases.
    pub fn isolate_witness(&self, moments: Moments, mut step: impl FnMut()) -> Parties {
        let scope = self.injection_scope();
        let context = scope.context.clone();
        let case_stride = context.cases().trial.with(|trial| trial.case_count());
        let number = context.cases().select_case(MAX_MOMENTS);
        let faults = self.faults();
        faults.0.witness.with(|watch| *watch = Some(Watch::new(scope, moments, number)));
        faults.sync_thread_faults();

        let end = time::peek() + moments.duration;
        while faults.watch(|watch| watch.is_waiting(end)) == Some(true) {
            step();
            self.run(STEP_INTERVAL);
        }
        if faults.watch(|watch| watch.moments_left.take()).flatten().is_some() {
            // The command has had fewer moments, so its later cases would repeat this one.
            let case = context.cases().trial.with(|trial| trial.case);
            for later in 1..MAX_MOMENTS - number {
                context.cases().omit_case(case + later * case_stride);
            }
        } else if number + 1 == MAX_MOMENTS {
            context
                .warn(&format!("the cases have only the first {MAX_MOMENTS} messages and saves"));
        }
        faults.isolate_if_due(Watch::at_end);
        let watch = faults.0.witness.with(Option::take);
        faults.sync_thread_faults();
        let (peer, side) = watch.and_then(|watch| watch.sides).expect("a cluster has two servers");
        self.run(PEER_TIME);
        faults.inject(Kind::Partition.of(peer).against(Parties::CLIENTS), Duration::MAX);
        side
    }
}

impl Faults {
    /// Sees a message that is about to arrive.
    pub(super) fn watch_message(&self, message: Point<'_>) {
        self.isolate_if_due(|watch| watch.at_message(message));
    }

    /// Sees a save that has just reached the disk.
    pub(super) fn watch_save(&self, server: usize) {
        self.isolate_if_due(|watch| watch.after_save(server));
    }

    /// Sees a stall point, and returns how long its thread must wait.
    pub(super) fn watch_stop(&self, stop: &StallPoint) -> Option<Duration> {
        self.watch(|watch| watch.before_save(stop))?
    }

    fn watch<T>(&self, access: impl FnOnce(&mut Watch) -> T) -> Option<T> {
        self.0
            .witness
            .with(|watch| watch.as_mut().filter(|watch| watch.sides.is_none()).map(access))
    }

    /// Injects the faults, if `find_trigger` says that the moment has come.
    fn isolate_if_due(&self, find_trigger: impl FnOnce(&mut Watch) -> Option<Trigger>) {
        let plan = |watch: &mut Watch| find_trigger(watch).and_then(|it| watch.separate(it));
        let Some((cut, cluster, crashes)) = self.watch(plan).flatten() else { return };
        self.retain(|active| active.fault.servers & cluster == Parties::NONE);
        self.inject(cut, Duration::MAX);
        if crashes == Crashes::Restart {
            self.inject(Kind::Crash.of(cut.servers), Duration::ZERO);
        }
    }
}

impl Watch {
    fn new(scope: Scope, limits: Moments, number: usize) -> Self {
        Watch {
            scope,
            limits,
            moments_left: Some(number),
            counts: BTreeMap::new(),
            partners: BTreeMap::new(),
            last_requests: BTreeMap::new(),
            last_saves: BTreeMap::new(),
            start: time::peek(),
            last_replier: None,
            late_save: None,
            sides: None,
        }
    }

    /// Returns whether the command goes on. A late save may end after the command's `end`.
    fn is_waiting(&self, end: Duration) -> bool {
        let now = time::peek();
        now < end || self.late_save.as_ref().is_some_and(|late| now <= late.due)
    }

    fn at_message(&mut self, message: Point<'_>) -> Option<Trigger> {
        let Point::Message { is_request, method, bytes, from, to } = message else { return None };
        let from = from.filter(|&id| self.cluster_of(id).is_some())?;
        let to = to.filter(|&id| self.cluster_of(id).is_some() && id != from)?;
        if is_request {
            self.last_requests.insert((from, to), time::peek());
        } else {
            self.last_replier = Some(from);
        }
        let is_chosen = if self.scope.is_intra_cluster(&message) {
            self.partners.extend([(from, to), (to, from)]);
            !is_request && self.count(from, Moment::Reply(method.to_owned()), self.limits.replies)
        } else {
            let moment = Moment::Outside { method: method.to_owned(), is_request, bytes };
            self.count(from, moment, self.limits.outside_messages)
        };
        is_chosen.then(|| {
            let text = match is_request {
                true => format!("right after the request {method} of S{from} to S{to}, "),
                false => format!("right after the reply of S{from} to {method} of S{to}, "),
            };
            Trigger { witness: from, peer: to, text, last_save: self.describe_last_save(from, to) }
        })
    }

    fn describe_last_save(&self, witness: usize, peer: usize) -> String {
        let Some(saved) = self.last_saves.get(&witness) else {
            return format!(". S{witness} has not saved since {:.3} s", self.start.as_secs_f64());
        };
        let mut text = format!(". S{witness} last saved at {:.3} s", saved.as_secs_f64());
        if self.last_requests.get(&(peer, witness)).is_some_and(|sent| saved < sent) {
            text += &format!(", before the latest request of S{peer}");
        }
        text
    }

    fn before_save(&mut self, stop: &StallPoint) -> Option<Duration> {
        let server = stop.server.filter(|&id| stop.is_save && self.cluster_of(id).is_some())?;
        if !self.count(server, Moment::LateSave, self.limits.saves) {
            return None;
        }
        let site = labrt::file_and_line(stop.site);
        self.log(format!(
            "a thread of S{server} stalls for {SAVE_DELAY:?} before its save at {site}"
        ));
        self.late_save =
            Some(LateSave { server, due: time::peek() + SAVE_DELAY, is_overtaken: false });
        Some(SAVE_DELAY)
    }

    fn after_save(&mut self, server: usize) -> Option<Trigger> {
        let peer = self.partner_of(server)?;
        let now = time::peek();
        self.last_saves.insert(server, now);
        let text = match self.late_save.as_mut().filter(|late| late.server == server) {
            Some(late) if now < late.due => {
                late.is_overtaken = true;
                return None;
            }
            Some(LateSave { is_overtaken: false, .. }) => {
                "right after the stalled save, ".to_owned()
            }
            Some(_) => {
                format!("the stalled save overwrites what S{server} has saved meanwhile. Then ")
            }
            None => {
                let is_chosen = self.count(server, Moment::Save, self.limits.saves);
                is_chosen.then(|| format!("right after a save of S{server}, "))?
            }
        };
        Some(Trigger { witness: server, peer, text, last_save: String::new() })
    }

    fn at_end(&mut self) -> Option<Trigger> {
        let witness = self.last_replier.unwrap_or(self.scope.clusters[0].0.start);
        let peer = self.partner_of(witness)?;
        let last_save = self.describe_last_save(witness, peer);
        Some(Trigger { witness, peer, text: String::new(), last_save })
    }

    /// Counts a moment, and returns whether it is the one of this case.
    fn count(&mut self, server: usize, moment: Moment, limit: usize) -> bool {
        let count = self.counts.entry((server, moment)).or_default();
        *count += 1;
        let Some(left) = self.moments_left.filter(|_| *count <= limit) else { return false };
        self.moments_left = left.checked_sub(1);
        left == 0
    }

    /// Logs the moment. Returns the partition, the witness's cluster, and whether that can restart.
    fn separate(&mut self, trigger: Trigger) -> Option<(Fault, Parties, Crashes)> {
        let Trigger { witness, peer, text, last_save } = trigger;
        let (cluster, crashes) = self.cluster_of(witness)?;
        let side = cluster & !Parties::from(peer);
        self.sides = Some((peer, side));
        // A group that has handed a shard over could also learn of the move from the controller.
        let (others, name) = match cluster.has(Some(peer)) {
            true => (peer.into(), format!("S{peer}")),
            false => (!(side | Parties::CLIENTS), "all other servers".to_owned()),
        };
        let mut text = format!("{text}{side} are cut off from {name}");
        if crashes == Crashes::Restart {
            text += &format!(". They crash and restart{last_save}");
        }
        self.log(text);
        Some((Kind::Partition.of(side).against(others), cluster, crashes))
    }

    fn partner_of(&self, server: usize) -> Option<usize> {
        let others = self.cluster_of(server)?.0 & !Parties::from(server);
        self.partners.get(&server).copied().or(others.ids().next())
    }

    fn cluster_of(&self, server: usize) -> Option<(Parties, Crashes)> {
        let (ids, crashes) = self.scope.clusters.iter().find(|(ids, _)| ids.contains(&server))?;
        Some((ids.clone().collect(), *crashes))
    }

    fn log(&self, text: String) {
        let kind = IncidentKind::Sweep { name: "a fault".to_owned(), text };
        self.scope.context.log_incident(Incident::now(kind));
    }
}
