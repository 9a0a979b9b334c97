//! Small cases: shards go to a second group, return, and go again, with one disturbance.
//!
//! Each solution has its own calls between groups, but each step of a handover makes a server save
//! Raft's state. So a case names a save, and its disturbance begins right after that save.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::time::Duration;
use tester::clients::parties;
use tester::faults::{Crashes, Faults, Kind, Walk};
use tester::scenario::test_cases;
use tester::{Context, Net};

use crate::harness::{Harness, KEYS, Table, gid, ms, reference};

/// The last save that a case can name. Our solutions make about a third as many.
const MAX_SAVES: u64 = 240;

/// A fault lasts much longer than a step of a handover, so it need not begin at every save.
const SAVES_PER_FAULT: u64 = 4;

/// The longest time that a fault of the network lasts.
const MAX_FAULT_DURATION: Duration = ms(5000);

/// The longest delay of a message during such a fault.
const MAX_DELAY: Duration = ms(200);

/// Most followers start an election after this time without a leader.
const ELECTION_TIMEOUT: Duration = ms(1000);

#[derive(Clone, Copy)]
enum Event {
    /// All servers of this group crash, and restart at once.
    Crash(usize),
    /// The servers of this group lose contact, so its next leader may not know the last commit.
    Election(usize),
    /// A fault hits the calls that this group gets from the other one.
    Network(Kind, usize),
    /// The earlier requests between the groups arrive again.
    Copies,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Event::Crash(g) => write!(f, "group {} restarts", gid(g)),
            Event::Election(g) => write!(f, "the servers of group {} lose contact", gid(g)),
            Event::Network(kind, g) => {
                write!(f, "the fault {:?} hits the calls to group {}", kind.name(), gid(g))
            }
            Event::Copies => write!(f, "the earlier requests between the groups arrive again"),
        }
    }
}

/// The number of a save and the event that follows it, or `None` for a run without faults.
type Case = Option<(u64, Event)>;

#[test]
fn small_moves_X() {
    let mut cases = vec![None];
    for save in (1..=MAX_SAVES).step_by(SAVES_PER_FAULT as usize) {
        for g in 0..2 {
            for kind in [Kind::LostReplies, Kind::Deaf, Kind::SlowReplies, Kind::Doubled] {
                cases.push(Some((save, Event::Network(kind, g))));
            }
            cases.push(Some((save, Event::Crash(g))));
            cases.push(Some((save, Event::Election(g))));
        }
    }
    test_cases("Test: small cases, a fault during a handover", cases, |ctx, case| {
        ctx.checks_rules("shardkv:19,7,8,17,18,27");
        play(ctx, case);
    });
}

#[test]
fn small_copies_X() {
    let mut cases = vec![None];
    for save in 1..=MAX_SAVES {
        cases.push(Some((save, Event::Copies)));
    }
    test_cases("Test: small cases, late copies of requests", cases, |ctx, case| {
        ctx.checks_rules("shardkv:14,7,8,18,27");
        play(ctx, case);
    });
}

/// Plays one case. Its only deadline is the time limit of a test (rule 27).
fn play(ctx: &Context, case: Case) {
    // The longer tests compare the replicas during faults.
    if case.is_some() {
        ctx.state().skip_replica_check();
    }
    let faults = Faults::new(ctx);
    let h = Harness::with(ctx, reference(), Net::Reliable, None, 2);
    let walk = Walk::new(ctx).over(h.group(0), Crashes::Restart).over(h.group(1), Crashes::Restart);
    // The controller saves each query, so its saves would only count the polls.
    faults.ignore_saves_of(parties(h.ctrler().cluster()));
    h.ctrler().join(&[0]);
    let mut table = Table::put(&h.ctrler().make_clerk(), KEYS, 4);

    let has_begun = case.map(|(save, event)| schedule(ctx, &h, &faults, save, event));
    h.ctrler().join(&[1]);
    let key = h.ctrler().keys_of(1).pop().expect("a second group gets half of the shards");
    append_at_new_owner(&h, &walk, &mut table, &key);
    h.ctrler().leave(&[1]);
    append_at_new_owner(&h, &walk, &mut table, &key);
    // A request of the first change fits this one, except for its number.
    h.ctrler().join(&[1]);
    append_at_new_owner(&h, &walk, &mut table, &key);

    if has_begun.is_some_and(|it| !it.load(Ordering::Relaxed)) {
        // All cases are the same run up to their event, so no later event would begin either.
        ctx.cases().cut_case_short("the changes were complete before the save of the case");
        return ctx.cases().omit_later_cases();
    }
    walk.heal();
    table.check(&h.ctrler().make_clerk());
}

/// Starts a thread that waits for a save, and causes the event. Returns whether that has happened.
fn schedule(
    ctx: &Context,
    h: &Harness,
    faults: &Faults,
    save: u64,
    event: Event,
) -> Arc<AtomicBool> {
    ctx.explain(format!(
        "the case: group {} joins, leaves and joins; after save {save} of the groups, {event}",
        gid(1)
    ));
    let groups = [0, 1].map(|g| parties(h.group(g)));
    let requests = faults.keep_requests(groups[0], groups[1]);
    let has_begun = Arc::new(AtomicBool::new(false));
    let context = ctx.clone();
    let faults = faults.clone();
    let begun = Arc::clone(&has_begun);
    ctx.spawn("faults", move || {
        faults.saves().wait_for_save(save, Duration::MAX);
        begun.store(true, Ordering::Relaxed);
        match event {
            Event::Crash(g) => faults.inject(Kind::Crash.of(groups[g]), Duration::ZERO),
            Event::Election(g) => {
                faults.inject(Kind::Deaf.of(groups[g]).against(groups[g]), ELECTION_TIMEOUT);
            }
            Event::Network(kind, g) => {
                let fault = |kind: Kind| kind.of(groups[g]).against(groups[1 - g]).up_to(MAX_DELAY);
                // The fault must last for some retries in the next change. That comes later if the
                // groups poll less often, and then their run has taken longer so far too.
                let duration = (context.elapsed() + ms(1000)).min(MAX_FAULT_DURATION);
                faults.inject(fault(kind), duration);
                // A slow retry is still on its way when the other group begins the next handover.
                if kind == Kind::LostReplies {
                    faults.inject(fault(Kind::SlowRequests), duration);
                }
            }
            Event::Copies => {
                if !context.step("faults", event.to_string(), || requests.repeat()) {
                    context.cases().cut_case_short("some requests were too old to arrive again");
                }
            }
        }
        if save + SAVES_PER_FAULT > MAX_SAVES {
            context.warn(&format!("the cases disturb only the groups' first {MAX_SAVES} saves"));
        }
    });
    has_begun
}

/// Lets a new clerk append to a key. It asks the newest owner, so it waits for the handover.
fn append_at_new_owner(h: &Harness, walk: &Walk<'_>, table: &mut Table, key: &str) {
    let index: usize = key.parse().expect("the keys of a table are numbers");
    let more = tester::randstring(4);
    table.0[index].push_str(&more);
    let key = key.to_owned();
    let append = move |_, client: &mut tester::kv::Client<_>| _ = client.append(&key, &more);
    for writer in h.ctrler().clerks().spawn_clients(1, append) {
        // Only this thread can restart a crashed server.
        while !writer.is_finished() {
            walk.run(ms(10));
        }
        writer.join();
    }
}
