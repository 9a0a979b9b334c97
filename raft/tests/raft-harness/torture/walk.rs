//! Randomized fault tests: they inject faults of all kinds, while clients offer commands to every
//! server that believes it leads.

use tester::faults::{Kind, one_of};
use tester::{Amount, Context};

use super::stage::Stage;
use crate::{MakeRaft, Proposal, Snapshots, ms, random};

/// Samples a cluster size. Most bugs need three servers, so `lab explain` shrinks it no further.
fn servers(usual: &[usize]) -> usize {
    let drawn = one_of(usual);
    Amount::Servers.up_to(drawn).max(drawn.min(3))
}

/// Runs a randomized fault test on a cluster of random size.
pub fn walk(ctx: &Context, make: MakeRaft, snapshots: Snapshots) {
    let stage = Stage::new(ctx, make, servers(&[2, 3, 3, 3, 4, 5, 5, 6, 7]), snapshots);
    // If commands are equal, only their terms tell the entries of two leaders apart.
    let small: fn() -> Proposal = || Proposal::Int(one_of(&[1, 2]));
    let command = one_of::<fn() -> Proposal>(&[random, random, random, random, small]);
    rounds(&stage, 8, one_of(&[100, 300, 1000]), command);
}

/// Threads stall at a few call sites while leaders change. So messages of other terms arrive
/// between an unlock and the next lock.
pub fn stalls(ctx: &Context, make: MakeRaft) {
    let snapshots = one_of(&[Snapshots::Off, Snapshots::Eager]);
    let stage = Stage::new(ctx, make, servers(&[3, 3, 3, 5]), snapshots);
    rounds(&stage.favouring(&[Kind::Stall, Kind::Freeze]), 8, 100, random);
}

/// Runs rounds of random faults. Clients pause for less than `pause` ms.
fn rounds(stage: &Stage, rounds: u64, pause: u64, command: fn() -> Proposal) {
    let cluster = stage.h.cluster();
    for _ in stage.walk.rounds(rounds) {
        stage.walk.round_with(ms(6000), ms(pause), || {
            let any = stage.walk.victim();
            for i in (0..cluster.n()).filter(|&i| i == any || stage.leads(i)) {
                stage.offer(i, command);
            }
        });
        stage.heal();
    }
}
