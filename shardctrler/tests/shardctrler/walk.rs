//! Clients make random changes and queries, without and with faults. In the end
//! the whole history must be linearizable.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;
use shardctrler::N_SHARDS;
use tester::faults::{Crashes, Faults, LateRequests, Walk, one_of, twins};
use tester::unstable::rebalancing::{self, Change};
use tester::{Context, Helper, Net, ensure_eq};

use crate::harness::{
    Clerk, Controllers, Gid, Groups, MakeServer, blame, controllers, make_clerk, reference,
};
use crate::history::{Client, History, check_history};
use crate::model::{Call, leads_to};

/// How many clients there are.
const CLIENTS: usize = 4;

/// The largest number of calls of a client. The check reads every configuration.
const CALLS: usize = 60;

/// How many groups each client owns. Together the clients own more groups than
/// there are shards.
const GROUPS: usize = 4;

/// How many rounds of faults there are.
const ROUNDS: u64 = 3;

/// A client that adds, removes and uses only its own groups. So the controller
/// never has to refuse a call because of the changes of another client.
struct Walker {
    client: Client,
    present: Vec<Gid>,
    absent: Vec<Gid>,
}

impl Walker {
    fn new(ctx: &Context, number: usize, clerk: Clerk) -> Self {
        // Large gids in random order, and different ones for each client.
        let gid = |_| labrt::rng().between(1, 1 << 40) * CLIENTS as u64 + number as u64;
        let absent = (0..GROUPS).map(gid).collect();
        Walker { client: Client::new(ctx, number, clerk), present: Vec::new(), absent }
    }

    /// Makes a random call.
    fn step(&mut self) {
        let mut rng = labrt::rng();
        let call = match rng.below(8) {
            0 | 1 if !self.absent.is_empty() => {
                let joining = take_some(&mut self.absent);
                self.present.extend(&joining);
                let name = |gid, i| format!("{gid}{}{i}", one_of(&["-", "-", " ", ",", ":", "é"]));
                let mut names = |gid| (0..rng.below(3) + 1).map(|i| name(gid, i)).collect();
                Call::Join(joining.into_iter().map(|gid| (gid, names(gid))).collect())
            }
            2 if !self.present.is_empty() => {
                let leaving = take_some(&mut self.present);
                self.absent.extend(&leaving);
                Call::Leave(leaving)
            }
            3 | 4 if !self.present.is_empty() => {
                let gid = self.present[rng.below(self.present.len() as u64) as usize];
                Call::Move { shard: rng.below(N_SHARDS as u64) as usize, gid }
            }
            5 => Call::Query(Some(rng.below(20))),
            _ => Call::Query(None),
        };
        self.client.call(call);
    }
}

/// Takes a random, non-empty part of the gids.
fn take_some(gids: &mut Vec<Gid>) -> Vec<Gid> {
    labrt::rng().shuffle(gids);
    gids.split_off(labrt::rng().below(gids.len() as u64) as usize)
}

fn named(gids: &[Gid]) -> Groups {
    gids.iter().map(|&gid| (gid, vec![gid.to_string()])).collect()
}

/// Lets each number of groups join an empty controller at once. The very first join has more groups
/// than there are shards.
fn first_joins(client: &mut Client) {
    for count in (1..=N_SHARDS as Gid + 2).rev() {
        let gids = Vec::from_iter(1..=count);
        client.call(Call::Join(named(&gids)));
        client.call(Call::Leave(gids));
    }
}

/// Tries all small cases. There are too many for one history, so each is checked separately.
fn small_cases(clerk: &Clerk) {
    let mut config = clerk.query(None);
    rebalancing::try_all(4, |change| {
        let call = match change {
            Change::Join(gid) => {
                clerk.join(&named(&[gid]));
                Call::Join(named(&[gid]))
            }
            Change::Leave(gid) => {
                clerk.leave(&[gid]);
                Call::Leave(vec![gid])
            }
            Change::Move(shard, gid) => {
                clerk.move_shard(shard, gid);
                config.shards[shard] = gid;
                return config.shards.to_vec();
            }
        };
        let next = clerk.query(None);
        if !leads_to(&config, &call, &next) {
            blame(clerk, config.num, &next, &format!("wrong configuration after {call:?}"));
        }
        config = next;
        config.shards.to_vec()
    });
}

/// Gives the groups different numbers of shards before a leave and before a join. The fewest shards
/// move only if the largest groups keep the larger shares. So these groups have the first and the
/// last shards, and each of the gids, in turn.
fn uneven_changes(client: &mut Client) {
    let mut gids = [101, 102, 103, 104];
    client.call(Call::Join(named(&gids)));
    for round in 0..2 * gids.len() {
        gids.rotate_left(1);
        let [a, b, c, d] = gids;
        for (mut owners, change) in [
            ([a, a, b, b, b, c, c, c, c, d], Call::Leave(vec![d])),
            ([a, a, b, b, b, c, c, c, c, c], Call::Join(named(&[d]))),
        ] {
            if round >= gids.len() {
                owners.reverse();
            }
            for (shard, gid) in owners.into_iter().enumerate() {
                client.call(Call::Move { shard, gid });
            }
            client.call(change);
        }
    }
    client.call(Call::Leave(gids.to_vec()));
}

/// Queries the newest number and higher ones. A server of shardkv polls with the next number.
fn check_high_numbers(clerk: &Clerk) {
    let newest = clerk.query(None);
    for num in [newest.num, newest.num + 1, newest.num + 2, u64::MAX] {
        ensure_eq!(
            clerk.query(Some(num)),
            newest,
            WrongResult { index: newest.num },
            "query(Some({num})) must return the newest configuration (rule 9)"
        );
    }
}

/// A single client makes changes without faults. After each change the shards
/// must be spread evenly, and as few shards as possible may move.
#[test]
fn balance_X() {
    tester::test("Test: many groups, without faults", |ctx| {
        ctx.checks_rules("shardctrler:3,4,6,9,11");
        let cluster = controllers(ctx, reference(), Net::Reliable, 1);
        let reader = make_clerk(&cluster);
        check_high_numbers(&reader);
        let mut walker = Walker::new(ctx, 0, make_clerk(&cluster));
        first_joins(&mut walker.client);
        uneven_changes(&mut walker.client);
        // More groups than shards.
        (0..N_SHARDS).for_each(|gid| walker.absent.push(gid as Gid + 1));
        (0..60).take_while(|_| !ctx.ends_early()).for_each(|_| walker.step());
        if !walker.present.is_empty() {
            walker.client.call(Call::Leave(walker.present));
        }
        check_history(ctx, &cluster, walker.client.into_history());
        check_high_numbers(&reader);
        if !ctx.ends_early() {
            ctx.set_limit(rebalancing::TIME_LIMIT);
            small_cases(&make_clerk(&cluster));
        }
    });
}

/// Starts the clients. Some of their requests arrive a second time, much later.
fn start_clients(
    ctx: &Context,
    cluster: &Controllers,
    stop: &Arc<AtomicBool>,
) -> Vec<Helper<History>> {
    let start = |number| {
        let (ends, stop) = (cluster.clerk_ends(), Arc::clone(stop));
        ends.connect(0..cluster.n());
        let late = LateRequests::default();
        late.set(100);
        let clerk = Clerk::new(ends.ends().iter().map(|end| late.wrap(end)).collect());
        let test = ctx.clone();
        ctx.spawn(format!("client {number}"), move || {
            let mut walker = Walker::new(&test, number, clerk);
            for _ in (0..CALLS).take_while(|_| !stop.load(Ordering::Relaxed) && !test.ends_early())
            {
                walker.step();
                sleep(Duration::from_millis(labrt::rng().below(400)));
            }
            walker.client.into_history()
        })
    };
    (0..CLIENTS).map(start).collect()
}

/// All kinds of faults happen while clients make calls.
#[test]
fn random_walk_X() {
    tester::test("Test: random changes and faults", |ctx| {
        ctx.checks_rules("shardctrler:7,9,10,14,12");
        ctx.forbid_leaks();
        random_walk(ctx, reference());
    });
}

pub(crate) fn random_walk(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let cluster = controllers(ctx, make, Net::Reliable, labrt::rng().between(2, 5) as usize);
    let stop = Arc::new(AtomicBool::new(false));
    let clients = start_clients(ctx, &cluster, &stop);
    let walk = Walk::new(ctx).over(&cluster, Crashes::Restart);
    walk.rounds(ROUNDS)
        .take_while(|_| !ctx.ends_early())
        .for_each(|_| walk.round(Duration::from_secs(3)));
    stop.store(true, Ordering::Relaxed);
    let history = clients.into_iter().flat_map(Helper::join).collect();
    check_history(ctx, &cluster, history);
}

/// New clients of two leaders make their first calls at the same time.
#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("shardctrler:1 kvraft:4");
        let cluster = controllers(ctx, reference(), Net::Reliable, 3);
        let (mut history, mut numbers) = (History::new(), 0..);
        for _ in 0..ROUNDS {
            let new_clerk = || {
                let ends = cluster.clerk_ends();
                ends.connect(0..cluster.n());
                (Clerk::new(ends.ends()), ends)
            };
            let clients = twins(&cluster, new_clerk, |leader, (clerk, ends)| {
                let number = numbers.next().expect("there is no end");
                let mut client = Client::new(ctx, number, clerk);
                ends.disconnect((0..cluster.n()).filter(|&i| i != leader));
                let call = move || {
                    client.call(Call::Join([(number as Gid + 1, vec!["x".to_owned()])].into()));
                    client.into_history()
                };
                (ends, ctx.spawn(format!("client {number}"), call))
            });
            for (ends, client) in clients {
                ends.connect(0..cluster.n());
                history.extend(client.join());
            }
        }
        check_history(ctx, &cluster, history);
    });
}
