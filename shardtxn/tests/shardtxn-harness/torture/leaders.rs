//! The bodies of the tests in `tests/shardtxn/leaders.rs`.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::faults::Faults;
use tester::{Amount, Context, Net, wait_for};

use super::replicas::SingleKeys;
use crate::{Calls, Harness, Shape, Solution, gid, key, ms};

/// How long a group may be without a leader. No call may take longer either.
const ELECTION: Duration = Duration::from_secs(60);

/// Cuts off the leader of group `g` until another server leads.
fn replace_leader(h: &Harness, g: usize) {
    let group = h.group(g);
    let old = wait_for("a leader", ELECTION, || group.leader());
    group.disconnect(old);
    wait_for("the next leader", ELECTION, || group.leader());
    group.connect(old);
}

/// Each new leader inherits an open transaction, and must then give and take a shard. A group has
/// one leader more than it has servers, so one of them leads twice.
pub fn leader_again(ctx: &Context, solution: Solution) {
    Amount::Servers.need(3);
    let shape = Shape::groups(2);
    let h = Harness::joined(ctx, solution, Net::Reliable, shape);
    let [one, two] = h.shards_of_two_groups();
    let owner = usize::from(h.config().shards[one] == gid(1));
    let from = key(one, "from");
    let to = key(two, "to");
    h.client().multi_put(&[(&from, "1000"), (&to, "0")]);
    for round in 1..=shape.servers {
        // The groups cannot reach each other, so the transfer stays open.
        (0..2).for_each(|g| h.open_links(g, false));
        let a = from.clone();
        let b = to.clone();
        let payer = h.client();
        let transfer = ctx.spawn("payer", move || payer.transfer(&a, &b, 1));
        sleep(ms(300));
        (0..2).for_each(|g| replace_leader(&h, g));
        (0..2).for_each(|g| h.open_links(g, true));
        transfer.join();

        let left = (1000 - round).to_string();
        let moved = round.to_string();
        for g in [1 - owner, owner] {
            h.move_shard(one, g);
            // Only a new clerk is sure to ask the new owner.
            h.client().check(&[(&from, Some(&left))]);
        }
        h.client().check(&[(&from, Some(&left)), (&to, Some(&moved))]);
    }
}

/// Another command gets the index of a waiting call.
pub fn waiting_calls(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let shape = Shape { max_raft_state: None, ..Shape::groups(2) };
    let h = Harness::new(ctx, solution, Net::Reliable, shape);
    let client = || SingleKeys(h.client());
    let mut scene = h.check_waiting_calls(h.changer(), client, SingleKeys::append);
    scene.check("a transfer and a read", |_| {
        let [from, to] = [key(1, "from"), key(2, "to")];
        let client = h.client();
        client.multi_put(&[(&from, "100"), (&to, "200")]);
        move || {
            client.transfer(&from, &to, 1);
            client.check(&[(&from, Some("99")), (&to, Some("201"))]);
        }
    });
}
