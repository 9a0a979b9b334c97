//! Crashes, restarts, cuts and stalls.

use std::time::Duration;

use record::trace::{CLIENTS_BIT, Event};

use super::{Kind, Party, Step, Steps, WALK};

/// The faults within this time are one step.
const MOMENT: u64 = 200_000;

/// A shorter stall is not a step.
const LONG_STALL: u64 = 10_000_000;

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
    /// Adds an event if it is a fault or the end of one.
    pub(super) fn add_fault(&mut self, event: &Event) {
        let peer = event.number("peer");
        let name = Party::Server(peer.unwrap_or_default());
        match event.kind.as_str() {
            "crash" | "machine_fails" => self.stop(event, format!("{name} crashes")),
            "kill" => self.stop(event, format!("{name} is killed")),
            "boot" if self.server(peer).is_down => self.restart(event, name),
            "disconnect" if !self.server(peer).is_down && !self.server(peer).is_cut_off => {
                self.server(peer).is_cut_off = true;
                self.push_fault(event, "cut", format!("{name} is cut off"));
            }
            "connect" if std::mem::take(&mut self.server(peer).is_cut_off) => {
                self.push_fault(event, "cut", format!("{name} is connected again"));
            }
            "partition" => self.partition(event),
            // The crash and the restart have steps of their own.
            "fault_begin" | "fault_end" if event.text("fault") != Some("crash") => self.walk(event),
            "fault_stall" => self.stall(event),
            _ => {}
        }
    }

    fn stop(&mut self, event: &Event, text: String) {
        let peer = event.number("peer");
        if !self.server(peer).is_down {
            let step = self.push_fault(event, "crash", text);
            let server = self.server(peer);
            server.is_down = true;
            server.is_cut_off = false;
            server.kills.push(step);
        }
    }

    /// The restart has the time of the crash, so the crash need not be in a story.
    fn restart(&mut self, event: &Event, party: Party) {
        let place = self.all.len();
        let server = self.server(event.number("peer"));
        server.is_down = false;
        server.restart = Some(place);
        let causes = Vec::from_iter(server.saved_by);
        let crashed = server.kills.last().copied().map_or(0, |crash| self.all[crash].t);
        let text = format!("{party} restarts after its crash at {}", crate::text::seconds(crashed));
        let step = Step { t: event.t, kind: Kind::Restart, party, text, ..Step::default() };
        self.all.push(Step { sort: "restart".to_owned(), causes, ..step });
    }

    /// A test may also end a partition by connecting one server after the other.
    fn partition(&mut self, event: &Event) {
        let members = event.number("servers").unwrap_or_default();
        let is_whole = event.number("sides") == Some(1);
        for id in (0..CLIENTS_BIT as u64).filter(|id| members >> id & 1 == 1) {
            let server = self.server(Some(id));
            server.is_cut_off = !is_whole && !server.is_down;
        }
        match parties(members) {
            names if names.is_empty() => {}
            names if is_whole => {
                _ = self.push_fault(event, "cut", format!("{names} reach each other"));
            }
            names => _ = self.push_fault(event, "cut", format!("partition: one side is {names}")),
        }
    }

    fn walk(&mut self, event: &Event) {
        let bits = |name| parties(event.number(name).unwrap_or_default());
        let fault = event.text("fault").unwrap_or_default();
        let others = Some(bits("others")).filter(|others| others != "all");
        let against = others.map(|others| format!(" against {others}")).unwrap_or_default();
        let verb = if event.kind == "fault_begin" { "begins" } else { "ends" };
        self.push_fault(
            event,
            WALK,
            format!("fault {verb}: {fault}, {}{against}", bits("servers")),
        );
    }

    fn stall(&mut self, event: &Event) {
        let nanos = event.number("nanos").unwrap_or_default();
        if nanos >= LONG_STALL && event.site.contains("src/") {
            let time = Duration::from_nanos(nanos);
            let text =
                format!("{} stalls for up to {time:.0?} before {}", self.actor(event), event.site);
            let before = self.thread(event).clone();
            let stall = self.push(event, Kind::Fault, "stall", text);
            // The thread goes on with what it was doing, but in a new step.
            *self.thread(event) = super::Thread { is_in_step: false, stall: Some(stall), ..before };
        }
    }

    /// Adds a fault, and returns its place. The faults of one sort and one moment are one step.
    fn push_fault(&mut self, event: &Event, sort: &str, text: String) -> usize {
        let of_peer = event.number("peer").map(|peer| 1 << peer.min(CLIENTS_BIT as u64));
        let victims = of_peer.or(event.number("servers")).unwrap_or_default();
        let is_now = |step: &&mut Step| event.t < step.t + MOMENT;
        let mut latest = self.all.iter_mut().enumerate().rev().take_while(|(_, step)| is_now(step));
        if let Some((place, step)) =
            latest.find(|(_, step)| step.kind == Kind::Fault && step.sort == sort)
        {
            step.text += &format!("; {text}");
            step.victims |= victims;
            return place;
        }
        let step = Step { t: event.t, kind: Kind::Fault, text, victims, ..Step::default() };
        self.all.push(Step { sort: sort.to_owned(), ..step });
        self.all.len() - 1
    }
}
