//! Decides when the view changes and picks the next primary and backup, without threads or clocks.

use std::collections::BTreeMap;

use crate::DEAD_PINGS;
use crate::messages::{PingArgs, View};

/// The current view, and what the servers have reported.
#[derive(Debug, Default)]
pub(crate) struct Succession {
    view: View,
    /// What the primary has reported about the current view.
    primary: Report,
    /// What the backup has reported about the current view.
    backup: Report,
    /// The tick of the last ping of each living server.
    last_pings: BTreeMap<String, u64>,
    /// The number of ticks so far.
    now: u64,
}

/// What the primary or the backup has reported about the current view.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Report {
    /// The server has not confirmed the view.
    #[default]
    Nothing,
    /// The server has confirmed the view.
    Confirmed,
    /// The server has confirmed the view, and then lost its data.
    Restarted,
}

impl Report {
    /// Updates the report at a ping with the number `pinged`. `current` is the number
    /// of the current view.
    fn update(&mut self, pinged: u64, current: u64) {
        if pinged == current {
            *self = Report::Confirmed;
        } else if pinged == 0 && *self == Report::Confirmed {
            *self = Report::Restarted;
        }
    }
}

impl Succession {
    /// The current view.
    pub(crate) fn view(&self) -> &View {
        &self.view
    }

    /// A server pings. A ping without a name changes nothing, because an empty name
    /// means that there is no server.
    pub(crate) fn ping(&mut self, PingArgs { me, viewnum }: PingArgs) {
        if me.is_empty() {
            return;
        }
        if me == self.view.primary {
            self.primary.update(viewnum, self.view.viewnum);
        } else if me == self.view.backup {
            self.backup.update(viewnum, self.view.viewnum);
        }
        self.last_pings.insert(me, self.now);
        self.advance();
    }

    /// Another ping interval has passed.
    pub(crate) fn tick(&mut self) {
        self.now += 1;
        let now = self.now;
        self.last_pings.retain(|_, last| now - *last <= DEAD_PINGS);
        self.advance();
    }

    /// Begins the next view, if it is due.
    fn advance(&mut self) {
        let Some((primary, backup)) = self.successors() else { return };
        assert_ne!(primary, backup, "a server cannot be its own backup");
        let viewnum = self.view.viewnum + 1;
        log::debug!(target: "LEAD", "view {viewnum}: primary={primary} backup={backup}");
        self.view = View { viewnum, primary, backup };
        (self.primary, self.backup) = (Report::Nothing, Report::Nothing);
    }

    /// Returns the primary and the backup of the next view, if it is due.
    fn successors(&self) -> Option<(String, String)> {
        let View { viewnum, primary, backup } = &self.view;
        if *viewnum == 0 {
            let first = self.other_than("");
            return (!first.is_empty()).then(|| (first, String::new()));
        }
        if self.primary == Report::Nothing {
            return None;
        }
        if self.primary == Report::Confirmed && self.is_alive(primary) {
            if self.backup != Report::Restarted && self.is_alive(backup) {
                return None;
            }
            let next = self.other_than(primary);
            return (next != *backup || self.backup == Report::Restarted)
                .then(|| (primary.clone(), next));
        }
        if self.backup == Report::Confirmed && self.is_alive(backup) {
            return Some((backup.clone(), self.other_than(backup)));
        }
        // No other server has the data. The new number tells the restarted primary that
        // its data is lost.
        let is_lost = backup.is_empty() && self.primary == Report::Restarted;
        is_lost.then(|| (primary.clone(), String::new()))
    }

    /// Returns whether a server has pinged lately. No server has an empty name.
    fn is_alive(&self, server: &str) -> bool {
        self.last_pings.contains_key(server)
    }

    /// Returns a living server other than this one, or an empty name if there is none.
    fn other_than(&self, server: &str) -> String {
        self.last_pings.keys().find(|name| *name != server).cloned().unwrap_or_default()
    }
}
