//! Tests that peers rejoin after losing their disks, and that no decision changes.

use std::collections::BTreeMap;

use labrt::thread::sleep;
use labrt::time::Duration;
use paxos::{Fate, Paxos, Saved};
use tester::{Factory, Setup, ensure};

use crate::harness::{Group, MakePeer, PaxosPeer, Peer};

/// The number of instances in a run.
const INSTANCES: u64 = 60;

/// Peers that save nothing. If they start again, they know that they have forgotten
/// their votes.
fn forgetful() -> MakePeer {
    Factory::new(|Setup { ends, me, incarnation, .. }: Setup, ()| -> Box<dyn Peer> {
        let saved = if incarnation == 1 { Saved::new() } else { Saved::lost() };
        Box::new(PaxosPeer::new(Paxos::restore(ends, me, saved, ())))
    })
}

/// In every third instance, one peer crashes and loses its disk. After that it needs
/// two instances until it votes again.
#[test]
fn lost_disks_X() {
    tester::test("Test: peers lose their disks", |ctx| {
        ctx.checks_rules("paxos:1");
        let peers = if labrt::rng().chance(1, 2) { 3 } else { 5 };
        let group = Group::without_rules(ctx, forgetful(), peers);
        let mut decisions = BTreeMap::new();
        let mut learn = |seq: u64| {
            for i in group.all() {
                if let Fate::Decided(value) = group.peer(i).status(seq) {
                    let known = decisions.entry(seq).or_insert_with(|| value.clone());
                    ensure!(
                        *known == value,
                        Disagreement { index: seq, expected: known, found: value },
                        "instance {seq} is {value:?} at peer {i}, but was decided as {known:?}"
                    );
                }
            }
        };
        for seq in 0..INSTANCES {
            if seq % 3 == 0 {
                let [first, victim] = [(); 2].map(|()| labrt::rng().below(peers as u64) as usize);
                group.start(first, seq, "before the crash");
                sleep(Duration::from_micros(labrt::rng().below(1500)));
                learn(seq);
                group.cluster().restart(victim);
            }
            group.all().for_each(|i| group.start(i, seq, i));
            group.wait_for(seq, peers);
            learn(seq);
        }
    });
}
