//! Systematic fault injection: [`tester::faults::sweep`] repeats a short workload, fault by fault.

use labrt::time::Duration;
use tester::faults::{Crashes, Faults, Walk, one_of};
use tester::{ClerkEnds, Helper, Net, ms, wait_for};

use crate::harness::{Clerk, SERVERS, controller, groups, reference};
use crate::history::{Client, check_history};
use crate::model::Call;

/// How long the workload waits for a client before it continues without the client.
const PATIENCE: Duration = ms(2000);

/// The leader is cut off with a change that it cannot commit. The next leader executes changes,
/// and then a client asks the old one for a configuration.
#[test]
fn sweep_new_leader_X() {
    tester::test("Test: systematic faults, a query during a change of leader", |ctx| {
        ctx.checks_rules("shardctrler:9,1,8,10,13,14");
        Faults::new(ctx);
        let cluster = controller(ctx, reference(), Net::Reliable);
        let join = |gid| Call::Join(groups([(gid, &["x"])]));
        let [first, second, third] = [0, 1, 2].map(|number| {
            let ends = cluster.clerk_ends();
            ends.connect(0..SERVERS);
            let mut client = Client::new(ctx, number, Clerk::new(ends.ends()));
            client.call(Call::Query(None));
            ends.disconnect(0..SERVERS);
            (ends, client)
        });
        let old = wait_for("a leader", ms(60_000), || cluster.leader());
        let all @ [_, others @ ..] = [0, 1, 2].map(|k| (old + k) % SERVERS);
        let mut all_ends = Vec::new();
        let mut start =
            |(ends, mut client): (ClerkEnds, Client), servers: &[usize], calls: Vec<Call>| {
                ends.connect(servers.iter().copied());
                all_ends.push(ends);
                ctx.spawn(format!("client {}", all_ends.len() - 1), move || {
                    calls.into_iter().for_each(|call| client.call(call));
                    client.into_history()
                })
            };
        let clients = Walk::new(ctx).over(&cluster, Crashes::Restart).sweep(100, |scene| {
            cluster.disconnect(old);
            let lost = start(first, &[old], vec![join(1), Call::Query(None)]);
            let new = start(second, &others, vec![join(2), join(3), Call::Leave(vec![2])]);
            let has_changed =
                scene.wait_until("a new leader has made changes", PATIENCE, || new.is_finished());
            let calls = cluster.rpc_count(old);
            let stale = start(third, &[old], vec![Call::Query(one_of(&[None, Some(1)]))]);
            // A clerk may first try the two servers that it cannot reach.
            scene.run(ms(250));
            scene.move_on(
                "a client has called the old leader after the changes of the new one",
                has_changed && cluster.rpc_count(old) > calls,
            );
            cluster.connect(old);
            scene.run(ms(150));
            [lost, new, stale]
        });
        all_ends.iter().for_each(|ends| ends.connect(all));
        check_history(ctx, &cluster, clients.into_iter().flat_map(Helper::join).collect());
    });
}
