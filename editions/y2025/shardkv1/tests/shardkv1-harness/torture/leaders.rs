//! The bodies of the tests in `tests/shardkv1/leaders.rs`.

use std::sync::Arc;

use labrt::thread::sleep;
use tester::clients::{
    RandomCalls, Store, Unanswered, WaitingCalls, check_dead_server, check_outages,
    check_reads_at_old_leaders, parties,
};
use tester::faults::{Faults, Kind, Parties, SaveAlarm};
use tester::versioned::{check_certain_results, check_unusual_arguments};
use tester::{Amount, Context, Net};

use super::sweeps::{KEY, give_shard};
use crate::shardcfg::{GID_1, ShardConfig, key2shard};
use crate::{Gid, Harness, Load, Solution, World, ms, names};

/// How many leaders are cut off.
const ROUNDS: usize = 10;

/// A leader is cut off just after a server has saved an operation. The leader cannot reply,
/// but the next leader may complete the operation. When the old leader is connected again, it
/// rejects the request, and the clerk must know that its put may have taken effect.
pub fn deposed_leaders(ctx: &Context, solution: Solution) {
    let saves = SaveAlarm::new();
    let servers = saves.watch(solution.servers);
    let h = Harness::with_group_1(ctx, Solution { servers, ..solution }, Net::Reliable, None);
    let load = Load::start(&h, 5);
    let group = h.group(GID_1);
    for _ in 0..ROUNDS {
        saves.wait_for_save(labrt::rng().between(10, 20), ms(2000));
        if let Some(leader) = group.leader() {
            group.disconnect(leader);
        }
        sleep(ms(1000));
        group.connect_living();
    }
    load.stop();
}

/// Reads at leaders that have been replaced.
pub fn stale_reads(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    check_reads_at_old_leaders(&h.group(GID_1), || h.clerks().make_clerk([0]));
}

/// A result that is certain does not become Maybe.
pub fn certain_results(ctx: &Context, solution: Solution) {
    ctx.report().asks_more(tester::unstable::ONE_SERVER_RULE);
    Faults::new(ctx);
    let h = Harness::new(ctx, solution, Net::Reliable, None);
    h.start_group_of(GID_1, 1);
    let mut first = ShardConfig::default();
    assert!(
        first.join_balance(&[(GID_1, names(GID_1)[..1].to_vec())].into()),
        "the group cannot join"
    );
    h.controller().init_config(&first);
    check_certain_results(&h.group(GID_1), &h.client(0));
}

/// Empty strings, versions that do not exist yet.
pub fn unusual_arguments(ctx: &Context, solution: Solution) {
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    check_unusual_arguments(&h.client(0));
}

/// Another command gets the index of a waiting call.
pub fn waiting_calls(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    let gids = [GID_1, h.new_gid()];
    h.start_group(gids[1]);
    h.first_controller().join(gids[1]);
    let config = h.controller().query();
    let moving = key2shard(KEY);
    let mut owner = usize::from(config.shards[moving] == gids[1]);
    let groups = gids.map(|gid| h.group(gid));
    let shards = config.shards;
    let [rival, second_rival] = [h.client(1), h.client(2)].map(|rival| {
        move |g: usize, text: &str| {
            let stays = |shard| shard != moving && shards[shard] == gids[g];
            let mut keys = (0..).map(|number| format!("{text} {number}"));
            let key = keys.find(|key| stays(key2shard(key)));
            rival.create(&key.expect("each group has several shards"), "b");
        }
    });
    let mut scene = WaitingCalls::new(groups.iter().map(|group| &**group), rival);
    scene.add_second_rival(second_rival);
    let client = h.client(0);
    client.create(KEY, "first");
    scene.check_writes(client, &[Store::create]);
    scene.check("a handover and a read", |_| {
        owner = 1 - owner;
        let world = h.world();
        // A new client does not know the old owner.
        let reader = h.client(0);
        move || {
            hand_over(&world, gids[owner]);
            reader.read(KEY);
        }
    });
}

/// Clients wait through a long outage.
pub fn group_outage(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    check_outages(&h.group(GID_1), || h.clerks().make_clerk([0]), &[Store::create]);
}

/// A leader is cut off while a shard leaves its group and returns. Then it gets the retry of a put
/// that the other group has executed. The history must be linearizable.
pub fn stale_server(ctx: &Context, solution: Solution) {
    Amount::Servers.need(3);
    let faults = Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    let other = h.new_gid();
    h.start_group(other);
    let writer = h.client(0);
    writer.read(KEY);
    let home = h.group(GID_1);
    let stale = home.leader().unwrap_or(0);
    let stale_id = Parties::from(home.server_id(stale));
    home.disconnect(stale);
    faults.set([Kind::Deaf.of(stale_id)]);
    hand_over(&h.world(), other);
    writer.create(KEY, "first");
    let put = Unanswered::start(&[&h.group(other)], move || _ = writer.put(KEY, "second", 1));
    h.connect_clerks(false);
    // A reply that is on its way must still get lost.
    sleep(ms(500));
    faults.set([Kind::Deaf.of(stale_id)]);
    hand_over(&h.world(), GID_1);

    faults.set([Kind::Deaf.of(parties(&home) & !stale_id).against(Parties::CLIENTS)]);
    h.connect_clerks(true);
    sleep(ms(4000));
    home.connect(stale);
    put.finish();
    h.client(1).read(KEY);
}

/// Gives the shard of [`KEY`] to a group, and waits until the change is complete.
fn hand_over(world: &Arc<World>, gid: Gid) {
    let num = give_shard(world, gid);
    // A controller may give up, and leave its change to the next one.
    while world.controller().query().num < num {
        sleep(ms(100));
        world.controller().init();
    }
}

/// One server stays down.
pub fn dead_server(ctx: &Context, solution: Solution) {
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    check_dead_server(&h.group(GID_1), || h.clerks().make_clerk([0]), &[]);
    // The controller's calls must find the leader too: freeze and delete, and then install.
    let controller = h.first_controller();
    let gid = h.new_gid();
    controller.join_or_fail([gid]);
    controller.leave_or_fail([gid]);
}
