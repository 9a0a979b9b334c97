//! The rounds of faults, and the check of progress after each.

use std::sync::Arc;

use labrt::time::{self, Duration};
use tester::clients::Harness;
use tester::faults::{Crashes, Faults, Walk};
use tester::{Amount, Cluster, Context, Net, register};

use crate::ambush::Moment;
use crate::clerk::Clerk;
use crate::server::{Node, World};
use crate::{Links, Replica};

/// The faults can tell only so many servers apart.
const MOST_NODES: usize = 47;

/// The length of a round with random faults.
const ROUND: Duration = Duration::from_secs(3);

/// How long servers without faults may take to apply a new command.
const RECOVERY: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
enum Round {
    Random,
    Aimed(Moment),
}

/// Runs three clients on this many nodes, during four rounds of random faults and three with aimed
/// crashes. These need at least three nodes. The `LAB_` variables choose the seed and the number
/// of runs.
///
/// # Panics
///
/// After a report: if two nodes decide different commands, a read is not linearizable, a node does
/// not catch up within 10 s after a round, its messages never calm down, or it panics.
/// Also if `nodes` is not between 1 and 47.
#[track_caller]
pub fn test<R: Replica>(nodes: usize, links: Links) {
    assert!((1..=MOST_NODES).contains(&nodes), "a test has 1 to {MOST_NODES} nodes, not {nodes}");
    tester::test("Test: the replicas survive faults", move |ctx| run::<R>(ctx, nodes, links));
}

fn run<R: Replica>(ctx: &Context, nodes: usize, links: Links) {
    ctx.outside_course();
    // `lab explain` tries fewer servers, but many libraries need three.
    Amount::Servers.need(nodes.min(3));
    let nodes = Amount::Servers.up_to(nodes);
    let world = Arc::new(World::<R>::new(Faults::new(ctx), nodes, links));
    let shared = Arc::clone(&world);
    let cluster = Cluster::new(ctx, nodes, Net::Reliable, move |setup| Node::start(setup, &shared));
    let harness = Harness::new(cluster, Clerk::new);
    let cluster = harness.cluster();

    let mut rounds = vec![Round::Random; 4];
    if nodes >= 3 {
        rounds.extend([Moment::Election, Moment::Save, Moment::Decision].map(Round::Aimed));
    }
    // Each kind of round comes first with some seeds, so `lab explain` finds a short run.
    labrt::rng().shuffle(&mut rounds);

    register::with_clients(&harness, || {
        let walk = Walk::new(ctx).over(cluster, Crashes::Restart);
        check_progress(cluster, &world, "without faults");
        for number in walk.rounds(rounds.len() as u64) {
            match rounds[number as usize] {
                Round::Random => walk.round(ROUND),
                Round::Aimed(moment) => world.ambush.round(&walk, cluster, moment),
            }
            check_progress(cluster, &world, "after the faults");
        }
    });
}

/// Waits until each server has applied a command that none has now.
fn check_progress<R: Replica>(cluster: &Cluster<Node<R>>, world: &World<R>, when: &str) {
    let begin = time::peek();
    let decided = world.ledger.lock().len();
    let what = format!("each server to apply more than {decided} commands {when}");
    tester::wait_for_ok(&what, RECOVERY, || {
        let mut behind = Vec::new();
        for i in 0..cluster.n() {
            let applied = cluster.node(i).map_or(0, |node| node.applied());
            if applied <= decided {
                behind.push(format!("S{i} has {applied}"));
            }
        }
        if behind.is_empty() {
            return Ok(());
        }
        let mut text = behind.join(", ");
        let has_leader = cluster.leader().is_some();
        let ledger = world.ledger.lock();
        if !has_leader {
            text += "\n`is_leader` is false on all servers";
        } else if ledger.reads > 0 && !ledger.has_allowed_read {
            text += &format!("\nnone of {} reads has got its `allow_read`", ledger.reads);
        }
        for line in ledger.clues_before(begin) {
            text += &format!("\n{line}");
        }
        Err(text)
    });
}
