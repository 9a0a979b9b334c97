//! Passes what a thread does to the trace, the recorder and the step watcher.

use super::scheduler::Phase;
use super::{CallSite, Sim, Slot};
use crate::steps::{self, ActionKind, Watcher};
use crate::trace::kind::{FIELDS, Kind};
use crate::trace::recorder::Origin;
use crate::unobserved;

impl Sim {
    pub(crate) fn record(&self, kind: &'static Kind, numbers: &[u64; FIELDS], site: CallSite) {
        unobserved::note_side_effect();
        self.scheduler.borrow_mut().record(Origin::Event, kind, numbers, site);
    }

    /// See [`steps::turns_of`] and [`steps::turns`].
    pub(crate) fn turns(&self, server: Option<usize>) -> u64 {
        let mut scheduler = self.scheduler.borrow_mut();
        let Some(server) = server else { return scheduler.other_turns };
        if scheduler.server_turns.len() <= server {
            scheduler.server_turns.resize(server + 1, 0);
        }
        scheduler.server_turns[server]
    }

    /// Whether the run has a recorder.
    #[inline]
    pub(crate) fn is_recorded(&self) -> bool {
        self.has_recorder && self.scheduler.try_borrow().is_ok_and(|it| it.is_recorded())
    }

    /// Sends an event with a text to the recorder, without adding it to the trace.
    pub(crate) fn note(
        &self,
        kind: &'static Kind,
        numbers: &[u64; FIELDS],
        site: CallSite,
        text: &str,
    ) {
        self.scheduler.borrow_mut().note(kind, *numbers, site, text);
    }

    /// Sends an event to the recorder only, unless the run is over or the scheduler is borrowed.
    #[inline]
    pub(crate) fn note_if_running(
        &self,
        kind: &'static Kind,
        numbers: [u64; FIELDS],
        site: CallSite,
    ) {
        if let Ok(mut scheduler) = self.scheduler.try_borrow_mut() {
            scheduler.note_if_running(kind, numbers, site);
        }
    }

    /// See [`Scheduler::note_rendezvous`](super::Scheduler::note_rendezvous).
    pub(crate) fn note_rendezvous(&self, other: Slot, sent_at: Option<CallSite>) {
        self.scheduler.borrow_mut().note_rendezvous(other, sent_at);
    }

    /// See [`crate::steps::watch`].
    pub(crate) fn set_watcher(&self, watcher: Option<Watcher>) {
        // Drop the old function after the borrow, because it may own channels.
        let old = std::mem::replace(&mut self.scheduler.borrow_mut().watcher, watcher);
        drop(old);
    }

    /// Returns the step watcher and the current thread's server, if the thread's steps are watched.
    #[inline]
    pub(crate) fn watcher(&self) -> Option<(Watcher, usize)> {
        let mut scheduler = self.scheduler.try_borrow_mut().ok()?;
        if scheduler.watcher.is_none() || scheduler.phase() != Phase::Running {
            return None;
        }
        let slot = scheduler.current();
        let server = scheduler.threads.find(slot).filter(|thread| !thread.unwinding)?.server?;
        Some((scheduler.watcher.clone()?, server))
    }

    /// Notes that the current thread is about to wait for new work.
    pub(crate) fn before_wait(&self) {
        self.end_atomic_update();
        if self.is_recorded() {
            crate::forwarding::on_wait(self);
        }
    }

    /// Ends the current thread's [atomic update](crate::steps), if any.
    pub(crate) fn end_atomic_update(&self) {
        if let Some(site) = self.with_current(|thread| thread.last_atomic_write.take()).flatten() {
            steps::notify_watcher(ActionKind::Unlock(site));
        }
    }

    /// Whether any thread is in an atomic update that may affect this server. Test threads count,
    /// because they may call any server directly.
    pub(crate) fn is_in_atomic_update(&self, server: usize) -> bool {
        let scheduler = self.scheduler.borrow();
        let mut writers =
            scheduler.threads.iter().filter(|thread| thread.last_atomic_write.is_some());
        writers.any(|thread| thread.server.is_none_or(|own| own == server))
    }
}
