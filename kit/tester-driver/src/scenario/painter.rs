//! Reads the state of a scenario's parties for its frames, without any effect on the run.

use std::sync::Arc;

use labrt::sync::{if_unlocked, peek_at};
use labrt::time::Duration;
use record::description::fields_with_times;
use record::frame::{INSTANT_MARKER, Party};

use super::lab::Lab;
use super::participants::{MAX_SERVERS, name};
use tester_core::Context;
use tester_core::run::locks::Shared;

/// The number of characters that a field's value keeps at each end.
const HEAD_TAIL_CHARS: usize = 150;

/// Adds what only the lab knows to a party: its caption, its log and its actions. It gets the
/// party's number, and its server unless the party is a client or down.
///
/// It runs inside [`peek_at`], so it may take locks, but must not use the stage. After a failure it
/// runs once more, when the lab may have been dropped.
pub type Painter<N> = Box<dyn Fn(usize, Option<&N>, &mut Party) + Send + Sync>;

/// A [`Painter`] that finds the server itself.
type ErasedPainter = Arc<dyn Fn(usize, &mut Party) + Send + Sync>;

/// Returns a server's view to a [`Painter`]. If there is none, the party's notice says why.
pub fn read_view<V>(party: &mut Party, view: impl FnOnce() -> Option<V>) -> Option<V> {
    party.notice = Some(match if_unlocked(|| labrt::catch_panic(view)) {
        Some(Ok(Some(view))) => return Some(view),
        Some(Ok(None)) => "no view",
        Some(Err(_)) => "view panics",
        None => "view is locked",
    });
    None
}

/// Combines a lab's painter with what all labs show.
#[derive(Clone)]
pub(super) struct PartyReader {
    pub(super) context: Context,
    /// Missing until all constructors have returned.
    painter: Option<ErasedPainter>,
    can_restart: bool,
    /// The latest description of each server. Parsing is slow, and most steps change few servers.
    descriptions: Arc<Shared<[Description; MAX_SERVERS]>>,
}

#[derive(Default)]
struct Description {
    text: String,
    fields: Vec<(String, String)>,
}

impl PartyReader {
    pub(super) fn new(context: &Context) -> Self {
        PartyReader {
            context: context.clone(),
            painter: None,
            can_restart: false,
            descriptions: Arc::default(),
        }
    }

    pub(super) fn of_lab<L: Lab>(lab: &L) -> Self {
        let node_of = lab.cluster().node_reader();
        let paint = lab.painter();
        PartyReader {
            painter: Some(Arc::new(move |id, party| paint(id, node_of(id).as_deref(), party))),
            can_restart: L::CAN_RESTART,
            ..PartyReader::new(lab.stage().context())
        }
    }

    /// Returns a party with its whole log, or `None` if the painter is missing or cannot finish.
    pub(super) fn read(&self, id: usize, is_down: bool, now: Duration) -> Option<Party> {
        let mut party = blank_party(id);
        party.is_down = is_down;
        peek_at(now, || self.painter.as_ref().map(|paint| paint(id, &mut party))).ok()??;
        if !party.is_client && !is_down {
            party.offer("Crash", format!("crash S{id}"));
        }
        if is_down && self.can_restart {
            party.offer("Restart", format!("restart S{id}"));
        }
        Some(party)
    }

    /// Adds the fields of a server's `describe`.
    pub(super) fn add_fields(&self, server: usize, party: &mut Party, now: Duration) {
        match if_unlocked(|| peek_at(now, || self.context.state().servers.state_of(server))) {
            Some(Ok(Some(text))) => self.descriptions.with(|latest| {
                if latest[server].text != text {
                    let marked = mark_instants(&self.context.state().servers.with_values(&text));
                    let fields = shorten(fields_with_times(&marked));
                    latest[server] = Description { fields, text };
                }
                party.fields = latest[server].fields.clone();
            }),
            Some(Ok(None)) => {}
            Some(Err(why)) => party.fields = vec![("describe panics".to_owned(), why)],
            None => party.notice = Some("state is locked"),
        }
    }
}

/// Rewrites each `Instant` of a description, so that the page can relate it to the server's clock.
fn mark_instants(description: &str) -> String {
    const START: &str = "Instant { nanos: ";
    let mut parts = description.split(START);
    let mut marked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some((nanos, rest)) = part.split_once(" }")
            && let Ok(nanos) = nanos.parse::<i64>()
        {
            marked += &format!("{INSTANT_MARKER}{}{rest}", nanos.div_euclid(1_000_000));
        } else {
            marked += &format!("{START}{part}");
        }
    }
    marked
}

/// Returns a party of which only the name is known.
pub(super) fn blank_party(id: usize) -> Party {
    let mut party = Party::default();
    party.name = name(id);
    party.is_client = id >= MAX_SERVERS;
    party
}

pub(super) fn shorten(fields: Vec<(String, &str)>) -> Vec<(String, String)> {
    let mut shortened = Vec::new();
    for (name, value) in fields {
        let value = story::plain_field(&name, value);
        shortened.push((name, printing::with_hashed_middle(&value, HEAD_TAIL_CHARS)));
    }
    shortened
}
