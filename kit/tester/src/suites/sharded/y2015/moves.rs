//! The course's tests of a sharded key/value service, in which shards move while clients use them.
//!
//! Ported from `shardkv/test_test.go` of MIT 6.824, 2015. Each function panics if the service
//! fails its test.

use labrt::channel::unbounded;
use labrt::thread::sleep;
use labrt::time::Instant;

use super::{SERVERS, Service, ms};
use crate::ensure;
use crate::kv::{Clerk, Client, PutHash};
use crate::sharded::gid;
use crate::{Cluster, Node, randstring};

const GROUP_COUNT: usize = 3;

const KEY_COUNT: usize = 10;

/// The keys "0" to "9" are in different shards.
const SHARD_COUNT: usize = 10;

/// The number of groups, and the number of servers of each.
pub const SIZE: [usize; 2] = [GROUP_COUNT, SERVERS];

struct ExpectedValues(Vec<[String; 2]>);

impl ExpectedValues {
    fn populate<C: Clerk>(client: &Client<C>) -> Self {
        let mut table =
            ExpectedValues((0..KEY_COUNT).map(|_| [randstring(10), String::new()]).collect());
        table.overwrite_all(client);
        table
    }

    fn overwrite_all<C: Clerk>(&mut self, client: &Client<C>) {
        for [key, value] in &mut self.0 {
            *value = randstring(10);
            client.put(key, value);
        }
    }

    #[track_caller]
    fn check_and_overwrite<C: Clerk>(&mut self, client: &Client<C>) {
        for [key, value] in &self.0 {
            client.check(key, value);
        }
        self.overwrite_all(client);
    }
}

/// The write operation that a course year's tests use.
pub enum Write<C> {
    /// The Put of 2013.
    Put,
    /// The PutHash of 2014, which the function returns.
    PutHash(fn(&Client<C>) -> PutHash<C>),
    /// The Append of 2015.
    Append,
}

/// Writes to a key, and updates the expected value to match.
type WriteFn<C> = Box<dyn Fn(&Client<C>, &str, &str, &mut String) + Send + Sync>;

impl<C: Clerk> Write<C> {
    /// Returns the function that makes this write. A group must have joined.
    fn into_fn<N: Node>(self, service: &Service<N, C>) -> WriteFn<C> {
        match self {
            Write::Put => Box::new(|client, key, text, value| {
                client.put(key, text);
                text.clone_into(value);
            }),
            Write::PutHash(hashes) => {
                let hashes = hashes(&service.client());
                Box::new(move |client, key, text, value| hashes.write(client, key, text, value))
            }
            Write::Append => Box::new(|client, key, text, value| {
                client.append(key, text);
                value.push_str(text);
            }),
        }
    }
}

/// Groups join and leave. All values must survive.
pub fn basic<N: Node, C: Clerk>(service: &Service<N, C>) {
    basic_with(service, Write::Append);
}

/// Runs [`basic`] with the given write operation.
pub fn basic_with<N: Node, C: Clerk>(service: &Service<N, C>, write: Write<C>) {
    service.join(0);
    let (client, mut value) = (service.client(), "x".to_owned());
    client.put("a", &value);
    write.into_fn(service)(&client, "a", "b", &mut value);
    client.check("a", &value);
    let mut table = ExpectedValues::populate(&client);
    for g in 1..GROUP_COUNT {
        service.join(g);
        sleep(ms(1000));
        table.check_and_overwrite(&client);
    }
    for g in 0..GROUP_COUNT - 1 {
        service.leave(g);
        sleep(ms(1000));
        table.check_and_overwrite(&client);
    }
}

/// Half of the shards move to a new group. When the old group is unreachable, exactly these
/// shards remain available.
pub fn shards_move<N: Node, C: Clerk>(service: &Service<N, C>) {
    service.join(0);
    let client = service.client();
    let keys: Vec<String> = (0..SHARD_COUNT).map(|i| i.to_string()).collect();
    keys.iter().for_each(|key| client.put(key, key));
    service.join(1);
    sleep(ms(5000));
    keys.iter().for_each(|key| client.check(key, key));

    (0..SERVERS).for_each(|i| service.groups()[0].set_deaf(i, true));
    let (found, finds) = unbounded();
    let begin = Instant::now();
    // The clients of the other half never get a reply. They end with the test.
    let _clients = service.clerks().spawn_clients(SHARD_COUNT, move |i, client| {
        client.check(&i.to_string(), &i.to_string());
        // The receiver is gone after the ten seconds.
        let _ = found.send(());
    });
    let left = || ms(10_000).saturating_sub(begin.elapsed());
    let count = std::iter::from_fn(|| finds.recv_timeout(left()).ok()).count();
    sleep(left());
    ensure!(
        count > SHARD_COUNT / 3 && count < 2 * (SHARD_COUNT / 3),
        WrongResult { expected: 4..=5, found: count, timed: true, checks_timing: true },
        "{count} of {SHARD_COUNT} keys can be read within 10s while group {} is unreachable; \
         expected 4 or 5, because about half of the shards must have moved to group {}",
        gid(0),
        gid(1)
    );
}

/// A server of each group is dead. After a group has left, all its servers die.
pub fn limp<N: Node, C: Clerk>(service: &Service<N, C>) {
    service.join(0);
    let client = service.client();
    client.put("a", "b");
    client.check("a", "b");
    (0..GROUP_COUNT).for_each(|g| service.kill(g, labrt::rng().below(SERVERS as u64) as usize));
    let mut table = ExpectedValues::populate(&client);
    for g in 1..GROUP_COUNT {
        service.join(g);
        sleep(ms(1000));
        table.check_and_overwrite(&client);
    }
    for g in 0..GROUP_COUNT - 1 {
        service.leave(g);
        sleep(ms(2000));
        (0..SERVERS).for_each(|i| service.kill(g, i));
        table.check_and_overwrite(&client);
    }
}

/// Clients append while shards move to random groups.
pub fn concurrent<N: Node, C: Clerk>(service: &Service<N, C>, reliable: bool) {
    concurrent_with(service, reliable, Write::Append);
}

/// The same with the PutHash of 2014, which `hashes` returns.
pub fn concurrent_hashes<N: Node, C: Clerk>(
    service: &Service<N, C>,
    hashes: fn(&Client<C>) -> PutHash<C>,
) {
    concurrent_with(service, false, Write::PutHash(hashes));
}

/// Runs [`concurrent`] with the given write operation.
pub fn concurrent_with<N: Node, C: Clerk>(
    service: &Service<N, C>,
    reliable: bool,
    write: Write<C>,
) {
    (0..GROUP_COUNT).for_each(|g| service.join(g));
    let write = write.into_fn(service);
    service.groups().iter().for_each(|group: &Cluster<N>| group.set_servers_reliable(reliable));
    let admins: Vec<_> = (0..=SHARD_COUNT).map(|_| service.admin()).collect();
    service.clerks().spawn_clients_and_wait(admins.len(), move |i, client| {
        // The keys "0" to "10" cover every shard.
        let (key, mut value) = (i.to_string(), String::new());
        for _ in 0..3 {
            write(client, &key, &randstring(5), &mut value);
            client.check(&key, &value);
            let (shard, g) =
                (labrt::rng().below(SHARD_COUNT as u64), labrt::rng().below(GROUP_COUNT as u64));
            admins[i].move_shard(shard as usize, gid(g as usize));
            sleep(ms(labrt::rng().below(30)));
        }
    });
}
