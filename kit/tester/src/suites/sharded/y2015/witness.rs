//! The commands of a sharded service for `Walk::isolate_witness`.

use std::sync::Arc;

use labrt::time::Duration;

use super::{SERVERS, Service, shard_of};
use crate::clients::parties;
use crate::faults::{CALL_TIMEOUT, Crashes, Kind, Moments, Parties, one_of};
use crate::kv::{Clerk, Client};
use crate::{Amount, Helper, Node, ms, wait_for};

const KEY: &str = "k";

/// What the service does when the witness is isolated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// A client appends.
    Append,
    /// A client reads. That changes no value, but may use an instance.
    Get,
    /// A shard moves to the second group.
    Move,
    /// The old owner cannot call the shard master, so only the new owner can tell it of the move.
    UnannouncedMove,
}

impl Command {
    /// All commands.
    pub const ALL: [Command; 4] = [Self::Append, Self::Get, Self::Move, Self::UnannouncedMove];

    /// The number of groups, and the number of servers of each.
    pub fn size(self) -> [usize; 2] {
        [if matches!(self, Self::Append | Self::Get) { 1 } else { 2 }, SERVERS]
    }

    fn moments(self) -> Moments {
        match self {
            // One method may carry all three phases of Paxos, and a save may be several writes.
            Self::Append => {
                Moments { duration: ms(1000), replies: 3, outside_messages: 0, saves: 12 }
            }
            Self::Get => Moments { duration: ms(1000), replies: 3, outside_messages: 0, saves: 0 },
            _ => Moments { duration: ms(2000), replies: 0, outside_messages: 1, saves: 0 },
        }
    }
}

impl<N: Node, C: Clerk> Service<N, C> {
    /// Isolates a witness during a command, appends on its side, and then reads through each
    /// server. The history must be linearizable. The service has the command's
    /// [size](Command::size), and no group has joined yet.
    #[track_caller]
    pub fn check_isolated_witness(&self, command: Command, crashes: Crashes) {
        Amount::Servers.need(SERVERS);
        let context = self.groups[0].context();
        let walk = self.walk(crashes);
        let faults = walk.faults();
        let shard = shard_of(KEY);
        // The server `i` of each group.
        let column = |i| Parties::from_iter(self.groups.iter().map(|group| group.server_id(i)));
        let move_shard = self.join_all();
        let is_move = self.groups.len() > 1;
        if is_move {
            move_shard(shard, 0);
            // Otherwise, the first replies between the groups would be those of the joins.
            walk.run(ms(1000));
        }
        let mut clients = Vec::new();
        for number in 0..2 + SERVERS {
            let mut client = self.client();
            client.record_as(number);
            // After a call, the clerks for the first jobs know the first owner.
            if number < 2 {
                client.append(KEY, "x");
            }
            clients.push(client);
        }
        walk.run(ms(300));
        let mut jobs = Vec::new();
        let mut start = |limit, job: fn(&Client<C>)| {
            let client = clients.remove(0);
            let job = context.spawn(format!("client {}", jobs.len()), move || job(&client));
            let end = context.elapsed() + limit;
            while !job.is_finished() && context.elapsed() < end {
                walk.run(ms(10));
            }
            let is_finished = job.is_finished();
            jobs.push(job);
            is_finished
        };

        if context.cases().each_of(&[false, true]) {
            // Without a third server, the witness is the only one that knows what the peer has done.
            faults.set([Kind::Partition.of(column(one_of(&[0, 1, 2])))]);
        }
        match command {
            Command::Append => _ = start(ms(0), |client| _ = client.append(KEY, "a")),
            Command::Get => _ = start(ms(0), |client| _ = client.get(KEY)),
            Command::Move => move_shard(shard, 1),
            Command::UnannouncedMove => {
                let masters = parties(self.clerks.cluster());
                faults.inject(
                    Kind::Deaf.of(masters).against(parties(&self.groups[0])),
                    Duration::MAX,
                );
                move_shard(shard, 1);
            }
        }
        walk.isolate_witness(command.moments(), || ());
        // During a move, the shard may have no owner that could answer.
        let limit = ms(if is_move { 1000 } else { 5000 });
        let has_written = start(limit, |client| _ = client.append(KEY, "b"));
        let is_starting = |node: Option<Arc<N>>| node.is_none_or(|node| node.is_starting());
        if self.groups.iter().any(|group| (0..SERVERS).any(|i| is_starting(group.node(i)))) {
            context.cases().cut_case_short("an isolated server was still in `make`");
        } else if !has_written && !is_move {
            context.cases().cut_case_short("the isolated servers did not answer a client");
        }
        walk.heal();
        for i in 0..SERVERS {
            let others = column((i + 1) % SERVERS) | column((i + 2) % SERVERS);
            faults.set([Kind::Partition.of(others).against(Parties::CLIENTS)]);
            start(ms(1000), |client| _ = client.get(KEY));
        }
        walk.heal();
        let are_done = || jobs.iter().all(Helper::is_finished).then_some(());
        wait_for("the reply to a client, after the last fault", CALL_TIMEOUT, are_done);
    }
}
