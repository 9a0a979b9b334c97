//! Turns a trace into steps. This uses only events that the framework records, so it works with
//! any code.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use record::trace::{CLIENTS_BIT, Calls, Event, Stage};

use super::changes;
use super::words::{self, Names};

/// A change within this time after a step of the same thread belongs to that step.
const MOMENT: u64 = 200_000;

/// After this time, the same call of a server is no heartbeat, but may be a late copy.
const PAUSE: u64 = 500_000_000;

/// A shorter stall is no step.
const LONG_STALL: u64 = 10_000_000;

const BEGINS: &str = "fault begins: ";
const ENDS: &str = "fault ends: ";

/// What a caller does when its call returns.
const GETS: &str = "gets the reply of";

/// Something that happened.
#[derive(Debug, Default)]
pub(super) struct Step {
    /// The time in nanoseconds.
    pub(super) t: u64,
    pub(super) text: String,
    /// The reply of a call, and what became of it.
    pub(super) reply: Option<String>,
    /// The changes of the server's state.
    pub(super) changes: Vec<String>,
    /// The earlier step whose number completes the text.
    pub(super) about: Option<usize>,
    /// Whether this is a call that repeats the one before on its link, and has no effect.
    pub(super) is_idle: bool,
    /// Whether only servers take part, and nothing fails.
    pub(super) is_inner: bool,
    /// For a call: its caller, its server and its method.
    pub(super) link: Option<String>,
}

/// What is known about a thread.
#[derive(Default)]
struct Thread {
    /// Its latest step.
    step: Option<usize>,
    /// The call that it handles, or whose reply it has just got.
    call: Option<(&'static str, usize)>,
    /// The line at which it has continued last.
    site: String,
}

/// Collects the steps.
#[derive(Default)]
pub(super) struct Steps {
    all: Vec<Step>,
    pub(super) names: Names,
    calls: Calls,
    /// The caller of each call that has not arrived, by the call's place in `calls`.
    callers: HashMap<usize, String>,
    /// The step of each call that has arrived.
    arrivals: HashMap<usize, usize>,
    threads: HashMap<u64, Thread>,
    states: HashMap<u64, String>,
    /// The steps of the restarts after which no state is known yet.
    restarts: HashMap<u64, usize>,
    /// The latest step with faults.
    fault_step: Option<usize>,
    down: BTreeSet<u64>,
    cut: BTreeSet<u64>,
}

/// Returns who runs the thread of an event.
pub(super) fn party(event: &Event) -> String {
    let name = if event.name.is_empty() { "a client" } else { &event.name };
    event.server.map_or(name.to_owned(), |server| format!("S{server}"))
}

/// Returns the names of the parties in a set of bits.
fn parties(bits: u64) -> String {
    let is_most = bits.count_ones() > CLIENTS_BIT as u32 / 2;
    let named = (0..=CLIENTS_BIT).filter(|bit| (bits >> bit & 1 == 1) != is_most);
    let name = |bit| if bit == CLIENTS_BIT { "clients".to_owned() } else { format!("S{bit}") };
    match (is_most, Vec::from_iter(named.map(name)).join(" ")) {
        (true, names) if names.is_empty() => "all".to_owned(),
        (true, names) => format!("all but {names}"),
        (false, names) => names,
    }
}

impl Steps {
    /// Adds a step, and returns its place.
    pub(super) fn push(&mut self, t: u64, text: String) -> usize {
        self.all.push(Step { t, text, ..Step::default() });
        self.all.len() - 1
    }

    /// Adds the next event of the trace.
    pub(super) fn add(&mut self, event: &Event) {
        if let Some((place, stage)) = self.calls.add(event) {
            return self.follow_call(event, place, stage);
        }
        let peer = event.number("peer").unwrap_or_default();
        match event.kind.as_str() {
            "timer" => _ = self.thread(event).call.take_if(|(what, _)| *what == GETS),
            "resume" => self.thread(event).site.clone_from(&event.site),
            "state" => self.change(event, peer, event.text("text").unwrap_or_default()),
            "boot" if self.down.remove(&peer) => {
                let step = self.push_fault(event.t, format!("S{peer} restarts"));
                self.restarts.insert(peer, step);
            }
            _ => _ = self.fault(event).map(|text| self.push_fault(event.t, text)),
        }
    }

    /// Returns the steps, and marks the idle ones.
    pub(super) fn finish(mut self) -> Vec<Step> {
        for (&place, &step) in &self.arrivals {
            if self.calls.all()[place].has_failed() {
                let reply = self.all[step].reply.get_or_insert_default();
                *reply = format!("{reply} (never arrives)").trim_start().to_owned();
            }
        }
        let mut latest = HashMap::new();
        for step in &mut self.all {
            if let Some(link) = step.link.clone() {
                let exchange = (step.text.clone(), step.reply.clone());
                let earlier = latest.insert(link, (exchange.clone(), step.t));
                let is_repeated = earlier.is_some_and(|(old, t)| {
                    old == exchange && (step.t < t + PAUSE || !step.is_inner)
                });
                step.is_idle = is_repeated && step.changes.is_empty();
            }
        }
        for about in Vec::from_iter(self.all.iter().filter_map(|step| step.about)) {
            self.all[about].is_idle = false;
        }
        self.all
    }

    /// Adds a fault, and returns its place. The faults of one moment are one step, unless a state
    /// changes in between.
    fn push_fault(&mut self, t: u64, text: String) -> usize {
        let last = self.fault_step.filter(|&last| last + 1 == self.all.len());
        let last = last.filter(|&last| t < self.all[last].t + MOMENT);
        let place = match last.filter(|&last| self.all[last].changes.is_empty()) {
            Some(last) => {
                let mut parts = Vec::from_iter(self.all[last].text.split("; "));
                let end = text.strip_prefix(BEGINS).map(|fault| format!("{ENDS}{fault}"));
                // A fault that ends and begins again has only continued.
                match parts.iter().position(|&part| Some(part) == end.as_deref()) {
                    Some(place) => _ = parts.remove(place),
                    None => parts.push(&text),
                }
                parts.retain(|part| !part.is_empty());
                self.all[last].text = parts.join("; ");
                self.all[last].is_idle = self.all[last].text.is_empty();
                last
            }
            None => self.push(t, text),
        };
        *self.fault_step.insert(place)
    }

    fn thread(&mut self, event: &Event) -> &mut Thread {
        self.threads.entry(event.thread).or_default()
    }

    fn follow_call(&mut self, event: &Event, place: usize, stage: Stage) {
        let call = &self.calls.all()[place];
        match (stage, self.arrivals.get(&place).copied()) {
            (Stage::Sent, _) => _ = self.callers.insert(place, party(event)),
            (Stage::Delivered, _) => self.deliver(event, place),
            (Stage::Answered, Some(step)) => {
                self.all[step].reply = Some(self.names.shorten(&words::message(&call.reply)));
            }
            (Stage::Ended, Some(step)) if !call.has_failed() => {
                self.thread(event).call = Some((GETS, step));
            }
            _ => {}
        }
    }

    fn deliver(&mut self, event: &Event, place: usize) {
        let Some(caller) = self.callers.remove(&place) else { return };
        let call = &self.calls.all()[place];
        let is_inner = call.from.is_some();
        let method = call.method.rsplit('.').next().unwrap_or_default();
        let server = event.server.map_or("a server".to_owned(), |server| format!("S{server}"));
        let link = format!("{caller} → {server} {method}");
        let arguments = self.names.shorten(&words::message(&call.request));
        let step = self.push(event.t, format!("{link} {arguments}"));
        self.all[step].is_inner = is_inner;
        self.all[step].link = Some(link);
        self.arrivals.insert(place, step);
        let thread = self.thread(event);
        (thread.step, thread.call) = (Some(step), Some(("still handles", step)));
    }

    /// Adds the change of a state to the step that has caused it.
    fn change(&mut self, event: &Event, peer: u64, state: &str) {
        let state = self.names.shorten(state);
        let old = self.states.insert(peer, state.clone());
        let mut changes = old.map_or_else(Vec::new, |old| changes::between(&old, &state));
        let restart = self.restarts.remove(&peer);
        if changes.is_empty() {
            return;
        }
        let Thread { step, call, site, .. } = self.threads.entry(event.thread).or_default();
        let recent = step.filter(|&step| event.t < self.all[step].t + MOMENT);
        // Several servers may restart in one step.
        let owner = if restart.is_some() { format!("S{peer}: ") } else { String::new() };
        changes[0].insert_str(0, &owner);
        let chosen = restart.or(recent).unwrap_or_else(|| {
            let name = event.name.strip_prefix(&format!("S{peer} ")).unwrap_or(&event.name);
            let text = match call {
                Some((what, _)) => format!("S{peer} {what} step"),
                None if site.is_empty() => format!("S{peer}, in the thread '{name}'"),
                None => format!("S{peer}, in the thread '{name}' after {site}"),
            };
            let about = call.map(|(_, step)| step);
            self.all.push(Step { t: event.t, text, about, is_inner: true, ..Step::default() });
            self.all.len() - 1
        });
        *step = Some(chosen);
        self.all[chosen].changes.extend(changes);
    }

    /// Returns the text of an event, if it is a fault or its end.
    fn fault(&mut self, event: &Event) -> Option<String> {
        let number = |name| event.number(name).unwrap_or_default();
        let (peer, servers) = (number("peer"), parties(number("servers")));
        let is_member = |&id: &u64| (number("servers") >> id) & 1 == 1;
        let members = BTreeSet::from_iter((0..CLIENTS_BIT as u64).filter(is_member));
        let fault = || {
            let name = event.text("fault").unwrap_or_default();
            let others = Some(parties(number("others"))).filter(|others| others != "all");
            format!(
                "{name}, {servers}{}",
                others.map_or(String::new(), |o| format!(" against {o}"))
            )
        };
        // The crash and the restart have steps of their own.
        let is_crash = event.fields.get("fault").is_some_and(|name| name == "crash");
        let is_of_kit = ["kit/", "labrpc/"].iter().any(|kit| event.site.starts_with(kit));
        Some(match event.kind.as_str() {
            "crash" if self.down.insert(peer) => {
                self.cut.remove(&peer);
                format!("S{peer} crashes")
            }
            "disconnect" if !self.down.contains(&peer) && self.cut.insert(peer) => {
                format!("S{peer} is cut off")
            }
            "connect" if self.cut.remove(&peer) => format!("S{peer} is connected again"),
            "partition" if number("sides") == 1 => {
                self.cut.retain(|id| !members.contains(id));
                format!("{servers} reach each other")
            }
            // A test may also end a partition by connecting one server after the other.
            "partition" if !servers.is_empty() => {
                self.cut.extend(members.difference(&self.down));
                format!("partition: one side is {servers}")
            }
            "fault_begin" if !is_crash => format!("{BEGINS}{}", fault()),
            "fault_end" if !is_crash => format!("{ENDS}{}", fault()),
            "fault_stall" if number("nanos") >= LONG_STALL && !is_of_kit => {
                let time = Duration::from_nanos(number("nanos"));
                format!("a thread of {} stalls for {time:.0?} before {}", party(event), event.site)
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_ends_a_partition() {
        let mut steps = Steps::default();
        for line in [r#""partition","sides":2,"servers":2"#, r#""connect","peer":1"#] {
            let line = format!(r#"{{"t":0,"thread":0,"kind":{line}}}"#);
            steps.add(&serde_json::from_str(&line).unwrap());
        }
        let told = Vec::from_iter(steps.finish().into_iter().map(|step| step.text));
        assert_eq!(told, ["partition: one side is S1; S1 is connected again"]);
    }

    #[test]
    fn a_withheld_reply_never_arrives() {
        let mut steps = Steps::default();
        for kind in ["send", "request", "deliver", "response", "reply", "timer", "fault_withhold"] {
            let line = format!(r#"{{"t":0,"thread":0,"kind":"{kind}","call":1,"text":"7"}}"#);
            steps.add(&serde_json::from_str(&line).unwrap());
        }
        assert_eq!(steps.finish()[0].reply.as_deref(), Some("7 (never arrives)"));
    }

    #[test]
    fn a_change_belongs_to_its_cause_and_repeated_calls_are_idle() {
        let call = |call: u64| {
            [
                format!(r#"5,"server":1,"kind":"send","call":{call}"#),
                format!(
                    r#"5,"server":1,"kind":"request","call":{call},"text":"A.Ask {{\"n\":1}}""#
                ),
                format!(r#"{call}0,"server":0,"kind":"deliver","call":{call}"#),
                format!(r#"{call}0,"server":0,"kind":"response","call":{call},"text":"true""#),
            ]
        };
        let state = |thread, text| format!(r#"{thread},"kind":"state","peer":0,"text":"{text}""#);
        let mut lines = vec![state(1, "vote=none")];
        lines.extend(call(1));
        lines.push(state(10, "vote=S1"));
        lines.extend(call(2));
        lines.extend(
            ["crash", "disconnect", "boot", "connect"].map(|k| format!(r#"0,"kind":"{k}""#)),
        );
        lines.push(state(30, "vote=none"));
        let mut steps = Steps::default();
        for line in lines {
            steps.add(&serde_json::from_str(&format!(r#"{{"t":0,"thread":{line}}}"#)).unwrap());
        }
        let steps = steps.finish();
        let told = steps.iter().map(|s| (s.text.as_str(), s.changes.join(""), s.is_idle));
        let expected = [
            ("S1 → S0 Ask n=1", "vote none → S1", false),
            ("S1 → S0 Ask n=1", "", true),
            ("S0 crashes; S0 restarts", "S0: vote S1 → none", false),
        ];
        assert_eq!(Vec::from_iter(told), expected.map(|(a, b, c)| (a, b.to_owned(), c)));
    }
}
