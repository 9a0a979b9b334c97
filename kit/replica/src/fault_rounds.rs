//! Runs a consensus library through rounds of faults, and checks that it makes progress.

use std::sync::Arc;

use labrt::time::{self, Duration};
use tester::clients::Harness;
use tester::faults::{Crashes, Faults, Kind, Parties, Walk};
use tester::{Amount, Cluster, Context, Net, ms, register};

use crate::clerk::Clerk;
use crate::server::{Node, RunState};
use crate::targeted_crashes::Trigger;
use crate::{Links, Replica};

/// The most servers that a fault's `Parties` can represent.
const MAX_NODES: usize = 47;

const ROUND_DURATION: Duration = Duration::from_secs(3);

/// How long servers without faults may take to apply a new command.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Larger clusters have too many minorities to try each.
const MAX_EXHAUSTIVE_NODES: usize = 6;

#[derive(Clone, Copy)]
enum Round {
    Random,
    Crash(Trigger),
    LateDuplicates,
}

/// Runs three clients on this many nodes, during four rounds of random faults. With at least three
/// nodes, further rounds inject targeted crashes and late duplicates, and finally each minority
/// crashes in turn. The `LAB_` variables choose the seed and the number of runs.
///
/// # Panics
///
/// After a report: if two nodes decide different commands, a proposal is decided
/// [twice](Replica::DECIDES_ONCE), a read is not linearizable, a node makes no progress within 10 s
/// after a round or [without a minority](Replica::SURVIVES_MINORITY), its messages never calm down,
/// or it panics. Also if `nodes` is not between 1 and 47.
#[track_caller]
pub fn test<R: Replica>(nodes: usize, links: Links) {
    assert!((1..=MAX_NODES).contains(&nodes), "a test has 1 to {MAX_NODES} nodes, not {nodes}");
    tester::test("Test: the replicas survive faults", move |ctx| run::<R>(ctx, nodes, links));
}

fn run<R: Replica>(ctx: &Context, nodes: usize, links: Links) {
    ctx.outside_course();
    // `lab explain` tries fewer servers, but many libraries need three.
    Amount::Servers.need(nodes.min(3));
    let nodes = Amount::Servers.up_to(nodes);
    let state = Arc::new(RunState::<R>::new(Faults::new(ctx), nodes, links));
    let shared = Arc::clone(&state);
    let cluster = Cluster::new(ctx, nodes, Net::Reliable, move |setup| Node::start(setup, &shared));
    let harness = Harness::new(cluster, Clerk::new);
    let cluster = harness.cluster();

    let mut rounds = vec![Round::Random; 4];
    if nodes >= 3 {
        rounds.extend([Trigger::Election, Trigger::Save, Trigger::Decision].map(Round::Crash));
        if links == Links::Datagrams {
            rounds.push(Round::LateDuplicates);
        }
    }
    // Each kind of round comes first with some seeds, so `lab explain` finds a short run.
    labrt::rng().shuffle(&mut rounds);

    register::with_clients(&harness, || {
        let walk = Walk::new(ctx).over(cluster, Crashes::Restart);
        check_progress(cluster, &state, Parties::NONE, "without faults");
        for number in walk.rounds(rounds.len() as u64) {
            match rounds[number as usize] {
                Round::Random => walk.round(ROUND_DURATION),
                Round::Crash(trigger) => state.crashes.run_round(&walk, cluster, trigger),
                Round::LateDuplicates => inject_late_duplicates(&walk, cluster),
            }
            check_progress(cluster, &state, Parties::NONE, "after the faults");
        }
        if nodes >= 3 && R::SURVIVES_MINORITY {
            check_minorities(&walk, cluster, &state);
        }
    });
}

/// Partitions the leader from its peers. While they continue without it, it still receives client
/// requests, and repeated duplicates of the last messages from before the partition.
fn inject_late_duplicates<R: Replica>(walk: &Walk<'_>, cluster: &Cluster<Node<R>>) {
    let leader = Parties::from(cluster.leader().unwrap_or(0));
    let peers = !(leader | Parties::CLIENTS);
    walk.faults().inject(Kind::Echo.of(leader).against(peers), Duration::MAX);
    walk.run(ms(100));
    walk.faults().inject(Kind::Partition.of(leader).against(peers), Duration::MAX);
    walk.run(ROUND_DURATION);
    walk.heal();
}

/// Crashes each minority in turn, and checks that the other servers make progress.
fn check_minorities<R: Replica>(walk: &Walk<'_>, cluster: &Cluster<Node<R>>, state: &RunState<R>) {
    let mut servers = Vec::from_iter(0..cluster.n());
    servers.rotate_left(cluster.leader().unwrap_or(0));
    for down in minorities(&servers) {
        // Extend the time limit, so that it suffices for any number of minorities.
        cluster.context().set_limit(time::peek() + 6 * RECOVERY_TIMEOUT);
        walk.faults().inject(Kind::Crash.of(down), Duration::MAX);
        // The last messages of the minority can still decide commands.
        walk.run(ms(100));
        check_progress(cluster, state, down, &format!("with {down} down"));
        walk.heal();
        check_progress(cluster, state, Parties::NONE, &format!("after the restart of {down}"));
    }
}

/// Returns the largest minorities, starting with one that contains the first server. For large
/// clusters, returns only sets of consecutive servers.
fn minorities(servers: &[usize]) -> Vec<Parties> {
    let n = servers.len();
    let size = (n - 1) / 2;
    let mut sets = Vec::new();
    if n <= MAX_EXHAUSTIVE_NODES {
        for bits in (0..1_usize << n).filter(|bits| bits.count_ones() as usize == size) {
            sets.push((0..n).filter(|i| bits >> i & 1 == 1).map(|i| servers[i]).collect());
        }
    } else {
        for first in 0..n {
            sets.push((first..first + size).map(|i| servers[i % n]).collect());
        }
    }
    sets
}

/// Waits until every running server has applied a newly decided command.
fn check_progress<R: Replica>(
    cluster: &Cluster<Node<R>>,
    state: &RunState<R>,
    down: Parties,
    when: &str,
) {
    let begin = time::peek();
    let decided = state.log.lock().len();
    let what = format!("each server to apply more than {decided} commands {when}");
    tester::wait_for_ok(&what, RECOVERY_TIMEOUT, || {
        let mut behind = Vec::new();
        for i in (0..cluster.n()).filter(|&i| !down.has(Some(i))) {
            let applied = cluster.node(i).map_or(0, |node| node.applied_count());
            if applied <= decided {
                behind.push(format!("S{i} has {applied}"));
            }
        }
        if behind.is_empty() {
            return Ok(());
        }
        let mut text = behind.join(", ");
        let has_leader = cluster.leader().is_some();
        let log = state.log.lock();
        if !has_leader {
            text += "\n`is_leader` is false on all servers";
        } else if log.fast_reads > 0 && !log.has_allowed_read {
            text += &format!("\nnone of {} reads has got its `allow_read`", log.fast_reads);
        }
        if down != Parties::NONE {
            text += "\nif the design needs these servers, set `SURVIVES_MINORITY` to false";
        }
        for line in log.crash_hints_at(begin) {
            text += &format!("\n{line}");
        }
        Err(text)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_minority_has_the_first_server() {
        let names = |servers| Vec::from_iter(minorities(servers).iter().map(Parties::to_string));
        assert_eq!(names(&[2, 0, 1]), ["S2", "S0", "S1"]);
        assert_eq!(names(&[0, 1, 2, 3, 4]).len(), 10);
        let of_seven = names(&[6, 0, 1, 2, 3, 4, 5]);
        assert_eq!((of_seven[0].as_str(), of_seven.len()), ("S0 S1 S6", 7));
    }
}
