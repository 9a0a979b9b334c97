//! Decides the kind of a stuck run, and lists the sections that each kind has.
//!
//! The sections fill the fields of a [`PeriodWithoutProgress`], which a bundle stores. To reorder a report,
//! change `lines` in `render/no_progress.rs`, which prints these fields. The order here matters
//! only among sections that append to the same field: `history` or `situation`.

use record::FailureKind;
use record::progress::PeriodWithoutProgress;

use super::Progress;
use super::sections::Sections;

enum StuckKind {
    /// A call of the test has returned without its effect. Each list has a call and its RPCs.
    NoEffect(Vec<Vec<String>>),
    /// The test waits for a call on a server that it has killed.
    KilledServer(u64),
    Deadlock,
    /// Operations return, but too slowly.
    Slow,
    /// A service exceeds a limit on RPCs or bytes.
    CostlyService,
    /// The clients of a service wait.
    StuckService,
    /// Servers without clients, such as Raft's peers, are stuck or exceed a limit.
    StuckPeers,
}

impl StuckKind {
    fn of(progress: &Progress) -> Self {
        let Progress { finding, threads, faults, failed_thread, .. } = progress;
        if let Some(calls) = failed_thread.and_then(|it| threads.operations.describe_returned(it)) {
            return StuckKind::NoEffect(calls);
        }
        let waiter = threads.first_pending().and_then(|(id, _)| threads.live.get(&id));
        if let Some(server) = waiter.and_then(|it| it.party.server())
            && faults.is_down(server)
        {
            return StuckKind::KilledServer(server);
        }
        match finding.kind {
            FailureKind::Deadlock => StuckKind::Deadlock,
            _ if progress.is_about_speed() => StuckKind::Slow,
            _ if !threads.operations.has_clients => StuckKind::StuckPeers,
            FailureKind::TooCostly => StuckKind::CostlyService,
            _ => StuckKind::StuckService,
        }
    }
}

/// Returns the sections of a run's kind.
pub(super) fn summarize(progress: &Progress) -> PeriodWithoutProgress {
    let mut sections = Sections::new(progress);
    match StuckKind::of(progress) {
        StuckKind::NoEffect(calls) => no_effect(&mut sections, calls),
        StuckKind::KilledServer(server) => killed_server(&mut sections, server),
        StuckKind::Deadlock => deadlock(&mut sections),
        StuckKind::Slow => slow(&mut sections),
        StuckKind::CostlyService => costly_service(&mut sections),
        StuckKind::StuckService => stuck_service(&mut sections),
        StuckKind::StuckPeers => {
            stuck_peers(&mut sections, progress.finding.kind == FailureKind::TooCostly);
        }
    }
    sections.fold_routine_calls();
    sections.period
}

fn no_effect(sections: &mut Sections, mut calls: Vec<Vec<String>>) {
    sections.period.chain = calls.remove(0);
    sections.period.history = calls;
    sections.period.has_returned = true;
}

/// A server that is down has no state, and its last calls do not explain the wait.
fn killed_server(sections: &mut Sections, server: u64) {
    sections.add_awaited();
    sections.add_survivors(server);
    sections.prefer_slow_operation();
    sections.period.has_returned = true;
}

/// A deadlock's locks make the states unreadable. Its message lists the threads of a cycle.
fn deadlock(sections: &mut Sections) {
    sections.add_awaited();
    sections.add_calls();
    if !sections.period.is_cycle {
        sections.add_threads();
    }
}

fn slow(sections: &mut Sections) {
    sections.add_awaited();
    sections.add_states();
    sections.add_calls();
    sections.prefer_slow_operation();
}

fn costly_service(sections: &mut Sections) {
    sections.add_awaited();
    sections.add_longest_field();
    sections.add_states();
    sections.add_service_calls();
}

fn stuck_service(sections: &mut Sections) {
    sections.add_awaited();
    sections.add_writes();
    sections.add_threads();
    sections.add_config_changes();
    sections.add_shard_history();
    sections.add_states();
    sections.add_service_calls();
}

fn stuck_peers(sections: &mut Sections, is_costly: bool) {
    sections.add_awaited();
    if !is_costly {
        sections.add_threads();
    }
    sections.add_states();
    sections.add_peer_calls();
}
