//! The bodies of the tests in `tests/shardtxn/sweeps.rs`.

use std::cell::Cell;

use labrt::time::Duration;
use tester::faults::{Crashes, Faults, Walk, one_of};
use tester::{Context, Helper, Net};

use crate::{Call, Calls, Harness, Shape, Solution, key, ms};

/// How long the workload waits for its clients before it continues without them.
const PATIENCE: Duration = ms(1000);

/// A transfer between two groups competes with a reader. Then the next transfer competes with a
/// write, and meets the late messages of the first one. The controller has no faults.
pub fn sweep_transaction(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let shape = Shape { max_raft_state: one_of(&[None, Some(1)]), ..Shape::groups(2) };
    let h = Harness::joined(ctx, solution, Net::Reliable, shape);
    let [a, b] = h.shards_of_two_groups().map(|shard| key(shard, "account"));
    let mut checker = h.client();
    checker.record_as(0);
    checker.multi_put(&[(&a, "100"), (&b, "200")]);
    let number = Cell::new(1);
    let start = |call: Call| {
        let mut client = h.client();
        let number = number.replace(number.get() + 1);
        client.record_as(number);
        ctx.spawn(format!("client {number}"), move || drop(client.make(call)))
    };
    let acts = [
        [Call::Transfer(a.clone(), b.clone(), 1), Call::MultiGet(vec![a.clone(), b.clone()])],
        [Call::Transfer(b.clone(), a.clone(), 10), Call::Append(b.clone(), "0".to_owned())],
    ];
    let walk = Walk::new(ctx).over(h.group(0), Crashes::Restart).over(h.group(1), Crashes::Restart);
    let read = || vec![start(Call::MultiGet(vec![a.clone(), b.clone()]))];
    let clients = walk.sweep_with_readers(30, read, |scene| {
        acts.map(|calls| {
            let clients = calls.map(start);
            scene.reach("a transfer has ended", PATIENCE, || {
                clients.iter().all(Helper::is_finished)
            });
            clients
        })
    });
    clients.into_iter().flatten().for_each(Helper::join);
    // This write waits forever if a lock is left.
    checker.swap(&a, &b);
    checker.multi_get(&[&a, &b]);
}
